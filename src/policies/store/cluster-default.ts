/** What the access file of a cluster's own directory says about the namespaces that have no line. */

import { memoize } from '#base/memoize'
import { parseAccessOf, type StoredFile } from './decision-store'
import type { DefaultLine } from './lines/cluster-default-lines'
import type { PlatformLine } from './lines/platform-line'
import { hasStoredLines, storeOf, type Workspace } from './workspace'

export type ClusterDefault = DefaultLine & {
  readonly file: StoredFile
  /** Sorted. */
  readonly exempt: readonly string[]
  readonly dns: PlatformLine['dns']
}

/** Returns undefined without the line `namespace *`. */
export const clusterDefaultOf = memoize((workspace: Workspace): ClusterDefault | undefined => {
  const file = clusterFileOf(workspace)
  if (file === undefined) return undefined
  const { clusterDefault, context } = parseAccessOf(file)
  const exempt = [...new Set(clusterDefault.exemptions.map(({ namespace }) => namespace))].sort()
  return clusterDefault.line && { ...clusterDefault.line, file, exempt, dns: context.platform.dns }
})

/** Returns the files in the cluster's directory itself, which need not exist yet. */
export function clusterFileOf(workspace: Workspace): StoredFile | undefined {
  return [...storeOf(workspace).values()].find(({ isRoot }) => isRoot)?.file
}

export function isClosedByDefault(workspace: Workspace, namespace: string): boolean {
  return clusterDefaultOf(workspace)?.exempt.includes(namespace) === false
}

/** True if `namespace *` closes a namespace that has no lines of its own. */
export function dependsOnDefault(workspace: Workspace, namespace: string): boolean {
  return isClosedByDefault(workspace, namespace) && !hasStoredLines(workspace, namespace)
}
