/** Reports all namespaces with their labels, after each change and once a minute. */
import { errorMessageOf } from '#base/failure'
import { recordOf } from '#base/json'
import { parseInstant } from '#flows/instant'
import type { ReportedNamespace } from '#wire/namespace-record'
import type { ClusterClient } from './client'
import { type ApiObject, startInformer } from './informer'

export type NamespaceReceiver = {
  /** A report that fails is repeated. */
  readonly store: (namespaces: readonly ReportedNamespace[]) => Promise<void>
  readonly warn: (message: string) => void
}

const resyncMs = 60_000
const retryMs = 2000
const maxUnreportedDeletions = 5000

export function watchNamespaces(
  client: ClusterClient,
  { store, warn }: NamespaceReceiver,
): { readonly stop: () => void } {
  /** A namespace can come and go while the receiver is unavailable. */
  const deleted = new Map<string, ReportedNamespace>()
  let timer: NodeJS.Timeout | undefined
  let isChanged = false
  let isReporting = false
  let isStopped = false
  let lastError = ''

  function schedule(delayMs: number): void {
    clearTimeout(timer)
    if (!isStopped) timer = setTimeout(report, delayMs)
  }

  function changed(): void {
    if (!isChanged && !isReporting) schedule(0)
    isChanged = true
  }

  async function report(): Promise<void> {
    isChanged = false
    // An incomplete or outdated list would mark namespaces as deleted.
    if (!informer.hasSynced() || informer.error() !== undefined) return schedule(retryMs)
    isReporting = true
    const gone = [...deleted.values()]
    try {
      await store([...[...informer.objects.values()].map(recordOfNamespace), ...gone])
      for (const namespace of gone) if (deleted.get(namespace.name) === namespace) deleted.delete(namespace.name)
      lastError = ''
      schedule(isChanged ? 0 : resyncMs)
    } catch (failure) {
      const reason = errorMessageOf((failure instanceof Error && failure.cause) || failure)
      if (reason !== lastError && !isStopped) warn(`cannot record the labels of namespaces: ${reason}; retrying`)
      lastError = reason
      schedule(retryMs)
    }
    isReporting = false
  }

  const informer = startInformer(client, {
    path: '/api/v1/namespaces',
    upsert: changed,
    synced: changed,
    delete(object) {
      if (deleted.size < maxUnreportedDeletions)
        deleted.set(object.metadata.name, { ...recordOfNamespace(object), isDeleted: true })
      changed()
    },
    error: warn,
  })
  return {
    stop() {
      isStopped = true
      clearTimeout(timer)
      informer.close()
    },
  }
}

function recordOfNamespace({ metadata: { name, labels, creationTimestamp } }: ApiObject): ReportedNamespace {
  const createdAt = parseInstant(String(creationTimestamp))
  return {
    name,
    labels: Object.fromEntries(Object.entries(recordOf(labels)).map(([key, value]) => [key, String(value)])),
    ...(createdAt !== undefined && { createdAt }),
  }
}
