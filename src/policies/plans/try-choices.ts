/** Writes the choices that come near a guarantee in memory, so that none is listed which its write would refuse. */

import { matchesGlob } from '#base/glob'
import { memoize } from '#base/memoize'
import { QueryError } from '#diagnosis/context/query-error'
import { type AccessEnd, type AccessPort, type AccessSet, namespaceOfEnd } from '#policies/access/access'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { viewOf } from '#policies/assessment/namespace-view'
import { patternsWith } from '#policies/decisions/stated-patterns'
import { accessOfNeed } from '#policies/items/chosen-access'
import { describeExample } from '#policies/items/codes/guarantee-violated'
import { distinctValues, type Fact } from '#policies/items/facts'
import { type Item, type ListedItem, offersOf, verbsOf } from '#policies/items/item'
import { isPods, type Pattern, type PatternEnd } from '#policies/patterns/pattern'
import { portsOfPattern } from '#policies/patterns/port-sets'
import { allowItems } from './apply-decisions'
import { type BrokenGuarantee, findBrokenGuarantee } from './keep-guarantees'

type Candidate = { readonly offer: Item; readonly namespace: string }

/** Returns the items without the choices whose rules would break a guarantee. */
export function withTriedChoices<Listed extends ListedItem>(
  assessment: ClusterAssessment,
  items: readonly Listed[],
  assess: Assessor,
): readonly Listed[] {
  const guarantees = patternsWith(assessment, 'deny')
  if (guarantees.length === 0) return items
  const candidates = items
    .flatMap((item) => offersOf(item).map((offer) => ({ offer, namespace: item.namespace })))
    .filter((candidate) => guarantees.some(({ pattern }) => isNear(assessment, candidate, pattern)))
  const broken = new Map(findBreaking(assessment, candidates, assess))
  const checked = <Offer extends Item>(offer: Offer): Offer =>
    broken.has(offer)
      ? { ...offer, takenBy: undefined, choices: offer.choices.filter(({ verb }) => verb !== 'allow') }
      : offer
  return items.map((item) => {
    const [first] = offersOf(item).flatMap((offer) => broken.get(offer) ?? [])
    if (first === undefined) return item
    const { client, server, ports } = describeExample(first.example)
    const fact: Fact = { kind: 'rule-against-guarantee', guarantee: first.guarantee.text, client, server, ports }
    return {
      ...checked(item),
      ...(item.alternative && { alternative: checked(item.alternative) }),
      ...(item.furtherOffers && { furtherOffers: item.furtherOffers.map(checked) }),
      section: item.section === 'usual' ? 'question' : item.section,
      facts: distinctValues([...item.facts, fact]),
    }
  })
}

/** Returns each offer that breaks a guarantee. Most break none, so it tries all together, and then halves. */
function findBreaking(
  assessment: ClusterAssessment,
  candidates: readonly Candidate[],
  assess: Assessor,
): readonly (readonly [Item, BrokenGuarantee])[] {
  const [first, second] = candidates
  if (first === undefined) return []
  const result = tryWrite(assessment, candidates, assess)
  if (result === 'written') return []
  if (second === undefined) return result === 'refused' ? [] : [[first.offer, result]]
  const middle = Math.ceil(candidates.length / 2)
  return [candidates.slice(0, middle), candidates.slice(middle)].flatMap((half) =>
    findBreaking(assessment, half, assess),
  )
}

/** Returns the guarantee that the rules would break. A write that is `refused` for another reason reports that itself. */
function tryWrite(
  assessment: ClusterAssessment,
  candidates: readonly Candidate[],
  assess: Assessor,
): BrokenGuarantee | 'written' | 'refused' {
  try {
    const { workspace } = allowItems(assessment, candidates.flatMap(writtenItemsOf), assess)
    return findBrokenGuarantee(assessment, assess(workspace, assessment.judged)) ?? 'written'
  } catch (error) {
    if (error instanceof QueryError) return 'refused'
    throw error
  }
}

/** Returns the items whose connections get rules if the offer is allowed. */
function writtenItemsOf({ offer, namespace }: Candidate): readonly ListedItem[] {
  if (!verbsOf(offer).includes('allow') || (offer.patterns ?? offer.groups ?? offer.offer) !== undefined) return []
  return (offer.members ?? [offer]).filter(({ adds }) => adds !== undefined).map((member) => ({ namespace, ...member }))
}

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
    const hasClient = clients.some((end) => mayOverlap(end, pattern.client))
    const hasServer = servers.some((end) => mayOverlap(end, pattern.server))
    // A mesh carries every port in its tunnel, and a waypoint stands in for one end.
    return inventory.mesh === undefined ? hasClient && hasServer && ports.some(hasPort) : hasClient || hasServer
  })
}

const accessOfCandidate = memoize((assessment: ClusterAssessment) =>
  memoize((candidate: Candidate): readonly AccessSet[] =>
    writtenItemsOf(candidate).flatMap((item) =>
      item.connections.flatMap((need) =>
        accessOfNeed(viewOf(assessment, item.namespace), need, { ...item, groups: assessment.namedGroupsOf(need) }),
      ),
    ),
  ),
)

/** A range can have the address of a pod. */
function mayOverlap(end: AccessEnd, stated: PatternEnd): boolean {
  if (!isPods(stated)) return end.kind !== 'pods' || stated.kind === 'range'
  if (end.kind !== 'pods') return end.kind !== 'name' && end.kind !== 'internet'
  const namespace = namespaceOfEnd(end)
  return namespace === undefined || matchesGlob(stated.namespace, namespace)
}
