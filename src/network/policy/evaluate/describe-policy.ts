/** Describes endpoints, selectors, peers and ports for messages. */

import { printIp } from '#base/ip'
import { printPortRange } from '#base/port-range'
import { printPrefix } from '#base/prefix'
import { joinWithLimit } from '#base/text'
import type {
  CompiledPolicy,
  NamespaceMatch,
  PeerMatch,
  PodsMatch,
  PolicyRule,
  PortMatch,
} from '#network/policy/rules/policy-rule'
import type { Labels } from '#objects/model/meta'
import { describePod } from '#objects/model/pod'
import { type LabelSelector, matchesAllExpressions, type SelectorExpression } from '#objects/model/selector'
import type { Endpoint } from './endpoint'
import { hasPorts } from './port-match'
import type { ProtocolAndPort } from './semantics'

export function describeEndpoint(endpoint: Endpoint): string {
  switch (endpoint.kind) {
    case 'pod':
      return `${endpoint.pod.hostNetwork ? 'host-networked ' : ''}${describePod(endpoint.pod)}`
    case 'node':
      return `node ${endpoint.node.meta.name}`
    case 'address':
      if (endpoint.isAssumed && endpoint.dnsName !== undefined) return endpoint.dnsName
      return endpoint.service === undefined
        ? `address ${printIp(endpoint.ip)}`
        : `address ${printIp(endpoint.ip)} of Service ${endpoint.service.namespace}/${endpoint.service.name}`
    case 'entity':
      return endpoint.name
    default:
      return endpoint satisfies never
  }
}

/** Returns text such as `NetworkPolicy shop/allow-web`. */
export function describePolicy({ source: { object } }: CompiledPolicy): string {
  const name = object.namespace === undefined ? object.name : `${object.namespace}/${object.name}`
  return `${object.kind} ${name}`
}

/** Returns text such as `spec.ingress[0] ("allow-dns")`. */
export function describeRule({ path, name }: PolicyRule): string {
  return name === undefined ? path : `${path} ("${name}")`
}

/** Returns text such as `TCP 80` or `ICMP type 8`. */
export function describeProtocolAndPort({ protocol, port, isStretch }: ProtocolAndPort): string {
  if (isStretch === true) return 'these ports'
  if (protocol === 'ICMP' || protocol === 'ICMPv6') return `${protocol} type ${port}`
  return hasPorts(protocol) ? `${protocol} ${port}` : protocol
}

export function describeSelector({ matchLabels, matchExpressions }: LabelSelector): string {
  const labels = Object.entries(matchLabels).map(([key, value]) => `${key}=${value}`)
  return joinWithLimit([...labels, ...matchExpressions.map(describeExpression)])
}

function describeExpression({ key, operator, values }: SelectorExpression): string {
  switch (operator) {
    case 'In':
      return `${key} in (${values.join(', ')})`
    case 'NotIn':
      return `${key} not in (${values.join(', ')})`
    case 'Exists':
      return `${key} present`
    case 'DoesNotExist':
      return `${key} absent`
    case 'Gt':
      return `${key} > ${values[0]}`
    case 'Lt':
      return `${key} < ${values[0]}`
    default:
      return operator satisfies never
  }
}

export function selectsAll({ matchLabels, matchExpressions }: LabelSelector): boolean {
  return Object.keys(matchLabels).length === 0 && matchExpressions.length === 0
}

export function describePods({ namespaces, pods }: PodsMatch): string {
  const which = selectsAll(pods) ? 'every pod' : `pods with ${describeSelector(pods)}`
  return `${which} ${describeNamespaces(namespaces)}`
}

function describeNamespaces(namespaces: NamespaceMatch): string {
  if ('name' in namespaces) return `in namespace ${namespaces.name}`
  const { selector } = namespaces
  return selectsAll(selector) ? 'in every namespace' : `in namespaces with ${describeSelector(selector)}`
}

export function describePeer(peer: PeerMatch): string {
  switch (peer.kind) {
    case 'pods':
      return describePods(peer)
    case 'nodes':
      return selectsAll(peer.selector) ? 'every node' : `nodes with ${describeSelector(peer.selector)}`
    case 'addresses': {
      const but = peer.except.length === 0 ? '' : ` but ${joinWithLimit(peer.except.map(printPrefix))}`
      return `${printPrefix(peer.cidr)}${but}`
    }
    case 'names':
      return `the addresses of ${joinWithLimit(peer.names)}`
    case 'own':
      return peer.title ?? peer.text
    case 'everybody':
    case 'nobody':
    case 'unknown':
      return `${peer.kind === 'unknown' ? 'an unknown peer' : peer.kind} (${peer.why})`
    default:
      return peer satisfies never
  }
}

/** Returns text such as `TCP 80, UDP 53`. */
export function describePorts(ports: 'any' | readonly PortMatch[]): string {
  if (ports === 'any') return 'every port and protocol'
  return ports.length === 0 ? 'no port' : joinWithLimit(ports.map(describePort))
}

function describePort(match: PortMatch): string {
  const protocol = match.protocol ?? 'any protocol,'
  if (match.kind === 'named')
    return `${protocol} port "${match.name}"${match.endPort === undefined ? '' : ` to ${match.endPort}`}`
  const { from, to } = match.range
  return from <= 1 && to === 65535
    ? `every ${match.protocol ?? ''} port`.replace('  ', ' ')
    : `${protocol} ${printPortRange(match.range, '-')}`
}

/** Explains which requirement of the selector the labels fail. Undefined if they match. */
export function explainMismatch({ matchLabels, matchExpressions }: LabelSelector, labels: Labels): string | undefined {
  const describe = (key: string): string =>
    Object.hasOwn(labels, key) ? `has ${key}=${labels[key]}` : `has no label ${key}`
  for (const [key, value] of Object.entries(matchLabels)) {
    if (!Object.hasOwn(labels, key) || labels[key] !== value)
      return `${key}=${value} is required, but it ${describe(key)}`
  }
  const failed = matchExpressions.find((expression) => !matchesAllExpressions([expression], labels))
  return failed === undefined ? undefined : `${describeExpression(failed)} is required, but it ${describe(failed.key)}`
}
