/** `name-aliased`: CoreDNS's `autopath` makes Cilium store an address under a longer name, which the rule for the name itself does not match. */

import { unmatchedAutopathName } from '#diagnosis/dependencies/autopath'
import { dnsSpecsOf } from '#network/dns/own-nameservers'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { Assessed } from '#policies/assessment/namespace-view'
import { idOfNeed } from '#policies/decisions/ids'
import { needTitle } from '#policies/needs/need'
import { acceptance } from '../choices'
import type { Item } from '../item'

export type NameAliased = { readonly kind: 'name-aliased'; readonly alias: string }

/** The item can be accepted, because no object shows whether the client calls the name with a trailing dot. */
export function aliasedNameItems(view: Assessed): readonly Item<NameAliased>[] {
  const { context, namespace, policyIndex } = view
  const { lookupsOf } = policyIndex.semantics
  if (lookupsOf === undefined) return []
  return view.needs.flatMap((need) => {
    const { source, target, hosts = [target.title] } = need
    if (source.owner?.namespace !== namespace || target.kind !== 'name' || need.obsolete !== undefined) return []
    const { of } = view.endpointOf(source.owner)
    const lookups = lookupsOf(policiesSelecting(policyIndex, 'egress', of).policies, of)
    const spec = dnsSpecsOf(context.cluster).get(source.owner.key) ?? { dnsPolicy: 'ClusterFirst' }
    const dns = { ...spec, hostNetwork: false, namespace }
    const [alias] = [...hosts].flatMap((host) => unmatchedAutopathName(context, dns, host, lookups) ?? [])
    if (alias === undefined || view.standingOf(need) !== 'allowed') return []
    const [id, title] = [idOfNeed(need, 'unseen', ' under its alias'), needTitle(need)]
    return {
      id,
      kind: 'unseen',
      section: 'question',
      title,
      situation: { kind: 'name-aliased', alias },
      facts: [],
      choices: [acceptance],
      connections: [],
      parts: [],
      accepts: [{ namespace, id, subject: `the rule for ${title} matches despite autopath` }],
    }
  })
}
