/** Spreads the rules for names over several policies, where the platform limits the addresses of one. */

import { groupBy } from '#base/group-by'
import { compareText } from '#base/text'
import type { NamePolicyKind } from '#objects/model/policy-kinds'
import type { Access } from '#policies/access/access'
import { printAccessEnd } from '#policies/access/access-text'
import type { CompiledRule } from '#policies/compile/compiled-rule'
import type { TargetSurroundings } from '#policies/reconcile/target'

/** Returns the rules of each policy. Each has at least one. */
export function packNames(
  surroundings: TargetSurroundings,
  kind: NamePolicyKind,
  rules: readonly CompiledRule[],
): readonly (readonly CompiledRule[])[] {
  if (fitInOnePolicy(surroundings, kind, namesOfRules(rules))) return [rules]
  const packs: (readonly CompiledRule[])[] = []
  const byName = groupBy(rules, ({ server }) => printAccessEnd(server))
  for (const [, same] of [...byName].sort(([first], [second]) => compareText(first, second))) {
    const grown = [...(packs.at(-1) ?? []), ...same]
    if (packs.length > 0 && fitInOnePolicy(surroundings, kind, namesOfRules(grown))) packs[packs.length - 1] = grown
    else packs.push(same)
  }
  return packs
}

export function namesOfRules(rules: readonly Access[]): readonly string[] {
  return rules.flatMap(({ server }) => (server.kind === 'name' ? server.name : []))
}

/**
 * True if the addresses of these names fit in one policy.
 * Half of the limit stays free, because a DNS answer can have more addresses than its clients have called.
 */
export function fitInOnePolicy(
  surroundings: TargetSurroundings,
  kind: NamePolicyKind,
  names: readonly string[],
): boolean {
  return kind.maxAddresses === undefined || surroundings.countAddresses(kind, names) <= kind.maxAddresses / 2
}
