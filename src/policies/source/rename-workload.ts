/** `policy compile --rename`: gives a renamed or moved workload the lines of its former name. Those stay, because the old pods still run. */

import { distinctValues } from '#base/distinct-values'
import { matchesGlob } from '#base/glob'
import { groupBy } from '#base/group-by'
import { badRequest } from '#diagnosis/context/query-error'
import type { Labels } from '#objects/model/meta'
import type { Renaming } from '#policies/check/check-renamed'
import { namespacesOfRow } from '#policies/check/reject-broken-files'
import { printEnd } from '#policies/patterns/pattern'
import { editedSince } from '#policies/reconcile/edited-since'
import type { StoredFile } from '#policies/store/decision-store'
import { ownFilesOf, parseAccessOf, withAddedLines } from '#policies/store/decision-store'
import { endOfLabeledPods } from '#policies/store/labeled-ends'
import type { Row } from '#policies/store/lines/row'
import { printRow, printRowSet } from '#policies/store/lines/row'
import type { WorkloadEnd } from '#policies/store/lines/workload-line'
import { printWorkloadLines, workloadsAt } from '#policies/store/lines/workload-line'
import { workloadsOfStore } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { accessFileOf, hasStoredLines, storeOf, withStoredFiles } from '#policies/store/workspace'
import { compileSource } from './compile-source'
import { requireFormerLines, usedLabelsOf, withOldLabels } from './former-workload'
import type { LinesOutcome, LineWarning } from './lines-report'
import type { LinesSetting } from './lines-setting'
import type { PodsInput } from './match-pods'
import { findWorkloadLines, podsInputOf, podsOfLine } from './match-pods'
import { compiledWorkspaceOf } from './reject-uncompiled'
import { namedRowsOf } from './selected-workload'
import { changedLinesOf } from './set-lines'
import { renamedRowsOf, withRenamedField, withRenamedGuarantees } from './workload-rows'

/** `oldLabels` are those of the old pods, if the user has given them. */
type TypedRenaming = Renaming & { readonly oldLabels?: Labels | undefined }

export function renameWorkloads(
  given: Workspace,
  renamings: readonly TypedRenaming[],
  setting: LinesSetting,
): LinesOutcome {
  const compiled = compiledWorkspaceOf(given, setting)
  const input = renamings.reduce(withOldPods, podsInputOf(compiled, setting))
  const typed = renamings.reduce((workspace, renaming) => withSuccessor(input, workspace, renaming), compiled)
  const doubts = renamings.flatMap((renaming) => doubtsOfRenaming(input, renaming))
  const { report, edited } = compileSource(typed, setting, { hasOnlyCopies: true })
  // The compiler writes no rule that violates a guarantee, and then the typed lines must not be stored either.
  if (edited.workspace === typed && report.status === 'not-ready') return { report, edited: editedSince(given, given) }
  return {
    report: {
      ...report,
      ...changedLinesOf(compiled, edited.workspace),
      status: report.status === 'ready' && doubts.length > 0 ? 'unknown' : report.status,
      opened: [],
      warnings: [...doubts, ...report.warnings],
    },
    edited: editedSince(given, edited.workspace),
  }
}

function withOldPods(input: PodsInput, { former, successor, oldLabels }: TypedRenaming): PodsInput {
  const [next] = oldLabels === undefined ? [] : findWorkloadLines(input, successor)
  return withOldLabels(input, former, oldLabels, next?.kind ?? 'Deployment')
}

function doubtsOfRenaming(input: PodsInput, renaming: Renaming): readonly LineWarning[] {
  const [former, successor] = [printEnd(renaming.former), printEnd(renaming.successor)]
  const doubts = ownFilesOf(storeOf(input.workspace))
    .flatMap((file) => parseAccessOf(file).rows)
    .flatMap(({ row }) =>
      namedRowsOf(input, row, renaming).doubtful.map(
        ({ text }): LineWarning => ({
          kind: 'selector-unchecked',
          line: printRowSet(row),
          selector: text,
          former,
          successor,
        }),
      ),
    )
  return distinctValues(doubts)
}

function withSuccessor(input: PodsInput, workspace: Workspace, renaming: Renaming): Workspace {
  const { former, successor } = renaming
  const definitions = definitionsOfFormer(input, workspace, former)
  if (printEnd(former) === printEnd(successor)) throw badRequest(`--rename has ${printEnd(former)} at both sides`)
  const files = ownFilesOf(storeOf(workspace))
  const home = hasStoredLines(workspace, successor.namespace) ? accessFileOf(workspace, successor.namespace) : undefined
  const copies = files.flatMap((file) =>
    parseAccessOf(file)
      .rows.flatMap(({ row }) => [row, ...namedRowsOf(input, row, renaming).rows])
      .flatMap((row) => renamedRowsOf(row, former, successor))
      .flatMap((row) => {
        const isShared = parseAccessOf(file).namespaces.length === 0
        const targets = isShared
          ? [file]
          : [file, ...(home === undefined ? [] : [home])].filter((one) => governs(one, row))
        return targets.map(({ path }) => ({ path, text: printRow(row) }))
      }),
  )
  const byPath = groupBy(copies, ({ path }) => path)
  const keeper = hasStoredLines(workspace, former.namespace) ? accessFileOf(workspace, former.namespace) : undefined
  const keeperPath = keeper?.path ?? copies[0]?.path
  const edited = files.map((file) => {
    const stored = new Set(parseAccessOf(file).rows.map(({ row }) => printRow(row)))
    const added = [...new Set(byPath.get(file.path)?.map(({ text }) => text))].filter((text) => !stored.has(text))
    const typed = withAddedLines(file, [...added, ...(file.path === keeperPath ? definitions : [])])
    return withRenamedGuarantees(withRenamedField(typed, renaming), former, successor)
  })
  return withStoredFiles(workspace, edited)
}

/** Returns the `workload` lines that the files lack for the old name. The later removal then finds its labels in them. */
function definitionsOfFormer(input: PodsInput, workspace: Workspace, former: WorkloadEnd): readonly string[] {
  const lines = requireFormerLines(input, former)
  if (workloadsAt(workloadsOfStore(storeOf(workspace)), former).length > 0) return []
  return lines.flatMap((line) => {
    const [pod] = podsOfLine(input, line)
    const labels = pod && usedLabelsOf(workspace, pod, line.selectors[0]?.pods)
    const selectors = labels === undefined ? line.selectors : [endOfLabeledPods({ namespace: line.namespace, labels })]
    return printWorkloadLines({ ...line, selectors, ports: undefined })
  })
}

/** True if the file has the namespace of an end of the row. */
function governs(file: StoredFile, row: Row): boolean {
  return namespacesOfRow({ row }).some((glob) => parseAccessOf(file).namespaces.some((name) => matchesGlob(glob, name)))
}
