/**
 * Refuses the directory of one team if the result depends on the files of another. Without a common kustomization or deployer,
 * nothing proves that both belong to one cluster. So those files are neither applied nor edited, and the user chooses the directory.
 */

import { badArgument, errorMessageOf, undefinedOnError } from '#base/failure'
import { isGlob, matchesGlob } from '#base/glob'
import { namespaceOfDirectory } from '#base/portable-name'
import { shellCommand } from '#base/shell-command'
import { hasRow, namespacesOfRow } from '#policies/check/reject-broken-files'
import { podEndsOf } from '#policies/patterns/pattern'
import type { StoredRow } from '#policies/store/access-file'
import type { StoredFile } from '#policies/store/decision-store'
import { parseAccessOf, parseDecisionsOf } from '#policies/store/decision-store'
import { accessPathOf } from '#policies/store/decisions'
import { printRowSet } from '#policies/store/lines/row'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import { basename, dirname, join, listRecursively, relative, resolve } from '#system/paths'
import { isWithin } from '../repository/boundary'
import { settingsFileName } from '../repository/settings'
import { clustersOf, readsBelow } from './find-clusters'
import { overlappingIn } from './find-rivals'
import { parentsOf } from './find-root'
import type { GroupedRepository } from './group-pieces'
import { isFile } from './trace-policies'

/** `ends` has the namespaces of the connection that the command is about, as globs. */
type DirectoryPart = {
  /** The directory as the user named it. */
  readonly given: string
  readonly own: readonly StoredFile[]
  readonly outside: readonly StoredFile[]
  readonly ends: readonly string[]
}

type Statements = {
  readonly file: StoredFile
  readonly namespaces: readonly string[]
  readonly rows: readonly StoredRow[]
  readonly guarantees: readonly StatedPattern[]
  /** Set if the file cannot be parsed. */
  readonly mistake?: string
}

export function rejectPartOfCluster(repository: GroupedRepository, { given, own, outside, ends }: DirectoryPart): void {
  const { root, directory, entryPoints } = repository
  const rendered = entryPoints.filter(({ isRelated, isPlain }) => isRelated && !isPlain)
  const isDeployedWithIt = ({ path }: StoredFile): boolean =>
    isWithin(root, path) && rendered.some((entry) => readsBelow(entry, dirname(path)))
  if (outside.every(isDeployedWithIt)) return
  const [ours, others] = [own.map(statementsIn), outside.map(statementsIn)]
  if (ours.every(({ namespaces }) => namespaces.length === 0)) return
  const parents = parentsOf(resolve(directory)).filter((one) => isWithin(dirname(resolve(root)), one))
  const settled = parents.findIndex((one) => isFile(join(one, settingsFileName)))
  const cluster = (settled < 0 ? parents : parents.slice(0, settled + 1)).findLast(
    (parent) => !hasSeveralClusters(repository, parent, [...ours, ...others]),
  )
  for (const other of others) {
    const { path } = other.file
    if (cluster === undefined || !isWithin(cluster, path) || isDeployedWithIt(other.file)) continue
    const isInherited = other.namespaces.length === 0 && isWithin(root, path) && isWithin(dirname(path), directory)
    const cause = isInherited ? undefined : findDependency(ours, other, ends)
    if (cause === undefined) continue
    const common = join(root, relative(root, parents.find((one) => isWithin(one, path)) ?? cluster))
    throw badArgument(
      [
        `nothing was done, because the result depends on a file outside ${given}:`,
        `  ${cause}`,
        shellCommand`If both belong to one cluster, name the directory that has both: ${common}`,
        shellCommand`If this directory is a whole cluster, create the empty file ${join(given, settingsFileName)}`,
      ].join('\n'),
    )
  }
}

function statementsIn(file: StoredFile): Statements {
  const { namespaces = [], rows = [] } = undefinedOnError(() => parseAccessOf(file)) ?? {}
  try {
    return { file, namespaces, rows, guarantees: parseDecisionsOf(file).patterns.filter(({ verb }) => verb === 'deny') }
  } catch (error) {
    return { file, namespaces, rows, guarantees: [], mistake: errorMessageOf(error) }
  }
}

/** A cluster has one version of the lines of a namespace, and of each workload and policy. */
function hasSeveralClusters(repository: GroupedRepository, parent: string, files: readonly Statements[]): boolean {
  const below = files.filter(({ file }) => isWithin(parent, file.path))
  const namespaces = below.flatMap((one) => namespacesOfVersion(one, below))
  const entries = repository.entryPoints.filter(({ isSample, location }) => !isSample && isWithin(parent, location))
  return (
    new Set(namespaces).size < namespaces.length ||
    clustersOf(repository).filter(({ directory }) => isWithin(parent, directory)).length > 1 ||
    entries.some((entry) => entry.isRelated && overlappingIn(repository)(entry).some((one) => entries.includes(one)))
  )
}

/** A directory without lines is a version of a namespace if it is in a copy of the tree that has them. Its name alone proves nothing. */
function namespacesOfVersion({ file, namespaces }: Statements, all: readonly Statements[]): readonly string[] {
  if (namespaces.length > 0) return namespaces
  const name = namespaceOfFolder(file)
  const isOtherVersion = (other: Statements): boolean =>
    isNamedAfterNamespace(other) &&
    namespaceOfFolder(other.file) === name &&
    haveCommonManifest(treeOf(file), treeOf(other.file))
  return all.some(isOtherVersion) ? [name] : []
}

const treeOf = ({ path }: StoredFile): string => dirname(dirname(resolve(path)))

/** Unrelated trees can each have a kustomization. */
function haveCommonManifest(first: string, second: string): boolean {
  if (isWithin(first, second) || isWithin(second, first)) return false
  const paths = undefinedOnError(() => listRecursively(first)) ?? []
  return paths.some((path) => /(?<!kustomization)\.ya?ml$/.test(path) && isFile(join(second, path)))
}

/** Says why the other file can change a verdict or a policy of ours. A line that both sides have changes neither. */
function findDependency(ours: readonly Statements[], other: Statements, ends: readonly string[]): string | undefined {
  const namespaces = ours.flatMap((one) => one.namespaces)
  const rows = ours.flatMap((one) => one.rows)
  const path = accessPathOf(other.file.path)
  const [end] = named(ends, other.namespaces)
  if (end !== undefined) return `${path} has the lines of ${end}`

  if (other.mistake !== undefined) {
    const words = `${other.file.access} ${other.file.text}`.split(/[^a-z\d-]+/)
    return [...namespaces, ...ends].some((name) => words.includes(name)) ? other.mistake : undefined
  }
  const peers = [...new Set([...ends, ...rows.flatMap(namespacesOfRow)])]
  // Every cluster has pods that `*` matches. So only a name links two directories, or their layout.
  const isLinked =
    named([...other.rows.flatMap(namespacesOfRow), ...other.guarantees.flatMap(endsOf)], namespaces).length > 0 ||
    named(peers, other.namespaces).length > 0 ||
    ours.some(({ file }) => isWithin(dirname(path), file.path)) ||
    (isNamedAfterNamespace(other) && ours.some(isNamedAfterNamespace))
  if (!isLinked) return undefined
  const concernsUs = (globs: readonly string[]): boolean =>
    named(globs, namespaces).length > 0 ||
    (globs.includes('*') && globs.every((glob) => isGlob(glob) || matched(peers, [glob]).length > 0))
  const known = new Set(ours.flatMap(({ guarantees }) => guarantees.map(({ id }) => id)))
  const guarantee = other.guarantees.find((one) => concernsUs(endsOf(one)) && !known.has(one.id))
  if (guarantee !== undefined) return `${guarantee.places[0]} has the guarantee ${guarantee.text}`
  const decided = other.rows.find(
    (one) =>
      one.row.verb !== 'allow' && concernsUs(namespacesOfRow(one)) && !ours.some(({ file }) => hasRow(file, one)),
  )
  if (decided !== undefined) return `${decided.place} has the line ${decided.row.verb} ${printRowSet(decided.row)}`
  const oneSided = rows.find(
    (one) =>
      one.row.verb !== 'deny' && named(namespacesOfRow(one), other.namespaces).length > 0 && !hasRow(other.file, one),
  )
  return oneSided && `${path} has the other end of ${printRowSet(oneSided.row)}, and lacks that line`
}

function isNamedAfterNamespace({ file, namespaces }: Statements): boolean {
  return namespaces.includes(namespaceOfFolder(file))
}

function namespaceOfFolder({ path }: StoredFile): string {
  return namespaceOfDirectory(basename(resolve(dirname(path))))
}

function endsOf({ pattern }: StatedPattern): readonly string[] {
  return podEndsOf(pattern).map(({ namespace }) => namespace)
}

function matched(globs: readonly string[], namespaces: readonly string[]): readonly string[] {
  return namespaces.filter((name) => globs.some((glob) => matchesGlob(glob, name)))
}

function named(globs: readonly string[], namespaces: readonly string[]): readonly string[] {
  return matched(
    globs.filter((glob) => glob !== '*'),
    namespaces,
  )
}
