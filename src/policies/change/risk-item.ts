/** An item of a change that only an acceptance settles. */

import type { Assessed } from '#policies/assessment/namespace-view'
import { digestOf, itemId } from '#policies/decisions/ids'
import type { Item } from '#policies/items/item'

/** `meaning` gives the id. An acceptance covers only this `extent`. With `isCommon`, each namespace that has the risk gives it the same id. */
type Risk = Pick<Item, 'kind' | 'title' | 'evidence'> &
  Partial<Pick<Item, 'parts'>> & {
    readonly meaning: string
    readonly extent?: readonly string[]
    readonly isCommon?: boolean
  }

/** Returns nothing for an accepted risk. */
export function riskItem(
  { namespace, decisions }: Assessed,
  { meaning, extent, isCommon, parts = [], ...risk }: Risk,
): readonly Item[] {
  const id = itemId(risk.kind, isCommon ? '' : namespace, meaning)
  const digest = extent && digestOf(extent)
  if (decisions.acceptances.get(id)?.some((acceptance) => acceptance.digest === digest)) return []
  return [
    {
      ...risk,
      id,
      parts,
      connections: [],
      verbs: ['allow'],
      accepts: [{ namespace, id, subject: risk.title, digest }],
    },
  ]
}
