/** What one team needs to answer for its workloads: each of them, with what it calls. */

import { didYouMean } from '#base/closest-name'
import { compareText, joinWithLimit } from '#base/text'
import { QueryError } from '#diagnosis/context/query-error'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import type { Evidence } from '#policies/assessment/collect-evidence'
import { isDeniedByUser } from '#policies/decisions/decided-needs'
import { idOfNeed } from '#policies/decisions/ids'
import { waitOf } from '#policies/decisions/waits'
import { type RecordedTraffic, recordedTrafficOf } from '#policies/items/facts'
import { teamOf } from '#policies/items/teams'
import { isDeclared, type Need, portTitle, workloadEnd } from '#policies/needs/need'
import type { PodOwner } from '#policies/record/pod-owners'
import { decisionsOfWorkspace } from '#policies/store/join-decisions'
import type { Workspace } from '#policies/store/workspace'
import { callsOf } from './questions/client-questions'

export type TeamSheet = {
  readonly owner: string
  readonly workloads: readonly { readonly name: string; readonly calls: readonly TeamCall[] }[]
}

export type TeamCall = {
  readonly id: string
  readonly server: string
  readonly recorded: RecordedTraffic
  readonly isDeclared: boolean
  readonly state: 'waiting' | 'allowed' | 'blocked' | 'no-rule'
}

export function describeTeam(assessment: ClusterAssessment, owner: string): TeamSheet {
  const workloads = reviewedWorkloads(assessment)
    .filter((workload) => teamOf(assessment, workload.namespace, workload) === owner)
    .map((workload) => ({
      name: workloadEnd(workload).title,
      isRunning: workload.running.size > 0,
      calls: callsOf(assessment, workload).flatMap((need) => describeCall(assessment, need) ?? []),
    }))
    .flatMap(({ isRunning, ...workload }) => (isRunning || workload.calls.length > 0 ? workload : []))
  return { owner, workloads: workloads.sort((a, b) => compareText(a.name, b.name)) }
}

function describeCall(assessment: ClusterAssessment, need: Need): TeamCall | undefined {
  const recorded = recordedTrafficOf([need])
  if (recorded === undefined || need.obsolete !== undefined) return undefined
  const wait = waitOf(assessment, need)
  const whenAllowed = wait === undefined ? 'allowed' : 'waiting'
  const whenDenied = isDeniedByUser(assessment, need) ? 'blocked' : 'no-rule'
  return {
    id: wait?.id ?? idOfNeed(need),
    server: need.target.title + portTitle(need),
    recorded,
    isDeclared: isDeclared(need),
    state: assessment.verdictOf(need).isPartlyAllowed ? whenAllowed : whenDenied,
  }
}

function reviewedWorkloads({ inventory, namespaces }: Evidence): readonly PodOwner[] {
  return [...inventory.byKey.values()].filter(
    ({ namespace, isHostNetwork }) => namespaces.has(namespace) && !isHostNetwork,
  )
}

/**
 * Throws if `--owner` names the team of no workload and of no line.
 * An empty sheet for a mistyped name would say that the team has nothing to answer.
 */
export function rejectUnknownTeam(evidence: Evidence, readFiles: () => Workspace): void {
  const { owner, namespaces } = evidence
  if (owner === undefined) return
  const teams = [
    ...new Set([
      ...reviewedWorkloads(evidence).map((workload) => teamOf(evidence, workload.namespace, workload)),
      ...[...namespaces].map((namespace) => teamOf(evidence, namespace)),
      ...decisionsOfWorkspace(readFiles()).access.lines.flatMap((line) => line.owner ?? []),
    ]),
  ].sort()
  if (teams.includes(owner)) return
  const hint = didYouMean(owner, teams) ?? `; the teams are ${joinWithLimit(teams, 20)}`
  throw new QueryError('usage.not-found', `--owner ${owner}: no reviewed workload belongs to this team${hint}`)
}
