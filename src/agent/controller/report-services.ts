/** Keeps the broker's Services equal to the cluster's: posts each change, and compares both lists every minute. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Logger } from 'pino'
import { errorMessageOf, Failure } from '#base/failure'
import { isRecord } from '#base/json'
import { escapeControlCharacters } from '#base/text'
import type { ClusterClient } from '#sources/cluster/client'
import { type ApiObject, startInformer } from '#sources/cluster/informer'

export type BrokerTarget = { readonly url: string; readonly token: () => string | undefined }

export type ReportOptions = {
  readonly client: ClusterClient
  readonly broker: BrokerTarget
  readonly log: Pick<Logger, 'warn'>
}
type ServiceId = { readonly namespace?: string; readonly name: string; readonly uid: string | null }
type Post = { readonly path: string; readonly body: object }

const resyncMs = 60_000
const retryMs = 2000
const requestTimeoutMs = 15_000
/** When the queue exceeds this size, the oldest updates are dropped. The next resync sends the current state. */
const maxQueued = 50_000

export function reportServices({ client, broker, log }: ReportOptions): { readonly stop: () => void } {
  /** In event order, so a deletion reaches the broker before the Service that reuses its ClusterIP. */
  const queue = new Map<string, Post>()
  let isResyncDue = false
  let isRunning = false
  let isStopped = false
  let lastError = ''

  function enqueue(key: string, post: Post): void {
    queue.delete(key)
    queue.set(key, post)
    if (queue.size > maxQueued) queue.delete(queue.keys().next().value ?? '')
    void drain()
  }

  function upsert(service: ApiObject): void {
    const ip = clusterIpOf(service)
    if (ip === undefined) return
    const { annotations: _, ...metadata } = service.metadata
    // A post can wait in the queue until after another Service has the ClusterIP, so it carries its own time.
    const body = { svc_ip: ip, service_spec: { ...service, metadata }, time_stamp: new Date().toISOString() }
    enqueue(metadata.uid, { path: '/svc/spec', body })
  }

  function remove({ namespace, name, uid }: ServiceId): void {
    enqueue(`delete ${uid}`, { path: '/api/v1/services/delete', body: { namespace, name, uid } })
  }

  /**
   * Compares the broker's Services with the cluster's. This covers deletions while no controller ran, and a broker that
   * lost its database.
   */
  async function resync(): Promise<void> {
    const stored = await listStored(broker)
    const live = [...informer.objects.values()].filter((service) => clusterIpOf(service) !== undefined)
    const liveUids = new Set(live.map(({ metadata }) => metadata.uid))
    const storedUids = new Set(stored.map(({ uid }) => uid))
    for (const one of stored) if (one.uid !== null && !liveUids.has(one.uid)) remove(one)
    for (const one of live) if (!storedUids.has(one.metadata.uid)) upsert(one)
    isResyncDue = false
  }

  async function step(): Promise<void> {
    const [next] = queue
    if (next === undefined) return resync()
    const [key, post] = next
    const { status, text } = await send(broker, post.path, post.body)
    // Retrying an invalid Service would block all others.
    if ([400, 413, 422].includes(status)) log.warn(rejection(status, text).message)
    else if (status !== 200) throw rejection(status, text)
    if (queue.get(key) === post) queue.delete(key)
  }

  async function drain(): Promise<void> {
    if (isRunning) return
    isRunning = true
    while (!isStopped && (queue.size > 0 || isResyncDue)) {
      try {
        await step()
        lastError = ''
      } catch (error) {
        const reason = errorMessageOf((error instanceof Error && error.cause) || error)
        if (reason !== lastError) log.warn(`cannot report Services to ${broker.url}: ${reason}; retrying`)
        lastError = reason
        await sleep(retryMs, undefined, { ref: false })
      }
    }
    isRunning = false
  }

  function requestResync(): void {
    isResyncDue = informer.hasSynced()
    void drain()
  }

  const informer = startInformer(client, {
    path: '/api/v1/services',
    upsert,
    delete: ({ metadata }) => remove(metadata),
    synced: requestResync,
    error: (message) => log.warn(message),
  })
  const timer = setInterval(requestResync, resyncMs)
  return {
    stop() {
      isStopped = true
      clearInterval(timer)
      informer.close()
    },
  }
}

/** Undefined for headless and ExternalName Services. */
function clusterIpOf({ spec }: ApiObject): string | undefined {
  const ip = isRecord(spec) ? spec.clusterIP : undefined
  return typeof ip === 'string' && ip !== '' && ip !== 'None' ? ip : undefined
}

async function listStored(broker: BrokerTarget): Promise<readonly ServiceId[]> {
  const services: ServiceId[] = []
  for (let cursor = ''; ;) {
    const { status, text } = await send(broker, `/api/v1/services?limit=1000${cursor}`)
    if (status !== 200) throw rejection(status, text)
    const page = JSON.parse(text) as { readonly items: readonly ServiceId[]; readonly next: string | null }
    services.push(...page.items)
    if (typeof page.next !== 'string') return services
    cursor = `&cursor=${encodeURIComponent(page.next)}`
  }
}

export async function send(
  broker: BrokerTarget,
  path: string,
  body?: object,
): Promise<{ status: number; text: string }> {
  const token = broker.token()
  const response = await fetch(`${broker.url}${path}`, {
    headers: { 'content-type': 'application/json', ...(token && { authorization: `Bearer ${token}` }) },
    signal: AbortSignal.timeout(requestTimeoutMs),
    ...(body !== undefined && { method: 'POST', body: JSON.stringify(body) }),
  })
  return { status: response.status, text: await response.text() }
}

export function rejection(status: number, text: string): Failure {
  return new Failure('broker.refused', `the broker responded ${status}: ${escapeControlCharacters(text.slice(0, 300))}`)
}
