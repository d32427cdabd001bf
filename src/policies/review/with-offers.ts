/** Gives the namespaces that a review closes the rules of baselines and of the DNS proxy. */

import type { Assessor } from '#policies/assessment/assess-cluster'
import type { BaselineOffer } from '#policies/items/rows/baseline-rows'
import type { Choices } from '#policies/review/decide/choose-items'
import { writeOffers } from '#policies/review/decide/write-baselines'
import { ConflictRefusal, orRefusal } from '#policies/source/reject-conflicts'
import type { Closing } from './assume-default-deny'

type PlacedOffers = { readonly offers: readonly BaselineOffer[]; readonly namespaces: readonly string[] }

type OfferSetting = Pick<Choices, 'reasons'> & { readonly assess: Assessor }

export function withOffers(
  closing: Closing,
  { offers, namespaces }: PlacedOffers,
  judged: ReadonlySet<string>,
  setting: OfferSetting,
): Closing {
  if (offers.length === 0 || namespaces.length === 0) return closing
  return { ...closing, workspace: writeOffers(setting.assess(closing.workspace, judged), offers, namespaces, setting) }
}

/** A baseline that would add a conflict in a namespace is left out there, so its calls become items. */
export function withStoredBaselines(
  closing: Closing,
  stored: PlacedOffers,
  judged: ReadonlySet<string>,
  setting: OfferSetting,
): Closing {
  const written = orRefusal(() => withOffers(closing, stored, judged, setting))
  if (!(written instanceof ConflictRefusal)) return written
  const parts = stored.offers.flatMap((offer) =>
    stored.namespaces.map((name) => ({ offers: [offer], namespaces: [name] })),
  )
  return parts.length === 1
    ? closing
    : parts.reduce((own, part) => withStoredBaselines(own, part, judged, setting), closing)
}
