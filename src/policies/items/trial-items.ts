/** The items of trials: the connections that work only through one, and a trial that must end. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { joinWithLimit, pluralize } from '#base/text'
import { printDay, printInstant } from '#flows/instant'
import { printLength } from '#flows/recorded-period'
import { refOf } from '#objects/model/meta'
import { type Assessed, viewOf } from '#policies/assessment/namespace-view'
import { itemId } from '#policies/decisions/ids'
import { countUse } from '#policies/needs/count-use'
import { hasPassed, type Need, ownersOf, subjectOf } from '#policies/needs/need'
import { blockedOf } from '#policies/standing/blocked'
import type { Trial } from '#policies/trial/list-trials'
import { describeSubject, maxTrialDays, printSubject } from '#policies/trial/trial-marks'
import type { WiderPolicy } from '#policies/trial/wider-policies'
import { deniedItems, sideEffectsOf } from './denied-items'
import type { Item, ListedItem } from './item'
import { canBeAllowed, trialOf } from './listing'

const maxListed = 12

/** Returns the items of these denied needs, in which each workload on trial has one for all that it may take at once. */
export function deniedItemsWithTrials(assessed: Assessed, needs: readonly Need[]): readonly Item[] {
  if (assessed.trials.length === 0) return deniedItems(assessed, needs)
  const scans = deniedItems(assessed, needs).filter(({ isScan }) => isScan)
  const scanned = new Set(scans.flatMap(({ connections }) => connections))
  const byTrial = groupBy(
    needs.filter((need) => !scanned.has(need)),
    (need) => trialTaking(assessed, need),
  )
  return [
    ...scans,
    ...[...byTrial].flatMap(([trial, own]) =>
      trial === undefined
        ? deniedItems(assessed, own).map((item) => withTrialNote(assessed, item))
        : trialItem(assessed, trial, own),
    ),
  ]
}

function withTrialNote({ onTrial }: Assessed, item: Item): Item {
  const isOpened =
    !item.isUsual && item.connections.every((need) => hasPassed(need) && onTrial.verdictOf(need).kind === 'allowed')
  return isOpened ? { ...item, evidence: [...item.evidence, 'it works only through a trial'] } : item
}

/** A trial admits every caller, so an undeclared one from elsewhere needs a decision of its own. */
function trialTaking(assessed: Assessed, need: Need): Trial | undefined {
  const { source, target, reasons } = need
  if (assessed.onTrial.verdictOf(need).kind === 'denied' || !canBeAllowed(assessed, need)) return undefined
  if (blockedOf(assessed.today, need) !== undefined || (!hasPassed(need) && reasons.size === 0)) return undefined
  const isKnownCaller = reasons.size > 0 || source.owner?.namespace === target.owner?.namespace
  return (
    (source.owner && trialOf(assessed, source.owner)) ??
    (target.owner && isKnownCaller ? trialOf(assessed, target.owner) : undefined)
  )
}

function trialItem(assessed: Assessed, trial: Trial, needs: readonly Need[]): Item {
  const members = deniedItems(assessed, needs)
  const newest = needs.reduce((time, need) => Math.max(time, countUse([need])?.firstSeen ?? 0), 0)
  const effects = members.flatMap(({ widening, connections, title }) =>
    widening
      ? `the rule of ${title} admits ${widening.text}`
      : connections.flatMap((need) => sideEffectsOf(assessed, need)),
  )
  return {
    id: itemId('denied', assessed.namespace, `trial ${trial.id}`),
    kind: 'denied',
    title: titleOfTrial(trial),
    evidence: [
      `${pluralize(members.length, 'connection works', 'connections work')} only through the trial: ${joinWithLimit(
        members.map(({ title }) => title),
        maxListed,
      )}`,
      newest === 0
        ? 'none of them was recorded yet'
        : `the last new one appeared on ${printDay(newest)}, ${printLength({ from: newest, until: assessed.now })} before the end of the record`,
      ...new Set(effects),
    ],
    connections: needs,
    parts: [],
    isDecidedByNeed: true,
    trial,
    members,
  }
}

function titleOfTrial({ subject, id }: Trial): string {
  return subject === undefined ? `the trial ${id}` : describeSubject(subject)
}

/** A trial belongs to the namespace of its subject, and concerns every namespace that it opens. */
export function trialsOf({ trials, namespace }: Assessed): readonly Trial[] {
  return trials.filter(
    ({ subject, policies }) =>
      subject?.namespace === namespace || policies.some((meta) => [namespace, ''].includes(meta.namespace)),
  )
}

const excesses: Readonly<Record<WiderPolicy['excess'], string>> = {
  'no-subject': 'names no single subject',
  'other-pods': 'opens connections of other pods',
  'undeclared-ports': 'opens ports that the workload does not declare',
  'link-local': 'opens link-local addresses',
  'other-form': 'has a form that policy trial does not print',
}

/** No decision accepts such an item. Portolan never deletes a trial, because that could cause an outage at night. */
export function forgottenTrialItems(views: readonly Assessed[]): readonly ListedItem[] {
  const concerned = groupBy(
    views.flatMap((view) => trialsOf(view).map((trial) => ({ trial, view }))),
    ({ trial }) => trial,
  )
  return [...concerned].flatMap(([trial, own]): readonly ListedItem[] => {
    const faults = [
      ...(trial.isOverdue ? [`it was due to end on ${printDay((trial.untilMs ?? 0) * 1000)}`] : []),
      ...(trial.lacksDate ? [`it has no date in the next ${maxTrialDays} days`] : []),
      ...trial.wider.slice(0, 3).map(({ policy, excess }) => `${printRef(refOf(policy))} ${excesses[excess]}`),
    ]
    if (faults.length === 0) return []
    const { view } = own.find((one) => one.view.namespace === trial.subject?.namespace) ?? own[0]
    return [
      {
        id: itemId('open', '', `trial ${trial.id}`),
        namespace: view.namespace,
        kind: 'open',
        title: trial.subject ? `the trial of ${titleOfTrial(trial)}` : titleOfTrial(trial),
        evidence: [
          ...faults,
          'renew it with portolan policy trial, or apply the rules of its connections and then end it',
        ],
        connections: [],
        parts: [],
        verbs: [],
      },
    ]
  })
}

export type TrialReport = {
  readonly id: string
  /** `NAMESPACE` or `NAMESPACE/KIND/NAME`. It is null if the policies name no single subject. */
  readonly subject: string | null
  readonly until: string | null
  readonly isOverdue: boolean
  /** How many undecided needs would be cut off if it ended now, or after the files are applied. */
  readonly dependents: number
  /** The namespaces whose files must be applied first, because the cluster lacks their rules for its connections. */
  readonly awaited: readonly string[]
  /** Whether the review has read all connections of the subject, and the subject has run. */
  readonly isRecorded: boolean
  readonly endCommand: string
  /** The files that have its policies, if it is committed. */
  readonly files: readonly string[]
}

export function describeTrial(assessed: Assessed, trial: Trial): TrialReport {
  const { id, subject, untilMs, isOverdue, endCommand, policies } = trial
  const needs = (assessed.clusterNeeds.byNamespace.get(subject?.namespace ?? assessed.namespace) ?? []).filter(
    (need) => subject?.workload === undefined || ownersOf(need).some((owner) => trialOf(assessed, owner) === trial),
  )
  const dependsOnIt = (need: Need): boolean =>
    ['denied', 'unknown'].includes(assessed.standingOf(need)) &&
    (assessed.onTrial.verdictOf(need).kind !== assessed.verdictOf(need).kind ||
      assessed.today.verdictOf(need).kind !== assessed.todayWithoutTrials.verdictOf(need).kind)
  const awaited = needs
    .filter((need) => assessed.standingOf(need) === 'allowed')
    .flatMap((need) =>
      assessed.todayWithoutTrials
        .verdictOf(need)
        .obstacles.flatMap(({ direction }) => subjectOf(need, direction).owner?.namespace ?? []),
    )
  const files = policies.flatMap((meta) => {
    const { parsed, root } = assessed.workspace.has(meta.namespace)
      ? viewOf(assessed.assessment, meta.namespace)
      : assessed
    return parsed.manifests.has(printRef(refOf(meta))) ? root + meta.origin.file : []
  })
  return {
    id,
    subject: subject === undefined ? null : printSubject(subject),
    until: untilMs === undefined ? null : printInstant(untilMs * 1000),
    isOverdue,
    dependents: needs.filter(dependsOnIt).length,
    awaited: [...new Set(awaited)].sort(),
    isRecorded:
      assessed.namespaces.has(subject?.namespace ?? '') &&
      needs.some((need) => need.facts.length > 0 && hasPassed(need)),
    endCommand,
    files: [...new Set(files)],
  }
}
