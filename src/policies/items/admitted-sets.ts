/** The items for the denied sets of which the files admit a part. They need no flows. */

import type { AccessEnd, AccessSet } from '#policies/access/access'
import { accessIn } from '#policies/access/access'
import { accessSides } from '#policies/access/access-line'
import type { EditablePolicy, RuleAccess } from '#policies/access/access-of'
import { accessOf } from '#policies/access/access-of'
import { printAccess } from '#policies/access/access-text'
import { containsEnd, containsPorts } from '#policies/access/beyond'
import { mayOverlap, sharesPorts } from '#policies/access/overlap'
import { selectsPod } from '#policies/assessment/assessed-access'
import { admissionsOf } from '#policies/assessment/find-prohibition'
import { searchDeniedSet } from '#policies/assessment/judge-denied-sets'
import type { Assessed } from '#policies/assessment/namespace-view'
import { isHeld, viewOfPolicy } from '#policies/assessment/namespace-view'
import { beyondStored, isStatedEnd } from '#policies/assessment/written-rules'
import { denialsOf } from '#policies/decisions/decided-needs'
import { accessOfSet, patternOfSet } from '#policies/decisions/denied-sets'
import { idOfNeed, idsOfNeed } from '#policies/decisions/ids'
import { sparedAccessOf } from '#policies/decisions/spared-sets'
import { patternsWith } from '#policies/decisions/stated-patterns'
import type { Deciding } from '#policies/decisions/stored-ends'
import { describeExample } from '#policies/items/codes/guarantee-violated'
import type { Pattern } from '#policies/patterns/pattern'
import { isPods, podEndsOf } from '#policies/patterns/pattern'
import { includesUnderAnyName, isWithinPattern } from '#policies/patterns/pattern-scope'
import { intersectPorts, portsOfPattern } from '#policies/patterns/port-sets'
import type { Example } from '#policies/reach/find-possible'
import { populationOf } from '#policies/reach/population'
import { idOfAdmission } from '#policies/store/admissions'
import type { Decisions, Denial } from '#policies/store/decisions'
import { titleOfDecision } from '#policies/store/decisions'
import { digestOf } from '#policies/store/item-id'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import { shownTitleOf } from '#policies/store/shown-title'
import { setDenialsOf, storedSetOf } from '#policies/store/spared-lines'
import { namespacesInSubject } from '#policies/store/titled-ends'
import { policiesInFiles } from '#policies/store/workspace'
import type { ConnectionAdmitted } from './admitted-situation'
import { acceptance, choice } from './choices'
import { closesOneEnd, partsInSet } from './closable-parts'
import { rulesOfExample } from './example-rules'
import { evidenceFacts } from './facts'
import type { Item, RulePart } from './item'
import { withOnlyId } from './item'
import { accessOfParts, namesThatNeed } from './part-access'
import { distinct } from './rule-parts'

export function admittedSetItems(view: Assessed): readonly Item<ConnectionAdmitted>[] {
  return setDenialsOf(view.decisions).flatMap((denial) => {
    if (namespaceOfItem(view, denial) !== view.namespace) return []
    const found = searchDeniedSet(view.assessment, denial)
    const item = found?.kind === 'allowed' ? admittedSetItem(view, denial, found.example) : undefined
    return item === undefined || isSetAccepted(view.decisions, item) ? [] : item
  })
}

/** Returns the first end whose files are reviewed. Without a record, the review can have none with a default deny. */
function namespaceOfItem({ judged, namespaces }: Assessed, denial: Denial): string | undefined {
  const ends = namespacesInSubject(denial)
  return ends.find((name) => judged.has(name)) ?? ends.find((name) => namespaces.has(name))
}

/**
 * An acceptance holds for the rules that the user has seen, so that it hides no later opening of the set.
 * Releases up to 0.12.0 stored it without a digest, under the ids of the recorded connections.
 */
function isSetAccepted({ acceptances }: Decisions, { id, aliases = [], accepts = [] }: Item): boolean {
  const digests = [id, ...aliases].flatMap((one) => acceptances.get(one) ?? []).map(({ digest }) => digest)
  return digests.includes(undefined) || accepts.every(({ digest }) => digests.includes(digest))
}

/** The same for the applied `policies` of one namespace, and the copy of the decisions that its default deny carries. */
export function isAcceptedAsApplied(view: Deciding, policies: readonly EditablePolicy[], found: AdmittedSet): boolean {
  return admissionsOf(view, found.denial).some(
    ({ digest }) => digest === undefined || digest === digestOfRules(view, policies, found),
  )
}

type AdmittedSet = { readonly denial: Denial; readonly example: Example }

/** Returns a digest of the rules of one namespace that can admit a part of a set. The example has a pod for each of its workloads. */
function digestOfRules(view: Deciding, policies: readonly EditablePolicy[], { denial, example }: AdmittedSet): string {
  const set = storedSetOf(view.decisions, denial) ?? accessOfSet(view, denial)
  const hasWorkloads = (rule: RuleAccess): boolean =>
    accessSides.every((side) => rule[side].kind !== 'pods' || selectsPod(rule[side], example[side].of))
  const rules = accessOf(policies).filter(
    (rule) => hasWorkloads(rule) && (set === undefined || accessIn(set).some((denied) => mayOverlap(rule, denied))),
  )
  return digestOf([...new Set(rules.map((rule) => `${rule.direction} ${printAccess(rule)}`))].sort())
}

function admittedSetItem(view: Assessed, denial: Denial, example: Example): Item<ConnectionAdmitted> | undefined {
  const parts = distinct(rulesOfExample(populationOf(view.assessment), example).ends.flatMap((end) => end.parts))
  // Without a rule, the direction is simply not closed yet.
  if (parts.length === 0) return undefined
  const connections = view.needs.filter(
    (need) => denialsOf(view, need).includes(denial) && view.verdictOf(need).isPartlyAllowed,
  )
  const title = titleOfDecision({ subject: denial })
  const id = idOfAdmission(denial)
  const [first] = connections
  const stated = conflictingPattern(view, denial, example)
  const isClosable = stated === undefined && canEnforce(view, denial, parts)
  const names = isClosable ? namesThatNeed(view.workspace, parts) : []
  const isEnforceable = isClosable && names.length === 0
  const enforcing = choice('remove', { kind: 'enforce-denial', count: parts.length, isUsed: false })
  const item: Item<ConnectionAdmitted> = {
    // A released review gave the item the id of its first recorded connection.
    id: first === undefined ? id : idOfNeed(first, 'open'),
    aliases: [id, ...connections.flatMap((need) => idsOfNeed(need, 'open'))],
    kind: 'open',
    section: 'open',
    title: shownTitleOf(denial),
    situation: {
      kind: 'connection-admitted',
      count: connections.length,
      example: describeExample(example),
      ...(!isClosable && stated === undefined && { needsHandEdit: true }),
      ...(names.length > 0 && { neededByNames: names }),
    },
    facts: connections.length === 0 ? [] : evidenceFacts(connections),
    choices: [acceptance, ...(isEnforceable ? [{ ...enforcing, isSuggested: true }] : [])],
    connections,
    parts,
    namespaces: namespacesInSubject(denial),
    deniedSet: denial,
    accepts: namespacesInSubject(denial)
      .filter((namespace) => namespace === view.namespace || isHeld(view, namespace))
      .map((namespace) => ({
        namespace,
        id,
        subject: title,
        digest: digestOfRules(view, policiesInFiles(view.workspace, namespace), { denial, example }),
      })),
  }
  if (stated === undefined) return item
  const withdrawal = { ...choice('remove', { kind: 'remove-pattern' }), isSuggested: true }
  return {
    ...item,
    situation: { ...item.situation, pattern: stated.text },
    furtherOffers: [{ ...item, ...withOnlyId(stated.id), choices: [withdrawal] }],
  }
}

/** Returns an allowed pattern that has the example, and that cannot leave out the set. */
function conflictingPattern(
  view: Assessed,
  denial: Denial,
  { client, server, ports }: Example,
): StatedPattern | undefined {
  const { inventory } = view
  const denied = patternOfSet(view, denial)
  const losesAddresses = (pattern: Pattern): boolean =>
    denied !== undefined &&
    (['client', 'server'] as const).every((side) =>
      isPods(denied[side])
        ? isWithinPattern(inventory, { ...denied, [side]: pattern[side] }, denied)
        : !isWithinPattern(inventory, { ...denied, [side]: pattern[side] }, denied),
    ) &&
    podEndsOf(denied).length === 1 &&
    [...portsOfPattern(pattern).values()].flat().every(({ from, to }) => from === to)
  return patternsWith(view, 'allow').find(
    ({ pattern }) =>
      includesUnderAnyName(inventory, pattern.client, client.endpoint) &&
      includesUnderAnyName(inventory, pattern.server, server.endpoint) &&
      intersectPorts(portsOfPattern(pattern), ports).size > 0 &&
      !losesAddresses(pattern),
  )
}

/** True if one end has only rules that lose the set once it is compiled, or whose text can lose it. */
function canEnforce(view: Assessed, denial: Denial, parts: readonly RulePart[]): boolean {
  const set = storedSetOf(view.decisions, denial) ?? accessOfSet(view, denial)
  if (set === undefined) return false
  const spared = sparedAccessOf(view, denial)
  const isClosable = (part: RulePart): boolean => {
    const rules = accessOfParts(view.workspace, [part]).filter(
      ({ ports }) => ports.some(({ kind }) => kind === 'named') || sharesPorts(ports, set.ports),
    )
    const edited = partsInSet(viewOfPolicy(view, part.policy), rules, set, spared)
    const isCompiled = (rule: RuleAccess): boolean =>
      !rule.isHandwritten && beyondStored(view.decisions)([rule]).length === 0 && canLoseSet(view, rule, set)
    return rules.length > 0 && (edited.length > 0 || rules.every(isCompiled))
  }
  return closesOneEnd(parts, parts.filter(isClosable))
}

/** False for a rule that names the selector of a Service, a port by its name, or further ports beside further addresses. */
function canLoseSet({ decisions }: Assessed, rule: RuleAccess, set: AccessSet): boolean {
  const hasEnd = (end: AccessEnd, denied: readonly AccessEnd[]): boolean =>
    denied.some((one) => containsEnd(one, end)) ||
    (end.kind === 'pods' ? isStatedEnd(decisions, end) : containsPorts(set.ports, rule.ports) && end.kind === 'range')
  return (
    rule.ports.every(({ kind }) => kind === 'numbers') &&
    hasEnd(rule.client, set.clients) &&
    hasEnd(rule.server, set.servers)
  )
}
