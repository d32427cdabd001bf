/**
 * The types of CiliumNetworkPolicy, CiliumClusterwideNetworkPolicy and CiliumCIDRGroup. Cilium distinguishes an absent
 * list from an empty one, so absent fields stay undefined. Every part records its field path.
 */
import type { Meta } from './meta'
import type { LabelSelector } from './selector'

/** The prefix under which a pod's identity carries its namespace's labels. */
export const namespaceLabelPrefix = 'io.cilium.k8s.namespace.labels.'

/** A selector key can have a source prefix, as in `k8s:app`. Without one, it matches any source. */
export type CiliumSelector = { readonly path: string; readonly selector: LabelSelector }

export type CiliumStringField = { readonly path: string; readonly text: string }

export type CidrRule = {
  readonly path: string
  readonly cidr?: string
  readonly except: readonly CiliumStringField[]
  readonly groupRef?: string
  readonly groupSelector?: LabelSelector
}

/** A `k8sService` or `k8sServiceSelector`. The namespace defaults to the policy's. */
export type ServiceRef = {
  readonly path: string
  readonly namespace?: string
  readonly name?: string
  readonly selector?: LabelSelector
}

export type FqdnSelector = { readonly path: string; readonly matchName?: string; readonly matchPattern?: string }

/** `port` is a number or name as a string. An absent protocol means any. */
export type CiliumPort = {
  readonly path: string
  readonly port?: string
  readonly endPort?: number
  readonly protocol?: string
}

export type CiliumListener = { readonly name: string; readonly priority?: number }

/** `method`, `urlPath` and `host` are regular expressions. */
export type HttpRule = {
  readonly method?: string | undefined
  readonly urlPath?: string | undefined
  readonly host?: string | undefined
  /** The conditions are not read, because they can have a token. */
  readonly hasHeaderConditions: boolean
}

/** The numbers count the rules of each kind. */
export type L7Rules = {
  readonly http?: number
  readonly httpRules?: readonly HttpRule[]
  readonly kafka?: number
  readonly dns?: readonly FqdnSelector[]
  readonly l7proto?: string
  readonly l7?: number
}

export type PortRule = {
  readonly path: string
  readonly ports: readonly CiliumPort[]
  readonly rules?: L7Rules
  readonly listener?: CiliumListener
  readonly serverNames?: readonly string[]
  readonly terminatesTls: boolean
  readonly originatesTls: boolean
}

export type IcmpField = { readonly path: string; readonly family: string; readonly type: number | string }

export type IcmpRule = { readonly path: string; readonly fields: readonly IcmpField[] }

export type AuthenticationMode = 'required' | 'disabled' | 'test-always-fail'

/**
 * One entry of `ingress`, `egress`, `ingressDeny` or `egressDeny`. `endpoints` holds `fromEndpoints` or `toEndpoints`, and
 * so on.
 */
export type CiliumRuleEntry = {
  readonly path: string
  readonly endpoints?: readonly CiliumSelector[]
  readonly requires?: readonly CiliumSelector[]
  readonly cidrs?: readonly CiliumStringField[]
  readonly cidrSets?: readonly CidrRule[]
  readonly entities?: readonly CiliumStringField[]
  readonly nodes?: readonly CiliumSelector[]
  readonly groups?: readonly CiliumStringField[]
  readonly services?: readonly ServiceRef[]
  readonly fqdns?: readonly FqdnSelector[]
  readonly toPorts?: readonly PortRule[]
  readonly icmps?: readonly IcmpRule[]
  readonly authentication?: AuthenticationMode
}

export const ciliumSections = ['ingress', 'ingressDeny', 'egress', 'egressDeny'] as const
export type CiliumSection = (typeof ciliumSections)[number]

/** In the same order as in the CRD. */
export const ciliumEntities = [
  'all',
  'world',
  'cluster',
  'cluster-mesh',
  'host',
  'init',
  'ingress',
  'unmanaged',
  'remote-node',
  'health',
  'none',
  'kube-apiserver',
] as const

/** The `spec` of a policy, or one entry of `specs`. */
export type CiliumSpec = {
  readonly path: string
  readonly endpointSelector?: CiliumSelector
  readonly nodeSelector?: CiliumSelector
  readonly sections: { readonly [S in CiliumSection]?: readonly CiliumRuleEntry[] }
  readonly enableDefaultDeny: { readonly ingress?: boolean; readonly egress?: boolean }
}

export type CiliumPolicy = {
  readonly meta: Meta
  readonly isClusterwide: boolean
  readonly specs: readonly CiliumSpec[]
}

export type CiliumCidrGroup = { readonly meta: Meta; readonly cidrs: readonly CiliumStringField[] }

/** A CiliumIdentity object, whose name is the identity number. */
export type CiliumIdentityObject = {
  readonly meta: Meta
  readonly number: number
  /** Keyed by `source:key`. */
  readonly labels: Readonly<Record<string, string>>
}

/** A CiliumEndpoint, or one entry of a CiliumEndpointSlice. */
export type CiliumEndpointObject = {
  readonly meta: Meta
  /** The endpoint ID on its node. */
  readonly id?: number
  readonly identity?: number
  readonly labels: readonly string[]
  readonly addresses: readonly string[]
}

/** A CiliumNode, which has addresses that the Node lacks, such as the router IP. */
export type CiliumNodeObject = {
  readonly meta: Meta
  /** `isAssumed` marks an address that is not in the input. */
  readonly addresses: readonly { readonly type: string; readonly address: string; readonly isAssumed?: boolean }[]
  readonly podCIDRs: readonly string[]
  /** The addresses of the health and ingress endpoints. */
  readonly healthIps: readonly string[]
  readonly ingressIps: readonly string[]
  /** `spec.encryption.key`, or 0 without encryption. */
  readonly encryptionKey: number
}

/** ICMP types by name. Mirrors pkg/policy/api/icmp.go, Cilium 1.16 to 1.19, including its typo `RouterSelection`. */
const icmpTypes: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  IPv4: {
    EchoReply: 0,
    DestinationUnreachable: 3,
    Redirect: 5,
    Echo: 8,
    EchoRequest: 8,
    RouterAdvertisement: 9,
    RouterSelection: 10,
    TimeExceeded: 11,
    ParameterProblem: 12,
    Timestamp: 13,
    TimestampReply: 14,
    Photuris: 40,
    ExtendedEchoRequest: 42,
    ExtendedEchoReply: 43,
  },
  IPv6: {
    DestinationUnreachable: 1,
    PacketTooBig: 2,
    TimeExceeded: 3,
    ParameterProblem: 4,
    EchoRequest: 128,
    EchoReply: 129,
    MulticastListenerQuery: 130,
    MulticastListenerReport: 131,
    MulticastListenerDone: 132,
    RouterSolicitation: 133,
    RouterAdvertisement: 134,
    NeighborSolicitation: 135,
    NeighborAdvertisement: 136,
    RedirectMessage: 137,
    RouterRenumbering: 138,
    ICMPNodeInformationQuery: 139,
    ICMPNodeInformationResponse: 140,
    InverseNeighborDiscoverySolicitation: 141,
    InverseNeighborDiscoveryAdvertisement: 142,
    HomeAgentAddressDiscoveryRequest: 144,
    HomeAgentAddressDiscoveryReply: 145,
    MobilePrefixSolicitation: 146,
    MobilePrefixAdvertisement: 147,
    DuplicateAddressRequestCodeSuffix: 157,
    DuplicateAddressConfirmationCodeSuffix: 158,
    ExtendedEchoRequest: 160,
    ExtendedEchoReply: 161,
  },
}

/** Returns undefined if the family has no such type. */
export function icmpNumber(family: string, type: number | string): number | undefined {
  const table = icmpTypes[family === 'IPv6' ? 'IPv6' : 'IPv4'] ?? {}
  if (typeof type === 'string' && Object.hasOwn(table, type)) return table[type]
  const number = typeof type === 'string' && /^\d{1,3}$/.test(type) ? Number(type) : type
  return typeof number === 'number' && Number.isInteger(number) && number >= 0 && number <= 255 ? number : undefined
}
