/** A snapshot is one policy generation, compiled for one direction of one interface instance. */
import type { Action, Direction, Entry } from './entry'

export type SnapshotRule = {
  /** From `ruleNameHash`. The names themselves are read from the cluster. */
  readonly nameHash: bigint
  readonly action: Action
  readonly counterRow: number
}

export type Snapshot = {
  /** Identifies the interface instance. */
  readonly token: bigint
  readonly direction: Direction
  /** The policy's UID, at most 64 bytes. */
  readonly policyUid: string
  readonly generation: number
  /** The publication that first bound this policy here. Connections end when it changes, but survive an edit. */
  readonly binding: number
  /** A counter that includes failed publications, so two snapshots of one interface never share a value. */
  readonly publication: number
  readonly stateful: boolean
  readonly rules: readonly SnapshotRule[]
  readonly entries: readonly Entry[]
}
