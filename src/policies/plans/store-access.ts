/** Stores the lines that a command has left in each directory that it has changed. */

import { groupBy } from '#base/group-by'
import { directions } from '#policies/access/access'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { workloadFinderOf } from '#policies/assessment/find-workloads'
import type { Assessed } from '#policies/assessment/namespace-view'
import { viewOf } from '#policies/assessment/namespace-view'
import { targetOfView } from '#policies/assessment/target-of-view'
import { namespaceLineOf } from '#policies/reconcile/namespace-state'
import type { StoredNamespace } from '#policies/reconcile/store-lines'
import { storeLines } from '#policies/reconcile/store-lines'
import type { StoredFile } from '#policies/store/decision-store'
import { homeFileOf, parseAccessOf } from '#policies/store/decision-store'
import { printNamespaceLine } from '#policies/store/lines/namespace-line'
import { printPlatformLine } from '#policies/store/lines/platform-line'
import type { NamespaceLines, Permit } from '#policies/store/permits'
import { keyOfPermit } from '#policies/store/permits'
import type { AdoptedLines, Workspace } from '#policies/store/workspace'
import { accessFileOf, hasStoredLines, rememberedDirections, storeOf, withStoredFiles } from '#policies/store/workspace'
import { platformLineOf } from './describe-cluster'
import { answeredLinesOf, storedLinesOf } from './stored-lines'
import { withWaits } from './wait-lines'

/**
 * `views` are those of the namespaces that the command has decided something for.
 * `firstLinesOf` is for namespaces without a `namespace` line, which then get one also if they have no other.
 */
export function storeAccess(
  assessment: ClusterAssessment,
  views: readonly Assessed[],
  workspace: Workspace,
  firstLinesOf?: (view: Assessed) => AdoptedLines,
): Workspace {
  const homes = groupBy(views, (view) => (accessFileOf(workspace, view.namespace) ?? homeFileOf(view.input)).path)
  const setting = { decisions: assessment.decisions, findWorkloads: workloadFinderOf(assessment) }
  const files: StoredFile[] = []
  for (const [path, { file }] of storeOf(workspace)) {
    const sharing = homes.get(path)
    if (sharing === undefined) continue
    const namespaces = sharing.map((view) => storedNamespaceOf(view, (firstLinesOf ?? answeredLinesOf)(view)))
    if (firstLinesOf === undefined && file.access === undefined && namespaces.every(isEmpty)) continue
    const [first] = sharing
    const stored = storeLines(file, namespaces, {
      ...setting,
      platform: platformLineOf(first, firstLinesOf?.(first)),
    })
    if (stored.text !== file.text || stored.access !== file.access) files.push(stored)
  }
  return withStoredFiles(workspace, files)
}

/** Returns the files with a `namespace` line for each of these that lacks one. No rule changes. */
export function addNamespaces(assessment: ClusterAssessment, namespaces: readonly string[]): Workspace {
  const { workspace } = assessment
  const views = namespaces.flatMap((name) => (hasStoredLines(workspace, name) ? [] : viewOf(assessment, name)))
  return views.length === 0 ? workspace : storeAccess(assessment, views, workspace, answeredLinesOf)
}

/** True if the access file has the platform, the `namespace` line and the lines that `storeAccess` would give it. */
export function isStoredAlready(view: Assessed): boolean {
  const { workspace, namespace, input } = view
  const { context, hasPlatform } = parseAccessOf(accessFileOf(workspace, namespace) ?? homeFileOf(input))
  const [stored, { dns, nodes, apiServers, kind }] = [context.namespaces.get(namespace), context.platform]
  if (stored === undefined || !hasPlatform || dns === undefined) return false
  const line = namespaceLineOf(targetOfView(view), stored, rememberedDirections(namespace, input))
  const wanted = { ...line, kind: line.kind === kind ? undefined : line.kind, lacksDns: stored.lacksDns }
  const [before, after] = [storedLinesOf(view), withWaits(view, answeredLinesOf(view))]
  const isSame = (part: keyof NamespaceLines): boolean =>
    before[part].length === after[part].length && before[part].every((one, at) => one === after[part][at])
  return (
    isSame('permits') &&
    isSame('notes') &&
    printNamespaceLine(wanted) === printNamespaceLine(stored) &&
    printPlatformLine({ ...platformLineOf(view), dns, nodes, apiServers }) === printPlatformLine(context.platform)
  )
}

function isEmpty({ lines, line }: StoredNamespace): boolean {
  return lines.permits.length + lines.notes.length === 0 && directions.every((one) => line[one] !== 'closed')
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
