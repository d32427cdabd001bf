/** Renders the policy map of each endpoint on a node. Mirrors pkg/maps/policymap, Cilium 1.16 to 1.19. */

import { compareText } from '#base/text'
import { type LabelSet, labelSet, printLabelSet, reservedLabel } from '#network/cilium/identities/label'
import { aggregateIdentities, reservedIdentityNumbers, reservedLabels } from '#network/cilium/identities/numbers'
import { endpointPolicyMap, type PolicyEndpoint, unresolvedRulesOf } from '#network/cilium/policy/map/endpoint-map'
import type { PolicyEntry } from '#network/cilium/policy/map/policy-entry'
import type { PolicyMap } from '#network/cilium/policy/map/policy-map'
import { unmodeledPolicyFeature } from '#network/cilium/policy/options'
import { ciliumSupports } from '#objects/model/cilium-version'
import { locationOf } from '#objects/model/meta'
import { namedPorts } from '#objects/model/pod'
import { mapsFinding } from './findings'
import type { LocalEndpoint, NodeContext } from './node-context'

export type PolicyMapRow = {
  readonly entry: PolicyEntry
  /** The proxy port, or 0 without a redirect. Cilium allocates real ports at run time, so these are placeholders. */
  readonly proxyPort: number
  /** Identifies the entry's list of origins. Numbered from 1 in entry order. */
  readonly cookie: number
}

export type EndpointPolicy = {
  readonly endpoint: LocalEndpoint
  /** Sorted like `cilium-dbg bpf policy get`: deny entries first, then by direction and identity. */
  readonly rows: readonly PolicyMapRow[]
  /** The number of entries that did not fit in the map. */
  readonly lost: number
}

const firstProxyPort = 10000

export function renderPolicyMaps(context: NodeContext): readonly EndpointPolicy[] {
  const unmodeled = unmodeledPolicyFeature(context.cluster, context.settings.policy.version)
  if (unmodeled !== undefined) context.findings.push(mapsFinding('maps.policy-open', { message: unmodeled }))
  const built = new Map<string, readonly PolicyEntry[]>()
  const maps = context.endpoints.map((endpoint) => {
    const request = policyEndpoint(context, endpoint)
    const text = `${request.kind} ${printLabelSet(request.labels)} ${JSON.stringify(request.ports)}`
    if (!built.has(text)) reportOpen(context, request)
    const entries = built.get(text) ?? sortEntries(withAggregates(endpointPolicyMap(context.policyMapBuilder, request)))
    built.set(text, entries)
    return { endpoint, entries }
  })
  const ports = proxyPorts(maps.flatMap(({ entries }) => entries))
  return maps.map(({ endpoint, entries }) => withNumbers(context, endpoint, { entries, ports }))
}

/** Converts a local endpoint to the form that policy evaluation uses. */
export function policyEndpoint({ cluster, node }: NodeContext, { kind, pod }: LocalEndpoint): PolicyEndpoint {
  if (kind === 'host') {
    const own = Object.entries(cluster.nodes.get(node)?.meta.labels ?? {})
    const labels = own.map(([key, value]) => ({ source: 'k8s', key, value }))
    return { kind: 'host', labels: labelSet([...labels, reservedLabel('host')]), ports: [] }
  }
  const labels: LabelSet = kind === 'pod' ? (pod?.labels ?? labelSet([])) : reservedLabels(kind)
  return { kind: 'endpoints', labels, ports: pod === undefined ? [] : namedPorts(pod.pod) }
}

/** In releases with aggregate identities, identity 0 matches only reserved identities, so its entries are copied for each aggregate. */
function withAggregates({ entries, byIdentity, version }: PolicyMap): readonly PolicyEntry[] {
  if (!ciliumSupports(version, 'aggregateIdentities')) return entries
  const copies = Object.values(aggregateIdentities).flatMap((identity) =>
    (byIdentity.get(0) ?? []).map((entry) => ({ ...entry, key: { ...entry.key, identity } })),
  )
  return [...entries, ...copies]
}

function sortEntries(entries: readonly PolicyEntry[]): readonly PolicyEntry[] {
  return [...entries].sort(compareEntries)
}

function compareEntries(a: PolicyEntry, b: PolicyEntry): number {
  if (a.isDeny !== b.isDeny) return a.isDeny ? -1 : 1
  if (a.key.direction !== b.key.direction) return a.key.direction === 'ingress' ? -1 : 1
  return (
    a.key.identity - b.key.identity ||
    a.key.protocol - b.key.protocol ||
    a.key.port - b.key.port ||
    a.key.length - b.key.length
  )
}

function proxyPorts(entries: readonly PolicyEntry[]): ReadonlyMap<string, number> {
  const names = new Set(entries.flatMap((entry) => redirectName(entry) ?? []))
  return new Map([...names].sort(compareText).map((name, index) => [name, firstProxyPort + index]))
}

/** Cilium allocates one proxy port per parser or listener and direction, and this name identifies it. */
function redirectName({ redirect, key }: PolicyEntry): string | undefined {
  return redirect === undefined ? undefined : `${redirect.parser} ${redirect.listener ?? ''} ${key.direction}`
}

type Numbering = { readonly entries: readonly PolicyEntry[]; readonly ports: ReadonlyMap<string, number> }

function withNumbers(context: NodeContext, endpoint: LocalEndpoint, { entries, ports }: Numbering): EndpointPolicy {
  const { policyMapMax } = context.settings
  const lost = Math.max(0, entries.length - policyMapMax)
  if (lost > 0) reportFull(context, endpoint, entries.length)
  const cookies = new Map<string, number>()
  const rows = (lost > 0 ? entries.slice(0, policyMapMax) : entries).map((entry) => {
    const text = entry.origins
      .map(({ source, rule }) => `${source.object.kind} ${source.object.namespace} ${source.object.name} ${rule.path}`)
      .join()
    const cookie = text === '' ? 0 : (cookies.get(text) ?? cookies.size + 1)
    if (text !== '') cookies.set(text, cookie)
    return { entry, proxyPort: ports.get(redirectName(entry) ?? '') ?? 0, cookie }
  })
  return { endpoint, rows, lost }
}

/** Reports rules whose peers are known only at run time. They apply to addresses outside the cluster. */
function reportOpen({ policyMapBuilder: builder, settings, findings }: NodeContext, endpoint: PolicyEndpoint): void {
  const identity = settings.policy.isDualStack ? reservedIdentityNumbers['world-ipv4'] : reservedIdentityNumbers.world
  for (const direction of ['ingress', 'egress'] as const) {
    for (const { wanted, why } of unresolvedRulesOf(builder, endpoint, { direction, identity })) {
      const { object, origin } = wanted.policy.source
      const path = wanted.rule.path
      const isReported = findings.some(
        (one) => one.code === 'maps.policy-open' && one.origin === origin && one.path === path,
      )
      if (isReported) continue
      const message = `${why}: the policy map omits the entries for this rule`
      findings.push(mapsFinding('maps.policy-open', { message, object, origin, path }))
    }
  }
}

function reportFull({ settings, findings }: NodeContext, { meta, title }: LocalEndpoint, count: number): void {
  findings.push(
    mapsFinding('maps.policy-map-full', {
      message: `the policies of ${title} need ${count} entries, but its map holds ${settings.policyMapMax}: the agent reports an error and cannot enforce the excess entries`,
      ...(meta !== undefined && locationOf(meta)),
      hint: 'select fewer identities or wider port ranges, or raise bpf-policy-map-max',
    }),
  )
}
