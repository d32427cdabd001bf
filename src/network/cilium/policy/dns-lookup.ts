/** What Cilium's DNS proxy does with a pod's lookups. It learns an address only from a query that it passed. */

import { printRef } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import { firstNameserverOf, nodeNameserver } from '#network/dns/own-nameservers'
import type { Endpoint, EndpointClass } from '#network/policy/evaluate/endpoint'
import { matchesPort } from '#network/policy/evaluate/port-match'
import type { DirectionRules, ExplainedDecision } from '#network/policy/evaluate/semantics'
import type { CompiledPolicy, PeerMatch, PolicyRule } from '#network/policy/rules/policy-rule'
import type { FqdnSelector } from '#objects/model/cilium-policy'
import { namedPorts } from '#objects/model/pod'
import { ciliumPeerOf, ciliumRuleDetailOf } from './compile/rule'
import { matchesFqdnSelector } from './dns-cache'
import type { CiliumSettings } from './options'

export type ProxiedLookups = {
  /** The names that pass the proxy. */
  readonly names: readonly FqdnSelector[]
  /** Set if the proxy refuses every other name. A rule for the same server without DNS rules cancels the list. */
  readonly limitedBy: CompiledPolicy | undefined
}

/** A DNS rule counts only if it is for the server that the pod queries. Without known servers, every DNS rule does. */
export function lookupsByPolicies(
  { dnsServers, enforcement }: CiliumSettings,
  matches: (peer: PeerMatch, of: EndpointClass) => boolean,
): (policies: readonly CompiledPolicy[], subject?: EndpointClass) => ProxiedLookups {
  const known = new Map<string | undefined, readonly (EndpointClass & { readonly UDP: number })[]>()
  const namesOf = (rule: PolicyRule): readonly FqdnSelector[] => ciliumRuleDetailOf(rule).dnsNames ?? []
  const isForServer = (rule: PolicyRule, nameserver: string | undefined): boolean => {
    const { ports, peers } = rule
    const hasPort = (port: number, named: EndpointClass['ports'] = []): boolean =>
      ports === 'any' || ports.some((one) => matchesPort(one, { protocol: 'UDP', port }, named))
    if (nameserver === nodeNameserver)
      return (
        hasPort(53) &&
        (peers === 'any' || peers.some((one) => one.kind === 'own' && ciliumPeerOf(one).kind !== 'endpoints'))
      )
    const servers = getOrAdd(known, nameserver, () =>
      (dnsServers?.(nameserver) ?? []).map(({ endpoint, UDP }) => ({ ...serverOf(endpoint), UDP })),
    )
    if (servers.length === 0) return namesOf(rule).length > 0 || hasPort(53)
    return servers.some((of) => hasPort(of.UDP, of.ports) && (peers === 'any' || peers.some((one) => matches(one, of))))
  }
  // Each subject has its own list of policies.
  const results = new WeakMap<readonly CompiledPolicy[], ProxiedLookups>()
  return (policies, subject) => {
    return getOrAdd(results, policies, () => {
      const nameserver = subject?.endpoint.kind === 'pod' ? firstNameserverOf(subject.endpoint.pod) : undefined
      const all = policies.flatMap(({ rules }) => rules.filter(({ action }) => action === 'allow'))
      const used = all.some((rule) => namesOf(rule).length > 0)
        ? all.filter((rule) => isForServer(rule, nameserver))
        : []
      const first = used.every((rule) => namesOf(rule).length > 0) ? used[0] : undefined
      const isEnforced = enforcement !== 'never' && policies.some(({ isolates }) => isolates)
      const limitedBy = first && isEnforced ? policies.find(({ rules }) => rules.includes(first)) : undefined
      return { names: used.flatMap(namesOf), limitedBy }
    })
  }
}

function serverOf(endpoint: Endpoint): EndpointClass {
  const facts = { id: 0, endpoint, labels: {}, namespaceLabels: {}, ports: [], isNodeKnown: true }
  if (endpoint.kind !== 'pod') return { ...facts, kind: endpoint.kind, ...('ip' in endpoint && { ip: endpoint.ip }) }
  const { pod } = endpoint
  return { ...facts, kind: pod.hostNetwork ? 'node' : 'pod', labels: pod.meta.labels, ports: namedPorts(pod) }
}

/** Only a pattern for every name matches this one. Such a pattern leaves the choice of names to the DNS rules. */
const unrelatedName = 'unrelated.invalid'

/** Whether a toFQDNs rule singles out the name. */
export function allowsByName(policies: readonly CompiledPolicy[], name: string, { version }: CiliumSettings): boolean {
  return policies
    .flatMap(({ rules }) => rules)
    .flatMap(({ action, peers }) => (action === 'allow' && peers !== 'any' ? peers : []))
    .flatMap((match) => (match.kind === 'own' ? ciliumPeerOf(match) : []))
    .some(
      (peer) =>
        peer.kind === 'name' &&
        matchesFqdnSelector(peer.fqdn, name, version) &&
        !matchesFqdnSelector(peer.fqdn, unrelatedName, version),
    )
}

/** A connection to a name fails at its lookup, whichever rule allows the address. */
export function refusedLookup(
  { direction, peer: { endpoint } }: DirectionRules,
  { names, limitedBy }: ProxiedLookups,
  { version }: CiliumSettings,
): ExplainedDecision | undefined {
  const name = direction === 'egress' && endpoint.kind === 'address' ? endpoint.dnsName : undefined
  if (name === undefined || limitedBy === undefined) return undefined
  if (names.some((one) => matchesFqdnSelector(one, name, version))) return undefined
  const { object, origin } = limitedBy.source
  const sentence = `the DNS proxy refuses the lookup of ${name}, because no DNS rule of ${printRef(object)} matches it`
  return {
    decision: 'denied',
    because: [{ code: 'cilium.lookup-refused', sentence, object, origin }],
    deciding: new Set(),
    tiers: '[Cilium] DNS proxy refuses',
    changes: [`add a DNS rule with matchName: ${name}`],
  }
}
