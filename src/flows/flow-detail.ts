/** The facts that an agent records about a flow beyond its addresses. Flows that differ in them are separate rows. */
import type { FlowSignals } from './flow-signals'
import type { Labels, Workload } from './ip-owner'

export const flowFailures = ['refused', 'unanswered', 'denied'] as const
export type FlowFailure = (typeof flowFailures)[number]

/** The name is null if no known Service has the address. The address is null if the source gave only a name. */
export type CalledService = {
  readonly namespace: string | null
  readonly name: string | null
  readonly address: string | null
  readonly port: number | null
}

/** The destination after DNAT. The name is null if no known pod owned the address at the time of the flow. */
export type FlowBackend = {
  readonly address: string
  readonly port: number
  readonly namespace: string | null
  readonly name: string | null
  readonly workload: Workload | null
}

/** A pod of another cluster in a Cilium cluster mesh. */
export type RemotePod = {
  readonly cluster: string
  readonly namespace: string
  readonly name: string
  readonly workload?: Workload
  /** Only labels that survive a rollout. */
  readonly labels: Labels
}

/** The connections that the long memory merged at a limit. The flow is the latest of them, with the counts and times of all. */
export type MergedConnections = {
  readonly count: number
  readonly ports: readonly number[]
  /** The CIDR that covers the peers, if they are addresses. */
  readonly range?: string
  /** Set if they can belong to other jobs or bare pods than those of the flow. */
  readonly hasOtherEnds: boolean
  readonly hasOtherNames: boolean
}

export type FlowDetail = {
  /** The node that observed the flow. */
  readonly node?: string
  readonly service?: CalledService
  readonly backend?: FlowBackend
  /** The name that the pod resolved to the peer's address. */
  readonly dnsName?: string
  /** The peer, if it is in another cluster. No object of this cluster has its address. */
  readonly remotePod?: RemotePod
  /** Set if Cilium knew the peer's address as that of the API server. The objects list only its present addresses. */
  readonly isApiServer?: true
  /** Set if the connections were already open when the agent started. They prove nothing about the present policies. */
  readonly wasOpen?: true
  /** A name that the pod failed to resolve. Such a flow goes to the DNS server, and counts no connection. */
  readonly lookup?: string
  readonly failure?: FlowFailure
  /** The policy rule that denied the flow, or would have denied it in audit mode. */
  readonly rule?: string
  readonly merged?: MergedConnections
}

/** Optional measurements of a flow. Senders other than Portolan's agent omit them. */
export type CapturedFields = {
  readonly packets?: number
  readonly bytes?: number
  readonly signals?: FlowSignals
  readonly detail?: FlowDetail
}

/** Whether an agent saw the connection leave its node with the original destination. */
export function isUntranslated(detail: FlowDetail | undefined): boolean {
  return detail?.node !== undefined && detail.backend === undefined
}

/** A lowercase host name without wildcards. Pods choose the names they resolve, so other strings are not recorded. */
export function isHostName(name: string): boolean {
  return name.length <= 253 && /^[a-z0-9_-]{1,63}(\.[a-z0-9_-]{1,63})*$/.test(name)
}
