/** An item of a review: one difference between the policy files and the evidence. */

import type { CompiledPolicy, PeerMatch } from '#network/policy/rules/policy-rule'
import type { Baseline } from '#policies/assessment/baselines'
import type { Decision } from '#policies/decisions/decisions'
import type { ItemKind } from '#policies/decisions/ids'
import type { Need, Widening } from '#policies/needs/need'
import { namespacesOf } from '#policies/needs/need'
import type { Trial } from '#policies/trial/list-trials'

export const choiceVerbs = ['allow', 'deny', 'remove'] as const
export type ChoiceVerb = (typeof choiceVerbs)[number]

/** A rule, or one of its peers or ports. `path` is its field, such as `spec.ingress[0].from[1]`. */
export type RulePart = {
  readonly policy: CompiledPolicy
  readonly path: string
  /** The peers that would lose access with it, besides those of its item. */
  readonly bystanders?: readonly PeerMatch[]
}

/** What `--allow` stores in the decisions of a namespace. */
export type Acceptance = Pick<Decision, 'id' | 'subject' | 'period' | 'digest'> & { readonly namespace: string }

/** An item is listed under one namespace, also if it concerns several. */
export type ListedItem = Item & { readonly namespace: string }

export type Item = {
  readonly id: string
  /** The ids that earlier releases gave it. */
  readonly formerIds?: readonly string[]
  readonly kind: ItemKind
  readonly title: string
  readonly evidence: readonly string[]
  /** The needs that the item is about. For an unseen workload, the declared ones that the files deny. */
  readonly connections: readonly Need[]
  readonly parts: readonly RulePart[]
  /** Set if `--allow` adds rules for `connections`, and says for which revision of their ends. `later` is that of the repository. */
  readonly adds?: 'current' | 'next' | 'later'
  /** Set if those rules name more than `connections`. */
  readonly widening?: Widening | undefined
  /** Set if it takes other decisions than the rest of its kind. */
  readonly verbs?: readonly ChoiceVerb[]
  /** Set if a decision is stored for each of `connections`, and not for the item. */
  readonly isDecidedByNeed?: boolean
  /** Set if a denial is stored once, for all clients of this kind. */
  readonly crowd?: string
  /** Set if an acceptance is stored for each of these, so that the item returns for any other. */
  readonly accepts?: readonly Acceptance[]
  readonly isScan?: boolean
  /** Set if `--allow` writes a rule for every pod of the closed namespaces. */
  readonly offer?: Baseline | 'dns-proxy'
  /** The same connections with a wider rule, under another id. */
  readonly alternative?: Item
  /** Its connections fail under the applied policies. */
  readonly isBlocked?: boolean
  /** They are blocked, and were usual or are declared. */
  readonly isExpected?: boolean
  /** The trial through which alone its connections work. */
  readonly trial?: Trial
  /** Set if a decision about it is one about each of these. */
  readonly members?: readonly Item[]
  /** A command that is the way forward. */
  readonly command?: string | undefined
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

export function namespacesOfItem({ namespace, kind, connections, accepts = [] }: ListedItem): ReadonlySet<string> {
  const ends = kind === 'unused' ? [] : connections.flatMap(namespacesOf)
  return new Set([namespace, ...ends, ...accepts.map((one) => one.namespace)])
}
