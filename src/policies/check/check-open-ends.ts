/** A denial or a guarantee needs a policy at one of its ends. Without any, no rule admits it, and it is open all the same. */

import { namespaceOfEnd } from '#policies/access/access'
import type { Pattern } from '#policies/patterns/pattern'
import { ownFilesOf, parseAccessOf, parseDecisionsOf } from '#policies/store/decision-store'
import { patternsOfRow } from '#policies/store/lines/row'
import type { Workspace } from '#policies/store/workspace'
import { policiesInFiles, storeOf } from '#policies/store/workspace'
import { accessOfPattern } from './check-denials'
import { findLeaks } from './find-leaks'
import type { CheckedFiles } from './known-ends'
import type { LineDoubt } from './verdict'
import { typedConnectionOf } from './verdict'

/**
 * Tests the directory's own files. Another directory can have the policies of such an end, or it is closed later.
 * So this is a doubt, which stops no deployment. Only a running cluster can refute it.
 */
export function doubtsOfOpenEnds({ workspace, objects }: CheckedFiles): readonly LineDoubt[] {
  return forbiddenPatternsOf(workspace)
    .filter((pattern) => hasNoPolicies(workspace, pattern))
    .filter(
      (pattern) =>
        !(objects?.isRunning() && objects.knowsEnds(pattern)) ||
        objects.reach({ pattern, exceptions: [] }).kind !== 'none',
    )
    .map((pattern) => ({ kind: 'possible', conflict: { kind: 'ends-open', connection: typedConnectionOf(pattern) } }))
}

function forbiddenPatternsOf(workspace: Workspace): readonly Pattern[] {
  const files = ownFilesOf(storeOf(workspace))
  const denials = files.flatMap((file) => parseAccessOf(file).rows).filter(({ row }) => row.verb === 'deny')
  const guarantees = files.flatMap((file) => parseDecisionsOf(file).patterns).filter(({ verb }) => verb === 'deny')
  return [...denials.flatMap(({ row }) => patternsOfRow(row)), ...guarantees.map(({ pattern }) => pattern)]
}

/** True if a named end has no policies in this directory, and no policy isolates the other end. */
function hasNoPolicies(workspace: Workspace, pattern: Pattern): boolean {
  const isUnread = (namespace: string | undefined): boolean =>
    namespace !== undefined && (!workspace.has(namespace) || policiesInFiles(workspace, namespace).length === 0)
  return accessOfPattern(workspace, pattern)
    .filter(({ client, server }) => [client, server].map(namespaceOfEnd).some(isUnread))
    .some((access) => findLeaks(workspace, access, () => false).some(({ rules }) => rules.length === 0))
}
