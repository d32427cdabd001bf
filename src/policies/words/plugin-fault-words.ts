/** The sentences about the rules that a network plugin does not apply as they are written. */

import type { NameAliased } from '#policies/items/codes/name-aliased'
import type { FactLine } from './layout'

export function wordAliasedName({ alias }: NameAliased): { readonly facts: readonly FactLine[] } {
  const why = `CoreDNS has autopath, so Cilium stores the address under ${alias}, and the rule for the name never matches`
  const fix = 'call the name with a trailing dot, or set ndots: 1 in the dnsConfig of the pod'
  return {
    facts: [
      { label: 'Why', text: why },
      { label: 'Fix', text: fix },
    ],
  }
}

export function wordSharedExcept(): { readonly facts: readonly FactLine[] } {
  const text =
    "AWS's network policy agent also closes the excepted addresses in the other rules of these pods, such as a rule for DNS or a trial"
  return { facts: [{ label: 'Why', text }] }
}
