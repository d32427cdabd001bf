/** `transfer-large`: a known connection behind a rule for the internet carried far more on one day than ever before. */

import { printDay } from '#flows/instant'
import type { Assessed } from '#policies/assessment/namespace-view'
import { idOfNeed } from '#policies/decisions/ids'
import { findLargeTransfers, type LargeTransfer } from '#policies/needs/large-transfers'
import { isOutsideCallOf, type Need, needTitle } from '#policies/needs/need'
import { dayMicros } from '#policies/record/traffic'
import { acceptance } from '../choices'
import { evidenceFacts } from '../facts'
import type { Item } from '../item'
import { admittingParts } from '../new-traffic'
import { wideRulesAdmitting } from '../wide-rules'

/** `day` is a UTC date. */
export type TransferLarge = Omit<LargeTransfer, 'day'> & { readonly kind: 'transfer-large'; readonly day: string }

/** The connections of `listed` get no second item. */
export function largeTransferItems(view: Assessed, listed: readonly Item[]): readonly Item<TransferLarge>[] {
  const { namespace, since } = view
  const listedNeeds = new Set(listed.flatMap(({ connections }) => connections))
  return view.needs.flatMap((need) => {
    if (!isOutsideCallOf(namespace, need) || need.inheritedFrom !== undefined || listedNeeds.has(need)) return []
    const recent = findLargeTransfers(need).filter(({ day }) => (day + 1) * dayMicros > since)
    if (recent.length === 0 || view.verdictOf(need).kind !== 'allowed') return []
    if (!wideRulesAdmitting(view, need).some(({ breadth }) => breadth === 'crowd')) return []
    return recent.map((transfer) => transferItem(view, need, transfer))
  })
}

/** The id includes the day, so that an acceptance does not hide a later transfer. */
function transferItem(view: Assessed, need: Need, transfer: LargeTransfer): Item<TransferLarge> {
  const { namespace } = view
  const day = printDay(transfer.day * dayMicros)
  const id = idOfNeed(need, 'fragile', ` transfer-large ${day}`)
  const title = needTitle(need)
  return {
    id,
    kind: 'open',
    section: 'wide',
    title,
    situation: { kind: 'transfer-large', ...transfer, day },
    facts: evidenceFacts([need]),
    choices: [acceptance],
    newTraffic: { parts: admittingParts(view, need), bytes: transfer.bytes },
    connections: [need],
    parts: [],
    accepts: [{ namespace, id, subject: `the large transfer of ${title} on ${day}` }],
  }
}
