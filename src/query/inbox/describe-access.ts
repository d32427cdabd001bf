/** Who can reach one workload and what it can reach, with the rule and the last use of each connection. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { containsIp } from '#base/prefix'
import { compareText } from '#base/text'
import { QueryError } from '#diagnosis/context/query-error'
import { type Instant, printDay } from '#flows/instant'
import { printConnections } from '#network/policy/connection-text'
import { selectRules } from '#network/policy/evaluate/select-rules'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { viewOf } from '#policies/assessment/namespace-view'
import { countUse } from '#policies/needs/count-use'
import { hasWorked, type Need, type Side } from '#policies/needs/need'
import type { Pattern, PatternEnd } from '#policies/patterns/pattern'
import { findPaths, findPathsBesidePods, type Path, type PathStep } from '#policies/reach/find-paths'
import { type Member, type Population, populationOf } from '#policies/reach/population'
import type { PodOwner } from '#policies/record/pod-owners'
import { dayMicros } from '#policies/record/traffic'
import { placeOf } from '#policies/review/describe-item'
import { wordPlaces } from '#policies/words/item-words'
import type { FactLine } from '#policies/words/layout'
import { counted } from '#policies/words/phrases'
import { describePeer, describePorts } from '#query/map/rule-text'

export type AccessQuestion = {
  /** `NAMESPACE/KIND/NAME` */
  readonly workload: string
  readonly hops: 1 | 2
  readonly under: 'applied' | 'files'
  /** A peer counts as used only if it had traffic between these times. Both default to the ends of the record. */
  readonly since?: Instant | undefined
  readonly until?: Instant | undefined
}

export type OpenAccess = {
  readonly title: string
  readonly callers: AccessSide
  readonly servers: AccessSide
}

/** `more` counts the peers that are left out, because the list would be too long. */
export type AccessSide = { readonly summary: string; readonly edges: readonly AccessEdge[]; readonly more: number }

export type AccessEdge = {
  readonly peer: string
  /** Null unless the peer is a workload. */
  readonly workload: string | null
  /** For the second hop: the peer of the first. */
  readonly through: string | null
  readonly title: string
  readonly ports: string
  /** `unknown` is for a peer whose flows cannot be told from those of others. */
  readonly use: 'used' | 'unused' | 'unknown'
  /** Set if the policies may or may not allow it. */
  readonly isUncertain: boolean
  /** Its last use, and the rules at both ends. */
  readonly facts: readonly FactLine[]
}

const maxEdges = 300
const everyPod: PatternEnd = { kind: 'labels', namespace: '*', labels: {} }

export function describeAccess(assessment: ClusterAssessment, question: AccessQuestion): OpenAccess {
  const { inventory, today, clusterNeeds } = assessment
  const owner = inventory.byKey.get(question.workload)
  if (owner === undefined)
    throw new QueryError('usage.not-found', `neither the flows nor the objects have the workload ${question.workload}`)
  if (owner.isHostNetwork)
    throw new QueryError('usage.bad-argument', `${question.workload} uses the host network, where no policy applies`)
  const { policyIndex } = question.under === 'files' ? assessment : today
  const population = populationOf({ ...assessment, policyIndex })
  const { namespace, kind, name } = owner
  const subject: PatternEnd = { kind: 'workload', namespace, workloadKind: kind.toLowerCase(), name }
  const needs = [...clusterNeeds.all.values()].filter(hasWorked)
  const setting: AccessSetting = {
    ...question,
    assessment,
    population,
    needsOf: {
      source: groupBy(needs, ({ source }) => source.owner),
      target: groupBy(needs, ({ target }) => target.owner),
    },
  }
  return {
    title: `${namespace}/${name}`,
    callers: describeSide(setting, { client: everyPod, server: subject, ports: undefined }, 'source'),
    servers: describeSide(setting, { client: subject, server: everyPod, ports: undefined }, 'target'),
  }
}

type AccessSetting = AccessQuestion & {
  readonly assessment: ClusterAssessment
  readonly population: Population
  readonly needsOf: Readonly<Record<Side, ReadonlyMap<PodOwner | undefined, readonly Need[]>>>
}

/** Describes who can call a workload, or what it can call. `side` is the end at which the peers are. */
function describeSide(setting: AccessSetting, pattern: Pattern, side: Side): AccessSide {
  const { population, hops } = setting
  const outerStepOf = (path: Path): readonly PathStep[] => (side === 'source' ? path.slice(0, 1) : path.slice(-1))
  const found = [...findPathsBesidePods(population, pattern, hops), ...findPaths(population, pattern, hops)]
    .flatMap((path) =>
      outerStepOf(path).map((step) => ({ step, isDirect: path.length === 1, needs: needsOfStep(setting, step) })),
    )
    .map((edge) => ({ ...edge, isUsed: edge.needs?.some((need) => workedInPeriod(need, setting)) === true }))
    .sort(
      (a, b) =>
        Number(b.isDirect) - Number(a.isDirect) ||
        Number(b.isUsed) - Number(a.isUsed) ||
        Number(Boolean(a.step.ends[side].owner)) - Number(Boolean(b.step.ends[side].owner)) ||
        compareText(`${a.step.from} ${a.step.to}`, `${b.step.from} ${b.step.to}`),
    )
  const edges = found.slice(0, maxEdges).map(({ step, isDirect, isUsed, needs }): AccessEdge => {
    const [peer, inner] = side === 'source' ? [step.from, step.to] : [step.to, step.from]
    return {
      // One node stands for all that the policies treat alike.
      peer: step.ends[side].member.endpoint.kind === 'node' ? `nodes like ${peer.replace(/^node /, '')}` : peer,
      workload: step.ends[side].owner?.key ?? null,
      through: isDirect ? null : inner,
      title: `${step.from} → ${step.to}`,
      ports: printConnections(step.ports).replace('All Connections', 'every port'),
      use: needs === undefined ? 'unknown' : isUsed ? 'used' : 'unused',
      isUncertain: step.ports.allowed.size === 0,
      facts: [wordUse(needs), ...wordRules(setting, step, 'egress'), ...wordRules(setting, step, 'ingress')],
    }
  })
  const direct = found.filter(({ isDirect }) => isDirect)
  const used = direct.filter(({ isUsed }) => isUsed).length
  const count = direct.length === 0 ? 'nothing' : counted(direct.length, 'peer')
  const sentences = [
    side === 'source' ? `It can be called by ${count}.` : `It can call ${count}.`,
    ...(direct.length === 0 ? [] : [wordUsedShare(used, direct.length, setting)]),
    ...(found.length === direct.length
      ? []
      : [`Two hops add ${counted(found.length - direct.length, 'more', 'more')}.`]),
  ]
  return { summary: sentences.join(' '), edges, more: found.length - edges.length }
}

/** Whether the connection worked in the period. Between its first and its last use, the record has only its UTC days. */
function workedInPeriod({ facts }: Need, { since, until }: AccessQuestion): boolean {
  if ((since ?? until) === undefined) return true
  const overlaps = (start: number, end: number): boolean => end >= (since ?? end) && start <= (until ?? start)
  return facts.some(
    ({ isAllowed, firstSeen, lastSeen, days }) =>
      isAllowed &&
      overlaps(firstSeen, lastSeen) &&
      [...days].some((day) => overlaps(day * dayMicros, (day + 1) * dayMicros - 1)),
  )
}

function wordUsedShare(used: number, all: number, { since, until }: AccessQuestion): string {
  const record = (since ?? until) === undefined ? 'the record' : 'the record of this period'
  if (used === all) return all === 1 ? `That is in ${record}.` : `All are in ${record}.`
  return used === 0 ? `None is in ${record}.` : `Only ${counted(used, 'is', 'are')} in ${record}.`
}

/** Returns the needs between the ends of a step, or undefined if the record cannot tell which flows are this peer's. */
function needsOfStep({ needsOf }: AccessSetting, { ends: { source, target } }: PathStep): readonly Need[] | undefined {
  if (source.owner && target.owner)
    return (needsOf.source.get(source.owner) ?? []).filter((need) => need.target.owner === target.owner)
  const [inside, outside] = source.owner ? (['source', 'target'] as const) : (['target', 'source'] as const)
  const ends = { source, target }
  const needs = (needsOf[inside].get(ends[inside].owner) ?? []).filter((need) => need[outside].owner === undefined)
  const { member } = ends[outside]
  const matching = needs.filter((need) => isAt(need, outside, member))
  const isOnInternet = (need: Need): boolean => isAt(need, outside, { ...member, isInternet: true })
  return matching.length > 0 || member.range !== undefined || needs.every(isOnInternet) ? matching : undefined
}

function isAt(need: Need, side: Side, { range, title, endpoint, isInternet }: Member): boolean {
  const end = need[side]
  if (isInternet) return end.kind === 'public' || end.kind === 'name'
  if (end.kind === 'name' && end.title === title) return true
  const prefix =
    range ?? (endpoint.kind === 'address' && { ip: endpoint.ip, length: endpoint.ip.family === 'ipv4' ? 32 : 128 })
  return need.uses.some(({ pair, fact }) => {
    const used = pair[side].endpoint
    return fact !== undefined && prefix !== false && used.kind === 'address' && containsIp(prefix, used.ip)
  })
}

function wordUse(needs: readonly Need[] | undefined): FactLine {
  if (needs === undefined) return { label: 'Last use', text: 'unknown, because the flows name this peer differently' }
  const use = countUse(needs)
  const text = use && `${printDay(use.lastSeen)}, with ${counted(use.count, 'connection')} in the record`
  return { label: 'Last use', text: text ?? 'the record has no connection that worked' }
}

function wordRules(
  { assessment, population, under }: AccessSetting,
  { ends }: PathStep,
  direction: Direction,
): readonly FactLine[] {
  const [subject, peer] = direction === 'egress' ? [ends.source, ends.target] : [ends.target, ends.source]
  if (subject.owner === undefined) return []
  const label = direction === 'egress' ? 'Egress' : 'Ingress'
  const { policies, matched } = selectRules(population.policyIndex, direction, {
    subject: subject.member.of,
    peer: peer.member.of,
    locality: 'apart',
  })
  if (!policies.some(({ isolates }) => isolates) && matched.length === 0)
    return [{ label, text: `no policy limits the ${direction} of ${subject.member.title}` }]
  const { namespace } = subject.owner
  const view = under === 'files' && assessment.workspace.has(namespace) ? viewOf(assessment, namespace) : undefined
  return matched.map(({ policy, rule, peers }) => {
    const place = view && placeOf(view, { policy, path: rule.path })
    const admitted = rule.peers === 'any' ? 'everyone' : peers.map((one) => describePeer(one)).join(' and ')
    const verb = { allow: 'allows', deny: 'denies', pass: 'passes on' }[rule.action]
    const file = place?.file === undefined ? '' : ` (${wordPlaces([place])})`
    const source = `${rule.path} of ${printRef(policy.source.object)}`
    return { label, text: `${source} ${verb} ${admitted}, on ${describePorts(rule).join(', ')}${file}` }
  })
}
