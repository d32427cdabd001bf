/** Finds the decisions by which a user has accepted that a rule admits a denied connection. */

import type { Decisions, StoredDecision } from './decisions'
import { titleOfDecision } from './decisions'
import { itemId } from './item-id'

export function idOfAdmission(denial: { readonly id: string }): string {
  return itemId('open', '', `admitted ${denial.id}`)
}

/** `homes` are the namespaces of its ends. `keys` are those from which the ids of its connections can be made. */
export type DeniedKeys = {
  readonly homes: readonly string[]
  readonly keys: readonly string[]
  readonly isSet: boolean
}

/**
 * Other acceptances can have the title of a denial, and say nothing about it.
 * That of a permissive or an unused rule has a digest, and that of a risk of allowing the connection has another id.
 */
export function acceptancesOfDenial(
  { all, denials }: Decisions,
  denial: { readonly id: string; readonly title: string },
  findKeys: () => DeniedKeys,
): readonly StoredDecision[] {
  const titled = all.filter((one) => one.verb === 'accept' && titleOfDecision(one) === denial.title)
  if (titled.length === 0) return []
  const ofSets = denials.filter((subject) => titleOfDecision({ subject }) === denial.title).map(idOfAdmission)
  const ofConnection = idsOfAdmittedConnection(denial.id, findKeys())
  return titled.filter(
    ({ id, digest }) => ofSets.includes(id) || (digest === undefined && (ofConnection?.includes(id) ?? true)),
  )
}

/** Returns undefined for one connection whose line stores its own id, which only the flows explain. */
function idsOfAdmittedConnection(denialId: string, { homes, keys, isSet }: DeniedKeys): readonly string[] | undefined {
  // Releases up to 0.12.0 accepted a set under the id of its recorded connection.
  if (isSet) return keys.flatMap((key) => homes.map((home) => itemId('open', home, key)))
  const key = keys.find((own) => homes.some((home) => itemId('denied', home, own) === denialId))
  return key === undefined ? undefined : homes.map((home) => itemId('open', home, key))
}
