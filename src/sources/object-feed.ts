/** The current objects of a long-running server, and the feed that follows files. */

import { isDeepStrictEqual } from 'node:util'
import { Failure } from '#base/failure'
import type { Finding } from '#base/finding'
import { buildCluster } from '#objects/manifests/build-cluster'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { Cluster } from '#objects/model/cluster'
import type { Gap } from '#objects/model/gap'
import { basename, resolve } from '#system/paths'
import type { SavedLog } from './bundle/saved-log'
import type { ChosenCluster } from './cluster/kubeconfig'
import type { NamespaceReceiver } from './cluster/watch-namespaces'
import { type DecisionFiles, readDecisionFiles } from './read-decisions'
import { objectSourceAt, readSources } from './read-from'
import { progressFromOptions, type ReadOptions } from './read-text'
import { reduceMessages } from './redact/reduce-messages'
import { watchFiles } from './watch-files'

export type ObjectSnapshot = {
  readonly cluster: Cluster
  readonly findings: readonly Finding[]
  /** Set for a live cluster, where a kind without objects has none. */
  readonly serverVersion?: string | undefined
  readonly savedLogs?: readonly SavedLog[] | undefined
  /** Only files have these. */
  readonly decisionFiles?: DecisionFiles
  /** What `cluster` was built from. */
  readonly input: { readonly objects: readonly RawObject[]; readonly gaps: readonly Gap[]; readonly isLive: boolean }
}

export type ObjectFeed = {
  readonly name: string
  /** Set if the user's own kubeconfig chose the cluster. */
  readonly live?: ChosenCluster
  /** Returns the same snapshot until an object changes. */
  readonly read: () => ObjectSnapshot
  /**
   * Builds the next snapshot in short steps, so that `read` does not block the server.
   * A large cluster's snapshot is reused for a while, unless it `mustBeCurrent`.
   */
  readonly prepare?: (options?: { readonly mustBeCurrent: boolean }) => Promise<void>
  /** Changes with each change of a policy, and costs no snapshot. Only a live cluster has this. */
  readonly policyVersion?: () => number
  /** Why the snapshot may be incomplete or outdated. */
  readonly warning: () => string | undefined
  /** Only a live cluster has this. Returns undefined unless the Nodes are listed and their watch is healthy. */
  readonly hasNode?: (name: string) => boolean | undefined
  /** Only a live cluster has this. */
  readonly watchNamespaces?: (receiver: NamespaceReceiver) => { readonly stop: () => void }
  readonly close: () => void
}

/** Whether the UI may show an object's YAML. Other kinds, such as pods and ConfigMaps, can contain secrets. */
export const isShownAsYaml = ({ kind }: RawObject): boolean => kind === 'Service' || kind.endsWith('NetworkPolicy')

const decisionsIntervalMs = 2000

/** Throws `Failure` if the first read fails. A later failure keeps the last snapshot and sets the warning. */
export async function feedFromFiles(paths: readonly string[], options: ReadOptions = {}): Promise<ObjectFeed> {
  let warning: string | undefined
  let onFirstScan: (() => void) | undefined
  let isStale = false
  let reload = (): void => {
    isStale = onFirstScan === undefined
  }
  const take = (): void => {
    reload()
    onFirstScan?.()
    onFirstScan = undefined
  }
  // Standard input and pipes can be read only once.
  const isPiped = paths.some((path) => path === '-' || /^\/(dev\/(fd|stdin)|proc\/)/.test(path))
  const watch = isPiped ? undefined : watchFiles(paths, { quietMs: 200 })({ take, report: () => reload() })
  // The first read follows the watch's first scan, so that it misses no change and need not be repeated.
  if (watch !== undefined)
    await new Promise<void>((resolve) => {
      onFirstScan = resolve
    })
  let snapshot = await readSnapshot(paths, options).catch((error: unknown) => {
    watch?.close()
    throw error
  })
  let reading = Promise.resolve()
  reload = (): void => {
    reading = reading.then(async () => {
      try {
        snapshot = await readSnapshot(paths, { ...options, say: () => undefined })
        warning = undefined
      } catch (error) {
        if (!(error instanceof Failure)) throw error
        warning = `Showing the last readable version of the files: ${error.message}`
      }
    })
  }
  if (isStale) reload()
  let comparedAtMs = performance.now()
  // The watch reports only manifests, and a denial can change no other file than that of the decisions.
  const followDecisions = async (): Promise<void> => {
    if (isPiped || performance.now() < comparedAtMs + decisionsIntervalMs) return
    comparedAtMs = performance.now()
    // After a failure, the reload sets the warning.
    const current = await readDecisionFiles(paths, snapshot.decisionFiles).catch(() => undefined)
    if (isDeepStrictEqual(current, snapshot.decisionFiles)) return
    reload()
    await reading
  }
  return {
    name: paths.map((path) => (/^[./]+$/.test(path) ? basename(resolve(path)) : path)).join(', '),
    read: () => snapshot,
    prepare: followDecisions,
    warning: () => warning,
    close: () => watch?.close(),
  }
}

async function readSnapshot(paths: readonly string[], options: ReadOptions): Promise<ObjectSnapshot> {
  const savedLogs = options.savedLogs && []
  const sources = paths.map((path) => objectSourceAt(path, { ...options, savedLogs }))
  const { value, findings, gaps = [] } = await readSources(sources, progressFromOptions(options))
  // A server that may quote logs may also quote messages.
  const objects = savedLogs ? value : value.map((one) => ({ ...one, value: reduceMessages(one.value, one.kind) }))
  const built = buildCluster(objects, { gaps })
  return {
    cluster: built.value,
    savedLogs,
    decisionFiles: await readDecisionFiles(paths),
    findings: [...findings, ...built.findings],
    input: { objects, gaps, isLive: false },
  }
}
