/** Finds the decisions files outside a directory that apply to it, for the commands other than the review. */

import { isDecisionsFile } from '#policies/decisions/decisions'
import { join, relative, resolve } from '#system/paths'
import { listDirectory } from '../list-directory'
import { isRenderRoot } from '../render-directory'
import { createBoundary, findGitRoot, isWithin } from '../repository/boundary'
import { openRepository } from '../repository/open-repository'
import { readSmallFile } from '../repository/read-kustomizations'
import { directoriesOf, listDecisionFiles } from './find-decisions'
import { findRoot } from './find-root'
import { slotsOf } from './trace-policies'

/** They are in and above the directories that it deploys, as in the review. A plain directory inherits none. */
export async function findInheritedDecisions(directory: string): Promise<readonly string[]> {
  if (findGitRoot(directory) === resolve(directory) || !(await mayDeployOthers(directory))) return []
  const root = await findRoot(directory)
  if (relative(root, directory) === '') return []
  const { deliveries, layout } = await (await openRepository(directory, { say: () => undefined })).read(directory)
  const used = deliveries
    .map((delivery) => ({ ...delivery, slots: slotsOf(delivery, layout) }))
    .filter(({ by, slots }) => by !== undefined || slots.some(({ kind }) => kind !== 'plain'))
  const boundary = createBoundary(root)
  return [...new Set(used.flatMap(directoriesOf))]
    .filter((one) => isWithin(root, one) && !isWithin(directory, one))
    .flatMap((one) => listDecisionFiles(join(directory, relative(directory, one)), boundary))
    .filter(isDecisionsFile)
}

/** This spares a second reading of plain manifests, and of an export, whose objects have UIDs. */
async function mayDeployOthers(directory: string): Promise<boolean> {
  const { files, ignored } = await listDirectory(directory)
  if ([...files, ...ignored].some(isRenderRoot)) return true
  for (const file of files.filter((name) => /\.ya?ml$/.test(name))) {
    const text = (await readSmallFile(file)) ?? ''
    if (/^ +uid: /m.test(text)) return false
    if (/apiVersion: .*(?:fluxcd|argoproj)\.io\//.test(text)) return true
  }
  return false
}
