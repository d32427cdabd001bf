/** The path of a packet and its reply through a cluster, for any datapath. */
import type { Finding, ObjectRef, Origin } from '#base/finding'
import type { Ip } from '#base/ip'
import type { Pod } from './pod'
import type { Hop, TraceTarget, Verdict } from './trace'

export type PathProtocol = 'TCP' | 'UDP' | 'SCTP' | 'ICMP' | 'ICMPv6'

/** An address and its owner: a pod, a node, or neither if it is external. */
export type PathEndpoint = {
  readonly ip: Ip
  readonly pod?: Pod
  readonly node?: string
  /** Set if the user named the sender instead of giving its IP, so that its routes select the source address. */
  readonly isByName?: boolean
}

/** The packet to follow. It starts a new connection, unless the given state already tracks it. */
export type PathQuery = {
  readonly source: PathEndpoint
  /** Can also be a Service address, which has no owner. */
  readonly destination: PathEndpoint
  readonly protocol: PathProtocol
  /** For ICMP, the identifier. */
  readonly sourcePort: number
  /** For ICMP, the type. */
  readonly port: number
  /** The ICMP code. Defaults to 4 (fragmentation needed) for type 3, and otherwise to 0. */
  readonly icmpCode?: number
  /** The node where an external packet enters. Defaults to the destination's node, or the first node. */
  readonly entryNode?: string
  /** The `ip:port` of the backend to follow. Defaults to the datapath's choice, or the first backend. */
  readonly backend?: string
  readonly isReplyWanted: boolean
  /** The packet that an ICMP error quotes. */
  readonly about?: IcmpInnerPacket
  /** No policy is evaluated. Each step at which one applies has `seenPeer` instead, and the packet goes on. */
  readonly passesPolicies?: boolean
  /** Set if the network plugin masquerades the packet on its way from the pod's node to another node. Says why. */
  readonly masqueradedBy?: string | undefined
}

/** Why the network plugin masquerades a pod's call to another node, or why the input does not show whether it does. */
export type NodeMasquerade = { readonly kind: 'masqueraded' | 'unknown'; readonly because: string }

/** The other end of a connection, as the policies of one direction see it. */
export type SeenPeer = {
  readonly direction: 'ingress' | 'egress'
  readonly ip: Ip
  /** The destination port. */
  readonly port: number
  /** The node that has the address. */
  readonly node?: string | undefined
  /** The packet carries Cilium's identity `world`, whoever has the address. */
  readonly isWorld?: boolean
}

export type FiveTuple = {
  readonly protocol: PathProtocol
  readonly source: Ip
  readonly sourcePort: number
  readonly destination: Ip
  readonly port: number
}

/** What kube-proxy's rules do with a packet: one result for each backend. */
export type HostTranslation =
  | {
      readonly kind: 'translated'
      readonly ip: Ip
      readonly port: number
      readonly share: number
      readonly isMasqueraded: boolean
    }
  | { readonly kind: 'stopped'; readonly verdict: Verdict }

/** Returns no result if no rule matches the packet. */
export type HostTranslator = (node: string, way: 'wire' | 'process', packet: FiveTuple) => readonly HostTranslation[]

/** The packet quoted in an ICMP error, as the error's sender received it. An echo's identifier is its source port. */
export type IcmpInnerPacket = FiveTuple

/** `node` is absent outside the cluster. `device` is an interface of the node, or a pod and its interface. */
export type PathLocation = {
  readonly node?: string
  readonly device?: string
  /** Where the step runs: `cgroup/connect4`, `tc ingress`, `xdp`, `routing`, `wire`, or a netfilter hook. */
  readonly hook: string
  readonly program?: string
}

/** A map lookup, printed as the datapath's own tool would. `value` is absent for a miss. */
export type MapLookup = {
  readonly map: string
  readonly key: string
  readonly value?: string
  readonly object?: ObjectRef
  readonly path?: string
  readonly origin?: Origin
}

/** `by` is the BPF helper that makes the change, if any. */
export type HeaderChange = {
  readonly field: string
  readonly before: string
  readonly after: string
  readonly by?: string
}

/** The packet after a step. The mark is in hex, and encapsulations are listed outermost last. */
export type PathPacket = {
  readonly protocol: string
  /** The ICMP type and code, if `protocol` describes an ICMP packet. */
  readonly icmp?: { readonly type: number; readonly code?: number }
  readonly source: string
  readonly destination: string
  /** The packet that an ICMP error quotes. */
  readonly about?: string
  readonly mark?: string
  readonly identity?: number
  readonly wrappedIn?: string
}

/** Where Hubble observes a packet. */
export type ObservationPoint = `${'to' | 'from'}-${'endpoint' | 'proxy' | 'host' | 'stack' | 'overlay' | 'network'}`

/** `audit` means that policy would deny the packet but audit mode forwards it. */
export type PolicyCheck = {
  readonly direction: 'ingress' | 'egress'
  readonly decision: 'allowed' | 'denied' | 'unknown' | 'audit'
}

/** `did` and `because` are display text. Programs read the typed fields. */
export type PathStep = {
  readonly point?: ObservationPoint
  readonly policy?: PolicyCheck
  readonly seenPeer?: SeenPeer
  readonly proxyPort?: number
  readonly at: PathLocation
  readonly did: string
  readonly because: string
  readonly packet: PathPacket
  readonly lookups?: readonly MapLookup[]
  readonly changes?: readonly HeaderChange[]
  /** The object that caused the step. */
  readonly object?: ObjectRef
  readonly origin?: Origin
  /** The netfilter hops within this step. */
  readonly hops?: readonly Hop[]
  /** The fraction of connections that take this step. Absent if all do. */
  readonly share?: number
}

/** The datapath's drop reason code and name. */
export type DropReason = { readonly number: number; readonly name: string }

export type OneWayPath = {
  readonly steps: readonly PathStep[]
  readonly verdict: Verdict
  readonly drop?: DropReason
  /** The final destinations, with their shares under load balancing. */
  readonly targets: readonly TraceTarget[]
}

/** A conntrack or NAT entry of one node, as its tool prints it. */
export type StateTableEntry = {
  readonly node: string
  readonly table: string
  readonly row: string
  /** For Cilium's conntrack and NAT maps, the entry's raw key in hex. */
  readonly key?: string
  readonly isNew: boolean
}

export type PacketPath = {
  readonly datapath: 'cilium' | 'iptables' | 'nftables'
  readonly request: OneWayPath
  /** Absent if no reply was requested, or if the request was not delivered. */
  readonly reply?: OneWayPath
  readonly before: readonly StateTableEntry[]
  readonly after: readonly StateTableEntry[]
  readonly findings: readonly Finding[]
}
