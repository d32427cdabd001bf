/** What the two sources of `portolan record` have in common: the Jobs with copied agents, and Hubble Relay. */

import type { Failure } from '#base/failure'
import type { PostJson } from '../broker-post'
import type { StartProblem } from '../own-pods/own-pod'

export type RecorderHooks = {
  /** Returns the connection to the broker for the reports of one node. */
  readonly createPoster: () => PostJson
  /** The node's flows are missing from now on, until it reports again. */
  readonly interrupted: (node: string, reason: string) => void
  readonly warn: (message: string) => void
}

export type Recorder = {
  /** The nodes that it is meant to record. Others can join. */
  readonly nodes: () => readonly string[]
  /** Why a node that has not captured yet is still waited for. With `isLasting`, waiting does not help. */
  readonly problemOf: (node: string) => StartProblem | undefined
  /** Set once the cluster refuses to run the recorder. That is no fault of a single node. */
  readonly refusal?: () => Failure | undefined
  /** The UIDs of the Jobs and pods that it has created. */
  readonly ownUids: ReadonlySet<string>
  /** Reports what the source still holds back of the flows up to `endedAt`, a time in milliseconds. */
  readonly drain?: (endedAt: number, signal: AbortSignal) => Promise<void>
  /** Ends the capture, and deletes what it has created. */
  readonly stop: () => Promise<void>
}
