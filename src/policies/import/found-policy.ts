/** The input of `policy import`: each handwritten policy, and the reasons for which one stays as it is. */

import type { Direction } from '#network/policy/rules/policy-rule'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { EditablePolicy } from '#policies/access/access-of'
import type { PolicyComment } from './policy-comments'

export type FoundPolicy = {
  readonly manifest: RawObject
  /** Unset for a kind that has no lines, such as a policy of Calico. */
  readonly parsed: EditablePolicy | undefined
  /** Its file and line. It is unset for a policy of the cluster. */
  readonly place: string | undefined
  readonly comments: readonly PolicyComment[]
  /** Set if it must stay, whatever its rules are. */
  readonly obstacle: StayReason | undefined
  /** Set if its deployer deletes it from the cluster once the files lack it. */
  readonly isPruned: boolean
}

export type StayReason =
  /** Another cluster reads its file, or its text is not what gets deployed. */
  | { readonly kind: 'locked'; readonly cause: string }
  | { readonly kind: 'outside' }
  /** A deployer or another directory has applied it. */
  | { readonly kind: 'owned'; readonly owner: string }
  | { readonly kind: 'no-namespace' }
  /** The edit of its file, or of the kustomization that lists it, would not be exact. */
  | { readonly kind: 'not-removable' }
  | { readonly kind: 'unsupported-kind' }
  /** The default deny of its namespace has the kind `usual`. */
  | { readonly kind: 'other-kind'; readonly usual: string }
  | { readonly kind: 'no-default-deny'; readonly direction: Direction }
  | { readonly kind: 'field'; readonly path: string }
  /** A `deny` line would take away some of its access. */
  | { readonly kind: 'denied' }

export type ImportedPolicy = FoundPolicy & { readonly parsed: EditablePolicy }

export type StayingPolicy = FoundPolicy & { readonly obstacle: StayReason }
