/** Reads a directory tree as the deployable units that `check` evaluates. */

import { existsSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import type { Finding } from '#base/finding'
import type { UnitContext } from '#checks/change/pair-units'
import type { RepositoryTree } from '#checks/check-units'
import { indexObjects } from '#checks/suppression'
import { createContext, type QueryOptions } from '#context/context'
import { buildCluster } from '#manifests/build-cluster'
import type { Cluster } from '#model/cluster'
import { isFromManifest } from '#model/pod'
import { objectSourceAt } from '../read-from'
import { kindOfPath, progressFromOptions, type ReadOptions } from '../read-text'
import { findUnits, type Repository } from './find-units'
import { joinAddOns } from './join-add-ons'
import { readRepository } from './read-repository'

/** Whether the path is the root of a Git repository, or has a kustomization or a chart below its top level. */
export async function hasNestedUnits(path: string): Promise<boolean> {
  if (path === '-' || (await kindOfPath(path)) !== 'folder') return false
  if (existsSync(join(path, '.git'))) return true
  const { roots } = await findUnits(path)
  return roots.length > 0 && roots.every(({ file }) => resolve(dirname(file)) !== resolve(path))
}

const sourceTreeCodes = ['manifest.duplicate-object', 'source.unreadable-file', 'policy.refused']
const gitOpsKinds = ['HelmRelease', 'Kustomization', 'Application']

/** Whether a directory that was read as one cluster is a source tree, with alternatives, data files or templates. */
export async function isSourceTree(
  path: string,
  { cluster, findings }: { readonly cluster: Cluster; readonly findings: readonly Finding[] },
): Promise<boolean> {
  const hasSigns =
    findings.some(({ code }) => sourceTreeCodes.includes(code)) ||
    gitOpsKinds.some((kind) => cluster.skippedKinds.has(kind))
  if (!hasSigns || path === '-' || (await kindOfPath(path)) !== 'folder') return false
  const isExported = [...indexObjects(cluster).values()].some(({ uid, assumed }) => uid && !assumed.includes('*'))
  return !isExported && [...cluster.pods.values()].every(isFromManifest) && (await findUnits(path)).roots.length === 0
}

type TreeOptions = { readonly reading: ReadOptions; readonly query: QueryOptions; readonly charts?: string | undefined }

export async function readTree(path: string, { reading, query, charts }: TreeOptions): Promise<RepositoryTree> {
  const { units, skipped } = await readUnits(path, reading, charts)
  const contexts = joinAddOns(units).map(({ name, text, sources }): UnitContext => {
    const { value: cluster, findings } = buildCluster(text.value, { gaps: text.gaps ?? [] })
    return { name, sources, context: createContext({ cluster, findings: [...text.findings, ...findings] }, query) }
  })
  return { units: contexts, skipped }
}

async function readUnits(path: string, options: ReadOptions, charts?: string): Promise<Repository> {
  const progress = progressFromOptions(options)
  if (path !== '-' && (await kindOfPath(path)) === 'folder')
    return readRepository(await findUnits(path), { directory: path, options, progress, charts })
  return { units: [{ name: '.', text: await objectSourceAt(path, options)(progress) }], skipped: [] }
}
