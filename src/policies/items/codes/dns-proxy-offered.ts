/** `dns-proxy-offered`: on Cilium, Hubble names a blocked call only if its lookup passed the DNS proxy. */

import { policySupportOf } from '#diagnosis/context/platform/plugin-view'
import { dnsPort } from '#flows/identify-peer'
import { lookupsOfSubject } from '#network/policy/evaluate/select-rules'
import { closedToday } from '#policies/assessment/denied-today'
import type { NamespacePolicies } from '#policies/assessment/namespace-view'
import { type Assessed, hasDefaultDeny } from '#policies/assessment/namespace-view'
import { guaranteeAgainst } from '#policies/decisions/stated-patterns'
import { dnsProxyId } from '#policies/store/item-id'
import { choice } from '../choices'
import type { ListedItem } from '../item'

export type DnsProxyOffered = { readonly kind: 'dns-proxy-offered' }

/**
 * Offers Cilium's DNS proxy, once, before the egress of a namespace is closed.
 * `views` are the namespaces that are being closed.
 */
export function dnsProxyItems(views: readonly Assessed[]): readonly ListedItem<DnsProxyOffered>[] {
  const first = views.find((view) => lacksDnsProxy(view) && !closedToday(view).includes('egress'))
  if (first === undefined || first.decisions.byId.has(dnsProxyId) || views.some(hasForbiddenLookup)) return []
  return [
    {
      id: dnsProxyId,
      namespace: first.namespace,
      kind: 'fragile',
      section: 'baseline',
      title: "every pod → cluster DNS, through Cilium's DNS proxy",
      situation: { kind: 'dns-proxy-offered' },
      facts: [],
      choices: [
        choice('allow', { kind: 'use-dns-proxy' }, [{ kind: 'lookups-depend-on-agent' }]),
        choice('deny', { kind: 'skip-dns-proxy' }),
      ],
      connections: [],
      parts: [],
      offer: 'dns-proxy',
    },
  ]
}

/** Whether a guarantee forbids a lookup, which the rule for every pod would allow. */
function hasForbiddenLookup(view: Assessed): boolean {
  return view.needs.some(
    (need) => need.port === dnsPort && need.target.owner !== undefined && guaranteeAgainst(view, need) !== undefined,
  )
}

export function lacksDnsProxy(view: NamespacePolicies & Pick<Assessed, 'context' | 'input' | 'parsed'>): boolean {
  const lookups = lookupsOfSubject(view.policyIndex, view.unlabeledPod.of)
  if (lookups === undefined || lookups.limitedBy !== undefined || lookups.isSeen('any.invalid')) return false
  return policySupportOf(view.context).hasNameRules && hasDefaultDeny(view, 'egress')
}
