/** Plans the move of Portolan's files into the directories of the declared clusters, and writes it. */

import { shellCommand } from '#base/shell-command'
import { joinWithLimit } from '#base/text'
import type { PolicyFiles } from '#policies/files/parse-policies'
import { decisionsPathOf } from '#policies/store/decisions'
import { dirname } from '#system/paths'
import { rejectReadOnly } from '../../policy-directory'
import type { ReadOptions } from '../../read-text'
import { strayFilesOf } from '../cluster/declare-cluster'
import { unmarkedOwnerOf } from '../cluster/first-owner'
import { valuesOf, withMarkerLines } from '../cluster/marker'
import type { GroupedRepository } from '../group-pieces'
import { cannotMove, type FileMove, type MoveDraft, readOriginal } from '../move/draft'
import { openPolicies } from '../open-policies'
import { earlierFilesOf, separateDirectoryOf } from './earlier-files'
import { moveLines } from './move-lines'
import { generatedFilesIn, generatedFilesOf, movePolicies } from './move-policies'
import { proveMigration } from './prove-migration'

export type Migration = { readonly edits: PolicyFiles; readonly moves: readonly FileMove[] }

type Reading = Pick<ReadOptions, 'charts' | 'download' | 'values'>

/** `root` is the repository of all the directories. It throws unless every deployer keeps its policies. */
export async function planMigration(
  root: string,
  directories: readonly string[],
  reading: Reading,
): Promise<Migration> {
  const clusters: GroupedRepository[] = []
  for (const directory of directories)
    clusters.push((await openPolicies(directory, { ...reading, root, isMigrating: true }, undefined)).repository)
  for (const cluster of clusters) rejectUnrendered(cluster)
  rejectLeftOver(clusters)
  const draft: MoveDraft = { edits: new Map(), moves: [] }
  const namespacesIn = (folder: string): readonly string[] => [
    ...new Set(generatedFilesIn(folder).flatMap(({ namespace }) => namespace ?? [])),
  ]
  for (const cluster of clusters) {
    const include = moveLines(draft, cluster, { clusters, namespacesIn })
    movePolicies(draft, cluster, clusters)
    const { marker } = cluster.declaration
    if (marker !== undefined)
      draft.edits.set(marker.path, withMarkerLines(marker.text, { include, owner: await formerOwnersOf(cluster) }))
  }
  const edits = new Map([...draft.edits].filter(([path, text]) => text !== readOriginal(path)))
  if (edits.size === 0) return { edits, moves: [] }
  rejectReadOnly(edits.keys())
  await proveMigration(clusters, edits, async (directory, inCopy) => {
    const values = reading.values?.map(inCopy)
    return (await openPolicies(directory, { ...reading, values, root: inCopy(root) }, undefined)).repository
  })
  return { edits, moves: draft.moves }
}

/** Nothing would show what such a deployer has, before the move or after it. */
function rejectUnrendered(cluster: GroupedRepository): void {
  const folders = earlierFilesOf(cluster).map((path) => dirname(path))
  for (const { failures, slots } of cluster.entryPoints.flatMap(({ isSelected, pieces }) =>
    isSelected ? pieces : [],
  )) {
    const failure = failures.find(({ file }) => file === undefined)
    const slot = failure && slots.find(({ directory }) => folders.includes(directory))
    if (failure !== undefined && slot !== undefined)
      throw cannotMove(`${slot.directory} cannot be rendered: ${failure.reason}`)
  }
}

function rejectLeftOver(clusters: readonly GroupedRepository[]): void {
  const taken = new Set(clusters.flatMap(earlierFilesOf))
  const strays = clusters.flatMap(({ declaration }) => strayFilesOf(declaration.files))
  const left = [...new Set(strays.filter((path) => !taken.has(decisionsPathOf(path))).map((path) => dirname(path)))]
  if (left.length > 0)
    throw cannotMove(
      `the manifests of no declared cluster include ${joinWithLimit(left, 5)}.`,
      'Add each to its cluster, or list it under exclude in .portolan.yaml:',
      shellCommand`  portolan policy init policies/NAME --manifests ${left[0] ?? ''}`,
    )
}

/** `policy apply` could have been run on each entry point that had such a policy. */
async function formerOwnersOf(cluster: GroupedRepository): Promise<readonly string[]> {
  const directories = generatedFilesOf(cluster).flatMap(({ path, piece }) => {
    const separate = separateDirectoryOf(dirname(path))
    if (separate !== undefined) return separate
    return piece?.by === undefined && piece?.slots[0]?.kind !== 'chart'
      ? (piece?.slots[0]?.directory ?? dirname(path))
      : []
  })
  const owners = await Promise.all([...new Set(directories)].map(unmarkedOwnerOf))
  return owners.filter((owner) => !valuesOf(cluster.declaration.marker?.owner).includes(owner))
}
