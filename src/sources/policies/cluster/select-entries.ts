/** Selects the entry points of a cluster: those of its directory, and those that its `manifests` lines name. */

import { generatesDeployers } from '#objects/manifests/deployer-kinds'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { policiesByName } from '#policies/files/deployed-state'
import { keyOfObject } from '#policies/files/policy-manifest'
import { join, relative } from '#system/paths'
import { isWithin } from '../../repository/boundary'
import { isSideline } from '../../repository/find-units'
import { isAtOrBelow, matchesGlob } from '../../repository/glob'
import {
  type EntryPoint,
  type GroupedRepository,
  isUnplaced,
  piecesIn,
  type Surroundings,
  slotsIn,
} from '../group-pieces'
import { areDeployedAsWritten } from '../settled/applied-deployers'

export function withClusterEntries(repository: GroupedRepository): GroupedRepository {
  const { manifests, inside, selected, related } = selectEntries(
    repository.entryPoints.filter((entry) => !isWithdrawn(entry, repository)),
    repository,
  )
  const entryPoints = repository.entryPoints.map((entry) => {
    const isSelected = selected.includes(entry)
    return {
      ...entry,
      isSelected,
      isRelated: isSelected || related.includes(entry),
      isInside: inside.includes(entry),
      isSample: entry.isSample && !isSelected,
    }
  })
  return { ...repository, manifests, entryPoints }
}

/** `inside` are the entry points that start in the directory. */
type SelectedEntries = Readonly<Record<'inside' | 'selected' | 'related', readonly EntryPoint[]>> & {
  readonly manifests: readonly string[]
}

function selectEntries(all: readonly EntryPoint[], surroundings: Surroundings): SelectedEntries {
  const { root, directory, declaration } = surroundings
  const name = relative(root, directory) || '.'
  const isInDirectory = (path: string): boolean => isWithin(directory, path)
  const inside = deployedAmong(startingIn(all, isInDirectory), name, surroundings)
  const readers = deployedAmong(reading(all, isInDirectory), name, surroundings)
  // A repository without Portolan's files is only looked at, and then a directory with workloads stands for itself.
  const standsAlone = declaration.files.texts.length === 0 && [...inside, ...readers].some(hasWorkloads)
  const manifests = declaration.manifests ?? (standsAlone ? [] : firstManifestsOf(surroundings, all, inside))
  const named = manifests.flatMap((pattern) => {
    const matches = (path: string): boolean => isAtOrBelow([pattern], relative(root, path) || '.')
    const starting = startingIn(all, matches)
    return deployedAmong(starting.length > 0 ? starting : reading(all, matches), pattern, surroundings)
  })
  const isConnected = reading(named, isInDirectory).some((entry) => !inside.includes(entry))
  const hasOwnDeployer = inside.some(({ isPlain }) => !isPlain) && manifests.length === 0
  const selected = new Set([...inside, ...named, ...(isConnected || hasOwnDeployer ? [] : readers)])
  // The files do not show which directories the generated deployers take, and the cluster does.
  if ([...selected].some(generatesAnyDeployer))
    for (const entry of all) if (areDeployedAsWritten(surroundings, entry.pieces)) selected.add(entry)
  const isNamed = (path: string): boolean => isInDirectory(path) || isAtOrBelow(manifests, relative(root, path) || '.')
  const related = startingIn(all, isNamed)
  const sources = onlySourcesAmong(related, selected, surroundings)
  return {
    manifests,
    related,
    inside: [...inside, ...startingIn(sources, isInDirectory)],
    selected: [...selected, ...sources],
  }
}

/**
 * Returns the entry points that look undeployed, but are the only source of an applied policy, as if a person applies them.
 * The cluster does not have a change yet, so its base decides.
 */
function onlySourcesAmong(
  entries: readonly EntryPoint[],
  selected: ReadonlySet<EntryPoint>,
  { applied, base, isOwnCluster }: Surroundings,
): readonly EntryPoint[] {
  const others = entries.filter((entry) => !selected.has(entry) && !entry.isDeclared && !entry.isOmitted)
  if (others.length === 0 || isOwnCluster) return []
  const keysOf = ({ pieces }: EntryPoint): readonly string[] =>
    pieces.flatMap(({ policies }) => policies.map(({ object }) => keyOfObject(object)))
  const known = new Set(
    [...selected, ...(base?.entryPoints.filter(({ isSelected }) => isSelected) ?? [])].flatMap(keysOf),
  )
  const isSource = (entry: EntryPoint): boolean =>
    keysOf(entry).every((key) => !known.has(key)) && keysOf(entry).some((key) => policiesByName(applied).has(key))
  const wasSource = ({ name }: EntryPoint): boolean =>
    base?.entryPoints.some((earlier) => earlier.name === name && earlier.isSelected && !earlier.isDeclared) === true
  return others.filter((entry) => (entry.isPlain && wasSource(entry)) || isSource(entry))
}

/** The `manifests` of a first marker. An overlay, a chart or a directory of deployers names its own, and so does one of several clusters. */
export function firstManifestsOf(
  { root, directory }: Pick<Surroundings, 'root' | 'directory'>,
  all: readonly EntryPoint[],
  inside: readonly EntryPoint[],
): readonly string[] {
  // Below a root Application, the deployers of the directory are no entry points themselves.
  const hasDeployers = piecesIn(all).some(
    ({ definedIn, objects }) => definedIn !== undefined && isWithin(directory, definedIn) && objects.some(isWorkload),
  )
  const isPlain = !hasDeployers && inside.every((entry) => entry.isPlain)
  return isPlain && relative(root, directory) !== '' && !hasOtherCluster(all, inside) ? ['.'] : []
}

/** A cluster has each workload once. A marker that named the whole repository would take the other's directory for its own. */
function hasOtherCluster(all: readonly EntryPoint[], inside: readonly EntryPoint[]): boolean {
  const workloadsOf = (entries: readonly EntryPoint[]): readonly RawObject[] =>
    piecesIn(entries).flatMap(({ objects }) => objects.filter((object) => isWorkload(object) && !isUnplaced(object)))
  const own = new Set(workloadsOf(inside).map(keyOfObject))
  if (own.size === 0) return false
  const others = workloadsOf(all.filter((entry) => entry.isPlain && !entry.isSample && !inside.includes(entry)))
  return others.some((object) => own.has(keyOfObject(object)))
}

function generatesAnyDeployer({ pieces }: EntryPoint): boolean {
  return pieces.some(({ objects, outline = [] }) => [...objects, ...outline].some(generatesDeployers))
}

/**
 * True for plain files, or a kustomization of only policies, that a deployer has in the base of a change, and no longer.
 * It prunes them, and nobody is known to apply them by hand.
 */
function isWithdrawn(entry: EntryPoint, { base, root }: Surroundings): boolean {
  if (base === undefined || !(entry.isPlain || hasOnlyPolicies(entry))) return false
  const deployed = base.pieces.flatMap(({ by, slots }) => (by === undefined ? [] : slots))
  return deployed.some(
    ({ kind, directory }) =>
      kind === (entry.isPlain ? 'plain' : 'kustomization') &&
      relative(base.root, directory) === relative(root, entry.location),
  )
}

function hasOnlyPolicies({ pieces }: EntryPoint): boolean {
  return pieces.every(
    ({ by, policies, objects }) => by === undefined && policies.length > 0 && policies.length === objects.length,
  )
}

function hasWorkloads({ pieces }: EntryPoint): boolean {
  return pieces.some(({ objects }) => objects.some(isWorkload))
}

type PathTest = (path: string) => boolean

function startingIn(entries: readonly EntryPoint[], matches: PathTest): readonly EntryPoint[] {
  return entries.filter(({ location }) => matches(location))
}

function reading(entries: readonly EntryPoint[], matches: PathTest): readonly EntryPoint[] {
  return entries.filter(({ pieces }) =>
    pieces.some(
      ({ slots, definedIn }) =>
        (definedIn !== undefined && matches(definedIn)) ||
        slots.some((slot) => matches(slot.directory) || slot.files.some(matches)),
    ),
  )
}

/**
 * Leaves out what is not deployed: tests and examples below the named path, and a directory that its kustomization does not list.
 * Beside Flux or Argo CD, that is also what neither deploys, unless the settings list it or Helm has installed it.
 */
function deployedAmong(
  entries: readonly EntryPoint[],
  named: string,
  surroundings: Surroundings,
): readonly EntryPoint[] {
  const { root, listedPaths } = surroundings
  const isNamed = (location: string): boolean =>
    matchesGlob(named, relative(root, location)) ||
    (isSideline(named) && !isSideline(relative(join(root, named), location)))
  const isSample = ({ isSample, location, pieces }: EntryPoint): boolean =>
    isSample && (pieces.some((piece) => piece.isSample) || !isNamed(location))
  const isProven = ({ pieces, location }: EntryPoint): boolean =>
    listedPaths.includes(relative(root, location) || '.') ||
    areDeployedAsWritten(surroundings, pieces) ||
    pieces.some(({ installed }) => installed?.owner.startsWith('Release'))
  const present = entries.filter((entry) => !isSample(entry) && !entry.isSuperseded)
  const listed = present.filter((entry) => !entry.isOmitted || isProven(entry))
  const regular = listed.length > 0 ? listed : present
  const declared = regular.filter(({ isDeclared }) => isDeclared)
  if (declared.length === 0) return regular
  // A chart that a deployer installs is also an entry point by itself, with the cluster's release.
  const used = new Set(declared.flatMap(slotsIn).map(({ directory }) => directory))
  // Whatever applies the deployers also applies the files beside them.
  const definitions = new Set(declared.flatMap(({ pieces }) => pieces.map(({ definedIn }) => definedIn)))
  const isApplied = (entry: EntryPoint): boolean =>
    isProven(entry) ||
    (named !== '.' && relative(root, entry.location) === named) ||
    (entry.isPlain && slotsIn(entry).some(({ files }) => files.some((file) => definitions.has(file))))
  return regular.filter((entry) => entry.isDeclared || (isApplied(entry) && !used.has(entry.location)))
}

export const isWorkload = ({ kind }: RawObject): boolean =>
  /^(?:Deployment|StatefulSet|DaemonSet|CronJob|Rollout)$/.test(kind)
