/** Finds what an edit opens or closes beyond its items, and what it fails to allow. */

import { printRef } from '#base/finding'
import { hasPort } from '#base/port-range'
import { joinWithLimit } from '#base/text'
import type { Direction } from '#network/policy/rules/policy-rule'
import { groupsOfLine } from '#policies/access/access-line'
import { isBetweenEnds } from '#policies/assessment/group-rules'
import { type Assessed, ownDirections } from '#policies/assessment/namespace-view'
import { allowedLinesOfNeed } from '#policies/assessment/written-rules'
import { denialsAround, isDecided, isDeniedByUser } from '#policies/decisions/decided-needs'
import { portRangeOfDenial } from '#policies/decisions/denied-sets'
import { idOfNeed } from '#policies/decisions/ids'
import { isInDeniedNamespace, linesOfWait } from '#policies/decisions/stored-ends'
import { describeSelected } from '#policies/items/describe-selector'
import type { Item, ListedItem, RulePart } from '#policies/items/item'
import { selectedWith } from '#policies/items/rule-ends'
import { keyOfPart } from '#policies/items/rule-parts'
import { setsOfItem } from '#policies/items/sets-of-item'
import { sideEffectsOf } from '#policies/items/side-effects'
import { isUncertainAddress } from '#policies/items/uncertain-addresses'
import { wideRulesAdmitting } from '#policies/items/wide-rules'
import { statedCallOf, statedGroupsOf } from '#policies/needs/group-calls'
import { type GroupCall, isRecorded, keyOfServerPort, type Need, needTitle, ownersOf } from '#policies/needs/need'
import { isMember } from '#policies/record/pod-groups'
import type { PodOwner } from '#policies/record/pod-owners'
import type { Obstacle } from '#policies/standing/judge-need'
import { checkEdit, losesRuleOfGroup } from './check-edit'
import type { ChosenRules } from './choose-rules'
import { withdrawParts } from './withdraw-rules'

/** The part of a plan that edits one namespace. */
export type Plan = {
  readonly before: Assessed
  readonly after: Assessed
  readonly rules: readonly ChosenRules[]
  /** The items whose ids the user gave. Whoever names an item accepts the side effects that it states. */
  readonly named: readonly Item[]
  readonly removed: readonly ListedItem[]
}

/** `effect` completes "the edit would". `items` are the items that can have caused it. */
export type Excess = {
  readonly effect: string
  /** What the user can do about it, as whole sentences. */
  readonly remedies?: readonly string[]
  /** Replaces remedies that name a flag, for a reader in the browser. */
  readonly remediesWithoutFlags?: readonly string[]
  readonly items: readonly Item[]
  /** The direction in which it closes too much. */
  readonly closes?: Direction | undefined
}

export function findExcess(plan: Plan): readonly Excess[] {
  return [...excessOfNeeds(plan), ...excessOfSharedRules(plan), ...excessAtGate(plan)]
}

function excessAtGate({ before, after, rules, removed }: Plan): readonly Excess[] {
  const own = removed.filter(({ parts }) =>
    parts.some(({ policy }) => policy.source.object.namespace === before.namespace),
  )
  const unchosen = checkEdit(before, after, after.input.staged?.withdrawn)
  return unchosen.map(({ effect, isOpened, direction, access, owner }) => {
    const isEdited = ({ policy }: RulePart): boolean =>
      policy.direction === direction &&
      (access === undefined || printRef(policy.source.object) === printRef(access.policy))
    // A rule that exceeds its choice is a fault of Portolan, so no item is to blame, and nothing is written.
    const adding = rules.filter((one) => one.owner === owner && one.direction === direction).map(({ item }) => item)
    if (isOpened) return { effect, items: adding }
    return { effect, items: [...adding, ...own.filter(({ parts }) => parts.some(isEdited))], closes: direction }
  })
}

/**
 * Returns the items whose rules can have caused an excess.
 * If the peer of some rules selects one of these owners, the rules for the server's other clients are not the cause.
 */
function blame(
  { inventory }: Pick<Assessed, 'inventory'>,
  rules: readonly ChosenRules[],
  owners: readonly (PodOwner | undefined)[],
): readonly Item[] {
  const selecting = rules.filter(
    ({ other: { owner } }) => owner && selectedWith(inventory, owner).some((one) => owners.includes(one)),
  )
  return (selecting.length > 0 ? selecting : rules).map(({ item }) => item)
}

/**
 * Reports the other peers of a shared rule that a removal would cut off.
 * A peer of a shared rule loses its port even if no pod matches it today.
 */
function excessOfSharedRules({ before, removed }: Plan): readonly Excess[] {
  const isOwn = ({ policy }: RulePart): boolean => policy.source.object.namespace === before.namespace
  // A compiled rule is printed anew for the peers that keep the port.
  const removedAsText = ({ parts }: Item): readonly RulePart[] =>
    withdrawParts(
      before,
      parts.filter((part) => isOwn(part) && part.bystanders?.length),
    ).parts ?? []
  // The decision about a connection leaves such a rule as it is.
  return removed
    .filter(({ kind, deniedSet }) => kind !== 'denied' && deniedSet === undefined)
    .flatMap((item) =>
      removedAsText(item).flatMap(({ policy, bystanders = [] }) =>
        bystanders.map((peer) => ({
          effect: `also close that port to ${describeSelected(peer)}, which shares the rule in ${printRef(policy.source.object)}`,
          remedies: ['Split the rule by hand.'],
          items: [item],
          closes: policy.direction,
        })),
      ),
    )
}

function policiesOf(items: readonly Item[]): string {
  const names = items.flatMap(({ parts }) => parts.map(({ policy }) => printRef(policy.source.object)))
  return joinWithLimit([...new Set(names)], 3) || 'its policy'
}

/**
 * Returns a test for the needs that share a group's rule with these items.
 * The members of a stated group gain and lose a rule together.
 */
function sharesRuleWith(items: readonly Item[], keyOf: (call: GroupCall) => unknown): (need: Need) => boolean {
  const calls = new Set(
    items.flatMap(({ connections }) => connections.flatMap((need) => statedCallOf(need) ?? [])).map(keyOf),
  )
  return ({ groupCall }) => groupCall !== undefined && calls.has(keyOf(groupCall))
}

/**
 * Reports the needs whose verdict the plan changes by accident, or fails to change.
 * Classes cannot tell two names with one address apart, nor a used rule from an idle one.
 */
function excessOfNeeds({ before, after, rules, named, removed }: Plan): readonly Excess[] {
  const allowing = [...new Set(rules.map(({ item }) => item))]
  const items = new Map(allowing.flatMap((item) => item.connections.map((need) => [need.key, item] as const)))
  const closed = new Set(removed.flatMap(({ connections }) => connections.map(({ key }) => key)))
  const isInDenial = (need: Need): boolean =>
    isDeniedByUser(after, need) || denialsAround(after, need).length > 0 || isInDeniedNamespace(after, need)
  const sets = removed.flatMap((item) => (item.kind === 'unused' ? [] : setsOfItem(before, item)))
  // The needs that depended on a rule for everyone become items of their own.
  const closesAll = removed.some(
    ({ kind, section, connections }) => (kind === 'open' || section === 'wide') && connections.length === 0,
  )
  // So do those that depended on a rule for the internet or a range.
  const undone = removed.filter(({ widening }) => widening?.peer !== undefined && widening.peer.kind !== 'pods')
  const losesWideRule = (need: Need): boolean =>
    undone.some(({ connections }) =>
      connections.some(
        (own) =>
          own.port === need.port &&
          own.protocol === need.protocol &&
          ownersOf(own).some((owner) => ownersOf(need).includes(owner)),
      ),
    )
  // The choice that enforces a denial names all that its wide rules admit, also for other workloads.
  const announced = new Set(
    undone.flatMap(({ situation, parts }) => (situation.kind === 'connection-admitted' ? parts.map(keyOfPart) : [])),
  )
  const losesAnnouncedRule = (need: Need): boolean =>
    announced.size > 0 &&
    wideRulesAdmitting(before, need).some(({ parts }) => parts.some((part) => announced.has(keyOfPart(part))))
  const gainsGroupRule = sharesRuleWith(allowing, (call) => call)
  // A removed rule can have a range with other ports.
  const losesGroupRule = sharesRuleWith(removed, ({ endsKey }) => endsKey)
  // The rule of a member's wait admits its whole group. A call that nobody has allowed becomes a question without it.
  const blocksWaitOfGroup = removed.some(({ id }) =>
    linesOfWait(before.decisions, id).some((line) => groupsOfLine(line).length > 0),
  )
  // So does one that passed through the rule of an entrance.
  const losesEntrance = sharesEntranceWith(removed)
  // And a call to a bare address that may have passed through the rule for a name.
  const becomesQuestion = (need: Need): boolean =>
    ((blocksWaitOfGroup && need.groupCall !== undefined) || losesEntrance(need) || isUncertainAddress(before, need)) &&
    allowedLinesOfNeed(before, need).length === 0
  // A rule for the recorded addresses is not meant to admit the predicted ones.
  const isExact = ({ key }: Need): boolean => items.has(key) && items.get(key)?.widening === undefined
  const obstacleOf = (assessed: Pick<Assessed, 'namespace' | 'verdictOf'>, need: Need): Obstacle | undefined =>
    assessed
      .verdictOf(need)
      .obstacles.find(
        ({ direction, use }) =>
          ownDirections(assessed, need).includes(direction) && !(use.isPredicted && isExact(need)),
      )
  const cutAtEntrance: Need[] = []
  const ofNeeds = before.needs.flatMap((need): readonly Excess[] => {
    const { key } = need
    const [was, is] = [obstacleOf(before, need) !== undefined, obstacleOf(after, need) !== undefined]
    const [title, item] = [needTitle(need), items.get(key)]
    if (item !== undefined)
      return is && !isDeniedByUser(after, need)
        ? [{ effect: `leave ${title} denied, because no allow rule of this namespace can admit it`, items: [item] }]
        : []
    if (was === is || need.obsolete !== undefined || (was && after.verdictOf(need).kind === 'unknown')) return []
    if (is) {
      const isSpared =
        closesAll ||
        closed.has(key) ||
        isInDenial(need) ||
        sets.some(
          ({ denial }) =>
            isBetweenEnds(before, denial, need, statedGroupsOf(need)) && hasPort(portRangeOfDenial(denial), need.port),
        ) ||
        losesGroupRule(need) ||
        losesRuleOfGroup(before.assessment, need) ||
        becomesQuestion(need) ||
        losesWideRule(need) ||
        losesAnnouncedRule(need) ||
        isDecided(before, need) ||
        need.follows !== undefined
      if (isSpared) return []
      if (losesEntrance(need)) {
        cutAtEntrance.push(need)
        return []
      }
      const effect = `also deny ${title}${need.isIdle ? ', which is rare' : ''}`
      const remedies = [`To keep that connection, narrow the rule by hand in ${policiesOf(removed)}.`]
      return [{ effect, remedies, items: removed, closes: obstacleOf(after, need)?.direction }]
    }
    if (gainsGroupRule(need)) return []
    const near = rules.filter(
      ({ owner, subjects, item: { connections, widening } }) =>
        ownersOf(need).some(
          (one) => selectedWith(before.inventory, owner).includes(one) || (subjects && isMember(subjects, one)),
        ) &&
        (widening?.ports !== undefined || connections.some(({ port }) => port === need.port)),
    )
    const isAnnounced = ({ item: one }: ChosenRules): boolean =>
      one.widening?.peer?.kind === 'pods' ||
      (named.includes(one) &&
        (one.widening !== undefined || one.connections.some((own) => sideEffectsOf(before, own).length > 0)))
    // The repository declares the same call at its new port or backend.
    const isSuccessor =
      !isRecorded(need) &&
      rules.some(
        ({ item: { adds }, owner, other }) =>
          adds === 'later' && [owner, other.owner].every((one) => one && ownersOf(need).includes(one)),
      )
    if (isSuccessor || near.some(isAnnounced) || need.bundle?.isStandard) return []
    return [
      {
        effect: `also allow ${title} (${idOfNeed(need)})`,
        remedies: ['Allow both connections, or edit the rule by hand.'],
        items: blame(before, near, ownersOf(need)),
      },
    ]
  })
  return [...excessAtEntrance(before, cutAtEntrance, removed), ...ofNeeds]
}

/** Names all allowed clients that lose an entrance's rule, so that one more command can decide them. */
function excessAtEntrance(before: Assessed, cut: readonly Need[], removed: readonly Item[]): readonly Excess[] {
  if (cut.length === 0) return []
  const removedIds = new Set(removed.map(({ id }) => id))
  // One line can have many addresses, such as all public clients.
  const titlesById = new Map(
    cut.map((need) => {
      const line = allowedLinesOfNeed(before, need).find(({ id }) => !removedIds.has(id))
      return [line?.id ?? idOfNeed(need), line?.title ?? needTitle(need)]
    }),
  )
  const flagsFor = (verb: string): string => [...titlesById.keys()].map((id) => `--${verb} ${id}`).join(' ')
  return [
    {
      effect: `also deny ${joinWithLimit([...titlesById.values()], 5)}`,
      remedies: [`To keep that traffic, add ${flagsFor('allow')}.`, `To block it too, add ${flagsFor('deny')}.`],
      remediesWithoutFlags: ['To keep that traffic, allow it first.', 'To block it too, block it first.'],
      items: removed,
      closes: 'ingress',
    },
  ]
}

/** Returns a test for the calls to a port that one of these items opens to every client. They need no ingress rule of their own. */
function sharesEntranceWith(items: readonly Item[]): (need: Need) => boolean {
  const entrances = items.flatMap(({ connections }) => connections).filter(({ source }) => source.role === 'any-client')
  const ports = new Set(entrances.map(keyOfServerPort))
  return (need) => ports.has(keyOfServerPort(need))
}
