/** What the response code in a lookup tool's error, or a flow event of a dropped query, shows about its cause. */

import { printRef } from '#base/finding'
import type { Context } from '#diagnosis/context/context'
import { clusterDomainOf } from '#diagnosis/dependencies/look-up'
import { podOfSet } from '#diagnosis/dependencies/pod-sets'
import { lookupsOfPod } from '#diagnosis/dependencies/proxied-lookups'
import { nameErrorAdvice } from '#network/dns/dns-proxy'
import type { Lookups } from '#network/policy/evaluate/semantics'
import type { PlacedSymptom } from '../question'
import { newCause } from '../route-verdict'
import type { Placed } from '../verdict'

/** The wording of nslookup and host, which print the query with its search domain. */
const failure = /(?:can.t find ([\w.-]{1,254}):|Host ([\w.-]{1,254}) not found:) (?:\d\()?(REFUSED|SERVFAIL)/

function failedQueryIn(text: string): { readonly query: string; readonly isRefused: boolean } | undefined {
  const [, ofNslookup, ofHost, code] = failure.exec(text) ?? []
  const query = (ofNslookup ?? ofHost)?.toLowerCase().replace(/\.$/, '')
  return query === undefined ? undefined : { query, isRefused: code === 'REFUSED' }
}

/** Cluster DNS answers NXDOMAIN for a missing Service in its own domain, so any other error there has another cause. */
export function excludesMissingService(context: Context, { text }: PlacedSymptom): boolean {
  return failedQueryIn(text)?.query.endsWith(`.${clusterDomainOf(context).domain}`) === true
}

/** `name` is what the client looks up, and `query` can add a search domain to it. */
type Refusal = { readonly query: string; readonly name: string }

function refusalInError({ text, error }: PlacedSymptom, { rejection }: Lookups): Refusal | undefined {
  const { query, isRefused } = failedQueryIn(text) ?? {}
  if (query === undefined || !isRefused || rejection !== 'REFUSED') return undefined
  return { query, name: error.host?.replace(/\.$/, '') ?? query }
}

/** The event has only the query. It is one of the search list if the proxy passes the name before a search domain. */
function refusalInEvent(context: Context, { error, located }: PlacedSymptom, proxy: Lookups): Refusal | undefined {
  const query = error.host?.replace(/\.$/, '')
  if (query === undefined) return undefined
  const { domain } = clusterDomainOf(context)
  const name = [`.${located.client?.meta.namespace}.svc.${domain}`, `.svc.${domain}`, `.${domain}`]
    .flatMap((suffix) => (query.endsWith(suffix) ? query.slice(0, -suffix.length) : []))
    .find(proxy.isSeen)
  if (name === undefined) return { query, name: query }
  // After NXDOMAIN, the client goes on to the next query.
  return proxy.rejection === 'REFUSED' ? { query, name } : undefined
}

export function refusedQuery(context: Context, symptom: PlacedSymptom): Placed | undefined {
  const { client } = symptom.located
  const proxy = client && lookupsOfPod(context, podOfSet(client))
  if (proxy?.limitedBy === undefined) return undefined
  const refusal = symptom.isFlowEvent ? refusalInEvent(context, symptom, proxy) : refusalInError(symptom, proxy)
  if (refusal === undefined || proxy.isSeen(refusal.query)) return undefined
  const { query, name } = refusal
  const isSearched = query.startsWith(`${name}.`)
  const origin = isSearched ? `, which is ${name} with a search domain` : ''
  return {
    cause: newCause('name', 'failed', {
      code: 'check.dependency-unresolved',
      title: 'A policy blocks DNS',
      message: `no DNS rule of ${printRef(proxy.limitedBy)} matches the query ${query}${origin}, so Cilium’s DNS proxy refuses it`,
      hint:
        isSearched && proxy.isSeen(name)
          ? `use the name ${name}. with its trailing dot, add DNS rules for the queries of the search list, or ${nameErrorAdvice}`
          : `add a DNS rule with matchName: ${name}`,
    }),
  }
}
