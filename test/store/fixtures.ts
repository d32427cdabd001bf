/** Helpers for store tests: times from text, and pods, Services and flows with defaults. */

import type { FlowBatch, IngestResult, Store } from '#broker/store/store'
import { matchAllFlowsFilter } from '#flows/filter'
import type { IncomingFlow, StoredFlow } from '#flows/flow'
import { type Instant, parseInstant } from '#flows/instant'
import type { PodUpsert, ServiceUpsert, StoredPod } from '#flows/stored-owner'

export function at(text: string): Instant {
  const instant = parseInstant(text.length === 10 ? `${text}T00:00:00` : text)
  if (instant === undefined) throw new Error(`${text} is no time`)
  return instant
}

/** The time that most tests use. */
export const noon = at('2026-07-23T12:00:00')
export const second = 1_000_000
export const day = 86_400 * second

export async function putPod(
  store: Store,
  path: string,
  address: string,
  more: Partial<PodUpsert> & { readonly now?: Instant } = {},
): Promise<StoredPod> {
  const { now, ...post } = more
  const [namespace = '', name = ''] = path.split('/')
  const given = { namespace, name, addresses: address === '' ? [] : [address], startedAt: at('2026-07-01'), ...post }
  const stored = await store.putPod(given, now ?? noon)
  if (stored === undefined) throw new Error(`${path} was not stored`)
  return stored
}

export async function putService(
  store: Store,
  path: string,
  address: string,
  more: Partial<ServiceUpsert> = {},
): Promise<void> {
  const [namespace = '', name = ''] = path.split('/')
  const addresses = address === '' ? [] : [{ address, kind: 'cluster' as const }]
  await store.putService({ namespace, name, addresses, isComplete: true, ...more }, noon)
}

/** Builds a flow from `shop/web` to an address on TCP 5432. */
export function egress(
  peerAddress: string | null,
  time: string | Instant,
  more: Partial<IncomingFlow> = {},
): IncomingFlow {
  return {
    pod: { namespace: 'shop', name: 'web', address: '10.0.0.1' },
    direction: 'EGRESS',
    protocol: 'TCP',
    ownPort: 0,
    peerAddress,
    peerPort: 5432,
    decision: 'ALLOW',
    time: typeof time === 'number' ? time : at(time),
    ...more,
  }
}

/** Ingests rows without an age limit, unless the batch sets one. */
export function ingest(
  store: Store,
  rows: readonly IncomingFlow[],
  more: Partial<FlowBatch> = {},
): Promise<IngestResult> {
  return store.ingest({ rows, now: noon, limits: { futureSeconds: 400 * 86_400, pastSeconds: 400 * 86_400 }, ...more })
}

export async function allFlows(store: Store): Promise<readonly StoredFlow[]> {
  const rows: StoredFlow[] = []
  for await (const page of store.streamFlows(matchAllFlowsFilter)) rows.push(...page)
  return rows
}

/** Returns text such as `pod shop/db-0`, or null. */
export function peerOf(flow: StoredFlow | undefined): string | null {
  if (flow === undefined) throw new Error('there is no such row')
  return flow.peer === null ? null : `${flow.peer.kind} ${flow.peer.namespace}/${flow.peer.name}`
}

/** Stores one row and returns its resolved peer. */
export async function stamped(store: Store, row: IncomingFlow): Promise<string | null> {
  await ingest(store, [row])
  return peerOf(
    (await allFlows(store)).find((flow) => flow.peerAddress === row.peerAddress && flow.firstSeen === row.time),
  )
}
