/** Matrix rows between workloads. One pair is evaluated for each set that the policies treat alike. */
import { familiesOf, isOnHost } from '#network/policy/evaluate/endpoint-facts'
import type { ViewedPod } from '#network/policy/evaluate/peer-groups'
import { classOf, type PolicyIndex } from '#network/policy/evaluate/prepare-policies'
import { type PairSearch, type ServerSet, searchPairs } from '#network/policy/evaluate/search-pairs'
import type { ClassConnectionCache } from './class-connections'
import type { MatrixRow, WorkloadEndpoint } from './matrix'

/** Limits the memory of the evaluator, which caches a row of results for each class. */
const maxCachedSources = 500

/**
 * Returns a function that computes the rows of one source, in the order of `workloads`. Pairs without an `involved` workload are
 * skipped.
 */
export function workloadPairRows(
  classConnections: ClassConnectionCache,
  workloads: readonly WorkloadEndpoint[],
  involved: ReadonlySet<WorkloadEndpoint>,
): (source: WorkloadEndpoint) => readonly MatrixRow[] {
  const places = new Map(workloads.map((workload, place) => [workload, place]))
  const setsOf = reachedSets(classConnections, workloads, involved)
  return (src) =>
    setsOf(src)
      .flatMap(({ list, conn }) => list().map((dst) => ({ src, dst, conn })))
      .sort((a, b) => (places.get(a.dst) ?? 0) - (places.get(b.dst) ?? 0))
}

/** Workloads that one source reaches on the same ports. */
export type ReachedSet = ServerSet<WorkloadEndpoint> & Pick<MatrixRow, 'conn'>

/** The same as sets, for a caller that only counts. An open cluster has a row for every pair, and few sets. */
export function reachedSets(
  classConnections: ClassConnectionCache,
  workloads: readonly WorkloadEndpoint[],
  involved: ReadonlySet<WorkloadEndpoint>,
): (source: WorkloadEndpoint) => readonly ReachedSet[] {
  const { policyIndex } = classConnections
  const search = searchWorkloads(policyIndex, workloads)
  const [toAll, toInvolved] = [search.toward(workloads), search.toward([...involved])]
  let sources = 0
  return (src) => {
    if (++sources % maxCachedSources === 0)
      for (const cache of Object.values(policyIndex.memory.tables)) cache.length = 0
    return (involved.has(src) ? toAll : toInvolved)(src).flatMap((set) => {
      const conn = set.example === src ? '' : connection(classConnections, src, set.example)
      return conn === '' ? [] : { ...set, conn }
    })
  }
}

function connection(
  { textOf, textOnHost }: ClassConnectionCache,
  { members: sources }: WorkloadEndpoint,
  { members: targets }: WorkloadEndpoint,
): string {
  return sources.some(isOnHost) || targets.some(isOnHost)
    ? textOnHost(sources, targets)
    : textOf(sources[0], targets[0])
}

/** Each IP family of the cluster is a view. */
function searchWorkloads(
  policyIndex: PolicyIndex,
  workloads: readonly WorkloadEndpoint[],
): PairSearch<WorkloadEndpoint> {
  const { cluster } = policyIndex
  const known = new Set(workloads.flatMap(({ members: [first] }) => familiesOf(cluster, first)))
  const families = known.size < 2 ? [undefined] : [...known]
  const podOf = ({ members }: WorkloadEndpoint): ViewedPod | undefined =>
    members.some(isOnHost)
      ? undefined
      : {
          classes: families.map((family) => classOf(policyIndex, members[0], family)),
          traits: familiesOf(cluster, members[0]).join(),
        }
  return searchPairs(
    families.map(() => policyIndex),
    workloads,
    podOf,
  )
}
