/** The `audit` query: which recorded flows the policies would deny. */

import type { ObjectRef } from '#base/finding'
import type { Context } from '#diagnosis/context/context'
import { type Coverage, coverageOf } from '#diagnosis/context/coverage/coverage'
import { policyFindings, preparedPoliciesOf } from '#diagnosis/context/policies'
import type { Report } from '#diagnosis/context/report'
import { type Directory, emptyDirectory, joinDirectories } from '#flows/directory'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import { printInstant } from '#flows/instant'
import { createRecordedPeriod, extendRecordedPeriod } from '#flows/recorded-period'
import {
  type AuditReport,
  auditFlows,
  buildAuditReport,
  type RunningAudit,
  startAudit,
  untestedPolicies,
} from '#network/policy/audit/audit'
import type { AuditExample } from '#network/policy/audit/examples'
import type { Gap } from '#objects/model/gap'
import { createSettledFlows, type SettledFlows } from '#policies/assessment/settled-traffic'
import { type Decisions, noDecisions } from '#policies/decisions/decisions'
import { withEngineOfFlows } from '#policies/record/flow-engine'
import { type FlowQuery, flowGaps } from '#policies/record/flow-query'
import { createFlowJudge } from '#policies/standing/judge-flows'

type WithTimes<Group> = Omit<Group, 'examples'> & {
  readonly examples: readonly (Omit<AuditExample, 'time'> & { readonly time: string })[]
}

export type AuditResult = Omit<AuditReport, 'groups' | 'unknowns'> & {
  readonly groups: readonly WithTimes<AuditReport['groups'][number]>[]
  readonly unknowns: readonly WithTimes<AuditReport['unknowns'][number]>[]
  /** The policies that select no end of an evaluated flow. */
  readonly untested: readonly ObjectRef[]
  /** The times of the first and the last flow. */
  readonly period?: { readonly from: string; readonly until: string }
  readonly coverage: Coverage
  /** Set if flows are denied, and each is decided or obsolete, so that they do not fail the audit. */
  readonly isSettled?: true
}

/** `directory` adds the pods and Services that a broker knows. The audit does not pass unless flows test each `isProposed` policy. */
export function queryAudit(
  given: Context,
  directory: Directory = emptyDirectory,
  isProposed: (policy: ObjectRef) => boolean = () => false,
  decisions: Decisions = noDecisions,
): FlowQuery<Report<AuditResult> & { readonly audit: AuditReport }> {
  const known = joinDirectories(directoryOfCluster(given.cluster), directory)
  const recorded = createRecordedPeriod()
  const gaps = new Set<Gap>()
  let context = given
  let settled: SettledFlows | undefined
  let state: RunningAudit | undefined
  const start = (): RunningAudit =>
    (state ??= startAudit(preparedPoliciesOf(context).policyIndex, known, (evaluator) => {
      const judge = createFlowJudge(evaluator, context)
      settled = createSettledFlows(context, known, evaluator.ends, decisions)
      return (flow) => {
        const verdict = judge(flow)
        const isInDoubt = verdict.kind === 'denied' || (verdict.kind === 'unknown' && verdict.reason === 'next-pod')
        settled?.note(flow, isInDoubt)
        return verdict
      }
    }))
  return {
    add: (flows) => {
      if (flows.length === 0) return
      if (state === undefined) context = withEngineOfFlows(context, flows)
      extendRecordedPeriod(recorded, flows)
      for (const gap of preparedPoliciesOf(context).track(() => auditFlows(start(), flows)).gaps) gaps.add(gap)
    },
    finish: (parseFindings) => {
      // Flows name their own pods, so the note about placeholder pods does not apply.
      const findings = policyFindings(context).filter(({ code }) => code !== 'workload.implied-pods')
      const audit = buildAuditReport(start())
      const untested = untestedPolicies(start())
      const lacksEvidence =
        untested.some(isProposed) || (untested.length > 0 && untested.length === audit.policies.length)
      const { period } = recorded
      const { all, denied, unknown, groups, unknowns } = audit
      const coverage = coverageOf(context, [...(unknown.flows > 0 ? gaps : []), ...flowGaps(context, parseFindings)])
      const isBlind = parseFindings.some(({ code }) => code === 'flows.not-captured')
      const unsettled = settled?.settle().unsettled ?? []
      const isDenied = unsettled.some((flow) => start().judge(flow).kind === 'denied')
      const isUnknown =
        unsettled.length > 0 ||
        isBlind ||
        lacksEvidence ||
        !coverage.complete ||
        (all.flows > 0 && unknown.flows === all.flows)
      return {
        result: {
          ...audit,
          groups: groups.map(withTimes),
          unknowns: unknowns.map(withTimes),
          untested,
          ...(period && { period: { from: printInstant(period.from), until: printInstant(period.until) } }),
          coverage,
          ...(denied.flows > 0 && !isDenied && { isSettled: true }),
        },
        status: isDenied ? 'failed' : isUnknown ? 'unknown' : 'ok',
        findings: [...findings, ...parseFindings],
        audit,
      }
    },
  }
}

function withTimes<Group extends { readonly examples: readonly AuditExample[] }>(group: Group): WithTimes<Group> {
  return { ...group, examples: group.examples.map((example) => ({ ...example, time: printInstant(example.time) })) }
}
