/** What the review would say about the drafts of `generate`. */

import type { Finding } from '#base/finding'
import { joinWithLimit, pluralize } from '#base/text'
import { isPing } from '#policies/access/access'
import type { Evidence } from '#policies/assessment/collect-evidence'
import type { BlockFinder } from '#policies/assessment/find-block'
import { generateFinding } from '#policies/findings/generate-findings'
import type { GenerationResult } from '#policies/generate/generate-policies'
import {
  type ClusterNeeds,
  hasWorked,
  homeOf,
  isCurrent,
  isDeclared,
  type Need,
  needTitle,
  ownersOf,
} from '#policies/needs/need'
import type { Irregularity } from '#policies/needs/routine'
import { findIrregularity, hasTooFewDays, isTooShort, lacksExplanation } from '#policies/needs/routine'
import { createLedger } from '#policies/standing/ledger'
import { wordIrregularity } from '#policies/words/fact-words'

const maxNamed = 10

/** The recorded connections that are not usual, each with the reason. A record that is too short to tell has none. */
export type UnusualNeeds = ReadonlyMap<Need, Irregularity>

export function findUnusual(evidence: Evidence, needs: ClusterNeeds, finder: BlockFinder | undefined): UnusualNeeds {
  const unusual = new Map<Need, Irregularity>()
  for (const namespace of hasTooFewDays(needs) ? [] : evidence.namespaces) {
    const routine = { namespace, clusterNeeds: needs, namespaces: evidence.namespaces, ...evidence.recordOf(namespace) }
    for (const need of isTooShort(routine) ? [] : (needs.byNamespace.get(namespace) ?? [])) {
      if (!hasWorked(need) || need.uses.length === 0 || need.bundle?.widening) continue
      if (finder?.ofNeed(need) !== undefined || lacksExplanation(unusual.get(need))) continue
      const irregularity = findIrregularity(routine, need, homeOf(need) !== namespace)
      if (irregularity !== undefined) unusual.set(need, irregularity)
    }
  }
  return unusual
}

/** Returns those that the review lists as unexplained. They get no rule, because an intruder is recorded too. */
export function unexplainedAmong(unusual: UnusualNeeds): ReadonlySet<Need> {
  return new Set([...unusual].flatMap(([need, why]) => (lacksExplanation(why) && !isDeclared(need) ? need : [])))
}

/** Reports the unusual connections whose client or server has a draft. */
export function reportUnusual(unusual: UnusualNeeds, { policies }: GenerationResult): readonly Finding[] {
  const drafted = new Set(policies.map(({ namespace, target }) => `${namespace}/${target.kind}/${target.name}`))
  const unexplained = unexplainedAmong(unusual)
  const titlesOf = (isUnexplained: boolean): readonly string[] =>
    [...unusual]
      .filter(([need]) => unexplained.has(need) === isUnexplained && ownersOf(need).some(({ key }) => drafted.has(key)))
      .map(([need, { code }]) => `${needTitle(need)} (${wordIrregularity(code)})`)
  const leftOut = titlesOf(true).map((title) =>
    generateFinding('generate.unexplained', {
      message: `${title} gets no rule, because an intruder can have made it`,
      hint: 'if the connection is wanted, add its rule, or decide it with portolan policy review',
    }),
  )
  const allowed = titlesOf(false)
  if (allowed.length === 0) return leftOut
  return [
    ...leftOut,
    generateFinding('generate.unusual-connection', {
      message: `the drafts allow ${pluralize(allowed.length, 'unusual connection')}: ${joinWithLimit(allowed, maxNamed)}`,
      hint: 'delete the rule of each unwanted one, or decide them with portolan policy review',
    }),
  ]
}

/** The connections whose address, port or namespace keeps changing. A draft has only the known ones. */
export function reportChanging(
  evidence: Evidence,
  needs: ClusterNeeds,
  { policyIndex }: GenerationResult,
): readonly Finding[] {
  const { verdictOf } = createLedger({ ...evidence, isPluginUnknown: false }, needs, policyIndex)
  const denied = [...needs.all.values()].filter(
    (need) => need.bundle?.widening && isCurrent(need) && !isPing(need) && verdictOf(need).kind === 'denied',
  )
  if (denied.length === 0) return []
  const titles = [...new Set(denied.map(needTitle))]
  return [
    generateFinding('generate.needs-wider-rule', {
      message: `the drafts deny the next address, port or peer of ${joinWithLimit(titles, maxNamed)}`,
      hint: 'run portolan policy review, which offers a wider rule for each',
    }),
  ]
}
