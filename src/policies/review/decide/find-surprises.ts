/** The one comparison of a command: the standings before and after its edits, against what its choices have announced. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { type Assessed, ownDirections, viewOf } from '#policies/assessment/namespace-view'
import { allowedLinesOfNeed } from '#policies/assessment/written-rules'
import { denialsAround, isDecided, isDeniedByUser } from '#policies/decisions/decided-needs'
import { idOfNeed } from '#policies/decisions/ids'
import { isInDeniedNamespace, linesWithId } from '#policies/decisions/stored-ends'
import type { ChosenItem, Item } from '#policies/items/item'
import type { AllowedEnd } from '#policies/items/rows/allow-rows'
import type { AllowText } from '#policies/items/rows/allow-text'
import { selectedWith } from '#policies/items/rule-ends'
import { type Need, needTitle, ownersOf } from '#policies/needs/need'
import { editedSince } from '#policies/reconcile/edited-since'
import { isReviewFile } from '#policies/store/decisions'
import { announcedLosses, announcesGain, rulesNear, sharesEntranceWith } from './announced-effects'
import type { Chosen } from './choose-items'

/** `effect` completes "the edit would". */
export type Surprise = {
  readonly effect: string
  /** What the user can do about it, as whole sentences. */
  readonly remedies?: readonly string[]
  /** Replaces remedies that name a flag, for a reader in the browser. */
  readonly remediesWithoutFlags?: readonly string[]
  /** The allowed items that can have caused it. */
  readonly items: readonly Item[]
}

/** It evaluates connections, because selectors cannot tell two names with one address apart. */
export function findSurprises(
  before: ClusterAssessment,
  after: ClusterAssessment,
  { ends: rules, effective }: AllowText<Chosen>,
): readonly Surprise[] {
  const edited = [...editedSince(before.workspace, after.workspace).paths].flatMap(([namespace, paths]) =>
    [...paths].every(isReviewFile) ? [] : namespace,
  )
  const rulesIn = groupBy(rules, ({ owner }) => owner.namespace)
  const mayLose = announcedLosses(before, effective)
  const surprises = edited.flatMap((namespace) => {
    const [old, next] = [viewOf(before, namespace), viewOf(after, namespace)]
    const own = rulesIn.get(namespace) ?? []
    const { left, gained, lost } = compareNeeds(old, next, own)
    const named = [...effective.allow, ...effective.settled]
    return [
      ...describeLosses(
        old,
        lost.filter((need) => !mayLose(old, need)),
        [...effective.remove, ...effective.deny],
      ),
      ...left,
      ...gained.flatMap((need) => (announcesGain(old, own, named, need) ? [] : describeGain(old, own, need))),
    ]
  })
  return [...surprises, ...effective.remove.flatMap((item) => describeUnremoved(before, after, item))]
}

/** `left` are the allowed connections that stay denied. `gained` and `lost` have the other ones that anybody wants. */
type ChangedNeeds = { readonly left: Surprise[]; readonly gained: Need[]; readonly lost: Need[] }

function compareNeeds(before: Assessed, after: Assessed, rules: readonly AllowedEnd[]): ChangedNeeds {
  const allowing = [...new Set(rules.map(({ item }) => item))]
  const items = new Map(allowing.flatMap((item) => item.connections.map(({ key }) => [key, item] as const)))
  const changed: ChangedNeeds = { left: [], gained: [], lost: [] }
  for (const need of before.needs) {
    const item = items.get(need.key)
    // A rule for the recorded addresses is not meant to admit the predicted ones.
    const isExact = item !== undefined && item.widening === undefined
    const isDeniedIn = (view: Assessed): boolean =>
      view
        .verdictOf(need)
        .obstacles.some(
          ({ direction, use }) => ownDirections(view, need).includes(direction) && !(use.isPredicted && isExact),
        )
    const isDenied = isDeniedIn(after)
    if (item !== undefined) {
      const effect = `leave ${needTitle(need)} denied, because no allow rule of this namespace can admit it`
      if (isDenied && !isDeniedByUser(after, need)) changed.left.push({ effect, items: [item] })
    } else if (isDenied === isDeniedIn(before) || need.obsolete !== undefined) continue
    else if (isDenied && isWanted(before, after, need)) changed.lost.push(need)
    else if (!isDenied && after.verdictOf(need).kind !== 'unknown') changed.gained.push(need)
  }
  return changed
}

function isWanted(before: Assessed, after: Assessed, need: Need): boolean {
  const isDenied =
    isDeniedByUser(after, need) || denialsAround(after, need).length > 0 || isInDeniedNamespace(after, need)
  return !isDenied && !isDecided(before, need) && need.follows === undefined
}

function describeGain(before: Assessed, rules: readonly AllowedEnd[], need: Need): Surprise {
  const near = rulesNear(before, rules, need)
  // If the peer of some rules selects one of its ends, the rules for the server's other clients are not the cause.
  const selecting = near.filter(
    ({ other: { owner } }) =>
      owner && selectedWith(before.inventory, owner).some((one) => ownersOf(need).includes(one)),
  )
  return {
    effect: `also allow ${needTitle(need)} (${idOfNeed(need)})`,
    remedies: ['Allow both connections, or edit the rule by hand.'],
    items: (selecting.length > 0 ? selecting : near).map(({ item }) => item),
  }
}

function describeLosses(before: Assessed, lost: readonly Need[], closed: readonly Item[]): readonly Surprise[] {
  const atEntrance = lost.filter(sharesEntranceWith(closed))
  if (atEntrance.length > 0) return describeLostClients(before, atEntrance, closed)
  const names = closed.flatMap(({ parts }) => parts.map(({ policy }) => printRef(policy.source.object)))
  const policies = joinWithLimit([...new Set(names)], 3) || 'its policy'
  return lost.map((need) => ({
    effect: `also deny ${needTitle(need)}${need.isIdle ? ', which is rare' : ''}`,
    remedies: [`To keep that connection, narrow the rule by hand in ${policies}.`],
    items: [],
  }))
}

/** Names all allowed clients that lose an entrance's rule, so that one more command can decide them. */
function describeLostClients(before: Assessed, cut: readonly Need[], removed: readonly Item[]): readonly Surprise[] {
  const removedIds = new Set(removed.map(({ id }) => id))
  // One line can have many addresses, such as all public clients.
  const titlesById = new Map(
    cut.map((need) => {
      const line = allowedLinesOfNeed(before, need).find(({ id }) => !removedIds.has(id))
      return [line?.id ?? idOfNeed(need), line?.title ?? needTitle(need)]
    }),
  )
  const flagsFor = (verb: string): string => [...titlesById.keys()].map((id) => `--${verb} ${id}`).join(' ')
  return [
    {
      effect: `also deny ${joinWithLimit([...titlesById.values()], 5)}`,
      remedies: [`To keep that traffic, add ${flagsFor('allow')}.`, `To block it too, add ${flagsFor('deny')}.`],
      remediesWithoutFlags: ['To keep that traffic, allow it first.', 'To block it too, block it first.'],
      items: [],
    },
  ]
}

/** Reports a connection that `--remove` names, and that only the rule of another decision admits. */
function describeUnremoved(before: ClusterAssessment, after: ClusterAssessment, item: ChosenItem): readonly Surprise[] {
  const isUntouched = (need: Need): boolean =>
    after.verdictOf(need).kind === 'allowed' &&
    allowedLinesOfNeed(before, need).every(({ id }) => linesWithId(after.decisions, id).length > 0)
  if (item.kind !== 'denied' || item.widening !== undefined || !item.connections.every(isUntouched)) return []
  return [
    {
      effect: `leave ${item.title} allowed, because the rule of another decision admits it`,
      remedies: [`Remove that decision, or block the connection with --deny ${item.id}.`],
      remediesWithoutFlags: ['Remove that decision, or block the connection.'],
      items: [],
    },
  ]
}
