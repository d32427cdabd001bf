/** Renders deny rules as the specs of cluster-wide policies. A policy has one subject, and its lists have limits. */

import { groupBy } from '#base/group-by'
import type { PortRange } from '#base/port-range'
import { printPrefix } from '#base/prefix'
import { namespaceLabelKey } from '#network/cilium/identities/label'
import type { PortRanges } from '#network/policy/evaluate/connection-set'
import type { Direction } from '#network/policy/rules/policy-rule'
import { isEmptySelector, printSelector } from '#network/policy/selector-text'
import type { SelectedPods } from '#policies/access/access'
import { withKeys } from '#policies/access/access-of'
import { requirementsOf } from '#policies/access/subtract-pods'
import { renderSelector } from '#policies/rules/render-rule'
import type { DenyKind } from './deny-kinds'
import { type DenyPeer, type DenyRule, hasEveryPort } from './deny-rule'

export type DenyManifest = {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: {
    readonly name: string
    readonly labels?: Readonly<Record<string, string>>
    readonly annotations?: Readonly<Record<string, string>>
  }
  readonly spec: object
}

/** The lowest limit of any kind for its rules, and for the peers, ports or networks of one. */
const maxEntries = 25

type ProtocolRange = PortRange & { readonly protocol: string }

/** A rule within those limits. Without ports, it has all of them. */
type Entry = {
  readonly direction: Direction
  readonly peers: readonly DenyPeer[]
  readonly ports: readonly ProtocolRange[]
}

/** Cilium's kind has no priority. */
export function renderDenySpecs(kind: DenyKind, rules: readonly DenyRule[], priority: number): readonly object[] {
  const bySubject = groupBy(
    rules,
    ({ subject }) => `${printSelector(subject.namespaces)} ${printSelector(subject.pods)}`,
  )
  return [...bySubject.values()].flatMap((own) =>
    inChunks(entriesOf(own)).map((entries) =>
      kind.form === 'cilium'
        ? renderCiliumSpec(own[0].subject, entries)
        : { ...(kind.hasTier && { tier: 'Admin' }), priority, ...renderStandardSpec(kind, own[0].subject, entries) },
    ),
  )
}

function entriesOf(rules: readonly DenyRule[]): readonly Entry[] {
  const byPorts = groupBy(rules, ({ direction, ports }) => JSON.stringify([direction, portsOf(ports)]))
  return [...byPorts.values()].flatMap((same) => {
    const [{ direction, ports }] = same
    const prefixes = same.flatMap(({ peer }) => (peer.kind === 'addresses' ? peer.prefixes : []))
    const networks = [...groupBy(prefixes, ({ ip }) => ip.family).values()].flatMap(inChunks)
    const peers = [
      ...same.flatMap(({ peer }) => (peer.kind === 'pods' ? peer : [])),
      ...networks.map((some): DenyPeer => ({ kind: 'addresses', prefixes: some })),
    ]
    const portLists = hasEveryPort(ports) ? [[]] : inChunks(portsOf(ports))
    return inChunks(peers).flatMap((some) => portLists.map((list) => ({ direction, peers: some, ports: list })))
  })
}

function portsOf(ports: PortRanges): readonly ProtocolRange[] {
  return [...ports].flatMap(([protocol, ranges]) => ranges.map(({ from, to }) => ({ protocol, from, to })))
}

function inChunks<Value>(values: readonly Value[]): readonly (readonly Value[])[] {
  const count = Math.ceil(values.length / maxEntries)
  return Array.from({ length: count }, (_, at) => values.slice(at * maxEntries, (at + 1) * maxEntries))
}

function renderStandardSpec({ form }: DenyKind, subject: SelectedPods, entries: readonly Entry[]): object {
  const renderRule = ({ direction, peers, ports }: Entry): object => ({
    action: 'Deny',
    [direction === 'ingress' ? 'from' : 'to']: peers.map((peer) =>
      peer.kind === 'pods' ? renderPods(peer) : { networks: peer.prefixes.map(printPrefix) },
    ),
    ...(ports.length > 0 && { [form]: ports.map(form === 'protocols' ? renderProtocol : renderPort) }),
  })
  const sections = [...groupBy(entries, ({ direction }) => direction)].map(([name, own]) => [name, own.map(renderRule)])
  return { subject: renderPods(subject), ...Object.fromEntries(sections) }
}

/**
 * Calico would match `namespaces` with only `NotIn` against its host endpoints and global network sets too, and limits `pods`
 * to pods (getEndpointSelector and k8sSelectorToCalico in libcalico-go 3.32.1).
 */
function renderPods({ namespaces, pods }: SelectedPods): object {
  return isEmptySelector(pods) && namespaces.matchExpressions.every(({ operator }) => operator === 'In')
    ? { namespaces: renderSelector(namespaces) }
    : { pods: { namespaceSelector: renderSelector(namespaces), podSelector: renderSelector(pods) } }
}

function renderProtocol({ protocol, from, to }: ProtocolRange): object {
  const destinationPort = from === to ? { number: from } : { range: { start: from, end: to } }
  return { [protocol.toLowerCase()]: { destinationPort } }
}

function renderPort({ protocol, from, to }: ProtocolRange): object {
  return from === to ? { portNumber: { protocol, port: from } } : { portRange: { protocol, start: from, end: to } }
}

function renderCiliumSpec(subject: SelectedPods, entries: readonly Entry[]): object {
  const renderRule = ({ direction, peers, ports }: Entry): object => {
    const side = direction === 'ingress' ? 'from' : 'to'
    const endpoints = peers.flatMap((peer) => (peer.kind === 'pods' ? renderCiliumSelector(peer) : []))
    const cidrs = peers.flatMap((peer) => (peer.kind === 'addresses' ? peer.prefixes.map(printPrefix) : []))
    return {
      ...(endpoints.length > 0 && { [`${side}Endpoints`]: endpoints }),
      ...(cidrs.length > 0 && { [`${side}CIDR`]: cidrs }),
      ...(ports.length > 0 && { toPorts: [{ ports: ports.map(renderCiliumPort) }] }),
    }
  }
  const sections = [...groupBy(entries, ({ direction }) => `${direction}Deny`)]
  return {
    endpointSelector: renderCiliumSelector(subject),
    enableDefaultDeny: { ingress: false, egress: false },
    ...Object.fromEntries(sections.map(([name, own]) => [name, own.map(renderRule)])),
  }
}

/**
 * The namespaces are selected only by their names. An identity without a namespace, such as that of Cilium's Gateway,
 * would match an empty selector or `NotIn`, so those also require the label.
 */
export function renderCiliumSelector({ namespaces, pods }: SelectedPods): object {
  const key = `k8s:${namespaceLabelKey}`
  const ofNamespace = withKeys(namespaces, () => key)
  const isListed = requirementsOf(namespaces).some(({ operator }) => operator === 'In')
  return renderSelector({
    matchLabels: { ...ofNamespace.matchLabels, ...pods.matchLabels },
    matchExpressions: [
      ...(isListed ? [] : [{ key, operator: 'Exists', values: [] } as const]),
      ...ofNamespace.matchExpressions,
      ...pods.matchExpressions,
    ],
  })
}

/** The port 0 is every port of its protocol. */
function renderCiliumPort({ protocol, from, to }: ProtocolRange): object {
  if (from === 1 && to === 65535) return { port: '0', protocol }
  return { port: String(from), ...(to > from && { endPort: to }), protocol }
}
