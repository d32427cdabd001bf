/** Fills a store with two weeks of sample traffic that ends now, and keeps adding to it. */
import { runPeriodically, systemClock } from '#broker/clock'
import type { Store } from '#broker/store/store'
import type { Directory } from '#flows/directory'
import type { IncomingFlow } from '#flows/flow'
import type { Instant } from '#flows/instant'
import { scanFlows, theftFlows } from './sample-intrusion'
import { exportFlows, type SamplePod, sampleFlowAt, sampleFlowsOfPod } from './sample-traffic'

const second = 1e6
const minute = 60 * second
const hour = 60 * minute
const day = 24 * hour
const earlierDays = 13
/** How long before the demo its agents have started. The pods follow a minute later. */
export const recordMicros = earlierDays * day + hour + minute
const tickSeconds = 2
/** Backup pods use this IP first. An unreported pod has it next, and then analytics/report. */
const recycledAddress = '10.244.1.31'
const reportAgeHours = 5
const incidentMinutes = 8

type Player = { readonly store: Store; readonly directory: Directory }

/** Plays the sample traffic into the store. Its history ends at `end`. */
export async function replaySample(
  store: Store,
  all: Directory,
  end: Instant,
): Promise<{ readonly stop: () => Promise<void> }> {
  const directory = { ...all, pods: all.pods.filter(({ addresses }) => addresses.length > 0) }
  const player = { store, directory }
  // Skip the history if the database already has it from an earlier run.
  if ((await store.serviceByName('payments', 'gateway')) === undefined) await playHistory(player, end)
  let lastBackup = systemClock.now() - 45 * second
  await playOnset(player, systemClock.now())
  return runPeriodically(systemClock, { firstAfterMs: 0, thenEveryMs: tickSeconds * 1000 }, async () => {
    const now = systemClock.now()
    await store.ingest({ rows: flowsOfPeriod(directory, now, tickSeconds), now })
    if (now - lastBackup < minute) return
    lastBackup = now
    await store.ingest({ rows: await runBackup(player, '10.244.1.30', now - 3 * second), now })
  })
}

function flowsOfPeriod(directory: Directory, time: Instant, seconds: number): IncomingFlow[] {
  const count = (perHour: number): number => Math.floor((perHour * seconds) / 3600 + Math.random())
  return directory.pods.flatMap((pod) => sampleFlowsOfPod(pod, directory, { time, count, hasIncidents: true }))
}

/** Plays the first minutes of the incidents, so that they have a history when the demo opens. */
async function playOnset({ store, directory }: Player, now: Instant): Promise<void> {
  const seconds = 30
  const steps = (incidentMinutes * 60) / seconds
  const rows = Array.from({ length: steps + 1 }, (_, step) => {
    const flows = flowsOfPeriod(directory, now - (steps - step) * seconds * second, seconds)
    return step === steps ? flows : flows.filter(isOfShop)
  })
  await store.ingest({ rows: rows.flat(), now })
  await store.passes.foldEdges(now)
}

/** True for the calls among which the incidents happen. The others get fewer samples, because each row delays the start. */
function isOfShop({ pod, peerPort }: IncomingFlow): boolean {
  return ['shop', 'payments', 'analytics'].includes(pod.namespace ?? '') && peerPort !== 53
}

async function playHistory(player: Player, now: Instant): Promise<void> {
  const { store, directory } = player
  const start = now - earlierDays * day - hour
  await putServices(store, directory, start)
  const running = directory.pods.filter(({ addresses }) => !addresses.includes(recycledAddress))
  await startPods(store, running, start)
  const rows = await playEarlierDays(player, running, now)
  for (let age = 24; age >= 0; age--) {
    const time = now - age * hour - (incidentMinutes + 1) * minute
    if (age % 4 === 3)
      rows.push(
        ...(await runBackup(player, age > reportAgeHours ? recycledAddress : '10.244.1.30', time - 10 * minute)),
      )
    if (age === reportAgeHours) await recycleAddress(player, time)
    const load =
      (0.85 + 0.4 * Math.cos((age - 3) / 3.8) + 0.06 * Math.sin(age * 5)) * (age === 0 ? (time % hour) / hour : 1)
    const count = (perHour: number): number => Math.ceil(perHour * load)
    const pods = age > reportAgeHours ? running : directory.pods
    const flows = pods.flatMap((pod) => sampleFlowsOfPod(pod, directory, { time, count }))
    rows.push(...(age % 4 === 1 ? flows : flows.filter(isOfShop)))
  }
  await store.ingest({ rows, now })
}

/** Runs the backups, and returns one sample for each day before the last, which the map shows hour by hour. */
async function playEarlierDays(player: Player, pods: readonly SamplePod[], now: Instant): Promise<IncomingFlow[]> {
  const { directory } = player
  const rows: IncomingFlow[] = []
  const events = new Map([
    [8, exportFlows],
    [3, scanFlows],
    [2, theftFlows],
    [1, exportFlows],
  ])
  for (let age = earlierDays; age >= 1; age--) {
    // The first sample follows the start of the pods, so that the record has what they call when they start.
    const time = now - age * day - hour + 5 * second
    const count = (perHour: number): number => Math.ceil(perHour * 20)
    const usual = pods.flatMap((pod) => sampleFlowsOfPod(pod, directory, { time, count }))
    rows.push(...usual, ...(events.get(age)?.(directory, time) ?? []))
    rows.push(...(await runBackup(player, '10.244.1.30', time + minute)))
  }
  return rows
}

async function recycleAddress({ store, directory: { pods } }: Player, now: Instant): Promise<void> {
  const successors = pods.filter(({ addresses }) => addresses.includes(recycledAddress))
  await startPods(store, successors, now - minute)
  const sample = { peer: recycledAddress, port: 5432, hits: 3, time: now - 40 * minute }
  await store.ingest({
    rows: pods.filter(({ name }) => name === 'db-0').map((pod) => sampleFlowAt(pod, 'INGRESS', sample)),
    now,
  })
}

/** Stores the life of a backup pod, and returns its flows. */
async function runBackup(
  { store, directory }: Player,
  address: string,
  start: Instant,
): Promise<readonly IncomingFlow[]> {
  const minutes = Math.floor(start / minute)
  const pod: SamplePod = {
    namespace: 'shop',
    name: `db-backup-${minutes}-${(minutes * 7919).toString(36).slice(-5)}`,
    addresses: [address],
    labels: { app: 'db-backup' },
    workload: { kind: 'CronJob', name: 'db-backup' },
    nodeName: 'node-a',
  }
  await startPods(store, [pod], start)
  await store.markDead(pod, start + 3 * second)
  return sampleFlowsOfPod(pod, directory, { time: start + second, count: (connections) => connections })
}

export async function putServices(store: Store, directory: Directory, start: Instant): Promise<void> {
  const posts = directory.services.map(({ namespace, name, addresses, selector, ports }) => ({
    namespace,
    name,
    selector,
    addresses: addresses.map((address) => ({ address, kind: 'cluster' as const })),
    isComplete: true,
    createdAt: start,
    record: { spec: { selector, ports } },
  }))
  await store.putServices(posts, start)
}

export async function startPods(store: Store, pods: readonly SamplePod[], startedAt: Instant): Promise<void> {
  const posts = pods.map((pod) => ({
    ...pod,
    startedAt,
    isHostNetwork: false,
    record: { metadata: { labels: pod.labels } },
  }))
  await store.putPods(posts, startedAt)
}
