/** Finds one allowed connection of a pattern. A reader understands one of present workloads best, so that comes first. */

import { printRef } from '#base/finding'
import { rulesAtPort } from '#network/policy/evaluate/port-match'
import { selectRules } from '#network/policy/evaluate/select-rules'
import { isPods, type Pattern, type PodsEnd } from '#policies/patterns/pattern'
import { ownersOfEnd } from '#policies/patterns/pattern-scope'
import type { PodOwner } from '#policies/record/pod-owners'
import { type Example, findPossible, judgePair, type Possibility } from './find-possible'
import { possiblePeersOf } from './neighbors'
import { includesMember, membersUnderAnyName } from './other-names'
import type { Member, Population } from './population'
import type { ReachQuestion } from './question'

export function findExample(population: Population, question: ReachQuestion): Possibility {
  const possible = findPossible(population, question)
  // A change can give a workload the labels of a rule that was there before.
  if (possible.kind === 'none' && question.earlier === undefined) return possible
  for (const [client, server] of presentPairs(population, question.pattern)) {
    const result = judgePair(population, question, client, server)
    if (result.kind === 'allowed') return result
  }
  return possible
}

/** Returns the policies with a rule that allows the example at one of its ends. */
export function admittingPoliciesOf(
  { policyIndex }: Population,
  { client, server, ports }: Example,
): readonly string[] {
  const ends = [
    ['egress', client, server],
    ['ingress', server, client],
  ] as const
  const rules = ends.flatMap(([direction, subject, peer]) => {
    const selected = selectRules(policyIndex, direction, { subject: subject.of, peer: peer.of, locality: 'apart' })
    return [...ports].flatMap(([protocol, ranges]) =>
      ranges.flatMap(({ from }) => rulesAtPort(selected, { protocol, port: from })),
    )
  })
  const allowing = rules.filter(({ rule, isCertain }) => isCertain && rule.action === 'allow')
  return [...new Set(allowing.map(({ policy }) => printRef(policy.source.object)))]
}

function* presentPairs(population: Population, { client, server }: Pattern): Generator<readonly [Member, Member]> {
  const { inventory, podsOf } = population
  const ownersAt = (end: PodsEnd): readonly PodOwner[] =>
    ownersOfEnd(inventory, end).filter(({ running }) => running.size > 0)
  const podsAt = (end: PodsEnd, owners = ownersAt(end)): readonly Member[] =>
    owners.flatMap(podsOf).filter((pod) => includesMember(population, end, pod))
  if (isPods(client) && isPods(server)) {
    const clients = new Set(ownersAt(client))
    for (const target of ownersAt(server)) {
      const sources = possiblePeersOf(population, 'ingress', target).filter((one) => one !== target && clients.has(one))
      for (const to of podsAt(server, [target])) for (const from of podsAt(client, sources)) yield [from, to]
    }
  } else if (isPods(client) && !isPods(server))
    for (const from of podsAt(client))
      for (const to of membersUnderAnyName(population, server, { pod: from.of, direction: 'egress' })) yield [from, to]
  else if (isPods(server) && !isPods(client))
    for (const to of podsAt(server))
      for (const from of membersUnderAnyName(population, client, { pod: to.of, direction: 'ingress' })) yield [from, to]
}
