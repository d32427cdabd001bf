/** Lists and watches one resource type, keeps its objects, and recovers from every error by itself. */
import { setTimeout as sleep } from 'node:timers/promises'
import { errorMessageOf, Failure } from '#base/failure'
import { isRecord } from '#base/json'
import { escapeControlCharacters } from '#base/text'
import type { RawRecord } from '#objects/manifests/text/raw-object'
import { apiErrorOf, type ClusterReader, httpStatusOf, maxWatchSeconds } from './client'

/** The API's JSON, always with `kind` and `apiVersion`, and without `metadata.managedFields`. */
export type ApiObject = RawRecord & {
  readonly kind: string
  readonly apiVersion: string
  readonly metadata: RawRecord & {
    readonly name: string
    readonly namespace?: string
    readonly uid: string
    readonly resourceVersion: string
    readonly annotations?: Readonly<Record<string, string>>
  }
}

export type InformerOptions = {
  /** A collection, such as `/api/v1/pods`. */
  readonly path: string
  readonly fieldSelector?: string
  readonly labelSelector?: string | undefined
  /** Keeps only each object's name, namespace, UID and resourceVersion. */
  readonly isIdentityOnly?: boolean
  /** Passes whole objects to `upsert`, and then keeps only their identity. */
  readonly isForgetful?: boolean
  readonly upsert?: (object: ApiObject) => void
  /** Receives the last known state. An object that was replaced under the same name is deleted first. */
  readonly delete?: (object: ApiObject) => void
  /** Called after every complete list. A resource type that is not installed yet is an empty list. */
  readonly synced?: () => void
  /** Called for each error, except when it repeats the previous one. */
  readonly error: (message: string) => void
}

export type Informer = {
  /** By `namespace/name`, or by name for cluster-scoped objects. */
  readonly objects: ReadonlyMap<string, ApiObject>
  readonly hasSynced: () => boolean
  /** Why the objects may be out of date. Undefined while the watch is healthy. */
  readonly error: () => string | undefined
  readonly close: () => void
}

const pageSize = '500'
const minBackoffMs = 250
const maxBackoffMs = 8000
/** A watch that ends within this time counts as a failure, which increases the retry delay. */
const healthyWatchMs = 1000

export function startInformer(client: ClusterReader, options: InformerOptions): Informer {
  const objects = new Map<string, ApiObject>()
  const closing = new AbortController()
  const { signal } = closing
  let resourceVersion: string | undefined
  let hasSynced = false
  let lastError: string | undefined
  let backoffMs = minBackoffMs

  function report(message: string): void {
    if (message !== lastError) options.error(message)
    lastError = message
  }

  /** A handler that fails on one object must not block the events after it. */
  function notify(handler: 'upsert' | 'delete', object: ApiObject): void {
    try {
      options[handler]?.(object)
    } catch (error) {
      options.error(`cannot process ${object.kind} ${objectKey(object)}: ${errorMessageOf(error)}`)
    }
  }

  function upsert(object: ApiObject): void {
    if (objects.get(objectKey(object))?.metadata.resourceVersion === object.metadata.resourceVersion) return
    objects.set(
      objectKey(object),
      options.isForgetful ? toApiObject(object, { ...options, isIdentityOnly: true }) : object,
    )
    notify('upsert', object)
  }

  function remove(object: ApiObject): void {
    if (objects.delete(objectKey(object))) notify('delete', object)
  }

  async function relist(): Promise<void> {
    const list = await listObjects(client, options)
    if (signal.aborted) return
    if (list === undefined) {
      // Deleting a CRD deletes its objects first. A 404 for known objects may come from a proxy or a starting server.
      if (objects.size > 0 && (await isServed(client, options.path))) throw notFound(options.path)
      report(notFound(options.path).message)
    }
    const uids = new Set(list?.items.map(({ metadata }) => metadata.uid))
    for (const known of [...objects.values()]) if (!uids.has(known.metadata.uid)) remove(known)
    for (const object of list?.items ?? []) upsert(object)
    resourceVersion = list?.resourceVersion
    hasSynced = true
    options.synced?.()
  }

  function handleEvent(type: string, value: RawRecord): void {
    if (signal.aborted) return
    if (type === 'ERROR') {
      resourceVersion = undefined
      if (value.code !== 410)
        report(`the watch of ${options.path} failed: ${escapeControlCharacters(String(value.message))}`)
      return
    }
    const object = toApiObject(value, options)
    resourceVersion = object.metadata.resourceVersion
    if (type === 'DELETED') remove(object)
    else if (type !== 'BOOKMARK') upsert(object)
  }

  async function watch(from: string): Promise<void> {
    // The random timeout spreads the reconnects of many nodes.
    const timeoutSeconds = String(Math.floor(maxWatchSeconds * (0.5 + Math.random() / 2)))
    const query = { watch: 'true', allowWatchBookmarks: 'true', resourceVersion: from, timeoutSeconds }
    let openedAt = Number.POSITIVE_INFINITY
    const opened = (): void => {
      openedAt = performance.now()
      lastError = undefined
    }
    try {
      await client.watch(urlOf(options, query), { signal, opened, event: handleEvent })
    } finally {
      if (performance.now() - openedAt > healthyWatchMs) backoffMs = 0
    }
  }

  async function run(): Promise<void> {
    while (!signal.aborted) {
      let retryAfterMs = 0
      try {
        const isResumed = resourceVersion !== undefined
        if (!isResumed) await relist()
        if (resourceVersion !== undefined) await watch(resourceVersion)
        // Reset the retry delay: the server is reachable again, and only the resourceVersion has expired.
        if (isResumed && resourceVersion === undefined) backoffMs = minBackoffMs
      } catch (error) {
        if (signal.aborted) return
        // 504 is "resource version too large", as after etcd is restored from a backup.
        if ([404, 410, 504].includes(httpStatusOf(error) ?? 0)) resourceVersion = undefined
        retryAfterMs = Math.min(apiErrorOf(error)?.pauseMilliseconds ?? 0, 60_000)
        report(errorMessageOf(error))
      }
      const pauseMs = Math.max(retryAfterMs, backoffMs * (0.5 + Math.random() / 2))
      await sleep(pauseMs, undefined, { signal }).catch(() => undefined)
      backoffMs = Math.min(Math.max(2 * backoffMs, minBackoffMs), maxBackoffMs)
    }
  }

  const close = (): void => {
    client.signal.removeEventListener('abort', close)
    closing.abort()
  }
  client.signal.addEventListener('abort', close)
  if (!client.signal.aborted) void run()
  return { objects, hasSynced: () => hasSynced, error: () => lastError, close }
}

export function objectKey({ metadata: { namespace, name } }: ApiObject): string {
  return namespace === undefined ? name : `${namespace}/${name}`
}

type Collection = Pick<InformerOptions, 'path' | 'fieldSelector' | 'labelSelector' | 'isIdentityOnly'>
type ObjectList = { readonly items: readonly ApiObject[]; readonly resourceVersion: string }

/** Reads every page. Undefined if the server does not have the resource type. */
export async function listObjects(client: ClusterReader, collection: Collection): Promise<ObjectList | undefined> {
  const items: ApiObject[] = []
  for (let token = ''; ;) {
    const page = await client.get(urlOf(collection, { limit: pageSize, ...(token !== '' && { continue: token }) }))
    if (page === undefined) return undefined
    const { metadata, apiVersion } = page
    const values = page.items ?? []
    if (!isRecord(metadata) || typeof metadata.resourceVersion !== 'string' || !Array.isArray(values)) {
      throw new Failure('cluster.refused', `the response to GET ${collection.path} is not a Kubernetes list`)
    }
    const kind = String(page.kind).replace(/List$/, '')
    for (const value of values.filter(isRecord)) items.push(toApiObject({ kind, apiVersion, ...value }, collection))
    token = String(metadata.continue ?? '')
    if (token === '') return { items, resourceVersion: metadata.resourceVersion }
  }
}

/** False only if a working discovery endpoint confirms that the resource type is gone. */
async function isServed(client: ClusterReader, path: string): Promise<boolean> {
  const groupVersion = /^\/apis\/[^/]+\/[^/]+/.exec(path)?.[0]
  if (groupVersion === undefined || (await client.get('/apis')) === undefined) return true
  const resources = (await client.get(groupVersion))?.resources
  return Array.isArray(resources) && resources.filter(isRecord).some(({ name }) => path.endsWith(`/${name}`))
}

function notFound(path: string): Failure {
  return new Failure('cluster.refused', `the API server does not serve ${path}; install its CRD`)
}

function urlOf({ path, fieldSelector, labelSelector }: Collection, query: Readonly<Record<string, string>>): string {
  const selectors = {
    ...(fieldSelector !== undefined && { fieldSelector }),
    ...(labelSelector !== undefined && { labelSelector }),
  }
  return `${path}?${new URLSearchParams({ ...query, ...selectors })}`
}

function toApiObject(value: RawRecord, { isIdentityOnly }: Collection): ApiObject {
  const { managedFields: _, ...metadata } = isRecord(value.metadata) ? value.metadata : {}
  if (isIdentityOnly !== true) return { ...value, metadata } as ApiObject
  const { name, namespace, uid, resourceVersion } = metadata
  return {
    kind: value.kind,
    apiVersion: value.apiVersion,
    metadata: { name, namespace, uid, resourceVersion },
  } as ApiObject
}
