/** Keeps an answer from overriding a line that was added to the files after the user gave it, as by a colleague. */

import { joinWithLimit } from '#base/text'
import { badRequest } from '#diagnosis/context/query-error'
import { accessIn } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import { mayOverlap } from '#policies/access/overlap'
import type { ClusterReview } from '#policies/review/review-cluster'
import { digestOf } from '#policies/store/item-id'

/** The lines of the files before any answer. */
export type GivenLines = { readonly lines: readonly AccessLine[]; readonly digest: string }

/** `sawLines` is the digest of the given lines at the time of the answer. Without it, the answer is about today's. */
type DatedAnswer = { readonly sawLines?: string | undefined }

export function givenLinesOf(withoutAnswers: ClusterReview): GivenLines {
  const lines = decidedLinesOf(withoutAnswers)
  return { lines, digest: digestOf(lines.map(keyOfLine)) }
}

/**
 * Returns `decide`, which now also throws a `QueryError` if an answer from before a change of the files deletes one of
 * their lines, or opens a part of a denial. Answers that do neither still apply. `earlier` has the previous rounds.
 */
export function guardUnseenLines<Decision extends DatedAnswer, Reviews extends readonly [ClusterReview, ...unknown[]]>(
  given: GivenLines,
  earlier: ClusterReview,
  decide: (decisions: readonly Decision[]) => Reviews,
): (decisions: readonly Decision[]) => Reviews {
  return (decisions) => {
    const older = decisions.filter(({ sawLines = given.digest }) => sawLines !== given.digest)
    if (older.length === 0) return decide(decisions)
    const reviews = decide(older)
    const overridden = findOverridden(given.lines, earlier, reviews[0])
    if (overridden.length > 0)
      throw badRequest(
        `the access file has changed since you decided, and this would override ${joinWithLimit([...new Set(overridden.map(quote))], 3)}. If you still want that, decide it again`,
      )
    return older.length === decisions.length ? reviews : decide(decisions)
  }
}

function findOverridden(
  given: readonly AccessLine[],
  before: ClusterReview,
  after: ClusterReview,
): readonly AccessLine[] {
  const [old, next] = [before, after].map((review) => new Set(decidedLinesOf(review).map(keyOfLine)))
  const opened = decidedLinesOf(after)
    .filter((line) => line.verb === 'allow' && !old?.has(keyOfLine(line)))
    .flatMap(accessIn)
  const isOpened = (denial: AccessLine): boolean =>
    accessIn(denial).some((denied) => opened.some((access) => mayOverlap(denied, access)))
  return given.filter(
    (line) => old?.has(keyOfLine(line)) && (!next?.has(keyOfLine(line)) || (line.verb === 'deny' && isOpened(line))),
  )
}

/** A wait is a question, whose own digest shows a change. The platform's lines are nobody's decision. */
function decidedLinesOf({ outcome }: ClusterReview): readonly AccessLine[] {
  return outcome.assessment.decisions.access.lines.filter(({ verb, by }) => verb !== 'wait' && by !== 'platform')
}

function keyOfLine({ verb, id }: AccessLine): string {
  return `${verb} ${id}`
}

function quote({ verb, id, title = id, reason }: AccessLine): string {
  return `“${verb} ${title}”${reason === undefined ? '' : ` (${reason})`}`
}
