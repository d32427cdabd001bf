/** A further id of an item, which stores a pattern. */

import { addressBitsOf } from '#base/prefix'
import { statePattern } from '#policies/decisions/stated-patterns'
import { type Pattern, type PatternEnd, printEnd, printPorts } from '#policies/patterns/pattern'
import { choice, type FamilyEnd, type Risk } from './choices'
import { distinctValues } from './facts'
import type { Item } from './item'

/** With the id of the pattern, the decision is repeated and undone as that of any pattern. */
export function patternOffer(
  item: Item,
  pattern: Pattern,
  risks: readonly Risk[],
): Item & { readonly pattern: string } {
  const { id, text } = statePattern({ verb: 'allow', pattern })
  const own = distinctValues([
    ...risksOfServer(pattern.server),
    ...risks.filter(({ kind }) => kind !== 'address-can-change'),
  ])
  const choices = [
    choice(
      'allow',
      {
        kind: 'allow-family',
        client: describeEnd(pattern.client),
        server: describeEnd(pattern.server),
        ports: pattern.ports === undefined ? '*' : printPorts(pattern.ports),
      },
      own,
    ),
  ]
  return { ...item, id, formerIds: [], pattern: text, choices }
}

function risksOfServer(end: PatternEnd): readonly Risk[] {
  if (end.kind === 'internet') return [{ kind: 'data-can-leave' }]
  const isOneAddress = end.kind === 'range' && end.prefix.length === addressBitsOf(end.prefix.ip.family)
  return isOneAddress ? [{ kind: 'address-can-change' }] : []
}

function describeEnd(end: PatternEnd): FamilyEnd {
  if (end.kind === 'labels') return end
  return end.kind === 'internet' ? { kind: 'internet' } : { kind: 'named', name: printEnd(end) }
}
