/** What the UI routes read: the current objects, and the broker's store if there is one. */
import { Failure } from '#base/failure'
import { type Context, createContext } from '#context/context'
import { type Directory, type DirectoryIndex, emptyDirectory, indexDirectory, joinDirectories } from '#flows/directory'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import type { RawObject } from '#manifests/text/raw-object'
import type { ObjectFeed, ObjectSnapshot } from '#sources/object-feed'
import type { Broker } from '../broker'
import type { Clock } from '../clock'
import { cachedDirectory } from '../store-directory'

export type UiDependencies = {
  readonly version: string
  readonly clock: Clock
  /** The broker. It is absent in `portolan ui`, which has no flows. */
  readonly broker?: Broker
  readonly objects?: ObjectFeed | undefined
  readonly isSample?: boolean | undefined
}

export type CurrentObjects = { readonly context: Context; readonly manifests: readonly RawObject[] }

export type UiBackend = UiDependencies & {
  /** The current cluster objects, or an empty cluster if the server has none. */
  readonly current: () => CurrentObjects
  /** The objects, joined with the pods and Services in the store. */
  readonly directory: () => Promise<DirectoryIndex>
}

export function createUiBackend(parts: UiDependencies): UiBackend {
  const stored = parts.broker && cachedDirectory(parts.broker.store, parts.clock)
  const analyzed = keepLast((snapshot: ObjectSnapshot | undefined) => ({
    context: createContext(snapshot ?? {}, { serverVersion: snapshot?.serverVersion }),
    manifests: snapshot?.manifests ?? [],
  }))
  const joined = keepLast(({ cluster }: Context, known: Directory) =>
    indexDirectory(joinDirectories(directoryOfCluster(cluster), known)),
  )
  const current = (): CurrentObjects => analyzed(parts.objects?.read())
  return { ...parts, current, directory: async () => joined(current().context, (await stored?.()) ?? emptyDirectory) }
}

export function requireObjects(backend: UiBackend): CurrentObjects {
  requireFeed(backend)
  return backend.current()
}

export function requireFeed({ objects }: UiBackend): ObjectFeed {
  if (objects !== undefined) return objects
  throw new Failure('usage.not-found', 'This broker has no cluster objects. Start it with --watch-cluster or --from.')
}

export function requireBroker({ broker }: UiBackend): Broker {
  if (broker !== undefined) return broker
  throw new Failure('usage.not-found', 'portolan ui has no recorded flows. Open the UI of a broker instead.')
}

/** Recomputes only when an argument is a different object. */
function keepLast<Args extends readonly unknown[], Value>(compute: (...args: Args) => Value): (...args: Args) => Value {
  let last: { readonly args: Args; readonly value: Value } | undefined
  return (...args) => {
    if (last === undefined || last.args.some((one, index) => one !== args[index]))
      last = { args, value: compute(...args) }
    return last.value
  }
}
