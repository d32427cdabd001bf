/** The hops at which a plugin evaluates a connection: the peer and the port that it sees in each direction. */
import { parseIp } from '#base/ip'
import type { Direction } from '#network/policy/rules/policy-rule'
import { classOf } from './classify'
import type { CalledService, Endpoint, EndpointClass, Locality } from './endpoint'
import type { PluginView } from './plugin-view'
import type { PolicyIndex } from './policy-index'
import type { DirectionEndpoints } from './select-rules'
import type { ProtocolAndPort } from './semantics'

export type Hop = { readonly ends: DirectionEndpoints; readonly at: ProtocolAndPort }

/** `target` and `at` are the backend and its port. */
export type HopConnection = {
  readonly source: EndpointClass
  readonly target: EndpointClass
  readonly locality: Locality
  readonly at: ProtocolAndPort
  readonly via?: CalledService | undefined
}

export function hopsOf(policyIndex: PolicyIndex, connection: HopConnection): Readonly<Record<Direction, Hop>> {
  const { source, target, locality, at, via } = connection
  const ingress = { ends: { subject: target, peer: source, locality }, at }
  const seen = source.kind === 'pod' ? seenDestination(policyIndex.semantics.view, via) : undefined
  if (seen === undefined || via === undefined)
    return { egress: { ends: { subject: source, peer: target, locality }, at }, ingress }
  const peer = { ...classOf(policyIndex, seen), endpoint: seen }
  const ends = { subject: source, peer, locality: 'apart' } as const
  const called = { ...at, port: via.port }
  // AWS maps the port of a rule only to the first Service port with that target (LookupServiceListenPort), so no other matches.
  // The client's node evaluates the ClusterIP, and the backend's node the translated packet.
  if (seen.kind === 'address' && seen.service !== undefined)
    return {
      egress: {
        ends: { ...ends, peer: { ...peer, ports: target.ports } },
        at: { ...called, selectorPort: via.isShadowed ? 0 : at.port, servicePorts: via.ports },
      },
      ingress,
    }
  return { egress: { ends, at: called }, ingress: { ends: { ...ends, subject: peer, peer: source }, at: called } }
}

/** What the client's policies see of a call to a Service. Undefined if that is the backend. */
export function seenDestination(view: PluginView | undefined, via: CalledService | undefined): Endpoint | undefined {
  if (view === undefined || via === undefined) return undefined
  const isDns = via.port === 53
  if (isDns && view.redirect?.addresses.includes(via.address)) return { kind: 'pod', pod: view.redirect.pod }
  const isHeld = isDns && view.heldAddresses?.includes(via.address)
  const ip = isHeld || view.seesClusterIps ? parseIp(via.address) : undefined
  return ip && { kind: 'address', ip, ...(!isHeld && { service: via }) }
}
