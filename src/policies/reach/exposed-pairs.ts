/** Lists the present clients and servers of a pattern that a way of `ways.ts` can connect. No rule need name them. */

import { isPods, type Pattern, type PodsEnd } from '#policies/patterns/pattern'
import { ownersOfEnd } from '#policies/patterns/pattern-scope'
import type { PodOwner } from '#policies/record/pod-owners'
import { includesMember, membersUnderAnyName } from './other-names'
import type { Member, Population } from './population'
import { exposedOwnersOf } from './ways'

export function* exposedPairsOf(population: Population, { client, server }: Pattern): Generator<[Member, Member]> {
  const exposed = exposedOwnersOf(population)
  if (!isPods(server) || exposed.size === 0) return
  const podsAt = (end: PodsEnd, isWanted: (owner: PodOwner) => boolean): readonly Member[] =>
    ownersOfEnd(population.inventory, end)
      .filter(isWanted)
      .flatMap(population.podsOf)
      .filter((pod) => includesMember(population, end, pod))
  for (const to of podsAt(server, (owner) => exposed.has(owner))) {
    const clients = isPods(client)
      ? podsAt(client, (owner) => owner.running.size > 0 && owner !== to.owner)
      : membersUnderAnyName(population, client, { pod: to.of, direction: 'ingress' })
    for (const from of clients) yield [from, to]
  }
}
