/** Matrix rows between workloads. With plain NetworkPolicy, pairs that no rule can match are never evaluated. */
import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import type { EndpointClass } from '#network/policy/evaluate/endpoint'
import { familiesOf, isOnHost } from '#network/policy/evaluate/endpoint-facts'
import { classOf, type PolicyIndex } from '#network/policy/evaluate/prepare-policies'
import { idOfPeer, policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { Direction, PeerMatch } from '#network/policy/rules/policy-rule'
import { allConnectionsLabel } from '../connection-text'
import type { ClassConnectionCache } from './class-connections'
import type { MatrixRow, WorkloadEndpoint } from './matrix'

type End = {
  readonly workload: WorkloadEndpoint
  readonly index: number
  readonly endpoint: EndpointClass
  readonly families: string
  readonly isOnHost: boolean
  /** True for a direction in which no policy selects the workload. */
  readonly isOpen: Readonly<Record<Direction, boolean>>
}

/** Limits the memory of the evaluator, which caches a result for each pair of classes. */
const maxCachedPairs = 2_000_000

/**
 * Returns a function that computes the rows of one source, in the order of `workloads`. Pairs without an `involved` workload are
 * skipped.
 */
export function workloadPairRows(
  classConnections: ClassConnectionCache,
  workloads: readonly WorkloadEndpoint[],
  involved: ReadonlySet<WorkloadEndpoint>,
): (source: WorkloadEndpoint) => readonly MatrixRow[] {
  const { policyIndex } = classConnections
  const ends = workloads.map((workload, index): End => {
    const [first] = workload.members
    const endpoint = classOf(policyIndex, first)
    const isOpen = (direction: Direction): boolean =>
      policyIndex.semantics.allowsUnselected &&
      policiesSelecting(policyIndex, direction, endpoint).policies.length === 0
    const families = familiesOf(policyIndex.cluster, first).join()
    return {
      workload,
      index,
      endpoint,
      families,
      isOnHost: workload.members.some(isOnHost),
      isOpen: { ingress: isOpen('ingress'), egress: isOpen('egress') },
    }
  })
  const byWorkload = new Map(ends.map((end) => [end.workload, end]))
  const involvedEnds = ends.filter(({ workload }) => involved.has(workload))
  const targetsOf = candidateTargets(policyIndex, ends)
  const involvedTargetsOf = (source: End): readonly End[] => {
    const targets = involvedEnds.length === 0 ? [] : targetsOf(source)
    return targets.length < involvedEnds.length
      ? targets.filter(({ workload }) => involved.has(workload))
      : involvedEnds
  }
  let pairs = 0
  return (src) => {
    const source = byWorkload.get(src)
    if (source === undefined) return []
    const rows: MatrixRow[] = []
    for (const target of involved.has(src) ? targetsOf(source) : involvedTargetsOf(source)) {
      const conn = source === target ? '' : connection(classConnections, source, target)
      if (conn !== '') rows.push({ src, dst: target.workload, conn })
      if (++pairs % maxCachedPairs === 0) for (const cache of Object.values(policyIndex.memory.tables)) cache.length = 0
    }
    return rows
  }
}

function connection(classConnections: ClassConnectionCache, source: End, target: End): string {
  if (source.isOnHost || target.isOnHost)
    return classConnections.textOnHost(source.workload.members, target.workload.members)
  const isSameFamily = source.families === target.families
  if (isSameFamily && source.isOpen.egress && target.isOpen.ingress) return allConnectionsLabel
  if (isSameFamily && !source.families.includes(','))
    return classConnections.text(source.endpoint.id, target.endpoint.id)
  return classConnections.textOf(source.workload.members[0], target.workload.members[0])
}

/** A superset of the targets that a source can reach. */
function candidateTargets(policyIndex: PolicyIndex, ends: readonly End[]): (source: End) => readonly End[] {
  if (!policyIndex.semantics.allowsUnselected || !policyIndex.semantics.usesLabelSelectors) return () => ends
  const peersOf = peerFinder(policyIndex, ends)
  const onHost = ends.filter((end) => end.isOnHost)
  const unrestricted: End[] = []
  const admitting = ends.map((): End[] => [])
  for (const target of ends) {
    const sources = peersOf(target, 'ingress')
    if (sources === undefined) unrestricted.push(target)
    else for (const { index } of sources) admitting[index]?.push(target)
  }
  return (source) => {
    if (source.isOnHost) return ends
    const egress = peersOf(source, 'egress')
    const admitted = admitting[source.index] ?? []
    if (egress === undefined && admitted.length === 0) return unrestricted
    return [...new Set(egress === undefined ? [...unrestricted, ...admitted] : [...egress, ...onHost])].sort(
      (a, b) => a.index - b.index,
    )
  }
}

/** A workload with more possible peers than this is checked against all workloads, because the list would save little time. */
const maxListedPeers = 500

/** Returns a function that lists the workloads which a subject's rules select, or undefined if the rules may allow others too. */
function peerFinder(
  policyIndex: PolicyIndex,
  ends: readonly End[],
): (subject: End, direction: Direction) => readonly End[] | undefined {
  const byNamespace = groupBy(ends, ({ workload }) => workload.namespace)
  const cache = new Map<number, readonly End[]>()
  const matching = (peer: PeerMatch): readonly End[] => {
    const key = idOfPeer(policyIndex, peer)
    const scope: readonly End[] =
      peer.kind === 'pods' && 'name' in peer.namespaces ? (byNamespace.get(peer.namespaces.name) ?? []) : ends
    // The class of a dual-stack pod has only its first address, so a CIDR peer must keep every pod of its family.
    return getOrAdd(cache, key, () =>
      scope.filter(
        ({ endpoint, families }) =>
          (peer.kind !== 'pods' && families.includes(',')) || policyIndex.semantics.matchPeer(peer, endpoint) !== 'no',
      ),
    )
  }
  return (subject, direction) => {
    const { policies, rules } = policiesSelecting(policyIndex, direction, subject.endpoint)
    if (
      subject.isOnHost ||
      policies.length === 0 ||
      policies.some(({ tier, isolates }) => tier !== 'normal' || !isolates)
    )
      return undefined
    const lists = rules.flatMap(({ peers }) => (peers === 'any' ? [ends] : peers.map(matching)))
    return lists.reduce((sum, list) => sum + list.length, 0) > maxListedPeers ? undefined : lists.flat()
  }
}
