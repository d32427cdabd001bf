/** Finds the decisions by which a user has accepted that a rule admits a denied connection. */

import type { Decisions, StoredDecision } from './decisions'
import { titleOfDecision } from './decisions'
import { itemId } from './item-id'

export function idOfAdmission(denial: { readonly id: string }): string {
  return itemId('open', '', `admitted ${denial.id}`)
}

/**
 * The acceptance of a permissive or an unused rule can have the same title, and says nothing about a denial.
 * It has a digest, and another id. The acceptance of a single connection has no digest, and the id of its flows.
 */
export function acceptancesOfDenial({ all, denials }: Decisions, title: string): readonly StoredDecision[] {
  const titled = all.filter((one) => one.verb === 'accept' && titleOfDecision(one) === title)
  if (titled.length === 0) return []
  const ids = denials.filter((subject) => titleOfDecision({ subject }) === title).map(idOfAdmission)
  return titled.filter(({ id, digest }) => digest === undefined || ids.includes(id))
}
