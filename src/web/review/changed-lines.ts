/** The changed lines of the access files, in the order in which the summary shows them. */
import { diffLines } from 'diff'
import { type Connection, type ConnectionChange, titleOfConnection } from '#query/inbox/access/access-change'
import type { ReviewFilesRecord } from '#wire/cluster-review-record'

export type ChangedLine = {
  readonly path: string
  readonly isAdded: boolean
  readonly text: string
  /** Its position among the changed lines of its file. */
  readonly at: number
}

/** A change of a few lines comes before a whole new file. */
export function changedLinesOf(changes: Readonly<ReviewFilesRecord['changes']>): readonly ChangedLine[] {
  return changes
    .toSorted((a, b) => Number(a.before === null) - Number(b.before === null))
    .flatMap(({ path, before, after }) =>
      diffLines(before ?? '', after ?? '')
        .filter(({ added, removed }) => added || removed)
        .flatMap(({ added, value }) => value.split('\n').map((text) => ({ path, isAdded: added, text })))
        .filter(({ text }) => text.trim() !== '')
        .map((line, at) => ({ ...line, at })),
    )
}

/** Orders the lines: the user's own changes, other single decisions, decisions in bulk, and then the rest of the file. */
export function withOwnLinesFirst(lines: readonly ChangedLine[], own: readonly Connection[]): readonly ChangedLine[] {
  const rankOf = ({ text }: ChangedLine): number => {
    if (!/^(allow|deny|wait) /.test(text)) return 3
    if (own.some((connection) => hasEnds(text, connection))) return 0
    return /\sby=(bulk|baseline|platform|adopted)\b/.test(text) ? 2 : 1
  }
  return lines
    .map((line) => ({ line, rank: rankOf(line) }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ line }) => line)
}

/** Returns the titles of the connections whose last change was a removal, and that no deleted line names. */
export function removalsWithoutLine(
  lines: readonly ChangedLine[],
  own: readonly ConnectionChange[],
): readonly string[] {
  const latest = new Map(own.map((change) => [titleOfConnection(change), change]))
  const hasLine = (change: Connection): boolean => lines.some(({ isAdded, text }) => !isAdded && hasEnds(text, change))
  return [...latest].flatMap(([title, change]) => (change.action === 'remove' && !hasLine(change) ? title : []))
}

/** Ignores the ports, because a line can join several, or name them differently. */
function hasEnds(text: string, { client, server }: Connection): boolean {
  return [':', ' '].some((next) => `${text} `.includes(` ${client} -> ${server}${next}`))
}
