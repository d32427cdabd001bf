/** Details of the selected card, with links to the other views. */
import { Crosshair, Globe, Rows3, ShieldCheck } from 'lucide-react'
import type { ReactNode } from 'react'
import { Link as Anchor } from 'wouter'
import { groupBy } from '#base/group-by'
import { anyWorkloadId, isBroken } from '#query/map/network-map'
import {
  type Card,
  domainCardId,
  externalCardId,
  failureOf,
  type Graph,
  type Link,
  namespaceCardId,
} from '#query/map/visible-graph'
import { useIsCheckout, useMayAnalyze, useServer } from '../api/use-server'
import { plural, printBytes, printCount } from '../parts/format'
import { Panel } from '../parts/panel'
import { Notice } from '../parts/states'
import { EdgeVerdict } from '../parts/verdict'
import { useUrl } from '../shell/use-url'
import { flowFilterOfCard } from './card-filter'
import { ProblemBadge } from './edge-problem'
import { bytesOf, isFailing, linkStyleOf, portsOf } from './link-label'

const maxRows = 100

type CardProps = { readonly card: Card; readonly graph: Graph }

export function CardDetails({ card, graph }: CardProps): ReactNode {
  const { link, update, params } = useUrl()
  const { data: server } = useServer()
  const isCheckout = useIsCheckout()
  const hasFlows = server?.hasFlows === true && !isCheckout
  const mayAnalyze = useMayAnalyze()
  const isPresent = card.role !== 'entry' && card.role !== 'absent'
  // A token for some namespaces has no review, and so no page of a workload.
  const hasPage = (card.kind === 'workload' || card.kind === 'pod') && isPresent && server?.review !== undefined
  return (
    <Panel
      title={card.name}
      subtitle={card.namespace === null ? card.detail : `${card.detail} in ${card.namespace}`}
      onClose={() => update({ select: null })}
    >
      <div className="row wrap">
        {hasPage ? (
          <Anchor className="button primary" href={link('/access', { workload: card.id })}>
            <ShieldCheck /> Access
          </Anchor>
        ) : (
          card.namespace !== null &&
          isPresent &&
          mayAnalyze && (
            <Anchor className="button" href={link('/policy', { show: 'policies', namespace: card.namespace })}>
              Policies
            </Anchor>
          )
        )}
        {card.id === externalCardId && (
          <button type="button" className="button primary" onClick={() => update({ focus: card.id, select: null })}>
            <Globe /> Open by domain
          </button>
        )}
        {hasFlows && card.role !== 'entry' && (
          <Anchor className="button" href={link('/flows', flowFilterOfCard(card, ''))}>
            <Rows3 /> Flows
          </Anchor>
        )}
        {card.kind !== 'group' && (
          <button type="button" className="button" onClick={() => update({ focus: card.id, in: null })}>
            <Crosshair /> Focus
          </button>
        )}
        <button
          type="button"
          className="button"
          onClick={() =>
            update({ hide: [...params.getAll('hide'), ...card.members.map(({ id }) => id)], select: null })
          }
        >
          Hide
        </button>
      </div>
      {card.kind === 'group' && <Members card={card} graph={graph} />}
      {card.kind === 'unattributed' && card.addresses.length > 0 && (
        <Notice>
          No pod matched this IP at flow time. A pod had the IP at another time, so Portolan does not attribute these
          flows to it. Select the IP to see its owners.
        </Notice>
      )}
      <Neighbors title="Callers" side="from" graph={graph} links={graph.links.filter(({ to }) => to === card.id)} />
      <Neighbors
        title="Destinations"
        side="to"
        graph={graph}
        links={graph.links.filter(
          ({ from, to }) => from === card.id || (from === anyWorkloadId && card.namespace !== null && to !== card.id),
        )}
      />
      {hasFlows && mayAnalyze && card.addresses.length > 0 && (
        <section>
          <h3>IP addresses</h3>
          <div className="row wrap">
            {card.addresses.map((address) => (
              <button
                key={address}
                type="button"
                className="link mono"
                title="Show who owned this IP"
                onClick={() => update({ address, at: card.addresses.length === 1 ? lastSeenOf(card, graph) : null })}
              >
                {address}
              </button>
            ))}
          </div>
        </section>
      )}
    </Panel>
  )
}

/** The time of the card's newest flow, which the timeline of an IP marks. */
function lastSeenOf({ id }: Card, { links }: Graph): string | undefined {
  const own = links.filter(({ from, to }) => from === id || to === id)
  return own
    .flatMap(({ edges }) => edges.flatMap(({ lastSeen }) => lastSeen ?? []))
    .sort()
    .at(-1)
}

/** The domains or namespaces of a group, largest first. */
function Members({ card, graph }: CardProps): ReactNode {
  const { update } = useUrl()
  const edges = graph.links.filter(({ from, to }) => from === card.id || to === card.id).flatMap((link) => link.edges)
  const groups = [
    ...groupBy(card.members, (node) =>
      node.namespace === null ? domainCardId(node) : namespaceCardId(node.namespace),
    ),
  ]
    .map(([id, members]) => {
      const ids = new Set(members.map((one) => one.id))
      return { id, members, bytes: bytesOf({ edges: edges.filter(({ from, to }) => ids.has(from) || ids.has(to)) }) }
    })
    .sort((a, b) => b.bytes - a.bytes)
  const title = card.id === externalCardId ? 'Domains' : 'Namespaces'
  return (
    <section aria-label={title}>
      <h3>
        {title} ({groups.length})
      </h3>
      {groups.map(({ id, members: [first, ...others], bytes }) => (
        <button
          key={id}
          type="button"
          className="item"
          onClick={() =>
            update({
              select: null,
              ...(first.namespace === null ? { focus: id } : { in: first.namespace, focus: null }),
            })
          }
        >
          <span className="clip">
            <b>{id.slice(id.indexOf(':') + 1)}</b>
            <small className="clip">
              {first.name}
              {others.length > 0 && ` and ${others.length} more`}
            </small>
          </span>
          <span className="spacer" />
          {bytes > 0 && <span className="muted">{printBytes(bytes)}</span>}
        </button>
      ))}
    </section>
  )
}

type NeighborProps = {
  readonly title: string
  readonly side: 'from' | 'to'
  readonly links: readonly Link[]
  readonly graph: Graph
}

function Neighbors({ title, side, links, graph }: NeighborProps): ReactNode {
  const { update } = useUrl()
  if (links.length === 0) return null
  const sorted = links.toSorted(
    (a, b) =>
      Number(a.verdict === 'allowed') - Number(b.verdict === 'allowed') ||
      bytesOf(b) - bytesOf(a) ||
      b.connections - a.connections,
  )
  return (
    <section aria-label={title}>
      <h3>
        {title} on this map ({links.length})
      </h3>
      {sorted.slice(0, maxRows).map((link) => {
        const other = graph.cards.find(({ id }) => id === link[side])
        const { problem } = link.edges.find(isBroken) ?? link.edges.find((edge) => edge.problem) ?? {}
        return (
          <button key={link.id} type="button" className="item" onClick={() => update({ select: link.id })}>
            <span className="clip">
              <b>{other?.name}</b>
              <small className="clip">
                {(other?.role === 'entry' ? undefined : other?.namespace) ?? other?.detail} · {portsOf(link).join(', ')}
              </small>
            </span>
            <span className="spacer" />
            {problem && <ProblemBadge problem={problem} />}
            {linkStyleOf(link) === 'undeclared' && <span className="badge plain">Undeclared</span>}
            {(link.verdict !== 'allowed' || isFailing(link)) && !problem && (
              <EdgeVerdict
                edge={{
                  ...link.edges.find(({ cause }) => cause),
                  verdict: link.verdict,
                  isFailing: failureOf(link.edges) === 'failing',
                }}
              />
            )}
            {link.connections > 0 && (
              <span className="muted number" title={plural(link.connections, 'connection')}>
                {printCount(link.connections)} conn.
                {bytesOf(link) > 0 && <small>{printBytes(bytesOf(link))}</small>}
              </span>
            )}
          </button>
        )
      })}
      {links.length > maxRows && <p className="muted">and {links.length - maxRows} more</p>}
    </section>
  )
}
