/** Details of the selected link: its incidents, ports, history and policies. */

import { Route, Rows3, ShieldCheck } from 'lucide-react'
import type { ReactNode } from 'react'
import { Link as Anchor } from 'wouter'
import { shortNamesAmong } from '#base/short-names'
import { isHandshakeFailure } from '#flows/assess-health'
import { anyWorkloadId, hasFailure, type MapEdge } from '#query/map/network-map'
import type { Link } from '#query/map/visible-graph'
import type { Question } from '#wire/dependency-record'
import { useIsCheckout, useMayAnalyze, useServer } from '../api/use-server'
import { LatestFlowPolicy } from '../flows/flow-policy'
import { AllowRule } from '../parts/allow-rule'
import { explainParams } from '../parts/explain-link'
import { plural, printBytes, printCount, printTime } from '../parts/format'
import { Panel } from '../parts/panel'
import { TrafficSparkline } from '../parts/time-range'
import { EdgeVerdict } from '../parts/verdict'
import { useUrl } from '../shell/use-url'
import { LinkIncidents } from '../top/top-view'
import { type CardIdentity, flowFilterOfCard } from './card-filter'
import { ProblemSection } from './edge-problem'

type Props = { readonly link: Link; readonly cards: readonly CardIdentity[] }

const maxRows = 100

export function LinkDetails({ link: selected, cards }: Props): ReactNode {
  const { link, update } = useUrl()
  const [isCheckout, hasReview] = [useIsCheckout(), useServer().data?.review !== undefined]
  const mayAnalyze = useMayAnalyze()
  const [from, to] = [selected.from, selected.to].map((end) => cards.find(({ id }) => id === end))
  const edge = selected.edges.find(hasFailure) ?? selected.edges[0]
  if (from === undefined || to === undefined || edge === undefined) return null
  const filter = {
    ...(from.kind !== 'service' && flowFilterOfCard(from, 'from.')),
    ...(edge.serviceAddress === undefined || to.kind === 'namespace'
      ? flowFilterOfCard(to, 'to.')
      : { 'to.ip': edge.serviceAddress }),
  }
  const isOpened = !isHandshakeFailure(edge.cause ?? 'dropped')
  const isSingle =
    from.kind !== 'namespace' && to.kind !== 'namespace' && (from.kind !== 'service' || from.role !== undefined)
  const question = isSingle && mayAnalyze ? questionOf(from, to, edge) : undefined
  const isDenied = edge.problem?.cause === 'denied' || (edge.policies?.length ?? 0) > 0
  const problems = new Map(selected.edges.flatMap(({ problem }) => (problem ? [[problem.message, problem]] : [])))
  const nameOf = shortNamesAmong(selected.edges.flatMap((one) => [one.from, one.to]))
  const hasRecords = selected.connections > 0 && !isCheckout
  const workload = [to, from].find(({ kind, role }) => kind === 'workload' && role !== 'entry' && role !== 'absent')
  const policy = isSingle &&
    problems.size === 0 &&
    !isDenied &&
    from.role !== 'entry' &&
    hasRecords &&
    mayAnalyze &&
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
        selected.connections > 0
          ? plural(selected.connections, 'connection')
          : edge.declaredBy
            ? `${edge.possibleClients ? 'Possible' : 'Declared'} dependency`
            : 'Evaluated against current policies'
      }
      onClose={() => update({ select: null })}
    >
      <div className="row wrap">
        {hasRecords && (
          <Anchor className="button primary" href={link('/flows', { ...filter, view: 'records' })}>
            <Rows3 /> Flow records
          </Anchor>
        )}
        {question && (
          <Anchor
            className={selected.connections > 0 ? 'button' : 'button primary'}
            href={link('/path', explainParams(question))}
          >
            <Route /> Explain
          </Anchor>
        )}
        {workload && hasReview && (
          <Anchor className="button" href={link('/access', { workload: workload.id })}>
            <ShieldCheck /> Access of {workload.name}
          </Anchor>
        )}
      </div>
      {[...problems.values()].slice(0, 5).map((problem) => (
        <ProblemSection
          key={problem.message}
          problem={problem}
          hasRule={problem === edge.problem && isDenied && question?.source !== undefined}
        />
      ))}
      {hasRecords && <LinkIncidents edges={selected.edges.filter((one) => !one.problem)} />}
      {isDenied && question && <AllowRule question={question} />}
      {edge.dropped > 0 && policy}
      <section>
        <h3>Ports</h3>
        {selected.edges.slice(0, maxRows).map((one) => (
          <div className="item" key={`${one.from} ${one.to} ${one.port} ${one.connections}`}>
            <span>
              <b>{one.port}</b>
              {!isSingle && (
                <small>
                  {nameOf(one.from)} → {nameOf(one.to)}
                </small>
              )}
              {one.target?.includes('://') && <small className="wraps">{one.target}</small>}
              {one.service !== undefined && <small>through Service {one.service.replace('/Service', '')}</small>}
              {one.declaredBy?.map((field) => (
                <small key={field} className="wraps">
                  Declared by {field}
                </small>
              ))}
              {one.possibleClients && (
                <small className="wraps">
                  Any of the workloads that share this setting may be the client:{' '}
                  {one.possibleClients.map((id) => id.split('/').at(-1)).join(', ')}
                </small>
              )}
              {one.usage === 'undeclared' && (
                <small>No setting or route declares it. The address may be in code.</small>
              )}
              {one.usage === 'unused' && <small>No flow in this time range</small>}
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
            {one.problem === undefined && !(isDenied && selected.edges.length === 1) && <EdgeVerdict edge={one} />}
          </div>
        ))}
        {selected.edges.length > maxRows && <p className="muted">and {selected.edges.length - maxRows} more</p>}
      </section>
      {hasRecords && from.addresses.length + to.addresses.length > 0 && <TrafficSparkline filter={filter} />}
      {edge.dropped === 0 && policy}
    </Panel>
  )
}

/** The dependency that an edge stands for, if both of its ends can be named. */
function questionOf(from: CardIdentity, to: CardIdentity, edge: MapEdge): Question | undefined {
  if (edge.target?.includes('://')) return { to: edge.target }
  const isExposed = /\/(LoadBalancer|NodePort|ExternalIP)\//.test(from.id)
  const isKnown = from.role === 'entry' ? isExposed : from.role !== 'absent'
  if (!isKnown || !isTraceable(from) || !isTraceable(to)) return undefined
  const [, port = '80', protocol] = /^(\d+).*\/(\w+)$/.exec(edge.servicePort ?? edge.port) ?? []
  return {
    source: from.role === 'entry' ? 'internet' : targetOf(from),
    to: edge.service?.replace('/Service/', '/svc/') ?? edge.target ?? targetOf(to),
    port,
    protocol: protocol === 'UDP' || protocol === 'SCTP' ? protocol : 'TCP',
  }
}

/** An unattributed IP cannot be traced, because the path would start at the pod that has the IP now. */
const isTraceable = ({ kind, id }: CardIdentity): boolean =>
  !['unattributed', 'group', 'domain'].includes(kind) && id !== anyWorkloadId

function targetOf(card: CardIdentity): string {
  if (card.namespace !== null) return card.id.toLowerCase()
  return card.kind === 'node' ? `node/${card.name}` : (card.addresses[0] ?? 'internet')
}
