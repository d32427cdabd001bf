/** An item of a review: one difference between the policy files and the evidence. */

import { sha256Hex } from '#base/hash'
import type { CompiledPolicy } from '#network/policy/rules/policy-rule'
import type { Need, Widening } from '#policies/needs/need'
import type { PodOwner } from '#policies/record/pod-owners'

export const itemKinds = ['denied', 'open', 'unseen', 'unused', 'fragile'] as const
export type ItemKind = (typeof itemKinds)[number]

export const choiceVerbs = ['allow', 'deny', 'remove'] as const
export type ChoiceVerb = (typeof choiceVerbs)[number]

/** A rule, or one of its peers or ports. `path` is its field, such as `spec.ingress[0].from[1]`. */
export type RulePart = { readonly policy: CompiledPolicy; readonly path: string }

export type Item = {
  readonly id: string
  readonly kind: ItemKind
  readonly title: string
  readonly evidence: readonly string[]
  /** The needs that the item is about. For an unseen workload, the declared ones that the files deny. */
  readonly connections: readonly Need[]
  readonly parts: readonly RulePart[]
  /** Set if `--allow` adds rules for `connections`, and says for which revision of their ends. */
  readonly adds?: 'current' | 'next'
  /** Set if those rules name more than `connections`. */
  readonly widening?: Widening | undefined
  /** Set if `--allow` opens this workload to everything. */
  readonly leavesOpen?: PodOwner
  /** Set if it takes other decisions than the rest of its kind. */
  readonly verbs?: readonly ChoiceVerb[]
  /** Set if a decision is stored for each of `connections`, and not for the item. */
  readonly isDecidedByNeed?: boolean
  /** Set if an acceptance is stored for each of these, so that the item returns for any other. */
  readonly accepts?: readonly { readonly id: string; readonly title: string }[]
  /** Set if `--allow all` takes it. */
  readonly isRoutine?: boolean
  /** Set if `--allow usual` takes it. */
  readonly isUsual?: boolean
}

const verbs: Readonly<Record<ItemKind, readonly ChoiceVerb[]>> = {
  denied: ['allow', 'deny'],
  open: ['allow', 'remove'],
  unseen: ['allow', 'deny'],
  unused: ['allow', 'remove'],
  fragile: ['allow'],
}

export function verbsOf(item: Item): readonly ChoiceVerb[] {
  return item.verbs ?? verbs[item.kind]
}

/** `meaning` must not depend on pods, counts or the places of rules. */
export function itemId(kind: ItemKind, namespace: string, meaning: string): string {
  return sha256Hex(`${kind} ${namespace} ${meaning}`, 8).toLowerCase()
}
