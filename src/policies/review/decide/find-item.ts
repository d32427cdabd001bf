/** Finds the item of an id: a listed one, a part of one, one of another command, or one that was allowed. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { accessIn } from '#policies/access/access'
import { beyond } from '#policies/access/beyond'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { rulesWithoutLine } from '#policies/assessment/lines-of-view'
import { type Assessed, editableDirections, viewOf } from '#policies/assessment/namespace-view'
import { denialsOf, isDeniedByUser, isOnlyInWiderDenial } from '#policies/decisions/decided-needs'
import { accessOfSet, isInSet } from '#policies/decisions/denied-sets'
import { idOfNeed, idsOfNeed, needOfId } from '#policies/decisions/ids'
import { idOfLine } from '#policies/decisions/range-lines'
import { blocking, removal } from '#policies/items/choices'
import { baselineItems } from '#policies/items/codes/baseline-offered'
import { admittedItems } from '#policies/items/codes/connection-admitted'
import { deniedItem, deniedItems, internetChoiceOf } from '#policies/items/codes/connection-denied'
import { unknownItem } from '#policies/items/codes/connection-unknown'
import { alone } from '#policies/items/group-needs'
import { hasId, type Item, type ListedItem, offersOf } from '#policies/items/item'
import { idOfLastingRule, isOfLastingRule, lastingRuleOf } from '#policies/items/lasting-offer'
import { type ClosedDirections, listItems } from '#policies/items/list-items'
import { needsWith } from '#policies/items/listing'
import { networkChoiceOf, networkFor } from '#policies/items/network-offer'
import { accessOfParts } from '#policies/items/part-access'
import { recordedOffers } from '#policies/items/recorded-offer'
import { allowingRules, narrowestOf, partsAdmitting } from '#policies/items/rule-parts'
import { type SetOfItem, setsOfItem } from '#policies/items/sets-of-item'
import { isUncertainAddress } from '#policies/items/uncertain-addresses'
import { type ClusterNeeds, homeOf, isGuessed, isPrediction, type Need, ownersOf } from '#policies/needs/need'
import type { StoredDecision } from '#policies/store/decisions'
import { itemId } from '#policies/store/item-id'
import { setDenialsOf } from '#policies/store/spared-lines'
import { isSet } from '#policies/store/titled-ends'

/** The items of a review, with the assessment that they come from. */
export type Listing = {
  readonly assessment: ClusterAssessment
  readonly closed: ClosedDirections
  readonly items: readonly ListedItem[]
  /** Set if only what needs no traffic was judged. */
  readonly isUnrecorded?: true
  /** The review that the user read, if the patterns and baselines of the same command have changed the items since. */
  readonly shown?: Shown | undefined
}

/** `ids` are those that the user gave. */
export type Shown = { readonly listing: Listing; readonly ids: ReadonlySet<string> }

/** Returns the item of an id as the user saw it. One that points into the files is taken from their present version. */
export function findDecidedItem(listing: Listing, id: string): ListedItem | undefined {
  const seen = listing.shown?.ids.has(id) ? findOpenItem(listing.shown.listing, id) : undefined
  if (seen === undefined || seen.parts.length > 0) return findOpenItem(listing, id)
  return seen.kind === 'denied' ? seen : (findOpenItem(listing, id) ?? seen)
}

/** Returns a view of each namespace as `-n` shows it. */
const viewsAlone = memoize(({ assessment, closed }: Listing): readonly Assessed[] =>
  [...closed.keys()].map((name) => {
    const isAlone = assessment.judged.size === 1 || !assessment.judged.has(name)
    return viewOf(isAlone ? assessment : { ...assessment, judged: new Set([name]) }, name)
  }),
)

function findInViews(listing: Listing, find: (view: Assessed) => Item | undefined): ListedItem | undefined {
  for (const view of viewsAlone(listing)) {
    const item = find(view)
    if (item !== undefined) return { ...item, namespace: view.namespace }
  }
  return undefined
}

export function only(closed: ClosedDirections, namespace: string): ClosedDirections {
  return new Map([[namespace, closed.get(namespace) ?? []]])
}

/** An item's own id outranks the alias of another. */
function withId<Found extends Item>(items: readonly Found[], id: string): Found | undefined {
  return items.find((item) => hasId(item, id)) ?? items.find(({ aliases }) => aliases?.includes(id))
}

/**
 * Returns the undecided item of an id.
 * One id can occur in several places, so the search starts with what the user has most probably seen: a listed item,
 * one of its further choices, a single need of it, and last an item that only another command lists.
 * That last step lists the items again, so it is skipped for a connection that the files allow.
 */
export function findOpenItem(listing: Listing, id: string): ListedItem | undefined {
  return (
    withId(listing.items, id) ??
    withId(furtherOffersOf(listing), id) ??
    findInViews(listing, (view) => partOfItem(view, id)) ??
    (isAllowedConnection(listing.assessment, id) ? undefined : findUnlistedItem(listing, id))
  )
}

function isAllowedConnection(assessment: ClusterAssessment, id: string): boolean {
  const need = needOfId(assessment, id)
  return need !== undefined && assessment.standingOf(need) === 'allowed'
}

/** Finds an item that only another command lists: a baseline, one of `-n` or of `--base`, or one for the members of a group. */
function findUnlistedItem(listing: Listing, id: string): ListedItem | undefined {
  const isCluster = listing.assessment.judged.size > 1
  return (
    withId(everyBaseline(listing), id) ??
    (isCluster ? findInViews(listing, (view) => withId(itemsAlone(listing)(view), id)) : undefined) ??
    (listing.isUnrecorded ? findInViews(listing, (view) => withId(deniedOffersOf(view), id)) : undefined) ??
    findJoinedItem(listing, id, findOpenItem)
  )
}

const itemsAlone = memoize(({ closed }: Listing) =>
  memoize((view: Assessed) => listItems(view.assessment, only(closed, view.namespace)).flatMap(offersOf)),
)

/** The choices of the listed items that have another id, and the members with their own. */
const furtherOffersOf = memoize(({ items }: Listing): readonly ListedItem[] =>
  items.flatMap((item) => {
    const ofMembers = (item.members ?? []).flatMap((member) =>
      offersOf(member).map((offer) => ({ namespace: member.namespace ?? item.namespace, ...offer })),
    )
    return [
      ...offersOf(item)
        .slice(1)
        .map((offer) => ({ namespace: item.namespace, ...offer })),
      ...ofMembers,
    ]
  }),
)

const deniedNeedsOf = memoize((view: Assessed) => needsWith(view, 'denied'))
const admittedItemsOf = memoize(admittedItems)

/** Without a record, a review lists only the declared calls, and `--base` also the other needs that its change cuts. */
const deniedOffersOf = memoize((view: Assessed) => deniedItems(view, deniedNeedsOf(view)).flatMap(offersOf))

const uncertainNeedsOf = memoize((view: Assessed) =>
  view.needs.filter((need) => isUncertainAddress(view, need) && !isDeniedByUser(view, need)),
)

/** The choices that the calls to bare addresses had before a rule for a DNS name made their verdict unknown. */
const uncertainOffersOf = memoize((view: Assessed) => deniedItems(view, uncertainNeedsOf(view)).flatMap(offersOf))

/**
 * Lists the baseline items as if no pattern were stated.
 * One command can decide a baseline, and also state the pattern that ends its offer.
 */
const everyBaseline = memoize(({ assessment, closed }: Listing): readonly ListedItem[] => {
  const views = [...closed.keys()].filter((name) => assessment.judged.has(name)).map((name) => viewOf(assessment, name))
  return assessment.decisions.patterns.length === 0 ? [] : baselineItems(assessment, views, [])
})

/**
 * Returns the item for an id that names only a part of a listed item.
 * Each need of a grouped item has such an id. So have the public clients of a port, however they are grouped.
 */
function partOfItem(assessed: Assessed, id: string): Item | undefined {
  const denied = deniedNeedsOf(assessed)
  const need = needOfId(assessed, id)
  const isObsolete = need !== undefined && assessed.needs.includes(need) && assessed.standingOf(need) === 'obsolete'
  const isClosed = need !== undefined && assessed.needs.includes(need) && assessed.verdictOf(need).kind !== 'allowed'
  const isInDenial = isClosed && isOnlyInWiderDenial(assessed, need)
  if (need !== undefined && (denied.includes(need) || isObsolete || isInDenial))
    return deniedItem(assessed, alone(need))
  const [first, ...others] = denied.filter(
    ({ source, target, port, protocol }) =>
      source.kind === 'public' &&
      itemId('denied', assessed.namespace, `public ${target.key} ${port}/${protocol}`) === id,
  )
  if (first !== undefined) return { ...deniedItem(assessed, { ...alone(first), needs: [first, ...others] }), id }
  for (const open of admittedItemsOf(assessed)) {
    const connections = open.connections.filter((one) => idsOfNeed(one, 'open').includes(id))
    if (connections.length > 0) return { ...open, id, connections }
  }
  if (need !== undefined && uncertainNeedsOf(assessed).includes(need)) return deniedItem(assessed, alone(need))
  const unknown = needsWith(assessed, 'unknown').find(
    (one) => one === need || idsOfNeed(one, 'unseen', assessed.verdictOf(one).change, assessed.judged).includes(id),
  )
  if (unknown === undefined) return withId(uncertainOffersOf(assessed), id)
  return unknownItem(assessed, [unknown], assessed.verdictOf(unknown).why ?? '')
}

/** The item that a need was before it was allowed, with the rules that allow it now. */
export function findAllowedItem(listing: Listing, id: string): ListedItem | undefined {
  const need = needOfId(listing.assessment, id)
  const joined =
    need === undefined ? (findLastingRule(listing, id) ?? findJoinedItem(listing, id, findAllowedItem)) : undefined
  if (joined !== undefined) return joined
  const isAlone = need !== undefined && (!need.bundle?.widening || isGuessed(need))
  return findInViews(listing, (view) => {
    const allowed = allowedNeedsOf(view)
    if (need !== undefined && !allowed.includes(need)) return undefined
    const groups = isAlone ? [] : allowedOffersOf(view)
    const found =
      withId(groups, id) ??
      groups.find(({ connectionId }) => connectionId === id) ??
      (need && !isPrediction(need) ? undefined : itemOfStoredRange(view, id)) ??
      (need && deniedItem(view, alone(need)))
    const item = found && need && isWideOnlyByHand(view, found) ? deniedItem(view, alone(need)) : found
    const parts = item === undefined ? [] : partsAdmitting(view, item.connections)
    if (item === undefined || parts.length === 0) return undefined
    return { ...item, parts, choices: [blocking(item.connections.length, false), removal(parts.length, false)] }
  })
}

/** True if only handwritten rules admit the item's range. The id of a connection then has no wider choice to undo. */
function isWideOnlyByHand(view: Assessed, { widening, connections }: Item): boolean {
  if (widening?.peer === undefined) return false
  const rules = accessOfParts(view.workspace, partsAdmitting(view, connections))
  return rulesWithoutLine(view, rules).length === rules.length
}

/** Returns the item whose range has this id in the stored access. */
function itemOfStoredRange(view: Assessed, id: string): Item | undefined {
  const needs = allowedNeedsOf(view).filter((need) => idOfLine(view.decisions, need, need.bundle?.widening) === id)
  return deniedItems(view, needs)[0]
}

const allowedNeedsOf = memoize((view: Assessed) =>
  view.needs.filter((need) => {
    const { kind, isPartlyAllowed } = view.verdictOf(need)
    return kind === 'allowed' || (kind === 'unknown' && isPartlyAllowed)
  }),
)

/** Lists each choice that may have written the rules of the allowed needs. */
const allowedOffersOf = memoize((view: Assessed) =>
  deniedItems(view, allowedNeedsOf(view)).flatMap((item) => [
    item,
    internetChoiceOf(item),
    ...networkOffersOf(view, item),
    ...recordedOffers(view, item, []),
  ]),
)

function networkOffersOf(view: Assessed, item: Item): readonly Item[] {
  const network = networkFor(view, item.connections)
  return network === undefined ? [] : [networkChoiceOf(item, network)]
}

/** Returns the item that has joined the members of a group, with those of them that `find` finds. */
function findJoinedItem(listing: Listing, id: string, find: typeof findOpenItem): ListedItem | undefined {
  const members =
    joinedIds(listing.assessment.clusterNeeds)
      .get(id)
      ?.flatMap((one) => find(listing, one) ?? []) ?? []
  return members[0] && { ...members[0], id, members, connections: members.flatMap(({ connections }) => connections) }
}

/** The ids of the members, by the id of their item for one peer, or for one of its ports. */
const joinedIds = memoize(({ all }: ClusterNeeds): ReadonlyMap<string, readonly string[]> => {
  const needs = [...all.values()].filter(({ groupCall, obsolete }) => groupCall !== undefined && obsolete === undefined)
  const idOf = (need: Need): string =>
    need.bundle?.widening ? itemId('denied', homeOf(need), need.bundle.key) : idOfNeed(need)
  const sets = [
    ...groupBy(needs, ({ groupCall }) => groupCall).values(),
    ...groupBy(needs, ({ groupCall }) => groupCall?.endsKey).values(),
  ]
  const lists = sets.map((same) => [...new Set(same.map(idOf))].sort())
  return new Map(lists.map((ids) => [itemId('denied', '', ids.join()), ids]))
})

/** The rules that the second id of an item has written beside those for single addresses, in every namespace. */
function findLastingRule({ assessment, closed }: Listing, id: string): ListedItem | undefined {
  const members = [...closed.keys()].flatMap((namespace) => {
    const view = viewOf(assessment, namespace)
    return view.needs.flatMap((need) => {
      const rule = ownersOf(need).length === 1 ? lastingRuleOf(assessment, need) : undefined
      if (!rule || ![idOfLastingRule('denied', rule), idOfLastingRule('fragile', rule)].includes(id)) return []
      const matched = allowingRules(view, need, editableDirections(view, need)).flatMap((one) => one.matched)
      const parts = narrowestOf(
        matched.flatMap((one) => {
          const peers = one.peers.filter((peer) => isOfLastingRule(rule, peer))
          return peers.length === 0 ? [] : { ...one, peers }
        }),
      )
      if (parts.length === 0) return []
      const widening = rule.widening
      return {
        ...deniedItem(view, alone(need)),
        id,
        namespace,
        widening,
        parts,
        choices: [removal(parts.length, true)],
      }
    })
  })
  return members[0] && { ...members[0], members }
}

const blockedNeedsOf = memoize((view: Assessed) => view.needs.filter((need) => isDeniedByUser(view, need)))
const blockedItemsOf = memoize((view: Assessed) => deniedItems(view, blockedNeedsOf(view)))

/** Returns the item that an id had before the user denied it. The denial of a part does not count, as after its set has grown. */
export function findDeniedGroup(listing: Listing, id: string): ListedItem | undefined {
  return findInViews(listing, (view) => {
    const denied = blockedNeedsOf(view)
    const item = withId(blockedItemsOf(view), id)
    const isUndecided = ({ denial, need }: SetOfItem): boolean => {
      const stored = need === undefined ? [] : denialsOf(view, need).filter(isSet)
      const access = accessOfSet(view, denial)
      const holes = stored.flatMap((one) => accessOfSet(view, one) ?? []).flatMap(accessIn)
      if (access !== undefined && holes.length > 0) return beyond(accessIn(access), holes).length > 0
      return view.needs.some((one) => !isPrediction(one) && isInSet(view, denial, one) && !denied.includes(one))
    }
    return item !== undefined && setsOfItem(view, item).some(isUndecided) ? undefined : item
  })
}

/** The line of a denied set has the id of its words, and not that of its item. */
export function findDenialOfSet(listing: Listing, id: string): StoredDecision | undefined {
  const { assessment } = listing
  const item = setDenialsOf(assessment.decisions).length === 0 ? undefined : findDeniedGroup(listing, id)
  const sets = item === undefined ? [] : setsOfItem(assessment, item)
  return sets.flatMap(({ denial }) => assessment.decisions.byId.get(denial.id) ?? [])[0]
}
