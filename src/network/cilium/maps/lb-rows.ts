/** Collects load balancer entries, and assigns Service and backend IDs in order. */

import { type Ip, parseIp, printEndpoint, printIp } from '#base/ip'
import { protocolNumbers } from '#base/ip-protocols'
import type { Prefix } from '#base/prefix'
import type { Protocol } from '#objects/model/service'
import type { EntrySource } from './map-source'
import type { NodeContext } from './node-context'
import type { BackendState, PortBackend } from './service-backends'
import type { FrontendType } from './service-flags'

export type BackendRow = {
  readonly id: number
  readonly ip: Ip
  readonly port: number
  /** 0 in releases that do not distinguish protocols. */
  readonly protocol: number
  readonly state: BackendState
  readonly source: EntrySource
}

/** A frontend and its backend slots in the Service map. Slot 0 holds the frontend itself. */
export type ServiceRow = {
  readonly type: FrontendType
  readonly ip: Ip
  readonly port: number
  readonly protocol: number
  readonly scope: 'external' | 'internal'
  readonly isSurrogate: boolean
  readonly isWildcard: boolean
  readonly flags: number
  readonly revNat: number
  /** 0 for the agent's default, 1 for random, 2 for Maglev. */
  readonly algorithm: number
  readonly affinitySeconds?: number
  readonly slots: readonly BackendRow[]
  /** A local redirect that does not apply to traffic from its own backends. */
  readonly skipsBackends?: boolean
  /** The Maglev weight of each slot. Absent if no EndpointSlice sets a weight. */
  readonly weights?: readonly (number | undefined)[]
  /** Terminating backends. They follow `slots`, outside the count, and get no new connections. */
  readonly inactiveSlots?: readonly BackendRow[]
  readonly source: EntrySource
}

export type NewFrontend = Omit<ServiceRow, 'protocol' | 'revNat' | 'isWildcard'> & { readonly protocol: Protocol }

export type NewBackend = Omit<BackendRow, 'id' | 'protocol'> & { readonly protocol: Protocol }

export type LoadBalancerMaps = {
  readonly services: ServiceRow[]
  readonly backends: Map<string, BackendRow>
  readonly sourceRanges: { readonly revNat: number; readonly prefix: Prefix; readonly source: EntrySource }[]
  readonly protocolOf: (protocol: Protocol) => number
  readonly addFrontend: (frontend: NewFrontend) => ServiceRow
  readonly addBackend: (backend: NewBackend) => BackendRow
  readonly backendOf: (backend: PortBackend, protocol: Protocol) => BackendRow
}

/** Both IP families share one ID pool for Services and one for backends. */
export function createLoadBalancerMaps({ settings }: NodeContext): LoadBalancerMaps {
  const services: ServiceRow[] = []
  const places = new Map<string, number>()
  const backends = new Map<string, BackendRow>()
  const protocolOf = (protocol: Protocol): number => (settings.hasProtocolKeys ? protocolNumbers[protocol] : 0)
  const add = (address: string, { protocol, ...backend }: NewBackend): BackendRow => {
    const number = protocolOf(protocol)
    const row = { ...backend, id: backends.size + 1, protocol: number }
    backends.set(`${address} ${number}`, row)
    return row
  }
  return {
    services,
    backends,
    sourceRanges: [],
    protocolOf,
    addBackend(backend) {
      const address = printEndpoint(printIp(backend.ip), backend.port)
      return backends.get(`${address} ${protocolOf(backend.protocol)}`) ?? add(address, backend)
    },
    backendOf: ({ endpoint, state }, protocol) =>
      backends.get(`${endpoint.text} ${protocolOf(protocol)}`) ??
      add(endpoint.text, {
        ip: parseIp(endpoint.ip) ?? { family: 'ipv4', words: [0] },
        port: endpoint.port,
        protocol,
        state,
        source: endpointSource(endpoint.endpoint),
      }),
    addFrontend({ protocol, ...frontend }) {
      const number = protocolOf(protocol)
      const key = `${printIp(frontend.ip)} ${frontend.port} ${number} ${frontend.scope}`
      const there = places.get(key)
      const owner = there === undefined ? undefined : services[there]
      // A load balancer IP can be a node IP, as with the ServiceLB of k3s. The Service keeps its frontend.
      const isService = owner !== undefined && owner.type !== 'HostPort' && owner.type !== 'LocalRedirect'
      if (isService && frontend.type === 'HostPort') return owner
      // If service keys have no protocol, a later Service at the same address and port replaces the earlier one.
      const revNat = (there ?? services.length) + 1
      const row = { ...frontend, protocol: number, revNat, isWildcard: false }
      places.set(key, revNat - 1)
      services[revNat - 1] = row
      return row
    },
  }
}

function endpointSource({ targetRef, addresses }: PortBackend['endpoint']['endpoint']): EntrySource {
  const note = `endpoint ${addresses[0] ?? ''}`
  if (targetRef === undefined) return { by: 'services', note }
  const { kind, namespace, name } = targetRef
  const object = namespace === undefined ? { kind, name } : { kind, namespace, name }
  return { by: 'services', object, path: 'status.podIPs', note: 'from its EndpointSlice' }
}
