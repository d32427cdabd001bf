/** Tests that the other end of each line admits its connection too. */

import { groupBy } from '#base/group-by'
import { knownDecisions } from '#policies/reconcile/settle-lines'
import { compiledNamespaceOf } from '#policies/reconcile/target-of-files'
import { unfinishedNamespacesOf } from '#policies/store/namespace-fields'
import type { Permit } from '#policies/store/permits'
import { conflictsOfEnds } from './compare-ends'
import type { CheckedFiles } from './known-ends'
import { patternOfConnection } from './known-ends'
import type { CheckResults, ConnectionConflict } from './verdict'

export function checkOtherEnds(files: CheckedFiles, permits: readonly Permit[]): readonly Partial<CheckResults>[] {
  // The review of an unfinished namespace still asks about the connections that it denies.
  const unfinished = unfinishedNamespacesOf(files.workspace)
  return [...groupBy(permits, ({ facts }) => facts).values()].flatMap((same) =>
    conflictsOfEnds(files.workspace, same).flatMap((conflict) =>
      conflict.kind === 'end-denies' && !unfinished.includes(conflict.namespace)
        ? settleEnd(files, same[0], conflict)
        : [],
    ),
  )
}

/** A policy that only the cluster has, such as that of a chart, can admit what the files deny. */
function settleEnd(
  { workspace, objects }: CheckedFiles,
  { facts }: Permit,
  conflict: Extract<ConnectionConflict, { readonly kind: 'end-denies' }>,
): Partial<CheckResults> {
  const pattern = patternOfConnection(conflict.connection)
  const isKnown = pattern !== undefined && objects?.isRunning() === true && objects.knowsEnds(pattern)
  if (isKnown && objects.cutsOf(pattern).length === 0) return {}
  if (facts.by === 'adopted') return { notes: [{ kind: 'half', conflict }] }
  // A review has seen such a policy if a rule is accepted, and the line is stored at that end without its rule.
  const { permits = [], notes = [] } = compiledNamespaceOf(workspace, conflict.namespace)?.lines ?? {}
  const isSeen =
    facts.by !== 'pattern' &&
    knownDecisions(workspace).all.some(({ verb, digest }) => verb === 'accept' && digest !== undefined) &&
    [...permits.map((permit) => permit.facts), ...notes].some(({ id, verb }) => id === facts.id && verb !== 'deny') &&
    !notes.some(({ id, verb }) => id === facts.id && verb === 'deny')
  return isSeen && !isKnown ? { doubts: [{ kind: 'possible', conflict }] } : { conflicts: [conflict] }
}
