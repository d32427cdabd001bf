/** Records the traffic of a made-up cluster, and prints it as the broker's flows. */

import { packetsOf } from './mesh'
import {
  apiService,
  type Call,
  type Connection,
  connectionOf,
  type End,
  serviceAddressOf,
  timeOf,
  type World,
} from './world'

export type Attempt = Connection & {
  readonly call: Call
  readonly day: number
  readonly failure?: 'refused' | 'unanswered'
}

/** The attempts of one day. `allows` is the verdict of the applied policies. */
export function attemptsOn(world: World, day: number, allows = (_: Connection) => true): Attempt[] {
  return world.calls.flatMap((call) => {
    const connection = call.days.includes(day) && connectionOf(world, call, day)
    if (!connection) return []
    const refusal = call.isRefused ? 'refused' : undefined
    const packets = packetsOf(world, connection)
    // A waypoint relays only what reaches it, and a tunnel connects although the application refuses.
    return packets.slice(0, allows(packets[0]) ? undefined : 1).map((packet) => ({
      ...packet,
      call,
      day,
      failure: allows(packet) ? (packet.port === connection.port ? refusal : undefined) : 'unanswered',
    }))
  })
}

export function printFlows(attempts: readonly Attempt[]): string {
  return attempts
    .flatMap(flowsOf)
    .map((flow) => `${JSON.stringify(flow)}\n`)
    .join('')
}

/** The minutes of the day at which an attempt is first and last seen. Pods start at midnight. */
export function minutesOf({ client, call: { hits = 40, isLongLived } }: Attempt): readonly [number, number] {
  if (isLongLived) return [1, 2]
  return hits < 5 || client.workload?.kind === 'CronJob' ? [120, 121] : [1, 1438]
}

function flowsOf(attempt: Attempt): object[] {
  const { client, server, port, protocol, call, day, failure } = attempt
  const { hits = 40, bytes = hits * 4000 } = call
  const [first, last] = minutesOf(attempt)
  const traffic = {
    firstSeen: timeOf(day, first),
    lastSeen: timeOf(day, last),
    hits,
    bytes: failure ? 0 : bytes,
    protocol,
    decision: failure ? 'DROP' : 'ALLOW',
    failure,
  }
  const flows: object[] = []
  if (client.kind === 'pod')
    flows.push({
      ...traffic,
      direction: 'EGRESS',
      pod: renderPod(client, 0),
      peer: renderPeer(server, port),
      ...renderService(attempt),
    })
  if (server.kind === 'pod' && (failure !== 'unanswered' || client.kind !== 'pod'))
    flows.push({ ...traffic, direction: 'INGRESS', pod: renderPod(server, port), peer: renderPeer(client, 0) })
  return flows
}

function renderService({ server, port, isThroughService, call }: Attempt): object {
  if (call.isToApiService) {
    const peer = { kind: 'service', namespace: 'default', name: 'kubernetes', ...apiService }
    return { peer, node: 'node-1', backend: { address: server.address, port } }
  }
  if (!isThroughService) return {}
  const { namespace, name, servicePort = port } = server.workload
  const peer = { kind: 'service', namespace, name, address: serviceAddressOf(server.workload), port: servicePort }
  return { peer, backend: { address: server.address, port } }
}

function renderPod({ namespace, name, address, labels, workload }: End, port: number): object {
  const owner = workload.kind === 'Pod' ? null : { kind: workload.kind, name: workload.name }
  return { namespace, name, uid: `pod-${address}`, address, port, labels, workload: owner }
}

function renderPeer(end: End, port: number): object {
  if (end.kind === 'pod') return { kind: 'pod', ...renderPod(end, port) }
  if (end.kind === 'node') return { kind: 'node', namespace: '', name: 'node-2', address: end.address, port }
  return { kind: null, address: end.address, port, dnsName: end.name }
}
