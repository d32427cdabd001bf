/** A further id of an item, which stores patterns. */

import { distinctValues } from '#base/distinct-values'
import { addressBitsOf, parsePrefixOrIp } from '#base/prefix'
import { canAllowName } from '#diagnosis/context/platform/plugin-view'
import { patternOfNeed } from '#policies/decisions/pattern-of-need'
import { overlapsNeed, patternsWith, type Stating } from '#policies/decisions/stated-patterns'
import { addressesOf, type Need, type Side, type Widening } from '#policies/needs/need'
import { parsePattern } from '#policies/patterns/parse-pattern'
import { type Pattern, type PatternEnd, printEnd, printPorts } from '#policies/patterns/pattern'
import { itemId } from '#policies/store/item-id'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import { statePattern } from '#policies/store/pattern-decisions'
import { type Choice, choice, type DescribedEnd, type Risk } from './choices'
import { type Item, withOnlyId } from './item'
import type { Offering } from './offer'

/**
 * Returns the item as an offer to state these patterns.
 * With the id of its only pattern, the decision is repeated and undone as that of any pattern.
 */
export function patternOffer(item: Item, patterns: readonly Pattern[], allowing: Choice): Item {
  const stated = patterns.map((pattern) => statePattern({ verb: 'allow', pattern }))
  const ids = stated.map(({ id }) => id).join()
  const id = stated.length === 1 ? ids : itemId(item.kind, '', `patterns ${ids}`)
  return { ...item, ...withOnlyId(id), patterns: stated.map(({ text }) => text), choices: [allowing] }
}

/**
 * Returns the offer to allow patterns with labels.
 * `patterns` differ only in a namespace or an address. Without any, there is no offer.
 */
export function labelOffers(item: Item, patterns: readonly Pattern[], risks: readonly Risk[]): readonly Item[] {
  const [first] = patterns
  if (first === undefined) return []
  const effect = {
    kind: 'allow-family',
    client: describeEnd(patterns.map(({ client }) => client)),
    server: describeEnd(patterns.map(({ server }) => server)),
    ports: first.ports === undefined ? '*' : printPorts(first.ports),
  } as const
  const own = [...risksOfPattern(first), ...risks.filter(({ kind }) => kind !== 'address-can-change')]
  return [patternOffer(item, patterns, choice('allow', effect, distinctValues(own)))]
}

/**
 * Returns the patterns that allow a need.
 * `ends` replace those of the need. Without rules for names, a name has a pattern for each of its addresses.
 */
export function patternsOfNeed(
  { inventory, context }: Offering,
  need: Need,
  widening: Widening | undefined,
  ends: Partial<Record<Side, PatternEnd | undefined>>,
): readonly Pattern[] {
  const hasOnlyAddresses =
    need.target.kind === 'name' && widening?.peer === undefined && !canAllowName(context, need.target.title)
  const prefixes = (need.presentAddresses ?? addressesOf(need)).flatMap((address) => parsePrefixOrIp(address) ?? [])
  const targets = hasOnlyAddresses ? prefixes.map((prefix) => ({ kind: 'range', prefix }) as const) : [ends.target]
  return targets
    .flatMap((target) => patternOfNeed(inventory, need, widening, { ...ends, target }) ?? [])
    .map((text) => parsePattern(text, '--allow'))
}

/**
 * Returns the allowed pattern that overlaps a need and selects its clients by labels.
 * A new rule for the server of a need must be for the same pods as such a pattern, which include future ones.
 */
export function patternForLabels(stating: Stating, need: Need): StatedPattern | undefined {
  return patternsWith(stating, 'allow').find(
    ({ pattern }) => pattern.client.kind === 'labels' && overlapsNeed(stating, pattern, need),
  )
}

export function risksOfPattern({ client, server }: Pattern): readonly Risk[] {
  const risks: Risk[] = []
  if (server.kind === 'internet') risks.push({ kind: 'data-can-leave' })
  if (server.kind === 'range' && server.prefix.length === addressBitsOf(server.prefix.ip.family))
    risks.push({ kind: 'address-can-change' })
  if ([client, server].some((end) => end.kind === 'labels' && end.namespace === '*'))
    risks.push({ kind: 'admits-any-namespace' })
  return risks
}

function describeEnd(ends: readonly PatternEnd[]): DescribedEnd {
  const [first] = ends
  if (first?.kind === 'internet') return { kind: 'internet' }
  if (first?.kind !== 'labels') return { kind: 'named', names: [...new Set(ends.map(printEnd))] }
  const namespaces = new Set(ends.flatMap((end) => (end.kind === 'labels' ? end.namespace : [])))
  return { kind: 'labels', namespaces: [...namespaces], labels: first.labels }
}
