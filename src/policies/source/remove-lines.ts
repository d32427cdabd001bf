/** Takes a connection or a workload out of every line that selects it, for `policy remove` and `policy block`. */

import { didYouMean } from '#base/closest-name'
import { distinctValues } from '#base/distinct-values'
import { badRequest } from '#diagnosis/context/query-error'
import type { Labels } from '#objects/model/meta'
import { type Access, accessIn, allPorts } from '#policies/access/access'
import { printAccessEnd } from '#policies/access/access-text'
import { isOfLine } from '#policies/check/conflicts-of-write'
import type { TypedConnection } from '#policies/check/verdict'
import type { Pattern } from '#policies/patterns/pattern'
import { printEnd, printPattern } from '#policies/patterns/pattern'
import { editDecisions } from '#policies/reconcile/edit-workspace'
import { editedSince } from '#policies/reconcile/edited-since'
import { knownDecisions } from '#policies/reconcile/settle-lines'
import { compiledNamespaceOf, compiledNamespacesOf } from '#policies/reconcile/target-of-files'
import { ownFilesOf, parseAccessOf, type StoredFile } from '#policies/store/decision-store'
import { printRemoval } from '#policies/store/decisions-text'
import { splitVerb } from '#policies/store/line-fields'
import type { EndWord } from '#policies/store/lines/end-word'
import type { Row } from '#policies/store/lines/row'
import { isStatedRow, rowOfPattern, workloadEndsOf } from '#policies/store/lines/row'
import type { WorkloadEnd, WorkloadLine } from '#policies/store/lines/workload-line'
import { contextOfStore, workloadsOfStore } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { storeOf, withStoredFiles } from '#policies/store/workspace'
import { compileSource } from './compile-source'
import { withoutEmptiedPolicies } from './delete-emptied'
import { withDroppedWorkloads } from './dropped-workloads'
import { findUncheckedSelectors, requireFormerLines, withOldLabels } from './former-workload'
import type { LinesOutcome, LinesReport, LineWarning } from './lines-report'
import { emptyReport } from './lines-report'
import { type LinesSetting, verdictOf } from './lines-setting'
import type { PodsInput } from './match-pods'
import { findWorkloadLines, podsInputOf } from './match-pods'
import { reportingRefusal } from './reject-conflicts'
import { rejectGroupCut } from './reject-group-cut'
import { compiledWorkspaceOf } from './reject-uncompiled'
import { rejectSharedRemoval } from './reject-wider-names'
import { resolutionOf, resolveArguments } from './resolve-lines'
import type { RowSet } from './selected-connection'
import { endsOfWord, withoutConnection } from './selected-connection'
import { changedLinesOf, setLines } from './set-lines'
import type { LinesChoice } from './type-row'
import type { EditedRows } from './workload-rows'
import { withoutWorkload } from './workload-rows'

export function removeConnection(
  given: Workspace,
  typed: Pattern,
  setting: LinesSetting,
  reason?: string,
): LinesOutcome {
  const pattern = resolveArguments(given, typed, setting)
  const isOfWideLine = statesWideLine(given, pattern)
  const choice = { verb: 'none', pattern, reason, isOfWideLine } as const
  const named = setLines(given, choice, setting)
  const { workspace } = named.edited
  // The lines that are left can have the same pods and ports in the form of an imported rule.
  const input = podsInputOf(withDroppedWorkloads(workspace, given), setting)
  const isLeft = (row: Row): boolean => row.verb !== 'deny' && !isStatedRow(row) && !row.fields.has('lookups')
  const files = ownFilesOf(storeOf(workspace))
  const edits = files.map((file) => withoutConnection(input, file, rowOfPattern('deny', pattern, new Map()), isLeft))
  const finish = ({ report, edited }: LinesOutcome): LinesOutcome => {
    rejectGroupCut(given, edited.workspace, pattern, setting)
    const warnings = [...resolutionOf(typed, pattern), ...report.warnings]
    // The check has judged the lines that stay beside a wide one.
    return finishRemoval(given, edited.workspace, { ...report, warnings }, isOfWideLine ? [] : edits)
  }
  if (edits.every(({ file }) => files.includes(file))) return finish(named)
  const compiled = compileEdits(compiledWorkspaceOf(workspace, setting), edits, setting, false)
  if (compiled.isRefused) return refusalOf(given, compiled.report)
  const { report, edited } = setLines(withDroppedWorkloads(compiled.workspace, given), choice, setting)
  return finish({ report: { ...report, ...changedLinesOf(given, edited.workspace) }, edited })
}

/** `policy block`. An imported line can have the same pods and ports in another form, and then loses them too. */
export function blockConnection(given: Workspace, typed: LinesChoice, setting: LinesSetting): LinesOutcome {
  const block = (files: Workspace): LinesOutcome =>
    reportingRefusal(given, isOfLine, () => setLines(files, typed, setting))
  const named = block(given)
  if (named.report.status === 'ready') return named
  const isImported = (row: Row): boolean => row.verb === 'allow' && row.fields.get('by') === 'adopted'
  const hasImported = (file: StoredFile): boolean => parseAccessOf(file).rows.some(({ row }) => isImported(row))
  if (!ownFilesOf(storeOf(given)).some(hasImported)) return named
  const before = compiledWorkspaceOf(given, setting)
  const blocked = rowOfPattern('deny', resolveArguments(given, typed.pattern, setting), new Map())
  const input = podsInputOf(before, setting)
  const files = ownFilesOf(storeOf(before))
  const edits = files.map((file) => withoutConnection(input, file, blocked, isImported))
  if (edits.every(({ file }) => files.includes(file))) return named
  const compiled = compileEdits(before, edits, setting, false)
  if (compiled.isRefused) return named
  const { report, edited } = block(compiled.workspace)
  return {
    report: { ...report, ...changedLinesOf(given, edited.workspace) },
    edited: editedSince(given, edited.workspace),
  }
}

/** Removes a connection that no pattern has, such as one with the labels of a namespace or the name of a port. */
export function removeRowSet(given: Workspace, typed: Row, setting: LinesSetting): LinesOutcome {
  const before = compiledWorkspaceOf(given, setting)
  const input = podsInputOf(before, setting)
  for (const end of workloadEndsOf(typed)) rejectUnknownWorkload(input, end)
  const files = ownFilesOf(storeOf(before))
  const edits = files.map((file) => withoutConnection(input, file, typed, () => true))
  const { report, workspace, isRefused } = edits.every(({ file }) => files.includes(file))
    ? { report: emptyReport, workspace: given, isRefused: false }
    : compileEdits(before, edits, setting, true)
  if (isRefused) return refusalOf(given, report)
  const changed = changedLinesOf(given, workspace)
  // Without its denial, a connection may work or fail, as the other lines say.
  const isLifted = changed.removedLines.some((line) => splitVerb(line).verb === 'deny')
  const claim = { kind: 'removed', connection: connectionOf(typed), access: accessOfRowSet(input, typed) } as const
  const verdict = isLifted ? undefined : verdictOf(setting, withDroppedWorkloads(workspace, before), claim)
  const conflicts = [...report.conflicts, ...(verdict?.conflicts ?? [])]
  const warnings = [...(verdict?.unread ?? []), ...(verdict?.doubts ?? []), ...report.warnings]
  const status =
    conflicts.length > 0 ? 'not-ready' : report.status === 'ready' ? (verdict?.status ?? 'ready') : report.status
  return finishRemoval(
    given,
    withCoveredRemovals(before, workspace, setting.today),
    { ...report, ...changed, status, conflicts, warnings, opened: [], closed: [] },
    edits,
  )
}

/** `oldLabels` are those of its pods, if the user has given them. */
export function removeWorkload(
  given: Workspace,
  end: WorkloadEnd,
  setting: LinesSetting,
  oldLabels: Labels | undefined,
): LinesOutcome {
  const before = compiledWorkspaceOf(given, setting)
  const input = withOldLabels(podsInputOf(before, setting), end, oldLabels, 'Deployment')
  const lines = requireFormerLines(input, end)
  rejectSharedRemoval(before, lines, setting)
  const edits = ownFilesOf(storeOf(before)).map((file) => withoutWorkload(input, file, { end, lines }))
  // No later choice can restore the calls of a workload that is gone, so they need no `ask` lines.
  const { report, workspace, isRefused } = compileEdits(before, edits, setting, false)
  if (isRefused) return refusalOf(given, report)
  const doubts = findUncheckedSelectors({ ...input, workspace }, lines).map(
    (selector): LineWarning => ({
      kind: 'selector-unmatched',
      selector: printAccessEnd(selector),
      former: printEnd(end),
    }),
  )
  const changed: LinesReport = {
    ...report,
    ...changedLinesOf(before, workspace),
    status: report.status === 'ready' && doubts.length > 0 ? 'unknown' : report.status,
    opened: [],
    closed: [],
    warnings: [...doubts, ...report.warnings],
  }
  return finishRemoval(given, workspace, changed, edits, lines)
}

/** The compiler stores an `ask` line for each rule that it deletes. A line inside a wider one had no rule of its own. */
function withCoveredRemovals(before: Workspace, after: Workspace, today: string): Workspace {
  const lines = compiledNamespacesOf(before).flatMap(({ line: { name: namespace }, lines: { permits } }) => {
    const left = new Set(compiledNamespaceOf(after, namespace)?.lines.permits.map(({ facts }) => facts.id))
    return permits
      .map(({ facts }) => facts)
      .filter(({ id, by }) => ['id', 'bulk', 'answer'].includes(by) && !left.has(id))
      .flatMap(({ id, title }) => (title === undefined ? [] : { id, title }))
      .map((removal) => ({ namespace, line: printRemoval(removal, today, undefined) }))
  })
  return editDecisions(after, distinctValues(lines))
}

/** True if the pattern selects pods by labels or by namespace, and the files state exactly that line. */
function statesWideLine(workspace: Workspace, pattern: Pattern): boolean {
  const text = printPattern(pattern)
  return (
    [pattern.client, pattern.server].some((end) => end.kind === 'labels') &&
    knownDecisions(workspace).patterns.some(
      (stated) => stated.verb === 'allow' && printPattern(stated.pattern) === text,
    )
  )
}

function rejectUnknownWorkload(input: PodsInput, end: WorkloadEnd): void {
  if (findWorkloadLines(input, end).length > 0) return
  const name = printEnd(end)
  const hint = didYouMean(name, workloadsOfStore(storeOf(input.workspace)).keys())
  throw badRequest(`no access file has the workload ${name}${hint ?? '; write that end as its line has it'}`)
}

function compileEdits(
  before: Workspace,
  edits: readonly EditedRows[],
  setting: LinesSetting,
  storesRemovals: boolean,
): { readonly report: LinesReport; readonly workspace: Workspace; readonly isRefused: boolean } {
  const files = edits.map(({ file }) => file)
  const typed = withStoredFiles(before, files)
  const { report, edited } = compileSource(typed, setting, { storesRemovals })
  // The compiler writes no rule that violates a guarantee, and then the edited lines must not be stored either.
  const isRefused = edited.workspace === typed && report.conflicts.some(({ kind }) => kind === 'guarantee')
  return { report, workspace: edited.workspace, isRefused }
}

function refusalOf(given: Workspace, report: LinesReport): LinesOutcome {
  return { report, edited: editedSince(given, given) }
}

function finishRemoval(
  given: Workspace,
  after: Workspace,
  report: LinesReport,
  edits: readonly EditedRows[],
  removed: readonly WorkloadLine[] = [],
): LinesOutcome {
  const { workspace, warnings } = withoutEmptiedPolicies(given, after, removed)
  const staying = distinctValues(
    edits
      .flatMap((edit) => edit.staying)
      .filter(({ verb }) => verb !== 'deny')
      .map((row): LineWarning => ({ kind: 'line-stays', connection: connectionOf(row) })),
  )
  const status = staying.length > 0 ? 'not-ready' : report.status
  return {
    report: { ...report, status, warnings: [...staying, ...report.warnings, ...warnings] },
    edited: editedSince(given, workspace),
  }
}

function connectionOf({ clients, servers, ports }: RowSet): TypedConnection {
  const print = (words: readonly EndWord[]): string => words.map(({ text }) => text).join(' or ')
  return [print(clients), `${print(servers)}${ports === undefined ? '' : `:${ports.text}`}`]
}

function accessOfRowSet(input: PodsInput, typed: RowSet): readonly Access[] {
  const { workspace } = input
  const context = contextOfStore(storeOf(workspace), compiledNamespacesOf(workspace)[0]?.target.platform)
  const clients = typed.clients.flatMap((word) => endsOfWord(input, context, word, 'client'))
  const servers = typed.servers.flatMap((word) => endsOfWord(input, context, word, 'server'))
  return accessIn({ clients, servers, ports: typed.ports?.list ?? [allPorts] })
}
