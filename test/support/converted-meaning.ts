/** The parts of a repository of 0.12.0 that its conversion to format 3 must keep. */
import { readFileSync } from 'node:fs'

type ReleasedReview = {
  readonly status: string
  readonly items: readonly { id: string; code: string }[]
  readonly waiting?: readonly object[]
  readonly denials?: readonly object[]
}

export const recordings = 'test/recordings/0.12.0'
export const releasedReviews: Record<string, ReleasedReview> = JSON.parse(
  readFileSync(`${recordings}/reviews.json`, 'utf8'),
)
export const annotation = 'portolan.dev/decisions'
/** A decision that makes a review write, and changes no rule. */
export const newGuarantee = 'shop/db -> 10.99.0.0/16'

export const idsIn = ({ items }: ReleasedReview): readonly string[] => items.map(({ id, code }) => `${id} ${code}`)

/** Returns the verdict of a review, and each decision of 0.12.0 with its date and its reason. */
export function meaningOf(review) {
  const { denials, patterns, denyPolicies } = review.summary
  const byId = (a, b): number => a.id.localeCompare(b.id)
  return {
    status: review.status,
    items: idsIn(review),
    waiting: review.waiting,
    denials: denials.toSorted(byId).map(({ id, title, reason }) => ({ id, title, reason })),
    guarantees: patterns.guarantees.filter(({ pattern }) => pattern !== newGuarantee),
    allowed: patterns.allowed,
    groups: patterns.groups,
    denyPolicies,
  }
}

/** Returns the decisions of a copy in one order, without the headings of its parts. */
export function linesOfCopy(copy: string): string {
  return copy
    .split(/(?<=\n)/)
    .filter((line) => !line.startsWith('#'))
    .sort()
    .join('')
}

/** Returns the parsed policies without one line of the copy of the decisions. */
export function withoutCopiedLine(policies: object, line: string): object {
  return JSON.parse(JSON.stringify(policies), (key, value) =>
    key === annotation ? linesOfCopy(value).replace(`${line}\n`, '') || undefined : value,
  )
}

/** The copies of 0.12.0 have these patterns, which no denial spares. A copy that is written again leaves them out. */
export function withoutUnsparedPatterns<Policies extends object>(policies: Policies): Policies {
  const unspared = /^allow shop\/(?:scraper -> shop\/web:8080|\w+ -> 10\.50\.0\.0\/24:443)\n/gm
  return JSON.parse(JSON.stringify(policies), (key, value) =>
    key === annotation ? linesOfCopy(value).replace(unspared, '') || undefined : value,
  )
}
