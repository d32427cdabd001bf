/** The breaches of a cluster: the denied connections that got through, from the record and from a broker's memory. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { closureOfPairs } from '#diagnosis/policy/closure-of-pairs'
import type { Closure, Passage } from '#diagnosis/policy/find-passages'
import { findPassages, programmingMicros } from '#diagnosis/policy/find-passages'
import type { Breach, TrialEnd } from '#flows/breach'
import { keyOfBreach } from '#flows/breach'
import type { Instant } from '#flows/instant'
import { microsPerSecond, printDay } from '#flows/instant'
import type { PodTraffic } from '#flows/pod-traffic'
import { evaluateEndpointPair } from '#network/policy/audit/evaluate-flow'
import { idOfNeed } from '#policies/decisions/ids'
import type { Need } from '#policies/needs/need'
import { namespacesOf, needTitle } from '#policies/needs/need'
import type { ClassifiedUse } from '#policies/standing/judging'
import type { Ledger } from '#policies/standing/ledger'
import type { Decisions } from '#policies/store/decisions'
import type { ClusterAssessment } from './assess-cluster'
import type { Prohibition } from './find-prohibition'
import { statedProhibitionOf } from './find-prohibition'

/** What is known about the applied policies, besides their objects. */
export type PolicyPast = {
  readonly trialEnds: readonly TrialEnd[]
  /** Since when a broker has watched the policies of each namespace stay the same. The key '' has the cluster-wide ones. */
  readonly steadySince?: ReadonlyMap<string, Instant> | undefined
  readonly prohibitionOf: (need: Need) => Prohibition | undefined
}

export type NeedPassages = { readonly need: Need; readonly passages: readonly Passage[] }

type RecordedNeeds = Pick<ClusterAssessment, 'clusterNeeds' | 'today' | 'now' | 'record' | 'recordOf'>

export function findNeedPassages(assessment: RecordedNeeds, past: PolicyPast): readonly NeedPassages[] {
  const { today, now } = assessment
  return succeededNeedsOf(assessment).flatMap((need) => {
    if (today.verdictOf(need).kind !== 'denied') return []
    const uses = recordedUsesOf(today, need).filter(
      ({ pair }) => evaluateEndpointPair(today.evaluator, pair)?.kind === 'denied',
    )
    if (uses.length === 0) return []
    const history = historyOf(assessment, past, need, uses)
    // Without the time of the closing, every earlier success would be a passage.
    const dated = findPassages(history.traffic, history.closure).filter(
      (one) => history.isDated || isConfirmed(one) || now - one.lastSeen < recentMicros,
    )
    const passages = joinPassages(dated, findPassagesSinceDecision(history))
    return passages.length === 0 ? [] : { need, passages }
  })
}

/** The needs with a success among their single flows. */
export function succeededNeedsOf({ clusterNeeds, record }: RecordedNeeds): readonly Need[] {
  return [...clusterNeeds.all.values()].filter((need) =>
    need.uses.some(({ fact }) => fact && record.denied.get(fact)?.[0]?.hasSucceeded),
  )
}

/** The single flows of a connection, and what is known about its policies. */
type ConnectionHistory = {
  readonly traffic: readonly PodTraffic[]
  readonly closure: Closure
  /** False if the policies have no times. */
  readonly isDated: boolean
  /** Since when its ends have been isolated without a trial, or zero if that is unknown. */
  readonly isolatedAt: Instant
  readonly prohibition: Prohibition | undefined
}

export function historyOf(
  { today, now, record, recordOf }: RecordedNeeds,
  { trialEnds, steadySince, prohibitionOf }: PolicyPast,
  need: Need,
  uses: readonly ClassifiedUse[],
): ConnectionHistory {
  const namespaces = ['', ...namespacesOf(need)]
  const { closedAt, isolatedAt, ...rest } = closureOfPairs(
    today.policyIndex,
    uses.map(({ pair }) => pair),
  )
  const endsOfTrials = trialEnds.flatMap(({ namespace, time }) => (namespaces.includes(namespace) ? time : []))
  const prohibition = prohibitionOf(need)
  return {
    traffic: [...new Set(uses.map(({ fact }) => (fact && record.denied.get(fact)) ?? []))].flat(),
    closure: {
      ...rest,
      closedAt: Math.max(closedAt, ...endsOfTrials),
      steadySince: steadySince && Math.max(...namespaces.map((name) => steadySince.get(name) ?? 0)),
      forbiddenBy: prohibition?.by,
      recordedSince: Math.min(...namespacesOf(need).map((name) => recordOf(name).period?.from ?? now)),
      now,
    },
    isDated: closedAt > 0,
    isolatedAt: isolatedAt === 0 ? 0 : Math.max(isolatedAt, ...endsOfTrials),
    prohibition,
  }
}

/**
 * Returns the breaches since the decision against a connection, whichever policies have been edited since.
 * If the decision has no time, a rule can have allowed them before it, and they are only unconfirmed.
 */
export function findPassagesSinceDecision(history: ConnectionHistory): readonly Passage[] {
  const { traffic, closure, isolatedAt, prohibition } = history
  if (prohibition === undefined || isolatedAt === 0) return []
  const closedAt = Math.max(isolatedAt, prohibition.since ?? 0)
  const isWatched = closure.steadySince !== undefined && prohibition.since !== undefined
  const forbiddenBy = prohibition.isDatedByFiles ? 'denial' : prohibition.by
  return findPassages(traffic, {
    ...closure,
    closedAt,
    hasUndatedEdit: false,
    forbiddenBy,
    steadySince: isWatched ? closedAt : undefined,
  })
    .filter(({ kind }) => kind === 'breach')
    .map((passage) => (prohibition.since === undefined ? { ...passage, kind: 'unconfirmed' } : passage))
}

/** Each flow is one passage, and a breach outranks any other finding about it. */
function joinPassages(sinceLastEdit: readonly Passage[], sinceDecision: readonly Passage[]): readonly Passage[] {
  const keyOf = ({ client, server, isFromClient, firstSeen, lastSeen }: Passage): string =>
    `${client} ${server} ${isFromClient} ${firstSeen} ${lastSeen}`
  const kinds = new Map(sinceLastEdit.map((one) => [keyOf(one), one.kind]))
  const added = sinceDecision.filter((one) =>
    one.kind === 'breach' ? kinds.get(keyOf(one)) !== 'breach' : !kinds.has(keyOf(one)),
  )
  const replaced = new Set(added.map(keyOf))
  return [...sinceLastEdit.filter((one) => !replaced.has(keyOf(one))), ...added]
}

const recentMicros = 300 * microsPerSecond

export function isConfirmed({ kind }: Passage): boolean {
  return kind === 'breach' || kind === 'ongoing'
}

/** Traffic that ends this soon after the apply is that of the apply itself. */
export function isOfApply({ firstSeen, lastSeen, from }: Passage): boolean {
  return firstSeen < from && lastSeen - from < programmingMicros
}

/** The uses whose flows certainly went to the server of the need. */
export function recordedUsesOf(today: Ledger, need: Need): readonly ClassifiedUse[] {
  // Its flows are those of another backend of the Service.
  if (need.standIn !== undefined && need.service !== undefined) return []
  // A call to a Service can have reached a backend that is allowed.
  return today
    .usesOf(need)
    .filter(({ fact }) => fact !== undefined && (fact.peer.identity.kind !== 'service' || need.bundle === undefined))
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
    prohibitionOf: (need) => statedProhibitionOf(assessment, need),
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
