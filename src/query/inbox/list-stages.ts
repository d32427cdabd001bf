/** Where each namespace stands on its way to default deny, and what it gains. */

import type { Direction } from '#network/policy/rules/policy-rule'
import { effectiveToday } from '#policies/assessment/enforced-policies'
import { waitingItems } from '#policies/items/codes/connection-waiting'
import { teamOf } from '#policies/items/teams'
import { measureNamespaces, type NamespaceExposure } from '#policies/review/exposure'
import type { NamespaceReport } from '#policies/review/report-namespace'
import type { ClusterReview } from '#policies/review/review-cluster'
import { isOnTrial } from '#policies/words/headline'
import { isBlocking } from '#wire/review-sections'

/** The step that the namespace is at. `open` is a namespace that the review does not close. */
type ClosingStep = 'open' | 'record' | 'decide' | 'watch' | 'enforce'

export type NamespaceRow = {
  readonly name: string
  readonly owner: string
  readonly stage: ClosingStep
  /** What the stage means for this namespace. */
  readonly state: string
  /** The number of its connections that wait for an owner. */
  readonly waiting: number
  readonly isClosing: boolean
  readonly enforced: readonly Direction[]
  readonly applied: NamespaceExposure
  readonly files: NamespaceExposure
}

const nothing: NamespaceExposure = { callers: 0, internetClients: 0 }

export function listStages({ reports, outcome: { assessment } }: ClusterReview): readonly NamespaceRow[] {
  const files = measureNamespaces(assessment)
  const effective = effectiveToday(assessment)
  const applied = effective.policyIndex === assessment.policyIndex ? files : measureNamespaces(effective)
  const waiting = waitingItems(assessment)
  return reports.map((report) => {
    const { namespace: name, enforced } = report
    const isClosing = report.isStarted || assessment.judged.has(name)
    return {
      name,
      owner: teamOf(assessment, name),
      ...stageOf(report, isClosing),
      waiting: waiting.filter(({ namespace }) => namespace === name).length,
      isClosing,
      enforced,
      applied: applied.get(name) ?? nothing,
      files: files.get(name) ?? nothing,
    }
  })
}

function stageOf(report: NamespaceReport, isClosing: boolean): Pick<NamespaceRow, 'stage' | 'state'> {
  const { enforced, status, period, items, sharedItems, unapplied } = report
  const open = items.filter(isBlocking).length + sharedItems.length
  const pending = open > 0 ? 'needs answers' : 'the evidence is incomplete'
  if (enforced.length > 0) {
    const state = report.enforcement.answer === 'yes' ? 'Enforced' : 'Applied'
    const scope = enforced.length === 1 ? `${state} for ${enforced[0]} only` : state
    const rest = status !== 'ready' ? `, ${pending}` : unapplied?.length ? ', with changes to apply' : ''
    return { stage: 'enforce', state: scope + rest }
  }
  if (isOnTrial(report)) return { stage: 'watch', state: status === 'ready' ? 'On trial' : `On trial, ${pending}` }
  if (!isClosing) return { stage: 'open', state: 'Stays open' }
  if (status === 'ready' && report.enforcement.answer === 'no')
    return { stage: 'watch', state: 'Ready, but nothing enforces it' }
  if (status === 'ready') return { stage: 'watch', state: 'Ready to apply' }
  if (period === null) return { stage: 'record', state: 'No flows are recorded' }
  return { stage: 'decide', state: open > 0 ? 'Needs answers' : 'The evidence is incomplete' }
}
