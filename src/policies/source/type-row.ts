/** Types a line into access files, as a person would. */

import type { Access } from '#policies/access/access'
import { allowedBy, namespacesOfLine } from '#policies/access/access-line'
import type { ClosedPath } from '#policies/handwritten/rule-paths'
import { accessOfPaths } from '#policies/handwritten/rule-paths'
import type { Pattern } from '#policies/patterns/pattern'
import type { StoredRow } from '#policies/store/access-file'
import type { StoredFile } from '#policies/store/decision-store'
import { parseAccessOf, withAddedRow } from '#policies/store/decision-store'
import type { Row } from '#policies/store/lines/row'
import { printRow, printRowSet } from '#policies/store/lines/row'
import type { NamespaceLines, Permit } from '#policies/store/permits'
import { linesOfPermits } from '#policies/store/permits'
import type { Workspace } from '#policies/store/workspace'
import { withStoredFiles } from '#policies/store/workspace'
import { withAcceptedRules } from '#policies/write/accepted-rules'
import { refusalOfWrite } from '#policies/write/refuse-edits'
import { rewriteNamespace } from '#policies/write/rewrite-namespace'
import { defineWords } from './define-words'
import type { LinesReport } from './lines-report'
import type { LinesSetting } from './lines-setting'
import { withReplacedRows } from './workload-rows'
import type { NamespaceWrite } from './write-lines'
import { convertedNamespaceOf } from './write-lines'

/** What `policy allow` or `policy block` has done to the files. `relays` are the further namespaces with a waypoint between the ends. */
export type LinesEdit = Pick<LinesReport, 'warnings'> & {
  readonly workspace: Workspace
  readonly relays?: readonly string[]
}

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

/** A denial with `*` is also in the files whose namespaces it does not name. It is not among their lines, so their write would keep it. */
export function withoutUnplacedRows(
  workspace: Workspace,
  namespaces: readonly string[],
  isLifted: (row: StoredRow) => boolean,
): Workspace {
  const files = filesOfNamespaces(workspace, namespaces).map((file) => {
    const { rows, namespaces: own } = parseAccessOf(file)
    const isPlaced = ({ lines }: StoredRow): boolean =>
      lines.flatMap(namespacesOfLine).some((name) => own.includes(name))
    const ended = rows.filter((stored) => stored.row.verb === 'deny' && !isPlaced(stored) && isLifted(stored))
    return withReplacedRows(file, new Map(ended.map((stored) => [stored, []])))
  })
  return withStoredFiles(workspace, files)
}

export function filesOfNamespaces(workspace: Workspace, namespaces: readonly string[]): readonly StoredFile[] {
  const files = namespaces.map((namespace) => convertedNamespaceOf(workspace, namespace).file)
  return [...new Map(files.map((file) => [file.path, file])).values()]
}

/** Returns the write that takes a namespace from its lines in `given` to these. It throws if a person has edited either side. */
export function writeOfChange(
  given: Workspace,
  namespace: string,
  typed: NamespaceLines,
  {
    allowed,
    parts,
    denied = [],
  }: {
    readonly allowed: readonly Permit[]
    readonly parts: readonly ClosedPath[]
    readonly denied?: readonly Access[]
  },
): NamespaceWrite {
  const { lines: before, target: old } = convertedNamespaceOf(given, namespace)
  const removed = accessOfPaths(old, parts)
  const lines = withAcceptedRules(old, typed, removed)
  const change = { before, after: lines, closes: [], parts }
  const refusal = refusalOfWrite(given, old, { ...change, allowed, withdrawn: [...removed, ...denied] })
  if (refusal !== undefined) throw refusal
  return {
    namespace,
    lines,
    edit: (target, edits) => rewriteNamespace(target, change, edits),
    withdrawn: [...allowedBy(linesOfPermits(before.permits)), ...removed, ...denied],
  }
}

/** With `none`, the pattern's lines and its denials go, and its connections become questions again. */
export type LinesChoice = {
  readonly verb: 'allow' | 'deny' | 'none'
  readonly pattern: Pattern
  readonly reason?: string | undefined
}
