/** Completes the needs of DNS, which a record rarely shows whole: TCP, idle clients, further nameservers, and pods that do not exist yet. */

import { memoize } from '#base/memoize'
import { dnsPort, isLoopback, type PeerIdentity } from '#flows/identify-peer'
import { dnsServiceKeys } from '#network/dns/cluster-nameservers'
import { dnsSpecsOf, firstNameserverOf, nodeNameserver } from '#network/dns/own-nameservers'
import { keyOf } from '#objects/model/meta'
import type { PodOwner } from '#policies/record/pod-owners'
import { anyNamespace } from '#policies/record/required-labels'
import { endpointOfOwner } from '#policies/record/revisions'
import type { DeclaredEnd } from '#policies/rules/declared-rules'
import type { RulePeer } from '#policies/rules/rule-draft'
import { addDeclaredNeeds, declaredPlaces } from './declared-needs'
import {
  addNeed,
  hasOnlyFailed,
  type NeedBundle,
  type NeedDraft,
  namedEnd,
  type Use,
  type UsePeer,
  workloadEnd,
} from './need'
import type { NeedSources } from './recorded-needs'

const protocols = ['UDP', 'TCP'] as const
const maxNameservers = 3
const nodeResolver = namedEnd('the nameserver of its node', 'fixed')
const clusterDns = 'cluster DNS'
const everyPod: RulePeer = { kind: 'pods', namespace: anyNamespace, labels: {}, expressions: [] }

const dnsPorts = ':53/UDP and TCP'
const used: NeedBundle = {
  key: 'dns client',
  name: { client: null, server: clusterDns, ports: dnsPorts },
  isStandard: true,
}
const served: NeedBundle = {
  key: 'dns server',
  name: { client: 'every pod', server: clusterDns, ports: dnsPorts },
  isStandard: true,
  widening: { text: 'every pod', peer: everyPod, side: 'source' },
}

/** Adds the needs of cluster DNS as a server for every pod, and groups the recorded queries. */
export function addDnsServerNeeds(needs: Map<string, NeedDraft>, sources: NeedSources): void {
  const servers = needsOfService(sources)
  const keys = new Set(servers.map(({ target, port }) => `${target.key} ${port}`))
  for (const need of needs.values()) {
    if (!keys.has(`${need.target.key} ${need.port}`) && (hasOnlyFailed(need) || !need.uses.some(isQuery))) continue
    if (need.source.owner === undefined && hasOnlyFailed(need)) continue
    need.bundle = need.source.owner === undefined ? served : used
    need.serverBundle = served
  }
  for (const need of servers) if (need.target.owner) needs.set(need.key, { ...need, bundle: served })
}

/** Gives each workload a need for the resolver that its neighbors use. `needs` are those whose home is the namespace. */
export function addDnsNeeds(needs: Map<string, NeedDraft>, sources: NeedSources, namespace: string): void {
  const servers = needsOfService(sources)
  const all = [...needs.values()].filter((need) => !hasOnlyFailed(need))
  const add = (
    owner: PodOwner,
    { target, port, uses }: NeedDraft,
    protocol: 'UDP' | 'TCP',
    follows?: NeedDraft,
  ): void => {
    const need = addNeed(needs, { source: workloadEnd(owner), target, protocol, port })
    if (follows === undefined) need.reasons.add(clusterDns)
    if (need.uses.length > 0) return
    const source =
      follows?.uses[0]?.pair.source ?? endpointOfOwner(sources.inventory, sources.evaluator.policyIndex, owner)
    need.bundle = used
    need.serverBundle = served
    if (follows !== undefined) need.follows = follows
    need.reasons.add(clusterDns)
    need.uses.push(...uses.map(({ pair, peer }) => ({ pair: { ...pair, source, protocol }, peer, lastSeen: 0 })))
  }
  const own = all.filter(({ bundle }) => bundle === used)
  // A large answer is repeated over TCP.
  for (const need of own) if (need.source.owner) add(need.source.owner, need, 'TCP', need)
  const recent = own.filter(({ lastSeen }) => lastSeen >= sources.since)
  const resolvers = new Map(
    (recent.length > 0 ? recent : servers).map((need) => [`${need.target.key} ${need.port}`, need]),
  )
  const asking = new Set(recent.map(({ source }) => source.owner))
  const { cluster, semantics } = sources.evaluator.policyIndex
  // Unless the record shows otherwise, pods query the resolver that the kubelet gives them.
  const onNode = recent.length === 0 && semantics.view?.resolver?.isCertain ? semantics.view.resolver.addresses : []
  const owners = (sources.inventory.byLabel.get(namespace) ?? []).filter(({ running }) => running.size > 0)
  const states = [cluster, ...(sources.later ?? [])].flatMap((one) =>
    owners.map((owner) => ({ owner, specs: dnsSpecsOf(one) })),
  )
  for (const { owner, specs } of states) {
    const spec = owner.isHostNetwork ? undefined : specs.get(owner.key)
    const first = firstNameserverOf(spec)
    const addresses = [...(first === undefined ? onNode : []), ...(spec?.dnsConfig?.nameservers ?? [])]
    for (const address of addresses.slice(0, maxNameservers)) addNameserver(needs, sources, owner, address)
    if (first === nodeNameserver && !all.some(({ source, port }) => source.owner === owner && port === dnsPort)) {
      const need = addNeed(needs, { source: workloadEnd(owner), target: nodeResolver, protocol: 'UDP', port: dnsPort })
      need.reasons.add('dnsPolicy: Default')
      need.unevaluated = {
        kind: 'unknown',
        why: 'only the resolv.conf of the node has its address, and no query was recorded',
      }
    }
    if (
      first !== undefined ||
      (asking.has(owner) && firstNameserverOf(dnsSpecsOf(cluster).get(owner.key)) === undefined) ||
      onNode.length > 0
    )
      continue
    for (const resolver of resolvers.values())
      if (owner !== resolver.target.owner) for (const protocol of protocols) add(owner, resolver, protocol)
  }
}

/** Whether these are the DNS needs of more than one workload. */
export function isDnsOfEveryone(connections: readonly NeedDraft[]): boolean {
  const clients = new Set(connections.filter(isClusterDns).map(({ source }) => source.owner))
  return (
    connections.every(isClusterDns) && (clients.size > 1 || connections.some(({ source }) => source.kind === 'guess'))
  )
}

export function isClusterDns({ bundle }: NeedDraft): boolean {
  return bundle?.key === used.key || bundle?.key === served.key
}

function addNameserver(needs: Map<string, NeedDraft>, sources: NeedSources, owner: PodOwner, address: string): void {
  if (isLoopback(address)) return
  const { inventory, evaluator } = sources
  const service = inventory.index.services.find(({ addresses }) => addresses.includes(address))
  const server: DeclaredEnd = service
    ? { kind: 'service', service: keyOf(service), port: dnsPort }
    : { kind: 'peer', peer: { kind: 'address', address } }
  const source = endpointOfOwner(inventory, evaluator.policyIndex, owner)
  const isShared = service
    ? dnsServiceKeys.includes(keyOf(service))
    : evaluator.policyIndex.semantics.view?.heldAddresses?.includes(address)
  const name = { client: workloadEnd(owner).title, server: `its nameserver ${address}`, ports: dnsPorts }
  for (const protocol of protocols) {
    const at = { protocol, port: dnsPort }
    for (const { end, endpoint: target, port } of declaredPlaces(sources, server, at)) {
      const need = addNeed(needs, { source: workloadEnd(owner), target: end, protocol, port })
      // A public address can change, but not one that the spec names.
      if (end.kind === 'public') Object.assign(need, { target: { ...end, kind: 'fixed' } })
      need.reasons.add(isShared ? clusterDns : 'dnsConfig.nameservers')
      need.bundle = isShared ? used : { key: `dns ${owner.key} ${address}`, name, isStandard: true }
      if (isShared) need.serverBundle = served
      const peer: UsePeer = { kind: 'declared', end: server, at }
      if (need.uses.length === 0) need.uses.push({ pair: { source, target, protocol, port }, peer, lastSeen: 0 })
    }
  }
}

/** The needs of any pod that calls the DNS Service. Without one in the input, it has the usual labels. */
const needsOfService = memoize((sources: NeedSources): readonly NeedDraft[] => {
  const service = dnsServiceKeys.find((key) => sources.inventory.index.servicesByName.has(key))
  const usual = { ...everyPod, namespace: 'kube-system', labels: { 'k8s-app': 'kube-dns' } }
  const target: DeclaredEnd = service ? { kind: 'service', service, port: dnsPort } : { kind: 'peer', peer: usual }
  const source = { kind: 'peer', peer: everyPod } as const
  const needs = new Map<string, NeedDraft>()
  const traffic = protocols.map((protocol) => ({
    source,
    target,
    port: { protocol, port: dnsPort },
    comment: clusterDns,
  }))
  addDeclaredNeeds(needs, sources, traffic)
  const peer: UsePeer = { kind: 'declared', end: target, at: { protocol: 'UDP', port: dnsPort } }
  return [...needs.values()].flatMap((need) =>
    need.uses.length === 0 ? [] : { ...need, uses: need.uses.map((use) => ({ ...use, peer })) },
  )
})

/**
 * True for a query to cluster DNS or to a resolver on a node.
 * A query to a server outside the cluster is an ordinary connection, and can be a tunnel.
 */
function isQuery({ fact }: Use): boolean {
  const isResolver = (identity: PeerIdentity): boolean =>
    identity.kind === 'service'
      ? dnsServiceKeys.includes(`${identity.namespace}/${identity.name}`)
      : identity.kind === 'host' || (identity.kind === 'pod' && identity.namespace === 'kube-system')
  return fact?.isEgress === true && (fact.servicePort ?? fact.port) === dnsPort && isResolver(fact.peer.identity)
}
