/** Stores a batch of flows. Invalid rows are reported, and the rest are stored exactly once, even under concurrency. */

import { randomUUID } from 'node:crypto'
import { badArgument, errorMessageOf } from '#base/failure'
import { canonicalAddress, classifyAddress } from '#flows/address'
import type { BadRow, IncomingFlow } from '#flows/flow'
import { type Instant, printDay } from '#flows/instant'
import { validateIncomingFlow } from '#flows/validate-incoming-flow'
import { blankAsNull } from '#wire/traffic-row'
import { isSharded } from '../engines/distribute'
import { arrayLiteral, type Engine, type Session, type Statement } from '../engines/engine'
import { hashUuid, jsonOrNull } from '../name-sets'
import type { FlowBatch, IngestLimits, IngestResult } from '../store'
import { duplicateRowReceipt, ingestStatements } from './ingest-sql'
import { type IsOfRow, retryBatch } from './retry-batch'
import { signalsLiteral } from './signals-sql'

/** A row with its index in the batch. */
type Placed = { readonly index: number; readonly flow: IncomingFlow }

/** `digest` covers all rows, valid or not. `wantsKeys` returns the written keys, for live listeners. */
type Settings = {
  readonly key: string | null
  readonly digest: string | null
  readonly now: Instant
  readonly wantsKeys: boolean
}

type Written = IngestResult & { readonly keys: readonly string[] }

type Counts = {
  readonly stored: number
  readonly merged: number
  /** Responses stored before digests were introduced have none. */
  readonly replay: (Omit<IngestResult, 'isReplay'> & { readonly digest?: string }) | null
  readonly written: readonly string[] | null
}

const defaultLimits: IngestLimits = { futureSeconds: 300, pastSeconds: 14 * 86_400 }
/** From this batch size, database CPU time dominates. Below it, the round trip does. */
const bulkRows = 100

export async function ingest(engine: Engine, batch: FlowBatch, wantsKeys: boolean): Promise<Written> {
  const { good, bad } = sort(batch)
  const key = batch.idempotencyKey ?? null
  const settings: Settings = { key, digest: key === null ? null : digestOf(batch.rows), now: batch.now, wantsKeys }
  const connections = good.length < bulkRows ? await connectionsOf(engine) : engine.bulk
  return retryBatch(
    engine,
    () => daysOf(good),
    async (isOfRow) => {
      try {
        return await storeAll(connections, good, settings, bad)
      } catch (error) {
        if (!isOfRow(error)) throw error
        return await storeOneByOne(connections, good, settings, bad, isOfRow)
      }
    },
  )
}

/** Stores the rows that `prepare` returns, in one transaction with its own writes. A retry runs `prepare` again. */
export async function ingestPrepared(
  engine: Engine,
  { now, limits, wantsKeys }: { readonly now: Instant; readonly limits: IngestLimits; readonly wantsKeys: boolean },
  prepare: (session: Session) => Promise<readonly IncomingFlow[]>,
): Promise<Written> {
  let attempted: readonly Placed[] = []
  const connections = await connectionsOf(engine)
  const store = (write: typeof storeHalves, isOfRow: IsOfRow): Promise<Written> =>
    connections.transaction(async (session) => {
      const { good, bad } = sort({ rows: await prepare(session), now, limits })
      attempted = good
      if (good.length === 0) return { stored: 0, merged: 0, bad, isReplay: false, keys: [] }
      const written = await write(session, good, { key: null, digest: null, now, wantsKeys }, isOfRow)
      return { ...written, bad: [...bad, ...written.bad] }
    })
  return retryBatch(
    engine,
    () => daysOf(attempted),
    (isOfRow) =>
      store((session, rows, settings) => storeAll(session, rows, settings, []), isOfRow).catch((error: unknown) => {
        if (!isOfRow(error)) throw error
        return store(storeHalves, isOfRow)
      }),
  )
}

/** Citus opens one worker connection per shard for each batch, so only the small pool, which keeps those open, writes to it. */
async function connectionsOf(engine: Engine): Promise<Engine['bulk']> {
  return (await isSharded(engine)) ? engine.bulk : engine
}

function daysOf(rows: readonly Placed[]): readonly string[] {
  return rows.map(({ flow }) => printDay(flow.time))
}

/** Hashes a batch without its row IDs, because a client may generate new IDs on each retry. */
function digestOf(rows: readonly IncomingFlow[]): string {
  return hashUuid(JSON.stringify(rows.map(({ id: _id, ...row }) => row)))
}

function sort(batch: FlowBatch): { readonly good: readonly Placed[]; readonly bad: readonly BadRow[] } {
  const limits = { ...defaultLimits, ...batch.limits, now: batch.now }
  const good: Placed[] = []
  const bad: BadRow[] = []
  for (const [index, flow] of batch.rows.entries()) {
    const complaint = validateIncomingFlow(flow, limits)
    if (complaint === undefined) good.push({ index, flow })
    else bad.push({ index, ...complaint })
  }
  return { good, bad }
}

async function storeAll(
  session: Session,
  good: readonly Placed[],
  settings: Settings,
  bad: readonly BadRow[],
): Promise<Written> {
  const { rows } = await session.query<Counts>(statementFor(good, settings, bad))
  const [counts] = rows
  if (counts?.replay != null) return replayed(counts.replay, settings)
  return { stored: counts?.stored ?? 0, merged: counts?.merged ?? 0, bad, isReplay: false, keys: counts?.written ?? [] }
}

/** Rejects a different batch that reuses a key, because replaying the first response would lose its rows. */
function replayed({ digest, ...answer }: NonNullable<Counts['replay']>, settings: Settings): Written {
  if (digest === undefined || digest === settings.digest) return { ...answer, isReplay: true, keys: [] }
  throw badArgument(
    `the Idempotency-Key ${settings.key} was used for another batch, and nothing was stored; use a unique key for each batch`,
  )
}

/** The database rejected a row that passed validation. Bisects the batch in one transaction to find it. */
function storeOneByOne(
  connections: Engine['bulk'],
  good: readonly Placed[],
  settings: Settings,
  bad: readonly BadRow[],
  isOfRow: IsOfRow,
): Promise<Written> {
  return connections.transaction(async (session) => {
    const found = await storeHalves(session, good, { ...settings, key: null }, isOfRow)
    const all = [...bad, ...found.bad].sort((left, right) => left.index - right.index)
    const answer = { stored: found.stored, merged: found.merged, bad: all }
    if (settings.key !== null) {
      await session.query({
        text: `insert into ingest_batches (batch_key, answer, stored_at)
          values ($1, $2::jsonb, timestamptz 'epoch' + $3::int8 * interval '1 microsecond')`,
        values: [settings.key, JSON.stringify({ ...answer, digest: settings.digest }), settings.now],
      })
    }
    return { ...answer, isReplay: false, keys: found.keys }
  })
}

async function storeHalves(
  session: Session,
  rows: readonly Placed[],
  settings: Settings,
  isOfRow: IsOfRow,
): Promise<Written> {
  await session.query({ text: 'savepoint part' })
  try {
    const written = await storeAll(session, rows, settings, [])
    await session.query({ text: 'release savepoint part' })
    return written
  } catch (error) {
    if (!isOfRow(error)) throw error
    await session.query({ text: 'rollback to savepoint part' })
    const [only] = rows
    if (rows.length === 1 && only !== undefined) return refuse(only, error)
    const middle = rows.length >> 1
    const first = await storeHalves(session, rows.slice(0, middle), settings, isOfRow)
    const second = await storeHalves(session, rows.slice(middle), settings, isOfRow)
    return {
      stored: first.stored + second.stored,
      merged: first.merged + second.merged,
      bad: [...first.bad, ...second.bad],
      isReplay: false,
      keys: [...first.keys, ...second.keys],
    }
  }
}

function refuse({ index }: Placed, error: unknown): Written {
  const message = errorMessageOf(error)
  return { stored: 0, merged: 0, bad: [{ index, field: '', message }], isReplay: false, keys: [] }
}

function statementFor(placed: readonly Placed[], settings: Settings, bad: readonly BadRow[]): Statement {
  const list = (pick: (flow: IncomingFlow) => string | number | null): string =>
    arrayLiteral(placed.map(({ flow }) => pick(flow)))
  const isCaptured = placed.some(({ flow }) => (flow.detail ?? flow.packets ?? flow.bytes) !== undefined)
  const captured: typeof list = isCaptured ? list : () => '{}'
  const peers = placed.map(({ flow }) => addressOrNull(flow.peerAddress))
  return {
    ...ingestStatements[placed.length < bulkRows ? 'small' : 'large'],
    values: [
      list((flow) => (flow.id !== undefined && isUuid(flow.id) ? flow.id : randomUUID())),
      list((flow) => flow.time),
      list((flow) => flow.hits ?? 1),
      list((flow) => blankAsNull(flow.pod.namespace)),
      list((flow) => flow.pod.name),
      list((flow) => blankAsNull(flow.pod.uid ?? null)),
      list((flow) => addressOrNull(flow.pod.address)),
      list((flow) => flow.direction),
      list((flow) => flow.protocol.toUpperCase()),
      list((flow) => flow.ownPort),
      arrayLiteral(peers),
      list((flow) => flow.peerPort),
      list((flow) => flow.decision.toUpperCase()),
      arrayLiteral(peers.map(classifyAddress)),
      settings.key,
      settings.now,
      JSON.stringify(bad),
      settings.wantsKeys,
      settings.digest,
      captured((flow) => flow.packets ?? null),
      captured((flow) => flow.bytes ?? null),
      captured((flow) => jsonOrNull(flow.detail)),
      receiptsOf(placed),
      placed.some(({ flow }) => flow.signals) ? list((flow) => signalsLiteral(flow.signals)) : '{}',
    ],
  }
}

/** Computes each row's deduplication key. It covers the whole row, because a sender may give one ID to different flows. */
function receiptsOf(placed: readonly Placed[]): string {
  const seen = new Set<string>()
  const receipts = placed.map(({ flow }) => {
    if (!flow.id) return null
    const receipt = hashUuid(JSON.stringify(flow))
    if (seen.has(receipt)) return duplicateRowReceipt
    seen.add(receipt)
    return receipt
  })
  return arrayLiteral(seen.size === 0 ? [] : receipts)
}

function isUuid(text: string): boolean {
  return /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i.test(text)
}

function addressOrNull(text: string | null): string | null {
  return text === null || text.trim() === '' ? null : canonicalAddress(text)
}
