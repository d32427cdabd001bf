/** A graph that is too dense to draw, as a matrix from sources to destinations, beside a list of its failing links. */
import { Download } from 'lucide-react'
import type { ReactNode } from 'react'
import { groupBy } from '#base/group-by'
import { sumEdges } from '#query/map/network-map'
import type { Card, Graph, Link } from '#query/map/visible-graph'
import { printConnectionsCsv } from '../flows/print-csv'
import { download } from '../parts/download'
import { moveFocus } from './arrow-focus'
import { CopyLink } from './copy-link'
import { bytesOf, isFailing, linkLabel, linkStyleOf } from './link-label'
import { useMapMode } from './map-mode'
import { MatrixCells } from './matrix-cells'

type Props = { readonly graph: Graph; readonly onSelect: (id: string) => void }

export function MapMatrix({ graph: { cards, links }, onSelect }: Props): ReactNode {
  const { mode, hasRange } = useMapMode()
  const isOneNamespace = new Set(cards.flatMap(({ namespace }) => namespace ?? [])).size === 1
  const nameOf = ({ namespace, name }: Card): string =>
    namespace === null || isOneNamespace ? name : `${namespace}/${name}`
  const names = new Map(cards.map((card) => [card.id, nameOf(card)]))
  const endsOf = ({ from, to }: Link): string => `${names.get(from)} → ${names.get(to)}`
  const failing = links
    .filter(isFailing)
    .sort((a, b) => Number(linkStyleOf(b) === 'failing') - Number(linkStyleOf(a) === 'failing'))
  // Failing rows and columns come first, so that their cells are in view.
  const axis = (side: 'from' | 'to'): readonly Card[] => {
    const [used, first] = [links, failing].map((list) => new Set(list.map((link) => link[side])))
    const targets = new Set(links.map(({ to }) => to))
    return cards
      .filter(({ id }) => used?.has(id) || (side === 'from' && !targets.has(id)))
      .sort((a, b) => Number(first?.has(b.id)) - Number(first?.has(a.id)))
  }
  const [rows, columns] = [axis('from'), axis('to')]
  const hasBytes = links.some((link) => bytesOf(link) > 0)
  const sizeOf = (link: Link): number => (hasBytes ? bytesOf(link) : link.connections)
  const peak = Math.max(1, ...links.map(sizeOf))
  const headers = (list: readonly Card[]): ReactNode =>
    list.map((card, index) => (
      <button
        key={card.id}
        type="button"
        className="name"
        tabIndex={list === rows && index === 0 ? 0 : -1}
        aria-label={`${nameOf(card)}, ${card.detail}`}
        onClick={() => onSelect(card.id)}
      >
        {nameOf(card)}
      </button>
    ))
  const exportCsv = (): void => {
    const named = links.flatMap(({ from, to, edges }) =>
      [...groupBy(edges, ({ port }) => port).values()].map((ofPort) => ({
        source: names.get(from) ?? from,
        destination: names.get(to) ?? to,
        edge: sumEdges(ofPort),
      })),
    )
    download('portolan-map.csv', printConnectionsCsv(named))
  }
  return (
    <div className="matrix-view">
      {/* biome-ignore lint/a11y/noStaticElementInteractions: the handler moves the focus between the buttons inside */}
      <div className="matrix" onKeyDown={moveFocus}>
        <small>
          Rows call columns
          {peak > 1 && (
            <>
              <br />
              Stronger: more {hasBytes ? 'bytes' : 'connections'}
            </>
          )}
        </small>
        <div className="columns">{headers(columns)}</div>
        <div className="rows">{headers(rows)}</div>
        <MatrixCells
          rows={rows}
          columns={columns}
          links={links}
          shareOf={(link) => sizeOf(link) / peak}
          titleOf={(link) => `${endsOf(link)}: ${linkLabel(link)}`}
          onSelect={onSelect}
        />
      </div>
      {failing.length > 0 && (
        <section className="failures" aria-label="Failing links">
          <h3>Failing links ({failing.length})</h3>
          {failing.map((link) => (
            <button key={link.id} type="button" className="item" onClick={() => onSelect(link.id)}>
              <b className="spacer">{endsOf(link)}</b>
              <span className={`badge ${linkStyleOf(link) === 'failing' ? 'bad' : 'plain'}`}>{linkLabel(link)}</span>
            </button>
          ))}
        </section>
      )}
      <div className="overlay tools">
        <CopyLink mode={mode} hasRange={hasRange} />
        <button type="button" className="icon-button" aria-label="Export CSV" onClick={exportCsv}>
          <Download /> CSV
        </button>
      </div>
    </div>
  )
}
