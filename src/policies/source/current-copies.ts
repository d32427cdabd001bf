/** Keeps the copy of the decisions, in the annotation of each default deny, equal to the files. */

import { printRef } from '#base/finding'
import { type Meta, refOf } from '#objects/model/meta'
import { carrierOf, hasSameLines, rejectOverfullCopy, wantedCopyOf } from '#policies/print/copy-decisions'
import { writeCopy } from '#policies/print/write-copy'
import { editPolicies } from '#policies/reconcile/edit-workspace'
import { knownDecisions } from '#policies/reconcile/settle-lines'
import { writtenCopyOf } from '#policies/store/copy-parts'
import type { Workspace } from '#policies/store/workspace'
import { parseInput } from '#policies/store/workspace'
import type { LineWarning } from './lines-report'

export function withCurrentCopies(workspace: Workspace, namespaces: readonly string[]): Workspace {
  const outdated = outdatedCopiesOf(workspace, namespaces)
  if (outdated.size === 0) return workspace
  return editPolicies(workspace, outdated.keys(), (folder, edits) => {
    const copy = outdated.get(folder.namespace)
    if (copy !== undefined) writeCopy(folder, edits, copy.carrier, copy.text)
  })
}

/** Returns a warning for each default deny that a write has left with other decisions, as it does with one that clusters share. */
export function warningsOfCopies(workspace: Workspace, namespaces: readonly string[]): readonly LineWarning[] {
  const withShared = namespaces.filter((name) => {
    const input = workspace.get(name)
    const parsed = input && parseInput(name, input)
    const carrier = parsed && carrierOf(parsed, name)
    return carrier !== undefined && parsed?.shared.has(printRef(refOf(carrier))) === true
  })
  return [...outdatedCopiesOf(workspace, withShared).keys()].map((namespace) => ({ kind: 'copy-shared', namespace }))
}

/** Returns the namespaces whose default deny has another copy of the decisions than their files. */
function outdatedCopiesOf(
  workspace: Workspace,
  namespaces: readonly string[],
): ReadonlyMap<string, { readonly carrier: Meta; readonly text: string }> {
  const copying = { workspace, decisions: knownDecisions(workspace) }
  return new Map(
    namespaces.flatMap((namespace) => {
      const input = workspace.get(namespace)
      const carrier = input && carrierOf(parseInput(namespace, input), namespace)
      if (input === undefined || carrier === undefined) return []
      const written = writtenCopyOf(carrier)
      const copy = wantedCopyOf(copying, namespace, input, written)
      rejectOverfullCopy(namespace, copy)
      const { text } = copy
      return hasSameLines(written, text) ? [] : [[namespace, { carrier, text }] as const]
    }),
  )
}
