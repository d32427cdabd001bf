/** Reads the listeners of pods that refused a connection, and the state of stalled connections, within fixed limits. */
import { setImmediate as yieldToOthers } from 'node:timers/promises'
import { LRUCache } from 'lru-cache'
import { type PackedTuple, type TupleEndpoint, tupleAddress, tuplePort } from '#agent/capture-program/tuple'
import { openPodSockets, type PodSockets } from '#agent/kernel/capture/pod-sockets'
import type { Native } from '#agent/kernel/native'
import { listInterfaces } from '#agent/kernel/netlink/rtnetlink'
import { readPodLinks } from '#agent/kernel/node-state/read-pod-links'
import { Failure } from '#base/failure'
import { type Ip, parseIp, printEndpoint } from '#base/ip'
import type { PodListeners } from '#objects/model/pod-listeners'

export type SocketReader = {
  readonly noteRefusal: (address: string) => void
  /** The listeners of the requested addresses that are pods of this node, then of the pods that refused last. */
  readonly listeners: (requested: readonly string[]) => Promise<readonly PodListeners[]>
  /** Undefined if the kernel cannot be asked. */
  readonly isOpen: (interfaceIndex: number, tuple: PackedTuple) => boolean | undefined
  /** The ports on which the pod listens at this address. Undefined if the kernel cannot be asked. */
  readonly listeningPorts: (interfaceIndex: number, address: string) => readonly number[] | undefined
  readonly close: () => void
}

const maxPodsPerRequest = 8

export function createSocketReader(native: () => Native): SocketReader {
  const refusing = new LRUCache<string, true>({ max: 256, ttl: 900_000 })
  const scanned = new LRUCache<string, PodListeners>({ max: 256, ttl: 5000 })
  const cache = new LRUCache<'namespaces', ReadonlyMap<number, number | undefined>>({ max: 1, ttl: 1000 })
  let sockets: PodSockets | undefined

  function open(): PodSockets {
    sockets ??= openPodSockets(native())
    return sockets
  }

  function namespaceOf(interfaceIndex: number): number | undefined {
    const known =
      cache.get('namespaces') ?? new Map(listInterfaces(native()).map((one) => [one.index, one.peerNamespace]))
    if (!cache.has('namespaces')) cache.set('namespaces', known)
    return known.get(interfaceIndex)
  }

  function askPod<Answer>(interfaceIndex: number, ask: (namespace: number) => Answer): Answer | undefined {
    try {
      const namespace = namespaceOf(interfaceIndex)
      return namespace === undefined ? undefined : ask(namespace)
    } catch (error) {
      if (error instanceof Failure) return undefined
      throw error
    }
  }

  async function scan(namespace: number, address: string): Promise<PodListeners> {
    const portsAt = async (text: string): Promise<readonly number[]> => {
      await yieldToOthers()
      return open().listeningPorts(namespace, parseIp(text) as Ip)
    }
    const ports = await portsAt(address)
    const others: string[] = []
    const seen = new Set(ports)
    const isIpv6 = address.includes(':')
    for (const loopback of isIpv6 ? ['::1', '127.0.0.1'] : ['127.0.0.1', '::1']) {
      const found = (await portsAt(loopback)).filter((port) => !seen.has(port))
      // Only a socket on the wildcard address also matches an address that no interface has.
      const [unused, wildcard] = loopback === '::1' ? ['2001:db8::1', '::'] : ['192.0.2.1', '0.0.0.0']
      const everywhere = found.length > 0 && loopback.includes(':') !== isIpv6 ? await portsAt(unused) : []
      for (const port of found) {
        seen.add(port)
        others.push(printEndpoint(everywhere.includes(port) ? wildcard : loopback, port))
      }
    }
    return { address, ports: ports.slice(0, 256), others: others.slice(0, 256) }
  }

  return {
    noteRefusal: (address) => void refusing.set(address, true),
    async listeners(requested) {
      const wanted = [...new Set([...requested, ...refusing.keys()])]
      const links = wanted.length === 0 ? [] : readPodLinks(native())
      const found: PodListeners[] = []
      for (const address of wanted) {
        const link = links.find(({ addresses }) => addresses.includes(address))
        const namespace = link && namespaceOf(link.hostIndex)
        if (namespace === undefined || found.length === maxPodsPerRequest) continue
        if (!scanned.has(address)) scanned.set(address, await scan(namespace, address))
        found.push(...[scanned.get(address, { allowStale: true }) ?? []].flat())
      }
      return found
    },
    isOpen: (interfaceIndex, tuple) =>
      askPod(interfaceIndex, (namespace) => open().isOpen(namespace, endOf(tuple, 'local'), endOf(tuple, 'remote'))),
    listeningPorts: (interfaceIndex, address) =>
      askPod(interfaceIndex, (namespace) => open().listeningPorts(namespace, parseIp(address) as Ip)),
    close: () => sockets?.close(),
  }
}

function endOf(tuple: PackedTuple, side: 'local' | 'remote'): TupleEndpoint {
  return { ip: parseIp(tupleAddress(tuple, side)) as Ip, port: tuplePort(tuple, side) }
}
