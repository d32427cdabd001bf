/** The comments above a compiled rule: for each of its lines, the connection, the evidence, the id and the reason. */

import { memoize } from '#base/memoize'
import { compareText } from '#base/text'
import type { LineFacts } from '#policies/access/access-line'
import { accessFile } from '#policies/access/access-line'
import type { CompiledRule } from '#policies/compile/compiled-rule'
import { bulkNote, hasMark, markOf } from '#policies/files/rule-marks'
import { dnsTitle } from '#policies/store/end-titles'

export function commentsOfRule({ permits, lookup }: CompiledRule): readonly string[] {
  if (permits.length === 0 || lookup !== undefined) return [dnsTitle]
  return [...new Set(permits.flatMap(({ facts }) => commentOfLine(facts) ?? []))].sort(compareText)
}

const commentOfLine = memoize(({ id, title, by, seen, reason }: LineFacts): string | undefined => {
  if (title === undefined || by === 'platform') return title
  if (by === 'baseline') return `baseline: ${title} ${markOf(id)}`
  const subject = by === 'pattern' ? `stated: ${title}` : [title, seen].filter(Boolean).join(': ')
  const notes = [by === 'bulk' && bulkNote, reason !== undefined && `reason: ${reason}`].filter(Boolean)
  return [subject, markOf(id), ...notes].join(' ')
})

/** True for a comment that Portolan has written for some version of a line. */
export function isCompiledComment(comment: string): boolean {
  return comment === dnsTitle || hasMark(comment)
}

export const sourceComment = `Compiled from ${accessFile}. Edit that file, and run: portolan policy compile`
