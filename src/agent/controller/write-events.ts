/** Writes the Events that the broker wants, at a bounded rate, and renews them while their cause lasts. */
import { setTimeout as sleep } from 'node:timers/promises'
import { Check } from 'typebox/value'
import { errorMessageOf } from '#base/failure'
import { parseJsonOrUndefined, recordOf } from '#base/json'
import { type ClusterClient, httpStatusOf } from '#sources/cluster/client'
import { type WantedEvent, WantedEvents } from '#wire/applied-record'
import { type ReportOptions, rejection, send } from './report-services'

/** The API server deletes an Event an hour after its last write. `retryMs` also limits how often a message changes. */
const defaultTiming = { pollMs: 5000, retryMs: 30_000, renewMs: 300_000 }
const maxWritesOfPoll = 25

type Attempt = { readonly timeMs: number; readonly message: string; readonly problem: string | undefined }

export function writeEvents(
  { client, broker, log }: ReportOptions,
  { pollMs, retryMs, renewMs } = defaultTiming,
): { readonly stop: () => void } {
  const stopping = new AbortController()
  const attempts = new Map<string, Attempt>()
  let permission: Omit<Attempt, 'message'> = { timeMs: 0, problem: undefined }

  function currentProblem(): string | undefined {
    return permission.problem ?? [...attempts.values()].find(({ problem }) => problem !== undefined)?.problem
  }

  async function readWanted(): Promise<readonly WantedEvent[]> {
    const { status, text } = await send(broker, '/api/v1/policy-events', { problem: currentProblem()?.slice(0, 1000) })
    // The broker has no cluster objects.
    if (status === 404) return []
    const body = parseJsonOrUndefined(text)
    if (status !== 200 || !Check(WantedEvents, body)) throw rejection(status, text)
    return body.items
  }

  function isDue({ name, message }: WantedEvent): boolean {
    const last = attempts.get(name)
    if (last === undefined) return true
    const isUpToDate = last.problem === undefined && last.message === message
    return Date.now() - last.timeMs >= (isUpToDate ? renewMs : retryMs)
  }

  async function poll(): Promise<void> {
    if (Date.now() - permission.timeMs >= retryMs)
      permission = { problem: await readMissingPermission(client), timeMs: Date.now() }
    const wanted = await readWanted()
    const names = new Set(wanted.map(({ name }) => name))
    for (const name of attempts.keys()) if (!names.has(name)) attempts.delete(name)
    if (permission.problem !== undefined) return
    const writtenMs = ({ name }: WantedEvent): number => attempts.get(name)?.timeMs ?? 0
    const due = wanted.filter(isDue).sort((a, b) => writtenMs(a) - writtenMs(b))
    for (const event of due.slice(0, maxWritesOfPoll)) {
      if (stopping.signal.aborted) return
      // A quota or the deletion of one namespace must not keep the others from their Events.
      const problem = await writeEvent(client, event).then(() => undefined, errorMessageOf)
      attempts.set(event.name, { timeMs: Date.now(), message: event.message, problem })
    }
  }

  async function run(): Promise<void> {
    let logged: string | undefined
    do {
      const problem = await poll().then(currentProblem, errorMessageOf)
      if (problem !== undefined && problem !== logged && !stopping.signal.aborted)
        log.warn(`cannot write the Events of ${broker.url}: ${problem}; retrying`)
      logged = problem
    } while (await sleep(pollMs, true, { signal: stopping.signal }).catch(() => false))
  }

  void run()
  return { stop: () => stopping.abort() }
}

/** A missing permission must show before the first outage. */
async function readMissingPermission(client: ClusterClient): Promise<string | undefined> {
  for (const verb of ['create', 'patch']) {
    const { status } = await client.create('/apis/authorization.k8s.io/v1/selfsubjectaccessreviews', {
      apiVersion: 'authorization.k8s.io/v1',
      kind: 'SelfSubjectAccessReview',
      spec: { resourceAttributes: { verb, group: '', resource: 'events' } },
    })
    if (recordOf(status).allowed !== true)
      return `the controller may not ${verb} Events; upgrade the chart, or grant it create and patch on events in every namespace`
  }
  return undefined
}

/** Uses the core API, because events.k8s.io cannot change a message. An earlier leader can have created the Event. */
async function writeEvent(client: ClusterClient, event: WantedEvent): Promise<void> {
  const { name, object, reason, message, count } = event
  const path = `/api/v1/namespaces/${object.namespace}/events`
  const changing = {
    // A patch that changes nothing would not postpone the deletion.
    metadata: { name, annotations: { 'portolan.dev/renewed': new Date().toISOString() } },
    message,
    count,
    firstTimestamp: event.firstTime,
    lastTimestamp: event.lastTime,
  }
  try {
    await client.patch(`${path}/${name}`, changing)
  } catch (error) {
    if (httpStatusOf(error) !== 404) throw error
    await client.create(path, {
      ...changing,
      // kubernetes-event-exporter discards a new Event whose lastTimestamp is more than five seconds old.
      lastTimestamp: new Date().toISOString(),
      apiVersion: 'v1',
      kind: 'Event',
      type: 'Warning',
      reason,
      involvedObject: object,
      source: { component: 'portolan' },
    })
  }
}
