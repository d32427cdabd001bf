/** Finds the rules and peers that were written for an allowed pattern. */

import { allowedBy } from '#policies/access/access-line'
import { beyond } from '#policies/access/beyond'
import type { Assessed } from '#policies/assessment/namespace-view'
import { markedAccessIn } from '#policies/assessment/workspace'
import { accessOfOwnPolicies, rulesWrittenFor } from '#policies/assessment/written-rules'
import type { StatedPattern } from '#policies/decisions/stated-patterns'
import { linesWithId } from '#policies/decisions/stored-ends'
import type { RulePart } from '#policies/items/item'
import { partsOfAccess } from '#policies/items/part-access'

export type PatternView = Pick<Assessed, 'decisions' | 'namespace' | 'policies' | 'workspace'>

export function partsOfPattern(view: PatternView, { id, replaces = [] }: StatedPattern): readonly RulePart[] {
  const { workspace, namespace, decisions } = view
  const own = new Set(accessOfOwnPolicies(workspace, namespace))
  const ofOthers = decisions.access.lines.filter((line) => line.id !== id && !replaces.includes(line.id))
  const ofPattern = rulesWrittenFor(workspace, namespace, allowedBy(linesWithId(decisions, id)))
  const stored = beyond(ofPattern, allowedBy(ofOthers)).filter((access) => own.has(access))
  // Only a comment tells the pattern's rule from an equal one in a handwritten policy.
  const marked = markedAccessIn(workspace, namespace, [id]).flatMap((one) => (one.id === id ? one.access : []))
  return partsOfAccess(view, [...stored, ...marked])
}
