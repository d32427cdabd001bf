/** Reads a directory tree as the deployable units that `check` evaluates. */

import { existsSync } from 'node:fs'
import { Failure } from '#base/failure'
import type { UnitContext } from '#diagnosis/checks/change/pair-units'
import type { RepositoryTree } from '#diagnosis/checks/repository-coverage'
import { createContext, type QueryOptions } from '#diagnosis/context/context'
import { QueryError } from '#diagnosis/context/query-error'
import { buildCluster } from '#objects/manifests/build-cluster'
import type { ParsedText } from '#objects/manifests/parse-text'
import { pathIn } from '../path-spelling'
import { objectSourceAt } from '../read-from'
import { kindOfPath, progressFromOptions, type ReadOptions } from '../read-text'
import { digestOf } from '../render-cache'
import { isRenderRoot } from '../render-directory'
import type { Repository } from './find-units'
import { isCheckedKind } from './follow-targets'
import { joinAddOns } from './join-add-ons'
import { openRepository } from './open-repository'
import { describePlacement, findNamespace, placeObjects } from './place-objects'
import { readSettings } from './settings'
import { valueAtPath } from './targets'

export type TreeOptions = Pick<ReadOptions, 'charts' | 'download' | 'values'> & {
  readonly reading: ReadOptions
  readonly query: QueryOptions
  /** An older tree. */
  readonly base?: string | undefined
}

/** `ignore` has the suppressions of the settings. */
export type Trees = {
  readonly tree: RepositoryTree
  readonly base?: RepositoryTree
  readonly ignore: readonly string[]
}

export async function readTrees(path: string, options: TreeOptions): Promise<Trees> {
  const { base, reading, charts, download, values } = options
  const ofBase = base === undefined ? undefined : { directory: base, settings: await readSettings(base) }
  const reader = await openRepository(path, { ...reading, charts, download, values }, ofBase)
  // A unit keeps the namespace that it has in the base, so that an assumption cannot hide a change.
  const namespaces = new Map<string, string | undefined>()
  const read = async (root: string): Promise<RepositoryTree> => {
    const isFolder = root !== '-' && (await kindOfPath(root)) === 'folder'
    const traced = isFolder || (isRenderRoot(root) && existsSync(root)) ? await reader.read(root) : undefined
    const repository = traced ?? {
      units: [{ name: '.', text: await objectSourceAt(root, reading)(progressFromOptions(reading)) }],
      skipped: [],
    }
    const directory = traced === undefined ? root : pathIn(traced.layout.boundary.directory, '_').slice(0, -1)
    return { ...toTree(repository, options.query, namespaces), directory }
  }
  if (base === undefined) return { tree: await read(path), ignore: reader.ignore }
  const before = await read(base)
  const tree = { ...(await read(path)), deniedSettingsOf: await readDeniedSettings(path) }
  return { base: before, tree, ignore: reader.ignore }
}

/** A change may block a connection on purpose. A mistake in the decisions is for the review to report. */
async function readDeniedSettings(path: string): Promise<RepositoryTree['deniedSettingsOf']> {
  const { readDecisions } = await import('../read-decisions')
  const decisions = await readDecisions([path]).catch((error: unknown) =>
    error instanceof QueryError || error instanceof Failure ? undefined : Promise.reject(error),
  )
  if (decisions === undefined || decisions.denials.length === 0) return undefined
  const { deniedSettingsOf } = await import('#policies/assessment/denied-settings')
  return (context) => deniedSettingsOf(context, decisions)
}

function toTree(
  { units, skipped }: Repository,
  query: QueryOptions,
  namespaces: Map<string, string | undefined>,
): RepositoryTree {
  const contexts = joinAddOns(units).map(({ name, text, sources, values, undeployed, isUnreached }): UnitContext => {
    if (!namespaces.has(name)) namespaces.set(name, findNamespace(text.value))
    const objects = placeObjects(text.value, namespaces.get(name))
    const { value: cluster, findings } = buildCluster(objects, { gaps: text.gaps ?? [] })
    return {
      name,
      sources,
      values,
      isUnreached,
      isDeployed: (file = '') => undeployed !== 'all' && undeployed?.has(file) !== true,
      digest: digestOfNetwork(text),
      context: createContext({ cluster, findings: [...text.findings, ...findings] }, query),
    }
  })
  const placements = [...namespaces.values()].flatMap((one) => (one === undefined ? [] : describePlacement(one)))
  return {
    units: contexts,
    skipped,
    releases: [...new Set(units.flatMap(({ releases = [] }) => releases))],
    templates: units.flatMap(({ templates = [] }) => templates),
    assumptions: [...new Set([...units.flatMap(({ assumptions = [] }) => assumptions), ...placements])],
  }
}

/**
 * Hashes the parts of the objects that affect the network.
 * Of a workload, only the labels count, so that a new image does not meet the old gaps of its unit.
 */
function digestOfNetwork({ value: objects, gaps = [] }: ParsedText): string {
  const parts = objects
    .filter(({ kind }) => isCheckedKind(kind) || /Policy|Route|Gateway/.test(kind))
    .map(({ kind, value }) => {
      const template = valueAtPath(value, 'spec', 'template') ?? valueAtPath(value, 'spec', 'jobTemplate')
      const own = template === undefined ? [value.spec, value.specs] : valueAtPath(template, 'metadata', 'labels')
      return JSON.stringify([kind, valueAtPath(value, 'metadata', 'namespace'), own])
    })
  return digestOf(parts.sort(), gaps.length)
}
