/** `rule-fragile`: a rule allows a connection now, and depends on a label or an address that can change. */

import { distinctValues } from '#base/distinct-values'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { stableLabels } from '#flows/stable-labels'
import { type AuditEndpoint, podAuditEndpoint } from '#network/policy/audit/flow-endpoints'
import { seenDestination } from '#network/policy/evaluate/hops'
import type { PeerMatch } from '#network/policy/rules/policy-rule'
import type { EditScope } from '#policies/assessment/namespace-view'
import { type Assessed, editableDirections, removableObstacles } from '#policies/assessment/namespace-view'
import { idOfNeed, idsOfNeed } from '#policies/decisions/ids'
import type { Stating } from '#policies/decisions/stated-patterns'
import { type Need, type NeedBundle, needTitle, ownersOf, portTitle } from '#policies/needs/need'
import { passingKeys } from '#policies/record/revisions'
import { selectionOf } from '#policies/record/select-pods'
import { judgeNeed, type Obstacle } from '#policies/standing/judge-need'
import type { Judging } from '#policies/standing/judging'
import { itemId } from '#policies/store/item-id'
import { acceptance, choice } from '../choices'
import type { AnySituation, Item, ListedItem } from '../item'
import { joinedFields, joinItems, listEnds } from '../join-items'
import { keyOfOutsideEnd, lastingOffer, lastingRuleOf } from '../lasting-offer'
import { isListedHere } from '../listing'
import type { Offering } from '../offer'
import { offeredPatternFacts } from '../pattern-facts'
import { labelOffers, patternForLabels, patternsOfNeed } from '../pattern-offer'
import { allowingRules, distinct, partsOf, prefixOf } from '../rule-parts'

export type RuleFragile = {
  readonly kind: 'rule-fragile'
  /** The labels that the next release can change. If there are none, the rule depends on the addresses of `peer`. */
  readonly labels: readonly { readonly key: string; readonly workload: string }[]
  /** Null for a public address whose name was not recorded. */
  readonly peer: string | null
}

export function obstaclesOfNextRelease(
  assessed: Judging & EditScope,
  need: Need,
  next = assessed.revisions.next,
): readonly Obstacle[] {
  const uses = assessed
    .usesOf(need)
    .map((use) => ({ ...use, pair: { ...use.pair, source: next(use.pair.source), target: next(use.pair.target) } }))
  return removableObstacles(assessed, need, judgeNeed(assessed, need, uses))
}

export function fragileItems(assessed: Assessed): readonly Item<RuleFragile>[] {
  const keysOf = memoize((end: AuditEndpoint): RuleFragile['labels'] => {
    const owner = assessed.revisions.ownerOf(end)
    return owner ? passingKeys(owner, stableLabels(end.of.labels)).map((key) => ({ key, workload: owner.name })) : []
  })
  const items = assessed.needs.flatMap((need): readonly Item<RuleFragile>[] => {
    if (assessed.verdictOf(need).kind !== 'allowed' || need.isIdle || need.obsolete || need.follows) return []
    const keys = assessed.usesOf(need).flatMap(({ pair }) => [...keysOf(pair.source), ...keysOf(pair.target)])
    const lost = keys.length === 0 ? [] : obstaclesOfNextRelease(assessed, need)
    const moving = [need.source, need.target].find(({ kind }) => kind !== 'fixed' && kind !== 'workload')
    if (lost.length === 0 && (moving === undefined || (moving === need.source && moving.kind === 'public'))) return []
    // The address of a Service lasts.
    const { view } = assessed.policyIndex.semantics
    if (lost.length === 0 && need.uses.every(({ pair }) => seenDestination(view, pair.target.via))) return []
    const rules = allowingRules(assessed, need, editableDirections(assessed, need)).filter(({ direction, matched }) =>
      lost.length > 0 ? lost.some((one) => one.direction === direction) : listOnlyAddresses(matched),
    )
    if (rules.length === 0 || !isListedHere(assessed, need)) return []
    const isPinned = ownersOf(need).some(
      (one) => passingKeys(one, selectionOf(assessed.inventory, one)?.selector.matchLabels ?? {}).length > 0,
    )
    const canLast = lost.length > 0 && !isPinned
    const peer = moving === undefined || moving.kind === 'public' ? null : moving.title
    return [
      {
        id: idOfNeed(need, 'fragile'),
        aliases: idsOfNeed(need, 'fragile'),
        kind: 'fragile',
        section: 'fragile',
        title: needTitle(need),
        situation: {
          kind: 'rule-fragile',
          labels: lost.length > 0 ? labelsThatMatter(assessed, need, distinctValues(keys)) : [],
          peer,
        },
        facts: [],
        choices: [canLast ? choice('allow', { kind: 'add-lasting-rule' }) : acceptance],
        connections: [need],
        parts: partsOf(rules),
        ...(canLast && { adds: 'next' }),
      },
    ]
  })
  return [...groupBy(items, portRangeOf)].flatMap(([range, same]) =>
    range === undefined ? same : rangeItem(range, same),
  )
}

/** The labels whose change alone denies the need, or else all that can change. */
function labelsThatMatter(
  assessed: Judging & EditScope,
  need: Need,
  labels: RuleFragile['labels'],
): RuleFragile['labels'] {
  const { revisions, policyIndex } = assessed
  const deciding = labels.filter(({ key, workload }) => {
    const relabel = (end: AuditEndpoint): AuditEndpoint =>
      revisions.ownerOf(end)?.name === workload
        ? podAuditEndpoint(policyIndex, end, { ...end.of.labels, [key]: 'next-revision' })
        : end
    return obstaclesOfNextRelease(assessed, need, relabel).length > 0
  })
  return deciding.length > 0 ? deciding : labels
}

/** The group of an item about the addresses of a server whose ports keep changing. */
function portRangeOf({ situation, connections: [need] }: Item): NeedBundle | undefined {
  return isAboutAddresses(situation) && need?.bundle?.widening?.ports !== undefined ? need.bundle : undefined
}

/**
 * Joins the items for the ports of one range.
 * The recorded ports are a sample of the range, so the id does not depend on them.
 */
function rangeItem(
  { key, name }: NeedBundle,
  same: readonly [Item<RuleFragile>, ...Item<RuleFragile>[]],
): Item<RuleFragile> {
  return {
    ...same[0],
    id: itemId('fragile', '', `ports ${key}`),
    aliases: same.flatMap(({ aliases = [] }) => aliases),
    title: `${name.client} → ${name.server}${name.ports}`,
    connections: same.flatMap(({ connections }) => connections),
    parts: distinct(same.flatMap(({ parts }) => parts)),
  }
}

/** Joins the rules for the addresses of one peer into one item, which also offers a rule that lasts. */
export function joinFragilePeers<Situation extends AnySituation>(
  offering: Offering & Stating,
  items: readonly ListedItem<Situation>[],
): readonly ListedItem<Situation>[] {
  const keyOf = (item: ListedItem): string | undefined => {
    const [need] = item.connections
    // The offered rule has one port, which does not help a range of ports.
    if (need === undefined || !isAboutAddresses(item.situation) || portRangeOf(item)) return undefined
    return `${lastingRuleOf(offering, need)?.key ?? keyOfOutsideEnd(need)} ${patternForLabels(offering, need)?.id}`
  }
  return joinItems(items, keyOf, (members) => {
    const fields = joinedFields(members)
    const { connections } = fields
    const [need] = connections
    if (need === undefined) return undefined
    const title = `${listEnds(connections, 'source')} → ${listEnds(connections, 'target')}${portTitle(need)}`
    const item = { ...members[0], ...fields, title }
    const rule = lastingRuleOf(offering, need)
    if (rule === undefined) return item
    const source = patternForLabels(offering, need)?.pattern.client
    const wider = source === undefined ? [] : patternsOfNeed(offering, need, rule.widening, { source })
    // With its members, the offer would also accept the risk that it removes.
    if (wider.length > 0) return { ...item, furtherOffers: labelOffers({ ...item, members: [] }, wider, []) }
    const facts = offeredPatternFacts(offering, connections, rule.widening)
    return { ...item, facts, alternative: lastingOffer(item, members, rule) }
  })
}

function isAboutAddresses(situation: AnySituation): boolean {
  return situation.kind === 'rule-fragile' && (situation as RuleFragile).labels.length === 0
}

/** True if there are rules, and each matches only through single addresses. */
export function listOnlyAddresses(matched: readonly { readonly peers: readonly PeerMatch[] }[]): boolean {
  return matched.length > 0 && matched.every(({ peers }) => peers.length > 0 && peers.every(isOneAddress))
}

function isOneAddress(peer: PeerMatch): boolean {
  const prefix = prefixOf(peer)
  return prefix !== undefined && prefix.length === (prefix.ip.family === 'ipv4' ? 32 : 128)
}
