/** Applies to the lines of a namespace what other lines say about them: answers, groups, and the patterns of other directories. */

import { isGlob } from '#base/glob'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { LineFacts } from '#policies/access/access-line'
import { beyond, within } from '#policies/access/beyond'
import { podEndsOf } from '#policies/patterns/pattern'
import { answering, meetsDenial } from '#policies/store/answers'
import { type ChangeOfLine, changeRows, type RowChange } from '#policies/store/change-rows'
import type { StoredFile } from '#policies/store/decision-store'
import { parseAccessOf, sharedFilesOf } from '#policies/store/decision-store'
import { patternWithId } from '#policies/store/decisions'
import type { WorkspaceDecisions } from '#policies/store/join-decisions'
import { decisionsOfWorkspace } from '#policies/store/join-decisions'
import { isDerivedRow } from '#policies/store/lines/row'
import { namespaceOfPermit, permitsInFile } from '#policies/store/permits'
import { namespacesInSubject } from '#policies/store/titled-ends'
import type { Workspace } from '#policies/store/workspace'
import { hasStoredLines, storeOf, withStoredFiles } from '#policies/store/workspace'
import { handwrittenRulesOf, withInheritedRows, withoutBlockedCopies } from './inherit-rows'
import { regroupRows } from './regroup-rows'
import { compiledNamespaceOf } from './target-of-files'

/** Returns the files of these namespaces as `policy compile` edits their rows. A typed wait gets the date `today`, unless that is empty. */
export function settleLines(workspace: Workspace, namespaces: readonly string[], today: string): Workspace {
  const compiled = namespaces.flatMap((namespace) => compiledNamespaceOf(workspace, namespace) ?? [])
  const files = [...groupBy(compiled, ({ file }) => file).keys()].map((file) => {
    const answered = withoutBlockedCopies(workspace, changeRows(file, settlingOf(workspace, file, today)))
    return withInheritedRows(workspace, regroupRows(workspace, knownDecisions(workspace), answered))
  })
  return withStoredFiles(workspace, files)
}

function settlingOf(workspace: Workspace, file: StoredFile, today: string): ChangeOfLine {
  const decisions = knownDecisions(workspace)
  const answered = answering(decisions.decisiveLines, decisions.waits)
  return (line, row) => {
    const { verb, id, waitId = id, by, host } = line
    if (verb === 'allow' && by === 'pattern' && !isPatternStated(workspace, id)) return 'delete'
    if (verb === 'wait') {
      if (isDerivedRow(row) && hasLostOwnRow(workspace, line)) return 'delete'
      const answer = answered(line)
      if (answer !== line) return answerOf({ date: answer.date, reason: answer.reason, answered: answer.answeredBy })
      if (isDeniedAtClient(decisions, id, waitId)) return 'delete'
      const owner = line.owner ?? namespacesInSubject(line.title ?? '')[0]
      if (line.date === undefined && today !== '') return { fields: { date: today, owner } }
    }
    return host !== undefined && hasLostHost(workspace, file, line) ? { fields: { in: undefined } } : undefined
  }
}

/** Returns the change that makes a `wait` row an `allow` row. */
export function answerOf(
  fields: Readonly<Partial<Record<'date' | 'reason' | 'answered', string | undefined>>>,
): RowChange {
  return { verb: 'allow', fields: { by: 'answer', answer: undefined, calls: undefined, labels: undefined, ...fields } }
}

/** True for the row that the platform needs for a wait, after a person has deleted that wait. A waypoint's file has only such rows. */
function hasLostOwnRow(workspace: Workspace, { id, title = '' }: LineFacts): boolean {
  const rows = namespacesInSubject(title)
    .flatMap((namespace) => compiledNamespaceOf(workspace, namespace) ?? [])
    .flatMap(({ file }) => parseAccessOf(file).rows)
  return rows.length > 0 && !rows.some(({ row, lines }) => !isDerivedRow(row) && lines.some((line) => line.id === id))
}

/** A line with `in` has its rule in a handwritten policy. If that rule is gone, the line gets one of Portolan's. */
function hasLostHost(workspace: Workspace, file: StoredFile, { place }: LineFacts): boolean {
  const { lines = [] } = parseAccessOf(file).rows.find((row) => row.place === place) ?? {}
  return permitsInFile(lines, parseAccessOf(file).context).some((permit) => {
    const handwritten = handwrittenRulesOf(workspace, namespaceOfPermit(permit) ?? '')
    return (
      handwritten !== undefined &&
      within(handwritten, [permit]).length === 0 &&
      beyond([permit], handwritten).length > 0
    )
  })
}

export const knownDecisions = memoize(decisionsOfWorkspace)

/** The client's line holds a wait, so its denial ends the server's line too. */
function isDeniedAtClient(decisions: WorkspaceDecisions, id: string, waitId: string): boolean {
  if (decisions.waits.some((wait) => wait.id === waitId)) return false
  const { decisiveLines: lines } = decisions
  return lines.some((line) => line.verb === 'wait' && line.id === id && meetsDenial(line, lines))
}

/** False if a person has deleted the line from which a directory has inherited a pattern, or for which it has further rules. */
function isPatternStated(workspace: Workspace, id: string): boolean {
  const stated = patternWithId(knownDecisions(workspace), id)
  if (stated === undefined || !stated.isInherited) return stated !== undefined
  const named = podEndsOf(stated.pattern).flatMap(({ namespace }) => (isGlob(namespace) ? [] : namespace))
  return !(named.length > 0
    ? named.some((name) => hasStoredLines(workspace, name))
    : sharedFilesOf(storeOf(workspace)).length > 0)
}
