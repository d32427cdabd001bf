/** The flow filter that selects the traffic of a card. */
import { maxAddressesPerNode } from '#query/map/network-map'
import type { Card } from '#query/map/visible-graph'

export type CardIdentity = Pick<Card, 'id' | 'kind' | 'namespace' | 'name' | 'addresses' | 'role'>

export function flowFilterOfCard(card: CardIdentity, side: '' | 'from.' | 'to.'): Record<string, string | string[]> {
  if (card.role === 'entry') return {}
  if (card.kind === 'namespace') return { [`${side}namespace`]: card.name }
  if (card.kind === 'workload') return { [`${side}workload`]: card.id }
  if (card.kind === 'pod') return { [`${side}pod`]: `${card.namespace}/${card.name}` }
  if (card.addresses.length === 0 || card.addresses.length === maxAddressesPerNode)
    return card.namespace === null ? { peer: 'none' } : { [`${side}namespace`]: card.namespace }
  return { [`${side}ip`]: card.addresses, ...(card.kind === 'unattributed' && { peer: 'none' }) }
}
