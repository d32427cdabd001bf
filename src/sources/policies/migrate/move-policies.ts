/** Moves the policies that Portolan wrote into the directory of their cluster. Each keeps its deployer. */

import { readdirSync } from 'node:fs'
import { groupBy } from '#base/group-by'
import { portableNameOf } from '#base/portable-name'
import { shellCommand } from '#base/shell-command'
import { printKustomization } from '#policies/files/kustomization-text'
import { parsePolicies } from '#policies/files/parse-policies'
import { deletedFile, isGenerated, mayHavePolicy, namespaceOf } from '#policies/files/policy-manifest'
import { basename, dirname, join, relative } from '#system/paths'
import { isWithin } from '../../repository/boundary'
import { chartTemplatePath, kustomizationName, printChartTemplate } from '../cluster/generated-kustomization'
import { type GroupedRepository, isUnplaced } from '../group-pieces'
import { cannotMove, type MoveDraft, moveFile, readDraft, readOriginal } from '../move/draft'
import { listResource, unlistResource } from '../move/edit-kustomization'
import { chainOf, listFolder, searchesPlainFiles } from '../move/list-folder'
import type { Piece, Slot } from '../trace-policies'
import { earlierFilesOf } from './earlier-files'

/** `piece` and `slot` are absent for a file that nothing deploys. A cluster-wide policy has no namespace. */
export type PolicyFile = {
  readonly path: string
  readonly namespace: string | undefined
  readonly piece?: Piece
  readonly slot?: Slot
}

export function generatedFilesOf(cluster: GroupedRepository): readonly PolicyFile[] {
  const { entryPoints, directory } = cluster
  const pieces = entryPoints.flatMap(({ isSelected, pieces }) => (isSelected ? pieces : []))
  const rendered = pieces.flatMap((piece) =>
    piece.policies.flatMap(({ object, source, slot }) => {
      if (source === undefined || slot === undefined || !isGenerated(source)) return []
      const namespace = namespaceOf(isUnplaced(object) ? source : object)
      return { path: source.origin.file, namespace, piece, slot }
    }),
  )
  const known = new Set(rendered.map(({ path }) => path))
  const loose = earlierFilesOf(cluster).flatMap((path) =>
    generatedFilesIn(dirname(path)).filter((one) => !known.has(one.path)),
  )
  const isMoved = ({ path, slot }: PolicyFile): boolean => !isWithin(directory, path) || slot?.kind === 'chart'
  return [...new Map([...rendered, ...loose].filter(isMoved).map((file) => [file.path, file])).values()]
}

export function generatedFilesIn(folder: string): readonly PolicyFile[] {
  const paths = readdirSync(folder).flatMap((name) => (/\.ya?ml$/.test(name) ? join(folder, name) : []))
  return paths.flatMap((path) => {
    const text = readOriginal(path) ?? ''
    if (!mayHavePolicy(text) || !text.includes('managed-by')) return []
    const policy = parsePolicies(new Map([[path, text]]), path, '', { doubts: [] }).find(isGenerated)
    return policy === undefined ? [] : { path, namespace: namespaceOf(policy) }
  })
}

export function movePolicies(
  draft: MoveDraft,
  cluster: GroupedRepository,
  clusters: readonly GroupedRepository[],
): void {
  for (const [namespace, ofNamespace] of groupBy(generatedFilesOf(cluster), (file) => file.namespace)) {
    const usual = join(cluster.directory, portableNameOf(namespace ?? 'cluster-wide'))
    const groups = [...groupBy(ofNamespace, deployerOf)].sort(([, a], [, b]) => b.length - a.length)
    for (const [index, [piece, files]] of groups.entries()) {
      // A folder has one deployer.
      const folder = index === 0 ? usual : `${usual}.${index + 1}`
      const names = files.map((file) => movePolicy(draft, file, folder))
      if (piece !== undefined) connect(draft, { cluster, clusters, piece, files, folder, names })
    }
  }
}

function deployerOf({ piece, slot }: PolicyFile): Piece | undefined {
  return piece?.by === undefined && slot?.kind === 'plain' ? undefined : piece
}

/** Returns the new name. The files of a base and of its overlay can have the same one. */
function movePolicy(draft: MoveDraft, { path, slot }: PolicyFile, folder: string): string {
  const text = readOriginal(path) ?? deletedFile
  const isFree = (name: string): boolean => (readDraft(draft, join(folder, name)) ?? text) === text
  const name = [basename(path), basename(path).replace(/\.ya?ml$/, `.${basename(dirname(path))}$&`)].find(isFree)
  if (name === undefined)
    throw cannotMove(`${join(folder, basename(path))} exists, and differs from ${path}; delete one`)
  moveFile(draft, { from: path, to: join(folder, name) }, text)
  if (slot?.kustomization !== undefined) unlistResource(draft, slot.kustomization, path)
  return name
}

type MovedFolder = {
  readonly cluster: GroupedRepository
  readonly clusters: readonly GroupedRepository[]
  readonly piece: Piece
  readonly files: readonly PolicyFile[]
  readonly folder: string
  readonly names: readonly string[]
}

function connect(draft: MoveDraft, connection: MovedFolder): void {
  const { piece, files, folder, names } = connection
  const slots = [...new Set(files.flatMap(({ slot }) => slot ?? []))]
  const [first] = slots
  if (first === undefined) return
  if (first.kind === 'chart') {
    connectChart(draft, first, connection)
    return
  }
  const target = join(folder, kustomizationName)
  if (readOriginal(target) === undefined) draft.edits.set(target, printKustomization(names))
  else for (const name of names) listResource(draft, target, join(folder, name))
  const listing = first.kind === 'plain' ? first : listingSlotOf(slots, connection)
  if (listing === undefined || isShared(listing, connection)) throw sharedDeployment(first, connection)
  if (listing.kustomization === undefined && searchesPlainFiles(piece)) throw recursiveApplication(piece, connection)
  listFolder(draft, listing, folder)
  for (const file of files)
    unlistResource(draft, listing.kustomization ?? join(listing.directory, kustomizationName), file.path)
}

/** The nearest kustomization that includes all the slots, and that no other cluster uses. */
function listingSlotOf(slots: readonly Slot[], connection: MovedFolder): Slot | undefined {
  return chainOf(slots[0]).find(
    (one) =>
      one.kind === 'kustomization' && slots.every((slot) => chainOf(slot).includes(one)) && !isShared(one, connection),
  )
}

function isShared({ directory }: Slot, { cluster, clusters }: MovedFolder): boolean {
  return clusters
    .filter((other) => other !== cluster)
    .flatMap(({ entryPoints }) => entryPoints.flatMap(({ isSelected, pieces }) => (isSelected ? pieces : [])))
    .some(({ slots }) => slots.some((slot) => slot.directory === directory))
}

function connectChart(draft: MoveDraft, { directory: chart }: Slot, { cluster }: MovedFolder): void {
  if (!isWithin(chart, cluster.directory) || isWithin(join(chart, 'templates'), cluster.directory))
    throw cannotMove(
      `the chart ${chart} has policies of Portolan's, and can read only a directory inside it.`,
      `Take it out of the manifests of ${cluster.directory}, and declare:`,
      shellCommand`  portolan policy init ${join(chart, 'policies')} --manifests ${chart}`,
    )
  draft.edits.set(join(chart, chartTemplatePath), printChartTemplate(relative(chart, cluster.directory)))
}

function sharedDeployment({ directory }: Slot, { cluster }: MovedFolder): Error {
  return cannotMove(
    `several clusters deploy ${directory}, and ${cluster.directory} has no overlay of its own that could list its policies.`,
    'Give each cluster an overlay, or declare one directory for these clusters, with one uid line for each.',
  )
}

function recursiveApplication({ by, slots }: Piece, { cluster }: MovedFolder): Error {
  return cannotMove(
    `${by?.owner} searches ${by?.path} for plain manifests, so it cannot deploy a folder of ${cluster.directory}.`,
    `Delete the marker in ${cluster.directory}, and declare the directory that has the policies now:`,
    shellCommand`  portolan policy init ${by?.path === undefined ? (slots[0]?.directory ?? '.') : join(cluster.root, by.path)} --manifests PATH`,
  )
}
