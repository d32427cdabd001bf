/** A typed `namespace` line lets its pods reach cluster DNS, so its file needs a `platform` line that says where that is. */

import { distinctValues } from '#base/distinct-values'
import { distinctEnds } from '#policies/access/access-text'
import { containsEnd } from '#policies/access/beyond'
import { isOneAddress } from '#policies/access/index-access'
import { conflictsOfPlatform, type PlatformConflict } from '#policies/check/check-platform'
import { namespacesWithUnknownDns } from '#policies/check/reject-broken-files'
import { markOfRow } from '#policies/check/unchecked-lines'
import { withPlatformLine } from '#policies/store/change-rows'
import type { StoredFile } from '#policies/store/decision-store'
import { inheritedFilesOf, ownFilesOf, parseAccessOf } from '#policies/store/decision-store'
import { accessPathOf } from '#policies/store/decisions'
import type { PlatformLine } from '#policies/store/lines/platform-line'
import type { Workspace } from '#policies/store/workspace'
import { storeOf, withStoredFiles } from '#policies/store/workspace'
import type { LineWarning } from './lines-report'
import type { KnownCluster, LinesSetting } from './lines-setting'
import { knownClusterOf } from './lines-setting'

/** Takes it from another access file, or else from the cluster or the manifests. Without any, the file stays, and the check refuses it. */
export function completePlatforms(workspace: Workspace, setting: LinesSetting): Workspace {
  const store = storeOf(workspace)
  const ofCluster = (namespace: string): PlatformLine | undefined => {
    const cluster = knownClusterOf(setting, workspace, true)
    return cluster.isRunning() || cluster.hasWorkloads() ? cluster.platformOf(namespace) : undefined
  }
  const completed = ownFilesOf(store).flatMap((file) => {
    const [namespace] = namespacesWithUnknownDns(file)
    if (namespace === undefined) return []
    const stored = [...ownFilesOf(store), ...inheritedFilesOf(store)].map((one) => parseAccessOf(one).context.platform)
    const known = stored.find(({ dns }) => dns !== undefined) ?? ofCluster(namespace)
    return known === undefined ? [] : withPlatform(file, known)
  })
  return withStoredFiles(workspace, completed)
}

/** Gives each `platform` line what the objects show it to lack. It keeps a subnet or a resolver that a person may have typed. */
export function renewPlatforms(workspace: Workspace, setting: LinesSetting): Workspace {
  const cluster = setting.objects?.(workspace)
  if (cluster === undefined) return workspace
  const renewed = ownFilesOf(storeOf(workspace)).flatMap((file) => {
    const conflicts = conflictsOfPlatform(file, cluster)
    if (conflicts.length === 0) return []
    const { platform } = parseAccessOf(file).context
    return withPlatformLine(
      file,
      conflicts.reduce((line, conflict) => withPresentFact(line, conflict, cluster, workspace), platform),
    )
  })
  return renewed.length === 0 ? workspace : withStoredFiles(workspace, renewed)
}

/** Stores which lines the check still doubts. `isClaimed` is false for the mark of a line that it was not asked about. */
export function withUncheckedLines(
  workspace: Workspace,
  unchecked: ReadonlySet<string>,
  isClaimed: (mark: string) => boolean,
): Workspace {
  const files = ownFilesOf(storeOf(workspace)).flatMap((file) => {
    const { context, rows } = parseAccessOf(file)
    const stored = context.platform.unchecked ?? []
    if (stored.length + unchecked.size === 0) return []
    const marks = [...new Set(rows.map(({ row }) => markOfRow(row)))].filter(
      (mark) => unchecked.has(mark) || (stored.includes(mark) && !isClaimed(mark)),
    )
    const isSame = marks.length === stored.length && marks.every((mark) => stored.includes(mark))
    return isSame ? [] : withPlatformLine(file, { ...context.platform, unchecked: marks })
  })
  return files.length === 0 ? workspace : withStoredFiles(workspace, files)
}

function withPresentFact(
  line: PlatformLine,
  conflict: PlatformConflict,
  cluster: KnownCluster,
  workspace: Workspace,
): PlatformLine {
  if (conflict.kind === 'dns-differs') {
    // Any namespace shows the resolvers for `namespace *`.
    const [namespace = conflict.namespace] = workspace.has(conflict.namespace) ? [] : workspace.keys()
    const present = cluster.findResolvers(namespace)
    const typed = (line.dns?.servers ?? []).filter(({ kind }) => kind !== 'pods')
    const ports = [...present.ports, ...(typed.length === 0 ? [] : (line.dns?.ports ?? []))]
    return { ...line, dns: { servers: distinctEnds([...present.servers, ...typed]), ports: distinctValues(ports) } }
  }
  const field = conflict.end === 'nodes' ? 'nodes' : 'apiServers'
  const subnets = (line[field] ?? []).filter((end) => !isOneAddress(end))
  const others = (cluster.addresses()[field] ?? []).filter((end) => !subnets.some((subnet) => containsEnd(subnet, end)))
  return { ...line, [field]: [...subnets, ...others] }
}

/** Manifests do not show cluster DNS, so the first `platform` line of a directory can be wrong. */
export function warningsOfPlatforms(given: Workspace, completed: Workspace): readonly LineWarning[] {
  const platformOf = (file: StoredFile): PlatformLine => parseAccessOf(file).context.platform
  const store = storeOf(given)
  if ([...ownFilesOf(store), ...inheritedFilesOf(store)].some((file) => platformOf(file).dns !== undefined)) return []
  const assumed = ownFilesOf(storeOf(completed)).filter((file) => platformOf(file).dns && platformOf(file).isAssumed)
  return assumed.length === 0 ? [] : [{ kind: 'dns-assumed', paths: assumed.map(({ path }) => accessPathOf(path)) }]
}

function withPlatform(file: StoredFile, known: PlatformLine): StoredFile {
  const { hasPlatform, context } = parseAccessOf(file)
  return withPlatformLine(
    file,
    hasPlatform ? { ...context.platform, dns: known.dns } : { ...known, unchecked: undefined },
  )
}
