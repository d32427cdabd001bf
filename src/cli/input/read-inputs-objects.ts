/** Reads a command's objects from `--from`, or else from the kubeconfig's cluster, as kubectl does. */

import { badArgument, Failure } from '#base/failure'
import type { Finding } from '#base/finding'
import { joinWithLimit, pluralize } from '#base/text'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { Cluster } from '#objects/model/cluster'
import { kindOfAlias } from '#objects/model/kind-aliases'
import type { SavedLog } from '#sources/bundle/saved-log'
import type { ChosenCluster, ClusterOptions } from '#sources/cluster/kubeconfig'
import type { ApiClient } from '#sources/cluster/request'
import { objectSourceAt, readFrom } from '#sources/read-from'
import { kindOfPath, type ReadOptions } from '#sources/read-text'
import type { Io } from '../io'
import { explainBadNamespace, isNamespace } from '../namespace-name'
import { printFindings } from '../print-findings'
import type { ClusterCommand } from './read-inputs-kinds'
import { requireOneCluster } from './require-one-cluster'

type RepositoryFlags = Pick<ReadOptions, 'charts' | 'download' | 'values'>

export type ObjectFlags = ClusterOptions &
  RepositoryFlags & { readonly from?: readonly string[] | undefined; readonly logs?: boolean | undefined }

export type ObjectSelection = {
  readonly command: ClusterCommand
  /** Its objects are used if there is no kubeconfig, or if it is the demo. */
  readonly broker?: { readonly broker?: string | undefined; readonly tokenFile?: string } | undefined
  /** Limits a live read to one namespace when no other matters. `usual` is the default namespace. */
  readonly onlyNamespace?: (usual: string) => string | undefined
  /**
   * The targets of a query that tracks coverage. An unreadable kind then becomes a gap, and a forbidden cluster-wide list
   * falls back to the namespaces of the targets.
   */
  readonly targets?: readonly (string | undefined)[]
  /** A connection that several reads share. */
  readonly open?: { readonly chosen: ChosenCluster; readonly client: ApiClient } | undefined
  /** Limits the pods, workloads and Services of a live read. The other namespaces become gaps. */
  readonly namespaces?: readonly string[]
  /** Reads the other namespaces too. */
  readonly includesRest?: boolean
  /** By default, the ConfigMaps that pods use are read only in the namespaces of the targets. */
  readonly settingsOf?: 'all'
  readonly skipsCopies?: boolean
  /** Refuses files that were exported from different clusters. */
  readonly isOneCluster?: boolean
  /** The connection is also tried, so the result does not depend on the Nodes, which the role `edit` cannot list. */
  readonly isTried?: boolean | undefined
  /** Further kinds of a live read. */
  readonly also?: readonly string[]
  /** Kinds to leave out of a live read. */
  readonly without?: readonly string[]
  /** Files whose objects are added to those of the cluster. */
  readonly beside?: readonly string[]
  /** Receives each object of the cluster or the files as it was read. */
  readonly each?: (object: RawObject) => void
}

export type LoadedObjects = {
  readonly cluster: Cluster
  readonly findings: readonly Finding[]
  /** The default namespace for a bare NAME: that of the kubeconfig context, or `default`. */
  readonly namespace: string
  readonly serverVersion?: string | undefined
  /** The logs that came with the files. */
  readonly savedLogs?: readonly SavedLog[] | undefined
  /** Set if the objects were read from this cluster. */
  readonly live?: ChosenCluster | undefined
}

/** True when a flag explicitly selects a cluster. Used by commands that can also run without one. */
export function selectsLiveCluster({ kubeconfig, context, as, asGroup }: ClusterOptions): boolean {
  return (kubeconfig ?? context ?? as ?? asGroup) !== undefined
}

export async function readObjects(io: Io, flags: ObjectFlags, wanted: ObjectSelection): Promise<LoadedObjects> {
  const { from } = flags
  rejectFilesWithClusterFlags(flags)
  const repository = await repositoryOptions(flags)
  if (from !== undefined) {
    const savedLogs = flags.logs === true ? [] : undefined
    const { value: cluster, findings } = await readFrom(from, {
      savedLogs,
      stdin: io.stdin,
      say: (text) => io.err(`${text}\n`),
      ...repository,
      ...(io.memory && { parse: io.memory.parse, build: io.memory.buildCluster }),
      beside: wanted.beside,
      each: wanted.each,
      findsUnits: true,
      skipsCopies: wanted.skipsCopies === true,
      skipsTemplates: wanted.command === 'check' || wanted.command === 'explain',
    })
    if (wanted.isOneCluster) requireOneCluster(findings)
    return { cluster, findings, namespace: 'default', savedLogs }
  }
  const chosen = wanted.open?.chosen ?? (await findCluster(flags))
  const { broker, tokenFile } = wanted.broker ?? {}
  if (broker !== undefined && !selectsLiveCluster(flags)) {
    const { readBrokerObjects } = await import('./broker-objects')
    const read = await readBrokerObjects({ broker, ...(tokenFile && { tokenFile }) }, chosen !== undefined)
    if (read !== undefined)
      return { cluster: read.value, findings: read.findings, namespace: 'default', serverVersion: read.serverVersion }
  }
  if (chosen === undefined) throw noObjectsFailure()
  return readCluster(io, chosen, wanted)
}

export async function repositoryOptions({
  from = [],
  charts,
  download,
  values,
}: ObjectFlags): Promise<RepositoryFlags> {
  const [flag] = Object.entries({ charts, download, values }).find(([, value]) => value !== undefined) ?? []
  const [root = '-', ...others] = from
  if (flag !== undefined && (root === '-' || others.length > 0 || (await kindOfPath(root)) !== 'folder'))
    throw badArgument(`--${flag} requires exactly one path, which names a chart or a repository`)
  return { charts, download, values }
}

export function rejectFilesWithClusterFlags({ from, kubeconfig, context, as, asGroup }: ObjectFlags): void {
  const flags = { '--kubeconfig': kubeconfig, '--context': context, '--as': as, '--as-group': asGroup }
  const [flag] = Object.entries(flags).find(([, value]) => value) ?? []
  if (from === undefined || flag === undefined) return
  throw badArgument(`--from cannot be combined with ${flag}; use files or a cluster`)
}

/** Returns undefined when no cluster is configured. */
export async function findCluster(flags: ClusterOptions): Promise<ChosenCluster | undefined> {
  const { chooseCluster } = await import('#sources/cluster/kubeconfig')
  return chooseCluster(flags, process.env)
}

export function noObjectsFailure(): Failure {
  return badArgument(
    'no input and no kubeconfig found; add --from with a file, a directory or - (stdin), or add --kubeconfig FILE',
  )
}

async function readCluster(io: Io, chosen: ChosenCluster, wanted: ObjectSelection): Promise<LoadedObjects> {
  io.onContext?.(chosen.context)
  // Import lazily, because the kinds of `check` come from all its rules.
  const { commandKinds } = await import('./read-inputs-kinds')
  const { needed, helpful } = commandKinds[wanted.command]
  const { targets, also = [], without = [], beside = [] } = wanted
  const say = (text: string): void => io.err(`${text}\n`)
  const namespace = wanted.onlyNamespace?.(chosen.namespace)
  // The namespace becomes part of a URL path, where a value such as `..` would change the request.
  if (namespace !== undefined && !isNamespace(namespace)) {
    throw badArgument(`${explainBadNamespace(namespace)}; choose another with -n`)
  }
  const { readLiveCluster } = await import('#sources/cluster/read-cluster')
  const { cluster, findings, unread, serverVersion } = await readLiveCluster(
    chosen,
    {
      kinds: [...needed, ...helpful, ...also].filter((kind) => !without.includes(kind)),
      ...(namespace !== undefined && { namespace }),
      ...(targets !== undefined && { fallbackNamespaces: namespacesOf(targets, chosen.namespace) }),
      namespaces: wanted.namespaces,
      includesRest: wanted.includesRest,
      configMapNamespaces:
        wanted.settingsOf !== 'all' && targets?.some(Boolean) ? namespacesOf(targets, chosen.namespace) : undefined,
      ...(wanted.each && { each: wanted.each }),
      wantsVersion: helpful.includes('ConfigMap/kube-proxy'),
    },
    {
      environment: process.env,
      say,
      client: wanted.open?.client,
      beside: beside.map((path) => objectSourceAt(path, { stdin: io.stdin, say })),
    },
  )
  // The gaps make unknown what depends on a forbidden kind, so an ordinary role is no error of its own.
  const forbidden =
    wanted.command === 'check' || wanted.command === 'explain' || wanted.isTried
      ? unread.filter(({ isForbidden }) => isForbidden)
      : []
  const ownFindings = unread.filter((one) => !forbidden.includes(one)).map(({ finding }) => finding)
  const essential = ['Pod', 'Service', ...(wanted.command === 'path' && !wanted.isTried ? ['Node'] : [])]
  const missing = unread.filter(
    ({ kind }) =>
      needed.some((one) => one.split('/')[0] === kind) && (targets === undefined || essential.includes(kind)),
  )
  if (missing.length > 0) {
    printFindings(io, ownFindings)
    const kinds = [...new Set(missing.map(({ kind }) => kind))]
    const what = kinds.length <= 3 ? joinWithLimit(kinds) : pluralize(kinds.length, 'kind')
    const remedy = missing.every((one) => forbidden.includes(one))
      ? 'this user cannot list; bind the role view or rbac/portolan-reader.yaml, or name your namespace with -n'
      : 'cannot be read (see the messages above)'
    throw new Failure(
      'cluster.unread',
      `the result is unknown: it depends on ${what} of cluster ${chosen.context}, which ${remedy}`,
    )
  }
  // For a user of one namespace, a single finding already lists the unread kinds.
  const isSummarized = findings.some(({ code }) => code === 'cluster.namespace-only')
  return {
    cluster,
    findings: [...(isSummarized ? [] : ownFindings), ...findings],
    namespace: chosen.namespace,
    serverVersion,
    live: chosen,
  }
}

function namespacesOf(targets: readonly (string | undefined)[], usual: string): readonly string[] {
  const named = targets.flatMap((target) => /^([^/:]+)\//.exec(target ?? '')?.[1] ?? [])
  return [...new Set([...named.filter((word) => word !== 'node' && kindOfAlias(word) === undefined), usual])].filter(
    isNamespace,
  )
}
