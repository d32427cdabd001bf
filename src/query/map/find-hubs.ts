/** Finds shared services, such as DNS, metrics and tracing, whose edges would cover the rest of a map. */
import { groupBy } from '#base/group-by'
import { hasFailure, type MapEdge, type MapNode, type NetworkMap } from './network-map'

/** A hub with the side `from` is the client of its connections. */
export type Hub = Pick<MapNode, 'id' | 'name'> & { readonly sides: readonly Side[] }

const minNamespaces = 8
const maxHubs = 8
/** A graph with at most this many links is readable without turning hubs into badges. */
const maxPlainLinks = 30

/**
 * Finds hubs: workloads that call, or are called from, more than half of the namespaces. `hubOf` is -1 for an edge that
 * stays drawn.
 */
export function findHubs(
  { nodes, edges }: NetworkMap,
  isExempt: (node: MapNode) => boolean,
): { readonly hubs: readonly Hub[]; readonly hubOf: (edge: MapEdge) => number } {
  const namespaces = new Map(nodes.map(({ id, namespace }) => [id, namespace]))
  const min = Math.max(minNamespaces, new Set(namespaces.values()).size / 2)
  const reachesMost = (side: Side, other: Side): ReadonlySet<string> => {
    const busy = [...groupBy(edges, (edge) => edge[side]).values()].filter((own) => own.length > min)
    const reachOf = (own: readonly MapEdge[]): number =>
      new Set(own.flatMap((edge) => namespaces.get(edge[other]) || [])).size
    return new Set(busy.filter((own) => reachOf(own) > min).map(([edge]) => edge[side]))
  }
  const found = { from: reachesMost('from', 'to'), to: reachesMost('to', 'from') }
  const isHub = (side: Side, id: string): boolean => found[side].has(id)
  const hubs = nodes
    .filter((node) => node.namespace !== null && !isExempt(node) && (isHub('from', node.id) || isHub('to', node.id)))
    .sort((a, b) => a.id.localeCompare(b.id))
    .slice(0, maxHubs)
    .map(({ id, name }) => ({ id, name, sides: (['from', 'to'] as const).filter((side) => isHub(side, id)) }))
  const hubOf = (edge: MapEdge): number =>
    hubs.length === 0 || hasFailure(edge)
      ? -1
      : hubs.findIndex(({ id }) => (id === edge.from && isHub('from', id)) || (id === edge.to && isHub('to', id)))
  return { hubs, hubOf }
}

type Ends = { readonly from: string; readonly to: string }

type BusyCard = { readonly id: string; readonly name: string; readonly kind: string; readonly namespace: string | null }
type Side = keyof Ends

/**
 * Finds the cards whose links would cover the rest: in a dense graph, a group that is linked to more than half of the cards
 * and a workload that a third of them call, and in any graph, a client from elsewhere that calls nearly all of a namespace.
 */
export function findBusyCards({
  cards,
  links,
}: {
  readonly cards: readonly BusyCard[]
  readonly links: readonly Ends[]
}): readonly (BusyCard & { readonly sides: readonly Side[] })[] {
  const lines = links.filter(({ from, to }) => from !== to)
  const isDense = lines.length > maxPlainLinks
  const byEnd = { from: groupBy(lines, ({ from }) => from), to: groupBy(lines, ({ to }) => to) }
  const namespaces = groupBy(cards, ({ namespace }) => namespace ?? undefined)
  const sidesOf = ({ id, kind, namespace }: BusyCard): readonly Side[] => {
    const [callers, callees] = [byEnd.to.get(id) ?? [], byEnd.from.get(id) ?? []]
    if (kind === 'group') {
      const peers = new Set([...callers.map(({ from }) => from), ...callees.map(({ to }) => to)])
      return isDense && peers.size > Math.max(minNamespaces, cards.length / 2) ? ['from', 'to'] : []
    }
    if (isDense && kind === 'workload' && callers.length > Math.max(minNamespaces, cards.length / 3)) return ['to']
    const called = new Set(callees.map(({ to }) => to))
    const scrapes = ([name, own]: readonly [string | undefined, readonly BusyCard[]]): boolean =>
      name !== undefined &&
      name !== namespace &&
      own.filter((one) => called.has(one.id)).length >= Math.max(6, 0.8 * own.length)
    return kind === 'workload' && callees.length < lines.length && [...namespaces].some(scrapes) ? ['from'] : []
  }
  return cards
    .map((card) => ({ ...card, sides: sidesOf(card) }))
    .filter(({ sides }) => sides.length > 0)
    .slice(0, maxHubs)
}
