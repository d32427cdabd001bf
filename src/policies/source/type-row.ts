/** Types a line into access files, as a person would. */

import type { AccessLine } from '#policies/access/access-line'
import type { Pattern } from '#policies/patterns/pattern'
import { convertedNamespaceOf } from '#policies/reconcile/target-of-files'
import type { StoredRow } from '#policies/store/access-file'
import { type ChangeOfLine, changeRows } from '#policies/store/change-rows'
import type { StoredFile } from '#policies/store/decision-store'
import { parseAccessOf, withAddedRow } from '#policies/store/decision-store'
import type { Row } from '#policies/store/lines/row'
import { printRow, printRowSet } from '#policies/store/lines/row'
import type { Workspace } from '#policies/store/workspace'
import { withStoredFiles } from '#policies/store/workspace'
import { defineWords } from './define-words'
import type { LinesReport } from './lines-report'
import type { LinesSetting } from './lines-setting'

/** What a command has done to the files. */
export type LinesEdit = Pick<LinesReport, 'warnings'> & { readonly workspace: Workspace }

/** Returns the files of these namespaces with the row, and with the `workload` lines that it needs. */
export function withRow(
  workspace: Workspace,
  namespaces: readonly string[],
  row: Row,
  setting: LinesSetting,
): Workspace {
  const text = printRow(row)
  const set = printRowSet(row)
  const isSame = (stored: StoredRow): boolean => stored.row.verb === row.verb && printRowSet(stored.row) === set
  const files = filesOfNamespaces(workspace, namespaces).map((file) => withAddedRow(file, text))
  // The line is not in the user's file yet, so a mistake is that of the command.
  return defineWords(withStoredFiles(workspace, files), (stored) => isSame(stored) && set, setting)
}

export function filesOfNamespaces(workspace: Workspace, namespaces: readonly string[]): readonly StoredFile[] {
  const files = namespaces.map((namespace) => convertedNamespaceOf(workspace, namespace).file)
  return [...new Map(files.map((file) => [file.path, file])).values()]
}

/** With `none`, the pattern's lines and its denials go, and its connections become questions again. */
export type LinesChoice = {
  /** Set if a removal takes back the stated line for a set of pods. */
  readonly isOfWideLine?: boolean
  readonly verb: 'allow' | 'deny' | 'none'
  readonly pattern: Pattern
  readonly reason?: string | undefined
  /** The DNS names that a new `allow` line for addresses stands for. */
  readonly names?: readonly string[] | undefined
  /** The date of a new `allow` line. */
  readonly date?: string
}

/** Returns the files of these namespaces with some of their rows changed. */
export function withChangedRows(
  workspace: Workspace,
  namespaces: readonly string[],
  changeOf: ChangeOfLine,
): Workspace {
  return withStoredFiles(
    workspace,
    filesOfNamespaces(workspace, namespaces).map((file) => changeRows(file, changeOf)),
  )
}

/** Returns the lines of the rows in the files of these namespaces. */
export function linesOfFiles(workspace: Workspace, namespaces: readonly string[]): readonly AccessLine[] {
  return filesOfNamespaces(workspace, namespaces).flatMap((file) =>
    parseAccessOf(file).rows.flatMap(({ lines }) => lines),
  )
}
