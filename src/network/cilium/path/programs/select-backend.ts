/**
 * Selects a Service backend by conntrack entry, session affinity or the load balancing algorithm. Mirrors lb4_local in
 * bpf/lib/lb.h, Cilium 1.16 to 1.19.
 */

import { parseEndpoint, printEndpoint, printIp } from '#base/ip'
import { protocolNumbers } from '#base/ip-protocols'
import { pluralize } from '#base/text'
import type { BackendRow, ServiceRow } from '#network/cilium/maps/lb-rows'
import { lbLayout } from '#network/cilium/maps/map-layouts'
import { serviceFlags } from '#network/cilium/maps/service-flags'
import { printShare } from '#network/netfilter/trace/print/print-trace'
import type { MapLookup, PathLocation } from '#objects/model/path'
import type { NodeTables } from '../node-tables'
import {
  addStep,
  endWithDrop,
  endWithReject,
  endWithUnknown,
  nodeStateOf,
  type OneWayOutcome,
  type PathBuilder,
} from '../path-builder'
import { affinityKey, affinityMapName, createConntrackEntry, lookUpService } from '../state-tables'
import { hashTuple } from '../tuple-hash'
import { hasFlag } from './find-service'

export type BackendSelection = {
  readonly service: ServiceRow
  /** Socket LB has no conntrack entries, and identifies a client by its network namespace. */
  readonly place: 'socket' | 'pod' | 'nic'
}

/** Returns undefined if the Service has no backend. */
export function selectBackend(
  draft: PathBuilder,
  node: NodeTables,
  at: PathLocation,
  { service, place }: BackendSelection,
): BackendRow | undefined {
  const known = place === 'socket' ? undefined : knownBackend(draft, node, at, service)
  if (known !== undefined) {
    draft.targets.push({ address: backendAddress(known), share: 1 })
    return known
  }
  const faithful = affineBackend(draft, node, at, { service, place })
  const chosen = faithful ?? choose(draft, node, at, { service, place })
  if (chosen === undefined) return undefined
  if (faithful !== undefined) draft.targets.push({ address: backendAddress(faithful), share: 1 })
  remember(draft, node, chosen, { service, place })
  return chosen
}

export function backendAddress({ ip, port }: BackendRow): string {
  return printEndpoint(printIp(ip), port)
}

/** A connection keeps its backend while that is terminating, and gets a new one once it is removed. */
function knownBackend(
  draft: PathBuilder,
  node: NodeTables,
  at: PathLocation,
  service: ServiceRow,
): BackendRow | undefined {
  const { row, lookup } = lookUpService(nodeStateOf(draft, node), draft.packet)
  if (row === undefined) {
    addStep(draft, at, ['looked for the connection', 'no Service conntrack entry: NEW'], { lookups: [lookup] })
    return undefined
  }
  const backend = node.backend(row.backendId ?? 0, service.ip)
  const lookups = [lookup, backend.lookup]
  if (backend.row === undefined) {
    const why = `ESTABLISHED, but its backend ${row.backendId ?? 0} is gone: another one is chosen`
    addStep(draft, at, ['looked for the connection', why], { lookups })
    return undefined
  }
  const state = backend.row.state === 'active' ? '' : ', which is terminating'
  addStep(draft, at, ['kept the backend', `ESTABLISHED: the connection stays with its backend${state}`], { lookups })
  return backend.row
}

function affineBackend(
  draft: PathBuilder,
  node: NodeTables,
  at: PathLocation,
  { service, place }: BackendSelection,
): BackendRow | undefined {
  if (!hasFlag(service, serviceFlags.affinity)) return undefined
  const client = draft.packet.source
  const isSocket = place === 'socket'
  const seconds = service.affinitySeconds ?? 0
  const row = nodeStateOf(draft, node).affinity.get(affinityKey(client, service.revNat, isSocket))
  const key = `${isSocket ? 'netns of ' : ''}${printIp(client)} RevNAT=${service.revNat}`
  const map = affinityMapName(client.family)
  if (row === undefined) {
    addStep(draft, at, ['checked session affinity', 'the client has no affinity entry yet'], {
      lookups: [{ map, key }],
    })
    return undefined
  }
  const member = service.slots.find(({ id }) => id === row.backendId)
  const value = `BackendID=${row.backendId}`
  const match = {
    map: 'cilium_lb_affinity_match',
    key: `${row.backendId} ${service.revNat}`,
    ...(member !== undefined && { value: 'member' }),
  }
  const why =
    member === undefined
      ? `backend ${row.backendId} no longer belongs to the Service: another one is chosen`
      : `the client stays with its backend (within ${seconds} s of its last packet, as assumed here)`
  addStep(draft, at, [member === undefined ? 'checked session affinity' : 'kept the client’s backend', why], {
    lookups: [{ map, key, value }, match],
  })
  return member
}

function choose(
  draft: PathBuilder,
  node: NodeTables,
  at: PathLocation,
  { service, place }: BackendSelection,
): BackendRow | undefined {
  const usesMaglev =
    place === 'nic' && (service.algorithm === 2 || (service.algorithm === 0 && node.maps.settings.usesMaglev))
  return usesMaglev ? chooseByMaglev(draft, node, at, service) : chooseAtRandom(draft, node, at, service)
}

function chooseByMaglev(
  draft: PathBuilder,
  node: NodeTables,
  at: PathLocation,
  service: ServiceRow,
): BackendRow | undefined {
  const { packet } = draft
  const { name } = lbLayout('maglev', service.ip.family, node.maps.settings)
  const found = node.maglev(service)
  if (found === undefined) {
    addStep(draft, at, ['Maglev lookup', 'the Service has no table'], {
      lookups: [{ map: name, key: String(service.revNat) }],
    })
    return undefined
  }
  const isAffine = hasFlag(service, serviceFlags.affinity)
  const tuple = {
    source: packet.source,
    sourcePort: isAffine ? 0 : packet.sourcePort,
    port: packet.port,
    protocol: protocolNumbers[packet.protocol],
  }
  const hash = hashTuple(tuple, node.maps.settings.maglevSeed)
  const index = hash % found.table.length
  const id = found.table[index] ?? 0
  const backend = node.backend(id, service.ip)
  const lookup = { map: name, key: `${service.revNat}[${index}]`, value: `backend ${id}` }
  const of = isAffine ? 'source and destination port' : 'source, both ports'
  const why = `Maglev: hash 0x${hash.toString(16).padStart(8, '0')} of ${of} and protocol, modulo ${found.table.length}, selects entry ${index}`
  addStep(draft, at, ['chose the backend', why], { lookups: [lookup, backend.lookup] })
  if (backend.row !== undefined) draft.targets.push({ address: backendAddress(backend.row), share: 1 })
  return backend.row
}

function chooseAtRandom(
  draft: PathBuilder,
  node: NodeTables,
  at: PathLocation,
  service: ServiceRow,
): BackendRow | undefined {
  const { slots } = service
  const request = draft.question.backend
  const isRequested = (row: BackendRow): boolean => request !== undefined && isSame(request, row)
  const chosen = slots.find(isRequested) ?? slots[0]
  if (chosen === undefined) return undefined
  for (const slot of slots) draft.targets.push({ address: backendAddress(slot), share: 1 / slots.length })
  const which = isRequested(chosen) ? 'the one given with --backend is followed' : 'the first is followed'
  const why =
    slots.length === 1
      ? 'it is the only backend'
      : `at random, one of ${pluralize(slots.length, 'backend')}, ${printShare(1 / slots.length)} each: ${which}`
  draft.share /= slots.length
  addStep(draft, at, ['chose the backend', why], { lookups: backendLookups(node, service, chosen) })
  return chosen
}

function isSame(request: string, { ip, port }: BackendRow): boolean {
  const endpoint = parseEndpoint(request)
  if (endpoint === undefined || printIp(endpoint.ip) !== printIp(ip)) return false
  return endpoint.port === undefined || endpoint.port === port
}

function backendLookups(node: NodeTables, service: ServiceRow, backend: BackendRow): readonly MapLookup[] {
  return [node.slot(service, backend), node.backend(backend.id, service.ip).lookup]
}

function remember(
  draft: PathBuilder,
  node: NodeTables,
  { id }: BackendRow,
  { service, place }: BackendSelection,
): void {
  const state = nodeStateOf(draft, node)
  const { packet } = draft
  if (hasFlag(service, serviceFlags.affinity)) {
    const isSocket = place === 'socket'
    const row = { client: packet.source, isSocket, revNat: service.revNat, backendId: id }
    state.affinity.set(affinityKey(packet.source, service.revNat, isSocket), row)
  }
  if (place === 'socket') return
  createConntrackEntry(state, packet, {
    direction: 'OUT',
    isService: true,
    revNat: service.revNat,
    sourceIdentity: 0,
    backendId: id,
  })
}

/** With `service-no-backend-response=reject`, the sender gets an ICMP error. */
export function endWithNoBackend(draft: PathBuilder, at: PathLocation, { source }: ServiceRow): OneWayOutcome {
  const blame = {
    ...(source.object !== undefined && { object: source.object }),
    ...(source.origin !== undefined && { origin: source.origin }),
  }
  if (!draft.net.path.rejectsNoBackend) {
    return endWithDrop(draft, at, 158, { sentence: 'the Service has no usable backend', ...blame })
  }
  const sentence =
    'the Service has no usable backend; the sender gets an ICMP error (service-no-backend-response=reject)'
  return endWithReject(draft, at, 158, { sentence, ...blame })
}

/** Ends the path at a frontend that redirects to Envoy, whose routes are in no map. */
export function sendToL7LoadBalancer(draft: PathBuilder, at: PathLocation): OneWayOutcome {
  const sentence = 'Cilium redirects this Service to Envoy (l7-load-balancer), which selects the backend per request'
  return endWithUnknown(draft, at, 'cilium.l7-load-balancer', sentence)
}
