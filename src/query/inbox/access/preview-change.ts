/** What a change of one connection would do, for the user to read before confirming it. */

import { groupBy } from '#base/group-by'
import { compareText, joinWithLimit } from '#base/text'
import { printDay } from '#flows/instant'
import type { PortRanges } from '#network/policy/evaluate/connection-set'
import { accessIn } from '#policies/access/access'
import { mayOverlap } from '#policies/access/overlap'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { viewOf } from '#policies/assessment/namespace-view'
import { overlapsNeed } from '#policies/decisions/stated-patterns'
import { countSuccesses, countUse } from '#policies/needs/count-use'
import { isDeclared, isRecorded, type Need, sides } from '#policies/needs/need'
import { isPods, type Pattern } from '#policies/patterns/pattern'
import { includesUnderAnyName, namesOwner } from '#policies/patterns/pattern-scope'
import { intersectPorts, portsOfPattern, subtractPorts, unitePorts } from '#policies/patterns/port-sets'
import { findExample } from '#policies/reach/find-example'
import type { PathStep } from '#policies/reach/find-paths'
import { populationOf } from '#policies/reach/population'
import { needsOfStep, pathsAround, titleAt } from '#policies/review/allowed-steps'
import { type ClusterReview, shownReportsOf } from '#policies/review/review-cluster'
import { counted, firstLines } from '#policies/words/phrases'
import { isBlocking } from '#wire/review-sections'
import type { Refusal } from '../prove-session'
import { decidedLinesOf, findOverridden, quoteLines } from '../seen-lines'
import type { AccessAction, Connection } from './access-change'
import { connectionOf, wordDeclarations, wordPorts } from './list-rows'

export type ChangeQuestion = { readonly action: AccessAction; readonly pattern: Pattern }

export type ChangePreview = {
  /** Whether recorded traffic has used the connection, and what declares it. */
  readonly traffic: readonly string[]
  /** Why the change cannot be made. The fields below are then empty. */
  readonly refusal: string | null
  /** The connection of a wider line, which the user can remove instead. */
  readonly wider: Connection | null
  /** Set if the connection works after a block or a removal. */
  readonly stillWorks: boolean
  /** The connections outside the pattern that gain or lose access. */
  readonly others: readonly string[]
  /** The files that the change edits. */
  readonly files: readonly string[]
  /** What stays undone after the change. */
  readonly warnings: readonly string[]
}

const maxOthers = 8

/** `after` is the review with the change, or its refusal. */
export function previewChange(
  before: ClusterReview,
  after: ClusterReview | Refusal,
  question: ChangeQuestion,
): ChangePreview {
  const { assessment } = before.outcome
  const needs = [...assessment.clusterNeeds.all.values()].filter(
    (need) => (isRecorded(need) || isDeclared(need)) && overlapsNeed(assessment, question.pattern, need),
  )
  const traffic = wordTraffic(needs)
  if ('message' in after) {
    const wider = after.wider === undefined ? null : connectionOf(after.wider)
    return { traffic, refusal: after.message, wider, stillWorks: false, others: [], files: [], warnings: [] }
  }
  const example = findExample(populationOf(after.outcome.assessment), { pattern: question.pattern, exceptions: [] })
  const stillWorks = (question.action === 'block' || question.action === 'remove') && example.kind === 'allowed'
  return {
    traffic,
    refusal: null,
    wider: null,
    stillWorks,
    others: firstLines(wordOthers(assessment, after, question.pattern), maxOthers),
    files: [...after.paths].flatMap(([namespace, paths]) =>
      [...paths].map((path) => viewOf(after.outcome.assessment, namespace).root + path),
    ),
    warnings: [
      ...wordOtherLines(before, after, question),
      ...wordShortfall(after, question.action, example),
      ...wordNewQuestions(before, after),
    ],
  }
}

function wordTraffic(needs: readonly Need[]): readonly string[] {
  const [used, failed] = [countSuccesses(needs), countUse(needs)?.failed ?? 0]
  return [
    used === undefined
      ? 'No recorded traffic has used this connection.'
      : `Recorded traffic has used it: ${counted(used.count, 'connection')}, the last on ${printDay(used.lastSeen)}.`,
    ...(failed > 0 ? [`${counted(failed, 'attempt has', 'attempts have')} failed.`] : []),
    ...wordDeclarations(needs),
  ]
}

/** The page of a workload does not show every line that a change replaces, or every denial of a connection. */
function wordOtherLines(before: ClusterReview, after: ClusterReview, { action }: ChangeQuestion): readonly string[] {
  const overridden = findOverridden(decidedLinesOf(before), before, after)
  if (action !== 'unblock') {
    const deliberate = overridden.filter(({ verb, reason }) => verb !== 'allow' || reason !== undefined)
    return deliberate.length === 0 ? [] : [`This overrides ${quoteLines(deliberate)}.`]
  }
  const lifted = overridden.flatMap(accessIn)
  const staying = decidedLinesOf(after).filter(
    (line) => line.verb === 'deny' && accessIn(line).some((denied) => lifted.some((one) => mayOverlap(denied, one))),
  )
  return staying.length === 0 ? [] : [`The connection stays blocked by ${quoteLines(staying)}.`]
}

/** Says if the files do not end up doing what the user has chosen. */
function wordShortfall(
  after: ClusterReview,
  action: AccessAction,
  { kind }: ReturnType<typeof findExample>,
): readonly string[] {
  const unchanged = after.paths.size === 0 ? ['No file changes, because the files have this decision already.'] : []
  // Without its denial, a connection works or fails as the other lines say.
  if (action === 'unblock') return unchanged
  if (action === 'allow') return kind === 'none' ? ['The policies still deny the connection afterwards.'] : unchanged
  if (kind === 'allowed')
    return ['The connection still works, because another rule admits it, or no default deny applies.']
  return kind === 'unknown' ? ['Portolan cannot tell whether the policies then deny the connection.'] : unchanged
}

function wordNewQuestions(before: ClusterReview, after: ClusterReview): readonly string[] {
  const blockingOf = (review: ClusterReview): ClusterReview['reports'][number]['items'] =>
    shownReportsOf(review).flatMap(({ items }) => items.filter(isBlocking))
  const known = new Set(blockingOf(before).map(({ id }) => id))
  const titles = [...new Set(blockingOf(after).flatMap(({ id, title }) => (known.has(id) ? [] : title)))]
  if (titles.length === 0) return []
  return [`The review then asks about ${joinWithLimit(titles, 3)}, and is NOT READY until you answer.`]
}

type AllowedStep = { readonly step: PathStep; readonly ports: PortRanges }

/** Compares all that the workloads of the edited namespaces can call, and all that can call them. */
function wordOthers(before: ClusterAssessment, after: ClusterReview, pattern: Pattern): readonly string[] {
  const { assessment } = after.outcome
  const namespaces = [...after.paths.keys()]
  const [old, next] = [allowedIn(before, namespaces), allowedIn(assessment, namespaces)]
  const wordDifference = (from: typeof old, to: typeof old, verb: string): readonly string[] =>
    [...from].flatMap(([title, { step, ports }]) => {
      const changed = subtractPorts(ports, to.get(title)?.ports ?? new Map())
      const chosen = isInPattern(assessment, pattern, step)
        ? intersectPorts(changed, portsOfPattern(pattern))
        : undefined
      const rest = chosen === undefined ? changed : subtractPorts(changed, chosen)
      if (rest.size === 0) return []
      const used = countSuccesses(needsOfStep(before.clusterNeeds, step, rest) ?? [])
      const use = used === undefined ? '' : ` It was last used on ${printDay(used.lastSeen)}.`
      return `${title} ${verb} ${wordPorts(rest)}.${use}`
    })
  return [
    ...wordDifference(old, next, 'loses').toSorted(compareText),
    ...wordDifference(next, old, 'gains').toSorted(compareText),
  ]
}

function allowedIn(assessment: ClusterAssessment, namespaces: readonly string[]): ReadonlyMap<string, AllowedStep> {
  const { inventory } = assessment
  const population = populationOf(assessment)
  const steps = namespaces
    .flatMap((namespace) => inventory.byLabel.get(namespace) ?? [])
    .filter(({ running, isHostNetwork }) => running.size > 0 && !isHostNetwork)
    .flatMap((owner) => sides.flatMap((side) => pathsAround(population, owner, side).flat()))
  const byTitle = groupBy(steps, (step) => sides.map((side) => titleAt(inventory, step, side)).join(' → '))
  return new Map(
    [...byTitle].map(([title, same]) => [
      title,
      { step: same[0], ports: same.map(({ ports }) => ports.allowed).reduce(unitePorts) },
    ]),
  )
}

/** A workload that only shares the labels of the named one is not part of what the user chose. */
function isInPattern({ inventory }: ClusterAssessment, { client, server }: Pattern, { ends }: PathStep): boolean {
  return sides.every((side) => {
    const [end, { owner, member }] = [side === 'source' ? client : server, ends[side]]
    if (isPods(end)) return owner !== undefined && namesOwner(end, owner)
    return includesUnderAnyName(inventory, end, member.endpoint)
  })
}
