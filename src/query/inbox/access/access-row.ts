/** A row of a workload's ingress or egress, and what the rows are made from. */

import type { Side } from '#policies/needs/need'
import type { PodOwner } from '#policies/record/pod-owners'
import type { AccessAction, Connection } from './access-change'
import type { RowRule, RuleSources } from './describe-rules'

export type AccessRow = {
  /** An `uncertain` connection may or may not be allowed. An `undecided` one is recorded or declared, and has no rule. */
  readonly state: 'allowed' | 'uncertain' | 'waiting' | 'blocked' | 'undecided'
  readonly peer: string
  /** `NAMESPACE/KIND/NAME`, if the peer is a workload. */
  readonly workload: string | null
  readonly ports: string
  /** One sentence for each decision, reason, declaration and foreign policy. */
  readonly why: readonly string[]
  readonly lastUse: string
  /** The number of its connections, and of its failed attempts. */
  readonly traffic: string
  readonly rules: readonly RowRule[]
  /** Null if no pattern names it. */
  readonly connection: Connection | null
  /** The ids of the recorded or declared connections that make it up. */
  readonly ids: readonly string[]
  readonly actions: readonly AccessAction[]
}

export type RowSetting = RuleSources & {
  readonly owner: PodOwner
  /** The end at which the peers are. */
  readonly side: Side
}
