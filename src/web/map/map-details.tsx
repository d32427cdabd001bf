/** Details of the selected card or link, with links to the other views. */
import { Crosshair, Route, Rows3, ShieldCheck } from 'lucide-react'
import type { ReactNode } from 'react'
import { Link as Anchor } from 'wouter'
import { groupBy } from '#base/group-by'
import { anyWorkloadId, maxAddresses } from '#query/map/network-map'
import type { Card, Graph, Link } from '#query/map/visible-graph'
import { useServer } from '../api/use-server'
import { LatestFlowPolicy } from '../flows/flow-policy'
import { plural, printBytes, printCount, printTime } from '../parts/format'
import { Panel } from '../parts/panel'
import { Notice } from '../parts/states'
import { Verdict } from '../parts/verdict'
import { WorkloadPolicies } from '../policy/coverage'
import { useUrl } from '../shell/use-url'
import { portsOf } from './link-label'

const maxRows = 100

type CardProps = { readonly card: Card; readonly graph: Graph }

export function CardDetails({ card, graph }: CardProps): ReactNode {
  const { link, update, params } = useUrl()
  const hasFlows = useServer().data?.hasFlows === true
  return (
    <Panel
      title={card.name}
      subtitle={card.namespace === null ? card.detail : `${card.detail} in ${card.namespace}`}
      onClose={() => update({ select: null })}
    >
      <div className="row wrap">
        {hasFlows && (card.kind === 'workload' || card.kind === 'pod') && (
          <Anchor className="button primary" href={link('/policy', { target: card.id })}>
            <ShieldCheck /> Build policy
          </Anchor>
        )}
        {hasFlows && (
          <Anchor className="button" href={link('/flows', filterOf(card, ''))}>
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
      {card.kind === 'group' &&
        [...groupBy(card.members, ({ namespace, name }) => namespace ?? name.split('.').slice(-2).join('.'))].map(
          ([domain, members]) => (
            <details key={domain}>
              <summary>
                {domain} ({members.length})
              </summary>
              {members.map(({ id, name }) => (
                <button
                  key={id}
                  type="button"
                  className="item"
                  onClick={() => update({ focus: id, select: id, in: null })}
                >
                  {name}
                </button>
              ))}
            </details>
          ),
        )}
      {card.namespace !== null && <WorkloadPolicies id={card.id} />}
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
      {hasFlows && card.addresses.length > 0 && (
        <section>
          <h3>IP addresses</h3>
          <div className="row wrap">
            {card.addresses.map((address) => (
              <button
                key={address}
                type="button"
                className="link mono"
                title="Show who owned this IP"
                onClick={() => update({ address })}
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
    (a, b) => Number(a.verdict === 'allowed') - Number(b.verdict === 'allowed') || b.connections - a.connections,
  )
  return (
    <section aria-label={title}>
      <h3>
        {title} on this map ({links.length})
      </h3>
      {sorted.slice(0, maxRows).map((link) => {
        const other = graph.cards.find(({ id }) => id === link[side])
        return (
          <button key={link.id} type="button" className="item" onClick={() => update({ select: link.id })}>
            <span className="clip">
              <b>{other?.name}</b>
              <small className="clip">
                {other?.namespace ?? other?.detail} · {portsOf(link).join(', ')}
              </small>
            </span>
            <span className="spacer" />
            {link.verdict !== 'allowed' && <Verdict value={link.verdict} />}
            {link.connections > 0 && (
              <span className="muted" title={plural(link.connections, 'connection')}>
                {printCount(link.connections)}
              </span>
            )}
          </button>
        )
      })}
      {links.length > maxRows && <p className="muted">and {links.length - maxRows} more</p>}
    </section>
  )
}

export function LinkDetails({ link: selected, graph }: { readonly link: Link; readonly graph: Graph }): ReactNode {
  const { link, update } = useUrl()
  const [from, to] = [selected.from, selected.to].map((end) => graph.cards.find(({ id }) => id === end))
  const edge = selected.edges.find(({ dropped }) => dropped > 0) ?? selected.edges[0]
  if (from === undefined || to === undefined || edge === undefined) return null
  const filter = {
    ...(from.kind !== 'service' && filterOf(from, 'from.')),
    ...(edge.serviceAddress === undefined || to.kind === 'namespace'
      ? filterOf(to, 'to.')
      : { 'to.ip': edge.serviceAddress }),
  }
  const [, port = '80', protocol = edge.port] = /^(\d+).*\/(\w+)$/.exec(edge.port) ?? []
  const isSingle = from.kind !== 'namespace' && to.kind !== 'namespace' && from.kind !== 'service'
  return (
    <Panel
      title={`${from.name} → ${to.name}`}
      subtitle={
        selected.connections > 0 ? plural(selected.connections, 'connection') : 'Evaluated against current policies'
      }
      onClose={() => update({ select: null })}
    >
      <div className="row wrap">
        {selected.connections > 0 && (
          <Anchor className="button primary" href={link('/flows', filter)}>
            <Rows3 /> Flows
          </Anchor>
        )}
        {isSingle && [from, to].every(isTraceable) && (
          <Anchor
            className="button"
            href={link('/path', {
              source: targetOf(from),
              target: edge.service?.replace('/Service/', '/svc/') ?? targetOf(to),
              dport: edge.servicePort?.split('/')[0] ?? port,
              proto: protocol,
            })}
          >
            <Route /> Trace path
          </Anchor>
        )}
      </div>
      <section>
        <h3>Ports</h3>
        {selected.edges.slice(0, maxRows).map((one) => (
          <div className="item" key={`${one.from} ${one.to} ${one.port} ${one.connections}`}>
            <span>
              <b>{one.port}</b>
              {!isSingle && (
                <small>
                  {one.from} → {one.to}
                </small>
              )}
              {one.service !== undefined && <small>through Service {one.service.replace('/Service', '')}</small>}
              {one.firstSeen && one.lastSeen && (
                <small>
                  {printTime(one.firstSeen, 'minute')} – {printTime(one.lastSeen, 'minute')}
                </small>
              )}
              {one.connections > 0 && (
                <small>
                  {one.isEstimate && 'About '}
                  {plural(one.connections, 'connection')}
                  {one.verdict === 'mixed' && `, ${printCount(one.dropped)} dropped`}
                  {one.bytes !== null && `, ${printBytes(one.bytes)}`}
                </small>
              )}
            </span>
            <span className="spacer" />
            <Verdict value={one.verdict} />
          </div>
        ))}
        {selected.edges.length > maxRows && <p className="muted">and {selected.edges.length - maxRows} more</p>}
      </section>
      {isSingle && selected.connections > 0 && (to.kind !== 'service' || to.addresses.length > 0) && (
        <LatestFlowPolicy filter={{ ...filter, ...(edge.dropped > 0 && { verdict: 'DROP' }) }} />
      )}
    </Panel>
  )
}

function filterOf(card: Card, side: '' | 'from.' | 'to.'): Record<string, string | string[]> {
  if (card.kind === 'namespace') return { [`${side}namespace`]: card.name }
  if (card.kind === 'workload') return { [`${side}workload`]: card.id }
  if (card.kind === 'pod') return { [`${side}pod`]: `${card.namespace}/${card.name}` }
  if (card.addresses.length === 0 || card.addresses.length === maxAddresses)
    return card.namespace === null ? { peer: 'none' } : { [`${side}namespace`]: card.namespace }
  return { [`${side}ip`]: card.addresses, ...(card.kind === 'unattributed' && { peer: 'none' }) }
}

/** Tracing an unattributed IP would follow the pod that has it now. */
const isTraceable = ({ kind, id }: Card): boolean => kind !== 'unattributed' && kind !== 'group' && id !== anyWorkloadId

function targetOf(card: Card): string {
  if (card.namespace !== null) return card.id.toLowerCase()
  return card.kind === 'node' ? `node/${card.name}` : (card.addresses[0] ?? 'internet')
}
