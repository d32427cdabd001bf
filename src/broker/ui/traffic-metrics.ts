/** Prometheus series by workload pair. They name workloads, so they have their own endpoint, which needs a read token. */
import { Counter, Gauge, Registry } from 'prom-client'
import Type from 'typebox'
import type { FailureKind } from '#flows/assess-health'
import { failuresOfSignals } from '#flows/flow-history'
import { type SignalName, signalTable } from '#flows/flow-signals'
import { recordedCauseOf } from '#query/map/recorded-cause'
import { type ActivitySeries, mapNodeResolver } from '#query/map/top-connections'
import type { App } from '../app'
import { addAppliedMetrics } from '../applied/applied-metrics'
import type { Broker } from '../broker'
import { readAgentConditions } from './capture-gaps'
import { directoryFor } from './map-route'
import { addStateMetrics, endLabels, type Labels, pairLabelsOf } from './state-metrics'
import type { UiBackend } from './ui-backend'

const maxPairs = 5000
const maxFailingPairs = 2000
const idleMicros = 6 * 3_600_000_000
const pairLabels = [...endLabels, 'reporter']
const overflow = { source_namespace: '', source: '(other)', destination_namespace: '', destination: '(other)' }

const signalMetrics: Readonly<Record<string, { readonly signal: SignalName; readonly scale: number }>> = {
  handshakes: { signal: 'handshakes', scale: 1 },
  handshake_seconds: { signal: 'handshakeMicros', scale: 1e-6 },
  first_responses: { signal: 'responses', scale: 1 },
  first_response_seconds: { signal: 'responseMicros', scale: 1e-6 },
  slow_responses: { signal: 'slowResponses', scale: 1 },
  segments: { signal: 'segments', scale: 1 },
  retransmits: { signal: 'retransmits', scale: 1 },
  unresolved_lookups: { signal: 'unresolved', scale: 1 },
}

/** A DNS server has not failed when a name does not exist, nor has a server when an external client goes away. */
const isFailureOfPair = (cause: FailureKind, { isIngress, peer }: ActivitySeries): boolean =>
  cause !== 'unresolved' && (!isIngress || peer.kind === 'pod' || cause === 'timeout')

export function addTrafficMetrics(app: App, backend: UiBackend, broker: Broker): void {
  let registry: Registry | undefined
  let updateStates: (() => Promise<void>) | undefined
  let updateApplied: (() => Promise<void>) | undefined
  const schema = {
    tags: ['v1'],
    summary: 'Prometheus metrics by workload pair; counting starts with the first request',
    response: { 200: { description: 'As text.', content: { 'text/plain': { schema: Type.String() } } } },
  }
  app.get('/metrics/traffic', { config: { access: 'read' }, schema }, async (_request, reply) => {
    registry ??= startCounting(backend, broker)
    updateStates ??= addStateMetrics(registry, backend, broker)
    updateApplied ??= backend.applied && addAppliedMetrics(registry, backend.applied)
    await Promise.all([updateStates(), updateApplied?.()])
    return reply
      .type(registry.contentType)
      .serializer(String)
      .send(await registry.metrics())
  })
}

function startCounting(backend: UiBackend, broker: Broker): Registry {
  const registry = new Registry()
  const counter = (name: string, help: string, max: number, more: readonly string[] = []) =>
    bounded(
      new Counter({
        name: `portolan_traffic_${name}_total`,
        help,
        labelNames: [...pairLabels, ...more],
        registers: [registry],
      }),
      max,
    )
  const connections = counter('connections', 'Connection attempts, including failed ones.', maxPairs)
  const bytes = counter('bytes', 'IP bytes in both directions.', maxPairs)
  const failures = counter(
    'failures',
    'Connections that did not open or failed afterwards, by cause.',
    maxFailingPairs,
    ['cause'],
  )
  const measures = Object.entries(signalMetrics).map(([name, { signal, scale }]) => ({
    signal,
    scale,
    counter: counter(name, `${signalTable[signal].meaning}.`, maxPairs),
  }))
  new Gauge({
    name: 'portolan_traffic_node_observed',
    help: '1 if the agent of the node reports and its capture is complete.',
    labelNames: ['node'],
    registers: [registry],
    async collect() {
      const agents = await readAgentConditions(broker)
      this.reset()
      for (const { node, isSilent, isDegraded } of agents) this.set({ node }, Number(!isSilent && !isDegraded))
    },
  })
  const count = async (added: readonly ActivitySeries[]): Promise<void> => {
    const endsOf = mapNodeResolver(await directoryFor(backend, added, undefined))
    const now = broker.clock.now()
    for (const one of [connections, bytes, failures, ...measures.map((measure) => measure.counter)])
      one.expire(now - idleMicros)
    for (const series of added) {
      const ends = endsOf(series)
      const labels = {
        ...pairLabelsOf(ends),
        reporter: series.isIngress ? 'destination' : 'source',
      }
      connections.add(labels, series.connections, now)
      if (series.bytes !== null) bytes.add(labels, series.bytes, now)
      const { signals } = series
      for (const { signal, scale, counter } of measures)
        if (signals?.[signal] !== undefined) counter.add(labels, signals[signal] * scale, now)
      for (const [cause, count] of failuresOfSignals(signals ?? {}))
        if (count > 0 && isFailureOfPair(cause, series)) failures.add({ ...labels, cause }, count, now)
      if (!series.isDropped) continue
      const cause = (await isSentToDeletedPod(broker, series))
        ? 'deleted-pod'
        : recordedCauseOf(backend.current(), ends, series.detail?.failure ?? 'dropped').cause
      failures.add({ ...labels, cause }, series.connections, now)
    }
  }
  broker.store.traffic.watch((added) => {
    count(added).catch((error: unknown) => broker.log.warn({ err: error }, 'traffic metrics missed some flows'))
  })
  return registry
}

/** Policies deny a vacant address, so each rollout would otherwise show new denials. A series has one of its addresses. */
async function isSentToDeletedPod({ store, clock }: Broker, series: ActivitySeries): Promise<boolean> {
  const [address] = series.peerAddresses
  if (series.isIngress || series.peer.kind !== 'unattributed' || address === undefined) return false
  const owner = await store.holderAt(address, series.lastSeen ?? clock.now())
  if (owner.kind !== 'rejected' || owner.nearest.kind !== 'pod') return false
  return !owner.nearest.isHostNetwork && owner.nearest.deathReason !== 'stale'
}

/** Pairs beyond the limit share one series, so that totals stay correct. */
function bounded(counter: Counter, max: number) {
  const active = new Map<string, { readonly labels: Labels; readonly time: number }>()
  return {
    add: (labels: Labels, value: number, time: number): void => {
      const key = JSON.stringify(labels)
      const fits = active.has(key) || active.size < max
      if (fits) active.set(key, { labels, time })
      counter.inc(fits ? labels : { ...labels, ...overflow }, Math.max(0, value))
    },
    expire: (before: number): void => {
      for (const [key, { labels, time }] of active) {
        if (time >= before) continue
        active.delete(key)
        counter.remove(labels)
      }
    },
  }
}
