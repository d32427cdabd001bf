/** The second line of a card. */
import type { Card, Graph } from '#query/map/visible-graph'
import { isFailing, linkLabel, linkStyleOf } from './link-label'

export type Caption = { readonly text: string; readonly style: string }

/** Returns a card's second line. Without namespace frames, it includes the namespace to distinguish workloads with the same name. */
export function captionOf(card: Card, { cards, links }: Graph, hasFrames: boolean): Caption {
  const inner = links.find((link) => link.from === card.id && link.to === card.id && isFailing(link))
  if (inner !== undefined) return { text: linkLabel(inner), style: linkStyleOf(inner) }
  const needsNamespace =
    !hasFrames &&
    card.role !== 'entry' &&
    card.role !== 'absent' &&
    cards.some(({ namespace, role }) => namespace !== null && role !== 'absent' && namespace !== card.namespace)
  return { text: needsNamespace ? (card.namespace ?? card.detail) : card.detail, style: '' }
}
