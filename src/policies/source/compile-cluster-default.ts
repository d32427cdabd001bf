/** Makes the cluster-wide policy follow the line `namespace *` and its exemptions. */

import { badRequest } from '#diagnosis/context/query-error'
import {
  clusterDefaultsInFiles,
  compareClusterDefault,
  wantedClusterDefault,
} from '#policies/check/check-cluster-default'
import { deletedFile, keyOfObject } from '#policies/files/policy-manifest'
import { isEditedByHand } from '#policies/print/print-cluster-default'
import {
  clusterWideDirectoryOf,
  deleteListedFile,
  ownFileOf,
  pathOfPolicy,
  rankAsHomeOf,
} from '#policies/reconcile/cluster-wide-files'
import { editPolicies } from '#policies/reconcile/edit-workspace'
import { folderOf } from '#policies/reconcile/target'
import { clusterFileOf } from '#policies/store/cluster-default'
import { accessFileOf, hasStoredLines, type Workspace } from '#policies/store/workspace'

/** It throws a `QueryError` if that would undo a hand edit of the policy. */
export function compileClusterDefault(workspace: Workspace): Workspace {
  if (compareClusterDefault(workspace) === undefined) return workspace
  const present = clusterDefaultsInFiles(workspace)
  const wanted = wantedClusterDefault(workspace)
  const names = present.map(keyOfObject)
  return editPolicies(workspace, candidateHomes(workspace, names).slice(0, 1), (folder, edits) => {
    const edited = present.find(isEditedByHand)
    if (edited !== undefined)
      throw badRequest(
        `no file was changed, because ${folder.root}${edited.origin.file} was edited by hand\nTo keep a rule, move it into a policy of your own. To leave out a namespace, give it an exempt line. Then delete that file, and compile again.`,
      )
    const old = names.map((name) => ownFileOf(folder, name))
    const directory = folder.parsed.home.clusterDirectory ?? clusterWideDirectoryOf(folder, old[0])
    const path = wanted && (old.find((one) => one.endsWith(wanted.fileName)) ?? directory + wanted.fileName)
    for (const one of old) if (one !== path) deleteListedFile(folder, one, edits)
    if (wanted === undefined || path === undefined) return
    if (!old.includes(path) && (folder.files.get(path) ?? deletedFile) !== deletedFile)
      throw badRequest(`no file was changed, because ${folder.root}${path} has something else; rename that file`)
    edits.set(path, [wanted.text])
  })
}

/** The policy stays where it is. A new one goes to a namespace whose policies are deployed, and preferably not to a team's folder. */
function candidateHomes(workspace: Workspace, present: readonly string[]): readonly string[] {
  const rankOf = (namespace: string): number => {
    if (present.length > 0) {
      const folder = folderOf(workspace, namespace)
      const paths = present.map((name) => pathOfPolicy(folder, name))
      return rankAsHomeOf(folder, paths)
    }
    if (!hasStoredLines(workspace, namespace)) return 2
    return accessFileOf(workspace, namespace)?.path === clusterFileOf(workspace)?.path ? 0 : 1
  }
  const ranks = new Map([...workspace.keys()].map((namespace) => [namespace, rankOf(namespace)]))
  return [...ranks].sort(([, a], [, b]) => a - b).map(([namespace]) => namespace)
}
