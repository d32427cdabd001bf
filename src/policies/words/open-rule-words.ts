/** The words for an open rule, and for the Helm release that owns it. */

import { printRelease } from '#policies/files/policy-release'
import type { RuleOpen } from '#policies/items/codes/rule-open'
import { note } from './fact-words'
import type { FactLine } from './layout'
import { firstLines } from './phrases'

const maxMembers = 12

export function wordOpenRule(situation: RuleOpen): readonly FactLine[] {
  const { hasChanged, members = [] } = situation
  const rows = members.map(({ id, title }) => `${id}  ${title}`)
  return [
    { label: 'Why', text: wordCause(situation) },
    ...(hasChanged ? [note('its peers have changed since you accepted it')] : []),
    ...firstLines(rows, maxMembers).map((text) => ({ label: 'Includes', text })),
  ]
}

function wordCause({ direction, peers, release, members }: RuleOpen): string {
  if (release !== undefined && members !== undefined)
    return "policies add up, so the chart's policies cancel the default deny for their pods"
  const effect = direction === 'ingress' ? `lets ${peers} in` : `lets these pods call ${peers}`
  if (release !== undefined) return `a policy of the Helm release ${printRelease(release)} ${effect}`
  return members === undefined ? `the rule ${effect}` : `${members.length} policies have the same rule, which ${effect}`
}
