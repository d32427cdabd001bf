/** The input of `policy import`: each handwritten policy, and the reasons for which one stays as it is. */

import type { Direction } from '#network/policy/rules/policy-rule'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { EditablePolicy } from '#policies/access/access-of'
import type { PolicyComment } from './policy-comments'

export type FoundPolicy = {
  readonly manifest: RawObject
  /** Unset for a kind that has no lines, such as a policy of Calico. */
  readonly parsed: EditablePolicy | undefined
  /** False if the rest of Portolan could not evaluate it beside the lines. */
  readonly isValid: boolean
  /** Its file and line. It is unset for a policy of the cluster. */
  readonly place: string | undefined
  readonly comments: readonly PolicyComment[]
  /** Set if it must stay, whatever its rules are. */
  readonly obstacle: StayReason | undefined
  /** Set if its deployer deletes it from the cluster once the files lack it. */
  readonly isPruned: boolean
}

export type StayReason =
  /** It is outside the named paths or namespaces, and is not reported. */
  | { readonly kind: 'unselected' }
  | { readonly kind: 'platform' | 'placeholder' | 'hook' | 'patched' | 'no-namespace' | 'unsupported-kind' }
  /** No file of the repository is known to have its text. */
  | { readonly kind: 'untraced' }
  | { readonly kind: 'generated'; readonly file: string }
  | { readonly kind: 'chart'; readonly chart: string }
  /** A deployer, a controller or another directory has applied it. */
  | { readonly kind: 'owned'; readonly owner: string }
  | { readonly kind: 'patched-elsewhere'; readonly users: readonly string[] }
  | { readonly kind: 'invalid' | 'rejected'; readonly problem: string }
  | { readonly kind: 'duplicate'; readonly place: string }
  /** The edit of its file would not be exact. */
  | { readonly kind: 'not-removable' }
  | { readonly kind: 'unrendered'; readonly name: string; readonly problem: string }
  /** An undeclared cluster deploys its file too. `command` imports it for all. */
  | { readonly kind: 'shared'; readonly users: readonly string[]; readonly command: string }
  /** Its document also renders a policy that stays. */
  | {
      readonly kind: 'tied'
      readonly namespace: string | undefined
      readonly cluster: string | undefined
      readonly isUnselected: boolean
    }
  /** The deployer of its namespace's folder does not follow the same commits as its own. */
  | { readonly kind: 'held'; readonly deployer: string; readonly hold: string }
  | { readonly kind: 'undeployed-folder'; readonly deployer: string; readonly folder: string }
  /** Its deployer cannot list a folder of the cluster's directory. */
  | {
      readonly kind: 'partial-source' | 'searched' | 'no-overlay'
      readonly deployer: string
      readonly directory: string
    }
  /** The render of the result has shown a problem. */
  | { readonly kind: 'changed'; readonly problem: string }
  /** `unread` is the place of a policy for all pods on which the import cannot rely. */
  | { readonly kind: 'no-default-deny'; readonly direction: Direction; readonly unread: string | undefined }
  | { readonly kind: 'field'; readonly path: string }
  /** A `deny` line would take away some of its access. */
  | { readonly kind: 'denied' }

export type ImportedPolicy = FoundPolicy & { readonly parsed: EditablePolicy }

export type StayingPolicy = FoundPolicy & { readonly obstacle: StayReason }
