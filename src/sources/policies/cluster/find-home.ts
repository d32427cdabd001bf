/** The folder of a cluster's directory that has the policies of a namespace, and what deploys that folder. */

import { directoryNamesOf, portableNameOf } from '#base/portable-name'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { isGenerated, selectsAllPods } from '#policies/files/policy-manifest'
import type { Home } from '#policies/files/rendering'
import { dirname, join, pathPrefixOf, relative, resolve } from '#system/paths'
import { isDirectory } from '../../optional-files'
import { pathIn } from '../../path-spelling'
import { isWithin } from '../../repository/boundary'
import { parentsOf } from '../find-root'
import type { GroupedRepository, NamespaceScope } from '../group-pieces'
import type { Piece, Slot } from '../trace-policies'
import { goesToSeveralNamespaces } from './find-lock'
import { ownPieceAt, ownPiecesOf } from './own-pieces'

/** `pieces` deploy the folder. */
export type NamespaceHome = { readonly folder: string; readonly home: Home; readonly pieces: readonly Piece[] }

type HomeContents = {
  /** Everything that the cluster deploys. */
  readonly pieces: readonly Piece[]
  /** The policies of the namespace whose files are in the directory, and are not templates. */
  readonly policies: readonly RawObject[]
  /** The folder of the access file that has the namespace's lines, or that gets them. */
  readonly folderOfLines: string | undefined
}

export function findHome(repository: GroupedRepository, contents: HomeContents, scope: NamespaceScope): NamespaceHome {
  const { pieces } = contents
  const folder = chooseFolder(repository, contents, scope)
  const directory = pathPrefixOf(folder)
  const listing = listingSlotsOf(repository, pieces, folder).filter(({ slot }) => mayList(repository, slot, scope))
  const [first] = listing
  if (first !== undefined) {
    const home = { directory, kustomization: first.slot.kustomization, affixes: affixesOf(first.slot) }
    return { folder, home, pieces: [...new Set(listing.map(({ piece }) => piece))] }
  }
  const deployers = pieces.filter(
    (piece) => takesFilesOf(repository, piece, folder, scope) || readsAsChart(repository, piece, folder),
  )
  const own = ownPiecesOf(repository).find(({ entry }) => isSamePath(entry, folder)) ?? ownPieceAt(folder)
  const takesRoot =
    deployers.length > 0 && deployers.every((piece) => takesFilesOf(repository, piece, repository.directory, scope))
  const home = { directory, ...(takesRoot && { clusterDirectory: pathPrefixOf(repository.directory) }) }
  return { folder, home, pieces: deployers.length > 0 ? deployers : [own] }
}

/** Policies stay beside their default deny or their lines. A new namespace gets a folder with its name. */
function chooseFolder(repository: GroupedRepository, contents: HomeContents, scope: NamespaceScope): string {
  const { directory } = repository
  const { pieces, policies, folderOfLines } = contents
  const defaultDeny = policies.find((policy) => isGenerated(policy) && selectsAllPods(policy))
  if (defaultDeny !== undefined) return dirname(defaultDeny.origin.file)
  const slotsAt = (folder: string): readonly Slot[] =>
    pieces.flatMap(({ slots }) => slots.filter((slot) => slot.kind !== 'plain' && isSamePath(slot.directory, folder)))
  const fits = (folder: string): boolean =>
    slotsAt(folder).every((slot) => slot.kind === 'kustomization' && mayList(repository, slot, scope))
  const [only, second] = new Set(policies.map(({ origin }) => dirname(origin.file)))
  const named = directoryNamesOf(scope.namespace).map((name) => join(directory, name))
  if (folderOfLines !== undefined && hasOnlyLines(repository, contents, folderOfLines, scope)) {
    const usual = join(
      directory,
      isSamePath(repository.root, directory) ? 'policies' : '',
      portableNameOf(scope.namespace),
    )
    const generated = policies.filter(isGenerated).map(({ origin }) => dirname(origin.file))
    const deployed = [...(only === undefined || second !== undefined ? [] : [only]), ...named].filter((folder) =>
      pieces.some((piece) => deploysNewFiles(repository, piece, folder, scope)),
    )
    return [...generated, ...deployed].find(fits) ?? usual
  }
  if (folderOfLines !== undefined && fits(folderOfLines)) return folderOfLines
  if (only !== undefined && second === undefined && fits(only)) return only
  const existing = named.find((folder) => isDirectory(folder) && fits(folder))
  if (existing !== undefined) return existing
  const isOfNamespace = slotsAt(directory).some(({ namespace }) => namespace === scope.namespace)
  const hasOnlyPolicies = repository.manifests.length > 0
  if (fits(directory) && (isOfNamespace || (scope.isOnly && hasOnlyPolicies))) return directory
  const folder = join(directory, portableNameOf(scope.namespace))
  return fits(folder) ? folder : join(directory, 'policies', portableNameOf(scope.namespace))
}

/** True if a folder has the lines of a cluster whose deployers take only the folders below it, as after an import in place. */
function hasOnlyLines(
  repository: GroupedRepository,
  { pieces }: HomeContents,
  folder: string,
  scope: NamespaceScope,
): boolean {
  const deployed = pieces.filter(({ by }) => by !== undefined)
  const inside = deployed.flatMap(({ slots }) => slots.filter(({ directory }) => isWithin(folder, directory)))
  return (
    isSamePath(folder, repository.directory) &&
    inside.length > 0 &&
    !inside.some(({ directory }) => isSamePath(directory, folder)) &&
    !deployed.some((piece) => takesFilesOf(repository, piece, folder, scope) || readsAsChart(repository, piece, folder))
  )
}

function deploysNewFiles(repository: GroupedRepository, piece: Piece, folder: string, scope: NamespaceScope): boolean {
  const { by, slots } = piece
  if (by === undefined || (by.files?.include ?? by.files?.exclude) !== undefined) return false
  return (
    takesFilesOf(repository, piece, folder, scope) ||
    slots.some(({ kind, directory }) => kind === 'kustomization' && isSamePath(directory, folder))
  )
}

/** The uses of the nearest kustomization in or above the folder. One outside the cluster's directory is never edited. */
function listingSlotsOf(
  { directory, layout }: GroupedRepository,
  pieces: readonly Piece[],
  folder: string,
): readonly { readonly piece: Piece; readonly slot: Slot }[] {
  const parents = parentsOf(resolve(folder)).filter((parent) => isWithin(directory, parent))
  const nearest = parents.find((parent) => layout?.kustomizationAt(parent) !== undefined)
  return pieces.flatMap((piece) =>
    piece.slots
      .filter((slot) => nearest !== undefined && slot.kind === 'kustomization' && isSamePath(slot.directory, nearest))
      .map((slot) => ({ piece, slot })),
  )
}

/** True if the piece has the plain files of the folder, or gets them once they exist. */
function takesFilesOf(
  { root }: GroupedRepository,
  { by, slots }: Piece,
  folder: string,
  scope: NamespaceScope,
): boolean {
  const plain = slots.filter(({ kind }) => kind === 'plain')
  if (by?.blocker !== undefined || !plain.every((slot) => keepsNamespace(slot, scope))) return false
  if (plain.some(({ directory }) => isSamePath(directory, folder))) return true
  if (by?.path === undefined || by.isRecursive !== true || (by.files?.include ?? by.files?.exclude) !== undefined)
    return false
  const path = pathIn(root, by.path)
  const isRendered = slots.some((slot) => slot.kind !== 'plain' && isWithin(slot.directory, folder))
  return isWithin(path, folder) && !isRendered && (by.path !== '.' || slots.length > 0)
}

/** True if the piece is a chart around the folder, with a template that reads the cluster's directory. */
function readsAsChart({ directory, textOf }: GroupedRepository, { slots: [top] }: Piece, folder: string): boolean {
  if (top?.kind !== 'chart' || !isWithin(top.directory, folder)) return false
  const start = `.Files.Glob "${join(relative(top.directory, directory), '*')}`
  return top.files.some((file) => textOf(file)?.includes(start))
}

const isSamePath = (first: string, second: string): boolean => relative(first, second) === ''

function mayList(repository: GroupedRepository, slot: Slot, scope: NamespaceScope): boolean {
  return keepsNamespace(slot, scope) && !goesToSeveralNamespaces(repository, slot.kustomization ?? '')
}

function keepsNamespace({ namespace }: Slot, scope: NamespaceScope): boolean {
  return (namespace ?? scope.namespace) === scope.namespace
}

export function affixesOf({ spec, parent }: Slot): readonly [string, string] {
  const [prefix, suffix] = parent ? affixesOf(parent) : ['', '']
  return [`${prefix}${spec?.namePrefix ?? ''}`, `${spec?.nameSuffix ?? ''}${suffix}`]
}
