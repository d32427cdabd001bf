/** An item of a change that only an acceptance settles. */

import type { Assessed } from '#policies/assessment/namespace-view'
import { acceptance } from '#policies/items/choices'
import type { AnySituation, Item, ListedItem } from '#policies/items/item'
import { digestOf, itemId } from '#policies/store/item-id'

type RiskItemFields<Situation extends AnySituation> = Pick<Item<Situation>, 'kind' | 'title' | 'situation'> &
  Partial<Pick<Item, 'parts'>> & {
    /** Gives the id. */
    readonly meaning: string
    /** An acceptance covers only this. */
    readonly extent?: readonly string[]
    /** Set if each namespace that has the risk gives it the same id. */
    readonly isCommon?: boolean
  }

const sections = { denied: 'question', open: 'open', unseen: 'unseen', unused: 'unused', fragile: 'fragile' } as const

/** Returns the item for a risk, unless the user has accepted it. */
export function riskItem<Situation extends AnySituation>(
  { namespace, decisions }: Pick<Assessed, 'namespace' | 'decisions'>,
  { kind, title, situation, meaning, extent, isCommon, parts = [] }: RiskItemFields<Situation>,
): readonly ListedItem<Situation>[] {
  const id = itemId(kind, isCommon ? '' : namespace, meaning)
  const digest = extent && digestOf(extent)
  if (decisions.acceptances.get(id)?.some((accepted) => accepted.digest === digest)) return []
  return [
    {
      id,
      namespace,
      kind,
      section: sections[kind],
      title,
      situation,
      facts: [],
      choices: [acceptance],
      connections: [],
      parts,
      accepts: [{ namespace, id, subject: title, digest }],
    },
  ]
}
