/** The interface of a flow source, and the batch in which equal flows are added up until the next report. */
import { getOrAdd } from '#base/get-or-add'
import type { Period } from '#flows/directory'
import { addSignals, type FlowSignals } from '#flows/flow-signals'
import { type Instant, microsPerSecond } from '#flows/instant'
import type { AgentState, ReportedFlow } from '#wire/agent-report'
import type { CaptureClock } from './capture-clock'
import type { CaptureHealth } from './capture-health'

export type SourceContext = {
  readonly batch: FlowBatch
  readonly clock: CaptureClock
  readonly health: CaptureHealth
  /** The addresses of the Node, once it has been read. */
  readonly addressesOfNode?: () => readonly string[]
}

export type FlowSource = {
  /** Adds the traffic since the last call to the batch. The final call also adds connections whose outcome is still pending. */
  readonly collect: (batch: FlowBatch, isFinal: boolean) => Promise<void>
  /** Called before a pod's new address is recorded, so that the pod's interface is known by then. */
  readonly refresh?: () => void
  /** Called once the collected flows are in the spool. */
  readonly commit?: () => void
  /** The periods since the last commit in which flows are missing. */
  readonly gaps?: () => readonly Period[]
  /** The node's own addresses that its traffic has shown. */
  readonly nodeAddresses?: () => readonly string[]
  readonly coverage?: () => Partial<AgentState>
  readonly interfaceCount: () => number
  readonly close: () => void
}

type Identity = Omit<ReportedFlow, 'time' | 'starts' | 'openedAt' | 'packets' | 'bytes' | 'signals'>

export type FlowObservation = Pick<Identity, 'pod' | 'direction' | 'protocol' | 'peer' | 'decision'> & {
  readonly [Field in 'port' | 'failure' | 'rule' | 'service' | 'backend' | 'dnsName']: Identity[Field] | undefined
} & {
  readonly time: Instant
  readonly connections: number
  /** When the connection was opened. It is set only for further traffic on a connection that was already reported. */
  readonly openedAt: Instant | undefined
  readonly packets: number | undefined
  readonly bytes: number | undefined
  readonly lookup?: string
  readonly remotePod?: Identity['remotePod'] | undefined
  readonly isApiServer?: true | undefined
  readonly wasOpen?: true | undefined
  readonly idleSince?: Instant | undefined
  /** The batch takes ownership of this object. */
  readonly signals?: FlowSignals | undefined
}

export type FlowBatch = {
  readonly add: (observation: FlowObservation) => void
  /** The number of observations since the last `take`. */
  readonly size: () => number
  /** Whether a connection among them failed or was denied. */
  readonly hasFailure: () => boolean
  readonly take: () => ReportedFlow[]
}

/** Flows by pod, peer and port. Three nested lookups are cheaper than building and hashing one string key per observation. */
type FlowIndex = Map<string, Map<string, Map<number | undefined, ReportedFlow[]>>>

export function createFlowBatch(): FlowBatch {
  const index: FlowIndex = new Map()
  const flows: ReportedFlow[] = []
  let size = 0
  return {
    size: () => size,
    hasFailure: () => flows.some(({ decision, signals }) => decision !== 'ALLOW' || signals?.failedAt !== undefined),
    add(one) {
      size += Math.max(1, one.connections)
      const similar = similarFlows(index, one)
      let flow = similar.find((other) => canMerge(other, one))
      if (flow === undefined) {
        flow = newFlow(one)
        similar.push(flow)
        flows.push(flow)
      } else {
        if (one.packets !== undefined) flow.packets = (flow.packets ?? 0) + one.packets
        if (one.bytes !== undefined) flow.bytes = (flow.bytes ?? 0) + one.bytes
        if (one.signals !== undefined) flow.signals = addSignals(flow.signals ?? {}, one.signals)
        if (one.idleSince !== undefined) flow.idleSince = Math.max(flow.idleSince ?? 0, one.idleSince)
        if (one.openedAt !== undefined) flow.openedAt = Math.max(flow.openedAt ?? 0, one.openedAt)
      }
      for (let count = 0; count < one.connections; count++) flow.starts.push(one.time - flow.time)
    },
    take() {
      index.clear()
      size = 0
      return flows.splice(0)
    },
  }
}

/** Names each field, because V8 copies a rest pattern several times slower. JSON leaves out undefined fields. */
function newFlow(one: FlowObservation): ReportedFlow {
  const {
    pod,
    direction,
    protocol,
    peer,
    port,
    decision,
    failure,
    rule,
    service,
    backend,
    dnsName,
    remotePod,
    isApiServer,
    wasOpen,
    idleSince,
    time,
    openedAt,
    packets,
    bytes,
    lookup,
    signals,
  } = one
  const flow = {
    pod,
    direction,
    protocol,
    peer,
    port,
    decision,
    failure,
    rule,
    service,
    backend,
    dnsName,
    remotePod,
    isApiServer,
    wasOpen,
    idleSince,
    time,
    openedAt,
    packets,
    bytes,
    lookup,
    signals,
    starts: [],
  }
  return flow satisfies Record<keyof ReportedFlow, unknown> as ReportedFlow
}

/** The flows with the same pod, remote address and port. */
function similarFlows(index: FlowIndex, { pod, direction, peer, backend, port }: FlowObservation): ReportedFlow[] {
  const byAddress = getOrAdd(index, pod.uid ?? `${pod.namespace}/${pod.name}`, newMap)
  const byPort = getOrAdd(byAddress, direction === 'EGRESS' ? (backend?.address ?? peer) : peer, newMap)
  return getOrAdd(byPort, port, newList)
}

const newMap = <Key, Value>(): Map<Key, Value> => new Map()
const newList = (): ReportedFlow[] => []

function canMerge(flow: ReportedFlow, one: FlowObservation): boolean {
  // The broker counts connections per hour, so a backlog must not merge across hours.
  // Further traffic goes to the owner of the peer's IP at one instant, so it merges only within a second.
  const period = one.openedAt === undefined ? 3600 * microsPerSecond : microsPerSecond
  return (
    (flow.openedAt === undefined) === (one.openedAt === undefined) &&
    Math.floor(flow.time / period) === Math.floor(one.time / period) &&
    flow.direction === one.direction &&
    flow.protocol === one.protocol &&
    flow.peer === one.peer &&
    flow.decision === one.decision &&
    flow.failure === one.failure &&
    flow.rule === one.rule &&
    flow.dnsName === one.dnsName &&
    flow.remotePod?.name === one.remotePod?.name &&
    flow.isApiServer === one.isApiServer &&
    flow.wasOpen === one.wasOpen &&
    (flow.idleSince === undefined) === (one.idleSince === undefined) &&
    flow.lookup === one.lookup &&
    flow.service?.address === one.service?.address &&
    flow.service?.namespace === one.service?.namespace &&
    flow.service?.name === one.service?.name &&
    flow.service?.port === one.service?.port &&
    flow.backend?.address === one.backend?.address &&
    flow.backend?.port === one.backend?.port
  )
}
