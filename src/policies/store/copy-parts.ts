/**
 * The layout of the annotation with the copy of the decisions. Git merges two insertions only if an unchanged line is
 * between them, so the annotation has numbered parts from the start, and the client of a decision chooses its part.
 */

import { groupBy } from '#base/group-by'
import { sha256Hex } from '#base/hash'
import { compareText } from '#base/text'
import type { Meta } from '#objects/model/meta'
import { decisionsAnnotation } from '#objects/model/policy-kinds'

const partCount = 8

const headings = Array.from({ length: partCount }, (_, at) =>
  at === 0 ? '# 1 (the parts let Git merge two branches)' : `# ${at + 1}`,
)

/** Returns the value of the annotation for the lines of a copy. */
export function printCopyParts(copy: string): string {
  const lines = copy.split('\n').filter((line) => line !== '')
  const byPart = groupBy(lines, (line) => Number.parseInt(sha256Hex(clientOf(line), 4), 16) % partCount)
  const compareLines = (a: string, b: string): number => compareText(clientOf(a), clientOf(b)) || compareText(a, b)
  return headings
    .flatMap((heading, at) => [heading, ...(byPart.get(at) ?? []).toSorted(compareLines)])
    .map((line) => `${line}\n`)
    .join('')
}

function clientOf(line: string): string {
  return /(\S+) (?:→|->) /.exec(line)?.[1] ?? line
}

/** Returns the lines of the copy that a policy carries. It is empty without one. */
export function writtenCopyOf({ annotations }: Meta): string {
  const rows = (annotations[decisionsAnnotation] ?? '').split(/(?<=\n)/)
  return rows.filter((row) => !headings.includes(row.trim())).join('')
}
