/** What a row says about itself if a broker has added up several flows in it, often those of several pods. */
import type { Instant } from './instant'

/** A pod with the namespace, the workload and the labels of the row's own pod, and the times of all its summed flows. */
export type SummedPod = {
  readonly name: string
  readonly uid: string | null
  readonly address: string | null
  readonly firstSeen: Instant
  readonly lastSeen: Instant
}

/** The times of a sum are not those of its own pod. Each pod is in the `pods` of one of the sums of a response. */
export type FlowSum = { readonly id: string; readonly pods: readonly SummedPod[] }

/** The most sums whose flows one request can ask for. It keeps the URL under the 8 KiB limit of common proxies. */
export const maxSumsPerRequest = 25
