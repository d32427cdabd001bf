/** Warns of a connection that one branch has allowed and another has denied. Their merge keeps both lines. */

import type { Finding } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { StoredAccess } from '#policies/access/access-line'
import { accessFile, deniesSet, namespacesOfLine } from '#policies/access/access-line'
import type { Assessed } from '#policies/assessment/namespace-view'
import { linesWithId } from '#policies/decisions/stored-ends'
import { reviewFinding } from '#policies/findings/review-findings'
import { decisionsFile, titleOfDecision } from '#policies/store/decisions'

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
      hint: `delete the line "allow ${allowed.id}" in ${accessFile}, or else "deny ${id}" in ${decisionsFile}, and decide it again`,
    })
  })
}

const linesByTitle = memoize(({ lines }: StoredAccess) => groupBy(lines, ({ title }) => title))
