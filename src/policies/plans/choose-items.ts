/** Finds the items that the user's decisions name. */

import { groupBy } from '#base/group-by'
import { badRequest } from '#diagnosis/context/query-error'
import type { Assessed } from '#policies/assessment/assess-files'
import { decisionsFile } from '#policies/decisions/decisions'
import { admittedItems } from '#policies/items/admitted-items'
import { missingDefaultDeny } from '#policies/items/default-deny-items'
import { deniedItem, deniedItems, undecidedNeeds, unknownItem } from '#policies/items/denied-items'
import { alone } from '#policies/items/group-needs'
import { type ChoiceVerb, choiceVerbs, type Item, itemId, verbsOf } from '#policies/items/item'
import { narrowestParts } from '#policies/items/rule-parts'
import { isUnseenItemId } from '#policies/items/unseen-items'
import { deniedId, isDeniedByUser, openId, unknownId } from '#policies/items/wanted'
import { isGuessed } from '#policies/needs/need'

/** The ids for each verb. `allow` also takes `all` and `usual`. */
export type Choices = Readonly<Partial<Record<ChoiceVerb, readonly string[] | undefined>>>

export type Review = { readonly assessed: Assessed; readonly items: readonly Item[] }

/** `routine` has the items that `all` or `usual` took. */
export type Chosen = Readonly<Record<ChoiceVerb | 'routine', readonly Item[]>>

export function chooseItems({ assessed, items }: Review, choices: Choices): Chosen {
  const byId = new Map(items.map((item) => [item.id, item]))
  const named = choiceVerbs.flatMap((verb) =>
    [...new Set(choices[verb])].flatMap((id) =>
      verb === 'allow' && (id === 'all' || id === 'usual') ? [] : { verb, id },
    ),
  )
  for (const [id, [first, second]] of groupBy(named, (one) => one.id))
    if (second !== undefined)
      throw badRequest(`--${first.verb} ${id} conflicts with --${second.verb} ${id}; remove one of them`)
  const found = named.flatMap(({ verb, id }) => {
    const earlier = assessed.decisions.byId.get(id)
    const item =
      byId.get(id) ??
      partOfItem(assessed, id) ??
      (earlier && earlier.verb !== 'accept' ? undefined : allowedItem(assessed, id))
    if (item !== undefined && verbsOf(item).includes(verb)) return { verb, item }
    if (item?.kind === 'denied' && item.parts.length > 0) return []
    if (item !== undefined) {
      const others = verbsOf(item)
        .map((one) => `--${one}`)
        .join(' or ')
      throw badRequest(
        `--${verb} ${id}: ${item.title} is ${item.kind}, ${others ? `so it takes ${others}` : 'and no decision changes that'}`,
      )
    }
    if (earlier === undefined) {
      const isDone = isUnseenItemId(assessed.namespace, id) || id === missingDefaultDeny(assessed.namespace, []).id
      if (verb === 'allow' && isDone) return []
      if (verb === 'deny' && isDeniedGroup(assessed, id)) return []
      throw badRequest(`--${verb} ${id}: no item has this id; run the review without decisions to list them`)
    }
    if (earlier.verb === (verb === 'allow' ? 'accept' : verb)) return []
    throw badRequest(
      `${assessed.root}${decisionsFile}:${earlier.line}: --${verb} ${id} conflicts with "${earlier.verb} ${id}"; delete that line first`,
    )
  })
  // A decision about one connection takes it out of its group.
  const single = new Set(found.flatMap(({ item }) => (byId.has(item.id) ? [] : item.connections)))
  const rest = (item: Item): Item =>
    byId.has(item.id) && item.isDecidedByNeed && item.connections.some((need) => single.has(need))
      ? { ...item, connections: item.connections.filter((need) => !single.has(need)) }
      : item
  const itemsOf = (verb: ChoiceVerb): readonly Item[] =>
    found.flatMap((one) => (one.verb === verb ? rest(one.item) : []))
  const isTaken = (item: Item): boolean =>
    ((item.isRoutine && choices.allow?.includes('all')) || (item.isUsual && choices.allow?.includes('usual'))) ===
      true && !found.some((one) => one.item === item)
  return {
    allow: itemsOf('allow'),
    deny: itemsOf('deny'),
    remove: itemsOf('remove'),
    routine: items.filter(isTaken).map(rest),
  }
}

/** Each need of a grouped item has an id of its own. So have the public clients of a port, however they are grouped. */
function partOfItem(assessed: Assessed, id: string): Item | undefined {
  const denied = undecidedNeeds(assessed, 'denied')
  const need = denied.find((one) => deniedId(assessed, one) === id)
  if (need !== undefined) return deniedItem(assessed, alone(need))
  const [first, ...others] = denied.filter(
    ({ source, target, port, protocol }) =>
      source.kind === 'public' &&
      itemId('denied', assessed.namespace, `public ${target.key} ${port}/${protocol}`) === id,
  )
  if (first !== undefined) return { ...deniedItem(assessed, { ...alone(first), needs: [first, ...others] }), id }
  for (const open of admittedItems(assessed)) {
    const connections = open.connections.filter((one) => openId(assessed, one) === id)
    if (connections.length > 0) return { ...open, id, connections }
  }
  const unknown = undecidedNeeds(assessed, 'unknown').find((one) =>
    [unknownId(assessed, one), deniedId(assessed, one)].includes(id),
  )
  return unknown && unknownItem(assessed, [unknown], assessed.standingOf(unknown).why ?? '')
}

/** The item that a need was before it was allowed, with the rules that allow it now. */
function allowedItem(assessed: Assessed, id: string): Item | undefined {
  const allowed = [...assessed.needs.values()].filter((need) => {
    const { kind, isPartlyAllowed } = assessed.standingOf(need)
    return kind === 'allowed' || (kind === 'unknown' && isPartlyAllowed)
  })
  const need = allowed.find((one) => deniedId(assessed, one) === id && (!one.group?.widening || isGuessed(one)))
  const item = need ? deniedItem(assessed, alone(need)) : deniedItems(assessed, allowed).find((one) => one.id === id)
  const parts = item === undefined ? [] : narrowestParts(assessed, item.connections)
  return item && parts.length > 0 ? { ...item, parts, verbs: ['deny', 'remove'] } : undefined
}

function isDeniedGroup(assessed: Assessed, id: string): boolean {
  const denied = [...assessed.needs.values()].filter((need) => isDeniedByUser(assessed, need))
  return deniedItems(assessed, denied).some((item) => item.id === id)
}
