/** Types the text of a review's choices, and hands it to the writer of `policy allow`. */

import { groupBy } from '#base/group-by'
import type { Direction } from '#network/policy/rules/policy-rule'
import { type Access, accessIn, directions } from '#policies/access/access'
import { allowedBy, isNote, namespacesOfLine } from '#policies/access/access-line'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { type Assessed, viewOf } from '#policies/assessment/namespace-view'
import { targetOfView } from '#policies/assessment/target-of-view'
import { followedText } from '#policies/items/rows/followed-text'
import { withoutBlockedCopies } from '#policies/reconcile/inherit-rows'
import { refusalOfOverwrite, refusalOfWrite } from '#policies/reconcile/refuse-edits'
import { compiledNamespaceOf } from '#policies/reconcile/target-of-files'
import { linesSettingOf } from '#policies/review/writer-setting'
import { type ChoiceText, joinTexts } from '#policies/source/choice-text'
import { typeChoice } from '#policies/source/type-choice'
import { filesOfNamespaces } from '#policies/source/type-row'
import { writeEdit } from '#policies/source/write-edit'
import type { AccessFile, StoredRow } from '#policies/store/access-file'
import { ownFilesOf, parseAccessOf } from '#policies/store/decision-store'
import { printRowSet, workloadEndsOf } from '#policies/store/lines/row'
import { printWorkloadLines } from '#policies/store/lines/workload-line'
import { hasStoredLines, storeOf, type Workspace, withStoredFiles } from '#policies/store/workspace'
import { startNamespaces, withHeadLines } from './write-heads'

/** `closes` has the directions that get a default deny, by their namespace. */
export function writeChoice(
  assessment: ClusterAssessment,
  choice: ChoiceText,
  assess: Assessor,
  closes?: ReadonlyMap<string, readonly Direction[]>,
): Workspace {
  const { added, changed, outdated, regrouped, parts } = joinTexts([choice])
  const starting = [...[...added, ...parts].map(({ namespace }) => namespace), ...(closes?.keys() ?? [])]
  const given = startNamespaces(assessment, starting)
  const names = new Set([...starting, ...[...changed, ...outdated, ...regrouped].map(({ namespace }) => namespace)])
  const views = [...names].flatMap((name) => (hasStoredLines(given, name) ? viewOf(assessment, name) : []))
  if (views.length === 0) return assessment.workspace
  const followed = joinTexts(views.map((view) => followedText(view, true)))
  const headed = withHeadLines(given, views, closes)
  const chosen = typeChoice(typeChoice(headed, followed), choice)
  const typed = withStoredFiles(
    chosen,
    filesOfNamespaces(
      chosen,
      views.map(({ namespace }) => namespace),
    ).map((file) => withoutBlockedCopies(chosen, file)),
  )
  const rows = changedRowsOf(headed, typed)
  const namespaces = [...new Set([...views.map(({ namespace }) => namespace), ...rows.namespaces])]
  const named = {
    allowed: new Set([
      ...added.flatMap(({ line }) => (isNote(line) ? [] : line.id)),
      ...changed.flatMap(({ id, isAllowed }) => (isAllowed ? id : [])),
    ]),
    denied: [...rows.lost, ...rows.denied, ...changed.flatMap(({ denies = [] }) => denies)],
    parts: new Map(
      [...groupBy(parts, ({ namespace }) => namespace)].map(([name, own]) => [name, own.map(({ path }) => path)]),
    ),
    ...(closes && { closes }),
  }
  const setting = {
    ...linesSettingOf(assessment, (workspace) => assess(workspace, assessment.judged)),
    appliedOf: (name: string) => targetOfView(viewOf(assessment, name)).surroundings,
  }
  return withoutEmptyFiles(assessment.workspace, writeEdit(given, { typed, namespaces, named }, setting))
}

/** Returns the namespaces in which the edited rows have rules, and the access of the deleted rows and of the new denials. */
function changedRowsOf(
  before: Workspace,
  after: Workspace,
): { readonly namespaces: readonly string[]; readonly lost: readonly Access[]; readonly denied: readonly Access[] } {
  const changes = ownFilesOf(storeOf(after)).flatMap((file) => {
    const former = storeOf(before).get(file.path)?.file ?? file
    if (former.access === file.access) return []
    const [old, next] = [parseAccessOf(former), parseAccessOf(file)]
    const [deleted, added] = [rowsOnlyIn(old, next), rowsOnlyIn(next, old)]
    const kept = new Set(added.map(({ row }) => printRowSet(row)))
    const lost = deleted.filter(({ row }) => !kept.has(printRowSet(row))).flatMap(({ lines }) => lines)
    const denials = added.flatMap(({ row, lines }) => (row.verb === 'deny' ? lines : []))
    return {
      namespaces: [...deleted, ...added]
        .flatMap(({ lines }) => lines.flatMap(namespacesOfLine))
        .filter((name) => next.context.namespaces.has(name) && after.has(name)),
      lost: allowedBy(lost),
      denied: denials.flatMap(accessIn),
    }
  })
  return {
    namespaces: changes.flatMap((one) => one.namespaces),
    lost: changes.flatMap((one) => one.lost),
    denied: changes.flatMap((one) => one.denied),
  }
}

/** A row also changes with the `workload` lines of its names. */
function rowsOnlyIn(file: AccessFile, other: AccessFile): readonly StoredRow[] {
  const texts = new Set(other.rows.map(({ text }) => text))
  const printed = ({ context }: AccessFile, name: string): string =>
    (context.workloads.get(name) ?? []).flatMap(printWorkloadLines).join()
  const redefined = new Set(
    [...file.context.workloads.keys()].filter((name) => printed(file, name) !== printed(other, name)),
  )
  return file.rows.filter(
    ({ text, row }) =>
      !texts.has(text) || workloadEndsOf(row).some(({ namespace, name }) => redefined.has(`${namespace}/${name}`)),
  )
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

/** Returns the error for a namespace whose policies do not follow its lines. */
export function refusalOfHandEdits(view: Assessed): Error | undefined {
  const { workspace, namespace } = view
  const stored = compiledNamespaceOf(workspace, namespace)
  if (stored === undefined) return refusalOfOverwrite(workspace, targetOfView(view), [])
  const { target, lines } = stored
  return refusalOfWrite(workspace, target, { before: lines, after: lines, closes: [], allowed: [], withdrawn: [] })
}
