/** A graph that is too dense to draw, as a matrix from sources to destinations. Failing rows and columns come first. */
import type { ReactNode } from 'react'
import type { Card, Graph } from '#query/map/visible-graph'
import { isFailing, linkLabel } from './link-label'

const cell = 20
const nameOf = ({ namespace, name }: Card): string => (namespace === null ? name : `${namespace}/${name}`)

export function MapMatrix({
  graph: { cards, links },
  onSelect,
}: {
  readonly graph: Graph
  readonly onSelect: (id: string) => void
}): ReactNode {
  const failing = links.filter(isFailing)
  const axis = (side: 'from' | 'to'): readonly Card[] => {
    const [used, first] = [new Set(links.map((link) => link[side])), new Set(failing.map((link) => link[side]))]
    return cards
      .filter(({ id }) => side === 'from' || used.has(id))
      .sort((a, b) => Number(first.has(b.id)) - Number(first.has(a.id)))
  }
  const [rows, columns] = [axis('from'), axis('to')]
  const [ys, xs] = [rows, columns].map((list) => new Map(list.map(({ id }, index) => [id, index * cell])))
  const names = (list: readonly Card[]): ReactNode =>
    list.map((card) => (
      <button
        key={card.id}
        type="button"
        className="name"
        aria-label={`${nameOf(card)}, ${card.detail}`}
        onClick={() => onSelect(card.id)}
      >
        {nameOf(card)}
      </button>
    ))
  return (
    <div className="matrix">
      <small>Rows call columns</small>
      <div className="columns">{names(columns)}</div>
      <div className="rows">{names(rows)}</div>
      <svg width={columns.length * cell} height={rows.length * cell} aria-label="Connections">
        {links.map((link) => (
          // biome-ignore lint/a11y/noStaticElementInteractions: a card's details list the same links
          <rect
            key={link.id}
            className={`cell ${isFailing(link) ? 'failing' : link.verdict}`}
            x={(xs?.get(link.to) ?? 0) + 2}
            y={(ys?.get(link.from) ?? 0) + 2}
            width={cell - 4}
            height={cell - 4}
            rx={3}
            onClick={() => onSelect(link.id)}
          >
            <title>{`${link.from} to ${link.to}: ${linkLabel(link)}`}</title>
          </rect>
        ))}
      </svg>
    </div>
  )
}
