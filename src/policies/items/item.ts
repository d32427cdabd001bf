/** An item of a review: one difference between the policy files and the evidence, and what the user can do about it. */

import type { Prefix } from '#base/prefix'
import type { CompiledPolicy, PeerMatch } from '#network/policy/rules/policy-rule'
import type { Baseline } from '#policies/assessment/baselines'
import { type Need, namespacesOf, type Widening } from '#policies/needs/need'
import type { LabeledPods } from '#policies/record/pod-groups'
import type { Decision, Denial } from '#policies/store/decisions'
import type { ItemKind } from '#policies/store/item-id'
import type { ReviewSection } from '#wire/review-sections'
import type { Choice, ChoiceVerb } from './choices'
import type { Fact } from './facts'

/** `kind` is the item's code. Each file of `codes/` adds the facts that only its items have. */
export type AnySituation = { readonly kind: string }

export type Item<Situation extends AnySituation = AnySituation> = DecisionScope & {
  readonly id: string
  /** The id that its choices print, if `id` would stay the same although its rules admit something else. */
  readonly offerId?: string | undefined
  /** Set if its rule is wider than its one connection. This id allows only what was recorded. */
  readonly connectionId?: string | undefined
  /** Further ids that name it, such as that of a member of a series, or the one that a broker prints. */
  readonly aliases?: readonly string[]
  /** Decides whether it blocks READY. */
  readonly kind: ItemKind
  readonly section: ReviewSection
  /** Names the item for a reader, also in the decisions file and in the comment of a rule. No code reads it. */
  readonly title: string
  readonly situation: Situation
  readonly facts: readonly Fact[]
  readonly choices: readonly Choice[]
  /** The verbs that it has no choice for, because their write would add a conflict. */
  readonly withheld?: readonly ChoiceVerb[]
  /** `--allow all` takes an item with either value. */
  readonly takenBy?: 'usual' | 'all' | undefined
  /** Further namespaces that it blocks, besides those of its connections. */
  readonly namespaces?: readonly string[]
  /** The teams that answer for it, if those are not the teams of its connections. */
  readonly owners?: readonly string[]
  /** Set for new traffic. It has the rules that let it through, and the bytes that it has carried. */
  readonly newTraffic?: { readonly parts: readonly RulePart[]; readonly bytes: number } | undefined
  /** Set for an open rule that a person has written. `key` is the same for its copies in other policies. */
  readonly habit?: { readonly key: string; readonly subject: string; readonly titleFor: (subjects: string) => string }
  /** The same connections with a wider rule, under another id. */
  readonly alternative?: Item
  /** Further choices, each with its own id: a narrower rule, or patterns to store or withdraw. */
  readonly furtherOffers?: readonly Item[]
}

/** What a decision about an item edits and stores. */
type DecisionScope = {
  /** The needs that the item is about. For an unseen workload, the declared ones that the files deny. */
  readonly connections: readonly Need[]
  readonly parts: readonly RulePart[]
  /**
   * Set if `--allow` adds rules for `connections`, and says for which revision of their ends. `later` is that of the repository.
   * With `lasting`, the connections work, and the new rules stand beside those of `parts`.
   */
  readonly adds?: 'current' | 'next' | 'later' | 'lasting'
  /** Set if those rules name more than `connections`. */
  readonly widening?: Widening | undefined
  /** Set if `--allow` writes a rule for every pod of the closed namespaces. */
  readonly offer?: Baseline | 'dns-proxy'
  /** Set if `--allow` stores these patterns. */
  readonly patterns?: readonly string[]
  /** Set if `--allow` states these groups, and then allows `members`. */
  readonly groups?: readonly LabeledPods[]
  /** What the rules of those groups admit. */
  readonly admits?: readonly Admitted[]
  /** Set if a decision is stored for each of `connections`, and not for the item. */
  readonly isDecidedByNeed?: boolean
  /** Set if that decision is stored only in the item's own namespace. */
  readonly isStoredAtOneEnd?: boolean
  /** Set if `--remove` enforces this stored denial. */
  readonly deniedSet?: Denial
  /** Set if a denial is stored once, for all clients of this kind. */
  readonly crowd?: string
  /** Set if `title` names a group in place of its one member. A stored decision names that member, and so outlasts the group. */
  readonly titleOfMember?: string
  /** Set if an acceptance is stored for each of these, so that the item returns for any other. */
  readonly accepts?: readonly Acceptance[]
  /** Set if a decision about it is one about each of these. One without a namespace has that of the item. */
  readonly members?: readonly (Item & { readonly namespace?: string })[]
}

/** `text` is a description if the grammar of patterns has no word for an end, such as `any client`. Ids hash it. */
export type Admitted = {
  readonly text: string
  readonly isPattern: boolean
  /** The pattern for the rule of a guessed server, whose `text` is a description. */
  readonly guessed?: string | undefined
}

/** A rule, or one of its peers or ports. `path` is its field, such as `spec.ingress[0].from[1]`. */
export type RulePart = {
  readonly policy: CompiledPolicy
  readonly path: string
  /** The peers that would lose access with it, besides those of its item. */
  readonly bystanders?: readonly PeerMatch[]
  /** Set if it admits everyone. A handwritten policy that has no other rule is deleted with it. */
  readonly isOpenRule?: true
}

/** With `except`, the part stays, and loses only these addresses. */
export type ClosedPart = RulePart & { readonly except?: readonly Prefix[] }

/** What `--allow` stores in the decisions of a namespace. */
export type Acceptance = Pick<Decision, 'id' | 'subject' | 'period' | 'digest'> & { readonly namespace: string }

/** An item is listed under one namespace, also if it concerns several. */
export type ListedItem<Situation extends AnySituation = AnySituation> = Item<Situation> & { readonly namespace: string }

/** The ids of a further choice, which must have none of those of its item. */
export function withOnlyId(id: string): Required<Pick<Item, 'id' | 'aliases' | 'offerId' | 'connectionId'>> {
  return { id, aliases: [], offerId: undefined, connectionId: undefined }
}

/** The item itself, and each of its choices that has another id. */
export function offersOf(item: Item): readonly Item[] {
  return [item, ...(item.alternative === undefined ? [] : [item.alternative]), ...(item.furtherOffers ?? [])]
}

/** The items that a decision about this one is made for. */
export function leavesOf(item: Item): readonly Item[] {
  return item.members?.flatMap(leavesOf) ?? [item]
}

/** True if `--ask` takes this id: its rules are for its own connections, and not for a pattern or for every pod. */
export function canWait({ kind, situation, facts, connections, patterns, groups, offer }: Item): boolean {
  const isAboutConnections = kind === 'denied' || situation.kind === 'connection-undecided'
  if (facts.some((fact) => fact.kind === 'inside-denial')) return false
  return isAboutConnections && connections.length > 0 && (patterns ?? groups ?? offer) === undefined
}

/** Returns the item as `--deny` takes it. Only as the item of a connection does a wait lose its rule and leave all other access as it is. */
export function itemToDeny<Denied extends Item>(item: Denied): Denied {
  return item.situation.kind === 'connection-waiting' ? { ...item, kind: 'denied' } : item
}

export function hasId(item: Item, id: string): boolean {
  return item.id === id || item.offerId === id
}

export function verbsOf({ choices }: Pick<Item, 'choices'>): readonly ChoiceVerb[] {
  return choices.map(({ verb }) => verb)
}

export function namespacesOfItem({
  namespace,
  kind,
  connections,
  accepts = [],
  namespaces = [],
}: ListedItem): ReadonlySet<string> {
  const ends = kind === 'unused' ? [] : connections.flatMap(namespacesOf)
  return new Set([namespace, ...ends, ...namespaces, ...accepts.map((one) => one.namespace)])
}

export type ChosenItem = ListedItem & {
  readonly reason?: string | undefined
  /** The word that chose it. An item can have several ids, which mean different rules. */
  readonly chosenId?: string | undefined
}
