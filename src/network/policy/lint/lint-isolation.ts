/** Finds directions that a NetworkPolicy isolates by accident, and rules that have no effect. */
import type { Finding } from '#base/finding'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { Cluster } from '#objects/model/cluster'
import { locationOf } from '#objects/model/meta'
import type {
  NetworkPolicy,
  NetworkPolicyPeer,
  NetworkPolicyPort,
  NetworkPolicyRule,
} from '#objects/model/network-policy'
import { dnsLabel, dnsNames } from '../cluster-dns-access'
import { lintFinding } from '../findings'
import { directionWording } from './lint-context'

const directions = ['ingress', 'egress'] as const

export function lintIsolation({ networkPolicies, ciliumPolicies }: Cluster): readonly Finding[] {
  const unplaced = [...networkPolicies.values(), ...ciliumPolicies.values()].filter(({ meta }) =>
    meta.assumed.includes('metadata.namespace'),
  )
  return [
    ...[...networkPolicies.values()].flatMap((policy) => [
      ...lintTypes(policy),
      ...directions.flatMap((direction) => lintDirection(policy, direction)),
      ...lintProtocols(policy),
    ]),
    ...unplaced.map(({ meta }) =>
      lintFinding('policy.no-namespace', sourceOf({ meta }), {
        message: 'the policy has no namespace; namespace default is assumed',
        path: 'metadata.namespace',
        hint: 'add metadata.namespace',
      }),
    ),
  ]
}

function sourceOf({ meta }: Pick<NetworkPolicy, 'meta'>): Parameters<typeof lintFinding>[1] {
  return locationOf(meta)
}

function lintTypes(policy: NetworkPolicy): readonly Finding[] {
  if (policy.hasPolicyTypes) return []
  const types = policy.policyTypes.join(', ')
  const message = `policyTypes is missing; the API server makes it [${types}], as there ${policy.egress.length > 0 ? 'are' : 'are no'} egress rules`
  return [
    lintFinding('policy.no-policy-types', sourceOf(policy), {
      message,
      path: 'spec.policyTypes',
      hint: `write policyTypes: [${types}] to make that explicit`,
    }),
  ]
}

function lintDirection(policy: NetworkPolicy, direction: Direction): readonly Finding[] {
  const { policyTypes, hasPolicyTypes } = policy
  const { type, nothing } = directionWording[direction]
  const other = direction === 'ingress' ? 'egress' : 'ingress'
  const isNamed = policyTypes.includes(type)
  const hasRules = policy[direction].length > 0
  if (hasRules && !isNamed) {
    return [
      lintFinding('policy.rules-without-type', sourceOf(policy), {
        message: `policyTypes does not name ${type}, so the ${direction} rules have no effect`,
        path: `spec.${direction}`,
        hint: `add ${type} to policyTypes, which denies what no rule allows, or delete the rules`,
      }),
    ]
  }
  if (!isNamed || hasRules || isDefaultDeny(policy, other)) return []
  // A generated policy denies a direction without recorded flows on purpose.
  if (policy.meta.labels['app.kubernetes.io/managed-by'] === 'portolan') return []
  const cause = hasPolicyTypes ? `policyTypes names ${type}` : `policyTypes is missing, which implies ${type}`
  return [
    lintFinding('policy.isolates-by-accident', sourceOf(policy), {
      message: `${cause}, and there is no ${direction} rule: the selected pods default to deny for ${direction}, so ${nothing}`,
      path: hasPolicyTypes ? 'spec.policyTypes' : 'spec',
      hint: `write policyTypes: [${directionWording[other].type}] if ${direction} should stay open`,
    }),
  ]
}

/** Whether a policy closes this direction too. A default deny usually keeps DNS, so that rule shows no other purpose. */
function isDefaultDeny(policy: NetworkPolicy, direction: Direction): boolean {
  if (policy[direction].length === 0) return true
  const namesBothTypes = policy.hasPolicyTypes && policy.policyTypes.includes('Egress')
  return direction === 'egress' && namesBothTypes && policy.egress.every(allowsOnlyDns)
}

/** DNS servers without privileges, as on OpenShift, listen on 5353. */
const dnsPorts: ReadonlySet<NetworkPolicyPort['port']> = new Set([53, 5353, 'dns', 'dns-tcp'])

function allowsOnlyDns({ peers, ports }: NetworkPolicyRule): boolean {
  if (ports.length === 0) return peers.length > 0 && peers.every(selectsClusterDns)
  return ports.every(({ port, endPort }) => dnsPorts.has(port) && (endPort ?? port) === port)
}

function selectsClusterDns(peer: NetworkPolicyPeer): boolean {
  return peer.kind === 'selectors' && dnsNames.includes(peer.podSelector?.matchLabels[dnsLabel] ?? '')
}

function lintProtocols(policy: NetworkPolicy): readonly Finding[] {
  const rules = [...policy.ingress, ...policy.egress]
  const bare = rules.flatMap(({ ports }) => ports.filter(({ assumesProtocol }) => assumesProtocol === true))
  return bare.map((port) =>
    lintFinding('policy.no-protocol', sourceOf(policy), {
      message: `the port ${describePort(port)} has no protocol, so it matches only TCP`,
      path: port.path,
      hint: 'write protocol: TCP to make that explicit',
    }),
  )
}

function describePort({ port, endPort }: NetworkPolicyPort): string {
  return port === undefined ? 'entry' : endPort === undefined ? String(port) : `range ${port}-${endPort}`
}
