/** Asks the kernel about the TCP sockets of a pod, by the ID that the pod's network namespace has on the node. */

import {
  renderSocketProgram,
  socketQueryLayout,
  socketQueryMap,
  tcpStates,
} from '#agent/capture-program/render-socket-program'
import type { TupleEndpoint } from '#agent/capture-program/tuple'
import type { Ip } from '#base/ip'
import { openBpf } from '../bpf/bpf-sys'
import { closeMap, createMap, encodeU32Key, lookUpMapEntry, updateMapEntry } from '../bpf/maps'
import { closeProgram, type LoadedProgram, loadProgram, testRun } from '../bpf/programs'
import type { Native } from '../native'

export type PodSockets = {
  /** The ports on which a connection to this address would be accepted. It takes 65,535 lookups in one system call. */
  readonly listeningPorts: (namespace: number, ip: Ip) => readonly number[]
  /** Whether the pod's program still has this connection open. */
  readonly isOpen: (namespace: number, local: TupleEndpoint, remote: TupleEndpoint) => boolean
  readonly close: () => void
}

export function openPodSockets(native: Native): PodSockets {
  const bpf = openBpf(native)
  const map = createMap(bpf, socketQueryMap)
  const programs = new Map<number, LoadedProgram>()

  /** Returns the socket state for each of `count` ports, from the local port on. */
  function lookUp(namespace: number, local: TupleEndpoint, remote: TupleEndpoint, count: number): Buffer {
    const size = local.ip.family === 'ipv4' ? 4 : 16
    const program = programs.get(size) ?? loadProgram(bpf, 'pc_socket', renderSocketProgram(size), () => map.fd)
    programs.set(size, program)
    const query = Buffer.alloc(socketQueryLayout.size)
    for (const [index, word] of [...remote.ip.words, ...local.ip.words].entries())
      query.writeUInt32BE(word >>> 0, 4 * index)
    query.writeUInt16BE(remote.port, 2 * size)
    query.writeInt32LE(namespace, socketQueryLayout.namespace)
    query.writeUInt32LE(local.port, socketQueryLayout.port)
    updateMapEntry(bpf, map, encodeU32Key(0), query)
    testRun(bpf, program.fd, { packet: Buffer.alloc(64), repeat: count })
    const start = socketQueryLayout.states + local.port
    return (lookUpMapEntry(bpf, map, encodeU32Key(0)) ?? query).subarray(start, start + count)
  }

  return {
    listeningPorts(namespace, ip) {
      // No connection comes from port 0, so only listeners match.
      const states = lookUp(namespace, { ip, port: 1 }, { ip, port: 0 }, 65_535)
      const ports: number[] = []
      for (let at = states.indexOf(tcpStates.listen); at >= 0; at = states.indexOf(tcpStates.listen, at + 1))
        ports.push(at + 1)
      return ports
    },
    isOpen(namespace, local, remote) {
      const [state] = lookUp(namespace, local, remote, 1)
      return state === tcpStates.established || state === tcpStates.closeWait
    },
    close() {
      for (const program of programs.values()) closeProgram(program)
      closeMap(map)
    },
  }
}
