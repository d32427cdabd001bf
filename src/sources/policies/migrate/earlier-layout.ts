/** Recognizes a directory without a marker that cannot be a cluster as it is, and words the step that converts its repository. */

import { groupBy } from '#base/group-by'
import { shellCommand } from '#base/shell-command'
import { escapeControlCharacters } from '#base/text'
import { isGenerated } from '#policies/files/policy-manifest'
import { basename, dirname, join, resolve } from '#system/paths'
import { isWithin } from '../../repository/boundary'
import { entriesOfCluster, readsDirectory } from '../cluster/cluster-entries'
import { migrateCommand } from '../cluster/declare-cluster'
import { hasVersions, readsWholeRepository } from '../cluster/find-versions'
import { commonParentOf } from '../find-root'
import { type EntryPoint, type GroupedRepository, piecesIn, slotsIn } from '../group-pieces'

/** With `isReadable`, the files of the cluster are known, so that only a write is refused. */
export type EarlierLayout = { readonly message: string; readonly isReadable: boolean }

/** `given` is the directory as the user named it. */
export function findEarlierLayout(repository: GroupedRepository, given: string): EarlierLayout | undefined {
  const { declaration, directory } = repository
  if (declaration.marker !== undefined) return undefined
  const { considered } = entriesOfCluster(repository)
  const layout = (cause: string, isReadable: boolean, steps = migrationSteps(repository)): EarlierLayout => ({
    message: [`${given} belongs to no declared cluster, and ${cause}.`, ...steps]
      .map(escapeControlCharacters)
      .join('\n'),
    isReadable,
  })
  const [outside] = declaration.files.texts.filter((path) => !isWithin(directory, path))
  const hasDeployers = considered.some(({ isInside, isDeclared }) => isInside && isDeclared)
  if (outside !== undefined) return layout(`${dirname(outside)} also has Portolan's files`, hasDeployers)
  if (declaration.files.texts.length > 0 && hasVersions(repository)) return layout('it has several', false)
  const entries = considered.filter(({ isInside }) => isInside || !readsWholeRepository(repository))
  const misplaced = piecesIn(entries)
    .flatMap(({ policies }) => policies)
    .find(
      ({ object, source, slot }) =>
        source && isGenerated(source) && (slot?.kind === 'chart' || !isWithin(directory, object.origin.file)),
    )
  if (misplaced !== undefined) return layout(`${misplaced.object.origin.file} is a policy of Portolan's`, true)
  const user = findOuterUser(repository)
  if (user === undefined) return undefined
  return layout(`${user} uses its files`, true, [
    'Name the directory of one cluster, or declare each cluster with the manifests that it runs:',
    shellCommand`  portolan policy init ${join(repository.root, 'policies/NAME')} --manifests ${user}`,
  ])
}

/** A write would need an edit of that kustomization, or would change a base of another cluster. */
function findOuterUser({ entryPoints, directory }: GroupedRepository): string | undefined {
  const outer = entryPoints.filter(({ isInside, isSample, isPlain }) => !isInside && !isSample && !isPlain)
  const readers = outer.filter(({ pieces }) => pieces.some((piece) => readsDirectory(piece, directory)))
  const listing = readers
    .flatMap(slotsIn)
    .find(
      (slot) =>
        slot.kind !== 'plain' &&
        !isWithin(directory, slot.directory) &&
        slot.files.some((file) => isWithin(directory, file)),
    )
  return listing?.directory ?? (readers.length > 1 ? readers[0]?.location : undefined)
}

/** It only proposes: the user confirms by running the commands, and `policy migrate` renders the result. */
function migrationSteps(repository: GroupedRepository): readonly string[] {
  const { root, entryPoints, declaration } = repository
  const folders = [...new Set(declaration.files.texts.map((path) => dirname(path)))]
  const regular = entryPoints.filter(({ isSample, isPlain, isSuperseded }) => !isSample && !isPlain && !isSuperseded)
  const deployed = regular.some(({ isDeclared }) => isDeclared)
    ? regular.filter(({ isDeclared }) => isDeclared)
    : regular
  const hasFiles = (entry: EntryPoint): boolean =>
    entry.pieces.some(({ policies }) => policies.some(({ object }) => isGenerated(object))) ||
    slotsIn(entry).some((slot) => folders.includes(slot.directory))
  if (!deployed.some(hasFiles)) return plainSteps(root, folders)
  const others = deployed.filter((entry) => slotsIn(entry)[0]?.kind !== 'chart' || entry.isDeclared)
  const clusters = [...groupBy(others, (entry) => basename(resolve(directoryOfEntry(entry))))]
  const placesOf = (name: string, entries: readonly EntryPoint[]): readonly string[] => {
    const searched = searchedDirectoriesOf(root, entries)
    if (searched.length === 0) return [join(root, 'policies', name)]
    const common = commonParentOf(root, searched)
    const rivals = deployed.filter((entry) => !entries.includes(entry) && hasFiles(entry))
    return piecesIn(rivals).some((piece) => readsDirectory(piece, common)) ? searched : [common]
  }
  const initOf = (place: string, manifests: readonly string[]): string =>
    shellCommand`  portolan policy init ${place}` +
    [...new Set(manifests)].map((path) => shellCommand` --manifests ${path}`).join('')
  return [
    'Declare each cluster with the manifests that it runs, and then move the files.',
    'Check first that each of these directories stands for one whole cluster:',
    ...clusters.flatMap(([name, entries]) =>
      entries.some(hasFiles)
        ? placesOf(name, entries).map((place) => initOf(place, entries.map(directoryOfEntry)))
        : [],
    ),
    ...[...new Set(deployed.flatMap(chartsWithPolicies))].map((chart) => initOf(join(chart, 'policies'), [chart])),
    migrateCommand(root),
  ]
}

/** A recursive Application cannot list a folder elsewhere, so the directory that it searches keeps the policies, and gets the marker. */
function searchedDirectoriesOf(root: string, entries: readonly EntryPoint[]): readonly string[] {
  const paths = piecesIn(entries).flatMap(({ by, policies }) =>
    by?.path !== undefined &&
    by.isRecursive &&
    !by.isFluxKustomization &&
    policies.some(({ object, slot }) => slot?.kind === 'plain' && isGenerated(object))
      ? join(root, by.path)
      : [],
  )
  return [...new Set(paths)]
}

function directoryOfEntry({ location }: EntryPoint): string {
  return /\.(?:ya?ml|json)$/.test(location) ? dirname(location) : location
}

function chartsWithPolicies({ pieces }: EntryPoint): readonly string[] {
  return pieces.flatMap(({ policies }) =>
    policies.flatMap(({ source, slot }) =>
      source && slot?.kind === 'chart' && isGenerated(source) ? slot.directory : [],
    ),
  )
}

function plainSteps(root: string, folders: readonly string[]): readonly string[] {
  const common = commonParentOf(root, folders)
  const manifests = isWithin(common, root) ? '' : shellCommand` --manifests ${root}`
  return [
    'If all of those files are for one cluster, declare the directory that has them:',
    shellCommand`  portolan policy init ${common}` + manifests,
    'Otherwise declare the directory of each cluster in the same way.',
  ]
}
