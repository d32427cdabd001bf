/** A stand-in for Hubble Relay that sends its events as fast as the client reads, many in each write. */
import { once } from 'node:events'
import { createServer, type ServerHttp2Stream } from 'node:http2'
import type { AddressInfo } from 'node:net'
import protobuf from 'protobufjs'
import { encode, timestampOf } from '../../test/hubble/replay-server'
import { events, podCount, podOf } from '../bench-hubble'

export type BulkRelay = { readonly address: string; readonly close: () => void }

/** A stream ends after the last batch, unless the request is one to follow. */
export async function startBulkRelay(nodes: readonly string[], batches: () => Iterable<Buffer[]>): Promise<BulkRelay> {
  async function answer(stream: ServerHttp2Stream, path: string): Promise<void> {
    const [request] = await once(stream, 'data')
    stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true })
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }))
    if (path.endsWith('/GetNodes')) {
      stream.end(frame([encode('nodes', { nodes: nodes.map((name) => ({ name, state: 1 })) })]))
      return
    }
    for (const batch of batches()) {
      if (!stream.write(frame(batch))) await once(stream, 'drain')
    }
    const isEmptyRequest = request.readUInt32BE(1) === 0
    if (isEmptyRequest) stream.end()
  }
  const server = createServer({ maxSessionMemory: 100 }).on('stream', (stream, headers) => {
    stream.on('error', () => undefined)
    void answer(stream, headers[':path'] ?? '')
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, close: () => server.close() }
}

function frame(messages: readonly Buffer[]): Buffer {
  return Buffer.concat(
    messages.flatMap((message) => {
      const header = Buffer.alloc(5)
      header.writeUInt32BE(message.length, 1)
      return [header, message]
    }),
  )
}

export const syntheticPods = Array.from({ length: podCount }, (_, number) => podOf(number))

/** In each round, every pod opens one connection. Protobuf fields can be concatenated, so most bytes are encoded once. */
export function* syntheticRounds(rounds: number): Generator<Buffer[]> {
  const fixedParts = syntheticPods.flatMap((client, number) => {
    const server = syntheticPods[(number + 2) % podCount] ?? client
    return events.map(([at, sender, , point]) => {
      const here = at === 'client' ? client : server
      const [from, to] = sender === 'server' ? [server, client] : [client, server]
      const endOf = (pod: typeof client): Buffer =>
        encode('endpoint', JSON.parse(pod === here ? pod.local : pod.remote))
      return encode('flow', {
        verdict: 'FORWARDED',
        Type: 'L3_L4',
        node_name: here.node,
        IP: { source: from.ip, destination: to.ip },
        source: endOf(from),
        destination: endOf(to),
        event_type: { type: point ? 4 : 5 },
        trace_observation_point: point,
        traffic_direction: at === 'client' ? 'EGRESS' : 'INGRESS',
        is_reply: { value: sender === 'server' },
      })
    })
  })
  const flowTag = 10
  for (let round = 0; round < rounds; round++) {
    const time = timestampOf(new Date().toISOString())
    const changingParts = events.map(([, sender, flags = '']) => {
      const [source_port, destination_port] = sender === 'server' ? [8080, 32_768 + round] : [32_768 + round, 8080]
      const TCP = {
        source_port,
        destination_port,
        flags: Object.fromEntries(flags.split('+').map((flag) => [flag, true])),
      }
      return encode('flow', { time, l4: { TCP } })
    })
    yield fixedParts.map((fixed, place) => {
      const flow = Buffer.concat([fixed, changingParts[place % events.length] as Buffer])
      return protobuf.Writer.create().uint32(flowTag).bytes(flow).finish() as Buffer
    })
  }
}
