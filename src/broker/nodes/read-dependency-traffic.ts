/** Reads what the agents recorded of one dependency: its health, its history and its backends. */

import { pluralize } from '#base/text'
import type { TrafficFilter } from '#broker/store/reads/traffic-store'
import { connectionsOfRecord, type RecordedEnds } from '#diagnosis/checks/rules/node-breaks'
import type { Context } from '#diagnosis/context/context'
import { type Ends, overlapOf } from '#diagnosis/verdict/ends'
import { isCurrent } from '#flows/assess-health'
import type { FlowCondition } from '#flows/filter'
import type { StoredFlow } from '#flows/flow'
import { printShare } from '#flows/health-text'
import type { RecordedFailure } from '#flows/recorded-failure'
import { backendsOf, bucketsOf } from '#flows/summarize-traffic'
import type { DependencyRecord } from '#wire/dependency-record'
import type { Broker } from '../broker'
import { lastFailureOf, readDependencies, withPodPhases } from './read-dependencies'
import { endsOf } from './read-failures'

const maxFlows = 5000
const maxAddresses = 100

export type DependencyTraffic = Pick<DependencyRecord, 'traffic'> & { readonly callers: readonly string[] }

/** `reported` are the failures that the answer cites. Their counts replace those of this later read, so that a page has one result. */
export async function readDependencyTraffic(
  broker: Broker,
  context: Context,
  selected: Ends,
  range: TrafficFilter,
  reported: readonly RecordedFailure[],
): Promise<DependencyTraffic> {
  const matches = (one: RecordedEnds): boolean =>
    overlapOf(context, selected, connectionsOfRecord(one, 'response')) !== undefined
  const isOwn = (flow: StoredFlow): boolean => {
    // Both ends record a connection between pods, and the client's record names the Service.
    const ends = flow.direction === 'EGRESS' || flow.peer?.kind !== 'pod' ? endsOf(flow) : undefined
    return ends !== undefined && !ends.isFromOwnNode && matches(ends)
  }
  const filter = { ...range, terms: conditionsOf(selected).map((anyOf) => ({ anyOf })) }
  const [{ rows }, assessed] = await Promise.all([
    broker.store.flows(filter, { limit: maxFlows }),
    readDependencies(broker, { ...range, terms: [] }),
  ])
  const flows = rows.filter(isOwn)
  const own = assessed.filter((one) => lastFailureOf(one) >= range.since && one.own.some(({ flow }) => isOwn(flow)))
  const current = own.filter(({ health }) => isCurrent(health.state))
  const troubled = await Promise.all(current.slice(0, 10).map((one) => withPodPhases(broker, one)))
  const opened = flows.filter(({ decision }) => decision !== 'DROP')
  const connections = opened.reduce((sum, { hits }) => sum + hits, 0)
  const callers = flows.flatMap(({ direction, pod: { namespace, workload } }) =>
    direction === 'EGRESS' && workload ? `${namespace}/${workload.kind}/${workload.name}` : [],
  )
  if (flows.length + own.length === 0) return { callers }
  const [first] = (troubled.length > 0 ? troubled : own).toSorted((a, b) => b.health.failed - a.health.failed)
  const { source } = (first && endsOf(first.flow)) ?? {}
  const cited = reported.find((one) => one.source === source && !one.isRecovered && matches(one))
  const worst = (troubled.length > 0 && cited?.health) || first?.health
  const { pod, direction } = first?.flow ?? {}
  const client =
    selected.resolution.dependency.client.kind === 'any' && direction === 'EGRESS'
      ? `From ${pod?.namespace}/${pod?.workload?.name ?? pod?.name}: `
      : ''
  const kind = troubled.length > 0 ? worst?.kind : undefined
  const failed = flows.reduce((sum, { hits }) => sum + hits, 0) - connections
  const traffic = {
    state: worst?.state ?? (failed > 0 ? 'recovered' : 'healthy'),
    summary: worst
      ? client + printShare(worst)
      : `${pluralize(connections, 'connection')}${failed > 0 ? `; ${failed} failed earlier` : ''}`,
    counted: kind === 'slow' ? 'slow' : kind === 'lossy' ? 'retransmitted' : 'failed',
    buckets: [
      ...bucketsOf(
        own.flatMap((one) => one.own),
        Math.min(range.until, broker.clock.now()),
      ),
    ],
    backends: backendsOf(troubled.length > 0 ? worst : undefined, flows).slice(0, 20),
  }
  return { callers, traffic }
}

/** Narrows the query. The exact match needs fields that the store cannot filter by. */
function conditionsOf({ clients: [client], addresses }: Ends): readonly (readonly FlowCondition[])[] {
  return [
    client ? [{ field: 'namespace', side: 'from', namespace: client.meta.namespace } as const] : [],
    [...addresses()].slice(0, maxAddresses).map((address) => ({ field: 'ip', side: 'to', address }) as const),
  ].filter(({ length }) => length > 0)
}
