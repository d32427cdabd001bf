/**
 * Renders NetworkPolicies, Cilium's cluster-wide default deny, and the Deny rules of ClusterNetworkPolicy's Admin tier, as one node's nftables table.
 * It follows the API references, and shares no code with Portolan.
 */
import type { Json } from '../control-plane'
import { expandCiliumPolicy } from './expand-cilium-policy'

/** As the API server returns them, with its defaults. */
export type EnforcedObjects = Readonly<
  Record<'namespaces' | 'pods' | 'policies' | 'clusterPolicies' | 'ciliumPolicies', readonly Json[]>
>

/** `reject` answers with an ICMP error. */
export type Denial = 'drop' | 'reject'

const directions = [
  { type: 'Egress', rules: 'egress', peers: 'to', own: 'saddr', other: 'daddr' },
  { type: 'Ingress', rules: 'ingress', peers: 'from', own: 'daddr', other: 'saddr' },
] as const
type Direction = (typeof directions)[number]
type Family = 'ip' | 'ip6'

/**
 * The result replaces the table in one transaction. The hooks see a packet after kube-proxy's DNAT and before its SNAT.
 * The node's own packets pass no hook, so it reaches all of its pods.
 */
export function renderRuleset(
  all: EnforcedObjects,
  node: string,
  denial: Denial,
  exemptMatches: readonly string[] = [],
): string {
  const expanded = all.ciliumPolicies.flatMap((policy) => expandCiliumPolicy(policy, all.namespaces, selects))
  const objects = { ...all, policies: [...all.policies, ...expanded], pods: all.pods.filter(hasOwnNetwork) }
  const localPods = objects.pods.filter(({ spec }) => spec.nodeName === node)
  const exempt = [
    'ct state established,related accept',
    'icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept',
    ...exemptMatches.map((match) => `${match} accept`),
  ]
  const chain = (name: string, lines: readonly string[]): string => `chain ${name} {\n${lines.join('\n')}\n}`
  const hook = (name: string, ...jumps: readonly string[]): string =>
    chain(`on_${name}`, [`type filter hook ${name} priority 10`, ...exempt, ...jumps.map((to) => `jump ${to}`)])
  return [
    'table inet network_policy',
    'delete table inet network_policy',
    'table inet network_policy {',
    ...directions.map((direction) =>
      chain(
        `check_${direction.rules}`,
        localPods.flatMap((pod) => [
          ...denialsOfPod(objects, pod, direction, denial),
          ...rulesOfPod(objects, pod, direction, denial),
        ]),
      ),
    ),
    hook('forward', 'check_egress', 'check_ingress'),
    hook('input', 'check_egress'),
    '}\n',
  ].join('\n')
}

function hasOwnNetwork({ spec, status }: Json): boolean {
  return status.podIPs !== undefined && !spec.hostNetwork && !['Succeeded', 'Failed'].includes(status.phase)
}

function denialsOfPod(objects: EnforcedObjects, pod: Json, direction: Direction, denial: Denial): string[] {
  const asPeer = ({ namespaces, pods, networks }: Json): Json[] =>
    networks?.map((cidr: string) => ({ ipBlock: { cidr } })) ?? [pods ?? { namespaceSelector: namespaces }]
  return pod.status.podIPs.flatMap(({ ip }: Json) => {
    const family = familyOf(ip)
    const match = (peers: readonly Json[], field: string): string[] =>
      peers.flatMap(asPeer).flatMap((peer) => matchPeer(objects, peer, '', family, field))
    const own = `${family} ${direction.own} ${ip}`
    return objects.clusterPolicies
      .filter(({ spec }) => match([spec.subject], direction.own).includes(own))
      .flatMap(({ spec }) => (spec[direction.rules] ?? []).map((rule: Json) => ({ ...rule, tier: spec.tier })))
      .flatMap((rule) => {
        if (rule.tier !== 'Admin' || rule.action !== 'Deny') throw new Error(`unsupported: ${JSON.stringify(rule)}`)
        const ports = anyIfEmpty(rule.protocols, (entry) =>
          Object.entries<Json>(entry).map(([header, { destinationPort }]) => {
            const { number, range } = destinationPort
            return `${header} dport ${number ?? `${range.start}-${range.end}`}`
          }),
        )
        return match(rule[direction.peers], direction.other).flatMap((peer) =>
          ports.map((port) => `${own} ${peer} ${port} ${denial}`),
        )
      })
  })
}

function rulesOfPod(objects: EnforcedObjects, pod: Json, direction: Direction, denial: Denial): string[] {
  const { namespace, labels } = pod.metadata
  const policies = objects.policies.filter(
    ({ metadata, spec }) =>
      metadata.namespace === namespace &&
      spec.policyTypes.includes(direction.type) &&
      selects(spec.podSelector, labels),
  )
  if (policies.length === 0) return []
  const rules = policies.flatMap(({ spec }) => spec[direction.rules] ?? [])
  const servers = direction.type === 'Ingress' ? [pod] : objects.pods
  return pod.status.podIPs.flatMap(({ ip }: Json) => {
    const family = familyOf(ip)
    const allowed = rules.flatMap((rule) => {
      const peers = anyIfEmpty(rule[direction.peers], (peer) =>
        matchPeer(objects, peer, namespace, family, direction.other),
      )
      const ports = anyIfEmpty(rule.ports, (port) => matchPort(port, servers, family))
      return peers.flatMap((peer) => ports.map((port) => `${peer} ${port} return`))
    })
    return [...new Set(allowed), denial].map((rest) => `${family} ${direction.own} ${ip} ${rest}`)
  })
}

/** A rule without peers matches every address, and one without ports matches every packet. */
function anyIfEmpty(list: readonly Json[] | undefined, match: (element: Json) => string[]): string[] {
  return list === undefined || list.length === 0 ? [''] : list.flatMap(match)
}

function matchPeer(objects: EnforcedObjects, peer: Json, home: string, family: Family, field: string): string[] {
  const { ipBlock, namespaceSelector, podSelector = {} } = peer
  if (ipBlock !== undefined) {
    if (familyOf(ipBlock.cidr) !== family) return []
    const exceptions = (ipBlock.except ?? []).map((cidr: string) => ` ${family} ${field} != ${cidr}`)
    return [`${family} ${field} ${ipBlock.cidr}${exceptions.join('')}`]
  }
  const namespaces = objects.namespaces
    .filter(({ metadata }) =>
      namespaceSelector ? selects(namespaceSelector, metadata.labels) : metadata.name === home,
    )
    .map(({ metadata }) => metadata.name)
  return objects.pods
    .filter(({ metadata }) => namespaces.includes(metadata.namespace) && selects(podSelector, metadata.labels))
    .flatMap((pod) => addressesOf(pod, family))
    .map((ip) => `${family} ${field} ${ip}`)
}

/** A named port has its own number in each server. */
function matchPort({ protocol, port, endPort }: Json, servers: readonly Json[], family: Family): string[] {
  const header = protocol.toLowerCase()
  if (port === undefined) return [`meta l4proto ${header}`]
  if (typeof port === 'number') return [`${header} dport ${endPort > port ? `${port}-${endPort}` : port}`]
  return servers.flatMap((server) =>
    server.spec.containers
      .flatMap(({ ports = [] }: Json) => ports)
      .filter((declared: Json) => declared.name === port && declared.protocol === protocol)
      .flatMap(({ containerPort }: Json) =>
        addressesOf(server, family).map((ip) => `${family} daddr ${ip} ${header} dport ${containerPort}`),
      ),
  )
}

function selects({ matchLabels = {}, matchExpressions = [] }: Json, labels: Json = {}): boolean {
  return (
    Object.entries(matchLabels).every(([key, value]) => labels[key] === value) &&
    matchExpressions.every(({ key, operator, values }: Json) => {
      const isMatch = values === undefined ? Object.hasOwn(labels, key) : values.includes(labels[key])
      return isMatch === ['In', 'Exists'].includes(operator)
    })
  )
}

function addressesOf({ status }: Json, family: Family): string[] {
  return status.podIPs.map(({ ip }: Json) => ip).filter((ip: string) => familyOf(ip) === family)
}

function familyOf(address: string): Family {
  return address.includes(':') ? 'ip6' : 'ip'
}
