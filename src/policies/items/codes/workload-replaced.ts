/** `workload-replaced`: a new workload may be an old one under another name, or in another namespace. Only the user knows. */

import { distinctValues } from '#base/distinct-values'
import { groupBy } from '#base/group-by'
import { keyOf, labelsMatchSelector } from '#objects/model/meta'
import { printAccessSet } from '#policies/access/access-text'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { viewOf } from '#policies/assessment/namespace-view'
import { isDeniedByUser } from '#policies/decisions/decided-needs'
import { waitOf } from '#policies/decisions/waits'
import { choice } from '#policies/items/choices'
import { chosenWidening, viewOfNeed } from '#policies/items/group-access'
import { alone } from '#policies/items/group-needs'
import { inheritedLinesOf } from '#policies/items/inherited-lines'
import type { AnySituation, Item, ListedItem } from '#policies/items/item'
import { canBeAllowed, unseenIdOf } from '#policies/items/listing'
import { admittedBy } from '#policies/items/offer'
import { guaranteeAgainstRule } from '#policies/items/pattern-facts'
import {
  allowedNeedsOfFormer,
  counterpartOf,
  decisionsNaming,
  idOfReplacement,
  needsOfOwner,
  possibleReplacements,
  type Replacement,
} from '#policies/items/replacements'
import { sideEffectsOf } from '#policies/items/side-effects'
import { isGone } from '#policies/needs/lifetime'
import { calledServicesOf, isPrediction, needTitle } from '#policies/needs/need'
import { printOwner } from '#policies/record/pod-owners'
import { titleOfDecision } from '#policies/store/decisions'
import { itemKinds } from '#policies/store/item-id'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import { shownTitlesOf } from '#policies/store/shown-title'
import { deniedItem } from './connection-denied'

/** The lists have what the former workload passes on. */
export type WorkloadReplaced = {
  readonly kind: 'workload-replaced'
  readonly former: string
  readonly successor: string
  readonly allowed: readonly string[]
  readonly denied: readonly string[]
  readonly waiting: readonly string[]
  readonly guarantees: readonly string[]
}

/**
 * Replaces the items about a likely successor by one item, whose status is theirs.
 * A connection that is blocked today keeps its own item too, because an Event has its id.
 */
export function joinReplacements<Situation extends AnySituation>(
  assessment: ClusterAssessment,
  items: readonly ListedItem<Situation>[],
): readonly ListedItem<Situation | WorkloadReplaced>[] {
  // A workload that only the files lack can be deployed from elsewhere. The review of a change shows whether it was removed.
  const alike = possibleReplacements(assessment).filter(
    (one) => isGone(assessment, one.former) && isAlike(assessment, one),
  )
  // A workload that has moved under its name is not the successor of another, nor replaced by one.
  const moved = new Set(alike.filter(hasOneName).flatMap(({ former, successor }) => [former, successor]))
  const likely = alike.filter((one) => hasOneName(one) || !(moved.has(one.former) || moved.has(one.successor)))
  const pairsOf = groupBy(
    likely.flatMap(({ former, successor }) => [former, successor]),
    (owner) => owner,
  )
  const isUnique = ({ former, successor }: Replacement): boolean =>
    [former, successor].every((owner) => pairsOf.get(owner)?.length === 1)
  const joined = new Set<Item>()
  const replacements = likely
    .filter((one) => isUnique(one) && !assessment.decisions.byId.has(idOfReplacement(one)))
    .flatMap((one) => {
      const covered = itemsCoveredBy(assessment, one, items).filter((item) => !joined.has(item))
      const item = replacementItem(assessment, one, covered)
      const { allowed, guarantees } = item.situation
      if (guarantees.length === 0 && (covered.length === 0 || allowed.length === 0)) return []
      for (const member of item.members ?? []) joined.add(member)
      return item
    })
  return [...items.filter((item) => !joined.has(item)), ...replacements]
}

const hasOneName = ({ former, successor }: Replacement): boolean => former.name === successor.name

/** True if the two have one name or one Service, or if most connections of the successor are those of the former workload. */
function isAlike(assessment: ClusterAssessment, replacement: Replacement): boolean {
  const { former, successor } = replacement
  if (hasOneName(replacement) || takesOverService(assessment, replacement)) return true
  const own = needsOfOwner(assessment, successor).filter(({ bundle }) => !bundle?.isStandard)
  const counterparts = new Set(
    needsOfOwner(assessment, former).map((need) => counterpartOf(assessment, replacement, need)),
  )
  return own.filter((need) => counterparts.has(need)).length * 2 > own.length
}

/** True if a Service of the former workload now selects the successor, which need not have a flow yet. */
function takesOverService(assessment: ClusterAssessment, { former, successor }: Replacement): boolean {
  const { labels } = assessment.endpointOf(successor).of
  const called = needsOfOwner(assessment, former)
    .filter(({ target }) => target.owner?.key === former.key)
    .flatMap(calledServicesOf)
  // The flows of a server name no Service, and it usually has one under its own name.
  return [...new Set([...called, keyOf(former)])]
    .flatMap((name) => assessment.context.cluster.services.get(name ?? '') ?? [])
    .some(
      ({ meta, selector }) =>
        meta.namespace === successor.namespace && selector !== undefined && labelsMatchSelector(selector, labels),
    )
}

function itemsCoveredBy(
  assessment: ClusterAssessment,
  replacement: Replacement,
  items: readonly ListedItem[],
): readonly ListedItem[] {
  const { former, successor } = replacement
  const decided = [
    ...allowedNeedsOfFormer(assessment, former),
    ...needsOfOwner(assessment, former).filter((need) => isDeniedByUser(assessment, need)),
  ]
  const counterparts = new Set(decided.map((need) => counterpartOf(assessment, replacement, need)))
  return items.filter(
    ({ id, kind, situation, connections }) =>
      ((id === unseenIdOf(successor) && kind === 'unseen') || situation.kind === 'connection-denied') &&
      connections.every((need) => counterparts.has(need)),
  )
}

function replacementItem(
  assessment: ClusterAssessment,
  replacement: Replacement,
  covered: readonly ListedItem[],
): ListedItem<WorkloadReplaced> {
  const { former, successor } = replacement
  const { denials, waits, patterns } = decisionsNaming(assessment.decisions, former)
  const inherited = inheritedItems(assessment, replacement)
  const allowed = allowedNeedsOfFormer(assessment, former).filter(
    (need) => !isPrediction(need) && waitOf(assessment, need) === undefined,
  )
  const stored = inheritedLinesOf(assessment, replacement).flatMap(({ former: line }) =>
    line.verb === 'allow' ? (line.title ?? printAccessSet(line)) : [],
  )
  const textsOf = (wanted: StatedPattern['verb']): readonly string[] =>
    patterns.flatMap(({ verb, text }) => (verb === wanted ? text : []))
  const kind = itemKinds.find((one) => covered.some((item) => item.kind === one)) ?? 'fragile'
  const risks = distinctValues(
    inherited.flatMap(({ namespace, connections }) =>
      connections.flatMap((need) => sideEffectsOf(viewOf(assessment, namespace), need)),
    ),
  )
  return {
    id: idOfReplacement(replacement),
    namespace: successor.namespace,
    kind,
    section: kind === 'fragile' ? 'fragile' : 'question',
    title: `${printOwner(successor)} may replace ${printOwner(former)}`,
    situation: {
      kind: 'workload-replaced',
      former: printOwner(former),
      successor: printOwner(successor),
      allowed: [...new Set([...allowed.map(needTitle), ...stored]), ...textsOf('allow')],
      denied: shownTitlesOf(denials),
      waiting: waits.map(titleOfDecision),
      guarantees: textsOf('deny'),
    },
    facts: covered.flatMap(({ facts }) => facts.filter((fact) => fact.kind === 'command')),
    choices: [
      { ...choice('allow', { kind: 'replace-workload' }, risks), isSuggested: true },
      choice('deny', { kind: 'keep-workloads-apart' }),
    ],
    connections: inherited.flatMap(({ connections }) => connections),
    parts: [],
    admits: inherited.flatMap((item) => admittedBy(assessment, item)),
    members: covered.filter(({ section }) => section !== 'blocked'),
  }
}

/** Returns an item for each allowed connection of the former workload whose rule the successor lacks, and may have. */
export function inheritedItems(assessment: ClusterAssessment, replacement: Replacement): readonly ListedItem[] {
  return allowedNeedsOfFormer(assessment, replacement.former).flatMap((former) => {
    const need = counterpartOf(assessment, replacement, former)
    const [view, formerView] = [viewOfNeed(assessment, need), viewOfNeed(assessment, former)]
    if (view === undefined || formerView === undefined || !canBeAllowed(view, need)) return []
    if (isDeniedByUser(view, need) || guaranteeAgainstRule(view, need) !== undefined) return []
    const { alternative: _, ...item } = deniedItem(view, alone(need))
    return { ...item, namespace: view.namespace, widening: chosenWidening(formerView, former) }
  })
}
