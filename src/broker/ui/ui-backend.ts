/** What the UI routes read: the current objects, and the broker's store if there is one. */

import { Failure } from '#base/failure'
import { type Context, createContext } from '#diagnosis/context/context'
import { type Directory, type DirectoryIndex, emptyDirectory, indexDirectory, joinDirectories } from '#flows/directory'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import type { ObjectFeed, ObjectSnapshot } from '#sources/object-feed'
import type { AnswerStore } from '#sources/policies/saved-answers'
import { packedSnapshots } from '#sources/snapshot-codec'
import type { Evidence } from '../analysis/messages'
import type { Analysis } from '../analysis/start-analysis'
import { runTask, type TaskArguments, type TaskName, type TaskResult } from '../analysis/tasks'
import type { AppliedFollower } from '../applied/follow-applied'
import type { Broker } from '../broker'
import type { Clock } from '../clock'
import type { RecordedFor } from '../review/record-inbox'
import type { CheckoutReview } from '../review/start-review-server'
import { cachedDirectory } from '../store-directory'
import { type AddLogs, shareLogs } from './share-logs'

export type UiDependencies = {
  readonly version: string
  readonly clock: Clock
  /** The broker. It is absent in `portolan ui`, which has no flows. */
  readonly broker?: Broker
  readonly objects?: ObjectFeed | undefined
  /** Only `portolan ui` has this, because it listens on loopback and uses its viewer's own credentials. */
  readonly addLogs?: AddLogs | undefined
  readonly isSample?: boolean | undefined
  readonly isReadOnly?: boolean | undefined
  /** Returns the flag with which a command finds this broker. */
  readonly brokerFlag?: (() => string) | undefined
  /** Only the demo has a directory of its own. */
  readonly checkout?: CheckoutReview | undefined
  readonly recordedFor?: RecordedFor | undefined
  /** Set for `portolan record`, whose review in the terminal resumes the answers that the browser has given. */
  readonly answers?: AnswerStore | undefined
  /** The broker's worker. Without one, tasks run in this thread. */
  readonly analysis?: Analysis | undefined
  /** Only a broker with cluster objects has this. */
  readonly applied?: AppliedFollower | undefined
}

export type UiBackend = UiDependencies & {
  /** The current cluster objects, or an empty cluster if the server has none. */
  readonly current: () => Context
  readonly withSharedLogs: (objects: Context) => Promise<Context>
  /** Runs a task on a context from `current`, to which the caller can add evidence. */
  readonly analyze: <Name extends TaskName>(
    context: Context,
    name: Name,
    ...args: TaskArguments<Name>
  ) => Promise<TaskResult<Name>>
  /** The objects, joined with the pods and Services in the store. */
  readonly directory: () => Promise<DirectoryIndex>
}

export function createUiBackend(parts: UiDependencies): UiBackend {
  const stored = parts.broker && cachedDirectory(parts.broker.store, parts.clock)
  const sources = new WeakMap<Context['cluster'], { readonly snapshot: ObjectSnapshot; readonly objects: Context }>()
  const analyzed = keepLast((snapshot: ObjectSnapshot | undefined) => {
    const context = createContext(snapshot ?? {}, {
      serverVersion: snapshot?.serverVersion,
      decisionFiles: snapshot?.decisionFiles,
      namespace: parts.objects?.live?.namespace,
    })
    if (snapshot !== undefined) sources.set(context.cluster, { snapshot, objects: context })
    return context
  })
  const joined = keepLast(({ cluster }: Context, known: Directory) =>
    indexDirectory(joinDirectories(directoryOfCluster(cluster), known)),
  )
  const current = (): Context => analyzed(parts.objects?.read())
  const analyze = (context: Context, name: TaskName, ...args: readonly unknown[]): Promise<unknown> => {
    const { snapshot, objects = context } = sources.get(context.cluster) ?? {}
    if (snapshot === undefined || parts.analysis === undefined)
      return runTask(name, { context, objects, raw: snapshot?.input.objects ?? [] }, args)
    return parts.analysis.run({ snapshot, name, args, evidence: evidenceIn(context, objects) })
  }
  return {
    ...parts,
    current,
    withSharedLogs: shareLogs(parts.addLogs),
    analyze: analyze as UiBackend['analyze'],
    directory: async () => joined(current(), (await stored?.()) ?? emptyDirectory),
  }
}

/** The worker detects the environment again. */
function evidenceIn(context: Context, objects: Context): Evidence | undefined {
  if (context === objects) return undefined
  const { nodes, environment: _detected, ...others } = context
  const fields = Object.fromEntries(
    Object.entries(others).filter(([key, value]) => value !== Reflect.get(objects, key)),
  )
  if (nodes === undefined) return { fields }
  const { snapshots, ...rest } = nodes
  const packed = [...snapshots].map(([node, read]) => [node, packedSnapshots.get(read) ?? Buffer.alloc(0)] as const)
  return { fields, nodes: { ...rest, packed: new Map(packed) } }
}

/** Shares the result of a task without arguments among the callers that poll for it. A failure is kept for a minute. */
export function sharedTask<Name extends 'check' | 'declaredMap' | 'redactedObjects'>(
  backend: UiBackend,
  name: Name,
): (context: Context) => Promise<TaskResult<Name>> {
  const results = new WeakMap<Context, Promise<TaskResult<Name>>>()
  const resultOf = (context: Context): Promise<TaskResult<Name>> => {
    const known = results.get(context)
    if (known !== undefined) return known
    const result = backend.analyze(context, name, ...([] as unknown as TaskArguments<Name>))
    results.set(context, result)
    result.catch(() => setTimeout(() => results.delete(context), 60_000).unref())
    return result
  }
  return (objects) => backend.withSharedLogs(objects).then(resultOf)
}

/** Completes "Not checked: ". */
export function unreadLogs({ addLogs, broker }: UiBackend): readonly string[] {
  if (addLogs !== undefined) return []
  return [broker ? 'logs, which a broker never reads (use portolan ui or the CLI)' : 'logs, because of --no-logs']
}

export const noCausesNote = 'The policies that deny connections are not shown, because their analysis was stopped.'

/** Undefined if the worker exceeds a limit. Recorded traffic is useful without the objects too. */
export function unlessStopped<Result>(task: Promise<Result>): Promise<Result | undefined> {
  return task.catch((error: unknown) => {
    if (error instanceof Failure && error.code === 'analysis-stopped') return undefined
    throw error
  })
}

export function requireObjects(backend: UiBackend): Context {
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
