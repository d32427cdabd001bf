/** What an agent's status says about the pods that it does not capture. */
import type { Instant } from './instant'

export const uncapturedReasons = ['no-interface', 'attach-failed', 'secondary-interface'] as const
export type UncapturedReason = (typeof uncapturedReasons)[number]

export const uncapturedReasonTexts: Readonly<Record<UncapturedReason, string>> = {
  'no-interface': 'it has no veth on the node (macvlan, ipvlan, netkit or SR-IOV)',
  'attach-failed': 'the capture programs cannot be attached to its interface',
  'secondary-interface': 'one of its secondary networks has no veth on the node',
}

/** An agent that has not reported for longer than this has the health `silent`. */
export const silentAfterSeconds = 30

export const bypassText =
  'some packets bypass the capture hook, so DNS names, inbound one-way UDP and inbound drops can be missing'

/** Whether the agent has read the connections that were open at its start. */
export const openConnectionsStates = ['reading', 'read', 'missing'] as const
export type OpenConnectionsState = (typeof openConnectionsStates)[number]

/** The part of an agent's status that describes its coverage. */
export type AgentCoverage = {
  readonly node: string
  readonly health: 'ok' | 'degraded' | 'silent'
  readonly source: 'bpf' | 'hubble' | 'none'
  readonly lost: Readonly<Record<string, number>>
  readonly uncaptured?: readonly { namespace: string; name: string; reason: UncapturedReason }[]
  readonly repliesBypassHook?: boolean
  /** A status that was stored by 0.12.0 or earlier lacks it. */
  readonly openConnections?: OpenConnectionsState
  readonly interruptedSince?: Instant
  readonly lastOutage?: { readonly from: Instant; readonly until: Instant }
}
