/** The one check behind every OK. It judges the lines, the decisions and the policies of a directory, and needs no flows. */

import { distinctValues } from '#base/distinct-values'
import { matchesGlob } from '#base/glob'
import type { Pattern } from '#policies/patterns/pattern'
import { podEndsOf } from '#policies/patterns/pattern'
import { compiledNamespaceOf } from '#policies/reconcile/target-of-files'
import type { Workspace } from '#policies/store/workspace'
import { conflictsOfAcceptances } from './check-acceptances'
import { checkAllowed, doubtsOfAllowed } from './check-allowed'
import { checkBlocked, checkDenials } from './check-denials'
import { checkGuarantees } from './check-guarantees'
import { conflictsOfRules } from './check-rules'
import { conflictsOfEnds } from './compare-ends'
import { conflictsOfWorkloads } from './compare-workloads'
import type { CheckedFiles, ObjectFacts } from './known-ends'
import { rejectBrokenFiles } from './reject-broken-files'
import type { CheckResults, FilesClaim, FilesVerdict, LineNote } from './verdict'

/**
 * `objects` is what the cluster's objects show about these files, if the caller has read any.
 * It throws a `QueryError` for a file that cannot mean what it says.
 */
export function checkFiles(workspace: Workspace, claim: FilesClaim, objects?: ObjectFacts): FilesVerdict {
  const namespaces = namespacesOfClaim(workspace, claim)
  rejectBrokenFiles(workspace, namespaces)
  const files = { workspace, objects }
  const results =
    claim.kind === 'directory'
      ? checkDirectory(files, namespaces, claim.added)
      : checkConnection(files, namespaces, claim)
  const conflicts = distinctValues(results.flatMap((one) => one.conflicts ?? []))
  const doubts = distinctValues(results.flatMap((one) => one.doubts ?? []))
  return {
    status: conflicts.length > 0 ? 'not-ready' : doubts.length > 0 ? 'unknown' : 'ready',
    conflicts,
    doubts,
    notes: distinctValues(results.flatMap((one) => one.notes ?? [])),
  }
}

function namespacesOfClaim(workspace: Workspace, claim: FilesClaim): readonly string[] {
  const all = [...workspace.keys()]
  if (claim.kind === 'directory') return claim.namespaces ?? all
  return all.filter((name) => podEndsOf(claim.pattern).some(({ namespace }) => matchesGlob(namespace, name)))
}

function checkDirectory(
  files: CheckedFiles,
  namespaces: readonly string[],
  added: readonly Pattern[] = [],
): readonly Partial<CheckResults>[] {
  const { workspace } = files
  const permits = namespaces.flatMap((name) => compiledNamespaceOf(workspace, name)?.lines.permits ?? [])
  return [
    { conflicts: conflictsOfRules(workspace, namespaces) },
    checkGuarantees(files, namespaces),
    { conflicts: conflictsOfWorkloads(workspace, namespaces) },
    { conflicts: conflictsOfEnds(workspace, permits) },
    checkDenials(files, namespaces),
    { conflicts: conflictsOfAcceptances(workspace, namespaces) },
    { doubts: added.flatMap((pattern) => doubtsOfAllowed(files, pattern)) },
  ]
}

/** An old fault at an end of the connection is named, and does not affect the status. */
function checkConnection(
  files: CheckedFiles,
  ends: readonly string[],
  { kind, pattern }: Exclude<FilesClaim, { readonly kind: 'directory' }>,
): readonly Partial<CheckResults>[] {
  const notes = conflictsOfRules(files.workspace, ends).map(
    ({ namespace }): LineNote => ({ kind: 'other-lines', namespace }),
  )
  return [kind === 'allowed' ? checkAllowed(files, pattern) : checkBlocked(files, pattern), { notes }]
}
