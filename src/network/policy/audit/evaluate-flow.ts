/** Evaluates one recorded flow against the policies: allowed, denied by a named policy, or unknown with the reason. */

import type { DirectoryIndex } from '#flows/directory'
import type { UnattributedReason } from '#flows/identify-peer'
import {
  connectedPort,
  createEndpointPool,
  type EndpointPool,
  type LocalEndpoint,
  localEndpointOf,
  localEndpointOfPeer,
  type PeerEndpoint,
  peerEndpointOf,
} from '#flows/intern-endpoints'
import type { ObservedFlow } from '#flows/observed-flow'
import { endpointsOfCalledService, flowToBackend, isServiceWithoutSelector } from '#flows/recorded-backend'
import { decideConnection } from '#network/policy/evaluate/decide-connection'
import type { EndpointClass } from '#network/policy/evaluate/endpoint'
import { seenDestination } from '#network/policy/evaluate/hops'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { portTableOf } from '#network/policy/evaluate/port-table'
import { selectRules } from '#network/policy/evaluate/select-rules'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { DefaultDenyCause } from './default-deny'
import {
  type AuditVerdict,
  type CachedDenial,
  type ClassPairVerdict,
  cachedDenialsBetween,
  createCachedDenial,
  createDenialCache,
  type DenialCache,
  type EndpointPair,
  type PortProtocol,
  verdictOfDenial,
} from './denials'
import { explainPair, localityBetween } from './explain-pair'
import { type AuditDestination, type AuditEndpoint, localAuditEndpoint, peerDestinations } from './flow-endpoints'
import { missingLabelReason } from './missing-labels'

export type FlowEvaluator = {
  readonly policyIndex: PolicyIndex
  readonly index: DirectoryIndex
  readonly ends: EndpointPool
  readonly localEndpoints: (AuditEndpoint | null | undefined)[]
  readonly places: (readonly AuditDestination[] | undefined)[]
  /** Caches Service destinations by peer, port, protocol and direction. */
  readonly placesAtPort: Map<string, readonly AuditDestination[]>
  readonly closings: Readonly<Record<Direction, (DefaultDenyCause | undefined)[]>>
  readonly refusals: DenialCache
  /** Caches the pairs whose policies see something else than the backend. */
  readonly translated: Map<string, CachedDenial | undefined>
  readonly names: Map<string, string>
  /** The endpoint classes that were the source (`egress`) or the destination (`ingress`) of an evaluated flow. */
  readonly evaluated: Readonly<Record<Direction, Set<EndpointClass>>>
}

/** Pass `ends` to reuse the endpoints from an earlier pass over the same flows. */
export function createFlowEvaluator(
  policyIndex: PolicyIndex,
  index: DirectoryIndex,
  ends: EndpointPool = createEndpointPool(index),
): FlowEvaluator {
  return {
    policyIndex,
    index,
    ends,
    localEndpoints: [],
    places: [],
    placesAtPort: new Map(),
    closings: { ingress: [], egress: [] },
    refusals: createDenialCache(),
    translated: new Map(),
    names: new Map(),
    evaluated: { ingress: new Set(), egress: new Set() },
  }
}

const undecided = {
  kind: 'unknown',
  reason: 'policy',
  sentence: 'the verdict depends on information that is not in the input',
} as const
const allowed: AuditVerdict = { kind: 'allowed' }
const ported: Readonly<Record<PortProtocol, number>> = { TCP: 0, UDP: 1, SCTP: 2 }

export function evaluateFlow(evaluator: FlowEvaluator, recorded: ObservedFlow): AuditVerdict {
  const flow = withRecordedBackend(evaluator, recorded)
  const protocol = flow.protocol === 'TCP' ? flow.protocol : flow.protocol.toUpperCase()
  if (!hasPortNumbers(protocol)) return unknown('protocol', `${protocol || 'an unspecified protocol'} has no ports`)
  const port = connectedPort(flow)
  if (port === undefined) return unknown('no-port', 'the flow has no destination port')
  const isEgress = flow.direction === 'EGRESS'
  const peer = peerEndpointOf(evaluator.ends, flow)
  if (lacksBackends(flow, peer) && evaluator.policyIndex.policies.length > 0) {
    const service = flow.peer ?? flow.inferredPeer
    const called = service === undefined ? flow.peerAddress : `${service.namespace}/svc/${service.name}`
    return unknown('backends', `the backends of ${called} are unknown`)
  }
  return evaluateFlowEndpoints(evaluator, {
    own: localEndpointOf(evaluator.ends, flow),
    peer,
    protocol,
    port,
    isEgress,
    backendPort: flow.detail?.backend?.port,
  })
}

/** Whether the flow goes to a Service with neither a known selector nor known endpoints. */
function lacksBackends(flow: ObservedFlow, { identity }: PeerEndpoint): boolean {
  return isServiceWithoutSelector(flow, identity) && endpointsOfCalledService(flow, identity).length === 0
}

/** Replaces a Service without known backends by the backend that the flow recorded, unless that is a pod with unknown labels. */
function withRecordedBackend({ ends }: FlowEvaluator, flow: ObservedFlow): ObservedFlow {
  if (flow.detail?.backend === undefined || !lacksBackends(flow, peerEndpointOf(ends, flow))) return flow
  const direct = flowToBackend(flow) ?? flow
  return direct.peer !== null && peerEndpointOf(ends, direct).identity.kind === 'unattributed' ? flow : direct
}

export type FlowConnection = {
  readonly own: LocalEndpoint
  readonly peer: PeerEndpoint
  readonly protocol: PortProtocol
  readonly port: number
  readonly isEgress: boolean
  readonly backendPort?: number | undefined
}

/** The connection's endpoints must come from this evaluator's pool. */
export function evaluateFlowEndpoints(evaluator: FlowEvaluator, connection: FlowConnection): AuditVerdict {
  const own = localEndpointFor(evaluator, connection.own)
  if (own === null) return unknownOwn(connection.own)
  const { identity } = connection.peer
  return identity.kind === 'nobody' ? nobody(identity.why) : evaluateDestinations(evaluator, own, connection)
}

export function hasPortNumbers(protocol: string): protocol is PortProtocol {
  return Object.hasOwn(ported, protocol)
}

function unknownOwn({ namespace, name }: LocalEndpoint): AuditVerdict {
  if (namespace === null) {
    const remedy = 'record pod.namespace with the flow'
    return unknown('namespace', `the namespace of pod ${name} is missing, so its policies are unknown; ${remedy}`)
  }
  return unknown('labels', `the labels of ${namespace}/${name} are missing, so its policies are unknown`)
}

function unknown(reason: string, sentence: string): AuditVerdict {
  return { kind: 'unknown', reason, sentence }
}

/** Loopback traffic and a pod's traffic to itself are not subject to policy. */
function nobody(why: UnattributedReason): AuditVerdict {
  if (why === 'loopback' || why === 'itself') return allowed
  if (why === 'link-local')
    return unknown(why, 'the peer is a link-local address, for which enforcement depends on the node')
  return unknown(why, 'the peer has no valid address')
}

function localEndpointFor(evaluator: FlowEvaluator, end: LocalEndpoint): AuditEndpoint | null {
  const known = evaluator.localEndpoints[end.id]
  if (known !== undefined) return known
  const endpoint = localAuditEndpoint(evaluator.policyIndex, evaluator.index, end)
  const created = endpoint === undefined ? null : withKnownName(evaluator, endpoint)
  evaluator.localEndpoints[end.id] = created
  return created
}

function withKnownName({ names }: FlowEvaluator, endpoint: AuditEndpoint): AuditEndpoint {
  const name = names.get(endpoint.name)
  if (name !== undefined) return { ...endpoint, name }
  names.set(endpoint.name, endpoint.name)
  return endpoint
}

function placesOf(evaluator: FlowEvaluator, request: QueryInput): readonly AuditDestination[] {
  const { peer, protocol, port, isEgress } = request
  if (isSameAtEveryPort(peer)) {
    const known = evaluator.places[peer.id]
    if (known !== undefined) return known
    const created = makePlaces(evaluator, request)
    evaluator.places[peer.id] = created
    return created
  }
  const key = `${peer.id} ${port} ${protocol} ${isEgress} ${request.backendPort}`
  const known = evaluator.placesAtPort.get(key)
  if (known !== undefined) return known
  const created = makePlaces(evaluator, request)
  evaluator.placesAtPort.set(key, created)
  return created
}

function makePlaces(
  evaluator: FlowEvaluator,
  { peer, protocol, port, isEgress, backendPort }: QueryInput,
): readonly AuditDestination[] {
  // One object for both views of a pod halves all that is cached by endpoint.
  const local = localEndpointOfPeer(evaluator.ends, peer)
  const shared = local && localEndpointFor(evaluator, local)
  if (shared) return [{ endpoint: shared, port }]
  const question = { identity: peer.identity, at: { protocol, port, backendPort }, isTarget: isEgress }
  return peerDestinations(evaluator.policyIndex, evaluator.index, question).map((place) => ({
    ...place,
    endpoint: withKnownName(evaluator, place.endpoint),
  }))
}

function isSameAtEveryPort({ identity }: PeerEndpoint): boolean {
  return identity.kind !== 'service' && identity.kind !== 'api-server'
}

type QueryInput = Omit<FlowConnection, 'own'>

/** A flow to a Service is denied if any backend is unreachable, because part of the recorded traffic would fail. */
function evaluateDestinations(evaluator: FlowEvaluator, own: AuditEndpoint, request: QueryInput): AuditVerdict {
  const { peer, protocol, isEgress } = request
  const isAnyPort = isSameAtEveryPort(peer)
  const places = placesOf(evaluator, request)
  let open: AuditVerdict | undefined
  for (const place of places) {
    const port = isAnyPort ? request.port : place.port
    const pair = {
      source: isEgress ? own : place.endpoint,
      target: isEgress ? place.endpoint : own,
      protocol,
      port,
    }
    if (place.unknownPort !== undefined && dependsOnPort(evaluator.policyIndex, pair, place.unknownPort.name)) {
      const called = `${place.name ?? place.endpoint.name} for ${port}/${protocol}`
      open = unknown('target-port', `the target port of ${called} is unknown, and the verdict depends on it`)
      continue
    }
    const rejection = evaluatePair(evaluator, pair)
    if (rejection === undefined) continue
    const verdict = verdictOfDenial(evaluator.refusals, rejection, { pair, peer: place.name ?? place.endpoint.name })
    if (verdict.kind === 'denied') return verdict
    open = verdict
  }
  return open ?? allowed
}

/** Whether the verdict depends on the unknown number of a target port. A rule that uses the port's name matches any number. */
function dependsOnPort(
  policyIndex: PolicyIndex,
  { source, target, protocol }: EndpointPair,
  portName: string | undefined,
): boolean {
  const locality = localityBetween(source, target)
  let depends = false
  for (const direction of ['egress', 'ingress'] as const) {
    const [subject, peer] = direction === 'egress' ? [source.of, target.of] : [target.of, source.of]
    const decisions = new Set(
      portTableOf(policyIndex, direction, { subject, peer, locality }).protocols[protocol].decisions,
    )
    if (decisions.size === 1 && decisions.has('denied')) return false
    if (decisions.size === 1) continue
    const rules = selectRules(policyIndex, direction, { subject, peer, locality }).matched
    const isByName = rules.some(
      ({ rule: { ports }, isCertain }) =>
        isCertain &&
        ports !== 'any' &&
        ports.some((one) => one.kind === 'named' && one.name === portName && (one.protocol ?? protocol) === protocol),
    )
    depends ||= !isByName || rules.some(({ rule }) => rule.action !== 'allow')
  }
  return depends
}

/** Returns the endpoint pairs that policies see. A Service gives one pair per distinct backend, and an unknown peer gives none. */
export function endpointPairsOfFlow(evaluator: FlowEvaluator, recorded: ObservedFlow): readonly EndpointPair[] {
  const flow = withRecordedBackend(evaluator, recorded)
  const protocol = flow.protocol.toUpperCase()
  const port = connectedPort(flow)
  if (!hasPortNumbers(protocol) || port === undefined) return []
  const [own, peer] = [localEndpointOf(evaluator.ends, flow), peerEndpointOf(evaluator.ends, flow)]
  const isEgress = flow.direction === 'EGRESS'
  return endpointPairsOfConnection(evaluator, {
    own,
    peer,
    protocol,
    port,
    isEgress,
    backendPort: flow.detail?.backend?.port,
  })
}

export function endpointPairsOfConnection(
  evaluator: FlowEvaluator,
  connection: FlowConnection,
): readonly EndpointPair[] {
  const { peer, protocol, port, isEgress } = connection
  const own = localEndpointFor(evaluator, connection.own)
  if (own === null) return []
  return placesOf(evaluator, connection).map((place) => {
    const [source, target] = isEgress ? [own, place.endpoint] : [place.endpoint, own]
    return {
      source,
      target,
      protocol,
      port: isSameAtEveryPort(peer) ? port : place.port,
      isPortUnknown: place.unknownPort !== undefined,
    }
  })
}

/** Returns undefined for an allowed pair. */
export function evaluateEndpointPair(evaluator: FlowEvaluator, pair: EndpointPair): ClassPairVerdict | undefined {
  return evaluatePair(evaluator, pair)?.verdict
}

/** Returns the same without caching the denial, for a caller that visits each pair once. */
export function evaluateEndpointPairOnce(evaluator: FlowEvaluator, pair: EndpointPair): ClassPairVerdict | undefined {
  return evaluatePair(evaluator, pair, 'once')?.verdict
}

function evaluatePair(evaluator: FlowEvaluator, pair: EndpointPair, visits?: 'once'): CachedDenial | undefined {
  const { source, target, protocol, port } = pair
  evaluator.evaluated.egress.add(source.of)
  evaluator.evaluated.ingress.add(target.of)
  const doubt = missingLabelReason(evaluator.policyIndex, source, target)
  if (doubt !== undefined) {
    return createCachedDenial({ kind: 'unknown', reason: 'labels', sentence: doubt })
  }
  const locality = localityBetween(source, target)
  if (seenDestination(evaluator.policyIndex.semantics.view, target.via) !== undefined) {
    const key = `${source.of.id} ${target.of.id} ${locality} ${protocol} ${port} ${target.via?.address} ${target.via?.port}`
    if (!evaluator.translated.has(key)) {
      const verdict = explainPair(evaluator, pair)
      evaluator.translated.set(key, verdict && createCachedDenial(verdict))
    }
    return evaluator.translated.get(key)
  }
  const decision = decideConnection(evaluator.policyIndex, {
    source: source.of.id,
    target: target.of.id,
    protocol,
    port,
    locality,
  })
  if (decision === 'allowed') return undefined
  if (visits === 'once') return createCachedDenial(explainPair(evaluator, pair) ?? undecided)
  const known = cachedDenialsBetween(evaluator.refusals, pair, locality)
  const atPort = port * 4 + ported[protocol]
  const found = known.get(atPort)
  if (found !== undefined) return found
  const created = createCachedDenial(explainPair(evaluator, pair) ?? undecided)
  known.set(atPort, created)
  return created
}
