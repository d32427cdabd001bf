/** Finds the rules that leave a connection unknown, and what the input lacks to decide them. */

import { printRef } from '#base/finding'
import { rulesAtPort } from '#network/policy/evaluate/port-match'
import { selectRules } from '#network/policy/evaluate/select-rules'
import type { RuleAtPort } from '#network/policy/evaluate/semantics'
import { intersectPorts } from '#policies/patterns/port-sets'
import { evaluateDirectionPorts } from './direction-ports'
import { type Example, isUndecidedByMesh } from './find-possible'
import type { Member, Population } from './population'

/** What the input does not show. `plugin` means that no single rule is in doubt. */
export type UnknownCause = 'pod-address' | 'name-address' | 'condition' | 'peer' | 'plugin' | 'mesh'

export type UndecidedRule = {
  readonly cause: UnknownCause
  /** The policy and the field path. Both are null for the causes `plugin` and `mesh`. */
  readonly policy: string | null
  readonly path: string | null
}

export function explainUndecided(population: Population, { client, server, ports }: Example): readonly UndecidedRule[] {
  if (isUndecidedByMesh(population, { client, server, ports })) return [{ cause: 'mesh', policy: null, path: null }]
  const ends = [
    ['egress', client, server],
    ['ingress', server, client],
  ] as const
  const found = ends.flatMap(([direction, subject, peer]) => {
    const { unknown } = evaluateDirectionPorts(population, direction, subject.of, peer.of)
    const doubted = intersectPorts(unknown, ports)
    if (doubted.size === 0) return []
    const selected = selectRules(population.policyIndex, direction, {
      subject: subject.of,
      peer: peer.of,
      locality: 'apart',
    })
    return [...doubted]
      .flatMap(([protocol, ranges]) => ranges.flatMap(({ from }) => rulesAtPort(selected, { protocol, port: from })))
      .filter(({ isCertain }) => !isCertain)
      .map((one) => ({ cause: causeOf(one, peer), policy: printRef(one.policy.source.object), path: one.rule.path }))
  })
  if (found.length === 0) return [{ cause: 'plugin', policy: null, path: null }]
  return [...new Map(found.map((one) => [`${one.policy} ${one.path}`, one])).values()]
}

function causeOf({ rule, peers }: RuleAtPort, { of }: Member): UnknownCause {
  if (rule.condition !== undefined) return 'condition'
  if (of.kind === 'pod' && of.ip === undefined && peers.some(({ kind }) => kind === 'addresses')) return 'pod-address'
  return peers.some(({ kind }) => kind === 'names') ? 'name-address' : 'peer'
}
