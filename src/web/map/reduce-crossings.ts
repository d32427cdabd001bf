/** Moves the cards of a straight-line drawing to fill the area, and so that no link passes through an unrelated card. */
import type { Graph } from '#query/map/visible-graph'
import type { Box, Point } from './geometry'
import { isFailing, labelWidth, linkLabel } from './link-label'

type Body = { x: number; y: number; readonly width: number; readonly height: number }
type Segment = { readonly from: Body; readonly to: Body; readonly weight: number; readonly minLength: number }

/** The number of random card moves to try. A move costs the square of the number of links, so a dense graph gets fewer. */
const movesFor = (links: number): number => Math.round(9000 * Math.min(1, (70 / links) ** 2))
const gap = { x: 28, y: 24 }
/** The penalties of a layout, each expressed as pixels of link length. */
const costs = {
  throughCard: 600,
  crossing: 110,
  shortfall: 12,
  length: 0.5,
  backward: 0.9,
  crowding: 900,
  offEdge: 0.8,
}
/** The approximate ratio of a card's width to its height. */
const aspect = 2.2

/** Simulated annealing with a fixed seed, so the same graph always gets the same drawing. Never makes cards overlap. */
export function reduceCrossings(
  cards: ReadonlyMap<string, Box>,
  graph: Graph,
  area: Pick<Box, 'width' | 'height'>,
): ReadonlyMap<string, Box> {
  const bodies = new Map([...cards].map(([id, box]): [string, Body] => [id, centered(box)]))
  const all = [...bodies.values()]
  const { links } = graph
  const moves = movesFor(links.length)
  // When the map shows workloads, other namespaces and external peers go to the edge: callers on the left, the rest on the right.
  const neighbors = graph.cards.some(({ namespace }) => namespace !== null)
    ? graph.cards.filter(({ namespace }) => namespace === null)
    : []
  const edgeOf = new Map(
    neighbors.map(({ id }) => [bodies.get(id), links.some(({ to }) => to === id) ? area.width : 0]),
  )
  const segments = links.flatMap((link): Segment[] => {
    const [from, to] = [bodies.get(link.from), bodies.get(link.to)]
    if (from === undefined || to === undefined || from === to) return []
    const hasLabel = isFailing(link) || links.length <= 20
    return [{ from, to, weight: isFailing(link) ? 10 : 1, minLength: hasLabel ? labelWidth(linkLabel(link)) + 50 : 40 }]
  })
  let seed = 1
  const random = (): number => {
    seed = (seed * 48_271) % 2_147_483_647
    return seed / 2_147_483_647 - 0.5
  }
  const fits = (body: Body): boolean =>
    Math.abs(body.x - area.width / 2) <= (area.width - body.width) / 2 - 18 &&
    Math.abs(body.y - area.height / 2) <= (area.height - body.height) / 2 - 14 &&
    all.every(
      (other) =>
        other === body ||
        Math.abs(other.x - body.x) >= (other.width + body.width) / 2 + gap.x ||
        Math.abs(other.y - body.y) >= (other.height + body.height) / 2 + gap.y,
    )
  const room = Math.min(190, Math.sqrt((area.width * area.height) / aspect / all.length) * 1.15)
  const cost = (body: Body, base = 0): number =>
    base +
    costOf(body, all, segments) +
    crowdingOf(body, all, room) +
    costs.offEdge * Math.abs(body.x - (edgeOf.get(body) ?? body.x))
  const rounds = moves / all.length
  for (let round = 0; round < rounds; round++) {
    const temperature = 500 * Math.max(0, 1 - round / (0.8 * rounds)) ** 2
    for (const body of all) {
      const old = { x: body.x, y: body.y }
      const other = round % 3 === 0 ? all[Math.floor((random() + 0.5) * all.length)] : undefined
      const reach = round % 3 === 1 ? 0.6 : 0.1
      const next = {
        x: other?.x ?? old.x + random() * reach * area.width,
        y: other?.y ?? old.y + random() * reach * area.height,
      }
      place(body, next, other, old)
      const isFree = fits(body) && (other === undefined || fits(other))
      place(body, old, other, next)
      if (!isFree) continue
      const before = other === undefined ? cost(body) : cost(other, cost(body))
      const limit = before - temperature * Math.log(random() + 0.5)
      place(body, next, other, old)
      // No cost is negative, so most swaps can be rejected after the first card.
      const own = cost(body)
      if (own >= limit || (other !== undefined && cost(other, own) >= limit)) place(body, old, other, next)
    }
  }
  return new Map([...bodies].map(([id, b]) => [id, { ...b, x: b.x - b.width / 2, y: b.y - b.height / 2 }]))
}

const centered = ({ x, y, width, height }: Box): Body => ({ x: x + width / 2, y: y + height / 2, width, height })

function place(body: Body, at: Point, other: Body | undefined, otherAt: Point): void {
  body.x = at.x
  body.y = at.y
  if (other === undefined) return
  other.x = otherAt.x
  other.y = otherAt.y
}

function crowdingOf(body: Body, all: readonly Body[], room: number): number {
  let cost = 0
  for (const other of all) {
    const dx = (other.x - body.x) / aspect
    const dy = other.y - body.y
    if (other !== body) cost += costs.crowding * Math.max(0, 1 - Math.sqrt(dx * dx + dy * dy) / room)
  }
  return cost
}

/**
 * The part of the drawing's cost that depends on the position of `body`. The functions below run millions of times before
 * the JIT has warmed up, so they allocate nothing, not even an array to destructure.
 */
function costOf(body: Body, all: readonly Body[], segments: readonly Segment[]): number {
  let cost = 0
  for (const one of segments) {
    if (one.from !== body && one.to !== body) {
      if (passesThrough(one, body)) cost += one.weight * costs.throughCard
      continue
    }
    const length = visibleLength(one)
    cost += costs.backward * Math.max(0, one.from.x + 120 - one.to.x)
    cost += costs.length * length + costs.shortfall * one.weight * Math.max(0, one.minLength - length)
    cost += one.weight * costs.throughCard * countCardsOn(one, all) + costs.crossing * countCrossings(one, segments)
  }
  return cost
}

function countCardsOn(segment: Segment, all: readonly Body[]): number {
  let count = 0
  for (let index = 0; index < all.length; index++) {
    const body = all[index] as Body
    if (body !== segment.from && body !== segment.to && passesThrough(segment, body)) count++
  }
  return count
}

function countCrossings({ from: { x, y }, to }: Segment, segments: readonly Segment[]): number {
  const dx = to.x - x
  const dy = to.y - y
  let count = 0
  for (let index = 0; index < segments.length; index++) {
    const { from: a, to: b } = segments[index] as Segment
    if ((dx * (a.y - y) - dy * (a.x - x)) * (dx * (b.y - y) - dy * (b.x - x)) >= 0) continue
    const ex = b.x - a.x
    const ey = b.y - a.y
    if ((ex * (y - a.y) - ey * (x - a.x)) * (ex * (to.y - a.y) - ey * (to.x - a.x)) < 0) count++
  }
  return count
}

/** The length between the borders of the two cards. */
function visibleLength({ from, to }: Segment): number {
  const dx = Math.abs(to.x - from.x)
  const dy = Math.abs(to.y - from.y)
  return Math.sqrt(dx * dx + dy * dy) * (1 - shareInside(from, dx, dy) - shareInside(to, dx, dy))
}

const shareInside = ({ width, height }: Body, dx: number, dy: number): number =>
  Math.min(width / 2 / dx, height / 2 / dy)

function passesThrough({ from, to }: Segment, { x, y, width, height }: Body): boolean {
  const dx = to.x - from.x
  const halfWidth = width / 2 + 8
  if (Math.abs((from.x + to.x) / 2 - x) >= Math.abs(dx) / 2 + halfWidth) return false
  const dy = to.y - from.y
  const halfHeight = height / 2 + 12
  return (
    Math.abs((from.y + to.y) / 2 - y) < Math.abs(dy) / 2 + halfHeight &&
    Math.abs(dx * (y - from.y) - dy * (x - from.x)) < Math.abs(dx) * halfHeight + Math.abs(dy) * halfWidth
  )
}
