/**
 * Evaluates the cluster-wide kinds that `--enforce` writes, from their manifests. It follows the API references, shares no code
 * with Portolan, and throws for any field or action that it does not know.
 */
import { BlockList } from 'node:net'

// biome-ignore lint/suspicious/noExplicitAny: manifests are read without a schema
type Manifest = any
type Labels = Readonly<Record<string, string>>

/** A pod has a namespace. Anything else has only an address. */
export type DenyEnd = { readonly namespace?: string; readonly labels?: Labels; readonly address?: string }
export type DenyPort = { readonly protocol: string; readonly port: number }

export type DenyingRule = {
  readonly hasClient: (end: DenyEnd) => boolean
  readonly hasServer: (end: DenyEnd) => boolean
  readonly hasPort: (port: DenyPort) => boolean
}

/** Cilium's kind also has the policy of `namespace *`, which has only allow rules. */
export function isDenyKind({ kind, spec }: Manifest): boolean {
  if (kind === 'CiliumClusterwideNetworkPolicy') return 'ingressDeny' in spec || 'egressDeny' in spec
  return kind === 'ClusterNetworkPolicy' || kind === 'AdminNetworkPolicy'
}

/** A connection that one of these rules matches is denied before any NetworkPolicy is evaluated. They affect no other. */
export function denyingRulesOf({ apiVersion, kind, spec }: Manifest): DenyingRule[] {
  if (kind === 'CiliumClusterwideNetworkPolicy') return ciliumRules(spec)
  demand(spec, ['priority', 'subject', 'ingress', 'egress', ...(kind === 'ClusterNetworkPolicy' ? ['tier'] : [])])
  if (kind === 'ClusterNetworkPolicy' && spec.tier !== 'Admin') throw new Error(`the tier is ${spec.tier}`)
  const portField = apiVersion.endsWith('v1alpha2') ? 'protocols' : 'ports'
  return (['ingress', 'egress'] as const).flatMap((direction) =>
    (spec[direction] ?? []).map((rule: Manifest) => {
      const peerField = direction === 'ingress' ? 'from' : 'to'
      demand(rule, ['action', peerField, portField])
      if (rule.action !== 'Deny') throw new Error(`a rule has the action ${rule.action}`)
      const peers = rule[peerField].map(standardPeer)
      return ruleBetween(direction, standardPeer(spec.subject), peers, rule[portField]?.map(standardPort))
    }),
  )
}

type Test<Value> = (value: Value) => boolean

function ruleBetween(
  direction: 'ingress' | 'egress',
  subject: Test<DenyEnd>,
  peers: readonly Test<DenyEnd>[],
  ports: readonly Test<DenyPort>[] | undefined,
): DenyingRule {
  const peer: Test<DenyEnd> = (end) => peers.some((matches) => matches(end))
  return {
    hasClient: direction === 'ingress' ? peer : subject,
    hasServer: direction === 'ingress' ? subject : peer,
    hasPort: (port) => ports?.some((matches) => matches(port)) ?? true,
  }
}

function demand(object: object, known: readonly string[]): void {
  const other = Object.keys(object).find((key) => !known.includes(key))
  if (other !== undefined) throw new Error(`unknown field ${other} in ${JSON.stringify(object)}`)
}

function standardPeer(peer: Manifest): Test<DenyEnd> {
  demand(peer, ['namespaces', 'pods', 'networks'])
  if (peer.networks) return inNetworks(peer.networks)
  const { namespaceSelector = peer.namespaces, podSelector = {} } = peer.pods ?? {}
  return ({ namespace, labels = {} }) =>
    namespace !== undefined &&
    selects(namespaceSelector, { 'kubernetes.io/metadata.name': namespace }) &&
    selects(podSelector, labels)
}

export function inNetworks(cidrs: readonly string[]): Test<DenyEnd> {
  const familyOf = (text: string) => (text.includes(':') ? 'ipv6' : 'ipv4')
  // In one list, an IPv6 range can also match IPv4 addresses.
  const lists = { ipv4: new BlockList(), ipv6: new BlockList() }
  for (const cidr of cidrs) {
    const [address = '', length] = cidr.split('/')
    lists[familyOf(address)].addSubnet(address, Number(length), familyOf(address))
  }
  return ({ address }) => address !== undefined && lists[familyOf(address)].check(address, familyOf(address))
}

function standardPort(entry: Manifest): Test<DenyPort> {
  const [[field, value]] = Object.entries<Manifest>(entry)
  if (field === 'portNumber') return inRange(value.protocol, value.port, value.port)
  if (field === 'portRange') return inRange(value.protocol, value.start, value.end)
  const { number, range = { start: number, end: number } } = value.destinationPort
  return inRange(field.toUpperCase(), range.start, range.end)
}

function inRange(wanted: string, from: number, to: number): Test<DenyPort> {
  return ({ protocol, port }) => protocol === wanted && from <= port && port <= to
}

function ciliumRules(spec: Manifest): DenyingRule[] {
  demand(spec, ['endpointSelector', 'enableDefaultDeny', 'ingressDeny', 'egressDeny'])
  if (spec.enableDefaultDeny?.ingress !== false || spec.enableDefaultDeny.egress !== false)
    throw new Error('the policy starts a default deny')
  return (['ingress', 'egress'] as const).flatMap((direction) =>
    (spec[`${direction}Deny`] ?? []).map((rule: Manifest) => {
      const side = direction === 'ingress' ? 'from' : 'to'
      demand(rule, [`${side}Endpoints`, `${side}CIDR`, 'toPorts'])
      const inCidrs = inNetworks(rule[`${side}CIDR`] ?? [])
      const peers = [
        ...(rule[`${side}Endpoints`] ?? []).map(ciliumSelector),
        (end: DenyEnd) => end.namespace === undefined && inCidrs(end),
      ]
      const ports = rule.toPorts
        ?.flatMap(({ ports }: Manifest) => ports)
        .map(({ protocol, port, endPort }: Manifest) =>
          inRange(protocol, Number(port), port === '0' ? 65535 : (endPort ?? Number(port))),
        )
      return ruleBetween(direction, ciliumSelector(spec.endpointSelector), peers, ports)
    }),
  )
}

/** Every identity is tested, also one without a namespace. */
function ciliumSelector(selector: Manifest): Test<DenyEnd> {
  return ({ namespace, labels }) =>
    selects(selector, { ...labels, ...(namespace && { 'k8s:io.kubernetes.pod.namespace': namespace }) })
}

function selects({ matchLabels = {}, matchExpressions = [] }: Manifest, labels: Labels): boolean {
  return (
    Object.entries(matchLabels).every(([key, value]) => labels[key] === value) &&
    matchExpressions.every(({ key, operator, values }: Manifest) => {
      if (operator === 'Exists' || operator === 'DoesNotExist') return key in labels === (operator === 'Exists')
      return values.includes(labels[key]) === (operator === 'In')
    })
  )
}
