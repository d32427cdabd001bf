/** The `policy reach` query: who can reach what under a set of policies, and through which workloads. */

import { memoize } from '#base/memoize'
import { compareText } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import { gapFinding } from '#diagnosis/context/coverage/coverage'
import { gapMayHidePods } from '#diagnosis/context/coverage/object-gaps'
import { gapMayHidePolicy } from '#diagnosis/context/coverage/policy-gaps'
import { isMeshGap } from '#diagnosis/context/mesh'
import { contextWithEnforcedPolicies, pluginIgnoresPolicies } from '#diagnosis/context/platform/enforcement'
import { policyFindings, preparedPoliciesOf } from '#diagnosis/context/policies'
import { badRequest } from '#diagnosis/context/query-error'
import type { Report } from '#diagnosis/context/report'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import { meshOf } from '#network/istio/enrollment'
import { printConnections } from '#network/policy/connection-text'
import type { Direction } from '#network/policy/rules/policy-rule'
import { type Pattern, type PodsEnd, printEnd, printPattern } from '#policies/patterns/pattern'
import { ownersOfEnd } from '#policies/patterns/pattern-scope'
import { rejectUnknownNames } from '#policies/reach/check-names'
import { explainUndecided, type UndecidedRule } from '#policies/reach/explain-undecided'
import { type AbsentPeer, findAbsentPeers } from '#policies/reach/find-absent-peers'
import { findBypass } from '#policies/reach/find-bypass'
import { findPaths, findPathsBesidePods, isCertain, type Path, type PathStep } from '#policies/reach/find-paths'
import { type Doubt, findPossible } from '#policies/reach/find-possible'
import { type Population, populationOf } from '#policies/reach/population'
import { printWay } from '#policies/reach/ways'
import { createFlowCollector } from '#policies/record/gather-flows'
import { buildLastingInventory } from '#policies/record/select-pods'
import { clusterOptionsOf } from '#policies/rules/cluster-options'

/** `ports` has the form of `policy matrix`, such as `TCP 80,443; UDP 53`. */
export type ReachStep = {
  readonly from: string
  readonly to: string
  readonly ports: string
  /** Set if no direct call works: the load balancer, node port or host port that leads to the server. */
  readonly way?: string
  /** Set if some of the ports are unknown. */
  readonly undecidedRules?: readonly UndecidedRule[]
}

export type ReachResult = {
  readonly pattern: string
  readonly hops: number
  /** The shortest path for each pair of a client and a server. */
  readonly paths: readonly (readonly ReachStep[])[]
  /** Set if only a pod that does not exist yet has such a connection. `paths` then has one example. */
  readonly isOnlyPossible: boolean
  /** The paths with a step that the policies may or may not allow. */
  readonly unknownPaths: readonly (readonly ReachStep[])[]
  /** Why a connection cannot be ruled out. It is null if a path exists, or if none can. */
  readonly doubt: Doubt | 'unread-input' | null
  /** Set if the policies allow no path, and a setting of the platform lets the connection pass them. */
  readonly bypass?: { readonly reason: string; readonly fix: string }
  /** For an end `*`, which is every pod: the paths with anything else in its place. They do not affect the status. */
  readonly outsidePaths: readonly (readonly ReachStep[])[]
}

const maxPaths = 100_000

const populationOfContext = memoize((context: Context): Population => {
  const { policyIndex } = preparedPoliciesOf(
    pluginIgnoresPolicies(context) ? contextWithEnforcedPolicies(context) : context,
  )
  const collector = createFlowCollector(directoryOfCluster(context.cluster))
  const inventory = buildLastingInventory(collector, 'networkpolicy', clusterOptionsOf(context).ciliumLabels)
  return populationOf({ context, policyIndex, inventory: { ...inventory, mesh: meshOf(context.cluster) } })
})

export function queryReach(context: Context, pattern: Pattern, hops = 1): Report<ReachResult> {
  const population = populationOfContext(context)
  rejectUnknownNames(population, pattern, 'the pattern')
  const found = listPaths(findPaths(population, pattern, hops))
  const certain = found.filter(isCertain)
  const possible = certain.length > 0 ? undefined : findPossible(population, { pattern, exceptions: [] })
  const example = possible?.kind === 'allowed' ? [possible.example] : []
  const paths = [
    ...certain,
    ...example.map(({ client, server, ports }) => [
      { from: client.title, to: server.title, ports: { allowed: ports, unknown: new Map() } },
    ]),
  ]
  const gaps = context.gaps.filter((gap) => gapMayHidePods(gap) || gapMayHidePolicy(context, gap))
  const ofSearch = possible?.kind === 'unknown' ? possible.doubt : found.length > 0 ? 'undecided-rule' : null
  const doubt =
    paths.length > 0 ? null : gaps.some((gap) => found.length > 0 || !isMeshGap(gap)) ? 'unread-input' : ofSearch
  const bypass = paths.length > 0 || context.options.semantics ? undefined : findBypass(context.cluster, pattern)
  return {
    status: paths.length > 0 ? 'ok' : doubt === null && bypass === undefined ? 'failed' : 'unknown',
    findings: [...policyFindings(context), ...gaps.map(gapFinding)],
    result: {
      pattern: printPattern(pattern),
      hops,
      paths: describePaths(population, paths),
      isOnlyPossible: example.length > 0,
      unknownPaths: describePaths(
        population,
        found.filter((path) => !isCertain(path)),
      ),
      doubt,
      ...(bypass && { bypass: { reason: bypass.reason, fix: bypass.fix } }),
      outsidePaths: describePaths(population, listPaths(findPathsBesidePods(population, pattern, hops))),
    },
  }
}

/** Who can call some pods, and what they can call. */
export type WorkloadReach = {
  readonly workload: string
  readonly ingress: ReachResult
  readonly egress: ReachResult
  /** The peers that their rules name, and that no present pod matches. They do not affect the status. */
  readonly absentPeers: Readonly<Record<Direction, readonly AbsentPeer[]>>
}

export function queryWorkloadReach(context: Context, pods: PodsEnd, hops = 1): Report<WorkloadReach> {
  const everyPod: PodsEnd = { kind: 'labels', namespace: '*', labels: {} }
  const ingress = queryReach(context, { client: everyPod, server: pods, ports: undefined }, hops)
  const egress = queryReach(context, { client: pods, server: everyPod, ports: undefined }, hops)
  const hasPeer = [ingress, egress].some(
    ({ status, result }) => status === 'ok' || result.outsidePaths.some((path) => path.every(isCertainStep)),
  )
  const isUnknown = [ingress, egress].some(
    ({ status, result }) => status === 'unknown' || result.outsidePaths.length > 0,
  )
  const population = populationOfContext(context)
  const owners = ownersOfEnd(population.inventory, pods)
  const absentPeers = {
    ingress: findAbsentPeers(population, owners, 'ingress'),
    egress: findAbsentPeers(population, owners, 'egress'),
  }
  return {
    status: hasPeer ? 'ok' : isUnknown ? 'unknown' : 'failed',
    findings: ingress.findings,
    result: { workload: printEnd(pods), ingress: ingress.result, egress: egress.result, absentPeers },
  }
}

function isCertainStep({ undecidedRules }: ReachStep): boolean {
  return undecidedRules === undefined
}

function listPaths(found: Iterable<Path>): readonly Path[] {
  const paths: Path[] = []
  for (const path of found)
    if (paths.push(path) > maxPaths)
      throw badRequest(`more than ${maxPaths} pairs can connect; narrow the pattern, or use portolan policy matrix`)
  return paths
}

type PlainPath = readonly Omit<PathStep, 'ends'>[]

function describePaths(population: Population, paths: readonly PlainPath[]): ReachResult['paths'] {
  const keyOf = (path: PlainPath): string => `${path[0]?.from} ${path.at(-1)?.to}`
  return paths
    .toSorted((a, b) => a.length - b.length || compareText(keyOf(a), keyOf(b)))
    .map((path) =>
      path.map(({ from, to, ports, undecided, way }) => ({
        from,
        to,
        ports: printConnections(ports),
        ...(way && { way: printWay(way) }),
        ...(undecided && ports.unknown.size > 0 && { undecidedRules: explainUndecided(population, undecided) }),
      })),
    )
}
