/** Places connected cards near each other inside a rectangle, with d3-force. */
import { forceLink, forceManyBody, forceSimulation, forceX, forceY } from 'd3-force'
import { hasFailure } from '#query/map/network-map'
import type { Graph } from '#query/map/visible-graph'
import { type Box, type CardPlacement, type CardWidths, cardSize, overlaps } from './geometry'
import { reduceCrossings } from './reduce-crossings'

type Body = { readonly id: string; readonly width: number; x: number; y: number }
/** The force simulation runs with x compressed by this factor, which makes the cards about square. */
const stretch = 2.4
const { height: cardHeight } = cardSize

/** Undefined if the cards do not fit without overlapping. */
export function forceLayout(
  graph: Graph,
  widths: CardWidths,
  size: Pick<Box, 'width' | 'height'>,
): CardPlacement | undefined {
  const [width, height] = [size.width / stretch, size.height]
  const bodies = graph.cards.map(
    ({ id }, index): Body => ({
      id,
      width: (widths.get(id) ?? cardSize.width) / stretch,
      x: width / 2 + 9 * Math.cos(index * 2.4) * index,
      y: height / 2 + 9 * Math.sin(index * 2.4) * index,
    }),
  )
  const room = Math.sqrt((width * height) / bodies.length)
  // A failing link is longer, to leave room for its label.
  const links = graph.links
    .filter(({ from, to }) => from !== to)
    .map(({ from, to, edges }) => ({
      source: from,
      target: to,
      length: edges.some(hasFailure) ? 1.8 * room : room,
    }))
  const simulation = forceSimulation(bodies)
    .force(
      'link',
      forceLink<Body, (typeof links)[number]>(links)
        .id(({ id }) => id)
        .distance(({ length }) => length),
    )
    .force('charge', forceManyBody().strength(-7 * room))
    .force('x', forceX(width / 2).strength(0.1))
    .force('y', forceY(height / 2).strength(0.1))
    .stop()
  for (let tick = 0; tick < 300; tick++) {
    simulation.tick()
    if (tick > 60) separate(bodies, width, height)
  }
  const cards = new Map(
    bodies.map((one) => [
      one.id,
      {
        x: (one.x - one.width / 2) * stretch,
        y: one.y - cardHeight / 2,
        width: one.width * stretch,
        height: cardHeight,
      },
    ]),
  )
  const boxes = [...cards.values()]
  const isClear = boxes.every((a) => a.x >= 0 && boxes.every((b) => a === b || !overlaps(a, b)))
  return isClear ? { ...size, cards: reduceCrossings(cards, graph, size), waypoints: new Map() } : undefined
}

function separate(bodies: readonly Body[], width: number, height: number): void {
  for (let first = 0; first < bodies.length; first++)
    for (let second = first + 1; second < bodies.length; second++)
      pushApart(bodies[first] as Body, bodies[second] as Body)
  for (const one of bodies) {
    one.x = Math.max(one.width / 2 + 8, Math.min(width - one.width / 2 - 8, one.x))
    one.y = Math.max(cardHeight / 2 + 16, Math.min(height - cardHeight / 2 - 16, one.y))
  }
}

function pushApart(a: Body, b: Body): void {
  const inX = (a.width + b.width) / 2 + 16 - Math.abs(b.x - a.x)
  const inY = cardHeight + 30 - Math.abs(b.y - a.y)
  if (inX <= 0 || inY <= 0) return
  const axis = inX < inY ? 'x' : 'y'
  const push = (Math.sign(b[axis] - a[axis] || 1) * Math.min(inX, inY)) / 2
  a[axis] -= push
  b[axis] += push
}
