/** Schedules the background jobs. A job never overlaps itself, and a failed run does not stop later runs. */

import type { JobResult } from '#broker/store/store'
import { silentAfterSeconds } from '#flows/agent-coverage'
import { type Instant, microsPerSecond } from '#flows/instant'
import { auditPendingFlows } from './audit/audit-pending-flows'
import type { Broker } from './broker'
import { runPeriodically } from './clock'
import { retireAgents } from './deleted-nodes'
import { trackIncidents } from './nodes/track-incidents'
import { cachedDirectory } from './store-directory'

type Pass = {
  readonly name: string
  readonly run: (now: Instant) => Promise<JobResult<object>>
  /** The field of the job's result that the metrics count as rows. */
  readonly rows?: string
}

type Loop = { readonly firstAfterMs: number; readonly thenEveryMs: number; readonly passes: readonly Pass[] }

export type BackgroundJobs = { readonly stop: () => Promise<void> }

export function startBackgroundJobs(broker: Broker): BackgroundJobs {
  const loops = planLoops(broker).map(({ passes, ...timing }) =>
    runPeriodically(broker.clock, timing, async () => {
      for (const pass of passes) await runPass(broker, pass)
    }),
  )
  return {
    stop: async () => {
      await Promise.all(loops.map((loop) => loop.stop()))
    },
  }
}

const hourMs = 3_600_000

function planLoops(broker: Broker): readonly Loop[] {
  const { store, settings } = broker
  const { passes } = store
  const resolveMs = settings.lateResolveIntervalSeconds * 1000
  return [
    {
      firstAfterMs: resolveMs,
      thenEveryMs: resolveMs,
      passes: [
        ...when(settings.lateResolveWindowSeconds > 0, {
          name: 'late-resolve',
          rows: 'resolved',
          run: (now: Instant) => passes.lateResolve(now, { windowSeconds: settings.lateResolveWindowSeconds }),
        }),
        { name: 'review-owners', rows: 'changes', run: passes.reviewOwners },
        ...when(settings.staleAliveSeconds > 0, {
          name: 'stale-alive',
          rows: 'died',
          run: (now: Instant) => passes.sweepStale(now, { staleSeconds: settings.staleAliveSeconds }),
        }),
      ],
    },
    {
      firstAfterMs: settings.foldIntervalSeconds * 1000,
      thenEveryMs: settings.foldIntervalSeconds * 1000,
      passes: [{ name: 'fold-edges', rows: 'folded', run: (now) => passes.foldEdges(now) }],
    },
    {
      firstAfterMs: settings.auditIntervalSeconds * 1000,
      thenEveryMs: settings.auditIntervalSeconds * 1000,
      passes: [{ name: 'audit', rows: 'judged', run: auditRun(broker) }],
    },
    {
      firstAfterMs: 60_000,
      thenEveryMs: 60_000,
      // Summing traffic in the background would block ingest on the embedded database, so it runs only on PostgreSQL.
      passes: [
        store.engine === 'postgres'
          ? { name: 'sum-traffic', rows: 'days', run: (now) => passes.sumTraffic(now) }
          : { name: 'vacuum-queues', run: () => passes.vacuumQueues() },
      ],
    },
    {
      firstAfterMs: 60_000,
      thenEveryMs: 60_000,
      passes: [{ name: 'track-incidents', rows: 'changed', run: () => trackIncidents(broker) }],
    },
    ...when(broker.hasNode !== undefined, {
      // Delay the first run, because every agent looks silent right after the broker was down.
      firstAfterMs: silentAfterSeconds * 1000,
      thenEveryMs: 5000,
      passes: [{ name: 'retire-agents', rows: 'retired', run: (now: Instant) => retireAgents(broker, now) }],
    }),
    {
      firstAfterMs: hourMs,
      thenEveryMs: hourMs,
      passes: [{ name: 'partitions', rows: 'made', run: (now) => passes.ensurePartitions(now) }],
    },
    {
      // After the broker was down, the agents first send their backlog.
      firstAfterMs: hourMs / 4,
      thenEveryMs: hourMs / 2,
      passes: [{ name: 'sample-runs', rows: 'changed', run: (now) => passes.sampleRuns(now, settings.memoryDays) }],
    },
    {
      // Delay the first run, so that a crash-looping broker does not spend each start on retention.
      firstAfterMs: 60_000,
      thenEveryMs: settings.retentionIntervalSeconds * 1000,
      passes: [
        { name: 'retention', rows: 'deletedPods', run: (now) => passes.retain(now, retentionSettings(settings)) },
        ...when(store.engine === 'embedded', { name: 'vacuum', run: () => passes.vacuum() }),
      ],
    },
  ]
}

/** Flows whose peer may still be resolved are audited after the late resolution job. */
function auditRun({ store, clock, settings, metrics }: Broker): Pass['run'] {
  const directory = cachedDirectory(store, clock)
  return async (now) => {
    const answer = await store.passes.audit(now, {
      windowSeconds: settings.lateResolveWindowSeconds,
      prepare: async (objects) => auditPendingFlows(objects, await directory()),
    })
    if (answer.kind === 'done') metrics.auditDropped.inc(answer.done.lost)
    return answer
  }
}

function when<Item>(condition: boolean, item: Item): readonly Item[] {
  return condition ? [item] : []
}

/** When verdict retention is off, terminated pods are kept for a week, as in kguardian. */
const podDaysWithoutVerdicts = 7

export function retentionSettings(settings: Broker['settings']) {
  return {
    flowDays: settings.flowRetentionDays,
    podDays: settings.verdictRetentionDays === 0 ? podDaysWithoutVerdicts : settings.verdictRetentionDays,
    verdictDays: settings.verdictRetentionDays,
    memoryDays: settings.memoryDays,
    batchRows: settings.retentionBatchRows,
  }
}

async function runPass({ clock, metrics, log }: Broker, { name, run, rows }: Pass): Promise<void> {
  const started = clock.now()
  try {
    const answer = await run(started)
    metrics.passRuns.inc({ pass: name, outcome: answer.kind })
    if (answer.kind === 'done') {
      const count: unknown = rows === undefined ? 0 : (answer.done as Readonly<Record<string, unknown>>)[rows]
      if (typeof count === 'number') metrics.passRows.inc({ pass: name }, count)
      log.debug({ pass: name, ...answer.done }, 'background job finished')
    }
  } catch (error) {
    metrics.passRuns.inc({ pass: name, outcome: 'failed' })
    log.warn({ pass: name, err: error }, 'background job failed; it will run again')
  }
  metrics.passSeconds.inc({ pass: name }, Math.max(0, (clock.now() - started) / microsPerSecond))
}
