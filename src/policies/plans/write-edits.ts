/** Hands the edits of a review to the writer of `policy allow`, with what the review knows about each namespace. */

import { groupBy } from '#base/group-by'
import { printDay } from '#flows/instant'
import type { Direction } from '#network/policy/rules/policy-rule'
import { directions } from '#policies/access/access'
import { allowedBy } from '#policies/access/access-line'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { workloadFinderOf } from '#policies/assessment/find-workloads'
import type { Assessed } from '#policies/assessment/namespace-view'
import { viewOf } from '#policies/assessment/namespace-view'
import { targetOfView } from '#policies/assessment/target-of-view'
import { compile } from '#policies/compile/compile'
import { presentTimeOf } from '#policies/decisions/waits'
import { accessOfPaths } from '#policies/handwritten/rule-paths'
import { printDefaultDenies } from '#policies/print/print-namespace'
import { editPolicies } from '#policies/reconcile/edit-workspace'
import { namespaceLineOf } from '#policies/reconcile/namespace-state'
import { compiledNamespaceOf } from '#policies/reconcile/target-of-files'
import type { NamespaceWrite } from '#policies/source/write-lines'
import { writeLines } from '#policies/source/write-lines'
import { ownFilesOf, parseAccessOf } from '#policies/store/decision-store'
import { linesOfPermits } from '#policies/store/permits'
import type { Workspace } from '#policies/store/workspace'
import { hasStoredLines, rememberedDirections, storeOf, withStoredFiles } from '#policies/store/workspace'
import { withAcceptedRules } from '#policies/write/accepted-rules'
import { accessWithdrawnBy, applyEdits } from '#policies/write/apply-edits'
import type { LineEdit } from '#policies/write/line-edit'
import { editsOfKind } from '#policies/write/line-edit'
import { refusalOfOverwrite, refusalOfWrite } from '#policies/write/refuse-edits'
import { rewriteNamespace } from '#policies/write/rewrite-namespace'
import { addNamespaces } from './store-access'
import { currentLinesOf, storedLinesOf, storedRulesOf, withoutDeniedWaits } from './stored-lines'

/** Returns the files with the edits in their lines, and with the policies that those compile to. */
export function writeEdits(assessment: ClusterAssessment, edits: readonly LineEdit[]): Workspace {
  const byNamespace = groupBy(edits, ({ namespace }) => namespace)
  const added = addNamespaces(assessment, [...byNamespace.keys()])
  const writes = [...byNamespace].map(([namespace, own]) => {
    const { write, refusal } = writeOfEdits(viewOf(assessment, namespace), added, own, [])
    if (refusal !== undefined) throw refusal
    return write
  })
  return withoutEmptyFiles(assessment.workspace, run(assessment, added, writes))
}

/** `edits` has the rules that the default deny needs. */
export type NewDefaultDeny = {
  readonly namespace: string
  readonly closes: readonly Direction[]
  readonly edits: readonly LineEdit[]
}

/**
 * Adds default denies. A namespace whose hand edit stops every write is `refused`. It gets only its default deny,
 * because a review that decides nothing still judges the files as they are.
 */
export function writeDefaultDenies(
  assessment: ClusterAssessment,
  closed: readonly NewDefaultDeny[],
): { readonly workspace: Workspace; readonly refused: ReadonlySet<string> } {
  // The default deny of a template is only assumed, so it gets no line.
  const isTemplate = ({ namespace }: { readonly namespace: string }): boolean =>
    viewOf(assessment, namespace).parsed.templated.length > 0
  const added = addNamespaces(
    assessment,
    closed.flatMap((one) => (isTemplate(one) ? [] : one.namespace)),
  )
  const all = closed.map(({ namespace, closes, edits }) =>
    writeOfEdits(viewOf(assessment, namespace), added, edits, closes),
  )
  const writes = all.map(({ write }) => write)
  const written = run(
    assessment,
    added,
    writes.filter((write) => !isTemplate(write)),
  )
  const assumed = new Map(writes.filter(isTemplate).map((write) => [write.namespace, write]))
  const workspace = editPolicies(written, assumed.keys(), ({ namespace }, edits) =>
    assumed.get(namespace)?.edit(targetOfView(viewOf(assessment, namespace)), edits),
  )
  return { workspace, refused: new Set(all.flatMap(({ write, refusal }) => (refusal ? write.namespace : []))) }
}

/** Throws if the policies of a namespace do not follow its lines. */
export function rejectHandEdits(view: Assessed): void {
  const lines = storedLinesOf(view)
  const refusal = refusalIn(view, { before: lines, after: lines, closes: [], allowed: [], withdrawn: [] })
  if (refusal !== undefined) throw refusal
}

function run(assessment: ClusterAssessment, workspace: Workspace, writes: readonly NamespaceWrite[]): Workspace {
  return writes.length === 0
    ? workspace
    : writeLines(workspace, writes, { findWorkloads: workloadFinderOf(assessment) })
}

/** `added` has the `namespace` line, also before the first write. */
function writeOfEdits(
  view: Assessed,
  added: Workspace,
  edits: readonly LineEdit[],
  closes: readonly Direction[],
): { readonly write: NamespaceWrite; readonly refusal: Error | undefined } {
  const { namespace, workspace, decisions, input } = view
  const target = targetOfView(view)
  const stored = compiledNamespaceOf(added, namespace)
  const before = storedLinesOf(view)
  const current =
    stored === undefined || hasStoredLines(workspace, namespace)
      ? currentLinesOf(view)
      : withoutDeniedWaits(view, stored.lines)
  const parts = editsOfKind(edits, 'remove-rule').map(({ path }) => path)
  const removed = accessOfPaths(
    target,
    parts.filter(({ except }) => except === undefined),
  )
  const setting = { today: printDay(presentTimeOf(view)), platform: target.platform, decisions }
  const after = withAcceptedRules(target, applyEdits(current, edits, setting), removed)
  const allowed = editsOfKind(edits, 'allow').map(({ permit }) => permit)
  const withdrawn = [...removed, ...accessWithdrawnBy(current, edits)]
  const refusal = refusalIn(view, { before, after, closes, allowed, withdrawn })
  const edit: NamespaceWrite['edit'] = (_, files) => {
    if (refusal === undefined) rewriteNamespace(target, { before, after, closes, parts }, files)
    else
      printDefaultDenies(target, { before: storedRulesOf(view), after: compile(after, target.platform), closes }, files)
  }
  const line = {
    ...namespaceLineOf(target, stored?.line, rememberedDirections(namespace, input)),
    ...Object.fromEntries(closes.map((direction) => [direction, 'closed'])),
  }
  const write = {
    namespace,
    lines: after,
    line,
    edit,
    withdrawn: [...allowedBy(linesOfPermits(before.permits)), ...accessOfPaths(target, parts), ...withdrawn],
  }
  return { write, refusal }
}

/** The policies were printed for the platform of the access file, or for the one that the cluster has got since. */
function refusalIn(view: Assessed, change: Parameters<typeof refusalOfWrite>[2]): Error | undefined {
  const { workspace, namespace } = view
  const stored = compiledNamespaceOf(workspace, namespace)
  if (stored === undefined) return refusalOfOverwrite(workspace, targetOfView(view), [])
  return refusalOfWrite(workspace, targetOfView(view), change) && refusalOfWrite(workspace, stored.target, change)
}

/** An edit of handwritten rules alone creates no access file. */
function withoutEmptyFiles(given: Workspace, workspace: Workspace): Workspace {
  const unneeded = ownFilesOf(storeOf(given)).filter(({ path, access }) => {
    const file = storeOf(workspace).get(path)?.file
    if (access !== undefined || file?.access === undefined) return false
    const { rows, groups, context } = parseAccessOf(file)
    const isClosed = [...context.namespaces.values()].some((line) => directions.some((one) => line[one] === 'closed'))
    return rows.length + groups.length === 0 && !isClosed
  })
  return withStoredFiles(workspace, unneeded)
}
