/** Stores the lines that a command has left in each directory that it has changed. */

import { groupBy } from '#base/group-by'
import { directions } from '#policies/access/access'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { workloadFinderOf } from '#policies/assessment/find-workloads'
import type { Assessed } from '#policies/assessment/namespace-view'
import { viewOf } from '#policies/assessment/namespace-view'
import { cutsOfPattern } from '#policies/assessment/stated-cuts'
import { targetOfView } from '#policies/assessment/target-of-view'
import { patternsWith } from '#policies/decisions/stated-patterns'
import { linesWithId } from '#policies/decisions/stored-ends'
import type { PodsEnd } from '#policies/patterns/pattern'
import { podEndsOf } from '#policies/patterns/pattern'
import { isNarrower } from '#policies/patterns/pattern-scope'
import { namespaceLineOf } from '#policies/reconcile/namespace-state'
import type { StoredNamespace, StoreSetting } from '#policies/reconcile/store-lines'
import { storeLines } from '#policies/reconcile/store-lines'
import type { StoredFile } from '#policies/store/decision-store'
import { homeFileOf, parseAccessOf, parseTextOf } from '#policies/store/decision-store'
import type { Permit } from '#policies/store/permits'
import { keyOfPermit } from '#policies/store/permits'
import type { AdoptedLines, Workspace } from '#policies/store/workspace'
import { accessFileOf, hasStoredLines, rememberedDirections, storeOf, withStoredFiles } from '#policies/store/workspace'
import { platformLineOf } from './describe-cluster'
import { answeredLinesOf } from './stored-lines'
import { withWaits } from './wait-lines'

/**
 * `views` are those of the namespaces that the command has decided something for. `given` has the files before it.
 * `firstLinesOf` is for namespaces without a `namespace` line, which then get one also if they have no other.
 */
export function storeAccess(
  given: Workspace,
  assessment: ClusterAssessment,
  views: readonly Assessed[],
  workspace: Workspace,
  firstLinesOf?: (view: Assessed) => AdoptedLines,
): Workspace {
  const homes = groupBy(views, (view) => (accessFileOf(workspace, view.namespace) ?? homeFileOf(view.input)).path)
  const setting = storeSettingOf(assessment)
  const files: StoredFile[] = []
  for (const [path, { file, isOwn }] of storeOf(workspace)) {
    const sharing = homes.get(path) ?? []
    const namespaces = sharing.map((view) => storedNamespaceOf(view, (firstLinesOf ?? answeredLinesOf)(view)))
    const isEdited = isOwn === true && file.text !== storeOf(given).get(path)?.file.text
    if (
      (firstLinesOf === undefined || sharing.length === 0) &&
      namespaces.every(isEmpty) &&
      !(isEdited && hasStatements(file)) &&
      (sharing.length === 0 || file.access === undefined)
    )
      continue
    const [first] = sharing
    const stored = storeLines(file, namespaces, {
      ...setting,
      platform: first && platformLineOf(first, firstLinesOf?.(first)),
    })
    if (stored.text !== file.text || stored.access !== file.access) files.push(stored)
  }
  return withStoredFiles(workspace, files)
}

/** Returns the files with a `namespace` line for each of these that lacks one. No rule changes. */
export function addNamespaces(assessment: ClusterAssessment, namespaces: readonly string[]): Workspace {
  const { workspace } = assessment
  const views = namespaces.flatMap((name) => (hasStoredLines(workspace, name) ? [] : viewOf(assessment, name)))
  return views.length === 0 ? workspace : storeAccess(workspace, assessment, views, workspace, answeredLinesOf)
}

function isEmpty({ lines, line }: StoredNamespace): boolean {
  return lines.permits.length + lines.notes.length === 0 && directions.every((one) => line[one] !== 'closed')
}

function hasStatements(file: StoredFile): boolean {
  const { patterns, groups } = parseTextOf(file)
  return groups.length > 0 || patterns.some(({ verb }) => verb === 'allow')
}

function storedNamespaceOf(view: Assessed, given: AdoptedLines): StoredNamespace {
  const { namespace, workspace, input } = view
  const target = targetOfView(view)
  const stored = parseAccessOf(accessFileOf(workspace, namespace) ?? homeFileOf(input)).context.namespaces.get(
    namespace,
  )
  const line = namespaceLineOf(target, stored, rememberedDirections(namespace, input))
  const lines = withWaits(view, given)
  const decided = new Set([
    ...lines.permits.map((permit) => keyOfPermit(permit)),
    ...lines.notes.map(({ verb, id }) => `${verb} ${id}`),
  ])
  const isUndecided = (permit: Permit): boolean =>
    !decided.has(keyOfPermit(permit)) && !decided.has(`deny ${permit.facts.id}`)
  return { target, line, lines, disabled: given.disabled?.filter(isUndecided) ?? [] }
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
