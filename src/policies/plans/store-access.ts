/** Stores the lines that a command has left, and converts each directory that it has changed to the present format. */

import { groupBy } from '#base/group-by'
import { directions } from '#policies/access/access'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import type { Assessed } from '#policies/assessment/namespace-view'
import { cutsOfPattern } from '#policies/assessment/stated-cuts'
import { targetOfView } from '#policies/assessment/target-of-view'
import { patternsWith } from '#policies/decisions/stated-patterns'
import { linesWithId } from '#policies/decisions/stored-ends'
import type { PodsEnd } from '#policies/patterns/pattern'
import { podEndsOf } from '#policies/patterns/pattern'
import { isNarrower } from '#policies/patterns/pattern-scope'
import type { Edited } from '#policies/reconcile/edit-workspace'
import { joinPaths } from '#policies/reconcile/edit-workspace'
import { namespaceLineOf } from '#policies/reconcile/namespace-state'
import type { StoredNamespace, StoreSetting } from '#policies/reconcile/store-lines'
import { storeLines } from '#policies/reconcile/store-lines'
import type { StoredFile } from '#policies/store/decision-store'
import { homeFileOf, parseAccessOf, parseTextOf } from '#policies/store/decision-store'
import { accessPathOf } from '#policies/store/decisions'
import type { Workspace } from '#policies/store/workspace'
import { accessFileOf, rememberedDirections, storeOf, withStoredFiles } from '#policies/store/workspace'
import { platformLineOf, workloadFinderOf } from './describe-cluster'
import { currentLinesOf } from './stored-lines'
import { adoptEdits } from './upgrade/adopt-edits'
import { withWaits } from './wait-lines'

/** `views` are those of the namespaces that the command has decided something for. `given` has the files before it. */
export function storeAccess(
  given: Workspace,
  assessment: ClusterAssessment,
  views: readonly Assessed[],
  edited: Edited,
  when: 'always' | 'with-lines' = 'with-lines',
): Edited {
  const { workspace } = edited
  const homes = groupBy(views, (view) => (accessFileOf(workspace, view.namespace) ?? homeFileOf(view.input)).path)
  const setting = storeSettingOf(assessment)
  const files: StoredFile[] = []
  const paths = new Map<string, ReadonlySet<string>>()
  for (const [path, { file, isOwn }] of storeOf(workspace)) {
    const sharing = homes.get(path) ?? []
    const namespaces = sharing.map(storedNamespaceOf)
    const isEdited = isOwn === true && file.text !== storeOf(given).get(path)?.file.text
    if (
      (when === 'with-lines' || sharing.length === 0) &&
      namespaces.every(isEmpty) &&
      !(isEdited && hasStatements(file)) &&
      (sharing.length === 0 || file.access === undefined)
    )
      continue
    const [first] = sharing
    const stored = storeLines(file, namespaces, { ...setting, platform: first && platformLineOf(first) })
    const changed = [
      ...(stored.text === file.text ? [] : [path]),
      ...(stored.access === file.access ? [] : [accessPathOf(path)]),
    ]
    if (changed.length > 0) files.push(stored)
    const editors = [...edited.paths].flatMap(([namespace, own]) => (own.has(path) ? namespace : []))
    for (const namespace of changed.length === 0 ? [] : [...sharing.map((view) => view.namespace), ...editors])
      paths.set(namespace, new Set([...(paths.get(namespace) ?? []), ...changed]))
  }
  const finished = new Map([...workspace].map(([name, input]) => [name, { ...input, staged: undefined }]))
  return { workspace: withStoredFiles(finished, files), paths: joinPaths(edited.paths, paths) }
}

function isEmpty({ lines, line }: StoredNamespace): boolean {
  return lines.permits.length + lines.notes.length === 0 && directions.every((one) => line[one] !== 'closed')
}

function hasStatements(file: StoredFile): boolean {
  const { patterns, groups } = parseTextOf(file)
  return groups.length > 0 || patterns.some(({ verb }) => verb === 'allow')
}

function storedNamespaceOf(view: Assessed): StoredNamespace {
  const { namespace, workspace, input } = view
  const target = targetOfView(view)
  const stored = parseAccessOf(accessFileOf(workspace, namespace) ?? homeFileOf(input)).context.namespaces.get(
    namespace,
  )
  const line = namespaceLineOf(target, stored, rememberedDirections(namespace, input))
  const lines = withWaits(view, currentLinesOf(view))
  return { target, line, ...(stored === undefined ? adoptEdits(view, lines) : { lines }) }
}

function storeSettingOf(assessment: ClusterAssessment): Omit<StoreSetting, 'platform'> {
  const { decisions, inventory } = assessment
  const findWorkloads = workloadFinderOf(assessment)
  const isKnown = (end: PodsEnd): boolean => end.kind === 'labels' || findWorkloads(end.namespace, end.name).length > 0
  return {
    decisions,
    findWorkloads,
    canMove: ({ id, pattern }) =>
      linesWithId(decisions, id).length > 0 ||
      (podEndsOf(pattern).every(isKnown) && cutsOfPattern(assessment, pattern).length === 0),
    guaranteesAround: ({ pattern }) =>
      patternsWith(assessment, 'deny').filter((guarantee) => isNarrower(inventory, pattern, guarantee.pattern)),
  }
}
