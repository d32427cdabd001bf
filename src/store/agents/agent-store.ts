/** The part of the store that agents write to. */
import type { BadRow } from '#flows/flow'
import type { Instant } from '#flows/instant'
import type { AgentState, NodeReport } from '#wire/agent-report'

export type AgentStore = {
  readonly report: (post: AgentPost) => Promise<ReportResult>
  /** The report without the pods that are known to run on other nodes, and without their flows. */
  readonly keepOwnPods: (node: string, report: NodeReport) => Promise<NodeReport>
  /** Sorted by node name. */
  readonly list: () => Promise<readonly StoredAgent[]>
}

export type AgentPost = {
  readonly node: string
  readonly clockOffset: number
  readonly state: AgentState
  readonly report: NodeReport
  readonly now: Instant
  readonly limits: { readonly futureSeconds: number; readonly pastSeconds: number }
}

export type ReportResult = { readonly stored: number; readonly merged: number; readonly bad: readonly BadRow[] }

export type StoredAgent = {
  readonly node: string
  readonly lastReport: Instant
  readonly clockOffset: number
  readonly state: AgentState
}
