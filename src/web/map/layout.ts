/** Places cards: layered from callers to callees when the graph is small, in a grid when it is dense. */
import type { Card, Graph } from '#query/map/visible-graph'
import { type Box, cardSize, margin, type Placement, type Point } from './geometry'
import { layeredLayout } from './layered-layout'

/** `groups` has the frame of each expanded namespace. */
export type Layout = Placement & { readonly groups: ReadonlyMap<string, Box>; readonly isGrid: boolean }

const cell = { width: cardSize.width + 36, height: cardSize.height + 36 }
/** With more cards or links, a layered layout is slow and no longer readable. */
const maxLayered = 80

export function layOut(graph: Graph): Layout {
  const layered = Math.max(graph.cards.length, graph.links.length) > maxLayered ? undefined : layeredLayout(graph)
  return layered === undefined
    ? grid(graph.cards)
    : { ...layered, groups: groupsOf(graph.cards, layered.cards), isGrid: false }
}

/** Adds cards from a live update below the map, so that nothing the user is looking at moves. */
export function extendLayout(layout: Layout, graph: Graph): Layout {
  const added = graph.cards.filter(({ id }) => !layout.cards.has(id))
  if (added.length === 0) return layout
  const columns = Math.max(1, Math.floor(layout.width / cell.width))
  const cards = new Map([...layout.cards, ...rows(added, columns, { x: margin, y: layout.height })])
  return { ...layout, cards, height: layout.height + Math.ceil(added.length / columns) * cell.height }
}

/** Expanded namespaces come first and share shelves. The other cards follow in rows. */
function grid(cards: readonly Card[]): Layout {
  const columns = Math.max(4, Math.ceil(Math.sqrt(cards.length * 0.85)))
  const boxes = new Map<string, Box>()
  let [column, top, bottom] = [0, 2 * margin, 2 * margin]
  for (const namespace of [...namespacesOf(cards), null]) {
    const members = cards.filter((card) => card.namespace === namespace)
    const span = Math.min(columns, members.length)
    if (span === 0) continue
    if (column + span > columns) [column, top] = [0, bottom + margin]
    for (const [id, box] of rows(members, span, { x: margin + column * cell.width, y: top })) boxes.set(id, box)
    bottom = Math.max(bottom, top + Math.ceil(members.length / span) * cell.height)
    column += span
  }
  return {
    width: columns * cell.width + margin,
    height: bottom,
    cards: boxes,
    groups: groupsOf(cards, boxes),
    classConnections: new Map(),
    isGrid: true,
  }
}

function rows(cards: readonly Card[], columns: number, { x, y }: Point): readonly [string, Box][] {
  return cards.map(({ id }, index) => [
    id,
    { x: x + (index % columns) * cell.width, y: y + Math.floor(index / columns) * cell.height, ...cardSize },
  ])
}

function namespacesOf(cards: readonly Card[]): readonly string[] {
  return [...new Set(cards.flatMap(({ namespace }) => namespace ?? []))]
}

function groupsOf(cards: readonly Card[], boxes: ReadonlyMap<string, Box>): ReadonlyMap<string, Box> {
  return new Map(
    namespacesOf(cards).map((namespace) => {
      const members = cards.flatMap((card) => (card.namespace === namespace ? (boxes.get(card.id) ?? []) : []))
      const x = Math.min(...members.map((box) => box.x)) - 12
      const y = Math.min(...members.map((box) => box.y)) - 28
      const right = Math.max(...members.map((box) => box.x + box.width)) + 12
      const bottom = Math.max(...members.map((box) => box.y + box.height)) + 12
      return [namespace, { x, y, width: right - x, height: bottom - y }]
    }),
  )
}
