/** Reads the access that policies allow or deny. It covers the kinds that Portolan writes, and is the same under every network plugin. */

import type { ObjectRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { sha256Hex } from '#base/hash'
import { memoize } from '#base/memoize'
import { parsePrefixOrIp } from '#base/prefix'
import { namespaceLabelKey } from '#network/cilium/identities/label'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { FqdnSelector } from '#objects/model/cilium-policy'
import {
  type CidrRule,
  type CiliumPolicy,
  type CiliumRuleEntry,
  icmpNumber,
  namespaceLabelPrefix,
} from '#objects/model/cilium-policy'
import type { Cluster } from '#objects/model/cluster'
import { type Meta, refOf } from '#objects/model/meta'
import { type NamePolicy, type NameRule, normalizeName } from '#objects/model/name-policy'
import type { NetworkPolicy, NetworkPolicyPeer, NetworkPolicyRule } from '#objects/model/network-policy'
import type { LabelSelector } from '#objects/model/selector'
import type { NamespacedPods, TierPeer, TierPolicy } from '#objects/model/tier-policy'
import {
  type Access,
  type AccessEnd,
  type AccessPort,
  accessPort,
  allPorts,
  directions,
  entityEnd,
  everyone,
  namespaceNameLabel,
  podsIn,
} from './access'

/** One peer of a rule, on one of its ports. A rule without peers or ports has its own path in their place. */
export type RuleAccess = Access & {
  readonly direction: Direction
  readonly policy: ObjectRef
  /** Portolan has not created its policy. */
  readonly isHandwritten: boolean
  readonly rulePath: string
  readonly peerPath: string
  readonly portPath: string
  /** The names that Cilium's DNS proxy passes on this port. */
  readonly lookups?: readonly string[] | undefined
}

export type EditablePolicy = NetworkPolicy | NamePolicy | CiliumPolicy

export function isOfPortolan({ labels }: Pick<Meta, 'labels'>): boolean {
  return labels['app.kubernetes.io/managed-by'] === 'portolan'
}

/** Returns one value for each subject, peer and port. Deny rules are left out. */
export function accessOf(policies: readonly EditablePolicy[]): readonly RuleAccess[] {
  return policies.flatMap((policy) => accessOfPolicy(policy))
}

export function editablePoliciesIn(cluster: Cluster, namespace: string): readonly EditablePolicy[] {
  return policiesByNamespace(cluster).get(namespace) ?? []
}

const policiesByNamespace = memoize(({ networkPolicies, namePolicies, ciliumPolicies }: Cluster) =>
  groupBy<EditablePolicy, string>(
    [...networkPolicies.values(), ...namePolicies.values(), ...ciliumPolicies.values()],
    ({ meta }) => meta.namespace,
  ),
)

/** Returns the pods that a policy selects, or undefined if it has several selectors. */
export function subjectOfPolicy(policy: EditablePolicy): AccessEnd | undefined {
  const { namespace } = policy.meta
  if (!('specs' in policy)) return podsIn(namespace, policy.podSelector)
  const [spec, other] = policy.specs
  const selector = spec?.path === 'spec' && other === undefined ? spec.endpointSelector?.selector : undefined
  return selector && endOfCiliumSelector(selector, namespace)
}

type Located<Value> = { readonly path: string; readonly value: Value }

type LocatedPort = Located<AccessPort> & Pick<RuleAccess, 'lookups'>

type AccessRule = {
  readonly path: string
  readonly direction: Direction
  readonly subject: AccessEnd
  readonly peers: readonly Located<AccessEnd>[]
  readonly ports: readonly LocatedPort[]
}

/** Returns the access that the deny rules of cluster-wide policies take away. */
export function deniedAccessOf(policies: readonly (TierPolicy | CiliumPolicy)[]): readonly RuleAccess[] {
  return policies.flatMap((policy) =>
    accessOfRules(policy.meta, 'specs' in policy ? ciliumRules(policy, 'deny') : tierRules(policy, 'deny')),
  )
}

/** Returns the access that the allow rules of a tier have, whatever precedes them. */
export function admittedAccessOf(policy: TierPolicy): readonly RuleAccess[] {
  return accessOfRules(policy.meta, tierRules(policy, 'allow'))
}

const accessOfPolicy = memoize((policy: EditablePolicy): readonly RuleAccess[] =>
  accessOfRules(policy.meta, 'specs' in policy ? ciliumRules(policy, 'allow') : standardRules(policy)),
)

function accessOfRules(meta: Meta, rules: readonly AccessRule[]): readonly RuleAccess[] {
  const ref = refOf(meta)
  return rules.flatMap(({ path, direction, subject, peers, ports }) =>
    peers.flatMap((peer) =>
      (ports.length === 0 ? [{ path, value: allPorts }] : ports).map((port: LocatedPort) => ({
        client: direction === 'egress' ? subject : peer.value,
        server: direction === 'egress' ? peer.value : subject,
        ports: [port.value],
        direction,
        policy: ref,
        isHandwritten: !isOfPortolan(meta),
        rulePath: path,
        peerPath: peer.path,
        portPath: port.path,
        lookups: port.lookups,
      })),
    ),
  )
}

function tierRules(policy: TierPolicy, wanted: 'allow' | 'deny'): readonly AccessRule[] {
  return directions.flatMap((direction) =>
    policy[direction]
      .filter(({ action }) => action === wanted)
      .map(({ path, peers, ports }) => ({
        path,
        direction,
        subject: endOfTierPods(policy.subject),
        peers: peers.flatMap((peer) => endsOfTierPeer(peer).map((value) => ({ path: peer.path, value }))),
        ports: locate(
          ports,
          (port): AccessPort =>
            port.kind === 'named'
              ? accessPort('TCP', port.name)
              : { kind: 'numbers', protocol: port.protocol, ...port.range },
        ),
      })),
  )
}

function endOfTierPods({ namespaceSelector, podSelector }: NamespacedPods): AccessEnd {
  return { kind: 'pods', namespaces: namespaceSelector, pods: podSelector }
}

function endsOfTierPeer(peer: TierPeer): readonly AccessEnd[] {
  if (peer.kind === 'networks') return peer.cidrs.map((cidr) => ({ kind: 'range', cidr, except: [] }))
  return [peer.kind === 'pods' ? endOfTierPods(peer) : otherEnd(peer)]
}

export function directionsOfPolicy({ policyTypes }: Pick<NetworkPolicy, 'policyTypes'>): readonly Direction[] {
  return directions.filter((direction) => policyTypes.includes(direction === 'ingress' ? 'Ingress' : 'Egress'))
}

function standardRules(policy: NetworkPolicy | NamePolicy): readonly AccessRule[] {
  const { namespace } = policy.meta
  const subject = podsIn(namespace, policy.podSelector)
  return directionsOfPolicy(policy).flatMap((direction) =>
    policy[direction].map((rule: NetworkPolicyRule & Partial<NameRule>) => {
      const peers = [
        ...locate(rule.peers, (peer) => endOfStandardPeer(peer, namespace)),
        ...locate(rule.names, ({ name }): AccessEnd => ({ kind: 'name', name })),
      ]
      return {
        path: rule.path,
        direction,
        subject,
        peers: peers.length === 0 ? [{ path: rule.path, value: everyone }] : peers,
        ports: locate(rule.ports, ({ protocol, port = 0, endPort }) => portOfRule(protocol, port, endPort)),
      }
    }),
  )
}

function locate<Field extends { readonly path: string }, Value>(
  fields: readonly Field[] | undefined,
  read: (field: Field) => Value,
): readonly Located<Value>[] {
  return (fields ?? []).map((field) => ({ path: field.path, value: read(field) }))
}

/** `namespace` is that of the policy. */
export function endOfStandardPeer(peer: NetworkPolicyPeer, namespace: string): AccessEnd {
  if (peer.kind === 'ipBlock') return { kind: 'range', cidr: peer.cidr, except: peer.except }
  const own = podsIn(namespace, peer.podSelector)
  return { ...own, namespaces: peer.namespaceSelector ?? own.namespaces }
}

/** The port 0 stands for every number. */
function portOfRule(protocol: string, port: number | string, endPort: number | undefined): AccessPort {
  if (typeof port === 'string' && !endPort) return accessPort(protocol, port)
  // A range that starts at a named port can start anywhere.
  if (typeof port === 'string' || port === 0) return { kind: 'numbers', protocol, from: 1, to: 65535 }
  return { kind: 'numbers', protocol, from: port, to: endPort || port }
}

function ciliumRules({ meta, specs }: CiliumPolicy, action: 'allow' | 'deny'): readonly AccessRule[] {
  const namespace = meta.namespace || '*'
  return specs.flatMap(({ endpointSelector, sections }) => {
    if (endpointSelector === undefined) return []
    const subject = endOfCiliumSelector(endpointSelector.selector, namespace)
    return directions.flatMap((direction) =>
      (sections[action === 'allow' ? direction : (`${direction}Deny` as const)] ?? []).map((entry) => ({
        path: entry.path,
        direction,
        subject,
        peers: ciliumPeers(entry, namespace),
        ports: ciliumPorts(entry),
      })),
    )
  })
}

function ciliumPeers(entry: CiliumRuleEntry, namespace: string): readonly Located<AccessEnd>[] {
  const { endpoints, cidrs, cidrSets, entities, fqdns, nodes = [], groups = [], services = [] } = entry
  const peers = [
    ...locate(endpoints, ({ selector }) => endOfCiliumSelector(selector, namespace)),
    ...locate(cidrs, ({ path, text }) => endOfCidrRule({ path, cidr: text, except: [] })),
    ...locate(cidrSets, endOfCidrRule),
    ...locate(entities, ({ text }) => entityEnd(text)),
    ...locate(fqdns, (selector): AccessEnd => ({ kind: 'name', name: nameOfSelector(selector) })),
    ...locate([...nodes, ...groups, ...services], otherEnd),
  ]
  // An empty rule allows nothing, and one with only ports allows every peer.
  const hasPorts = (entry.toPorts?.length ?? 0) + (entry.icmps?.length ?? 0) > 0
  return peers.length === 0 && hasPorts ? [{ path: entry.path, value: everyone }] : peers
}

function nameOfSelector({ matchName, matchPattern }: FqdnSelector): string {
  return normalizeName(matchName ?? matchPattern ?? '')
}

function ciliumPorts({ toPorts = [], icmps = [] }: CiliumRuleEntry): readonly LocatedPort[] {
  const ports = toPorts.flatMap((rule) => {
    const lookups = rule.rules?.dns?.map(nameOfSelector)
    if (rule.ports.length === 0) return [{ path: rule.path, value: allPorts, lookups }]
    // The DNS proxy has no listener for SCTP.
    const anyProtocol = lookups?.length ? ['TCP', 'UDP'] : ['TCP', 'UDP', 'SCTP']
    return rule.ports.flatMap(({ path, port = '', endPort, protocol }) => {
      const protocols = protocol && protocol !== 'ANY' ? [protocol] : anyProtocol
      return protocols.map((one) => ({
        path,
        value: portOfRule(one, /^\d*$/.test(port) ? Number(port) : port, endPort),
        lookups,
      }))
    })
  })
  const types = locate(
    icmps.flatMap(({ fields }) => fields),
    ({ family, type }) => accessPort(family === 'IPv6' ? 'ICMPv6' : 'ICMP', icmpNumber(family, type) ?? type),
  )
  return [...ports, ...types]
}

function endOfCidrRule(rule: CidrRule): AccessEnd {
  const cidr = parsePrefixOrIp(rule.cidr ?? '')
  if (cidr === undefined) return otherEnd(rule)
  return { kind: 'range', cidr, except: rule.except.flatMap(({ text }) => parsePrefixOrIp(text) ?? []) }
}

function otherEnd(field: object): AccessEnd {
  const text = JSON.stringify(field, (key, value) => (key === 'path' ? undefined : value))
  return { kind: 'other', digest: sha256Hex(text, 12).toLowerCase() }
}

/** Cilium has the labels of a pod and of its namespace in one selector. One that tests no namespace means the policy's own. */
export function endOfCiliumSelector(selector: LabelSelector, namespace: string): AccessEnd {
  const plain = withKeys(selector, (key) => key.replace(/^(?:k8s|any):/, ''))
  const keys = [...Object.keys(plain.matchLabels), ...plain.matchExpressions.map(({ key }) => key)]
  if (keys.some((key) => key.includes(':'))) return otherEnd(selector)
  const pods = withKeys(plain, (key) => (keyOfNamespace(key) === undefined ? key : undefined))
  if (!keys.some(keyOfNamespace)) return podsIn(namespace, pods)
  const { matchLabels, matchExpressions } = withKeys(plain, keyOfNamespace)
  const limiting = matchExpressions.filter(({ key, operator }) => key !== namespaceNameLabel || operator !== 'Exists')
  return { kind: 'pods', namespaces: { matchLabels, matchExpressions: limiting }, pods }
}

/** Returns the namespace's label for which a key of Cilium stands, if any. */
function keyOfNamespace(key: string): string | undefined {
  if (key === namespaceLabelKey) return namespaceNameLabel
  return key.startsWith(namespaceLabelPrefix) ? key.slice(namespaceLabelPrefix.length) : undefined
}

/** Renames the keys of a selector, and drops the requirements that get no name. */
export function withKeys(selector: LabelSelector, rename: (key: string) => string | undefined): LabelSelector {
  const labels = Object.entries(selector.matchLabels).flatMap(([old, value]) => {
    const key = rename(old)
    return key === undefined ? [] : [[key, value] as const]
  })
  const matchExpressions = selector.matchExpressions.flatMap((expression) => {
    const key = rename(expression.key)
    return key === undefined ? [] : { ...expression, key }
  })
  return { matchLabels: Object.fromEntries(labels), matchExpressions }
}
