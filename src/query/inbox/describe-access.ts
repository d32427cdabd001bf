/** The page of a workload: who can reach it and what it can reach, as a diagram and as rows with their decisions and rules. */

import { compareText } from '#base/text'
import { QueryError } from '#diagnosis/context/query-error'
import { type Instant, printDay } from '#flows/instant'
import { printConnections, wordConnections } from '#network/policy/connection-text'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { teamOf } from '#policies/items/teams'
import { countUse } from '#policies/needs/count-use'
import { hasWorked, type Need, type Side } from '#policies/needs/need'
import { everyPort } from '#policies/patterns/port-sets'
import type { PathStep } from '#policies/reach/find-paths'
import { populationOf } from '#policies/reach/population'
import { dayMicros } from '#policies/record/traffic'
import { needsOfStep, pathsAround, shortNameOf, titleAt } from '#policies/review/allowed-steps'
import type { FactLine } from '#policies/words/layout'
import { counted } from '#policies/words/phrases'
import { wordPlaces } from '#policies/words/place-words'
import type { AccessRow, RowSetting } from './access/access-row'
import { describeRules } from './access/describe-rules'
import { findWorkload } from './access/find-workload'
import { listRows } from './access/list-rows'

export type AccessQuestion = {
  /** `NAMESPACE/NAME` or `NAMESPACE/KIND/NAME` */
  readonly workload: string
  readonly hops: 1 | 2
  readonly under: 'applied' | 'files'
  /** A peer counts as used only if it had traffic between these times. Both default to the ends of the record. */
  readonly since?: Instant | undefined
  readonly until?: Instant | undefined
}

export type OpenAccess = {
  /** The short name. */
  readonly title: string
  /** `NAMESPACE/KIND/NAME` */
  readonly workload: string
  readonly team: string
  readonly callers: AccessSide
  readonly servers: AccessSide
}

export type AccessSide = {
  readonly summary: string
  /** The peers of the diagram. */
  readonly edges: readonly AccessEdge[]
  /** The number of peers that are left out, because the list would be too long. */
  readonly more: number
  /** The rows of the table, which has only direct connections. */
  readonly rows: readonly AccessRow[]
  /** The number of direct peers without a row. */
  readonly morePeers: number
}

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

export function describeAccess(assessment: ClusterAssessment, question: AccessQuestion): OpenAccess {
  const { inventory, today } = assessment
  const owner = findWorkload(inventory, question.workload)
  const title = shortNameOf(inventory, owner)
  if (owner.isHostNetwork)
    throw new QueryError('usage.bad-argument', `${title} uses the host network, where no policy applies`)
  const { policyIndex } = question.under === 'files' ? assessment : today
  const setting = { ...question, assessment, owner, population: populationOf({ ...assessment, policyIndex }) }
  return {
    title,
    workload: owner.key,
    team: teamOf(assessment, owner.namespace, owner),
    callers: describeSide({ ...setting, side: 'source' }),
    servers: describeSide({ ...setting, side: 'target' }),
  }
}

type SideSetting = AccessQuestion & RowSetting

function describeSide(setting: SideSetting): AccessSide {
  const { assessment, population, owner, hops, side } = setting
  const { inventory, clusterNeeds } = assessment
  const found = pathsAround(population, owner, side, hops)
    .flatMap((path) =>
      (side === 'source' ? path.slice(0, 1) : path.slice(-1)).map((step) => {
        const needs = needsOfStep(clusterNeeds, step, everyPort)?.filter(hasWorked)
        const isUsed = needs?.some((need) => workedInPeriod(need, setting)) === true
        return { step, isDirect: path.length === 1, needs, isUsed }
      }),
    )
    .sort(
      (a, b) =>
        Number(b.isDirect) - Number(a.isDirect) ||
        Number(b.isUsed) - Number(a.isUsed) ||
        Number(Boolean(a.step.ends[side].owner)) - Number(Boolean(b.step.ends[side].owner)) ||
        compareText(`${a.step.from} ${a.step.to}`, `${b.step.from} ${b.step.to}`),
    )
  const inner: Side = side === 'source' ? 'target' : 'source'
  const edges = found.slice(0, maxEdges).map(
    ({ step, isDirect, isUsed, needs }): AccessEdge => ({
      peer: titleAt(inventory, step, side),
      workload: step.ends[side].owner?.key ?? null,
      through: isDirect ? null : titleAt(inventory, step, inner),
      title: `${step.from} → ${step.to}`,
      ports: wordConnections(printConnections(step.ports)),
      use: needs === undefined ? 'unknown' : isUsed ? 'used' : 'unused',
      isUncertain: step.ports.allowed.size === 0,
      facts: [wordUse(needs), ...wordRules(setting, step, 'egress'), ...wordRules(setting, step, 'ingress')],
    }),
  )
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
  const listed = direct.slice(0, maxEdges).map(({ step }) => step)
  return {
    summary: sentences.join(' '),
    edges,
    more: found.length - edges.length,
    rows: listRows(setting, listed),
    morePeers: direct.length - listed.length,
  }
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
  const traffic = (since ?? until) === undefined ? 'recorded traffic' : 'traffic in this period'
  if (used === all) return all === 1 ? `That peer has ${traffic}.` : `All have ${traffic}.`
  return used === 0 ? `None has ${traffic}.` : `Only ${counted(used, 'has', 'have')} ${traffic}.`
}

function wordUse(needs: readonly Need[] | undefined): FactLine {
  if (needs === undefined) return { label: 'Last use', text: 'unknown, because the flows name this peer differently' }
  const use = countUse(needs)
  const text = use && `${printDay(use.lastSeen)}, with ${counted(use.count, 'connection')} in the record`
  return { label: 'Last use', text: text ?? 'the record has no connection that worked' }
}

function wordRules(setting: SideSetting, step: PathStep, direction: Direction): readonly FactLine[] {
  const { isOpen = false, rules = [] } = describeRules(setting, step, direction, everyPort) ?? {}
  const label = direction === 'egress' ? 'Egress' : 'Ingress'
  const subject = direction === 'egress' ? step.from : step.to
  if (isOpen) return [{ label, text: `no policy limits the ${direction} of ${subject}` }]
  return rules.map((rule) => ({ label, text: rule.text + (rule.file === undefined ? '' : ` (${wordPlaces([rule])})`) }))
}
