/** The current and the next revision of a recorded pod, as policy endpoints. */

import { getOrAdd } from '#base/get-or-add'
import { printIp } from '#base/ip'
import { memoize } from '#base/memoize'
import type { Directory } from '#flows/directory'
import type { Labels } from '#flows/ip-owner'
import { stableLabels } from '#flows/stable-labels'
import {
  type AuditEndpoint,
  peerDestinations,
  podAuditEndpoint,
  resolvedPod,
} from '#network/policy/audit/flow-endpoints'
import type { EndpointClass } from '#network/policy/evaluate/endpoint'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { classOf } from '#network/policy/evaluate/prepare-policies'
import { changesWithRelease } from './label-meanings'
import { differingKeys, ownerOfPod, type PodOwner, type PodOwners, printOwner, type SelectedPod } from './pod-owners'
import { jobNameLabel } from './select-job'

type PairEnds = { readonly source: AuditEndpoint; readonly target: AuditEndpoint }

export type Revisions = {
  /** Undefined for anything but a pod of this cluster with its own network. */
  readonly ownerOf: (end: AuditEndpoint) => PodOwner | undefined
  /** The recorded pair with the labels of today. A pod that still runs with its recorded labels counts beside its template. */
  readonly currentPairs: <Pair extends PairEnds>(recorded: Pair) => readonly Pair[]
  /** Both return `end` itself if its labels stay the same. */
  readonly current: (end: AuditEndpoint) => AuditEndpoint
  readonly next: (end: AuditEndpoint) => AuditEndpoint
  /** A new pod with the same lasting labels, at an unknown address. The two sides are different pods. */
  readonly nextPod: (end: AuditEndpoint, side: 'source' | 'target') => AuditEndpoint
  /** The node of the next pods. */
  readonly ownNode: (end: AuditEndpoint) => AuditEndpoint
}

export function createRevisions(inventory: PodOwners, policyIndex: PolicyIndex): Revisions {
  const ownerOf = memoize(({ endpoint, workload, isOnHost }: AuditEndpoint): PodOwner | undefined =>
    endpoint.kind !== 'pod' || workload === undefined || isOnHost || endpoint.pod.remoteCluster !== undefined
      ? undefined
      : ownerOfPod(inventory, { ...endpoint.pod.meta, workload }),
  )
  /** Caches a function by the owner and the class of a pod, because no policy tells such pods apart. */
  const byClass = <Result>(compute: (end: AuditEndpoint) => Result): ((end: AuditEndpoint) => Result) => {
    const known = new Map<PodOwner | undefined, Map<EndpointClass, Result>>()
    return (end) => {
      const results = getOrAdd(known, ownerOf(end), () => new Map<EndpointClass, Result>())
      if (!results.has(end.of)) results.set(end.of, compute(end))
      return results.get(end.of) as Result
    }
  }
  const revision = (relabel: (owner: PodOwner, labels: Labels) => Labels | undefined): Revisions['next'] => {
    const labelsOf = byClass((end) => {
      const owner = ownerOf(end)
      return owner && relabel(owner, stableLabels(end.of.labels))
    })
    return memoize((end: AuditEndpoint) => {
      const labels = labelsOf(end)
      return labels === undefined ? end : podAuditEndpoint(policyIndex, end, labels)
    })
  }
  const lastingLabels = (end: AuditEndpoint): Labels => ({
    ...keptLabels(inventory, ownerOf(end), stableLabels(end.of.labels)),
    ...labelsOfNextRun(ownerOf(end)),
    ...controllerLabels(ownerOf(end)),
  })
  const successor = (side: string): Revisions['next'] => {
    const nextRuns = memoize((_owner: PodOwner) => new Map<string, AuditEndpoint>())
    return memoize((end: AuditEndpoint) => {
      if (end.endpoint.kind !== 'pod' || end.isOnHost) return end
      const { pod } = end.endpoint
      const meta = { ...pod.meta, name: `${pod.meta.name} (next ${side})`, labels: lastingLabels(end) }
      const endpoint = { ...end.endpoint, pod: { ...pod, meta, podIPs: [], nodeName: nextNode } }
      const next = { ...end, endpoint, of: classOf(policyIndex, endpoint), hasAllLabels: true }
      const owner = ownerOf(end)
      if (!owner?.hasRuns || end.via !== undefined) return next
      // Each of thousands of runs can have a class of its own, while their successors are all alike.
      return getOrAdd(nextRuns(owner), `${next.of.id} ${next.hasPorts}`, () => next)
    })
  }
  const successors = { source: successor('source'), target: successor('target') }
  const ownNode = memoize((end: AuditEndpoint) => {
    const address = end.of.ip === undefined ? '' : printIp(end.of.ip)
    const identity = { kind: 'host', address, namespace: '', name: '', workload: null, node: nextNode } as const
    const at = { protocol: 'TCP', port: 0 }
    return peerDestinations(policyIndex, inventory.index, { identity, at, isTarget: false })[0]?.endpoint ?? end
  })
  const current = revision((owner, labels) => currentLabels(inventory, owner, labels))
  const isRunning = byClass((end) => ownerOf(end)?.running.has(JSON.stringify(stableLabels(end.of.labels))) === true)
  const currentEnds = (end: AuditEndpoint): readonly AuditEndpoint[] =>
    current(end) !== end && isRunning(end) ? [current(end), end] : [current(end)]
  return {
    ownerOf,
    currentPairs(recorded) {
      if (current(recorded.source) === recorded.source && current(recorded.target) === recorded.target)
        return [recorded]
      return currentEnds(recorded.source).flatMap((source) =>
        currentEnds(recorded.target).map((target) => ({ ...recorded, source, target })),
      )
    },
    current,
    next: revision(nextLabels),
    nextPod: (end, side) => successors[side](end),
    ownNode,
  }
}

const nextNode = 'another node'

/** Returns a new value for each label that names one run and has had several values in the record. */
function labelsOfNextRun(owner: PodOwner | undefined): Labels {
  const keys = owner?.hasRuns ? differingKeys(owner).filter((key) => owner.runKeys.has(key)) : []
  return Object.fromEntries(keys.map((key) => [key, 'next-run']))
}

/** The labels that a Job gives its pods. Only a Job with a fixed name keeps their value. */
export function controllerLabels(owner: PodOwner | undefined): Labels {
  if (owner?.kind !== 'Job' && owner?.kind !== 'CronJob') return {}
  const name = owner.kind === 'Job' && !owner.hasRuns ? owner.name : 'next-run'
  return { 'job-name': name, [jobNameLabel]: name }
}

/** A pod of the workload as it is now, for a connection that was not recorded. */
export function endpointOfOwner(owners: PodOwners, policyIndex: PolicyIndex, owner: PodOwner): AuditEndpoint {
  const { namespace, kind, name, running, labelSets } = owner
  const [first] = (running.size > 0 ? running : labelSets).values()
  const workload = kind === 'Pod' ? null : { kind, name }
  const labels = { ...first, ...controllerLabels(owner) }
  return endpointOfAssumedPod(owners, policyIndex, { namespace, name, workload, labels })
}

/** A pod that neither a flow nor an object has. */
export function endpointOfAssumedPod(
  { index }: PodOwners,
  policyIndex: PolicyIndex,
  pod: SelectedPod,
  address = '',
): AuditEndpoint {
  return resolvedPod(policyIndex, index, { ...pod, kind: 'pod', address, pod: undefined })
}

/** A mesh adds these to a pod, so no template has them. */
export const injectedLabel = /^(?:[a-z.]*istio\.io|linkerd\.io)\//

/** Drops the labels that the template has lost. A pod or an operator can set those of a StatefulSet, or of a Service's leader. */
function keptLabels({ index }: PodOwners, owner: PodOwner | undefined, labels: Labels): Labels {
  const template = owner && index.workloadsByName.get(printOwner(owner))?.labels
  if (!owner || !template || !/^(?:Deployment|DaemonSet|CronJob)$/.test(owner.kind)) return labels
  return Object.fromEntries(
    Object.entries(labels).filter((label) => label[0] in template || isSetLater(index, owner, label)),
  )
}

export function isSetLater(
  { services }: Pick<Directory, 'services'>,
  pod: { readonly namespace: string },
  [key, value]: readonly [string, string],
): boolean {
  return (
    injectedLabel.test(key) || services.some((one) => one.namespace === pod.namespace && one.selector?.[key] === value)
  )
}

/** The most similar labels that a pod of the workload has now, with those of its template. */
function currentLabels({ index }: PodOwners, owner: PodOwner, labels: Labels): Labels | undefined {
  const differences = (other: Labels): number =>
    Object.keys({ ...labels, ...other }).filter((key) => labels[key] !== other[key]).length
  // After a failover, another pod has the role by which a Service leads to this one.
  const roles = owner.running.size < 2 ? [] : Object.entries(labels).filter((label) => isSetLater(index, owner, label))
  const lostRoles = (other: Labels): number => roles.filter(([key, value]) => other[key] !== value).length
  const [closest] = [...owner.running.values()].sort(
    (a, b) => lostRoles(a) - lostRoles(b) || differences(a) - differences(b),
  )
  const template = index.workloadsByName.get(printOwner(owner))?.labels
  // A Job whose pods have all ended has only its template.
  if (closest === undefined && template === undefined) return undefined
  const injected = Object.fromEntries(Object.entries(labels).filter(([key]) => injectedLabel.test(key)))
  const current = { ...injected, ...closest, ...stableLabels(template ?? {}) }
  return differences(current) === 0 ? undefined : current
}

function nextLabels(owner: PodOwner, labels: Labels): Labels | undefined {
  const keys = passingKeys(owner, labels)
  return keys.length === 0 ? undefined : { ...labels, ...Object.fromEntries(keys.map((key) => [key, 'next-revision'])) }
}

export function passingKeys(owner: PodOwner, labels: Labels): readonly string[] {
  return Object.entries(labels).flatMap(([key, value]) => (changesWithRelease(owner, key, value) ? key : []))
}
