/** The sentences about the rules that a network plugin does not apply as they are written. */

import type { NameAliased } from '#policies/items/codes/name-aliased'
import { type CodeWords, fix, why } from './layout'

export function wordAliasedName({ alias }: NameAliased): CodeWords {
  const cause = `CoreDNS has autopath, so Cilium stores the address under ${alias}, and the rule for the name never matches`
  const advice = 'call the name with a trailing dot, or set ndots: 1 in the dnsConfig of the pod'
  return {
    facts: [why(cause), fix(advice)],
  }
}

export function wordSharedExcept(): CodeWords {
  const text =
    "AWS's network policy agent also closes the excepted addresses in the other rules of these pods, such as a rule for DNS or a trial"
  return { facts: [{ label: 'Why', text }] }
}
