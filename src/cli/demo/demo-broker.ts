/** The demo's broker, with the embedded database and a clock that continues from the recorded day. */
import { Failure } from '#base/failure'
import { buildTokenRegistry } from '#broker/auth/tokens'
import { type Clock, systemClock } from '#broker/clock'
import { listenWithFallbackPort } from '#broker/http/open-port'
import { openLog } from '#broker/log'
import { requestTimeoutSeconds } from '#broker/review/start-review-server'
import { readSettings, type Settings } from '#broker/settings'
import { type BrokerOptions, type RunningBroker, startBroker } from '#broker/start-broker'
import { openStore } from '#broker/store/open-store'
import type { Store } from '#broker/store/store'
import { type Instant, parseInstant } from '#flows/instant'
import type { Io } from '../io'
import { version } from '../version'
import type { SampleDayMessage } from './demo-day'

export type DemoBroker = {
  readonly url: string
  readonly play: (messages: readonly SampleDayMessage[]) => Promise<ReplayCounts>
  readonly stop: () => Promise<void>
}

export type ReplayCounts = { readonly pods: number; readonly services: number; readonly flows: number }

export type DemoBrokerOptions = {
  readonly data: string
  readonly listen: { readonly address: string; readonly port: number }
  /** Use another port if this one is busy. */
  readonly mayMove: boolean
}

/** A clock that can be set to any time and then runs normally. */
type PlayedClock = Clock & { readonly set: (time: Instant) => void }

function playedClock(): PlayedClock {
  let offset = 0
  return {
    now: () => systemClock.now() + offset,
    after: systemClock.after,
    set: (time) => {
      offset = time - systemClock.now()
    },
  }
}

/**
 * No agent reports pods after the replay, so the stale pod sweep is off. A short audit interval shows the effect of a new
 * policy quickly.
 */
const settings: Settings = {
  ...readSettings({}).settings,
  staleAliveSeconds: 0,
  auditIntervalSeconds: 2,
  requestTimeoutSeconds,
}

export async function startDemoBroker(io: Io, options: DemoBrokerOptions): Promise<DemoBroker> {
  const clock = playedClock()
  const store = await openStore({ data: options.data })
  try {
    const broker = await startDemoBrokerOn(io, { store, clock, isSample: true }, options)
    return {
      url: broker.url,
      play: (messages) => playDay({ store, clock, url: broker.url }, messages),
      stop: broker.stop,
    }
  } catch (error) {
    await store.close()
    throw error
  }
}

type Parts = { readonly store: Store; readonly clock: PlayedClock }

export function startDemoBrokerOn(
  io: Io,
  parts: Pick<BrokerOptions, 'store' | 'clock' | 'objects' | 'isSample' | 'checkout'>,
  { listen, mayMove }: DemoBrokerOptions,
): Promise<RunningBroker> {
  const start = (port: number): Promise<RunningBroker> =>
    startBroker({
      ...parts,
      listen: { address: listen.address, port },
      settings,
      tokens: buildTokenRegistry([]),
      isInsecure: false,
      allowedOrigins: [],
      version,
      log: openLog(io.err, 'error'),
    })
  return mayMove ? listenWithFallbackPort(listen.port, start) : start(listen.port)
}

type Player = Parts & { readonly url: string }

/** Replays the day. Replaying it into the same database does not count messages twice. */
async function playDay(player: Player, messages: readonly SampleDayMessage[]): Promise<ReplayCounts> {
  const played = { pods: 0, services: 0, flows: 0 }
  for (const message of messages) {
    const now = parseInstant(message.at) ?? 0
    player.clock.set(now)
    if (message.kind === 'late-pass') {
      await player.store.passes.lateResolve(now, { windowSeconds: settings.lateResolveWindowSeconds })
      continue
    }
    await post(player.url, message)
    if (message.kind === 'pod') played.pods++
    else if (message.kind === 'service') played.services++
    else if (message.kind === 'flows') played.flows += observations(message.body)
  }
  await player.store.passes.foldEdges(player.clock.now())
  return played
}

function observations(rows: unknown): number {
  return (rows as readonly { readonly hits: number }[]).reduce((sum, { hits }) => sum + hits, 0)
}

async function post(url: string, { path, body, at }: SampleDayMessage): Promise<void> {
  const response = await fetch(`${url}${path}`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json', 'Idempotency-Key': `demo ${at}` },
    body: JSON.stringify(body),
  })
  if (response.ok) return void (await response.arrayBuffer())
  throw new Failure('broker.refused', `${path} was refused (${response.status}): ${await response.text()}`)
}
