/** A typed `namespace` line lets its pods reach cluster DNS, so its file needs a `platform` line that says where that is. */

import { namespacesWithUnknownDns } from '#policies/check/reject-broken-files'
import type { StoredFile } from '#policies/store/decision-store'
import { inheritedFilesOf, ownFilesOf, parseAccessOf } from '#policies/store/decision-store'
import type { PlatformLine } from '#policies/store/lines/platform-line'
import { printPlatformLine } from '#policies/store/lines/platform-line'
import type { Workspace } from '#policies/store/workspace'
import { storeOf, withStoredFiles } from '#policies/store/workspace'
import type { LinesSetting } from './lines-setting'
import { knownClusterOf } from './lines-setting'

/** Takes it from another access file, or else from the cluster. Without either, the file stays, and the check refuses it. */
export function completePlatforms(workspace: Workspace, setting: LinesSetting): Workspace {
  const store = storeOf(workspace)
  const ofCluster = (namespace: string): PlatformLine | undefined => {
    const cluster = knownClusterOf(setting, workspace)
    return cluster.isRunning() ? cluster.platformOf(namespace) : undefined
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

/** The other lines keep their numbers, which an error can name. */
function withPlatform(file: StoredFile, known: PlatformLine): StoredFile {
  const { hasPlatform, context } = parseAccessOf(file)
  const text = file.access ?? ''
  const line = printPlatformLine(hasPlatform ? { ...context.platform, dns: known.dns } : known)
  if (hasPlatform) return { ...file, access: text.replace(/^[ \t]*platform\b[^#\r\n]*(?<! )/im, () => line) }
  const newline = text.includes('\r\n') ? '\r\n' : '\n'
  return { ...file, access: `${text.trimEnd()}${newline}${line}${newline}` }
}
