/** What a write needs to know about one namespace. It has no flows and no pods. */

import { invariant } from '#base/invariant'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { NamePolicyKind } from '#objects/model/policy-kinds'
import type { EditablePolicy } from '#policies/access/access-of'
import type { PolicyFiles } from '#policies/files/parse-policies'
import type { ParsedFiles } from '#policies/files/policy-files'
import type { PolicyKind } from '#policies/record/policy-name'
import type { PolicyPlatform } from '#policies/store/platform'
import type { Workspace } from '#policies/store/workspace'
import { lastingPoliciesIn, parseInput, rootOf } from '#policies/store/workspace'

/** The policy files of one namespace. */
export type PolicyFolder = {
  readonly namespace: string
  /** The directory as the user named it, with a final slash. */
  readonly root: string
  readonly files: PolicyFiles
  readonly parsed: ParsedFiles
}

export type ReconcileTarget = PolicyFolder & {
  readonly platform: PolicyPlatform
  /** The kind of a new policy, unless its rules need another. */
  readonly kind: PolicyKind
  readonly surroundings: TargetSurroundings
}

/** The answers that depend on a cluster or on its flows. */
export type TargetSurroundings = {
  readonly hasDefaultDeny: (direction: Direction) => boolean
  /** The directions in which a policy isolates its pods. */
  readonly isolatedBy: (policy: EditablePolicy) => readonly Direction[]
  /** True if a policy besides these denies this direction for every pod. */
  readonly isClosedWithout: (policies: readonly EditablePolicy[], direction: Direction) => boolean
  /** True if a new policy with this name would replace another. */
  readonly isNameTaken: (kind: PrintedKind, name: string) => boolean
  readonly countAddresses: (kind: NamePolicyKind, names: readonly string[]) => number
  readonly mayDelete: (emptied: EmptiedPolicy) => boolean
}

/** A policy of Portolan's that has lost its last rule. */
export type EmptiedPolicy = {
  readonly policy: EditablePolicy
  /** False if other rules have all the access of its former ones. */
  readonly losesAccess: boolean
  /** True if it has a person's comment, label or annotation. */
  readonly hasNotes: boolean
}

export type PrintedKind = PolicyKind | NamePolicyKind

/** Returns the policies of a namespace that its files have. A trial is temporary, and so is left out. */
export function policiesOfFolder({
  parsed,
  namespace,
}: Pick<PolicyFolder, 'parsed' | 'namespace'>): readonly EditablePolicy[] {
  return lastingPoliciesIn(parsed, namespace)
}

/** The workspace must have that namespace. */
export function folderOf(workspace: Workspace, namespace: string): PolicyFolder {
  const input = workspace.get(namespace)
  invariant(input !== undefined, `the workspace has the namespace ${namespace}`)
  return { namespace, root: rootOf(input), files: input.files, parsed: parseInput(namespace, input) }
}
