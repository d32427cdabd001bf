/** Exports the assessed state of each dependency, so that alerts agree with `check` and `top`. */
import { Gauge, type Registry } from 'prom-client'
import { isIgnoredByAnnotation } from '#diagnosis/checks/suppression'
import { memoizePerContext } from '#diagnosis/context/context'
import { isCurrent } from '#flows/assess-health'
import { parseInstant } from '#flows/instant'
import { workloadOfPod } from '#flows/pod-workload'
import { totalOfDependency } from '#query/map/correlate-failures'
import type { MapNode } from '#query/map/network-map'
import { recordedCauseOf } from '#query/map/recorded-cause'
import { mapNodeResolver } from '#query/map/top-connections'
import { readAuditDenials } from '../audit/read-audit-denials'
import type { Broker } from '../broker'
import { hasOnlyLeftovers } from '../nodes/harmless-leftovers'
import { readDependenciesOfRange, recentFailureMicros } from '../nodes/read-dependencies'
import { directoryFor } from './map-route'
import type { UiBackend } from './ui-backend'

export type Labels = Readonly<Record<string, string>>

export const endLabels = ['source_namespace', 'source', 'destination_namespace', 'destination']
const codes = ['flow.failing', 'flow.degraded']

export const pairLabelsOf = ({ from, to }: Readonly<Record<'from' | 'to', MapNode>>): Labels => ({
  source_namespace: from.namespace ?? '',
  source: from.name,
  destination_namespace: to.namespace ?? '',
  destination: to.name,
})

/** Returns the function that updates the series before a scrape. */
export function addStateMetrics(registry: Registry, backend: UiBackend, broker: Broker): () => Promise<void> {
  const gauge = (name: string, help: string, labelNames: readonly string[]): Gauge =>
    new Gauge({ name: `portolan_traffic_${name}`, help, labelNames, registers: [registry] })
  const state = gauge(
    'dependency_state',
    '1 for each dependency that is failing or intermittent, as check and top assess it.',
    [...endLabels, 'port', 'cause', 'state', 'severity'],
  )
  const start = gauge('dependency_failing_since_seconds', 'When its failures began, in Unix time.', [
    ...endLabels,
    'port',
  ])
  const ignored = gauge('ignored', '1 for each workload whose findings with this code an annotation suppresses.', [
    'source_namespace',
    'source',
    'code',
  ])
  const auditLabels = ['object_namespace', 'object_kind', 'object_name', 'audited_by']
  const auditFlows = gauge('audit_denied_flows', 'Flows that a policy in audit mode would have denied.', auditLabels)
  const lastDenial = gauge('audit_last_denial_seconds', 'When the last of them was seen, in Unix time.', auditLabels)
  return async () => {
    const context = backend.current()
    const now = broker.clock.now()
    const all = await readDependenciesOfRange(
      broker,
      { since: now - recentFailureMicros, until: now + 1, terms: [] },
      context,
    )
    const current = all.filter(({ isHidden, health }) => !isHidden && isCurrent(health.state))
    const totals = current.map(totalOfDependency)
    const endsOf = mapNodeResolver(await directoryFor(backend, totals, undefined))
    const audited = await readAuditDenials(broker, { since: now - recentFailureMicros })
    for (const one of [state, start, ignored, auditFlows, lastDenial]) one.reset()
    for (const { object, auditedBy, flows, lastSeen } of audited) {
      const values = [object.namespace, object.kind, object.name, auditedBy]
      auditFlows.labels(...values).set(flows)
      lastDenial.labels(...values).set(Math.floor((parseInstant(lastSeen) ?? now) / 1e6))
    }
    for (const dependency of current) {
      const total = totalOfDependency(dependency)
      const { health } = total
      const ends = endsOf(total)
      // Policies deny a vacant address too, but no rule would repair the client.
      const cause = hasOnlyLeftovers(dependency) ? health.kind : recordedCauseOf(context, ends, health.kind).cause
      // The network plugin's denials look like connections without a reply.
      const severity = cause === 'denied' && health.severity === 'error' ? 'warning' : (health.severity ?? 'info')
      const labels = { ...pairLabelsOf(ends), port: ends.port }
      state.set({ ...labels, cause, state: health.state, severity }, 1)
      start.set(labels, Math.floor((parseInstant(health.since) ?? now) / 1e6))
    }
    for (const labels of ignoredWorkloadsOf(context)) ignored.set(labels, 1)
  }
}

const ignoredWorkloadsOf = memoizePerContext(({ cluster }): readonly Labels[] =>
  [...cluster.pods.values()].flatMap(({ meta }) =>
    codes
      .filter((code) => isIgnoredByAnnotation(cluster, meta, code))
      .map((code) => ({ source_namespace: meta.namespace, source: workloadOfPod(meta).name, code })),
  ),
)
