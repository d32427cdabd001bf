/** The causes of a recorded failure. */
import type { ObjectRef } from '#base/finding'
import type { FailureCause } from '#flows/recorded-failure'

export type Cause = {
  readonly cause: FailureCause
  readonly message: string
  readonly hint: string
  readonly evidence?: string[]
  /** The node with the fault, and the code of its finding. There is no code if its Service rules are stale or missing. */
  readonly fault?: { readonly node: string; readonly code: string | undefined }
  /** The policy that denies the connection. */
  readonly policy?: ObjectRef | undefined
}
