/** Adds up the flows that a review cannot tell apart, and finds the flows of such a sum again. */

import { badArgument } from '#base/failure'
import { compareText } from '#base/text'
import type { FlowFilter } from '#flows/filter'
import type { StoredFlow } from '#flows/flow'
import type { SummedPod } from '#flows/flow-sum'
import { arrayLiteral, type Engine, type Session } from '../engines/engine'
import { addDailyTotals, type ConnectionTotal, createTotals, type Totals } from './add-daily-totals'
import type { SqlConditions } from './conditions'
import { connectionKeySql } from './connection-key'
import { streamPages } from './paging'
import { readDailyTotals } from './read-daily-totals'
import { flowFromRow, flowRowsByKeys, readFlows } from './read-flows'

export type SumLimits = {
  /** The flows that one statement adds up. */
  readonly sliceRows: number
  /** The sums that one read keeps in memory. It then sends them and starts anew, so a connection can have several. */
  readonly maxSums: number
  readonly pageRows: number
}

/** The embedded database runs one statement at a time, so ingest waits for each. */
const limitsByEngine: Readonly<Record<Engine['kind'], SumLimits>> = {
  embedded: { sliceRows: 4000, maxSums: 100_000, pageRows: 1000 },
  postgres: { sliceRows: 100_000, maxSums: 100_000, pageRows: 2000 },
}

type FlowPages = AsyncGenerator<readonly StoredFlow[], void, undefined>

/** Yields the latest flow of each connection, with the counts and times of all. An empty page shows that it is still adding up. */
export async function* streamSums(engine: Engine, filter: FlowFilter, limits = limitsByEngine[engine.kind]): FlowPages {
  let totals = createTotals()
  for await (const slice of readDailyTotals(engine, filter, limits.sliceRows)) {
    addDailyTotals(totals, slice)
    yield []
    if (totals.connections.size < limits.maxSums) continue
    yield* describeTotals(engine, filter, totals, limits)
    totals = createTotals()
  }
  yield* describeTotals(engine, filter, totals, limits)
}

/**
 * For a reader that takes each row for the traffic of one pod. Such a reader would miss pod starts and breaches in sums,
 * so it gets them only from PostgreSQL, which can have too many flows to send.
 */
export async function* streamConnections(engine: Engine, filter: FlowFilter): FlowPages {
  if (engine.kind === 'embedded') return yield* streamPages((page) => readFlows(engine, filter, page))
  for await (const page of streamSums(engine, filter)) yield page.map(({ sum: _, ...flow }) => flow)
}

/** The day and the key of a total's latest flow, as `flowRowsByKeys` takes them. */
const keyOfLatest = ({ latest }: ConnectionTotal): string => `${latest.slice(-46, -36)} ${latest.slice(-36)}`

async function* describeTotals(
  session: Session,
  filter: FlowFilter,
  { connections, podsByRelease }: Totals,
  { pageRows }: SumLimits,
): FlowPages {
  const newestFirst = [...connections.values()].sort((a, b) => compareText(b.latest, a.latest))
  for (let start = 0; start < newestFirst.length; start += pageRows) {
    const totals = newestFirst.slice(start, start + pageRows)
    const rows = await flowRowsByKeys(session, totals.map(keyOfLatest))
    const rowsByKey = new Map(rows.map((row) => [`${row.day} ${row.flow_key}`, row]))
    yield totals.flatMap((total) => {
      const row = rowsByKey.get(keyOfLatest(total))
      if (row === undefined) return []
      // The first sum of a release lists its pods.
      const pods = [...(podsByRelease.get(total.release)?.values() ?? [])]
      podsByRelease.delete(total.release)
      return sumOf(total, flowFromRow(row), pods)
    })
    const moved = totals.filter((total) => !rowsByKey.has(keyOfLatest(total)))
    if (moved.length > 0) yield* streamMoved(session, filter, moved)
  }
}

function sumOf(total: ConnectionTotal, latest: StoredFlow, podsOfRelease: readonly SummedPod[]): StoredFlow {
  const { hash, release, firstSeen, lastSeen, hits, packets, bytes, days, dailyBytes } = total
  const isOneFlow = days.length === 1 && hits <= latest.hits && firstSeen >= latest.firstSeen
  if (isOneFlow && podsOfRelease.length === 0) return latest
  const { signals: _, ...flow } = latest
  const { name, uid, address, workload } = flow.pod
  const isOfPod = release === ''
  const bytesByDate = days.flatMap((day, place) => (dailyBytes[place] ? [[day, dailyBytes[place]] as const] : []))
  const hasDailyBytes = days.length > 1 && bytesByDate.length > 0 && flow.direction === 'EGRESS' && flow.peer === null
  return {
    ...flow,
    firstSeen,
    lastSeen,
    hits,
    sum: {
      id: `${hash}/${isOfPod ? name : (workload?.name ?? name)}`,
      pods: isOfPod ? [{ name, uid, address, firstSeen, lastSeen }] : podsOfRelease,
    },
    ...(packets !== null && { packets }),
    ...(bytes !== null && { bytes }),
    ...(days.length > 1 && { days }),
    ...(hasDailyBytes && { dailyBytes: Object.fromEntries(bytesByDate) }),
  }
}

/**
 * Yields the single flows of the totals whose latest flow has got another key during the read, as when its peer is resolved late.
 * Their other flows can have changed too, so it takes every flow of that time and address. Counting one twice is better than losing it.
 */
async function* streamMoved(session: Session, filter: FlowFilter, moved: readonly ConnectionTotal[]): FlowPages {
  const readWhere = (condition: (on: SqlConditions) => string): FlowPages =>
    streamPages((page) =>
      readFlows(session, filter, page, (on) => {
        const spans = moved.map(
          ({ firstSeen, lastSeen }) => `f.first_seen between ${on.instant(firstSeen)} and ${on.instant(lastSeen)}`,
        )
        on.add(`(${spans.join(' or ')}) and (${condition(on)})`)
      }),
    )
  const isLatest = (on: SqlConditions): string =>
    `f.last_seen in (${moved.map(({ lastSeen }) => on.instant(lastSeen))})`
  const addresses = new Set<string | null>()
  for await (const page of readWhere(isLatest)) for (const { peerAddress } of page) addresses.add(peerAddress)
  const hashes = moved.map(({ hash }) => hash)
  yield* readWhere(
    (on) =>
      `${isLatest(on)} or f.peer_ip = any(${on.parameter(arrayLiteral([...addresses]))}::text[]) or ${hasHashSql(on, hashes)}`,
  )
}

/** Yields the flows that the sums with these ids have added up. An id is a hash, and the name of a workload or a pod. */
export function streamFlowsOfSums(session: Session, filter: FlowFilter, ids: readonly string[]): FlowPages {
  const parts = ids.map((id) => {
    const [, hash, name] = /^(-?\d{1,19})\/(.+)$/s.exec(id) ?? []
    if (hash === undefined || name === undefined || BigInt.asIntN(64, BigInt(hash)) !== BigInt(hash))
      throw badArgument('invalid sum; use the value of sum.id from a row of this route')
    return { hash, name }
  })
  const narrow = (on: SqlConditions): void => {
    const names = `any(${on.parameter(arrayLiteral([...new Set(parts.map(({ name }) => name))]))}::text[])`
    on.add(`(f.pod_workload_name = ${names} or f.pod_name = ${names})`)
    const hashes = parts.map(({ hash }) => hash)
    on.add(hasHashSql(on, hashes))
  }
  return streamPages((page) => readFlows(session, filter, page, narrow))
}

function hasHashSql(on: SqlConditions, hashes: readonly string[]): string {
  return `${connectionKeySql} = any(${on.parameter(arrayLiteral(hashes))}::int8[])`
}
