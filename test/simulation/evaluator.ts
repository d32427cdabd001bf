/**
 * Evaluates NetworkPolicy, and the forms of Calico's, Cilium's, GKE's and EKS's policies that Portolan writes.
 * It imports nothing from the product, and throws on a field that it does not know.
 */
import { denyingRulesOf, isDenyKind } from '../policy/deny-evaluator'
import { isInside, selects } from '../support/plain-network-policy'
import { apiService, type Connection, type End, type Labels, type Platform, serviceAddressOf } from './world'

export type Policy = {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: { readonly namespace: string; readonly name: string; readonly labels?: Labels }
  readonly spec: Record<string, unknown>
}
export type Allows = (connection: Connection) => boolean

type Direction = 'ingress' | 'egress'
type Port = { readonly port?: number | string; readonly endPort?: number; readonly protocol?: string }
/** A rule without ports has every port. */
type Rule = { readonly hasPeer: (peer: End) => boolean; readonly ports: readonly Port[]; readonly isDenial?: boolean }
/** One direction of one policy. */
type Filter = {
  readonly hasSubject: (pod: End) => boolean
  readonly isolates: boolean
  readonly rules: readonly Rule[]
}

export function evaluatorOf(platform: Platform, all: readonly Policy[]): Allows {
  const policies = all.filter((policy) => !isDenyKind(policy))
  const denials = all.filter(isDenyKind).flatMap(denyingRulesOf)
  const asSeen = (end: End) => (platform === 'cilium' && end.kind === 'node' ? {} : end)
  const isDenied = (connection: Connection): boolean =>
    denials.some(
      ({ hasClient, hasServer, hasPort }) =>
        hasPort(connection) && hasClient(asSeen(connection.client)) && hasServer(asSeen(connection.server)),
    )
  // Azure's Network Policy Manager skips a policy with an IPv6 block.
  const enforced = policies.filter(({ spec }) => platform !== 'aks' || !/"cidr":"[^"]*:/.test(JSON.stringify(spec)))
  const [leaves, enters] = (['egress', 'ingress'] as const).map((direction) =>
    directionOf(
      enforced.map((policy) => {
        if (policy.kind === 'GlobalNetworkPolicy') return calicoFilter(policy.spec, direction)
        return policy.kind.startsWith('Cilium')
          ? ciliumFilter(policy, direction)
          : kubernetesFilter(policy, direction, platform)
      }),
    ),
  )
  return (connection) => {
    const { client, server, isThroughService } = connection
    if (isThroughService && platform.startsWith('eks') && server.kind === 'api-server')
      return leaves(client, { ...server, address: apiService.address }, { ...connection, port: apiService.port })
    const seen = isThroughService && platform.startsWith('eks') ? beforeDnat(server) : server
    return leaves(client, seen, connection) && enters(server, client, connection) && !isDenied(connection)
  }
}

/** The Service in place of its pod. AWS matches a ClusterIP by the Service's selector. */
function beforeDnat(server: End): End {
  return { ...server, address: serviceAddressOf(server.workload), labels: server.workload.selector }
}

function directionOf(filters: readonly Filter[]): (subject: End, peer: End, connection: Connection) => boolean {
  const stateOf = cached((subject) => {
    const selecting = filters.filter(({ hasSubject }) => subject.kind === 'pod' && hasSubject(subject))
    const rules = selecting.flatMap((filter) => filter.rules)
    return {
      isIsolated: selecting.some(({ isolates }) => isolates),
      rulesFor: cached((peer) => rules.filter(({ hasPeer }) => hasPeer(peer))),
    }
  })
  return (subject, peer, connection) => {
    const { isIsolated, rulesFor } = stateOf(subject)
    const matching = rulesFor(peer).filter(
      ({ ports }) => ports.length === 0 || ports.some((port) => hasPort(port, connection)),
    )
    return matching.length === 0 ? !isIsolated : !matching.some(({ isDenial }) => isDenial)
  }
}

function cached<Value>(compute: (end: End) => Value): (end: End) => Value {
  const known = new Map<End, Value>()
  return (end) => known.get(end) ?? known.set(end, compute(end)).get(end)
}

function hasPort({ port, endPort, protocol = 'TCP' }: Port, connection: Connection): boolean {
  if (protocol !== 'ANY' && protocol !== connection.protocol) return false
  if (port === undefined || port === '0') return true
  if (port === 'main') return connection.server.workload?.port === connection.port
  return Number(port) <= connection.port && connection.port <= (endPort ?? Number(port))
}

function rejectUnknown(fields: object): void {
  if (Object.keys(fields).length > 0) throw new Error(`the evaluator does not know ${JSON.stringify(fields)}`)
}

function isInBlock({ cidr, except = [] }, { address }: End): boolean {
  return isInside(address, cidr) && !except.some((excepted) => isInside(address, excepted))
}

/** Whether a name, whose first label can be `*`, is that of an outside server. */
export function hasName(pattern: string, { kind, name }: End, platform: Platform): boolean {
  if (kind !== 'outside' || name === undefined) return false
  if (!pattern.startsWith('*.')) return pattern === name
  return platform === 'eks-auto' ? name.endsWith(pattern.slice(1)) : name.replace(/^[^.]+/, '*') === pattern
}

/** Under Cilium, an address range matches neither pods nor nodes. */
export const isOutsideCluster = ({ kind }: End): boolean => kind === 'outside' || kind === 'api-server'

/** On EKS, a peer that selects a pod on the host network matches its node. */
const hostPodsOfEks = ['aws-node', 'kube-proxy'].map((name) => ({
  namespace: 'kube-system',
  namespaceLabels: { 'kubernetes.io/metadata.name': 'kube-system' },
  labels: { 'k8s-app': name },
}))

function kubernetesFilter({ kind, metadata, spec }, direction: Direction, platform: Platform): Filter {
  const defaultTypes = kind === 'FQDNNetworkPolicy' ? ['Egress'] : ['Ingress', spec.egress?.length && 'Egress']
  const isolates = (spec.policyTypes ?? defaultTypes).includes(direction === 'ingress' ? 'Ingress' : 'Egress')
  const isCilium = platform === 'cilium' || platform === 'gke'
  const matcherOf = ({ ipBlock, namespaceSelector, podSelector = {}, domainNames, name, pattern, ...unknown }) => {
    rejectUnknown(unknown)
    return (end: End): boolean => {
      if (ipBlock) return (!isCilium || isOutsideCluster(end)) && isInBlock(ipBlock, end)
      if (domainNames || name || pattern)
        return (domainNames ?? [name ?? pattern]).some((one) => hasName(one, end, platform))
      const isSelected = ({ namespace, namespaceLabels, labels }): boolean =>
        selects(podSelector, labels) &&
        (namespaceSelector ? selects(namespaceSelector, namespaceLabels) : namespace === metadata.namespace)
      if (end.kind === 'node' && platform === 'eks') return hostPodsOfEks.some(isSelected)
      return end.kind === 'pod' && isSelected(end)
    }
  }
  const ruleOf = ({ from, to, matches, ports = [], ...unknown }): Rule => {
    rejectUnknown(unknown)
    const peers = (from ?? to ?? matches ?? []).map(matcherOf)
    return { ports, hasPeer: (end) => peers.length === 0 || peers.some((has) => has(end)) }
  }
  return {
    hasSubject: (pod) => pod.namespace === metadata.namespace && selects(spec.podSelector, pod.labels),
    isolates,
    rules: isolates ? (spec[direction] ?? []).map(ruleOf) : [],
  }
}

/** Without an order, a tier and a deny rule, the policy adds to the NetworkPolicies of a pod. */
function calicoFilter(
  { namespaceSelector, types, ingress = [], egress = [], ...unknown },
  direction: Direction,
): Filter {
  rejectUnknown(unknown)
  const isolates = types.includes(direction === 'ingress' ? 'Ingress' : 'Egress')
  if (ingress.length > 0) rejectUnknown({ ingress })
  return {
    hasSubject: calicoPods({ namespaceSelector }),
    isolates,
    rules: isolates && direction === 'egress' ? egress.map(calicoRule) : [],
  }
}

function calicoRule({ action, protocol, destination: { ports, nets, ...pods }, ...unknown }): Rule {
  rejectUnknown(action === 'Allow' ? unknown : { action })
  return {
    ports: ports.map((port) => ({ port, protocol })),
    hasPeer: nets ? (end) => nets.some((cidr) => isInside(end.address, cidr)) : calicoPods(pods),
  }
}

function calicoPods({ namespaceSelector, selector = '', ...unknown }): (end: End) => boolean {
  rejectUnknown(unknown)
  const [ofNamespace, ofPod] = [namespaceSelector, selector].map(parseCalicoSelector)
  return ({ kind, namespace, namespaceLabels, labels }) =>
    kind === 'pod' &&
    selects(ofNamespace, { ...namespaceLabels, 'projectcalico.org/name': namespace }) &&
    selects(ofPod, labels)
}

function parseCalicoSelector(text: string): object {
  const expressionOf = (term: string): object => {
    const [, present] = /^has\((\S+)\)$/.exec(term) ?? []
    if (present) return { key: present, operator: 'Exists' }
    const [, key, operator, values] = /^(\S+) (==|in|not in) (.+)$/.exec(term) ?? []
    if (key === undefined) rejectUnknown({ term })
    const quoted = [...values.matchAll(/'([^']*)'/g)].map(([, value]) => value)
    return { key, operator: operator === 'not in' ? 'NotIn' : 'In', values: quoted }
  }
  return { matchExpressions: text.split(' && ').filter(Boolean).map(expressionOf) }
}

const namespaceKey = 'io.kubernetes.pod.namespace'
const namespacePrefix = 'io.cilium.k8s.namespace.labels.'
const entities: Record<string, readonly End['kind'][]> = {
  all: ['pod', 'node', 'api-server', 'outside'],
  cluster: ['pod', 'node', 'api-server'],
  world: ['outside', 'api-server'],
  host: [],
  'remote-node': ['node'],
  'kube-apiserver': ['api-server'],
}

function ciliumFilter({ metadata, spec }, direction: Direction): Filter {
  const rules = [
    ...(spec[direction] ?? []).map((rule) => ciliumRule(rule, metadata.namespace)),
    ...(spec[`${direction}Deny`] ?? []).map((rule) => ({ ...ciliumRule(rule, metadata.namespace), isDenial: true })),
  ]
  return {
    hasSubject: ciliumSelector(spec.endpointSelector, metadata.namespace),
    isolates: rules.length > 0 && spec.enableDefaultDeny?.[direction] !== false,
    rules,
  }
}

function ciliumRule({ toPorts = [], ...fields }, namespace: string): Rule {
  const matchers: Record<string, (value) => Rule['hasPeer']> = {
    endpoints: (selector) => ciliumSelector(selector, namespace),
    entities: (entity) => (end) => entities[entity].includes(end.kind),
    cidr: (cidr) => matchers.cidrset({ cidr }),
    cidrset: (block) => (end) => isOutsideCluster(end) && isInBlock(block, end),
    fqdns: (name) => (end) => hasName(name.matchName ?? name.matchPattern, end, 'cilium'),
  }
  const peers = Object.entries(fields).flatMap(([field, values]) =>
    values.map(matchers[field.replace(/^(?:from|to)/, '').toLowerCase()] ?? rejectUnknown({ [field]: values })),
  )
  const ports = toPorts.flatMap((entry) => entry.ports.map((port) => ({ protocol: 'ANY', ...port })))
  const hasOnlyPorts = Object.keys(fields).length === 0 && ports.length > 0
  return { ports, hasPeer: (end) => hasOnlyPorts || peers.some((has) => has(end)) }
}

/** A selector is limited to the policy's namespace, unless that has none or the selector has a requirement for namespaces. */
function ciliumSelector(prefixed: object, namespace: string): (end: End) => boolean {
  const text = JSON.stringify(prefixed).replaceAll(/"(?:k8s|any):/g, '"')
  const selector = JSON.parse(text)
  const namesNamespace = !namespace || text.includes(namespaceKey) || text.includes(namespacePrefix)
  return (end) =>
    end.kind === 'pod' && (namesNamespace || end.namespace === namespace) && selects(selector, identityOf(end))
}

function identityOf({ labels, namespace, namespaceLabels }: End): Labels {
  const identity = { ...labels, [namespaceKey]: namespace }
  for (const [key, value] of Object.entries(namespaceLabels)) identity[namespacePrefix + key] = value
  return identity
}
