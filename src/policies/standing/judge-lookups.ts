/** Finds the names of a need that a DNS proxy refuses. Its connection then fails, whichever rule allows the server. */

import type { ObjectRef } from '#base/finding'
import { clusterDomainOf } from '#diagnosis/dependencies/look-up'
import { dnsPort } from '#flows/identify-peer'
import type { EndpointPair } from '#network/policy/audit/denials'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { lookupsOfSubject } from '#network/policy/evaluate/select-rules'
import { keyOf, labelsMatchSelector } from '#objects/model/meta'
import type { Need } from '#policies/needs/need'

/** `why` is set if no setting has the name, so that the client may use the address. */
type Refused = { readonly names: readonly string[]; readonly policy: ObjectRef; readonly why?: string }

export function refusedLookupsOf(
  policyIndex: PolicyIndex,
  { lookups, facts, port }: Need,
  { source, target }: EndpointPair,
): Refused | undefined {
  const proxy = lookupsOfSubject(policyIndex, source.of)
  const policy = proxy?.limitedBy
  if (proxy === undefined || policy === undefined || port === dnsPort) return undefined
  const names = [...(lookups ?? [])].filter((name) => !proxy.isSeen(name))
  if (names.length > 0) return { names, policy }
  if (lookups !== undefined || facts.length === 0) return undefined
  // Hubble records the backend, and not the Service. Clients get the address of the API server from their environment.
  const services = target.via
    ? [target.via].filter((one) => keyOf(one) !== 'default/kubernetes')
    : [...policyIndex.cluster.services.values()].flatMap(({ meta, selector }) =>
        selector && meta.namespace === target.of.namespace && labelsMatchSelector(selector, target.of.labels)
          ? meta
          : [],
      )
  const hosts = services.map(({ name, namespace }) => `${name}.${namespace}.svc.${clusterDomainOf(policyIndex).domain}`)
  if (hosts.length === 0 || hosts.some(proxy.isSeen)) return undefined
  const why = `the DNS proxy refuses the lookup of ${hosts.join(' and ')}, and the record does not show whether the client needs it`
  return { names: hosts, policy, why }
}
