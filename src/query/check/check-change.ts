/** `check --apply`: the findings, connections and recorded traffic that a set of manifests would change. */

import { startAudit } from '#analysis/policy/audit/audit'
import { endpointPairsOfFlow, evaluateFlow, type FlowEvaluator } from '#analysis/policy/audit/evaluate-flow'
import type { FindingWithRelated } from '#analysis/service/group-by-cause'
import { type Finding, printRef } from '#base/finding'
import type { ProgressGenerator } from '#base/progress-generator'
import { describeWorkload, joinWithLimit, pluralize } from '#base/text'
import { type Context, createContext } from '#context/context'
import { gapFinding } from '#context/coverage/coverage'
import { unusedOptions } from '#context/environment/engine-settings'
import { contextFinding } from '#context/findings'
import { preparedPoliciesOf } from '#context/policies'
import { type Directory, emptyDirectory, joinDirectories } from '#flows/directory'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import { applyObjects } from '#manifests/apply-objects'
import type { ParsedText } from '#manifests/parse-text'
import { namedPorts, type Pod } from '#model/pod'
import { inputLabelsKey } from '#policy/evaluate/pod-owner'
import { type AuditResult, queryAudit } from '../policy/audit'
import { withPolicyEngineOf } from '../policy/diff'
import type { FlowQuery } from '../policy/flow-query'
import { adjustForNamedFiles } from './adjust-for-absence'
import { adjustForBase } from './adjust-for-base'
import { changedConnections, type FlowCoverage } from './changed-connections'
import { type CheckRequest, type CheckResult, findingKey, isGap, mergeProblems, summarizeCheck } from './check'
import { explainRemovals } from './explain-removals'
import { asProblem, type Found, findProblems } from './find-problems'
import { queryFinding } from './findings'
import { removedPortFindings } from './removed-ports'
import { indexObjects } from './suppression'
import { unverifiedChanges } from './unverified-changes'

export type ProposedChange = {
  readonly before: Context
  readonly after: Context
  /** Adjusts the severity of each finding before the two sides are compared. */
  readonly adjustSeverity?: (context: Context, found: Found) => Found
  /** Services that another unit now defines. */
  readonly moved?: ReadonlySet<string>
  /** Set if both sides are trees of manifests, which also show the clients that a change updates. */
  readonly isWholeTree?: boolean
}

export function prepareChange(context: Context, manifests: ParsedText, namespace = context.namespace): ProposedChange {
  const applied = applyObjects(context.cluster, manifests, namespace)
  const [old, next] = [indexObjects(context.cluster), indexObjects(applied.value)]
  const kept = context.findings.filter(
    ({ object }) => object === undefined || old.get(printRef(object)) === next.get(printRef(object)),
  )
  // Node rules describe the present, so every changed Service would look stale.
  const unused = unusedOptions({ '--ruleset': context.rules[0] }, 'with --apply')
  const after = createContext(
    { cluster: applied.value, findings: [...kept, ...applied.findings, ...unused] },
    context.options,
  )
  return {
    before: withPolicyEngineOf(
      createContext({ cluster: context.cluster, findings: context.findings }, context.options),
      after,
    ),
    after,
  }
}

export type FlowReplayResult = {
  readonly audit: AuditResult
  readonly undecided: number
  readonly recorded: FlowCoverage
}

/** Audits the flows that the current policies do not already deny. */
export function replayFlows(
  { before, after }: ProposedChange,
  directory: Directory = emptyDirectory,
): FlowQuery<FlowReplayResult> {
  const evaluatorOf = (context: Context): FlowEvaluator =>
    startAudit(preparedPoliciesOf(context).policyIndex, joinDirectories(directoryOfCluster(context.cluster), directory))
      .evaluator
  const [old, next] = [evaluatorOf(before), evaluatorOf(after)]
  const audit = queryAudit(after, directory)
  let undecided = 0
  const recorded = { ingress: new Set<string>(), egress: new Set<string>() }
  return {
    add: (flows) => {
      const open = flows.filter((flow) => {
        const { kind } = evaluateFlow(old, flow)
        if (kind === 'allowed' && evaluateFlow(next, flow).kind === 'unknown') undecided++
        for (const { source, target } of kind === 'allowed' && flow.decision !== 'DROP'
          ? endpointPairsOfFlow(old, flow)
          : []) {
          recorded.ingress.add(target.name)
          // Capture covers both directions of a pod, so a direction without flows had no traffic.
          const { name } = flow.direction === 'EGRESS' ? source : target
          recorded.ingress.add(name)
          recorded.egress.add(name)
        }
        return kind !== 'denied'
      })
      audit.add(open)
    },
    finish: (findings) => ({ audit: audit.finish(findings).result, undecided, recorded }),
  }
}

export function* queryChange(
  change: ProposedChange,
  request: CheckRequest,
  replay?: FlowReplayResult,
): ProgressGenerator<CheckResult> {
  const { before, after, adjustSeverity = adjustForBase(before, adjustForNamedFiles) } = change
  const old = (yield* findProblems(before)).map((one) => adjustSeverity(before, one))
  const next = (yield* findProblems(after)).map((one) => adjustSeverity(after, one))
  yield 'comparing connections'
  const recorded = changesPodIdentity(before, after) ? undefined : replay?.recorded
  const { connections, unlisted, closed } = changedConnections(before, after, recorded)
  const [isNew, isResolved] = [isAbsentFrom(old), isAbsentFrom(next)]
  const audit = replay?.audit
  const effects = [
    ...closed,
    ...unverifiedChanges(before.cluster, after.cluster),
    ...(replay === undefined ? [] : trafficFindings(after, replay)),
  ]
  const added = next.filter((one) => isNew(one) || isGap(one.problem))
  const removals = removedPortFindings(before.cluster, after.cluster, change.moved)
  const found = [
    ...(change.isWholeTree === true
      ? explainRemovals(change, removals, added)
      : [...added, ...removals.map((finding) => ({ problem: asProblem(finding) }))]),
    ...effects.map((finding) => ({ problem: asProblem(finding) })),
  ]
  const matters = ({ problem }: Found): boolean => problem.severity !== 'info' && !isGap(problem)
  return {
    ...summarizeCheck(after, found, { ...request, namespace: undefined }),
    change: {
      resolved: mergeProblems(old.filter((one) => matters(one) && isResolved(one))),
      existing: mergeProblems(next.filter((one) => matters(one) && !isNew(one))).length,
      connections,
      ...(unlisted.length > 0 && { unlisted }),
      ...(audit !== undefined && {
        flows: { allowed: audit.allowed.flows, denied: audit.denied.flows, unknown: audit.unknown.flows },
      }),
    },
  }
}

/**
 * Whether the change alters pod labels or ports. Recorded flows carry the old ones, so they cannot show that such a change
 * is safe.
 */
function changesPodIdentity(before: Context, after: Context): boolean {
  const identity = (pod: Pod): string =>
    JSON.stringify([inputLabelsKey(pod), namedPorts(pod), pod.hostNetwork, pod.serviceAccountName ?? 'default'])
  return [...after.cluster.pods].some(([key, pod]) => {
    const old = before.cluster.pods.get(key) ?? pod
    return old !== pod && identity(old) !== identity(pod)
  })
}

/**
 * Returns a test for findings that `others` lacks. Findings are compared by code and object, because a change can alter
 * the pod names and addresses in messages.
 */
function isAbsentFrom(others: readonly Found[]): (found: Found) => boolean {
  const keyOf = (one: Finding): string =>
    `${one.severity} ${findingKey(one)} ${one.object === undefined ? one.message : ''}`
  const members = (problem: FindingWithRelated): readonly Finding[] => [problem, ...problem.related]
  const known = new Set(others.flatMap(({ problem }) => members(problem).map(keyOf)))
  return ({ problem }) => members(problem).some((one) => one.severity === problem.severity && !known.has(keyOf(one)))
}

function trafficFindings({ cluster }: Context, { audit, undecided }: FlowReplayResult): readonly Finding[] {
  const objects = indexObjects(cluster)
  const denied = audit.groups.map(
    ({ subject, direction, port, protocol, flows, hits, policies: [object], isByRule, examples }) => {
      const origin = object && objects.get(printRef(object))?.origin
      const [example] = examples
      const ends = example === undefined ? [] : [example.pod, describeWorkload(example.peer) || example.peerAddress]
      const latest = (example?.direction === 'EGRESS' ? ends : ends.toReversed()).join(' to ')
      return queryFinding('change.traffic-denied', {
        ...(object && { object }),
        ...(origin && { origin }),
        message: `${pluralize(flows, 'recorded flow')} (seen ${pluralize(hits, 'time')}) ${direction === 'ingress' ? 'to' : 'from'} ${describeWorkload(subject)} on ${port}/${protocol} would be denied, most recently ${latest}`,
        hint: isByRule
          ? 'narrow the deny rule'
          : `add an ${direction} rule for this traffic; portolan generate can write it`,
      })
    },
  )
  const unknown = contextFinding('coverage.gap', {
    message: `the change makes the verdict of ${pluralize(undecided, 'recorded flow')} unknown: ${joinWithLimit(
      audit.unknowns.map(({ sentence }) => sentence),
      2,
    )}`,
    hint: 'run portolan policy audit to list these flows',
  })
  return [...denied, ...audit.coverage.gaps.map(gapFinding), ...(undecided > 0 ? [unknown] : [])]
}
