/** Draws the visible graph with its legend, zoom controls and export buttons. */
import { Download, Maximize, Minus, Plus } from 'lucide-react'
import { type ReactNode, useMemo, useRef, useState } from 'react'
import type { MapVerdict } from '#query/map/network-map'
import type { Graph, Link } from '#query/map/visible-graph'
import { IconButton } from '../parts/controls'
import { plural } from '../parts/format'
import { exportMap } from './export-map'
import { extendLayout, layOut } from './layout'
import { Arrowheads, CardShape, GroupShape, LinkLabel, LinkLine } from './map-shapes'
import { placeLabels } from './place-labels'
import { routeLinks } from './route-links'
import { useViewport } from './use-viewport'

type Props = {
  readonly graph: Graph
  readonly selected: string | null
  readonly onSelect: (id: string | null) => void
  readonly onCollapse: (namespace: string) => void
}

const maxGridLinks = 150
const legend: readonly (readonly [MapVerdict, string])[] = [
  ['allowed', 'Allowed'],
  ['dropped', '× Dropped'],
  ['mixed', '! Partly dropped'],
  ['unused', 'Allowed, never used'],
  ['unknown', '? Unknown'],
]

/** The layout is computed once per mount, so live updates never rearrange the cards. */
export function MapCanvas({ graph, selected, onSelect, onCollapse }: Props): ReactNode {
  const [arranged, setArranged] = useState(graph)
  const base = useMemo(() => layOut(arranged), [arranged])
  const layout = useMemo(() => extendLayout(base, graph), [base, graph])
  const firstCounts = useMemo(() => new Map(arranged.links.map((link) => [link.id, link.connections])), [arranged])
  const links = useMemo(() => graph.links.filter(({ from, to }) => from !== to), [graph])
  const curves = useMemo(
    () => routeLinks(layout.isGrid ? mostRelevant(links, selected) : links, layout),
    [links, layout, selected],
  )
  const labels = useMemo(() => (layout.isGrid ? [] : placeLabels(curves, [...layout.cards.values()])), [curves, layout])
  const viewport = useViewport(base)
  const svg = useRef<SVGSVGElement>(null)
  const near = new Set(links.filter((link) => touches(link, selected)).flatMap(({ from, to }) => [from, to]))
  const peak = Math.max(1, ...curves.map(({ link }) => link.connections))
  const stateOf = (link: Link): 'active' | 'dimmed' | 'faint' | '' => {
    if (selected !== null) return touches(link, selected) ? 'active' : 'dimmed'
    return layout.isGrid && !hasDrops(link) ? 'faint' : ''
  }
  const hasNews = layout !== base || (!layout.isGrid && links.some(({ id }) => !base.classConnections.has(id)))
  return (
    <div className="canvas">
      {/* biome-ignore lint/a11y: Escape also clears the selection */}
      <div
        className="frame"
        ref={viewport.frame}
        onClick={({ target }) => {
          if (selected !== null && target instanceof Element && target.closest('[role=button]') === null) onSelect(null)
        }}
      >
        <div className="sheet" ref={viewport.sheet}>
          <svg ref={svg} className="map" width={layout.width} height={layout.height} aria-label="Network map">
            <Arrowheads />
            {[...layout.groups].map(([namespace, box]) => (
              <GroupShape key={namespace} namespace={namespace} box={box} onCollapse={onCollapse} />
            ))}
            {curves.map((curve) => (
              <LinkLine
                key={curve.link.id}
                curve={curve}
                state={stateOf(curve.link)}
                peak={peak}
                isBusy={!layout.isGrid && curve.link.connections > (firstCounts.get(curve.link.id) ?? 0)}
              />
            ))}
            {graph.cards.map((card) => {
              const box = layout.cards.get(card.id)
              const state = card.id === selected ? 'selected' : selected === null || near.has(card.id) ? '' : 'dimmed'
              return (
                box && (
                  <CardShape
                    key={card.id}
                    card={card}
                    box={box}
                    state={state}
                    isNew={!base.cards.has(card.id)}
                    onSelect={onSelect}
                  />
                )
              )
            })}
            {labels.map(({ curve, at }) => (
              <LinkLabel at={at} key={curve.link.id} curve={curve} state={stateOf(curve.link)} onSelect={onSelect} />
            ))}
          </svg>
        </div>
      </div>
      <div className="overlay legend">
        {legend
          .filter(([verdict]) => links.some((link) => link.verdict === verdict))
          .map(([verdict, label]) => (
            <span key={verdict}>
              <svg width={24} height={8} className={`edge ${verdict}`} aria-hidden="true">
                <path className="line" d="M0,4H24" strokeWidth={2} />
              </svg>
              {label}
            </span>
          ))}
        {layout.isGrid ? (
          <span>
            {curves.length} of {plural(links.length, 'edge')} drawn. Select a card to see its edges.
          </span>
        ) : (
          peak > 1 && <span>Thicker: more connections</span>
        )}
      </div>
      <div className="overlay tools">
        {hasNews && (
          <button type="button" className="button primary" onClick={() => setArranged(graph)}>
            Arrange new items
          </button>
        )}
        <IconButton label="Zoom out" icon={Minus} onClick={() => viewport.zoomBy(0.8)} />
        <IconButton label="Zoom in" icon={Plus} onClick={() => viewport.zoomBy(1.25)} />
        <IconButton label="Fit to screen" icon={Maximize} onClick={viewport.showAll} />
        {(['svg', 'png'] as const).map((format) => (
          <button
            key={format}
            type="button"
            className="icon-button"
            aria-label={`Export ${format.toUpperCase()}`}
            onClick={() => svg.current && void exportMap(svg.current, format)}
          >
            <Download /> {format.toUpperCase()}
          </button>
        ))}
      </div>
    </div>
  )
}

const hasDrops = ({ verdict }: Link): boolean => verdict === 'dropped' || verdict === 'mixed'

const touches = ({ id, from, to }: Link, selected: string | null): boolean =>
  id === selected || from === selected || to === selected

/** A dense map draws the selection's links. With no selection it prefers drops, then expanded namespaces, then volume. */
function mostRelevant(links: readonly Link[], selected: string | null): readonly Link[] {
  if (selected !== null) return links.filter((link) => touches(link, selected))
  const rank = (link: Link): number =>
    (hasDrops(link) ? 3 : 0) - Number(link.from.startsWith('namespace:')) - Number(link.to.startsWith('namespace:'))
  return links
    .map((link) => ({ link, rank: rank(link) }))
    .sort((a, b) => b.rank - a.rank || b.link.connections - a.link.connections)
    .slice(0, maxGridLinks)
    .map(({ link }) => link)
}
