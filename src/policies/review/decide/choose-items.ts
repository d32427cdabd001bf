/** Finds the items that the user's decisions name. */

import { groupBy } from '#base/group-by'
import { badRequest, FlagError, refuseFlag } from '#diagnosis/context/query-error'
import { decisionsOf } from '#policies/decisions/decided-needs'
import { needOfId } from '#policies/decisions/ids'
import { linesWithId } from '#policies/decisions/stored-ends'
import { type AnswerVerb, type ChoiceVerb, choiceVerbs } from '#policies/items/choices'
import { missingDefaultDeny } from '#policies/items/codes/default-deny-missing'
import { isUnseenItemId } from '#policies/items/codes/record-incomplete'
import { isAboutGoneEnd } from '#policies/items/codes/rule-unused'
import { type ChosenItem, hasId, itemToDeny, type ListedItem, verbsOf } from '#policies/items/item'
import { isDnsOfEveryone } from '#policies/needs/dns-needs'
import { needTitle } from '#policies/needs/need'
import type { Pattern } from '#policies/patterns/pattern'
import type { Decisions, StoredDecision } from '#policies/store/decisions'
import type { Workspace } from '#policies/store/workspace'
import { asTested, callsMetadataServer, testedId } from './allow-tested'
import {
  findAllowedItem,
  findDecidedItem,
  findDenialOfSet,
  findDeniedGroup,
  type Listing,
  type Shown,
} from './find-item'
import { type ChosenLine, idsOfLinesIn } from './line-choices'
import { isRewrite } from './rewrite-excepts'

/** The ids for each verb. `allow` also takes `all`, `tested` and `usual`, and `remove` takes `gone`. */
export type Choices = Readonly<Partial<Record<AnswerVerb, readonly string[] | undefined>>> & {
  /** Stored with each id that has no reason of its own. `all` and `usual` get it only if no id stands beside them. */
  readonly reason?: string | undefined
  /** The exceptions that write no rule, by the pattern of `deny` to which they belong. */
  readonly except?: Readonly<Record<string, readonly string[]>> | undefined
  /** The connections to allow or block as `policy allow` and `policy block` do, before the other choices. */
  readonly lines?:
    | readonly {
        readonly verb: 'allow' | 'deny' | 'remove'
        readonly pattern: Pattern
        readonly reason?: string | undefined
      }[]
    | undefined
  /** Those patterns of `deny` that also get cluster-wide deny policies. */
  readonly enforce?: readonly string[] | undefined
  /** The ids that the user gave to decide for good. Patterns add further ids to `allow`, which must end no wait. */
  readonly answers?: readonly string[] | undefined
  /** The reasons of single choices, by their id, `all` or `usual`. */
  readonly reasons?: ReadonlyMap<string, string> | undefined
  /** The ids in `allow` that stand for `tested`. They include `all`, unless the user gave that too. */
  readonly testedIds?: ReadonlySet<string> | undefined
}

/** The files after a choice that changes the items of the others. `rest` are the choices that remain. */
export type TakenChoices = { readonly workspace: Workspace; readonly rest: Choices & { readonly shown?: Shown } }

const isBulk = (id: string): boolean => id === 'all' || id === 'usual' || id === testedId

/** The reason that is stored with each choice. */
export function reasonsOf(choices: Choices): ReadonlyMap<string, string> {
  const ids = choiceVerbs.flatMap((verb) => choices[verb] ?? [])
  const isOnlyBulk = ids.every(isBulk)
  return new Map(
    ids.flatMap((id) => {
      const reason = choices.reasons?.get(id) ?? (isOnlyBulk || !isBulk(id) ? choices.reason : undefined)
      return reason === undefined ? [] : [[id, reason] as const]
    }),
  )
}

/** `routine` has the items that `all` or `usual` took, and `settled` those of `--allow` that the files allow already. */
export type Chosen = Readonly<Record<ChoiceVerb | 'routine' | 'settled', readonly ChosenItem[]>> & {
  readonly lines: readonly ChosenLine[]
}

export function chooseItems(review: Listing, choices: Choices): Chosen {
  const ofLines = new Set(idsOfLinesIn(review.assessment, choices))
  const named = choiceVerbs.flatMap((verb) =>
    [...new Set(choices[verb])].flatMap((id) =>
      (verb === 'allow' && (isBulk(id) || isRewrite(review.assessment, id))) ||
      (verb === 'remove' && id === 'gone') ||
      (verb !== 'allow' && ofLines.has(id))
        ? []
        : asEnforcement(review, { verb, id }),
    ),
  )
  const lines = (['deny', 'remove'] as const).flatMap((verb) =>
    [...ofLines].flatMap((id) => (choices[verb]?.includes(id) ? { verb, id } : [])),
  )
  rejectConflicts([...named, ...lines], ({ id }) => id)
  const found = named.flatMap((choice) => {
    const item = itemToDecide(review, choice, (choices.remove?.length ?? 0) > 0)
    return item === undefined ? [] : { ...choice, item }
  })
  rejectConflicts(found, ({ item }) => item.id)
  const distinct = [...new Map(found.map((one) => [one.item.id, one])).values()]
  // A decision about one connection takes it out of its group.
  const listed = new Set([...review.items, ...(review.shown?.listing.items ?? [])])
  const single = new Set(distinct.flatMap(({ item }) => (listed.has(item) ? [] : item.connections)))
  const reasons = reasonsOf(choices)
  const decided = new Set(distinct.map(({ item }) => item.id))
  // So does a decision about one of several open rules.
  const membersOf = ({ members, situation }: ListedItem): ListedItem['members'] =>
    situation.kind === 'rule-open' ? members?.filter((member) => !decided.has(member.id)) : members
  const rest = (item: ListedItem, id: string): readonly ChosenItem[] =>
    (membersOf(item) ?? [choices.testedIds?.has(id) ? asTested(item) : item]).map((member) => ({
      namespace: item.namespace,
      ...member,
      reason: reasons.get(id),
      chosenId: id,
      connections: listed.has(item) ? member.connections.filter((need) => !single.has(need)) : member.connections,
    }))
  const itemsOf = (verb: ChoiceVerb): readonly ChosenItem[] =>
    distinct.flatMap((one) => (one.verb === verb && takesVerb(one.item, verb) ? rest(one.item, one.id) : []))
  const takenInBulk = (item: ListedItem): readonly ChosenItem[] => {
    if (decided.has(item.id) || (item.alternative && decided.has(item.alternative.id))) return []
    // The recorded clients of an entrance are usual, whatever the user decides about all others.
    if (item.situation.kind === 'entrance-declared')
      return (item.members ?? []).flatMap((member) => takenInBulk({ namespace: item.namespace, ...member }))
    if (item.takenBy === 'usual' && choices.allow?.includes('usual')) return rest(item, 'usual')
    if (choices.testedIds?.has('all') && callsMetadataServer(item)) return []
    return item.takenBy !== undefined && choices.allow?.includes('all') ? rest(item, 'all') : []
  }
  const isUndecided = (item: ListedItem): boolean => [item, ...(item.members ?? [])].every(({ id }) => !decided.has(id))
  const gone = choices.remove?.includes('gone')
    ? review.items.filter((item) => isAboutGoneEnd(item) && verbsOf(item).includes('remove') && isUndecided(item))
    : []
  const deny = itemsOf('deny')
  // A group of the same command can have joined the item of a denied connection with others.
  const denied = new Set(deny.flatMap(({ connections }) => connections.map(({ key }) => key)))
  const withoutDenied = (item: ChosenItem): readonly ChosenItem[] => {
    const connections = item.connections.filter(({ key }) => !denied.has(key))
    if (connections.length === item.connections.length) return [item]
    return connections.length === 0 ? [] : [{ ...item, connections }]
  }
  return {
    allow: itemsOf('allow'),
    deny,
    remove: [...itemsOf('remove'), ...gone.flatMap((item) => rest(item, 'gone'))],
    lines: lines.map(({ verb, id }) => ({ id, isDenial: verb === 'deny', reason: reasons.get(id) })),
    routine: review.items.flatMap(takenInBulk).flatMap(withoutDenied),
    settled: distinct.flatMap(({ verb, id, item }) => (takesVerb(item, verb) ? [] : rest(item, id))),
  }
}

/** The writer has the last word on a choice that is not listed for a conflict, and names that conflict. */
function takesVerb(item: ListedItem, verb: ChoiceVerb): boolean {
  return [...verbsOf(item), ...(item.withheld ?? [])].includes(verb)
}

type ChosenId = { readonly verb: ChoiceVerb; readonly id: string }

/** A connection or a set can be denied and still open, as after a merge. To deny it again takes the choice that closes it. */
function asEnforcement(review: Listing, chosen: ChosenId): readonly ChosenId[] {
  const closable = review.items.filter(({ choices }) => choices.some(({ effect }) => effect.kind === 'enforce-denial'))
  if (chosen.verb !== 'deny' || closable.length === 0 || findDecidedItem(review, chosen.id) !== undefined)
    return [chosen]
  const denied = findDeniedGroup(review, chosen.id)?.connections ?? []
  const own = needOfId(review.assessment, chosen.id)
  const isNamed = ({ deniedSet, connections }: ListedItem): boolean =>
    deniedSet === undefined
      ? connections.every((need) => need === own || denied.includes(need)) && connections.length > 0
      : deniedSet.id === chosen.id || connections.some((need) => denied.includes(need))
  const named = closable.filter(isNamed)
  return named.length === 0 ? [chosen] : named.map(({ id }) => ({ verb: 'remove', id }))
}

function rejectConflicts<Named extends ChosenId>(choices: readonly Named[], keyOf: (choice: Named) => string): void {
  for (const [first, ...others] of groupBy(choices, keyOf).values()) {
    const second = others.find(({ verb }) => verb !== first.verb)
    if (second !== undefined)
      throw badRequest(`--${first.verb} ${first.id} conflicts with --${second.verb} ${second.id}; remove one of them`)
  }
}

/**
 * Returns the item that a decision is about, or undefined if that decision was made before.
 * `removesRules` is set if the same command removes any.
 */
function itemToDecide(review: Listing, { verb, id }: ChosenId, removesRules: boolean): ListedItem | undefined {
  const earlier = earlierDecision(review, id)
  const listed = findDecidedItem(review, id)
  if (listed?.situation.kind === 'connection-waiting' && verb === 'deny' && takesVerb(listed, verb))
    return itemToDeny(listed)
  const item =
    (listed && !countsAsAllowed(listed, verb, removesRules) ? listed : undefined) ??
    (earlier && earlier.verb !== 'accept' ? undefined : findAllowedItem(review, id))
  if (item !== undefined) {
    if (verb !== 'allow' && item.kind === 'denied' && isDnsOfEveryone(item.connections))
      throw refuseFlag(`--${verb} ${id}`, 'without cluster DNS, these pods could resolve no name', {
        withFlags: 'to cut off one workload, pass the id of its connection, which -o wide lists',
        withoutFlags: 'to cut off one workload, block its own connection',
      })
    if (verb === 'allow') rejectUnwritable(review, item, id)
    if (takesVerb(item, verb) || (item.kind === 'denied' && item.parts.length > 0)) return item
    const others = verbsOf(item)
      .map((one) => `--${one}`)
      .join(' or ')
    const state = `${item.title} is ${item.situation.kind === 'connection-waiting' ? 'waiting' : item.kind}`
    throw others === ''
      ? refuseFlag(`--${verb} ${id}`, `${state}, and no decision changes that`)
      : new FlagError(
          `--${verb} ${id}: ${state}, so it takes ${others}`,
          `this answer does not apply to ${item.title} with the present files. Choose another answer in its question`,
        )
  }
  if (earlier === undefined ? isDone(review, { verb, id }) : earlier.verb === (verb === 'allow' ? 'accept' : verb))
    return undefined
  throw missingItemError(review, verb, id)
}

function conflictError(
  decisions: Decisions,
  { verb, id }: { readonly verb: AnswerVerb; readonly id: string },
  earlier: StoredDecision,
): Error {
  const places = decisions.all.flatMap((one) => (one.id === earlier.id ? one.place : []))
  // A line of the access file has its connection in place of an id.
  const line = linesWithId(decisions, earlier.id).find((one) => one.verb === earlier.verb)
  const conflict = `conflicts with "${earlier.verb} ${line?.title?.replace('→', '->') ?? earlier.id}"`
  // Unwritten answers move the lines, so their numbers can differ from those on disk.
  const files = new Set(places.map((place) => place.replace(/:\d+$/, '')))
  return new FlagError(
    `${places.join(' and ')}: --${verb} ${id} ${conflict}; delete that line first`,
    `this answer ${conflict} in ${[...files].join(' and ')}. Delete that line first`,
  )
}

/** True for a decision that was made before, and has no line under its id. */
function isDone(review: Listing, { verb, id }: ChosenId): boolean {
  if (verb !== 'allow') return verb === 'deny' && findDeniedGroup(review, id) !== undefined
  // An earlier step of the same command has ended the item that the user saw.
  if (review.shown?.listing.items.some((item) => hasId(item, id))) return true
  return [...review.assessment.judged].some(
    (name) => isUnseenItemId(name, id) || id === missingDefaultDeny(name, []).id,
  )
}

/** Returns the error for an id that has no item. It names the stored decision that has ended the item, if there is one. */
export function missingItemError(review: Listing, verb: AnswerVerb, id: string): Error {
  const { decisions, judged, namespaces } = review.assessment
  const earlier = earlierDecision(review, id)
  if (earlier !== undefined) return conflictError(decisions, { verb, id }, earlier)
  return judged.size < namespaces.size
    ? refuseFlag(`--${verb} ${id}`, 'no reviewed namespace has this item', {
        withFlags:
          'start its namespace with --start or -n, or to change a decided connection, run policy allow or policy block',
        withoutFlags: 'select its namespace for the review, or change a decided connection on the page of its workload',
      })
    : refuseFlag(`--${verb} ${id}`, 'no item has this id', {
        withFlags: 'run the review without decisions to list them',
        withoutFlags: 'reload the page to list the current items',
      })
}

/**
 * True if this decision treats a listed item as an allowed connection.
 * A connection that a wider rule admits is listed, although the files allow it.
 * Like any other allowed one, it can be left out of a range, and gets a rule of its own if the command removes the wider one.
 */
function countsAsAllowed({ situation, choices }: ListedItem, verb: ChoiceVerb, removesRules: boolean): boolean {
  if (situation.kind !== 'connection-undecided') return false
  if (verb === 'allow') return removesRules
  return verb === 'remove' || choices.some(({ effect }) => effect.kind === 'block-connections')
}

/**
 * Throws if `--allow` names a connection for which no rule can be written.
 * The id of a connection asks for its rule. Accepting that the connection may be cut off has an id of its own.
 */
function rejectUnwritable({ assessment }: Listing, item: ListedItem, id: string): void {
  const need = needOfId(assessment, id)
  if (need === undefined || item.kind !== 'unseen' || item.adds !== undefined) return
  const { why } = assessment.verdictOf(need)
  throw refuseFlag(`--allow ${id}`, `no rule can be written for ${needTitle(need)}, because ${why}`, {
    withFlags: `--allow ${item.id} accepts that the files may cut it off`,
    withoutFlags: 'its question lets you accept that the files may cut it off',
  })
}

/** Returns the stored decision for an id, or for another id of the same connection. */
function earlierDecision(review: Listing, id: string): StoredDecision | undefined {
  const { assessment } = review
  const { byId } = assessment.decisions
  if (byId.has(id) || byId.size === 0) return byId.get(id)
  const need = needOfId(assessment, id)
  return (need && decisionsOf(assessment, need)[0]) ?? findDenialOfSet(review, id)
}
