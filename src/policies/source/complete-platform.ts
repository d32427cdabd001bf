/** A typed `namespace` line lets its pods reach cluster DNS, so its file needs a `platform` line that says where that is. */

import { namespacesWithUnknownDns } from '#policies/check/reject-broken-files'
import type { StoredFile } from '#policies/store/decision-store'
import { inheritedFilesOf, ownFilesOf, parseAccessOf, withAddedLines } from '#policies/store/decision-store'
import { accessPathOf } from '#policies/store/decisions'
import type { PlatformLine } from '#policies/store/lines/platform-line'
import { printPlatformLine } from '#policies/store/lines/platform-line'
import type { Workspace } from '#policies/store/workspace'
import { storeOf, withStoredFiles } from '#policies/store/workspace'
import type { LineWarning } from './lines-report'
import type { LinesSetting } from './lines-setting'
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

/** Manifests do not show cluster DNS, so the first `platform` line of a directory can be wrong. */
export function warningsOfPlatforms(given: Workspace, completed: Workspace): readonly LineWarning[] {
  const platformOf = (file: StoredFile): PlatformLine => parseAccessOf(file).context.platform
  const store = storeOf(given)
  if ([...ownFilesOf(store), ...inheritedFilesOf(store)].some((file) => platformOf(file).dns !== undefined)) return []
  const assumed = ownFilesOf(storeOf(completed)).filter((file) => platformOf(file).dns && platformOf(file).isAssumed)
  return assumed.length === 0 ? [] : [{ kind: 'dns-assumed', paths: assumed.map(({ path }) => accessPathOf(path)) }]
}

/** The other lines keep their numbers, which an error can name. */
function withPlatform(file: StoredFile, known: PlatformLine): StoredFile {
  const { hasPlatform, context } = parseAccessOf(file)
  const text = file.access ?? ''
  const line = printPlatformLine(hasPlatform ? { ...context.platform, dns: known.dns } : known)
  if (hasPlatform) return { ...file, access: text.replace(/^[ \t]*platform\b[^#\r\n]*(?<! )/im, () => line) }
  return withAddedLines({ ...file, access: text.trimEnd() }, [line])
}
