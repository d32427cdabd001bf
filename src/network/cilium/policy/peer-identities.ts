/** Cilium's security identities for a cluster's pods, CIDRs and nodes. */
import { getOrAdd } from '#base/get-or-add'
import type { Prefix } from '#base/prefix'
import { allocateIdentities, type IdentityTable, type InputIdentity } from '#network/cilium/identities/identities'
import { type LabelSet, labelSet, parseLabel, printLabelSet } from '#network/cilium/identities/label'
import { type LabelFilter, parseLabelFilter } from '#network/cilium/identities/label-filter'
import {
  firstClusterIdentity,
  firstIdentityOfCluster,
  firstRemoteNodeIdentity,
} from '#network/cilium/identities/numbers'
import { podLabelSet } from '#network/cilium/identities/pod-labels'
import { allocateCidrIdentities, type PrefixTable } from '#network/cilium/identities/prefix-identities'
import type { Cluster } from '#objects/model/cluster'
import type { Labels } from '#objects/model/meta'
import type { Pod } from '#objects/model/pod'
import type { CiliumCompilation } from './compile/compile-cilium'
import type { CiliumSettings } from './options'

export type PeerIdentity = {
  readonly number: number
  readonly labels: LabelSet
  /** Set for a CIDR identity. */
  readonly prefix?: Prefix
  readonly names: readonly string[]
  /** The name that a recorded client resolved to this address. */
  readonly recordedName?: string
  readonly title: string
}

type Role = { readonly kind: 'node'; readonly name: string } | { readonly kind: 'health' | 'ingress' }

export type CiliumIdentities = {
  readonly cluster: Cluster
  readonly settings: CiliumSettings
  readonly filter: LabelFilter
  /** Cached per pod, and shared by pods with the same labels. */
  readonly labelSets: { readonly ofPod: Map<Pod, LabelSet>; readonly byText: Map<string, LabelSet> }
  readonly table: IdentityTable
  readonly prefixes: PrefixTable
  readonly apiServers: ReadonlySet<string>
  /** The identities of nodes, if each has its own. */
  readonly nodeNumbers: ReadonlyMap<string, number>
  /** The role of each address listed in a CiliumNode. */
  readonly roles: ReadonlyMap<string, Role>
}

/** `learned` are identities read from a node's dump. CiliumIdentity objects take precedence over them. */
export function ciliumIdentities(
  cluster: Cluster,
  { settings, prefixes, apiServers }: CiliumCompilation,
  learned: readonly InputIdentity[] = [],
): CiliumIdentities {
  const filter = parseLabelFilter(settings.labels, settings.version)
  const facts = {
    cluster,
    settings,
    filter,
    labelSets: { ofPod: new Map<Pod, LabelSet>(), byText: new Map<string, LabelSet>() },
  }
  const sets = [...cluster.pods.values()].map((pod) => labelsOfPod(facts, pod))
  const given = [...cluster.ciliumIdentities.values()].map(({ number, labels }) => ({
    number,
    labels: labelSet(Object.entries(labels).map(([key, value]) => parseLabel(`${key}=${value}`, 'k8s'))),
  }))
  const names = [...cluster.nodes.keys()].sort()
  const first = firstIdentityOfCluster(settings.clusterId, settings.maxClusters)
  return {
    ...facts,
    table: allocateIdentities(sets, withEndpoints(given, [...endpointNumbers(facts), ...learned]), first),
    prefixes: allocateCidrIdentities(prefixes, settings.isDualStack),
    apiServers,
    nodeNumbers: new Map(names.map((name, index) => [name, firstRemoteNodeIdentity + index])),
    roles: rolesOf(cluster),
  }
}

/** A CiliumEndpoint gives the identity of its pod's labels. A reserved identity applies only to that pod. */
function endpointNumbers(facts: LabelFacts): readonly InputIdentity[] {
  const declared: InputIdentity[] = []
  for (const [key, { identity }] of facts.cluster.ciliumEndpoints) {
    const pod = facts.cluster.pods.get(key)
    if (pod === undefined || identity === undefined || identity < firstClusterIdentity) continue
    declared.push({ number: identity, labels: labelsOfPod(facts, pod) })
  }
  return declared
}

function withEndpoints(given: readonly InputIdentity[], declared: readonly InputIdentity[]): readonly InputIdentity[] {
  const sets = new Set(given.map(({ labels }) => printLabelSet(labels)))
  const numbers = new Set(given.map(({ number }) => number))
  return [
    ...given,
    ...declared.filter(({ labels, number }) => !sets.has(printLabelSet(labels)) && !numbers.has(number)),
  ]
}

function rolesOf(cluster: Cluster): ReadonlyMap<string, Role> {
  const roles = new Map<string, Role>()
  for (const { meta, addresses, healthIps, ingressIps } of cluster.ciliumNodes.values()) {
    for (const { address } of addresses) roles.set(address, { kind: 'node', name: meta.name })
    for (const address of healthIps) roles.set(address, { kind: 'health' })
    for (const address of ingressIps) roles.set(address, { kind: 'ingress' })
  }
  return roles
}

type LabelFacts = Pick<CiliumIdentities, 'cluster' | 'settings' | 'filter' | 'labelSets'>

export function labelsOfPod(facts: LabelFacts, pod: Pod, namespaceLabels?: Labels): LabelSet {
  const known = namespaceLabels === undefined ? facts.labelSets.ofPod.get(pod) : undefined
  if (known !== undefined) return known
  const found = findLabels(facts, pod, namespaceLabels)
  if (namespaceLabels === undefined) facts.labelSets.ofPod.set(pod, found)
  return found
}

/** Label keys and values cannot contain these separators. */
function textOfLabels(labels: Labels): string {
  let text = ''
  for (const key in labels) text += `${key}=${labels[key]};`
  return text
}

function findLabels(
  { cluster, settings, filter, labelSets }: LabelFacts,
  pod: Pod,
  namespaceLabels?: Labels,
): LabelSet {
  const { namespace, labels } = pod.meta
  const own = cluster.namespaces.get(namespace)?.meta.labels ?? { 'kubernetes.io/metadata.name': namespace }
  const given = namespaceLabels === undefined ? '' : textOfLabels(namespaceLabels)
  const text = `${namespace}\n${pod.serviceAccountName ?? ''}\n${given}\n${textOfLabels(labels)}`
  return getOrAdd(labelSets.byText, text, () =>
    podLabelSet(
      {
        namespace,
        podLabels: labels,
        namespaceLabels: namespaceLabels ?? own,
        ...(pod.serviceAccountName !== undefined && { serviceAccount: pod.serviceAccountName }),
        clusterName: pod.remoteCluster ?? settings.clusterName,
      },
      filter,
    ),
  )
}
