/** Turns what Cilium's proxy denied into needs: one for each client and name, and one for the requests to each server. */

import { clusterDomainOf, resolverSettingsOf } from '#diagnosis/dependencies/look-up'
import type { PeerIdentity } from '#flows/identify-peer'
import { dnsSpecsOf } from '#network/dns/own-nameservers'
import { endpointPairsOfConnection, type FlowEvaluator } from '#network/policy/audit/evaluate-flow'
import type { AuditEndpoint } from '#network/policy/audit/flow-endpoints'
import type { Cluster } from '#objects/model/cluster'
import { collectedConnections } from '#policies/record/gather-flows'
import type { PodOwner } from '#policies/record/pod-owners'
import type { Revisions } from '#policies/record/revisions'
import type { TrafficRecord } from '#policies/record/traffic-record'
import { addNeed, type End, type NeedDraft, namedEnd, withTraffic } from './need'

type Sources = { readonly record: TrafficRecord; readonly evaluator: FlowEvaluator; readonly revisions: Revisions }

export function addProxyDenialNeeds(
  needs: Map<string, NeedDraft>,
  { record, evaluator, revisions }: Sources,
  endOf: (end: AuditEndpoint, identity?: PeerIdentity) => End,
): void {
  for (const { denial, collector } of record.proxied.values())
    for (const fact of collectedConnections(collector))
      for (const pair of endpointPairsOfConnection(evaluator, fact).flatMap(revisions.currentPairs)) {
        const { isEgress, lastSeen, peer } = fact
        const source = endOf(pair.source, isEgress ? undefined : peer.identity)
        if ('request' in denial) {
          const target = endOf(pair.target, isEgress ? peer.identity : undefined)
          const need = addNeed(needs, { source, target, protocol: 'HTTP', port: pair.port })
          need.unevaluated = { kind: 'exempt', why: 'the review does not evaluate HTTP rules' }
          fact.deniedRequest = denial.request
          withTraffic(need, fact)
        } else if (source.owner !== undefined) {
          const { name, queries } = lookupOf(evaluator.policyIndex.cluster, source.owner, denial.name)
          const need = addNeed(needs, { source, target: namedEnd(name, 'name'), protocol: 'DNS', port: 0 })
          need.lookups = new Set([...(need.lookups ?? []), ...queries])
          need.uses.push({ pair, lastSeen, fact, peer: { kind: 'recorded', identity: peer.identity, at: fact } })
          withTraffic(need, fact)
        }
      }
}

/**
 * Returns the name that the client meant with its last query, and the queries that must pass for it to resolve.
 * A resolver that gave up within its search list, as musl does, needs the whole list.
 */
function lookupOf(cluster: Cluster, owner: PodOwner, query: string): { name: string; queries: readonly string[] } {
  const { domain } = clusterDomainOf({ cluster })
  const spec = dnsSpecsOf(cluster).get(owner.key) ?? { dnsPolicy: 'ClusterFirst' }
  const { search } = resolverSettingsOf({ ...spec, hostNetwork: false, namespace: owner.namespace }, 'glibc', domain)
  const isService = (name: string): boolean => {
    const [namespace, service] = name.slice(0, -`.svc.${domain}`.length).split('.').reverse()
    return name.endsWith(`.svc.${domain}`) && cluster.services.has(`${namespace}/${service}`)
  }
  const suffix = isService(query) ? undefined : search.find((one) => query.endsWith(`.${one}`))
  const typed = suffix === undefined ? query : query.slice(0, -suffix.length - 1)
  if (isService(typed) && suffix === undefined) return { name: query, queries: [query] }
  const searched = search.map((one) => `${typed}.${one}`)
  const found = searched.findIndex(isService)
  if (found >= 0) return { name: searched[found] ?? typed, queries: searched.slice(0, found + 1) }
  if (!typed.includes('.')) return { name: query, queries: [query] }
  return { name: typed, queries: suffix === undefined ? [typed] : [...searched, typed] }
}
