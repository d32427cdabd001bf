/** The `check` query: every network problem of a cluster, grouped by cause, most severe first. */

import type { MatrixChange } from '#analysis/policy/matrix/diff-matrices'
import { allRoutes } from '#analysis/service/check-routes'
import { type FindingWithRelated, severityRank } from '#analysis/service/group-by-cause'
import { type Finding, printRef, type Severity } from '#base/finding'
import { groupBy } from '#base/group-by'
import type { ProgressGenerator } from '#base/progress-generator'
import { compareText } from '#base/text'
import type { Context } from '#context/context'
import { coverageOf } from '#context/coverage/coverage'
import { enforcementNotes } from '#context/platform/enforcement'
import type { Status } from '#context/report'
import { requireNamespace } from '#context/targets/require-node'
import { noEndpointsCause } from '#diagnosis/node/failure-finding'
import type { Meta } from '#model/meta'
import { adjustForNamedFiles } from './adjust-for-absence'
import { summarizePlatform } from './check-platform'
import { type Found, findProblems } from './find-problems'
import { allFindingCodes } from './known-codes'
import { findNodeProblems } from './node-problems'
import type { NamespaceChanges } from './stream-changes'
import { createSuppressionFilter } from './suppression'

export type CheckRequest = {
  /** Defaults to all namespaces. For a change, it is the namespace of the manifests that name none. */
  readonly namespace?: string | undefined
  /** `CODE` or `CODE=NAMESPACE/NAME`. Either part can end in `*`. */
  readonly ignore?: readonly string[] | undefined
  /** The codes of findings that the caller adds while it reads the input. `ignore` accepts them too. */
  readonly inputCodes?: readonly string[] | undefined
  readonly failOn?: 'error' | 'warning' | undefined
}

export type CheckResult = {
  readonly status: Status
  /** For a change, only the findings that it introduces. */
  readonly findings: readonly FindingWithRelated[]
  readonly summary: Readonly<Record<'errors' | 'warnings' | 'notes' | 'suppressed', number>>
  readonly checked: Readonly<Record<'services' | 'pods' | 'policies' | 'routes' | 'rulesets', number>>
  readonly assumptions: readonly string[]
  /** The distribution, the network plugin and who enforces policy. Absent for manifests. */
  readonly platform?: string
  /** Causes of failure that the input cannot show, and optional kinds that could not be read. */
  readonly notChecked?: readonly string[]
  /** Set if node state was requested. `failures` is absent if recorded flows were not read. */
  readonly nodes?: { readonly read: number; readonly total: number; readonly failures?: number }
  /** The kinds in the input that Portolan does not read. Set only if nothing was examined. */
  readonly skippedKinds?: readonly string[]
  /** The deployable units of a repository. */
  readonly units?: {
    readonly checked: readonly string[]
    /** `pull` is the command that downloads the unit's chart for `--charts`. */
    readonly skipped: readonly { readonly name: string; readonly reason: string; readonly pull?: string }[]
    /** Set if more units were skipped than examined. The result is then not `ok`. */
    readonly isMostlySkipped: boolean
    /** The units that only the base has. */
    readonly removed?: readonly string[]
    /** The number of skipped units that the base does not skip. They are first in `skipped`. */
    readonly newlySkipped?: number
  }
  readonly change?: {
    readonly resolved: readonly FindingWithRelated[]
    /** The number of errors and warnings that exist both before and after the change. */
    readonly existing: number
    readonly connections: readonly MatrixChange[]
    /** Counts of the connections after the first 100,000, which `connections` omits. */
    readonly unlisted?: readonly NamespaceChanges[]
    /** Counts of recorded flows, without those that are already denied. */
    readonly flows?: Readonly<Record<'allowed' | 'denied' | 'unknown', number>>
  }
}

export function* queryCheck(context: Context, request: CheckRequest = {}): ProgressGenerator<CheckResult> {
  const { namespace } = request
  requireNamespace(context.cluster, namespace)
  const ofObjects = yield* findProblems(context, namespace)
  const found = [...ofObjects, ...(yield* findNodeProblems(context, namespace, ofObjects))]
  return summarizeCheck(
    context,
    found.map((one) => adjustForNamedFiles(context, one)),
    request,
  )
}

export function summarizeCheck(
  context: Context,
  found: readonly Found[],
  { ignore = [], inputCodes = [], failOn = 'error', namespace }: CheckRequest,
): CheckResult {
  const { cluster, nodes } = context
  const isSuppressed = createSuppressionFilter(cluster, ignore, [...allFindingCodes, ...inputCodes])
  const findings = mergeProblems(found.filter((one) => !isSuppressed(one)))
  const count = (severity: Severity): number => findings.filter((one) => one.severity === severity).length
  const size = (...maps: readonly ReadonlyMap<string, { readonly meta: Meta }>[]): number =>
    maps
      .flatMap((map) => [...map.values()])
      .filter(({ meta }) => namespace === undefined || [namespace, ''].includes(meta.namespace)).length
  const hasFailed = findings.some((one) => !isGap(one) && severityRank[one.severity] <= severityRank[failOn])
  const checked = {
    services: size(cluster.services),
    pods: size(cluster.pods),
    policies: size(
      cluster.networkPolicies,
      cluster.tierPolicies,
      cluster.ciliumPolicies,
      cluster.calicoPolicies,
      cluster.trafficPolicies,
    ),
    routes: size(allRoutes(cluster)),
    rulesets: context.rules.length,
  }
  const isEmpty = Object.values(checked).every((total) => total === 0)
  return {
    status: hasFailed ? 'failed' : isEmpty || findings.some(isGap) ? 'unknown' : 'ok',
    findings,
    summary: {
      errors: count('error'),
      warnings: count('warning'),
      notes: count('info'),
      suppressed: mergeProblems(found.filter(isSuppressed)).length,
    },
    checked,
    ...(nodes && {
      nodes: {
        read: nodes.snapshots.size,
        total: cluster.nodes.size,
        ...(nodes.failures && { failures: nodes.failures.length }),
      },
    }),
    ...(isEmpty && { skippedKinds: [...cluster.skippedKinds.keys()].sort() }),
    assumptions: coverageOf(context, []).assumptions.filter((text) => !enforcementNotes(context).includes(text)),
    ...summarizePlatform(cluster, hasFailed),
  }
}

/** Missing input makes the result unknown. It is not a fault of the cluster. */
export function isGap({ code }: Finding): boolean {
  return (
    code === 'coverage.gap' ||
    code === 'node.not-read' ||
    code === 'cluster.unread-kind' ||
    code === 'endpointslices.no-pods-read'
  )
}

export function findingKey({ code, object, path }: Finding): string {
  return `${object === undefined ? '' : printRef(object)} ${code} ${path}`
}

/** Of the findings with one cause, the one with the lowest rank is the headline. */
function symptomRank({ code, severity }: Finding): number {
  if (code === 'change.service-port-removed' && severity === 'error') return -2
  return [
    'check.dependency-blocked',
    'explain.policy-denies-all',
    'flow.failing',
    'flow.prediction-differs',
    'node.dns-backend-failing',
  ].indexOf(code)
}

const podNetworkCodes = [
  'platform.agent-down',
  'platform.node-condition',
  'platform.peer-address',
  'platform.range-mismatch',
]

/** Removes duplicates, and joins the problems of different Services that have one cause. */
export function mergeProblems(found: readonly Found[]): readonly FindingWithRelated[] {
  const identity = (one: Finding): string => `${findingKey(one)} ${one.message} ${one.origin?.file} ${one.origin?.line}`
  const distinct = [...new Map(found.map(({ problem }) => [identity(problem), problem])).values()].sort(
    (a, b) =>
      severityRank[a.severity] - severityRank[b.severity] ||
      symptomRank(a) - symptomRank(b) ||
      compareText(findingKey(a), findingKey(b)),
  )
  const dnsOutage = distinct.find(({ code }) => code === 'explain.dns-without-endpoints')
  const causes = new Map(found.map(({ problem, cause }) => [problem, cause]))
  const causeOf = (problem: FindingWithRelated): string => {
    const cause = causes.get(problem)
    if (cause !== undefined) return causeOf(cause)
    const { code, object, staleNode, causeId } = problem
    if (causeId !== undefined) return causeId
    if (staleNode !== undefined) return `node ${staleNode}`
    if (code === 'endpointslices.no-pods-read' || code === 'source.foreign-file') return code
    if (code === 'manifest.duplicate-object' || code === 'manifest.broken-document')
      return `${code} ${problem.origin?.file}`
    const isDnsService =
      object !== undefined && dnsOutage?.object !== undefined && printRef(object) === printRef(dnsOutage.object)
    if (isDnsService) return 'dns'
    return code === 'explain.no-endpoints' && object !== undefined ? noEndpointsCause(object) : identity(problem)
  }
  // A broken pod network also breaks DNS, and a DNS outage affects every Service.
  const networkFaults = distinct.filter(({ code, severity }) => severity === 'error' && podNetworkCodes.includes(code))
  const ordered = [...new Set([...networkFaults, ...(dnsOutage === undefined ? [] : [dnsOutage]), ...distinct])]
  return [...groupBy(ordered, causeOf).values()].map(([first, ...rest]) => ({
    ...first,
    related: [...first.related, ...rest.flatMap(({ related, ...finding }) => [finding, ...related])],
  }))
}
