/** The cells of the matrix. Cells that look alike share one path, because thousands of SVG elements render slowly. */
import { type MouseEvent, type ReactNode, useState } from 'react'
import { groupBy } from '#base/group-by'
import type { Card, Link } from '#query/map/visible-graph'
import { isFailing, linkStyleOf } from './link-label'

type Props = {
  readonly rows: readonly Card[]
  readonly columns: readonly Card[]
  readonly links: readonly Link[]
  /** The link's traffic, as a share of the busiest link's. */
  readonly shareOf: (link: Link) => number
  readonly titleOf: (link: Link) => string
  readonly onSelect: (id: string) => void
}
type Place = { readonly row: number; readonly column: number }
type Cell = Place & { readonly link: Link; readonly style: string; readonly opacity: number }

const size = 20
const roundedSquare = 'h11q3,0 3,3v11q0,3-3,3h-11q-3,0-3-3v-11q0-3 3-3z'
/** The browser skips a path only if all of it is out of view. */
const rowsPerPath = 16

export function MatrixCells({ rows, columns, links, shareOf, ...actions }: Props): ReactNode {
  const [rowOf, columnOf] = [rows, columns].map((list) => new Map(list.map(({ id }, index) => [id, index])))
  const cells = links.map(
    (link): Cell => ({
      link,
      row: rowOf?.get(link.from) ?? 0,
      column: columnOf?.get(link.to) ?? 0,
      style: linkStyleOf(link),
      opacity: isFailing(link) ? 1 : Math.round(20 + 30 * Math.cbrt(shareOf(link))) / 50,
    }),
  )
  const paths = groupBy(cells, ({ row, style, opacity }) => `${Math.floor(row / rowsPerPath)} ${style} ${opacity}`)
  return (
    <Grid width={columns.length * size} height={rows.length * size} cells={cells} {...actions}>
      {[...paths].map(([key, alike]) => (
        <path
          key={key}
          className={`cell ${alike[0].style}`}
          opacity={alike[0].opacity}
          d={alike.map(({ row, column }) => `M${column * size + 5},${row * size + 2}${roundedSquare}`).join('')}
        />
      ))}
    </Grid>
  )
}

type GridProps = Pick<Props, 'titleOf' | 'onSelect'> & {
  readonly width: number
  readonly height: number
  readonly cells: readonly Cell[]
  readonly children: ReactNode
}

/** Finds the cell under the pointer. An invisible square on that cell has its tooltip. */
function Grid({ width, height, cells, titleOf, onSelect, children }: GridProps): ReactNode {
  const [hoveredId, setHoveredId] = useState<string>()
  const hovered = cells.find(({ link }) => link.id === hoveredId)
  const idAt = ({ currentTarget, clientX, clientY }: MouseEvent): string | undefined => {
    const { x, y } = currentTarget.getBoundingClientRect()
    const at: Place = { row: Math.floor((clientY - y) / size), column: Math.floor((clientX - x) / size) }
    return cells.find(({ row, column }) => row === at.row && column === at.column)?.link.id
  }
  return (
    // biome-ignore lint/a11y/useKeyWithClickEvents: a card's details list the same links
    <svg
      width={width}
      height={height}
      aria-label="Connections"
      onPointerMove={(event) => setHoveredId(idAt(event))}
      onClick={(event) => {
        const id = idAt(event)
        if (id !== undefined) onSelect(id)
      }}
    >
      {children}
      {hovered && (
        <rect
          key={hoveredId}
          className="cell"
          opacity={0}
          x={hovered.column * size}
          y={hovered.row * size}
          width={size}
          height={size}
        >
          <title>{titleOf(hovered.link)}</title>
        </rect>
      )}
    </svg>
  )
}
