/** Writes the choices that come near a guarantee or a denial in memory, so that none is listed which its write would refuse. */

import { distinctValues } from '#base/distinct-values'
import { matchesGlob } from '#base/glob'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { containsPrefix, type Prefix, parsePrefixOrIp, prefixesOverlap } from '#base/prefix'
import { privateRanges } from '#base/special-ranges'
import { QueryError } from '#diagnosis/context/query-error'
import {
  type Access,
  type AccessEnd,
  type AccessPort,
  type AccessSet,
  accessIn,
  allPorts,
  blocksOf,
  namespaceOfEnd,
} from '#policies/access/access'
import { mayOverlap as accessMayOverlap } from '#policies/access/overlap'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import type { Baseline } from '#policies/assessment/baselines'
import { findAddedViolation } from '#policies/assessment/judge-guarantees'
import { viewOf } from '#policies/assessment/namespace-view'
import { denialsOf } from '#policies/check/denials'
import { patternsWith } from '#policies/decisions/stated-patterns'
import { canAdmitOthers } from '#policies/items/check-offers'
import type { ChoiceVerb } from '#policies/items/choices'
import { accessOfNeed } from '#policies/items/chosen-access'
import { describeExample } from '#policies/items/codes/guarantee-violated'
import type { Fact } from '#policies/items/facts'
import { type Item, type ListedItem, leavesOf, offersOf, verbsOf } from '#policies/items/item'
import { accessOfBaseline, accessOfPattern } from '#policies/items/pattern-access'
import { allowText } from '#policies/items/rows/allow-text'
import { ownersOf } from '#policies/needs/need'
import { parsePattern } from '#policies/patterns/parse-pattern'
import { isPods, type Pattern, type PatternEnd } from '#policies/patterns/pattern'
import { portsOfPattern } from '#policies/patterns/port-sets'
import { writeOffers } from '#policies/review/decide/write-baselines'
import { writeChoice } from '#policies/review/decide/write-choice'
import { ownRangesOf } from '#policies/rules/own-ranges'
import { ConflictRefusal } from '#policies/source/reject-conflicts'
import { type StatedPattern, statePattern } from '#policies/store/pattern-decisions'
import { shownTitleOf } from '#policies/store/shown-title'
import type { Workspace } from '#policies/store/workspace'
import { allowPattern } from './pattern-lines'
import { findDefeatedDenials } from './try-denials'

type Candidate = { readonly offer: Item; readonly namespace: string }

/** The fact says why the writer refuses that verb for the offer. */
type RefusedChoice = { readonly offer: Item; readonly verb: ChoiceVerb; readonly fact: Fact }

/** Returns the items without the choices that would add a conflict. */
export function withTriedChoices<Listed extends ListedItem>(
  assessment: ClusterAssessment,
  items: readonly Listed[],
  assess: Assessor,
): readonly Listed[] {
  const candidates = items
    .flatMap((item) => offersOf(item).map((offer) => ({ offer, namespace: item.namespace })))
    .filter((candidate) => mayConflict(assessment, candidate))
  const refused = groupBy(
    [
      ...findRefused(assessment, candidates, assess),
      ...findDefeatedDenials(assessment, items, assess).map((one) => ({ ...one, verb: 'deny' as const })),
    ],
    ({ offer }): Item => offer,
  )
  if (refused.size === 0) return items
  const verbsRefusedFor = (offer: Item): readonly ChoiceVerb[] => (refused.get(offer) ?? []).map(({ verb }) => verb)
  const checked = <Offer extends Item>(offer: Offer, verbs = verbsRefusedFor(offer)): Offer =>
    verbs.length === 0
      ? offer
      : {
          ...offer,
          ...(verbs.includes('allow') && { takenBy: undefined }),
          choices: offer.choices.filter(({ verb }) => !verbs.includes(verb)),
          withheld: [...(offer.withheld ?? []), ...verbs],
        }
  return items.map((item) => {
    const facts = offersOf(item).flatMap((offer) => (refused.get(offer) ?? []).map(({ fact }) => fact))
    if (facts.length === 0) return item
    return {
      ...checked(item),
      ...(item.alternative && { alternative: checked(item.alternative) }),
      ...(item.furtherOffers && { furtherOffers: item.furtherOffers.map((offer) => checked(offer)) }),
      section: item.section === 'usual' && verbsRefusedFor(item).includes('allow') ? 'question' : item.section,
      facts: distinctValues([...item.facts, ...facts]),
    }
  })
}

/** Returns each offer that the writer refuses to allow. It refuses few, so this tries all together first. */
function findRefused(
  assessment: ClusterAssessment,
  candidates: readonly Candidate[],
  assess: Assessor,
): readonly RefusedChoice[] {
  const [first, second] = candidates
  if (first === undefined) return []
  const result = tryWrite(assessment, candidates, assess)
  if (result === 'written') return []
  if (second === undefined) return result === 'failed' ? [] : describeRefusal(assessment, first.offer, result, assess)
  const alone = splitCandidates(candidates).flatMap((part) => findRefused(assessment, part, assess))
  const areProposedTogether = result !== 'failed' && !candidates.some(({ offer }) => canAdmitOthers(offer))
  return alone.length === 0 && areProposedTogether ? findCompleting(assessment, candidates, assess) : alone
}

/** Returns the offers that add a conflict together with earlier ones, as the second leg through a waypoint does. */
function findCompleting(
  assessment: ClusterAssessment,
  candidates: readonly Candidate[],
  assess: Assessor,
): readonly RefusedChoice[] {
  const kept: Candidate[] = []
  return candidates.flatMap((candidate) => {
    const result = tryWrite(assessment, [...kept, candidate], assess)
    if (typeof result !== 'string') return describeRefusal(assessment, candidate.offer, result, assess)
    kept.push(candidate)
    return []
  })
}

function describeRefusal(
  assessment: ClusterAssessment,
  offer: Item,
  { conflicts, refused }: ConflictRefusal,
  assess: Assessor,
): readonly RefusedChoice[] {
  const factOfGuarantee = (text: string): Fact => {
    const guarantee = patternsWith(assessment, 'deny').find((one) => one.text === text)
    const added =
      guarantee === undefined || canAdmitOthers(offer)
        ? undefined
        : findAddedViolation(assessment, assess(refused, assessment.judged), guarantee)
    if (added?.kind !== 'allowed') return { kind: 'offer-against-guarantee', guarantee: text }
    const { client, server, ports } = describeExample(added.example)
    return { kind: 'rule-against-guarantee', guarantee: text, client, server, ports }
  }
  return conflicts
    .filter((conflict) => conflict.kind !== 'way-fails' && conflict.kind !== 'wrong-end')
    .slice(0, 1)
    .map((conflict): Fact => {
      if (conflict.kind === 'guarantee') return factOfGuarantee(conflict.guarantee)
      if (conflict.kind === 'still-works' && conflict.denial === undefined)
        return factOfGuarantee(conflict.connection.join(' -> '))
      return { kind: 'rule-against-denial', denial: shownTitleOf(conflict.connection.join(' → ')) }
    })
    .map((fact) => ({ offer, verb: 'allow', fact }))
}

/** A wide offer is the likely cause, so each is tried alone. The others are halved. */
function splitCandidates(candidates: readonly Candidate[]): readonly (readonly Candidate[])[] {
  const wide = candidates.filter(({ offer }) => canAdmitOthers(offer))
  if (wide.length > 0) return [...wide.map((one) => [one]), candidates.filter((one) => !wide.includes(one))]
  const middle = Math.ceil(candidates.length / 2)
  return [candidates.slice(0, middle), candidates.slice(middle)]
}

/** A write that has `failed` for another reason than a conflict reports that itself. */
function tryWrite(
  assessment: ClusterAssessment,
  candidates: readonly Candidate[],
  assess: Assessor,
): ConflictRefusal | 'written' | 'failed' {
  try {
    const stated = candidates
      .flatMap((candidate) => writtenPatternsOf(assessment, candidate))
      .reduce((current, one) => assess(allowPattern(current, one, assess), current.judged), assessment)
    const shared = candidates
      .flatMap(writtenBaselinesOf)
      .reduce(
        (current, one) => assess(writeOffers(current, [one], [...current.judged], { assess }), current.judged),
        stated,
      )
    const chosen = { allow: candidates.flatMap(writtenItemsOf), deny: [], routine: [], settled: [] }
    writeChoice(shared, allowText(shared, shared, chosen).text, assess)
    return 'written'
  } catch (error) {
    if (error instanceof ConflictRefusal) return error
    if (error instanceof QueryError) return 'failed'
    throw error
  }
}

/** Returns the items whose connections get rules if the offer is allowed. */
function writtenItemsOf({ offer, namespace }: Candidate): readonly ListedItem[] {
  if (!verbsOf(offer).includes('allow') || (offer.patterns ?? offer.offer) !== undefined) return []
  return leavesOf(offer)
    .filter(({ adds }) => adds !== undefined)
    .map((member) => ({ namespace, ...member }))
}

function writtenBaselinesOf({ offer: item }: Candidate): readonly Baseline[] {
  return typeof item.offer === 'object' && verbsOf(item).includes('allow') ? [item.offer] : []
}

/** Returns the patterns that get rules if the offer is allowed: its own, or the stored one that has its id. */
function writtenPatternsOf(assessment: ClusterAssessment, { offer }: Candidate): readonly StatedPattern[] {
  if (!verbsOf(offer).includes('allow')) return []
  return (
    offer.patterns?.map((text) => statePattern({ verb: 'allow', pattern: parsePattern(text, 'an offer') })) ??
    patternsWith(assessment, 'allow').filter(({ id }) => id === offer.id)
  )
}

/** False if the rules of an offer certainly admit nothing that a guarantee or a denial has. */
function mayConflict(assessment: ClusterAssessment, candidate: Candidate): boolean {
  if (patternsWith(assessment, 'deny').some(({ pattern }) => isNear(assessment, candidate, pattern))) return true
  const denied = deniedAccessIn(assessment.workspace)
  // A plain rule between two workloads admits only its own connection.
  const { choices, connections } = candidate.offer
  const isPlain =
    connections.length > 0 &&
    connections.every((need) => ownersOf(need).length === 2) &&
    choices.every(({ verb, risks }) => verb !== 'allow' || risks.every(({ kind }) => kind === 'may-be-intruder'))
  if (denied.length === 0 || (isPlain && !canAdmitOthers(candidate.offer))) return false
  const offered = accessOfCandidate(assessment)(candidate).flatMap(accessIn)
  // A mesh carries every port in its tunnel, and the rule for a name admits its lookup.
  const hasOtherPorts = ({ server }: Access): boolean =>
    assessment.inventory.mesh !== undefined || server.kind === 'name'
  return offered
    .map((own) => (hasOtherPorts(own) ? { ...own, ports: [allPorts] } : own))
    .some((own) => denied.some((other) => accessMayOverlap(own, other)))
}

const deniedAccessIn = memoize((workspace: Workspace) => denialsOf(workspace).flatMap(accessIn))

/** False if the access of an offer is certainly outside a pattern. */
function isNear(assessment: ClusterAssessment, candidate: Candidate, pattern: Pattern): boolean {
  const { inventory } = assessment
  const forbidden = portsOfPattern(pattern)
  const hasPort = (port: AccessPort): boolean =>
    port.kind !== 'numbers' ||
    [...forbidden].some(
      ([protocol, ranges]) =>
        protocol === port.protocol && ranges.some(({ from, to }) => from <= port.to && port.from <= to),
    )
  return accessOfCandidate(assessment)(candidate).some(({ clients, servers, ports }) => {
    const hasClient = clients.some((end) => mayOverlap(assessment, end, pattern.client))
    const hasServer = servers.some((end) => mayOverlap(assessment, end, pattern.server))
    // A mesh carries every port in its tunnel, and a waypoint stands in for one end.
    return inventory.mesh === undefined ? hasClient && hasServer && ports.some(hasPort) : hasClient || hasServer
  })
}

const accessOfCandidate = memoize((assessment: ClusterAssessment) =>
  memoize((candidate: Candidate): readonly AccessSet[] => [
    ...writtenPatternsOf(assessment, candidate).flatMap(({ pattern }) => accessOfPattern(assessment, pattern)),
    ...writtenBaselinesOf(candidate).map((baseline) => accessOfBaseline(assessment.inventory, baseline)),
    ...writtenItemsOf(candidate).flatMap((item) =>
      item.connections.flatMap((need) =>
        accessOfNeed(viewOf(assessment, item.namespace), need, { ...item, groups: assessment.namedGroupsOf(need) }),
      ),
    ),
  ]),
)

function mayOverlap(assessment: ClusterAssessment, end: AccessEnd, stated: PatternEnd): boolean {
  if (stated.kind === 'range' && blocksOf(end).length > 0)
    return blocksOf(end).some(
      ({ cidr, except }) =>
        prefixesOverlap(cidr, stated.prefix) && !except.some((range) => containsPrefix(range, stated.prefix)),
    )
  if (!isPods(stated)) return end.kind !== 'pods' || (stated.kind === 'range' && mayHavePods(assessment)(stated.prefix))
  if (end.kind !== 'pods') return end.kind !== 'name' && end.kind !== 'internet'
  const namespace = namespaceOfEnd(end)
  return namespace === undefined || matchesGlob(stated.namespace, namespace)
}

/** Tests whether a range can have the address of a pod. */
const mayHavePods = memoize(({ context, inventory }: ClusterAssessment) =>
  memoize((prefix: Prefix): boolean => {
    const ofPods = inventory.index.pods.flatMap(({ addresses }) =>
      addresses.flatMap((one) => parsePrefixOrIp(one) ?? []),
    )
    return [...privateRanges, ...ownRangesOf(context), ...ofPods].some((range) => prefixesOverlap(range, prefix))
  }),
)
