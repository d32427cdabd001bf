/** Draws the visible graph with its legend, zoom controls and export buttons. */

import { Download, Maximize, Minus, Plus, ShieldCheck } from 'lucide-react'
import { type ReactNode, useMemo, useRef } from 'react'
import { groupBy } from '#base/group-by'
import { shortNamesAmong, withoutKind } from '#base/short-names'
import { joinWithLimit } from '#base/text'
import type { Graph, Link } from '#query/map/visible-graph'
import { useIsCheckout } from '../api/use-server'
import { IconButton } from '../parts/controls'
import { useFilterTexts } from '../parts/filter-bar'
import { fixedRange } from '../parts/time-range'
import { useApplied } from '../policy/use-applied'
import { useUrl } from '../shell/use-url'
import { moveFocus } from './arrow-focus'
import { captionOf } from './card-caption'
import { CopyLink } from './copy-link'
import { exportMap } from './export-map'
import type { CardWidths } from './geometry'
import { hubLetters } from './hub-letters'
import { extendLayout, type Layout } from './layout'
import { bytesOf, isDrawnAsLine, isFailing, linkStyleOf, maxLabeledLinks } from './link-label'
import { type MapMode, useMapMode } from './map-mode'
import { Arrowheads, CardShape, GroupShape, LinkLabel, LinkLine } from './map-shapes'
import { placeLabels } from './place-labels'
import { type Curve, routeLinks } from './route-links'
import { useViewport } from './use-viewport'

type Props = {
  readonly graph: Graph
  readonly selected: string | null
  readonly onSelect: (id: string | null) => void
  readonly arranged: Graph
  readonly base: Layout
  readonly widths: CardWidths
  readonly onArrange: () => void
}

const legend: readonly (readonly [string, string])[] = [
  ['allowed', 'Allowed'],
  ['failing', '× Blocked, failing or slow'],
  ['earlier', 'Failed earlier'],
  ['changed', 'New or stopped'],
  ['unused', 'Allowed, never used'],
  ['unknown', '? Unknown'],
]

const declaredLegend = (hasFlows: boolean): typeof legend => [
  ['allowed', hasFlows ? 'Declared and used' : 'Declared'],
  ['failing', hasFlows ? '× Broken or failing' : '× Broken'],
  ['earlier', 'Failed earlier'],
  ['unused', 'Declared, not used'],
  ['undeclared', 'Used, not declared'],
  ['possible', 'Possible'],
  ['unknown', '? Unknown'],
]

const commonWords: Readonly<Record<string, string>> = {
  to: 'Nearly all connect to',
  from: 'Nearly all are called by',
  'from,to': 'Nearly all have connections with',
}

const modeTitles: Readonly<Record<MapMode, string>> = {
  observed: 'Observed traffic',
  declared: 'Declared dependencies',
  allowed: 'What policies allow',
  unused: 'Allowed, and not used',
}

export function MapCanvas({ graph, arranged, base, widths, selected, onSelect, onArrange }: Props): ReactNode {
  const { mode, hasRange } = useMapMode()
  const { params, range } = useUrl()
  // The map of a checkout takes no filter.
  const filterTexts = useFilterTexts(useIsCheckout() ? 'focus' : mode === 'observed' ? undefined : 'namespace')
  const legendBox = useRef<HTMLDivElement>(null)
  const applied = useApplied().data?.namespaces ?? []
  const enforced = new Set<unknown>(
    applied.flatMap(({ name, enforced: directions }) => (directions.length > 0 ? name : [])),
  )
  const chosen = params.getAll(params.has('in') ? 'in' : 'namespace')
  const nameOf = useMemo(() => shortNamesAmong(graph.cards.map(({ id }) => id)), [graph])
  const layout = useMemo(() => extendLayout(base, graph, widths), [base, graph, widths])
  const firstCounts = useMemo(() => new Map(arranged.links.map((link) => [link.id, link.connections])), [arranged])
  const links = useMemo(
    () =>
      graph.links.filter(
        (link) =>
          isDrawnAsLine(link) || (link.isBadge && link.from !== link.to && (link.incident || touches(link, selected))),
      ),
    [graph, selected],
  )
  const curves = useMemo(
    () =>
      routeLinks(
        links.toSorted((a, b) => Number(isFailing(a)) - Number(isFailing(b))),
        layout,
        new Set(graph.cards.flatMap(({ id, badges }) => (badges.length > 0 ? id : []))),
      ),
    [links, layout, graph],
  )
  const isDense = graph.links.filter(isDrawnAsLine).length > (layout.isStraight ? 20 : maxLabeledLinks)
  const labels = useMemo(
    () =>
      placeLabels(
        curves.filter(({ link }) => !isDense || isFailing(link) || link.incident || touches(link, selected)),
        [...layout.cards.values()],
      ),
    [curves, layout, isDense, selected],
  )
  const viewport = useViewport(base)
  const svg = useRef<SVGSVGElement>(null)
  const near = new Set(links.filter((link) => touches(link, selected)).flatMap(({ from, to }) => [from, to]))
  const hasBytes = links.some((link) => bytesOf(link) > 0)
  const sizeOf = (link: Link): number => (hasBytes ? bytesOf(link) : link.connections)
  const peak = Math.max(1, ...links.map(sizeOf))
  const stateOf = (link: Link): 'active' | 'dimmed' | 'faint' | '' => {
    if (selected !== null) return touches(link, selected) ? 'active' : 'dimmed'
    return isDense && layout.isStraight && !isFailing(link) && !link.incident ? 'faint' : ''
  }
  const hasChanges =
    layout !== base ||
    graph.cards.some(({ id }) => (widths.get(id) ?? 0) > (base.cards.get(id)?.width ?? 0) + 12) ||
    (!layout.isStraight && links.some((link) => isDrawnAsLine(link) && !base.waypoints.has(link.id)))
  const letters = hubLetters(graph.hubs)
  const tabStop = graph.cards.find(({ failure }) => failure === 'failing') ?? graph.cards[0]
  const lineOf = (curve: Curve): ReactNode => (
    <LinkLine
      key={curve.link.id}
      curve={curve}
      state={stateOf(curve.link)}
      share={sizeOf(curve.link) / peak}
      isBusy={!isDense && curve.link.connections > (firstCounts.get(curve.link.id) ?? 0)}
    />
  )
  const save = (format: 'svg' | 'png'): void => {
    if (svg.current === null || legendBox.current === null) return
    const { since, until } = fixedRange(range)
    // A card with a failure is drawn although it is hidden.
    const drawn = new Set(graph.cards.flatMap(({ members }) => members.map(({ id }) => id)))
    const hidden = params.getAll('hide').filter((id) => !drawn.has(id))
    const selection = [
      `${modeTitles[mode]}${hasRange ? ` from ${since} to ${until}` : ''}`,
      ...params.getAll('in').map((name) => `in ${name}`),
      ...filterTexts,
      ...(hidden.length === 0 ? [] : [`hidden: ${joinWithLimit(hidden.map(withoutKind), 5)}`]),
    ].join('; ')
    void exportMap({ svg: svg.current, legend: legendBox.current, selection }, format)
  }
  return (
    <>
      {/* biome-ignore lint/a11y: Escape also clears the selection */}
      <div
        className="frame"
        ref={viewport.frame}
        onKeyDown={moveFocus}
        onClick={({ target }) => {
          if (selected !== null && target instanceof Element && target.closest('[role=button]') === null) onSelect(null)
        }}
      >
        <div className="sheet" ref={viewport.sheet}>
          <svg ref={svg} className="map" width={layout.width} height={layout.height} aria-label="Network map">
            <Arrowheads />
            {[...layout.groups].map(([namespace, box]) => (
              <GroupShape key={namespace} namespace={namespace} box={box} isEnforced={enforced.has(namespace)} />
            ))}
            {curves.filter(({ link }) => !isFailing(link)).map(lineOf)}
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
                    caption={captionOf(card, graph, layout.groups.size > 0)}
                    isTabStop={card === tabStop}
                    isNeighbor={chosen.length > 0 && !chosen.includes(card.namespace ?? card.name)}
                    isEnforced={enforced.has(
                      card.kind === 'namespace' ? card.name : layout.groups.size === 0 && card.namespace,
                    )}
                    letters={letters}
                    onSelect={onSelect}
                  />
                )
              )
            })}
            {curves.filter(({ link }) => isFailing(link)).map(lineOf)}
            {labels.map(({ curve, at }) => (
              <LinkLabel
                at={at}
                key={curve.link.id}
                curve={curve}
                state={stateOf(curve.link)}
                onSelect={onSelect}
                nameOf={nameOf}
              />
            ))}
          </svg>
        </div>
      </div>
      <div ref={legendBox} className="overlay legend">
        {(mode === 'declared' ? declaredLegend(hasRange) : legend)
          .filter(([verdict]) => links.some((link) => linkStyleOf(link) === verdict))
          .map(([verdict, label]) => (
            <span key={verdict}>
              <svg width={24} height={8} className={`edge ${verdict}`} aria-hidden="true">
                <path className="line" d="M0,4H24" strokeWidth={2} />
              </svg>
              {label}
            </span>
          ))}
        {enforced.size > 0 && (
          <span>
            <ShieldCheck className="good-text" /> Default deny
          </span>
        )}
        {graph.hubs.length > 0 && <b>Hubs</b>}
        {graph.hubs.map(({ id, name }, index) => (
          <span key={id} title={`${id} is a hub. Its edges are drawn as badges. Turn on Hubs to draw them as lines.`}>
            <i className={`hub hub-${index % 8}`}>{letters[index]}</i> {name}
          </span>
        ))}
        {[...groupBy(graph.common, ({ sides }) => sides.join())].map(([sides, hubs]) => (
          <span key={sides} title="Their edges are not drawn. Turn on Hubs to draw them.">
            {commonWords[sides]} {hubs.map(({ name }) => name).join(', ')}
          </span>
        ))}
        {peak > 1 && graph.common.length === 0 && graph.hubs.length === 0 && (
          <span>Thicker: more {hasBytes ? 'bytes' : 'connections'}</span>
        )}
      </div>
      <div className="overlay tools">
        {hasChanges && (
          <button type="button" className="button primary" onClick={onArrange}>
            Arrange new items
          </button>
        )}
        <IconButton label="Zoom out" icon={Minus} onClick={() => viewport.zoomBy(0.8)} />
        <IconButton label="Zoom in" icon={Plus} onClick={() => viewport.zoomBy(1.25)} />
        <IconButton label="Fit to screen" icon={Maximize} onClick={viewport.showAll} />
        <CopyLink mode={mode} hasRange={hasRange} />
        {(['svg', 'png'] as const).map((format) => (
          <button
            key={format}
            type="button"
            className="icon-button"
            aria-label={`Export ${format.toUpperCase()}`}
            onClick={() => save(format)}
          >
            <Download /> {format.toUpperCase()}
          </button>
        ))}
      </div>
    </>
  )
}

const touches = ({ id, from, to }: Link, selected: string | null): boolean =>
  id === selected || from === selected || to === selected
