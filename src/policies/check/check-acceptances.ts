/** A line with `by=accepted` only describes a handwritten rule, so deleting that line closes nothing. */

import { printRef } from '#base/finding'
import { allowedBy } from '#policies/access/access-line'
import { accessOf } from '#policies/access/access-of'
import { beyond } from '#policies/access/beyond'
import { knownDecisions } from '#policies/reconcile/settle-lines'
import { titleOfDecision } from '#policies/store/decisions'
import { wordsOfAccess, workloadsOfStore } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { hasStoredLines, policiesInFiles, storeOf } from '#policies/store/workspace'
import { placeOfRule } from './find-leaks'
import type { AcceptanceWithoutLine } from './verdict'

/** Returns the handwritten rules that an `accept` line keeps, and that no line of the access file has. */
export function conflictsOfAcceptances(
  workspace: Workspace,
  namespaces: readonly string[],
): readonly AcceptanceWithoutLine[] {
  const { all, access } = knownDecisions(workspace)
  const listed = new Set(access.lines.map(({ id }) => id))
  // An acceptance without a date is older than the lines of accepted rules.
  const orphans = all.filter(
    ({ verb, id, digest, date }) => verb === 'accept' && digest !== undefined && date !== undefined && !listed.has(id),
  )
  if (orphans.length === 0) return []
  const table = workloadsOfStore(storeOf(workspace))
  const handwritten = namespaces
    .filter((name) => hasStoredLines(workspace, name))
    .flatMap((name) => accessOf(policiesInFiles(workspace, name)))
    .filter(({ isHandwritten }) => isHandwritten)
  return beyond(handwritten, allowedBy(access.lines)).flatMap((rule) => {
    const connection = wordsOfAccess(table, rule)
    const accepted = orphans.find((one) => titleOfDecision(one) === connection.join(' → '))
    if (accepted === undefined) return []
    const [policy, place] = [printRef(rule.policy), placeOfRule(workspace, rule)]
    return { kind: 'rule-stays', connection, policy, place, acceptance: accepted.place }
  })
}
