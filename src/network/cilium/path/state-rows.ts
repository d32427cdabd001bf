/** The types of conntrack, NAT, affinity and socket entries. Mirrors bpf/lib/conntrack.h and bpf/lib/nat.h, Cilium 1.16 to 1.19. */
import type { Family, Ip } from '#base/ip'
import type { FiveTuple } from '#objects/model/path'
import type { NatAddress } from './packet'

export type CtDirection = 'OUT' | 'IN'

/** The addresses and ports of a connection's first packet, in the order that a dump prints them. */
export type ConntrackTuple = FiveTuple

export const ctFlags = {
  rxClosing: 1,
  txClosing: 2,
  loopback: 8,
  seenNonSyn: 16,
  nodePort: 32,
  proxyRedirect: 64,
  dsr: 128,
  fromL7: 256,
  fromTunnel: 1024,
} as const

export type CtRow = ConntrackTuple & {
  readonly direction: CtDirection
  readonly isService: boolean
  readonly isRelated: boolean
  readonly flags: number
  readonly revNat: number
  readonly sourceIdentity: number
  /** Set for Service entries. */
  readonly backendId?: number
  /** The frontend address of a DSR connection. */
  readonly nat?: NatAddress
}

export type NatRow = ConntrackTuple & {
  readonly direction: CtDirection
  readonly to: NatAddress
  readonly needsCt: boolean
}

export type AffinityRow = {
  readonly client: Ip
  readonly isSocket: boolean
  readonly revNat: number
  readonly backendId: number
}

export type SocketRow = {
  readonly backend: string
  readonly frontend: string
  readonly family: Family
  readonly revNat: number
}
