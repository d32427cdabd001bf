/** What the review would say about the drafts of `generate`. */

import type { Finding } from '#base/finding'
import { joinWithLimit, pluralize } from '#base/text'
import { isPing } from '#policies/access/access'
import type { Evidence } from '#policies/assessment/collect-evidence'
import type { BlockFinder } from '#policies/assessment/find-block'
import { generateFinding } from '#policies/findings/generate-findings'
import type { GenerationResult } from '#policies/generate/generate-policies'
import { type ClusterNeeds, hasWorked, homeOf, isCurrent, type Need, needTitle, ownersOf } from '#policies/needs/need'
import { findIrregularity, isTooShort } from '#policies/needs/routine'
import { createLedger } from '#policies/standing/ledger'
import { wordIrregularity } from '#policies/words/fact-words'

const maxNamed = 10

/** A draft allows every recorded connection that no decision forbids, also that of an intruder. */
export function reportUnusual(
  evidence: Evidence,
  needs: ClusterNeeds,
  { policies }: GenerationResult,
  finder: BlockFinder | undefined,
): readonly Finding[] {
  const drafted = new Set(policies.map(({ namespace, target }) => `${namespace}/${target.kind}/${target.name}`))
  const unusual = new Map<Need, string>()
  for (const namespace of new Set(policies.map((policy) => policy.namespace))) {
    const routine = { namespace, clusterNeeds: needs, namespaces: evidence.namespaces, ...evidence.recordOf(namespace) }
    for (const need of isTooShort(routine) ? [] : (needs.byNamespace.get(namespace) ?? [])) {
      const isDrafted = ownersOf(need).some((owner) => owner.namespace === namespace && drafted.has(owner.key))
      if (!isDrafted || !hasWorked(need) || need.uses.length === 0 || need.bundle?.widening) continue
      if (finder?.ofNeed(need) !== undefined) continue
      const irregularity = findIrregularity(routine, need, homeOf(need) !== namespace)
      if (irregularity !== undefined) unusual.set(need, `${needTitle(need)} (${wordIrregularity(irregularity.code)})`)
    }
  }
  if (unusual.size === 0) return []
  return [
    generateFinding('generate.unusual-connection', {
      message: `the drafts allow ${pluralize(unusual.size, 'unusual connection')}, which an intruder can have made: ${joinWithLimit([...unusual.values()], maxNamed)}`,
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
