/** The part of the store that the review of the applied policies reads. */
import type { WithFailedPods } from '#flows/failed-pods'
import type { StoredFlow } from '#flows/flow'
import type { Instant } from '#flows/instant'

/** The workload or bare pod at which flows were recorded. */
export type Recorder = { readonly namespace: string; readonly name: string; readonly isBarePod: boolean }

export type FailingRecorder = Recorder & { readonly lastFailure: Instant; readonly newestStart: Instant }

/** The latest flow of a connection, with the counts and times of all. `key` names the connection among those of its recorder. */
export type SummedFlow = { readonly key: string; readonly flow: WithFailedPods<StoredFlow> }

/** `isTruncated` is set if the last day alone has more connections than the limit. */
export type RecorderHistory = { readonly flows: readonly WithFailedPods<StoredFlow>[]; readonly isTruncated: boolean }

export type SuspectReads = {
  /** The most recent failures first. */
  readonly failingRecorders: (since: Instant) => Promise<readonly FailingRecorder[]>
  /** The keys of the newest flows that began to fail since that time. */
  readonly newFailures: (since: Instant) => Promise<readonly string[]>
  readonly flows: (keys: readonly string[]) => Promise<readonly StoredFlow[]>
  readonly successes: (namespace: string, since: Instant) => Promise<readonly SummedFlow[]>
  /** The whole record of the connections that have failed, and of those with these keys. */
  readonly history: (recorder: Recorder, keys: readonly string[], now: Instant) => Promise<RecorderHistory>
  /** The latest single flows of the connections with these keys, with their signals. */
  readonly podFlows: (recorder: Recorder, keys: readonly string[], since: Instant) => Promise<readonly StoredFlow[]>
  readonly recordedSince: (namespace: string) => Promise<Instant | null>
}

export const maxConnectionsOfRecorder = 50
