/** Turns an item into plain data, which no longer refers to the cluster or to the files. */

import { printRef } from '#base/finding'
import { parseIp } from '#base/ip'
import { type Assessed, viewOfPolicy } from '#policies/assessment/namespace-view'
import { idOfNeed } from '#policies/decisions/ids'
import { waitDays } from '#policies/decisions/waits'
import { findPolicyPlace, lineOfField } from '#policies/files/policy-files'
import type { AnswerVerb, Choice } from '#policies/items/choices'
import { type Fact, type RecordedTraffic, recordedTrafficOf } from '#policies/items/facts'
import { type AnySituation, canWait, type Item, type RulePart } from '#policies/items/item'
import { isNetworkChoice } from '#policies/items/network-offer'
import { admittedBy } from '#policies/items/offer'
import { asWaiting, type ChoiceLines, linesOfChoice } from '#policies/items/rows/shown-lines'
import { groupRisks, groupRisksOfDenial } from '#policies/items/side-effects'
import { teamsOf } from '#policies/items/teams'
import type { End, Need } from '#policies/needs/need'
import type { ItemKind } from '#policies/store/item-id'
import type { ReviewSection } from '#wire/review-sections'

export type ReviewItem<Situation extends AnySituation> = {
  readonly id: string
  /** The id in its own choices, if that is not `id`. It hashes what they admit. */
  readonly offerId?: string
  readonly code: Situation['kind']
  readonly kind: ItemKind
  readonly section: ReviewSection
  readonly title: string
  /** The teams that can answer for it. */
  readonly owners: readonly string[]
  /** Whether `--ask` takes its id, also if its choices do not list that. */
  readonly canWait: boolean
  /** The first fact has the item's code as its kind. */
  readonly facts: readonly [Situation, ...Fact[]]
  readonly choices: readonly ReviewChoice[]
  /** The word after `--allow` that takes it in bulk. `all` also takes what `usual` does. */
  readonly takenBy: 'usual' | 'all' | null
  readonly connections: readonly ReviewConnection[]
  /** The number of its connections, if `connections` has only the first of them. */
  readonly connectionCount?: number
  /** The traffic of all its connections. */
  readonly recorded?: RecordedTraffic
  readonly rules: readonly RulePlace[]
  /** Set for new traffic, which works although nobody has decided it. `rules` let it through. */
  readonly newTraffic?: { readonly bytes: number; readonly rules: readonly RulePlace[] }
}

/** `args` are the words of `policy review` that make this choice. */
export type ReviewChoice = Omit<Required<Choice>, 'verb'> & {
  readonly verb: AnswerVerb
  readonly id: string
  readonly args: readonly string[]
  /** What its new rules admit, each as a pattern where the grammar has words for it. */
  readonly admits?: readonly string[]
  /** The lines that it adds to the access files, and deletes there. They lack the fields that change no rule, such as the date. */
  readonly lines?: ChoiceLines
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
  /** Why the review does not edit it, such as a base that another overlay shares. */
  readonly lock?: string
}

const maxConnections = 500

export function describeItem<Situation extends AnySituation>(
  view: Assessed,
  item: Item<Situation>,
): ReviewItem<Situation> {
  const { id, kind, section, title, situation, alternative, furtherOffers = [], newTraffic } = item
  const allowing = alternative === undefined ? [] : choicesOf(view, alternative).filter(({ verb }) => verb === 'allow')
  const wider = [...allowing, ...furtherOffers.flatMap((offer) => choicesOf(view, offer))]
  const rules = item.parts.map((part) => placeOf(view, part))
  // The removal of a locked rule would be refused.
  const isLocked = rules.some(({ lock }) => lock !== undefined)
  const own = choicesOf(view, item).filter(({ verb }) => verb !== 'remove' || !isLocked)
  const recorded = recordedTrafficOf(item.connections)
  const described: ReviewItem<Situation> = {
    id,
    owners: item.owners ?? teamsOf(view, item.connections, view.namespace),
    canWait: !view.input.isApplied && canWait(item),
    ...(item.offerId !== undefined && { offerId: item.offerId }),
    code: situation.kind,
    kind,
    section,
    title,
    facts: [situation, ...item.facts],
    choices: [
      ...wider.filter(statesGroup),
      ...own.slice(0, 1),
      ...wider.filter((one) => !statesGroup(one)),
      ...own.slice(1),
    ],
    takenBy: item.takenBy ?? null,
    connections: item.connections.slice(0, maxConnections).map(describeConnection),
    ...(item.connections.length > maxConnections && { connectionCount: item.connections.length }),
    ...(recorded && { recorded }),
    rules,
    ...(newTraffic && {
      newTraffic: { bytes: newTraffic.bytes, rules: newTraffic.parts.map((part) => placeOf(view, part)) },
    }),
  }
  return withAskingChoice(described, view.isBrief)
}

const statesGroup = ({ effect }: ReviewChoice): boolean => effect.kind === 'state-group'

/**
 * Adds the choice to ask the owner where the record cannot tell a wanted call from an intruder's.
 * A record of less than a day can tell that of no call, and a wait for each of them would decide nothing.
 */
function withAskingChoice<Described extends ReviewItem<AnySituation>>(item: Described, isBrief: boolean): Described {
  const [, ...facts] = item.facts
  const why = facts.find((fact) => fact.kind === 'unusual')?.why
  const isDoubtful =
    item.section === 'question' &&
    item.code === 'connection-denied' &&
    (why === 'new-client' || why === 'stopped' || (why === 'short-record' && !isBrief)) &&
    !facts.some(({ kind }) => kind === 'declared')
  const asking = item.section === 'suspicious' || isDoubtful ? askingChoiceOf(item) : undefined
  if (asking === undefined) return item
  const isSuggested = !item.choices.some((own) => own.isSuggested) && canBeProposed(asking)
  return { ...item, choices: [...item.choices, { ...asking, isSuggested }] }
}

const risksForPerson: ReadonlySet<string> = new Set([
  'admits-denied',
  'overrides-exception',
  'moved-to-internet',
  'address-will-change',
])

/** True unless the choice undoes a denial or a guarantee, trusts a doubtful address, or will soon cut its connection. */
export function canBeProposed({ risks }: ReviewChoice): boolean {
  return !risks.some(({ kind }) => risksForPerson.has(kind))
}

/**
 * Returns the wider choice of an item whose own rule would soon cut it: the network of a private server, or the internet for a
 * name with several addresses. Undefined if that would undo a denial.
 */
export function outlastingChoiceOf({
  choices,
  facts: [, ...facts],
}: ReviewItem<AnySituation>): ReviewChoice | undefined {
  const hasSeveralAddresses =
    facts.some((fact) => fact.kind === 'server-addresses' && fact.count > 1) ||
    choices.some(({ risks }) => risks.some(({ kind }) => kind === 'may-leave-range'))
  return choices
    .filter((choice) => choice.verb === 'allow' && canBeProposed(choice))
    .find((choice) => isNetworkChoice(choice) || (hasSeveralAddresses && choice.effect.kind === 'allow-internet'))
}

/** Returns the choice that asks the item's owner. It writes the narrowest rule that lasts, or the addresses if that would undo a denial. */
export function askingChoiceOf(item: ReviewItem<AnySituation>): ReviewChoice | undefined {
  const narrow = item.choices.filter(
    ({ verb, id, effect }) =>
      verb === 'allow' && (id === (item.offerId ?? item.id) || effect.kind === 'allow-addresses'),
  )
  const allowing =
    outlastingChoiceOf(item) ??
    narrow.find(({ risks }) => !risks.some(({ kind }) => kind === 'admits-denied')) ??
    narrow[0]
  if (!item.canWait || allowing === undefined) return undefined
  const { id, effect } = allowing
  const admits = effect.kind === 'allow-range' ? effect.admits : null
  const range = isNetworkChoice(allowing) ? `the server's network (${admits})` : admits
  const widerRule = effect.kind === 'allow-internet' ? `the internet on port ${effect.port}` : range
  return {
    ...allowing,
    ...(allowing.lines && { lines: asWaiting(allowing.lines) }),
    verb: 'ask',
    args: ['--ask', id],
    effect: { kind: 'ask-owner', owner: item.owners.join(', '), days: waitDays, widerRule },
    isSuggested: false,
  }
}

function choicesOf(view: Assessed, offer: Item): readonly ReviewChoice[] {
  const { choices, kind, patterns } = offer
  const id = offer.offerId ?? offer.id
  const writesRules =
    offer.offer === undefined &&
    (kind === 'denied' || (patterns ?? offer.groups) !== undefined || offer.adds === 'lasting')
  // A connection that a wider rule admits gets a rule of its own too.
  const getsRule = ({ adds, situation }: Item): boolean =>
    adds !== undefined || situation.kind === 'connection-undecided'
  const addsRules = (patterns ?? offer.groups) === undefined && (offer.members ?? [offer]).some(getsRule)
  const risksOfGroups = {
    allow: addsRules ? groupRisks(view, offer.connections) : [],
    deny: offer.groups === undefined ? groupRisksOfDenial(view, offer.connections) : [],
    remove: [],
  }
  return choices.map(({ verb, effect, risks, isSuggested = false }) => ({
    verb,
    id,
    args: [`--${verb}`, id],
    effect,
    risks: [...risks, ...risksOfGroups[verb]],
    isSuggested,
    ...linesFieldOf(linesOfChoice(view, offer, verb)),
    ...(verb === 'allow' &&
      writesRules && {
        admits: admittedBy(view, offer)
          .slice(0, maxConnections)
          .map(({ text, guessed }) => guessed ?? text),
      }),
  }))
}

function linesFieldOf(lines: ChoiceLines | undefined): Pick<ReviewChoice, 'lines'> {
  return lines === undefined ? {} : { lines }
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
  const lock = parsed.locks.get(printRef(object))
  return {
    policy: printRef(object),
    path,
    ...(lock !== undefined && { lock }),
    ...(place && { file: root + place.file, line: lineOfField(files, place, path) }),
  }
}
