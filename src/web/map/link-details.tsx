/** Details of the selected link: its incidents, ports, history and policies. */
import { Route, Rows3 } from 'lucide-react'
import type { ReactNode } from 'react'
import { Link as Anchor } from 'wouter'
import { isHandshakeFailure } from '#flows/assess-health'
import { anyWorkloadId } from '#query/map/network-map'
import type { Link } from '#query/map/visible-graph'
import { LatestFlowPolicy } from '../flows/flow-policy'
import { plural, printBytes, printCount, printTime } from '../parts/format'
import { Panel } from '../parts/panel'
import { TrafficSparkline } from '../parts/time-range'
import { EdgeVerdict } from '../parts/verdict'
import { useUrl } from '../shell/use-url'
import { LinkIncidents } from '../top/top-view'
import { type CardIdentity, flowFilterOfCard } from './card-filter'

type Props = { readonly link: Link; readonly cards: readonly CardIdentity[] }

const maxRows = 100

export function LinkDetails({ link: selected, cards }: Props): ReactNode {
  const { link, update } = useUrl()
  const [from, to] = [selected.from, selected.to].map((end) => cards.find(({ id }) => id === end))
  const edge = selected.edges.find(({ dropped }) => dropped > 0) ?? selected.edges[0]
  if (from === undefined || to === undefined || edge === undefined) return null
  const filter = {
    ...(from.kind !== 'service' && flowFilterOfCard(from, 'from.')),
    ...(edge.serviceAddress === undefined || to.kind === 'namespace'
      ? flowFilterOfCard(to, 'to.')
      : { 'to.ip': edge.serviceAddress }),
  }
  const [, port = '80', protocol = edge.port] = /^(\d+).*\/(\w+)$/.exec(edge.port) ?? []
  const isOpened = !isHandshakeFailure(edge.cause ?? 'dropped')
  const isSingle = from.kind !== 'namespace' && to.kind !== 'namespace' && from.kind !== 'service'
  const policy = isSingle &&
    selected.connections > 0 &&
    edge.cause !== 'unresolved' &&
    (to.kind !== 'service' || to.addresses.length > 0) && (
      <LatestFlowPolicy
        filter={{ ...filter, ...(edge.dropped > 0 && !isOpened && { verdict: 'DROP' }) }}
        isFailing={isOpened && edge.isFailing === true}
      />
    )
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
          <Anchor className="button primary" href={link('/flows', { ...filter, view: 'records' })}>
            <Rows3 /> Flow records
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
      {selected.connections > 0 && <LinkIncidents edges={selected.edges} />}
      {edge.dropped > 0 && policy}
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
              {one.reasons?.map((reason) => (
                <small key={reason}>{reason}</small>
              ))}
              {one.firstSeen && one.lastSeen && (
                <small>
                  {printTime(one.firstSeen, 'minute')} – {printTime(one.lastSeen, 'minute')}
                </small>
              )}
              {one.connections > 0 && (
                <small>
                  {one.isEstimate && 'About '}
                  {plural(one.connections, 'connection')}
                  {one.verdict === 'mixed' && `, ${printCount(one.dropped)} failed`}
                  {one.bytes !== null && `, ${printBytes(one.bytes)}`}
                </small>
              )}
            </span>
            <span className="spacer" />
            <EdgeVerdict edge={one} />
          </div>
        ))}
        {selected.edges.length > maxRows && <p className="muted">and {selected.edges.length - maxRows} more</p>}
      </section>
      {selected.connections > 0 && from.addresses.length + to.addresses.length > 0 && (
        <TrafficSparkline filter={filter} />
      )}
      {edge.dropped === 0 && policy}
    </Panel>
  )
}

/** An unattributed IP cannot be traced, because the path would start at the pod that has the IP now. */
const isTraceable = ({ kind, id }: CardIdentity): boolean =>
  !['unattributed', 'group', 'domain'].includes(kind) && id !== anyWorkloadId

function targetOf(card: CardIdentity): string {
  if (card.namespace !== null) return card.id.toLowerCase()
  return card.kind === 'node' ? `node/${card.name}` : (card.addresses[0] ?? 'internet')
}
