/** The comment above a written rule: its connection, the evidence, its id, and the note of the decision. */

import { pluralize } from '#base/text'
import { printDay } from '#flows/instant'
import type { AccessLine } from '#policies/access/access-line'
import { bulkNote } from '#policies/files/older-rules'
import { countUse } from '#policies/needs/count-use'
import type { Need } from '#policies/needs/need'

const maxDeclarations = 3

/** Returns the phrases for a rule's comment. The first element is about the record, and the others name the declarations. */
export function describeUse(needs: readonly Need[]): readonly string[] {
  const use = countUse(needs)
  const days = use && [...new Set([printDay(use.firstSeen), printDay(use.lastSeen)])]
  const recorded =
    use && `${pluralize(use.count, 'connection')} ${days?.length === 1 ? 'on' : 'from'} ${days?.join(' to ')}`
  const reasons = [...new Set(needs.flatMap(({ reasons: own }) => [...own]))]
  if (reasons.length > maxDeclarations) reasons.splice(2, reasons.length, `${reasons.length - 2} more declarations`)
  return [recorded ?? 'not recorded', ...reasons]
}

/** Returns what follows the id in the comment of a rule. It is empty for a single decision without a reason. */
export function noteOfDecision({ by, reason }: Pick<AccessLine, 'by' | 'reason'>): string {
  return [by === 'bulk' && bulkNote, reason !== undefined && `reason: ${reason}`].filter(Boolean).join(' ')
}
