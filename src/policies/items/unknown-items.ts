/** The items of the needs that cannot be evaluated. */

import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import type { Assessed } from '#policies/assessment/namespace-view'
import { idOfNeed, itemId } from '#policies/decisions/ids'
import { type Need, needTitle, portTitle } from '#policies/needs/need'
import type { Grouped } from './group-needs'
import type { Item } from './item'
import { canBeAllowed, needsWith } from './listing'
import { describeUse } from './usual'

/** One item for each reason why needs cannot be evaluated. */
export function unknownItems(assessed: Assessed): readonly Item[] {
  const byReason = groupBy(needsWith(assessed, 'unknown'), (need) => assessed.verdictOf(need).why ?? '')
  return [...byReason].map(([why, needs]) => unknownItem(assessed, needs, why))
}

export function unknownItem(assessed: Assessed, needs: Grouped['needs'], why: string): Item {
  const [first, second] = needs
  const servers = [...new Set(needs.map((need) => need.target.title + portTitle(need)))]
  const canAllow = needs.every((need) => canBeAllowed(assessed, need))
  return {
    id: second === undefined ? unknownId(assessed, first) : itemId('unseen', assessed.namespace, why),
    kind: 'unseen',
    title:
      needs.length > 3 && servers.length < needs.length
        ? `${needs.length} connections to ${joinWithLimit(servers, 5)}`
        : joinWithLimit(needs.map(needTitle), 3),
    evidence: [
      why,
      ...describeUse(needs),
      canAllow ? '--allow adds a rule that is certain to match' : '--allow accepts that the files may cut it off',
    ],
    connections: needs,
    parts: [],
    ...(canAllow && { adds: 'current' }),
    isDecidedByNeed: true,
  }
}

export function unknownId({ verdictOf }: Assessed, need: Need): string {
  return idOfNeed(need, 'unseen', verdictOf(need).change)
}
