/** One namespace's part of a review, as plain values. */

import type { Finding } from '#base/finding'
import { addToGroup } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { Report } from '#diagnosis/context/report'
import { isCaptureGap } from '#flows/capture-gaps'
import type { Period } from '#flows/directory'
import { printInstant } from '#flows/instant'
import type { Direction } from '#network/policy/rules/policy-rule'
import { enforcedToday } from '#policies/assessment/denied-today'
import { type Assessed, viewOf } from '#policies/assessment/namespace-view'
import { parseDecisionsOf } from '#policies/assessment/workspace'
import { type CoveredTime, coveredPart, coveredTimeOf } from '#policies/coverage/covered-time'
import { type Decision, titleOfDecision } from '#policies/decisions/decisions'
import type { ItemKind } from '#policies/decisions/ids'
import type { LeftOutPolicy } from '#policies/files/deployed-state'
import { type Access, describeAccess, describeItem, type ReviewItem } from '#policies/items/describe-item'
import { type Item, type ListedItem, namespacesOfItem } from '#policies/items/item'
import { awaitedWorkload, needsWith, trialOf } from '#policies/items/listing'
import { describeTrial, type TrialReport, trialsOf } from '#policies/items/trial-items'
import type { Need } from '#policies/needs/need'
import type { Standing } from '#policies/standing/standing'
import { isBlocking } from '#wire/review-sections'
import type { Outcome, ReviewOptions } from './close-namespaces'
import { blindFindings, reviewNotes } from './review-notes'
import { type RolloutOrder, rolloutOrderOf } from './rollout'

export type ReviewResult = {
  readonly status: 'ready' | 'not-ready' | 'unknown'
  readonly namespace: string
  readonly directions: readonly Direction[]
  /** The directions in which the cluster enforces a default deny now. A namespace on trial has none. */
  readonly enforced: readonly Direction[]
  readonly trials: readonly TrialReport[]
  /** Both are null without flows. */
  readonly period: { readonly from: string | null; readonly until: string | null }
  /** For a Hubble export, how much of the period it covers on each node. */
  readonly covered?: readonly CoveredTime[]
  /** The first four count what the policies do. So each `decided` or `obsolete` need is also among the `denied` or `unknown` ones. */
  readonly needs: NeedCounts
  readonly items: readonly ReviewItem[]
  /** The ids of the items that block this namespace too, and are listed under another. */
  readonly sharedItems?: readonly string[]
  readonly findings: readonly Finding[]
  /** The files that the decisions change or create. */
  readonly written: readonly string[]
}

type NeedCounts = Readonly<Record<Standing, number>>

export type ReviewReport = Report<ReviewResult> & {
  /** Whether the files or the cluster have a default deny, or the user has made a decision. */
  readonly isStarted: boolean
  /** A namespace that is not started affects the status only if its present policies break something. */
  readonly affectsStatus: boolean
  readonly period: Period | undefined
  /** Counts each need once. */
  readonly standings: NeedCounts
  /** Who may reach whom, and the titles of the risks that the user accepted. */
  readonly access: readonly Access[]
  readonly accepted: readonly string[]
  readonly denials: readonly string[]
  readonly leftOut: readonly LeftOutPolicy[]
  /** Set if the files are ready. */
  readonly rollout?: RolloutOrder
}

/** `findings` come from reading the flows, and `inputFindings` from reading the objects. */
export type ReportSetting = ReviewOptions & Readonly<Record<'findings' | 'inputFindings', readonly Finding[]>>

export function reportNamespace(
  outcome: Outcome,
  namespace: string,
  setting: ReportSetting & Pick<ReviewReport, 'isStarted'>,
): ReviewReport {
  const assessed = viewOf(outcome.assessment, namespace)
  const { period: whole, since, coverage, judged } = assessed
  const items = (itemsByNamespace(outcome).get(namespace) ?? []).filter(
    (item) => judged.has(namespace) || item.namespace === namespace,
  )
  const sharedItems = items.flatMap((item) => (item.namespace !== namespace && isBlocking(item) ? item.id : []))
  const period =
    whole && whole.until >= since ? { ...whole, from: Math.max(whole.from, setting.since ?? 0) } : undefined
  const covered = coveredTimeOf(coverage, period)
  const blind = blindFindings(assessed, setting.findings)
  const status = statusOf(assessed, items, setting, blind.length > 0 || period === undefined)
  const standings = countNeeds(assessed.needs.map(assessed.standingOf))
  const verdicts = countNeeds(assessed.needs.map((need) => assessed.verdictOf(need).kind))
  return {
    result: {
      status,
      namespace,
      directions: outcome.closed.get(namespace) ?? [],
      enforced: enforcedToday(assessed),
      trials: trialsOf(assessed).map((trial) => describeTrial(assessed, trial)),
      period: { from: period ? printInstant(period.from) : null, until: period ? printInstant(period.until) : null },
      ...(covered && { covered }),
      needs: { ...verdicts, decided: standings.decided, obsolete: standings.obsolete },
      items: items.flatMap((item) => (item.namespace === namespace ? describeItem(assessed, item) : [])),
      ...(sharedItems.length > 0 && { sharedItems }),
      findings: [...blind, ...reviewNotes(outcome, assessed, period && coveredPart(period, covered))],
      written: [...(outcome.edited.paths.get(namespace) ?? [])].sort().map((path) => assessed.root + path),
    },
    status: status === 'ready' ? 'ok' : status === 'unknown' ? 'unknown' : 'failed',
    findings: [
      ...setting.inputFindings.filter(({ severity }) => severity === 'error'),
      ...setting.findings.filter((one) => !isCaptureGap(one) && one.severity !== 'info'),
    ],
    isStarted: setting.isStarted,
    affectsStatus: setting.isStarted || (!judged.has(namespace) && status === 'not-ready'),
    period,
    standings,
    access: setting.listsAccess ? describeAccess(assessed) : [],
    accepted: describeDecisions(assessed, 'accept'),
    denials: describeDecisions(assessed, 'deny'),
    ...(status === 'ready' &&
      judged.has(namespace) &&
      !assessed.input.isApplied && { rollout: rolloutOrderOf(assessed) }),
    leftOut: assessed.leftOut.flatMap(({ namespace: own, ...policy }) =>
      own === namespace || !judged.has(own) ? policy : [],
    ),
  }
}

/** It denies no connection. */
function isDeclinedOffer({ verb, subject }: Decision): boolean {
  return verb === 'deny' && /^every pod → |→ every pod:/.test(titleOfDecision({ subject }))
}

function describeDecisions({ input }: Assessed, verb: Decision['verb']): readonly string[] {
  const own = parseDecisionsOf(input.decisions).decisions.filter(
    (decision) => decision.verb === verb && !isDeclinedOffer(decision),
  )
  return [
    ...new Set(own.map((decision) => titleOfDecision(decision) + (decision.reason ? ` (${decision.reason})` : ''))),
  ]
}

const itemsByNamespace = memoize(({ items }: Outcome) => {
  const found = new Map<string, ListedItem[]>()
  for (const item of items) for (const namespace of namespacesOfItem(item)) addToGroup(found, namespace, item)
  return found
})

/** The standings decide about the needs. The items add only what concerns the rules and the record. */
function statusOf(
  assessed: Assessed,
  items: readonly Item[],
  { failOn }: ReviewOptions,
  isBlind: boolean,
): ReviewResult['status'] {
  const has = (kind: ItemKind): boolean => items.some((item) => item.kind === kind)
  const isOnFirstTrial = (need: Need): boolean => {
    const awaited = assessed.standingOf(need) === 'denied' ? awaitedWorkload(assessed, need) : undefined
    return (
      awaited !== undefined &&
      trialOf(assessed, awaited) !== undefined &&
      assessed.onTrial.verdictOf(need).kind !== 'denied'
    )
  }
  const unsettled = assessed.judged.has(assessed.namespace)
    ? assessed.needs.filter(
        (need) => ['denied', 'unknown'].includes(assessed.standingOf(need)) && !isOnFirstTrial(need),
      )
    : needsWith(assessed, 'denied')
  // A workload that has not run yet loses nothing that works today.
  const isCutOff = (need: Need): boolean =>
    assessed.standingOf(need) === 'denied' && awaitedWorkload(assessed, need) === undefined
  if (unsettled.some(isCutOff) || has('open') || (failOn?.includes('unused') && has('unused'))) return 'not-ready'
  return unsettled.length > 0 || has('unseen') || isBlind ? 'unknown' : 'ready'
}

function countNeeds(standings: readonly Standing[]): NeedCounts {
  const counts = { allowed: 0, denied: 0, exempt: 0, unknown: 0, decided: 0, obsolete: 0 }
  for (const standing of standings) counts[standing]++
  return counts
}
