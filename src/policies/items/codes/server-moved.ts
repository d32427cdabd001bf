/** `server-moved`: a name or the API server has new addresses, and the rules of its clients have only the former ones. */

import { distinctValues } from '#base/distinct-values'
import { printIp } from '#base/ip'
import { addressBitsOf } from '#base/prefix'
import { classifyAddress } from '#flows/address'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { type Assessed, viewOf } from '#policies/assessment/namespace-view'
import { theInternet } from '#policies/needs/address-ranges'
import { peerAddressesOf } from '#policies/needs/lasting-range'
import { addressesOf, type Need, portTitle, type Widening } from '#policies/needs/need'
import { printPattern } from '#policies/patterns/pattern'
import type { Choice, Risk } from '../choices'
import { type AnySituation, type Item, type ListedItem, verbsOf } from '../item'
import { type JoinedItems, joinedDenial, joinedFacts, joinedFields, joinItems, listEnds } from '../join-items'
import { keyOfOutsideEnd, lastingOffer, lastingRuleOf } from '../lasting-offer'
import { patternForLabels, patternsOfNeed } from '../pattern-offer'
import { prefixOf } from '../rule-parts'
import { internetChoiceOf } from './connection-denied'

/** `idleClients` have not been blocked yet. */
export type ServerMoved = {
  readonly kind: 'server-moved'
  readonly server: string
  readonly from: readonly string[]
  readonly to: readonly string[]
  readonly idleClients: readonly string[]
}

type Move = Pick<ServerMoved, 'from' | 'to'>

/** Replaces the items of those clients by one, whatever their namespaces. */
export function joinMovedServers<Situation extends AnySituation>(
  assessment: ClusterAssessment,
  items: readonly ListedItem<Situation>[],
): readonly ListedItem<Situation | ServerMoved>[] {
  const moves = new Map<Need, Move>()
  const keyOf = (item: ListedItem): string | undefined => {
    const [first] = item.connections
    if (item.situation.kind !== 'connection-denied' || !first || !verbsOf(item).includes('allow')) return undefined
    for (const need of item.connections) {
      const move = need.target.key === first.target.key && moveOf(viewOf(assessment, item.namespace), need)
      if (!move) return undefined
      moves.set(need, move)
    }
    return `${keyOfOutsideEnd(first)} ${item.widening?.text}`
  }
  return joinItems(items, keyOf, (members) => movedItem(assessment, members, moves))
}

function moveOf(view: Assessed, need: Need): Move | undefined {
  const { presentAddresses, target, uses } = need
  if (presentAddresses === undefined && target.role !== 'api-server') return undefined
  const { obstacles, isPartlyAllowed } = view.verdictOf(need)
  const denied = peerAddressesOf(
    view.inventory,
    obstacles.map(({ use }) => use),
  ).map(printIp)
  const to = presentAddresses ?? denied
  const known = peerAddressesOf(view.inventory, uses).map(printIp)
  const allowed = isPartlyAllowed ? known.filter((address) => !denied.includes(address)) : []
  const from = presentAddresses ? allowed.filter((address) => !to.includes(address)) : formerAddresses(view, need)
  return from.length > 0 && to.some((address) => denied.includes(address)) ? { from, to } : undefined
}

/**
 * Returns the former addresses of the API server.
 * Flows name the Service of the API server, so only the client's rules for that port still have its former addresses.
 */
function formerAddresses(view: Assessed, { source: { owner }, port }: Need): readonly string[] {
  if (owner === undefined) return []
  const { policyIndex, endpointOf, inventory, needs } = view
  const others = needs.filter(({ source, target }) => source.owner === owner && target.role !== 'api-server')
  const taken = new Set([...inventory.index.apiServers.keys(), ...others.flatMap(addressesOf)])
  return policiesSelecting(policyIndex, 'egress', endpointOf(owner).of)
    .rules.filter(
      ({ rule: { ports } }) => ports !== 'any' && ports.some((one) => 'range' in one && one.range.from === port),
    )
    .flatMap(({ peers }) => (peers === 'any' ? [] : peers.flatMap((peer) => prefixOf(peer) ?? [])))
    .flatMap(({ ip, length }) => (length === addressBitsOf(ip.family) && !taken.has(printIp(ip)) ? printIp(ip) : []))
}

function movedItem(
  assessment: ClusterAssessment,
  members: JoinedItems,
  moves: ReadonlyMap<Need, Move>,
): ListedItem<ServerMoved> | undefined {
  const fields = joinedFields(members)
  const { connections, section } = fields
  const [first] = connections
  if (first === undefined) return undefined
  const all = (end: keyof Move): readonly string[] =>
    [...new Set(connections.flatMap((need) => moves.get(need)?.[end] ?? []))].sort()
  const idle = section === 'blocked' ? members.filter((member) => member.section !== 'blocked') : []
  const hasLeftForInternet = !all('from').some(isPublic) && all('to').some(isPublic)
  const risks: readonly Risk[] = hasLeftForInternet ? [{ kind: 'moved-to-internet' }] : []
  const item: ListedItem<ServerMoved> = {
    ...fields,
    takenBy: hasLeftForInternet ? undefined : fields.takenBy,
    section: hasLeftForInternet && section === 'usual' ? 'question' : section,
    title: `${listEnds(connections, 'source')} → ${first.target.title}${portTitle(first)}`,
    situation: {
      kind: 'server-moved',
      server: first.target.title,
      from: all('from'),
      to: all('to'),
      idleClients: idle.flatMap((member) => member.connections.map(({ source }) => source.title)),
    },
    facts: joinedFacts(members),
    choices: [...repairOf(members, risks), joinedDenial(members, connections.length, section === 'blocked')],
  }
  const alternative = members[0].widening === undefined && widerRepairOf(assessment, item, members)
  const own = withPatterns(assessment, item, members[0].widening)
  return alternative ? { ...own, alternative: withPatterns(assessment, alternative, alternative.widening) } : own
}

/** Adds patterns to a repair: if a pattern allows the former address, it states the new one for the same labels. */
function withPatterns<Repair extends Item>(
  assessment: ClusterAssessment,
  repair: Repair,
  widening: Widening | undefined,
): Repair {
  const stored = new Set(assessment.decisions.patterns.map(({ text }) => text))
  const texts = repair.connections.flatMap((need) => {
    const source = patternForLabels(assessment, need)?.pattern.client
    return source === undefined ? [] : patternsOfNeed(assessment, need, widening, { source }).map(printPattern)
  })
  const patterns = [...new Set(texts)].filter((text) => !stored.has(text))
  if (patterns.length === 0) return repair
  const choices = repair.choices.map(
    (own): Choice =>
      own.verb === 'allow'
        ? {
            ...own,
            risks: [
              ...own.risks.filter(({ kind }) => kind !== 'next-member-fails'),
              { kind: 'extends-patterns', patterns },
            ],
          }
        : own,
  )
  const section = repair.section === 'usual' ? 'question' : repair.section
  return { ...repair, section, takenBy: undefined, choices, patterns }
}

const isPublic = (address: string): boolean => classifyAddress(address) === 'internet'

/** Returns the one choice that allows all members. A move with a risk of its own is never suggested. */
function repairOf(members: JoinedItems, risksOfMove: readonly Risk[]): readonly Choice[] {
  const allowing = members.flatMap(({ choices }) => choices.filter(({ verb }) => verb === 'allow'))
  const isBlocked = members.some(({ section }) => section === 'blocked')
  return allowing.slice(0, 1).map((own) => ({
    ...own,
    effect: own.effect.kind === 'allow-connections' ? { ...own.effect, count: members.length, isBlocked } : own.effect,
    risks: [...risksOfMove, ...distinctValues(allowing.flatMap(({ risks }) => risks))],
    isSuggested: risksOfMove.length === 0 && allowing.some(({ isSuggested }) => isSuggested),
  }))
}

function widerRepairOf(assessment: ClusterAssessment, item: ListedItem, members: JoinedItems): Item | undefined {
  const internet = members.flatMap(({ alternative, namespace }) =>
    alternative?.widening === theInternet ? { ...alternative, namespace } : [],
  )
  if (internet.length === members.length) return { ...internetChoiceOf(item), members: internet }
  const [rule, ...others] = item.connections.map((need) => lastingRuleOf(assessment, need))
  return rule && others.every((other) => other?.key === rule.key) ? lastingOffer(item, members, rule) : undefined
}
