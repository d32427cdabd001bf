/** The interface of a flow source, and the batch in which equal flows are added up until the next report. */
import type { Instant } from '#flows/instant'
import type { ReportedFlow } from '#wire/agent-report'

export type FlowSource = {
  /** Adds what happened since the last call. The final call also adds traffic that would otherwise wait. */
  readonly collect: (batch: FlowBatch, isFinal: boolean) => Promise<void>
  /** Called before a pod's new address is recorded, so that the pod's interface is known by then. */
  readonly refresh?: () => void
  /** Called once the collected flows are in the spool. */
  readonly commit?: () => void
  readonly interfaceCount: () => number
  readonly close: () => void
}

type Identity = Omit<ReportedFlow, 'time' | 'starts' | 'openedAt' | 'packets' | 'bytes'>

export type Observation = Pick<Identity, 'pod' | 'direction' | 'protocol' | 'peer' | 'decision'> & {
  readonly [Field in 'port' | 'failure' | 'rule' | 'service' | 'backend' | 'dnsName']: Identity[Field] | undefined
} & {
  readonly time: Instant
  readonly connections: number
  /** Set for further traffic on a connection that was reported before. */
  readonly openedAt: Instant | undefined
  readonly packets: number | undefined
  readonly bytes: number | undefined
}

export type FlowBatch = {
  readonly add: (observation: Observation) => void
  /** Observations since the last `take`. */
  readonly size: () => number
  readonly take: () => ReportedFlow[]
}

export function createFlowBatch(): FlowBatch {
  const flows = new Map<string, ReportedFlow>()
  let size = 0
  return {
    size: () => size,
    add(one) {
      size += Math.max(1, one.connections)
      const key = keyOf(one)
      let flow = flows.get(key)
      if (flow === undefined) {
        const { connections: _connections, ...fields } = one
        // JSON leaves out the fields that are undefined.
        flow = { ...fields, starts: [] } as ReportedFlow
        flows.set(key, flow)
      } else {
        if (one.packets !== undefined) flow.packets = (flow.packets ?? 0) + one.packets
        if (one.bytes !== undefined) flow.bytes = (flow.bytes ?? 0) + one.bytes
        if (one.openedAt !== undefined) flow.openedAt = Math.max(flow.openedAt ?? 0, one.openedAt)
      }
      for (let count = 0; count < one.connections; count++) flow.starts.push(one.time - flow.time)
    },
    take() {
      const taken = [...flows.values()]
      flows.clear()
      size = 0
      return taken
    },
  }
}

function keyOf(one: Observation): string {
  const { pod, service, backend } = one
  // The broker counts connections per hour, so a backlog must not merge across hours.
  // Further traffic goes to the owner of the peer's IP at one instant, so it merges only within a second.
  const period = one.openedAt === undefined ? Math.floor(one.time / 3.6e9) : `open ${Math.floor(one.time / 1e6)}`
  let key = `${pod.uid ?? `${pod.namespace}/${pod.name}`} ${one.direction} ${one.protocol} ${one.peer} ${one.port} ${period}`
  if (one.decision !== 'ALLOW') key += ` ${one.decision} ${one.failure} ${one.rule}`
  if (service !== undefined)
    key += ` ${service.address ?? service.name} ${service.port} ${backend?.address} ${backend?.port}`
  return one.dnsName === undefined ? key : `${key} ${one.dnsName}`
}
