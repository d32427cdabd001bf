/** Turns an item into plain data, which no longer refers to the cluster or to the files. */

import { printRef } from '#base/finding'
import { parseIp } from '#base/ip'
import { type Assessed, viewOfPolicy } from '#policies/assessment/namespace-view'
import { type ItemKind, idOfNeed } from '#policies/decisions/ids'
import { findPolicyPlace, lineOfField } from '#policies/files/policy-files'
import type { Choice } from '#policies/items/choices'
import { type Fact, type RecordedTraffic, recordedTrafficOf } from '#policies/items/facts'
import type { AnySituation, Item, RulePart } from '#policies/items/item'
import { admittedBy } from '#policies/items/offer'
import type { End, Need } from '#policies/needs/need'
import type { ReviewSection } from '#wire/review-sections'

export type ReviewItem<Situation extends AnySituation> = {
  readonly id: string
  /** The id in its own choices, if that is not `id`. It hashes what they admit. */
  readonly offerId?: string
  readonly code: Situation['kind']
  readonly kind: ItemKind
  readonly section: ReviewSection
  readonly title: string
  /** The first fact has the item's code as its kind. */
  readonly facts: readonly [Situation, ...Fact[]]
  readonly choices: readonly ReviewChoice[]
  /** The word after `--allow` that takes it in bulk. `all` also takes what `usual` does. */
  readonly takenBy: 'usual' | 'all' | null
  readonly connections: readonly ReviewConnection[]
  /** The traffic of all its connections. */
  readonly recorded?: RecordedTraffic
  readonly rules: readonly RulePlace[]
}

/** `args` are the words of `policy review` that make this choice. */
export type ReviewChoice = Required<Choice> & {
  readonly id: string
  readonly args: readonly string[]
  /** What its new rules admit, each as a pattern where the grammar has words for it. */
  readonly admits?: readonly string[]
}

/** `source` and `destination` are `NAMESPACE/KIND/NAME` for a workload or a pod. */
export type ReviewConnection = {
  /** Decides this connection alone. */
  readonly id: string
  readonly source: string
  readonly sourceKind: EndKind
  readonly destination: string
  readonly destinationKind: EndKind
  readonly port: number
  readonly protocol: string
}

/** A `group` has no single name or address, like the nodes. */
export type EndKind = 'workload' | 'pod' | 'name' | 'address' | 'group'

/** `file` is absent for an applied policy that is not in the directory. */
export type RulePlace = {
  readonly policy: string
  readonly path: string
  readonly file?: string
  readonly line?: number
}

const maxConnections = 500

export function describeItem<Situation extends AnySituation>(
  view: Assessed,
  item: Item<Situation>,
): ReviewItem<Situation> {
  const { id, kind, section, title, situation, alternative, furtherOffers = [] } = item
  const allowing = alternative === undefined ? [] : choicesOf(view, alternative).filter(({ verb }) => verb === 'allow')
  const wider = [...allowing, ...furtherOffers.flatMap((offer) => choicesOf(view, offer))]
  const own = choicesOf(view, item)
  const recorded = recordedTrafficOf(item.connections)
  return {
    id,
    ...(item.offerId !== undefined && { offerId: item.offerId }),
    code: situation.kind,
    kind,
    section,
    title,
    facts: [situation, ...item.facts],
    choices: [...own.slice(0, 1), ...wider, ...own.slice(1)],
    takenBy: item.takenBy ?? null,
    connections: item.connections.slice(0, maxConnections).map(describeConnection),
    ...(recorded && { recorded }),
    rules: item.parts.map((part) => placeOf(view, part)),
  }
}

function choicesOf(view: Assessed, offer: Item): readonly ReviewChoice[] {
  const { choices, kind, patterns } = offer
  const id = offer.offerId ?? offer.id
  const writesRules =
    offer.offer === undefined && (kind === 'denied' || patterns !== undefined || offer.adds === 'lasting')
  return choices.map(({ verb, effect, risks, isSuggested = false }) => ({
    verb,
    id,
    args: [`--${verb}`, id],
    effect,
    risks,
    isSuggested,
    ...(verb === 'allow' &&
      writesRules && {
        admits: admittedBy(view, offer)
          .slice(0, maxConnections)
          .map(({ text }) => text),
      }),
  }))
}

function describeConnection(need: Need): ReviewConnection {
  const { source, target, port, protocol } = need
  return {
    id: idOfNeed(need),
    source: source.owner?.key ?? source.title,
    sourceKind: kindOfEnd(source),
    destination: target.owner?.key ?? target.title,
    destinationKind: kindOfEnd(target),
    port,
    protocol,
  }
}

function kindOfEnd({ owner, kind, title }: End): EndKind {
  if (owner !== undefined) return owner.kind === 'Pod' ? 'pod' : 'workload'
  if (kind === 'name') return 'name'
  return parseIp(title) === undefined ? 'group' : 'address'
}

export function placeOf(view: Assessed, { policy, path }: RulePart): RulePlace {
  const { object } = policy.source
  const { files, parsed, root } = viewOfPolicy(view, policy)
  const place = findPolicyPlace(files, parsed, object)
  return {
    policy: printRef(object),
    path,
    ...(place && { file: root + place.file, line: lineOfField(files, place, path) }),
  }
}
