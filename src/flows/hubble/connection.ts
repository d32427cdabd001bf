/** What the events of one connection have shown, and the flows that follow from them. */
import { directionOf, observedFlowsOf, observedSidesOf } from '../file/hubble-row'
import type { RowReporter } from '../file/row'
import { type HubbleEvent, isPolicyDrop } from '../hubble-event'
import type { Instant } from '../instant'
import type { ObservedFlow } from '../observed-flow'
import type { AddressOwners } from './address-owners'

/** A flow, with the facts of its events that only an agent reports. */
export type JoinedFlow = Pick<HubbleEvent, 'node' | 'service' | 'deniedBy'> & {
  readonly flow: { -readonly [Field in keyof ObservedFlow]: ObservedFlow[Field] }
  /** A policy of the flow's own pod dropped it. */
  readonly isDenied: boolean
  /** A field mask hides which end was observed, so the pod may be on another node. */
  readonly isInferred: boolean
}

/** All that decides the flows of an event. Comparing the parts is cheaper than joining them. */
type EventKind = readonly (string | number | undefined)[]

export type Connection = {
  readonly client: string
  readonly server: string
  /** The node of its first event. */
  readonly node: string | null
  firstSeen: Instant
  lastSeen: Instant
  isDropped: boolean
  /** The client's node, if it recorded a SYN. */
  synNode: string | null | undefined
  hasArrived: boolean
  /** Until a request is seen, the flows come from replies, which show less. */
  hasRequest: boolean
  /** The flows of each kind of event, so that only the first event of a kind is converted. */
  kinds: { readonly key: EventKind; readonly flows: readonly JoinedFlow[] }[]
  /** For a live reader: the flows that it has taken, each with its `lastSeen` at that moment. */
  taken: Map<string, Instant> | undefined
}

export function openConnection(client: string, server: string, node: string | null, time: Instant): Connection {
  return {
    client,
    server,
    node,
    firstSeen: time,
    lastSeen: time,
    isDropped: false,
    synNode: undefined,
    hasArrived: false,
    hasRequest: false,
    kinds: [],
    taken: undefined,
  }
}

const noFlows: readonly JoinedFlow[] = []

/** Adds an event whose source is the client, and returns the flows that are new. */
export function addRequest(
  connection: Connection,
  request: HubbleEvent,
  time: Instant,
  reading: RowReporter,
): readonly JoinedFlow[] {
  const key = kindOf(request)
  const known = connection.kinds.find((kind) => kind.key.every((part, place) => part === key[place]))?.flows
  const flows = known ?? convert(request, time, reading)
  if (known === undefined && flows.length > 0) connection.kinds.push({ key, flows })
  for (const { flow, isInferred } of flows) {
    flow.firstSeen = Math.min(flow.firstSeen, time)
    flow.lastSeen = Math.max(flow.lastSeen, time)
    if (request.isSyn === true && connection.hasRequest && flow.direction === 'EGRESS')
      connection.synNode = request.node
    if (flow.direction === 'INGRESS' && flow.decision !== 'DROP' && !isInferred) connection.hasArrived = true
  }
  return known === undefined ? flows : noFlows
}

function kindOf(request: HubbleEvent): EventKind {
  const { source, destination, verdict, dnsNames } = request
  const client = source.pod ?? source.labels[0]
  const server = destination.pod ?? destination.labels[0]
  return [directionOf(request), observedSidesOf(request).length, verdict, client, server, dnsNames.join()]
}

function convert(request: HubbleEvent, time: Instant, reading: RowReporter): readonly JoinedFlow[] {
  const side = directionOf(request)
  return observedFlowsOf(request, time, reading).map((flow) => ({
    flow,
    node: request.node,
    service: request.service,
    deniedBy: flow.direction === side ? request.deniedBy : undefined,
    isDenied: flow.direction === side && isPolicyDrop(request),
    isInferred: side === undefined && !(request.source.isLocal && request.destination.isLocal),
  }))
}

/** One flow for each verdict, observing pod and name. */
export function flowsOf(connection: Connection, hasFailed: boolean, owners: AddressOwners): readonly JoinedFlow[] {
  const distinct: JoinedFlow[] = []
  for (const { flows } of connection.kinds) {
    for (const recorded of flows) {
      const flow = owners.attribute(hasFailed ? { ...recorded.flow, decision: 'DROP' } : recorded.flow)
      const joined = flow === recorded.flow ? recorded : { ...recorded, flow }
      const place = distinct.findIndex((one) => isSameRecord(one.flow, flow))
      const same = distinct[place]
      if (same === undefined) distinct.push(joined)
      else distinct[place] = merge(same, joined)
    }
  }
  // The first event of a connection can lack the name.
  return distinct.filter(
    ({ flow }) => flow.detail || !distinct.some((one) => one.flow.detail && isSameEnds(one.flow, flow)),
  )
}

function merge(first: JoinedFlow, second: JoinedFlow): JoinedFlow {
  return {
    flow: {
      ...first.flow,
      firstSeen: Math.min(first.flow.firstSeen, second.flow.firstSeen),
      lastSeen: Math.max(first.flow.lastSeen, second.flow.lastSeen),
    },
    node: first.isInferred ? second.node : first.node,
    service: first.service ?? second.service,
    deniedBy: first.deniedBy ?? second.deniedBy,
    isDenied: first.isDenied || second.isDenied,
    isInferred: first.isInferred && second.isInferred,
  }
}

function isSameRecord(left: ObservedFlow, right: ObservedFlow): boolean {
  return isSameEnds(left, right) && left.detail?.dnsName === right.detail?.dnsName
}

function isSameEnds(left: ObservedFlow, right: ObservedFlow): boolean {
  return (
    left.direction === right.direction &&
    left.decision === right.decision &&
    left.pod.name === right.pod.name &&
    left.peer?.name === right.peer?.name &&
    left.peer?.entity === right.peer?.entity &&
    left.outcome?.kind === right.outcome?.kind
  )
}
