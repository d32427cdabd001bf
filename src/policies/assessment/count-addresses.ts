/** Counts the recorded addresses of DNS names, because some platforms limit those of one policy. */

import { getOrAdd } from '#base/get-or-add'
import { memoize } from '#base/memoize'
import { matchesName } from '#objects/model/name-policy'
import type { NamePolicyKind } from '#objects/model/policy-kinds'
import type { ClusterNeeds } from '#policies/needs/need'
import { addressesOf } from '#policies/needs/need'

/** Returns the sum of the recorded addresses of each name or wildcard. Each counts at least once. */
export function countAddresses(needs: ClusterNeeds, { wildcard }: NamePolicyKind, names: readonly string[]): number {
  const recorded = addressesByName(needs)
  const countOf = (name: string): number => {
    const matching = name.includes('*')
      ? [...recorded.keys()].filter((one) => matchesName(name, wildcard, one))
      : [name]
    return new Set(matching.flatMap((one) => [...(recorded.get(one) ?? [])])).size
  }
  return [...new Set(names)].reduce((sum, name) => sum + Math.max(1, countOf(name)), 0)
}

const addressesByName = memoize(({ all }: ClusterNeeds): ReadonlyMap<string, ReadonlySet<string>> => {
  const found = new Map<string, Set<string>>()
  for (const need of all.values())
    if (need.target.kind === 'name')
      for (const address of addressesOf(need)) getOrAdd(found, need.target.title, () => new Set<string>()).add(address)
  return found
})
