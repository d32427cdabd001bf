/** Applies `--deny` and `--remove` to the id of a stored line that no item has: that of a set, or of a connection without flows. */

import { printDay } from '#flows/instant'
import type { AccessLine } from '#policies/access/access-line'
import { namespacesOfLine } from '#policies/access/access-line'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import type { Assessed } from '#policies/assessment/namespace-view'
import { isHeld } from '#policies/assessment/namespace-view'
import { isDeniedByUser } from '#policies/decisions/decided-needs'
import { printDecision } from '#policies/decisions/decisions-text'
import { setOfLine } from '#policies/decisions/denied-sets'
import { idsOfAccess } from '#policies/decisions/ids'
import { linesWithId } from '#policies/decisions/stored-ends'
import { presentTimeOf } from '#policies/decisions/waits'
import { changeLines, heldNamespacesOf } from './change-lines'
import type { Choices } from './choose-items'
import { reasonsOf } from './choose-items'
import { linesOfDeniedSet, lineWithDenial } from './denial-lines'
import type { Edited } from './edit-workspace'
import { editDecisions, joinPaths } from './edit-workspace'
import { needOfId } from './find-item'
import { followAcceptances } from './follow-acceptances'
import { applyWithdrawals } from './withdraw-rules'

export function idsOfLinesIn(assessment: ClusterAssessment, { deny = [], remove = [] }: Choices): readonly string[] {
  const { decisions, clusterNeeds } = assessment
  const stored = [...deny, ...remove].filter((id) => {
    const lines = linesWithId(decisions, id).filter(({ verb }) => verb !== 'deny')
    // A merge can keep the wait of one side beside the denial of the other.
    const verbs = decisions.byId.get(id)?.verb === 'deny' ? ['allow', 'wait'] : ['allow']
    return lines.length > 0 && lines.every((line) => verbs.includes(line.verb) && isOfConnection(line))
  })
  if (stored.length === 0) return []
  const recorded = new Set([...clusterNeeds.all.values()].flatMap((need) => idsOfAccess(need)))
  const isOfSet = (id: string): boolean => linesWithId(decisions, id).some((line) => setOfLine(line) !== undefined)
  // No item has a connection that a wider denial has closed.
  const isClosed = (id: string): boolean => {
    const need = needOfId(assessment, id)
    return need !== undefined && isDeniedByUser(assessment, need)
  }
  return stored.filter((id) => !recorded.has(id) || isOfSet(id) || isClosed(id))
}

function isOfConnection({ by, title, hasNoRule }: AccessLine): boolean {
  return ['id', 'bulk', 'answer'].includes(by) && title !== undefined && !hasNoRule
}

export function withdrawByLine(
  assessment: ClusterAssessment,
  ids: readonly string[],
  choices: Choices & { readonly assess: Assessor },
): Edited {
  const reasons = reasonsOf(choices)
  const denied = ids.filter((id) => choices.deny?.includes(id))
  const changed = changeLines(assessment, heldNamespacesOf(assessment), (view, lines) => {
    const own = lines.permits.filter(({ facts }) => ids.includes(facts.id))
    if (own.length === 0) return undefined
    const denials = denied.flatMap((id) => denialOfLines(view, id, reasons.get(id)))
    return applyWithdrawals(view, lines, [{ permits: own, denials }])
  })
  const withdrawn = followAcceptances(assessment, changed, choices.assess)
  const decisions = denied.flatMap((id) => {
    const lines = linesWithId(assessment.decisions, id)
    const line = printDecision({ verb: 'deny', id, subject: lines[0]?.title ?? '', reason: reasons.get(id) })
    const ends = [...new Set(lines.flatMap(namespacesOfLine))].filter((name) => isHeld(assessment, name))
    return ends.map((namespace) => ({ namespace, line }))
  })
  const stored = editDecisions(withdrawn.workspace, decisions)
  return { workspace: stored.workspace, paths: joinPaths(withdrawn.paths, stored.paths) }
}

/** A set is denied as its title names it, because its rules can have other ends, such as an entity in place of the public addresses. */
function denialOfLines(view: Assessed, id: string, reason: string | undefined): readonly AccessLine[] {
  const allowed = linesWithId(view.decisions, id).filter(({ verb }) => verb !== 'deny')
  const facts = { reason, date: printDay(presentTimeOf(view)) }
  const [set] = allowed.flatMap((line) => setOfLine(line) ?? [])
  const ofSet = set === undefined ? [] : linesOfDeniedSet(view, { denial: { ...set, id }, need: undefined }, facts)
  return ofSet.length > 0 ? ofSet : lineWithDenial(view, allowed, { ...facts, id })
}
