/** A draft allows every recorded connection, also that of an intruder. This names those that the review would not call usual. */

import type { Finding } from '#base/finding'
import { joinWithLimit, pluralize } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import type { Period } from '#flows/directory'
import { generateFinding } from '#policies/findings/generate-findings'
import { buildNeeds } from '#policies/needs/build-needs'
import { declaredTraffic } from '#policies/needs/declared-traffic'
import { hasPassed, homeOf, type Need, needTitle, ownersOf } from '#policies/needs/need'
import { isTooShort, whyNotRoutine } from '#policies/needs/routine'
import { withoutPolicies } from '#policies/record/flow-engine'
import type { FlowCollector } from '#policies/record/gather-flows'
import type { GenerationResult } from './generate-policies'

const maxNamed = 10

export function unusualFindings(
  context: Context,
  collector: FlowCollector,
  { inventory, policies }: GenerationResult,
  period: Period | undefined,
): readonly Finding[] {
  if (period === undefined || isTooShort({ period })) return []
  const { byNamespace } = buildNeeds(context, {
    inventory,
    record: { collector, ownNode: { ...collector, facts: [] }, setAside: new Map() },
    declared: context.hasObjects ? declaredTraffic(withoutPolicies(context), { usesFqdns: true, hasFlows: true }) : [],
    namespaces: new Set(policies.map(({ namespace }) => namespace)),
    probePortsOf: () => undefined,
    unlisted: new Set(),
    since: period.from,
    isSinceGiven: false,
    until: period.until,
  })
  const drafted = new Set(policies.map(({ namespace, target }) => `${namespace}/${target.kind}/${target.name}`))
  const unusual = new Map<Need, string>()
  for (const [namespace, needs] of byNamespace) {
    const routine = { namespace, needs, period }
    for (const need of needs) {
      const isDrafted = ownersOf(need).some((owner) => owner.namespace === namespace && drafted.has(owner.key))
      if (!isDrafted || need.facts.length === 0 || !hasPassed(need) || need.group?.widening) continue
      const why = whyNotRoutine(routine, need, homeOf(need) !== namespace)
      if (why !== undefined) unusual.set(need, `${needTitle(need)} (${why})`)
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
