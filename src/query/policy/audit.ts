/** The `audit` query: which recorded connections the policies would cut off, with the counts of their flows. */

import type { ObjectRef } from '#base/finding'
import type { Context } from '#diagnosis/context/context'
import type { Coverage } from '#diagnosis/context/coverage/coverage'
import { withEnforcementAssumed } from '#diagnosis/context/platform/enforcement'
import { policyFindings } from '#diagnosis/context/policies'
import type { Report } from '#diagnosis/context/report'
import { type Directory, emptyDirectory, joinDirectories } from '#flows/directory'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import { printInstant } from '#flows/instant'
import { createRecordedPeriod, extendRecordedPeriod } from '#flows/recorded-period'
import type { AuditReport } from '#network/policy/audit/audit'
import type { CutOffConnection } from '#network/policy/audit/cut-off'
import type { AuditExample } from '#network/policy/audit/examples'
import { collectEvidence } from '#policies/assessment/collect-evidence'
import { describeCutOffNeeds, judgeRecord } from '#policies/assessment/judge-record'
import type { FlowQuery } from '#policies/record/flow-query'
import type { Decisions } from '#policies/store/decisions'
import { noDecisions } from '#policies/store/decisions'
import { type CountedFlows, countFlows } from './count-flows'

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
  /** The connections that fail the audit. `policy review` lists the same ones. Absent if there are none. */
  readonly cutOff?: readonly CutOffConnection[]
  /** Set if flows are denied, and each is decided or obsolete, so that they do not fail the audit. */
  readonly isSettled?: true
}

/** `directory` adds the pods and Services that a broker knows. The audit does not pass unless flows test each `isProposed` policy. */
export function queryAudit(
  input: Context,
  directory: Directory = emptyDirectory,
  isProposed: (policy: ObjectRef) => boolean = () => false,
  decisions: Decisions = noDecisions,
): FlowQuery<Report<AuditResult> & { readonly audit: AuditReport }> {
  const given = withEnforcementAssumed(input)
  const known = joinDirectories(directoryOfCluster(given.cluster), directory)
  const recorded = createRecordedPeriod()
  const counter = countFlows(given, known)
  const collection = collectEvidence(given, {}, known)
  return {
    add: (flows) => {
      extendRecordedPeriod(recorded, flows)
      counter.add(flows)
      collection.add(flows)
    },
    finish: (parseFindings) => {
      const counted = counter.finish(parseFindings)
      const { context, audit, untested, coverage, denied, shortLived } = counted
      const judged = judgeRecord(collection.finish(parseFindings), decisions)
      const cutOff = describeCutOffNeeds(judged, judged.cutOff, denied)
      const isBlind = parseFindings.some(({ code }) => code === 'flows.not-captured')
      const isUnknown =
        isBlind || lacksEvidence(counted, isProposed) || ![...denied, ...shortLived].every(judged.isSettled)
      const { period } = recorded
      // Flows name their own pods, so the note about placeholder pods does not apply.
      const findings = policyFindings(context).filter(({ code }) => code !== 'workload.implied-pods')
      return {
        result: {
          ...audit,
          groups: audit.groups.map(withTimes),
          unknowns: audit.unknowns.map(withTimes),
          untested,
          ...(period && { period: { from: printInstant(period.from), until: printInstant(period.until) } }),
          coverage,
          ...(cutOff.length > 0 && { cutOff }),
          ...(cutOff.length === 0 && denied.length > 0 && denied.every(judged.isSettled) && { isSettled: true }),
        },
        status: cutOff.length > 0 ? 'failed' : isUnknown ? 'unknown' : 'ok',
        findings: [...findings, ...parseFindings],
        audit,
      }
    },
  }
}

function lacksEvidence(
  { audit, untested, coverage }: CountedFlows,
  isProposed: (policy: ObjectRef) => boolean,
): boolean {
  const testsNoPolicy = untested.length > 0 && untested.length === audit.policies.length
  const evaluatesNoFlow = audit.all.flows > 0 && audit.unknown.flows === audit.all.flows
  return testsNoPolicy || evaluatesNoFlow || untested.some(isProposed) || !coverage.complete
}

function withTimes<Group extends { readonly examples: readonly AuditExample[] }>(group: Group): WithTimes<Group> {
  return { ...group, examples: group.examples.map((example) => ({ ...example, time: printInstant(example.time) })) }
}
