/** The breaches of a cluster: the denied connections that got through, from the record and from a broker's memory. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { closureOfPairs } from '#diagnosis/policy/closure-of-pairs'
import type { Closure, Passage } from '#diagnosis/policy/find-passages'
import { findPassages } from '#diagnosis/policy/find-passages'
import type { Breach, TrialEnd } from '#flows/breach'
import { keyOfBreach } from '#flows/breach'
import type { Instant } from '#flows/instant'
import { microsPerSecond, printDay } from '#flows/instant'
import { evaluateEndpointPair } from '#network/policy/audit/evaluate-flow'
import { isDeniedByUser } from '#policies/decisions/decided-needs'
import type { Decisions } from '#policies/decisions/decisions'
import { idOfNeed } from '#policies/decisions/ids'
import type { Stating } from '#policies/decisions/stated-patterns'
import { guaranteeAgainst } from '#policies/decisions/stated-patterns'
import type { Deciding } from '#policies/decisions/stored-ends'
import type { Need } from '#policies/needs/need'
import { namespacesOf, needTitle } from '#policies/needs/need'
import type { ClassifiedUse } from '#policies/standing/judging'
import type { Ledger } from '#policies/standing/ledger'
import type { ClusterAssessment } from './assess-cluster'

/** What is known about the applied policies, besides their objects. */
export type PolicyPast = {
  readonly trialEnds: readonly TrialEnd[]
  /** Since when a broker has watched the policies of each namespace stay the same. The key '' has the cluster-wide ones. */
  readonly steadySince?: ReadonlyMap<string, Instant> | undefined
  readonly forbiddenBy: (need: Need) => Closure['forbiddenBy']
}

export type NeedPassages = { readonly need: Need; readonly passages: readonly Passage[] }

export function findNeedPassages(
  {
    clusterNeeds,
    today,
    now,
    record,
    recordOf,
  }: Pick<ClusterAssessment, 'clusterNeeds' | 'today' | 'now' | 'record' | 'recordOf'>,
  past: PolicyPast,
): readonly NeedPassages[] {
  return [...clusterNeeds.all.values()].flatMap((need) => {
    if (!need.uses.some(({ fact }) => fact && record.denied.get(fact)?.[0]?.hasSucceeded)) return []
    const uses = deniedUsesOf(today, need)
    if (uses.length === 0) return []
    const namespaces = ['', ...namespacesOf(need)]
    const {
      closedAt,
      nearbyChangeAt = 0,
      hasClientProxy,
    } = closureOfPairs(
      today.policyIndex,
      uses.map(({ pair }) => pair),
    )
    const trialEnds = past.trialEnds.flatMap(({ namespace, time }) => (namespaces.includes(namespace) ? time : []))
    const { steadySince } = past
    const traffic = [...new Set(uses.map(({ fact }) => (fact && record.denied.get(fact)) ?? []))].flat()
    const passages = findPassages(traffic, {
      closedAt: Math.max(closedAt, ...trialEnds),
      nearbyChangeAt,
      steadySince: steadySince && Math.max(...namespaces.map((name) => steadySince.get(name) ?? 0)),
      forbiddenBy: past.forbiddenBy(need),
      recordedSince: Math.min(...namespacesOf(need).map((name) => recordOf(name).period?.from ?? now)),
      hasClientProxy,
      now,
    })
    // Without the time of the closing, every earlier success would be a passage.
    const dated = passages.filter((one) => closedAt > 0 || isConfirmed(one) || now - one.lastSeen < recentMicros)
    return dated.length === 0 ? [] : { need, passages: dated }
  })
}

const recentMicros = 300 * microsPerSecond

export function isConfirmed({ kind }: Passage): boolean {
  return kind === 'breach' || kind === 'ongoing'
}

/** The recorded uses that the applied policies deny. */
function deniedUsesOf(today: Ledger, need: Need): readonly ClassifiedUse[] {
  // Its flows are those of another backend of the Service.
  if ((need.standIn !== undefined && need.service !== undefined) || today.verdictOf(need).kind !== 'denied') return []
  return today.usesOf(need).filter(({ fact, pair }) => {
    // A call to a Service can have reached a backend that is allowed.
    if (fact === undefined || (fact.peer.identity.kind === 'service' && need.group !== undefined)) return false
    return evaluateEndpointPair(today.evaluator, pair)?.kind === 'denied'
  })
}

export function forbiddingDecisionOf(deciding: Deciding & Stating, need: Need): Closure['forbiddenBy'] {
  if (guaranteeAgainst(deciding, need) !== undefined) return 'guarantee'
  return isDeniedByUser(deciding, need) ? 'denial' : undefined
}

export function idOfBreach(need: Need): string {
  return idOfNeed(need, 'unseen', ' not-enforced')
}

/** Adds up the passages of each pod and day. */
export function describeBreaches(today: Ledger, { need, passages }: NeedPassages): readonly Breach[] {
  return [...groupBy(passages, ({ client, lastSeen }) => `${client} ${printDay(lastSeen)}`).values()].map((same) => ({
    id: idOfBreach(need),
    title: needTitle(need),
    namespaces: namespacesOf(need),
    client: same[0].client,
    nodes: [...new Set(same.flatMap((passage) => failingNodesOf(today, need, passage)))].sort(),
    from: Math.min(...same.map(({ from }) => from)),
    until: Math.max(...same.map(({ lastSeen, openedAt }) => (typeof openedAt === 'number' ? openedAt : lastSeen))),
    connections: same.reduce((sum, { hits }) => sum + hits, 0),
    bytes: same.reduce((sum, { bytes }) => sum + bytes, 0),
    isUpperBound: same.some(({ from, firstSeen }) => firstSeen < from),
  }))
}

/** The client's node enforces its egress, and the server's node its ingress. */
function failingNodesOf(today: Ledger, need: Need, passage: Passage): readonly string[] {
  const nodeOf = (pod: string | undefined): string | undefined =>
    today.policyIndex.cluster.pods.get(pod ?? '')?.nodeName
  const { node, isFromClient, client, server } = passage
  const nodes = { egress: isFromClient ? node : nodeOf(client), ingress: isFromClient ? nodeOf(server) : node }
  return today.verdictOf(need).obstacles.flatMap(({ direction }) => nodes[direction] ?? [])
}

export const passagesOf = memoize((assessment: ClusterAssessment): readonly NeedPassages[] =>
  findNeedPassages(assessment, {
    trialEnds: assessment.inventory.index.history?.trialEnds ?? [],
    forbiddenBy: (need) => forbiddingDecisionOf(assessment, need),
  }),
)

/** `need` is undefined if the record no longer has the connection. */
export type OpenBreach = { readonly breach: Breach; readonly need: Need | undefined }

/** The breaches that nobody has accepted, the latest first. */
export const openBreachesOf = memoize((assessment: ClusterAssessment): readonly OpenBreach[] => {
  const { today, decisions, inventory, clusterNeeds } = assessment
  const isOpen = (breach: Breach): boolean => !isAcceptedUntil(decisions, breach)
  const recorded = passagesOf(assessment).flatMap(({ need, passages }) =>
    describeBreaches(today, { need, passages: passages.filter(isConfirmed) })
      .filter(isOpen)
      .map((breach) => ({ breach, need })),
  )
  const stored = (inventory.index.history?.breaches ?? []).map((one) => withLatestEnd(assessment, one)).filter(isOpen)
  const namespaces = new Set(stored.flatMap((breach) => breach.namespaces))
  const needs = new Map(
    [...namespaces].flatMap((name) => clusterNeeds.byNamespace.get(name) ?? []).map((need) => [idOfBreach(need), need]),
  )
  const all = [...recorded, ...stored.map((breach) => ({ breach, need: needs.get(breach.id) }))].sort(
    (a, b) => a.breach.until - b.breach.until,
  )
  return [...new Map(all.map((one) => [keyOfBreach(one.breach), one])).values()].reverse()
})

/** The broker updates a breach once a minute. An acceptance must also cover what the record has gained since. */
function withLatestEnd(assessment: ClusterAssessment, stored: Breach): Breach {
  const continues = ({ client, from }: Passage): boolean => client === stored.client && from <= stored.until
  const ends = passagesOf(assessment)
    .filter(({ need, passages }) => passages.some(continues) && idOfBreach(need) === stored.id)
    .flatMap(({ need, passages }) => describeBreaches(assessment.today, { need, passages: passages.filter(continues) }))
    .map(({ until }) => until)
  return { ...stored, until: Math.max(stored.until, ...ends) }
}

/** An acceptance covers the time up to the end of its period, so a later breach is a new item. */
export function isAcceptedUntil({ acceptances }: Decisions, { id, until }: Pick<Breach, 'id' | 'until'>): boolean {
  return (acceptances.get(id) ?? []).some(({ period }) => (period?.until ?? 0) >= until)
}
