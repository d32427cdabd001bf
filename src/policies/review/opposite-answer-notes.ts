/** Warns of a connection that one branch has allowed and another has denied. Their merge keeps both lines. */

import type { Finding } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { StoredAccess } from '#policies/access/access-line'
import { deniesSet, namespacesOfLine } from '#policies/access/access-line'
import type { Assessed } from '#policies/assessment/namespace-view'
import { linesWithId } from '#policies/decisions/stored-ends'
import { reviewFinding } from '#policies/findings/review-findings'
import { titleOfDecision } from '#policies/store/decisions'

export function oppositeAnswerNotes({
  decisions,
  namespace,
}: Pick<Assessed, 'decisions' | 'namespace'>): readonly Finding[] {
  const denials = new Map(decisions.denials.map((denial) => [denial.id, denial]))
  return [...denials].flatMap(([id, subject]) => {
    const lines = linesWithId(decisions, id).filter((line) => namespacesOfLine(line).includes(namespace))
    if (!lines.some(({ verb }) => verb === 'deny')) return []
    // The line that allows a set has another id than its denial.
    const title = titleOfDecision({ subject })
    const rivals = lines.some(deniesSet) ? (linesByTitle(decisions.access).get(title) ?? []) : lines
    const allowed = rivals.find(({ verb, by }) => verb === 'allow' && by !== 'accepted')
    if (allowed === undefined) return []
    return reviewFinding('review.opposite-answers', {
      message: `${title} was both allowed and denied, as after a merge, and the denial counts`,
      hint: `delete ${[allowed.place, decisions.byId.get(id)?.place].filter(Boolean).join(' or ')}, and run portolan policy compile`,
    })
  })
}

const linesByTitle = memoize(({ lines }: StoredAccess) => groupBy(lines, ({ title }) => title))
