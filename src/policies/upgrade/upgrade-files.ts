/** Converts the files of earlier releases in memory. That needs the cluster's workloads, and changes no rule. */

import type { Finding } from '#base/finding'
import { refOf } from '#objects/model/meta'
import { isOfPortolan } from '#policies/access/access-of'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import type { Assessed } from '#policies/assessment/namespace-view'
import { viewOf } from '#policies/assessment/namespace-view'
import { withOwnDenials } from '#policies/plans/listed-denials'
import { storeAccess } from '#policies/plans/store-access'
import { withAnswers } from '#policies/plans/stored-lines'
import type { Edited } from '#policies/reconcile/edit-workspace'
import { editedSince } from '#policies/reconcile/edited-since'
import { isUnlocked } from '#policies/reconcile/own-policies'
import { policiesOfFolder } from '#policies/reconcile/target'
import { isReviewFile } from '#policies/store/decisions'
import type { AdoptedLines, Workspace } from '#policies/store/workspace'
import { accessFileOf, isConverted, markedAccessIn, storeOf, withStoredFiles } from '#policies/store/workspace'
import { lostWaitNotes, withLostWaitsAllowed } from './lost-waits'
import { olderLinesOf } from './older-lines'

export type Upgrade = {
  readonly workspace: Workspace
  /** By namespace: what its files contradicted. */
  readonly notes: ReadonlyMap<string, readonly Finding[]>
  /** Takes the edits of `workspace`, and returns those of the given files. A file that no edit concerns keeps its format. */
  readonly editsOfGiven: (edited: Edited) => Edited
}

/** Returns undefined if no namespace has an earlier format. */
export function upgradeFiles(given: ClusterAssessment): Upgrade | undefined {
  const older = [...given.workspace.keys()].filter((name) => hasOlderFormat(given, name))
  if (older.length === 0) return undefined
  const workspace = upgradeNamespaces(given, older)
  return {
    workspace,
    notes: new Map(older.map((name) => [name, lostWaitNotes(viewOf(given, name))])),
    editsOfGiven: (edited) => editedSince(given.workspace, withUneditedRestored(given.workspace, workspace, edited)),
  }
}

/** Releases up to 0.10.0 wrote no access file, and also put their rules into handwritten policies. */
function hasOlderFormat(assessment: ClusterAssessment, namespace: string): boolean {
  const { workspace, decisions } = assessment
  if (workspace.get(namespace)?.isApplied || isConverted(workspace, namespace)) return false
  if (decisions.access.namespaces.includes(namespace)) return true
  const view = viewOf(assessment, namespace)
  const own = policiesOfFolder(view).flatMap(({ meta }) => (isOfPortolan(meta) ? refOf(meta) : []))
  const marked = markedAccessIn(workspace, namespace).map(({ access }) => access.policy)
  // An overlay can deploy the policies of a base, which has their lines.
  return [...own, ...marked].some((policy) => isUnlocked(view, policy))
}

/** Returns the files with these namespaces in the present format. */
export function upgradeNamespaces(assessment: ClusterAssessment, namespaces: readonly string[]): Workspace {
  const { workspace } = assessment
  const views = namespaces.flatMap((name) => (isConverted(workspace, name) ? [] : viewOf(assessment, name)))
  return views.length === 0 ? workspace : storeAccess(workspace, assessment, views, workspace, upgradedLinesOf)
}

/** Returns the lines that a namespace gets. */
export function upgradedLinesOf(view: Assessed): AdoptedLines {
  const older = olderLinesOf(view)
  return { ...withOwnDenials(view, withLostWaitsAllowed(view, withAnswers(view, older))), disabled: older.disabled }
}

/** A changed policy may no longer follow the lines of the earlier format, so it takes the converted ones with it. */
function withUneditedRestored(given: Workspace, upgraded: Workspace, { workspace, paths }: Edited): Workspace {
  const besidePolicies = [...paths].flatMap(([name, own]) =>
    [...own].every(isReviewFile) ? [] : (accessFileOf(workspace, name)?.path ?? []),
  )
  const unedited = [...storeOf(given)].flatMap(([path, { file }]) => {
    const [before, after] = [upgraded, workspace].map((one) => storeOf(one).get(path)?.file)
    return before?.text === after?.text && before?.access === after?.access && !besidePolicies.includes(path)
      ? file
      : []
  })
  return withStoredFiles(workspace, unedited)
}
