/** Presents the standings, the rules and the gaps of the reviewed namespaces as items. */

import { groupBy } from '#base/group-by'
import { compareText } from '#base/text'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { type Assessed, viewOf } from '#policies/assessment/namespace-view'
import { itemKinds } from '#policies/decisions/ids'
import type { PodOwner } from '#policies/record/pod-owners'
import { admittedItems } from './admitted-items'
import { baselineItems, dnsProxyItems } from './baseline-items'
import { contradictionItems } from './cluster-items'
import { bypassItems } from './default-deny-items'
import { fragileItems } from './fragile-items'
import type { Item, ListedItem } from './item'
import { withLeftOpenItems } from './left-open-items'
import { awaitedWorkload, needsWith, unseenOf } from './listing'
import { joinSharedServers } from './outside-servers'
import { lacksOf } from './record-lacks'
import { openItems, unusedItems } from './rule-items'
import { keyOfPart } from './rule-parts'
import { stayingOpenItems } from './staying-items'
import { deniedItemsWithTrials, forgottenTrialItems } from './trial-items'
import { unknownItems } from './unknown-items'
import { newReleaseItems } from './unread-items'
import { unseenItems } from './unseen-items'
import { workloadItem } from './workload-items'

/** The namespaces whose items are listed, with the directions that the review closes in each. */
export type ClosedDirections = ReadonlyMap<string, readonly Direction[]>

export function listItems(assessment: ClusterAssessment, closed: ClosedDirections): readonly ListedItem[] {
  const views = [...closed.keys()].map((namespace) => viewOf(assessment, namespace))
  const isJudged = ({ namespace }: Assessed): boolean => assessment.judged.has(namespace)
  const withFiles = views.filter((view) => isJudged(view) && !view.input.isApplied)
  const own = views.flatMap((view) => {
    const { namespace } = view
    const items = isJudged(view)
      ? itemsOfNamespace(view, closed.get(namespace) ?? [])
      : deniedItemsWithTrials(view, needsWith(view, 'denied'))
    return items.map((item) => ({ ...item, namespace }))
  })
  return [
    ...own,
    ...baselineItems(assessment, withFiles),
    ...dnsProxyItems(withFiles),
    ...forgottenTrialItems(views),
    ...contradictionItems(views.filter(isJudged)),
    ...unseenItems(views.filter(isJudged)),
  ].sort(
    (a, b) =>
      Number(b.isBlocked === true) - Number(a.isBlocked === true) ||
      Number(b.isExpected === true) - Number(a.isExpected === true) ||
      Number(typeof b.offer === 'object') - Number(typeof a.offer === 'object') ||
      itemKinds.indexOf(a.kind) - itemKinds.indexOf(b.kind) ||
      Number(a.isUsual === true) - Number(b.isUsual === true) ||
      compareText(a.title, b.title),
  )
}

function itemsOfNamespace(assessed: Assessed, closed: readonly Direction[]): readonly Item[] {
  const isUndecided = ({ id, formerIds = [] }: Item): boolean =>
    ![id, ...formerIds].some((one) => assessed.decisions.byId.has(one))
  const byAwaited = groupBy(needsWith(assessed, 'denied'), (need) => awaitedWorkload(assessed, need))
  const workloads = [...unseenOf(assessed)].map(([owner, reason]) =>
    workloadItem(assessed, owner, reason, byAwaited.get(owner) ?? []),
  )
  const open = [...openItems(assessed, closed).filter(({ isAccepted }) => !isAccepted), ...admittedItems(assessed)]
  return [
    ...joinSharedServers(assessed, deniedItemsWithTrials(assessed, byAwaited.get(undefined) ?? [])),
    ...unknownItems(assessed),
    ...withLeftOpenItems(assessed, [...open, ...unusedBeside(assessed, open).filter(isUndecided)]),
    ...stayingOpenItems(assessed, closed),
    ...bypassItems(assessed, closed),
    ...[...workloads, ...newReleaseItems(assessed), ...fragileItems(assessed)].filter(isUndecided),
  ]
}

/** A rule that is both open and unused is listed as open. */
function unusedBeside(assessed: Assessed, open: readonly Item[]): readonly Item[] {
  const { period, since, namespace } = assessed
  // A short record lacks too much to show that nothing needs a rule.
  if (period === undefined || period.until < since || lacksOf(assessed, 'length').length > 0) return []
  const isSilent = (owner: PodOwner): boolean =>
    unseenOf(assessed).has(owner) ||
    (owner.isScheduled && owner.running.size > 0 && !owner.isRecorded && !owner.isPeer && owner.namespace !== namespace)
  const openParts = new Set(open.flatMap(({ parts }) => parts.map(keyOfPart)))
  return unusedItems(assessed, isSilent, Math.max(period.from, since)).filter(
    ({ parts }) => !parts.some((part) => openParts.has(keyOfPart(part))),
  )
}
