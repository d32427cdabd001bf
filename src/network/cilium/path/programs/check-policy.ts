/** Checks policy for one direction by looking up the endpoint's policy map. Mirrors bpf/lib/policy.h, Cilium 1.16 to 1.19. */

import { printRef } from '#base/finding'
import { protocolNumbers } from '#base/ip-protocols'
import { joinWithLimit } from '#base/text'
import { policyKeyText, policySource, policyValueText, portText } from '#network/cilium/maps/dump/dump-policy-maps'
import { policyMapName } from '#network/cilium/maps/map-layouts'
import type { LocalEndpoint } from '#network/cilium/maps/node-context'
import { type PolicyMapRow, policyEndpoint } from '#network/cilium/maps/render-policy-maps'
import { unresolvedRulesOf } from '#network/cilium/policy/map/endpoint-map'
import type { PolicyEntry, PolicyKey } from '#network/cilium/policy/map/policy-entry'
import {
  lookUpPolicy,
  type PolicyLookup,
  policyKeyOfPacket,
  wildcardIdentityFor,
} from '#network/cilium/policy/map/policy-lookup'
import { buildPolicyMap } from '#network/cilium/policy/map/policy-map'
import type { UnresolvedRule } from '#network/cilium/policy/map/unresolved-rules'
import { unmodeledPolicyFeature } from '#network/cilium/policy/options'
import { type CiliumVersion, ciliumSupports } from '#objects/model/cilium-version'
import type { MapLookup, PathLocation } from '#objects/model/path'
import type { Reason } from '#objects/model/trace'
import { lookupSourceOf, type NodeTables, type PolicyTable, worldIdentityOf } from '../node-tables'
import { icmpCodeOf } from '../packet'
import {
  addStep,
  type DropCause,
  endpointName,
  endpointObjectRef,
  endWithDrop,
  endWithUnknown,
  type OneWayOutcome,
  type PathBuilder,
} from '../path-builder'

export type PolicyCheckInput = {
  readonly endpoint: LocalEndpoint
  readonly direction: 'ingress' | 'egress'
  readonly identity: number
}

/** A `proxyPort` of 0 means no redirect. `ending` stops the packet. */
export type PolicyOutcome =
  { readonly proxyPort: number; readonly parser?: string } | { readonly ending: OneWayOutcome }

export function checkPolicy(
  draft: PathBuilder,
  node: NodeTables,
  at: PathLocation,
  question: PolicyCheckInput,
): PolicyOutcome {
  const { endpoint, direction, identity } = question
  const { settings } = node.maps
  const { packet } = draft
  if (isTunnelled(draft, node, question)) {
    const sentence = `pods may not send UDP to port ${packet.port}, the tunnel port`
    return { ending: endWithDrop(draft, at, 170, { sentence, ...endpointObjectRef(endpoint) }) }
  }
  if (draft.question.passesPolicies) return passPolicy(draft, node, at, question)
  const table = node.policy(endpoint.id)
  if (table === undefined) {
    return { ending: endWithUnknown(draft, at, 'cilium.no-policy-map', `${endpointName(endpoint)} has no policy map`) }
  }
  if (isFragmentationNeeded(draft, settings.policy.allowsFragmentationNeeded)) {
    const why = 'fragmentation needed always passes, and no entry is looked up (allow-icmp-frag-needed)'
    addStep(draft, at, [`checked ${direction} policy: allowed`, why], { policy: { direction, decision: 'allowed' } })
    return { proxyPort: 0 }
  }
  const port = packet.icmpType ?? packet.port
  const key = policyKeyOfPacket({ direction, identity, protocol: protocolNumbers[packet.protocol], port })
  const { version } = settings.policy
  const unmodeled = unmodeledPolicyFeature(draft.net.cluster, version)
  if (unmodeled !== undefined) return { ending: endWithUnknown(draft, at, 'cilium.not-modeled', unmodeled) }
  const wildcard = wildcardIdentityFor(identity, settings.policy)
  const lookup = lookUpPolicy(table.map, key, wildcard)
  const lookups = lookupsOf(table, lookup, {
    version,
    name: policyMapName(version, endpoint.id),
    question,
    wildcard,
    port: portText(key, version),
  })
  const who = `${draft.net.identityName(identity)} (identity ${identity})`
  const outcome = evaluator(lookup, settings.policy.isAuthenticated)
  const doubt = settings.policy.isAudit ? undefined : doubtOf(node, question, { table, key, outcome })
  if (doubt !== undefined) {
    addStep(draft, at, [`checked ${direction} policy`, whatWasFound(lookup, version)], {
      lookups,
      policy: { direction, decision: 'unknown' },
    })
    return { ending: endWithUnknown(draft, at, 'cilium.open-rule', doubt) }
  }
  if (outcome === 'allow' && lookup !== undefined) {
    const row = table.rows.get(lookup.chosen)
    const parser = lookup.chosen.redirect?.parser
    addStep(draft, at, [`checked ${direction} policy: allowed`, whyAllowed(lookup, { who, direction, version })], {
      lookups,
      policy: { direction, decision: 'allowed' },
    })
    return { proxyPort: row?.proxyPort ?? 0, ...(parser !== undefined && { parser }) }
  }
  if (settings.policy.isAudit) {
    const what = `policy would drop it; policy-audit-mode lets it pass with verdict AUDIT`
    addStep(draft, at, [`checked ${direction} policy: audit`, what], {
      lookups,
      policy: { direction, decision: 'audit' },
    })
    return { proxyPort: 0 }
  }
  addStep(draft, at, [`checked ${direction} policy`, whatWasFound(lookup, version)], {
    lookups,
    policy: { direction, decision: outcome === 'perhaps' ? 'unknown' : 'denied' },
  })
  return { ending: refuse(draft, at, { outcome, lookup, table, question, who }) }
}

/** States what the policies of one direction see, and lets the packet go on. */
function passPolicy(
  draft: PathBuilder,
  node: NodeTables,
  at: PathLocation,
  { direction, identity }: PolicyCheckInput,
): PolicyOutcome {
  const { source, destination, port } = draft.packet
  const ip = direction === 'egress' ? destination : source
  const world = worldIdentityOf(node, ip)
  const isWorld = identity === world && (node.ipcache(ip).row?.identity ?? world) !== world
  const seenPeer = { direction, ip, port, node: draft.net.nodeOfAddress(ip), isWorld }
  addStep(draft, at, ['not evaluated', `the policies see ${draft.net.identityName(identity)}`], { seenPeer })
  return { proxyPort: 0 }
}

function isTunnelled(
  { packet, net }: PathBuilder,
  { maps }: NodeTables,
  { direction, endpoint }: PolicyCheckInput,
): boolean {
  if (direction !== 'egress' || packet.protocol !== 'UDP' || endpoint.kind === 'host') return false
  return maps.settings.isTunnel && packet.port === net.path.tunnelPort
}

function isFragmentationNeeded({ packet }: PathBuilder, isAllowed: boolean): boolean {
  return isAllowed && packet.protocol === 'ICMP' && packet.icmpType === 3 && icmpCodeOf(packet) === 4
}

type Outcome = 'allow' | 'none' | 'deny' | 'auth' | 'perhaps'

function evaluator(lookup: PolicyLookup | undefined, isAuthenticated: boolean | undefined): Outcome {
  if (lookup === undefined) return 'none'
  if (lookup.chosen.isDeny) return 'deny'
  if (lookup.authType === 0 || (lookup.authType === 1 && isAuthenticated === true)) return 'allow'
  return lookup.authType === 1 && isAuthenticated === undefined ? 'perhaps' : 'auth'
}

type Evaluated = { readonly table: PolicyTable; readonly key: PolicyKey; readonly outcome: Outcome }

/** Finds unresolved rules that could change the verdict, alone or together. */
function doubtOf(
  { maps: { context, settings } }: NodeTables,
  { endpoint, direction, identity }: PolicyCheckInput,
  { table, key, outcome }: Evaluated,
): string | undefined {
  const open = unresolvedRulesOf(context.policyMapBuilder, policyEndpoint(context, endpoint), { direction, identity })
  if (open.length === 0) return undefined
  const { version, isAuthenticated } = settings.policy
  const outcomeWith = (rules: readonly UnresolvedRule[]): Outcome => {
    const added = rules.flatMap(({ entries }) => entries)
    return evaluator(lookUpPolicy(buildPolicyMap([...table.map.entries, ...added], version), key), isAuthenticated)
  }
  const decisive = [...open.map((one) => [one]), open].find((rules) => outcomeWith(rules) !== outcome)?.[0]
  if (decisive === undefined) return undefined
  const { wanted, why } = decisive
  return `${printRef(wanted.policy.source.object)} ${wanted.rule.path} decides here: ${why}`
}

type Rejection = {
  readonly outcome: Outcome
  readonly lookup: PolicyLookup | undefined
  readonly table: PolicyTable
  readonly question: PolicyCheckInput
  readonly who: string
}

function refuse(
  draft: PathBuilder,
  at: PathLocation,
  { outcome, lookup, table, question, who }: Rejection,
): OneWayOutcome {
  const { endpoint, direction } = question
  const { packet } = draft
  const port = packet.icmpType === undefined ? `port ${packet.port}` : `type ${packet.icmpType}`
  const what = `${packet.protocol} ${port} ${direction === 'ingress' ? 'from' : 'to'} ${who}`
  const end = endpointName(endpoint)
  if (outcome === 'deny' && lookup !== undefined) {
    return endWithDrop(draft, at, 181, {
      sentence: `a rule denies ${what} at ${end}`,
      ...blameOf(lookup.chosen, endpoint),
    })
  }
  if (outcome === 'auth' && lookup !== undefined) {
    const sentence = `${end} accepts ${what} only from authenticated peers, and cilium_auth_map has no entry for it`
    return endWithDrop(draft, at, 189, { sentence, ...blameOf(lookup.chosen, endpoint) })
  }
  if (outcome === 'perhaps' && lookup !== undefined) {
    const sentence = `${end} requires mutual authentication for ${what}: dropped with 189 until both peers have authenticated, which the input does not show`
    return endWithUnknown(draft, at, 'cilium.authenticates', sentence)
  }
  const sentence = `no ${direction} rule of ${end} allows ${what}`
  return endWithDrop(draft, at, 133, { sentence, ...endpointObjectRef(endpoint), more: othersOf(table, direction) })
}

function blameOf({ origins }: PolicyEntry, endpoint: LocalEndpoint): Omit<DropCause, 'sentence'> {
  const [first] = origins
  if (first === undefined) return endpointObjectRef(endpoint)
  return { object: first.source.object, origin: first.source.origin, rule: first.rule.path }
}

/** Lists the policies that enable default deny in this direction and have rules for other traffic. */
function othersOf({ of }: PolicyTable, direction: 'ingress' | 'egress'): readonly Reason[] {
  const objects = new Map<string, Reason>()
  for (const { entry } of of.rows) {
    if (entry.key.direction !== direction) continue
    for (const { source } of entry.origins.filter(({ isolates }) => isolates)) {
      const name = printRef(source.object)
      const sentence = 'default deny applies and no rule matches'
      if (!objects.has(name)) {
        objects.set(name, { code: 'cilium.policy', sentence, object: source.object, origin: source.origin })
      }
    }
  }
  return [...objects.values()].slice(0, 5)
}

function whatWasFound(lookup: PolicyLookup | undefined, version: CiliumVersion): string {
  if (lookup === undefined) return 'no entry matches'
  const own = entryText(lookup.chosen, version)
  return lookup.other === undefined ? `${own} decides` : `${own} wins over ${entryText(lookup.other, version)}`
}

function entryText(entry: PolicyEntry, version: CiliumVersion): string {
  return `${entry.isDeny ? 'Deny' : 'Allow'} ${policyKeyText(entry.key, version)}`
}

type QueryInput = { readonly who: string; readonly direction: 'ingress' | 'egress'; readonly version: CiliumVersion }

function whyAllowed({ chosen, other }: PolicyLookup, { who, direction, version }: QueryInput): string {
  const { origins, note, redirect } = chosen
  const rules = origins.map(({ source, rule }) => `${printRef(source.object)} ${rule.path}`)
  const why = rules.length > 0 ? `${joinWithLimit(rules, 3)} allows it` : (note ?? 'nothing restricts this direction')
  const then = redirect === undefined ? '' : `, through the ${redirect.parser} proxy`
  const over = other === undefined ? '' : `; it wins over ${entryText(other, version)}`
  return `${direction === 'ingress' ? 'from' : 'to'} ${who}: ${why}${then}${over}`
}

type LookupTexts = {
  readonly version: CiliumVersion
  readonly name: string
  readonly question: PolicyCheckInput
  readonly wildcard: number
  readonly port: string
}

/** The datapath looks up the peer's identity and the wildcard. */
function lookupsOf(
  { rows }: PolicyTable,
  lookup: PolicyLookup | undefined,
  { version, name, question, wildcard, port }: LookupTexts,
): readonly MapLookup[] {
  const { identity, direction } = question
  const found = lookup === undefined ? [] : [lookup.chosen, ...(lookup.other === undefined ? [] : [lookup.other])]
  const both = [identity, wildcard].map((number): MapLookup => {
    const key = `${direction === 'ingress' ? 'Ingress' : 'Egress'}: ${number} ${port}`
    const row = found.map((entry) => rows.get(entry)).find((one) => one?.entry.key.identity === number)
    return row === undefined
      ? { map: name, key }
      : { map: name, key, value: rowText(row, version), ...lookupSourceOf(policySource(row.entry)) }
  })
  // Up to 1.16, the first of six lookups that hits decides, and the rest are skipped.
  return ciliumSupports(version, 'policyMapV2') || both.some(({ value }) => value !== undefined) === false
    ? both
    : both.filter(({ value }) => value !== undefined)
}

function rowText(row: PolicyMapRow, version: CiliumVersion): string {
  return `${policyKeyText(row.entry.key, version)} ${policyValueText(row, version)}`
}
