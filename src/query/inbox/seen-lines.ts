/** Keeps an answer from overriding a line that was added to the files or changed after the user gave it, as by a colleague. */

import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import { QueryError } from '#diagnosis/context/query-error'
import { accessIn } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import { mayOverlap } from '#policies/access/overlap'
import type { ClusterReview } from '#policies/review/review-cluster'
import { digestOf } from '#policies/store/item-id'

/** The lines of the files before any answer. `digest` lists the digests of their groups, which `groupDigests` has by number. */
export type GivenLines = {
  readonly lines: readonly AccessLine[]
  readonly groupDigests: ReadonlyMap<number, string>
  readonly digest: string
}

/** `sawLines` is the digest of the given lines at the time of the answer. Without it, the answer is about today's. */
type DatedAnswer = { readonly sawLines?: string | undefined }

/**
 * Each answer carries its digest, so that cannot list thousands of lines. A line counts as seen while its group is unchanged.
 * A change of another line therefore refuses an answer about it once in this many cases.
 */
const groupCount = 128

export function givenLinesOf(withoutAnswers: ClusterReview): GivenLines {
  const lines = decidedLinesOf(withoutAnswers)
  const groupDigests = new Map(
    [...groupBy(lines, groupOf)].map(([group, same]) => [group, digestOf(same.map(textOfDecision)).slice(0, 6)]),
  )
  return { lines, groupDigests, digest: ['lines', ...[...groupDigests.values()].sort()].join(' ') }
}

function groupOf(line: AccessLine): number {
  return Number.parseInt(digestOf([keyOfLine(line)]), 16) % groupCount
}

/** The answer is valid, and only needs the user to see the lines that the message quotes. */
export class UnseenLines extends QueryError {}

/**
 * Returns `decide`, which now also throws `UnseenLines` if an answer deletes or replaces a line, or opens a part of a denial,
 * that the files have gained or changed since. `earlier` has the previous rounds.
 */
export function guardUnseenLines<Decision extends DatedAnswer, Reviews extends readonly [ClusterReview, ...unknown[]]>(
  given: GivenLines,
  earlier: ClusterReview,
  decide: (decisions: readonly Decision[]) => Reviews,
): (decisions: readonly Decision[]) => Reviews {
  return (decisions) => {
    const byDigest = groupBy(decisions, ({ sawLines = given.digest }) => sawLines)
    const checked = [...byDigest].flatMap(([sawLines, same]) => {
      if (sawLines === given.digest) return []
      const reviews = decide(same)
      rejectOverridden(unseenLinesOf(given, sawLines), earlier, reviews[0])
      return [reviews]
    })
    return (byDigest.size === 1 ? checked[0] : undefined) ?? decide(decisions)
  }
}

function unseenLinesOf({ lines, groupDigests }: GivenLines, sawLines: string): readonly AccessLine[] {
  const seen = new Set<string | undefined>(sawLines.split(' '))
  return lines.filter((line) => !seen.has(groupDigests.get(groupOf(line))))
}

function rejectOverridden(unseen: readonly AccessLine[], before: ClusterReview, after: ClusterReview): void {
  const overridden = findOverridden(unseen, before, after)
  if (overridden.length > 0)
    throw new UnseenLines(
      'usage.bad-argument',
      `the access file has changed since you decided, and this would override ${quoteLines(overridden)}. If you still want that, decide it again`,
    )
}

/** Returns those of the `given` lines that `after` has lost or changed, and the denials of which it opens a part. */
export function findOverridden(
  given: readonly AccessLine[],
  before: ClusterReview,
  after: ClusterReview,
): readonly AccessLine[] {
  const [old, next] = [before, after].map((review) => new Set(decidedLinesOf(review).map(textOfDecision)))
  const known = new Set(decidedLinesOf(before).map(keyOfLine))
  const opened = decidedLinesOf(after)
    .filter((line) => line.verb === 'allow' && !known.has(keyOfLine(line)))
    .flatMap(accessIn)
  const isOpened = (denial: AccessLine): boolean =>
    accessIn(denial).some((denied) => opened.some((access) => mayOverlap(denied, access)))
  return given.filter(
    (line) =>
      old?.has(textOfDecision(line)) && (!next?.has(textOfDecision(line)) || (line.verb === 'deny' && isOpened(line))),
  )
}

/** The platform's lines are nobody's decision. */
export function decidedLinesOf({ outcome }: ClusterReview): readonly AccessLine[] {
  return outcome.assessment.decisions.access.lines.filter(({ by }) => by !== 'platform')
}

function keyOfLine({ verb, id }: AccessLine): string {
  return `${verb} ${id}`
}

/** A wait also says who was asked, and when. */
function textOfDecision(line: AccessLine): string {
  const { verb, reason = '', owner, date } = line
  return `${keyOfLine(line)} ${reason}${verb === 'wait' ? ` ${owner} ${date}` : ''}`
}

export function quoteLines(lines: readonly AccessLine[]): string {
  return joinWithLimit([...new Set(lines.map(quote))], 3)
}

function quote({ verb, id, title = id, reason }: AccessLine): string {
  return `“${verb} ${title}”${reason === undefined ? '' : ` (${reason})`}`
}
