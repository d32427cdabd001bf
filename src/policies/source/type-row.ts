/** Types a line into access files, as a person would. */

import { allowedBy } from '#policies/access/access-line'
import type { Pattern } from '#policies/patterns/pattern'
import { reconcile } from '#policies/reconcile/reconcile'
import type { ClosedPath } from '#policies/reconcile/rule-paths'
import { accessOfPaths } from '#policies/reconcile/rule-paths'
import type { StoredRow } from '#policies/store/access-file'
import type { StoredFile } from '#policies/store/decision-store'
import type { Row } from '#policies/store/lines/row'
import { printRow, printRowSet } from '#policies/store/lines/row'
import type { NamespaceLines, Permit } from '#policies/store/permits'
import { keyOfPermit, linesOfPermits } from '#policies/store/permits'
import type { Workspace } from '#policies/store/workspace'
import { withStoredFiles } from '#policies/store/workspace'
import { defineWords } from './define-words'
import type { LinesReport } from './lines-report'
import type { LinesSetting } from './lines-setting'
import type { NamespaceWrite } from './write-lines'
import { convertedNamespaceOf } from './write-lines'

/** What `policy allow` or `policy block` has done to the files. */
export type LinesEdit = Pick<LinesReport, 'warnings'> & { readonly workspace: Workspace }

/** Returns the files of these namespaces with the row, and with the `workload` lines that it needs. */
export function withRow(
  workspace: Workspace,
  namespaces: readonly string[],
  row: Row,
  setting: LinesSetting,
): Workspace {
  const text = printRow(row)
  const isSame = (stored: StoredRow): boolean =>
    stored.row.verb === row.verb && printRowSet(stored.row) === printRowSet(row)
  const files = filesOfNamespaces(workspace, namespaces).map((file) => {
    const newline = file.access?.includes('\r\n') ? '\r\n' : '\n'
    return { ...file, access: [file.access, text, ''].join(newline) }
  })
  // The line is not in the user's file yet, so a mistake is that of the command.
  return defineWords(withStoredFiles(workspace, files), (stored) => isSame(stored) && printRowSet(row), setting)
}

export function filesOfNamespaces(workspace: Workspace, namespaces: readonly string[]): readonly StoredFile[] {
  const files = namespaces.map((namespace) => convertedNamespaceOf(workspace, namespace).file)
  return [...new Map(files.map((file) => [file.path, file])).values()]
}

/** Returns the write that takes a namespace from its lines in `before` to these. `allowed` get their rules also if a person has deleted those. */
export function writeOfChange(
  before: Workspace,
  namespace: string,
  lines: NamespaceLines,
  change: { readonly allowed: readonly Permit[]; readonly parts: readonly ClosedPath[] },
): NamespaceWrite {
  const { lines: stored, target: old } = convertedNamespaceOf(before, namespace)
  const { parts } = change
  const allowed = new Set(change.allowed.map((permit) => keyOfPermit(permit)))
  return {
    namespace,
    lines,
    edit: (target, edits) => reconcile(target, { before: stored, after: lines, allowed, closes: [], parts }, edits),
    withdrawn: [...allowedBy(linesOfPermits(stored.permits)), ...accessOfPaths(old, parts)],
  }
}

/** With `none`, the pattern's lines go, and its connections become questions again. */
export type LinesChoice = {
  readonly verb: 'allow' | 'deny' | 'none'
  readonly pattern: Pattern
  readonly reason?: string | undefined
}
