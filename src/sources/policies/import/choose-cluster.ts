/** Finds the cluster that a DIR of `policy import` names, and chooses the directory of one that has none yet. */

import { existsSync, readdirSync } from 'node:fs'
import { badArgument, type Failure } from '#base/failure'
import { shellCommand } from '#base/shell-command'
import { escapeControlCharacters } from '#base/text'
import { isGenerated } from '#policies/files/policy-manifest'
import { basename, dirname, join, relative, resolve } from '#system/paths'
import { isDirectory, isFile } from '../../optional-files'
import { rejectUnreachable } from '../../policy-directory'
import { isWithin } from '../../repository/boundary'
import { strayFilesOf } from '../cluster/declare-cluster'
import { findClusterDirectories, findClustersReading, listRepositoryAround } from '../cluster/find-cluster'
import { type Marker, markerPathOf, parseMarker, printMarker, readMarker } from '../cluster/marker'
import { isWorkload } from '../cluster/select-entries'
import { commonParentOf } from '../find-root'
import { type EntryPoint, type GroupedRepository, piecesIn, slotsIn } from '../group-pieces'
import { chainOf, searchesPlainFiles } from '../move/list-folder'
import { type OpenOptions, openPolicies } from '../open-policies'
import type { Piece, TracedPolicy } from '../trace-policies'
import { clusterNameOf, importCommand, pathsOfEntry } from './entry-paths'
import { findOtherWriter } from './find-obstacle'
import { areRivals, type EntryGroup, groupEntries, withSharers } from './group-entries'

export type ChosenCluster = {
  readonly root: string
  readonly directory: string
  /** The arguments that name it. */
  readonly given: readonly string[]
  /** Set if it has no marker yet. */
  readonly manifests?: readonly string[]
  /** The entry points from which it was inferred. */
  readonly entries?: readonly EntryPoint[]
  /** Set if the directory already has the policies, which are then replaced where they are. */
  readonly isInPlace?: true
}

export type ImportReading = Pick<
  OpenOptions,
  'charts' | 'download' | 'values' | 'snapshots' | 'parse' | 'omitsAbsentFiles'
>

/** Each DIR names one cluster. Those with the same name, such as the overlays `prod` of two applications, name the same one. */
export async function chooseClusters(
  given: readonly string[],
  reading: ImportReading,
): Promise<readonly ChosenCluster[]> {
  const clusters: ChosenCluster[] = []
  for (const path of given) {
    const cluster = await chooseCluster(path, reading)
    if (
      !isWithin(cluster.root, clusters[0]?.root ?? cluster.root) ||
      !isWithin(clusters[0]?.root ?? cluster.root, cluster.root)
    )
      throw badArgument(`${given[0]} and ${path} are in different repositories; import one at a time`)
    const same = clusters.find(({ directory }) => relative(directory, cluster.directory) === '')
    if (same === undefined) clusters.push(cluster)
    else if (same.entries?.some((entry) => cluster.entries?.some((other) => isRivalOf(entry, other))))
      clusters.push({ ...cluster, directory: `${cluster.directory}-${basename(dirname(resolve(path)))}` })
    else clusters[clusters.indexOf(same)] = joinClusters(same, cluster)
  }
  return clusters
}

const isRivalOf = (entry: EntryPoint, other: EntryPoint): boolean =>
  entry.name !== other.name && areRivals(entry, other)

function joinClusters(first: ChosenCluster, second: ChosenCluster): ChosenCluster {
  return {
    ...first,
    given: [...first.given, ...second.given],
    entries: [...(first.entries ?? []), ...(second.entries ?? [])],
    ...(first.manifests && { manifests: [...new Set([...first.manifests, ...(second.manifests ?? [])])] }),
  }
}

/** It accepts two versions of an object, which stop only the policies that they concern. */
export async function openCluster(
  { root, directory, manifests }: Pick<ChosenCluster, 'root' | 'directory' | 'manifests'>,
  reading: ImportReading,
): Promise<GroupedRepository> {
  const laterMarker = manifests && draftMarker(directory, manifests)
  return (await openPolicies(directory, { ...reading, root, laterMarker, isLenient: true }, undefined)).repository
}

function draftMarker(directory: string, manifests: readonly string[]): Marker {
  return parseMarker(
    printMarker({ manifests: manifests.map((path) => relative(directory, path) || '.') }),
    markerPathOf(directory),
  )
}

/** True if a policy is deployed from this path, or through it. */
export function isNamedBy(path: string, entry: EntryPoint, piece: Piece, { object, slot }: TracedPolicy): boolean {
  const places = [entry.location, piece.definedIn, object.origin.file, ...chainOf(slot).map((one) => one.directory)]
  return places.some((place) => place !== undefined && isWithin(path, place))
}

async function chooseCluster(given: string, reading: ImportReading): Promise<ChosenCluster> {
  if (given === '-') throw badArgument('DIR cannot be standard input; name a directory, and add --from -')
  await rejectUnreachable(given)
  const [first = given, ...others] = await findClusterDirectories(given)
  if (others.length > 0)
    throw severalClusters(
      given,
      [first, ...others].map((directory) => [directory]),
    )
  const isMarked = isDirectory(first) && readMarker(first) !== undefined
  const { root, ...files } = await listRepositoryAround(isFile(first) ? dirname(first) : first)
  const hasStrays = strayFilesOf(files).length > 0
  if (hasStrays) await rejectEarlierLayout(first, reading)
  const common = { root, given: [given] }
  if (isMarked) return { ...common, directory: first }
  const inPlace = (directory: string, manifests: readonly string[]): ChosenCluster => ({
    ...common,
    directory,
    manifests: manifests.filter((path) => !isWithin(directory, path)),
    isInPlace: true,
  })
  if (hasStrays || !existsSync(given)) return inPlace(given, [root])

  const parent = parentOfClusters(root, files.marked)
  const survey = await openCluster({ root, directory: join(parent, '.new'), manifests: [given] }, reading)
  const group = onlyGroupOf(survey, given)
  if (group === undefined) return inPlace(isFile(given) ? join(parent, 'cluster') : given, [root])
  const [declared, second] = group[0].isPlain
    ? []
    : findClustersReading(pathsOfEntries(survey, group), root, files.marked)
  if (declared !== undefined && second === undefined) return { ...common, directory: declared }
  const manifests = manifestsOf(survey, group, given)
  const place = findPlace(survey, group, given)
  if (place !== undefined) {
    const standsAlone =
      group.some(({ isDeclared }) => isDeclared) || (!isWithin(place, root) && hasWorkloadsIn(survey, place))
    return inPlace(place, standsAlone ? manifests : [root])
  }
  const names = new Set(group.map((entry) => clusterNameOf(survey, entry)))
  const directory = join(parent, names.size === 1 ? clusterNameOf(survey, group[0]) : 'cluster')
  if (readMarker(directory) !== undefined) throw takenName(directory, given, manifests)
  return { ...common, directory, manifests, entries: group }
}

/** A plain directory that has all of Portolan's files needs no marker. The usual checks refuse any other layout. */
async function rejectEarlierLayout(directory: string, reading: ImportReading): Promise<void> {
  const { earlierLayout } = (await openPolicies(directory, reading, undefined)).repository
  if (earlierLayout !== undefined) throw badArgument(`no file was changed, because ${earlierLayout}`)
}

/** A directory that exists for something else, such as the policies of Kyverno, can have a deployer that would apply the new files. */
function parentOfClusters(root: string, marked: readonly string[]): string {
  const isFree = (folder: string): boolean =>
    !existsSync(folder) ||
    marked.some((directory) => relative(folder, dirname(directory)) === '') ||
    (isDirectory(folder) && readdirSync(folder).length === 0)
  return ['policies', 'network-policies'].map((name) => join(root, name)).find(isFree) ?? join(root, 'portolan')
}

/** Returns the entry points that deploy handwritten policies from DIR, or else those that render it. It throws if they are several clusters. */
function onlyGroupOf(survey: GroupedRepository, given: string): EntryGroup | undefined {
  const suppliers = survey.entryPoints.filter((entry) =>
    entry.pieces.some((piece) => handwrittenIn(survey, piece).some((one) => isNamedBy(given, entry, piece, one))),
  )
  const regular = suppliers.filter(({ isSample }) => !isSample)
  const selected = suppliers.filter(({ isSelected }) => isSelected)
  const rendered = survey.entryPoints.filter(({ isSelected, isPlain }) => isSelected && !isPlain)
  const declared = regular.filter(({ isDeclared }) => isDeclared)
  const choices = [selected.some(({ isDeclared }) => isDeclared) ? [] : declared, selected, regular, rendered]
  const groups = groupEntries(survey, choices.find(({ length }) => length > 0) ?? [])
  if (groups.length < 2) return groups[0]
  throw severalClusters(
    given,
    groups.map((group) => pathsOfEntries(survey, withSharers(survey, group)).toSorted()),
  )
}

function handwrittenIn(repository: GroupedRepository, piece: Piece): readonly TracedPolicy[] {
  return piece.policies.filter((one) => !isGenerated(one.object) && findOtherWriter(repository, one) === undefined)
}

function pathsOfEntries(survey: GroupedRepository, entries: readonly EntryPoint[]): readonly string[] {
  return [...new Set(entries.flatMap((entry) => pathsOfEntry(survey, entry)))]
}

/** The other entry points of DIR supply workloads, unless one is an alternative to another. */
function manifestsOf(survey: GroupedRepository, group: EntryGroup, given: string): readonly string[] {
  const others = survey.entryPoints.filter((entry) => entry.isSelected && !group.includes(entry))
  const isDeclared = group.some((entry) => entry.isDeclared)
  const undisputed = others.filter(
    (entry) => entry.isDeclared === isDeclared && ![...group, ...others].some((other) => areRivals(entry, other)),
  )
  const paths = pathsOfEntries(survey, [...group, ...undisputed])
  const isWhole = !isDeclared && undisputed.length === others.length && paths.every((path) => isWithin(given, path))
  return isWhole ? [given] : paths
}

/**
 * Returns the directory that has the policies now, if they cannot move or need not.
 * Whatever applies plain files cannot list a folder elsewhere.
 */
function findPlace(survey: GroupedRepository, group: EntryGroup, given: string): string | undefined {
  const { root, entryPoints, declaration } = survey
  const pieces = piecesIn(group).filter((piece) => handwrittenIn(survey, piece).length > 0)
  const slots = pieces.flatMap((piece) => handwrittenIn(survey, piece).flatMap(({ slot }) => slot ?? []))
  const isPlain = slots.every(({ kind }) => kind === 'plain')
  const isByHand = group.every(({ isDeclared }) => !isDeclared)
  const hasOnlyPolicies = !piecesIn(group).some(({ objects }) => objects.some(isWorkload))
  const isSelfContained = group.flatMap(slotsIn).every(({ directory }) => isWithin(given, directory))
  const isNeeded = isPlain || pieces.some(searchesPlainFiles) || (isByHand && hasOnlyPolicies && isSelfContained)
  if (slots.length === 0 || !isNeeded) return undefined
  const folders = slots.map((slot) => chainOf(slot).at(-1)?.directory ?? slot.directory)
  // A directory with a kustomization has only the files that it lists.
  const isListing = isPlain && survey.layout?.kustomizationAt(given) !== undefined
  const place = isByHand && isDirectory(given) && !isListing ? given : commonParentOf(root, folders)
  const hasRival = entryPoints.some(
    (entry) => !entry.isPlain && isWithin(place, entry.location) && group.some((member) => areRivals(member, entry)),
  )
  return hasRival || declaration.files.marked.some((directory) => isWithin(place, directory)) ? undefined : place
}

function hasWorkloadsIn({ pieces }: GroupedRepository, directory: string): boolean {
  return pieces.some(({ objects }) => objects.some((one) => isWorkload(one) && isWithin(directory, one.origin.file)))
}

/** Each list has the paths of one command. */
function severalClusters(given: string, commands: readonly (readonly string[])[]): Failure {
  const lines = [
    `${given === '.' ? 'this directory' : given} has the policies of several clusters, so nothing was imported.`,
    commands.some(({ length }) => length > 1)
      ? 'Each path below stands for a cluster, and those that share files are imported together:'
      : 'Import each of them:',
    ...new Set(commands.map((paths) => `  ${importCommand(paths)}`)),
  ]
  return badArgument(lines.map(escapeControlCharacters).join('\n'))
}

function takenName(directory: string, given: string, manifests: readonly string[]): Failure {
  const lines = [
    `${given} belongs to no declared cluster, and ${directory} has its name. Nothing was imported.`,
    'Add it to that cluster, or name another directory in this command. Then import again:',
    shellCommand`  portolan policy init ${directory}` +
      manifests.map((path) => shellCommand` --manifests ${path}`).join(''),
  ]
  return badArgument(lines.map(escapeControlCharacters).join('\n'))
}
