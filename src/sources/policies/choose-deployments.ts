/** Chooses the entry points that deploy a namespace. Each step removes candidates for a fact of the repository or of the cluster. */

import { relative } from 'node:path'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { isWithin } from '../repository/boundary'
import { isSideline } from '../repository/find-units'
import { compareWithCluster, equalsCluster, keyOfObject, type Presence } from './compare-with-cluster'
import { type EntryPoint, holds, isUnplaced, type Repository, type Scope, slotsIn } from './group-pieces'

type Entries = readonly EntryPoint[]

export type Choice = {
  readonly considered: Entries
  /** Those with objects of the namespace. */
  readonly holding: Entries
  /** Those of them that belong to the directory. */
  readonly near: Entries
  readonly presenceOf: (entry: EntryPoint) => Presence
  /** The sets that remain, each of which could be deployed together. */
  readonly candidates: readonly Entries[]
  /** The rivals that the cluster has ruled out. */
  readonly outvoted: Entries
  /** The candidate that is judged. It is empty if the directory has no entry point of its own. */
  readonly chosen: Entries
  /** That candidate, and what is certain to be deployed with it. These supply the policies. */
  readonly taken: Entries
  /** The other plain directories, the nearest first. */
  readonly beside: Entries
  /** All whose workloads can be this cluster's. An object of an earlier group hides that of a later one. */
  readonly possible: readonly Entries[]
}

export function chooseDeployments(repository: Repository, scope: Scope): Choice {
  const considered = withoutSamples(repository)
  const holding = considered.filter(({ pieces }) => pieces.some((piece) => holds(repository, piece, scope)))
  const near = nearDirectory(repository, holding, scope)
  const presenceOf = compareWithCluster(repository, holding, scope)
  const unrefuted = withoutRefuted(considered, near, presenceOf)
  const listed = preferring(
    near.filter((entry) => unrefuted.includes(entry)),
    ({ isOmitted }) => !isOmitted,
  )
  const declared = preferring(listed, ({ isDeclared }) => isDeclared)
  const marked = withoutOutvoted(declared, scope, (entry) => presenceOf(entry) === 'marked')
  const remaining = withoutOutvoted(marked, scope, (entry, rivals) => equalsCluster(repository, entry, rivals, scope))
  const outvoted = declared.filter((entry) => !remaining.includes(entry))
  const candidates = combine(remaining, scope)
  const chosen = candidates[scope.candidate ?? 0] ?? candidates[0] ?? []
  const rest = unrefuted.filter((entry) => !declared.includes(entry))
  const peers = rest.filter((entry) => isDeployedLike(entry, chosen[0]) && (entry.isRelated || !entry.isPlain))
  const taken = chosen.length === 0 ? [] : [...chosen, ...undisputed(peers, declared, scope)]
  const beside = considered.filter(
    (entry) =>
      entry.isPlain &&
      isDeployedLike(entry, chosen[0]) &&
      !taken.includes(entry) &&
      !near.includes(entry) &&
      presenceOf(entry) !== 'foreign',
  )
  const others = rest.filter(
    (entry) =>
      !taken.includes(entry) &&
      !beside.includes(entry) &&
      (peers.includes(entry) || isRunning(repository, entry)) &&
      !taken.some((other) => commonKeys(entry, other).length > 0),
  )
  const possible = [remaining, ...byDistance(repository, [...taken.slice(chosen.length), ...beside, ...others])]
  return {
    considered,
    holding,
    near,
    presenceOf,
    candidates,
    outvoted,
    chosen,
    taken,
    beside: byDistance(repository, beside).flat(),
    possible,
  }
}

/** Examples and tests count only if the user has named their directory. */
function withoutSamples({ entryPoints, root, directory }: Repository): Entries {
  const isAside = isSideline(relative(root, directory))
  return entryPoints.filter(({ isSample, isRelated }) => (isAside ? isRelated : !isSample))
}

/** A new directory belongs to the kustomization around it. */
function nearDirectory(repository: Repository, holding: Entries, { namespace }: Scope): Entries {
  if (withoutSamples(repository).some(({ isRelated }) => isRelated)) return holding.filter(({ isRelated }) => isRelated)
  return holding.filter(
    (entry) =>
      !entry.isPlain &&
      slotsIn(entry).some(
        (slot) => isWithin(slot.directory, repository.directory) && (slot.namespace ?? namespace) === namespace,
      ),
  )
}

export const isRefuted = (presence: Presence): boolean => presence === 'foreign' || presence === 'absent'

/** If the cluster has nothing of the directory, its entry points stay, because they can be new. */
function withoutRefuted(entries: Entries, near: Entries, presenceOf: Choice['presenceOf']): Entries {
  const isFound = near.some((entry) => ['marked', 'unmarked'].includes(presenceOf(entry)))
  return entries.filter((entry) => !isRefuted(presenceOf(entry)) || (near.includes(entry) && !isFound))
}

function preferring(entries: Entries, hasEvidence: (entry: EntryPoint) => boolean): Entries {
  return entries.some(hasEvidence) ? entries.filter(hasEvidence) : entries
}

/** Removes each entry point that lacks the evidence which one of its rivals has. */
function withoutOutvoted(
  entries: Entries,
  scope: Scope,
  hasEvidence: (entry: EntryPoint, rivals: Entries) => boolean,
): Entries {
  const rivalsOf = memoize((entry: EntryPoint) => entries.filter((other) => areRivals(entry, other, scope)))
  const proven = new Set(entries.filter((entry) => rivalsOf(entry).length > 0 && hasEvidence(entry, rivalsOf(entry))))
  return entries.filter((entry) => proven.has(entry) || !rivalsOf(entry).some((rival) => proven.has(rival)))
}

/** Sets without rivals, until each entry point is in one. */
function combine(entries: Entries, scope: Scope): readonly Entries[] {
  const sets: Entries[] = []
  const waiting = new Set(entries)
  while (waiting.size > 0) {
    const together: EntryPoint[] = []
    for (const entry of new Set([...waiting, ...entries]))
      if (!together.some((other) => areRivals(entry, other, scope))) together.push(entry)
    for (const entry of together) waiting.delete(entry)
    sets.push(together)
  }
  return sets
}

/** Beside Flux or Argo CD, a pipeline can install a chart. */
function isDeployedLike(entry: EntryPoint, chosen: EntryPoint | undefined): boolean {
  if (entry.isOmitted && !chosen?.isOmitted) return false
  if (entry.pieces.some(({ installed }) => installed?.owner.startsWith('Release'))) return true
  return entry.isDeclared === (chosen?.isDeclared ?? false) && entry.cluster === (chosen ?? entry).cluster
}

function undisputed(peers: Entries, others: Entries, scope: Scope): Entries {
  const all = [...peers, ...others]
  return peers.filter((entry) => !all.some((other) => isVersionOf(entry, other, scope)))
}

function isRunning({ marks }: Repository, entry: EntryPoint): boolean {
  if (entry.isDeclared || entry.isOmitted) return false
  return (
    entry.pieces.some(({ installed }) => installed) ||
    [...marks.values()].some((applied) => [...keysOf(entry)].some((key) => applied.has(key)))
  )
}

function byDistance({ directory, root }: Repository, entries: Entries): readonly Entries[] {
  const groups = groupBy(entries, (entry) =>
    relative(directory, slotsIn(entry)[0]?.directory ?? root).lastIndexOf('..'),
  )
  return [...groups].sort(([first], [second]) => first - second).map(([, group]) => group)
}

function areRivals(first: EntryPoint, second: EntryPoint, scope: Scope): boolean {
  return first.cluster !== second.cluster || isVersionOf(first, second, scope) || isVersionOf(second, first, scope)
}

/** Two entry points that define the same objects are alternatives. Large ones can share a few of other namespaces by mistake. */
function isVersionOf(entry: EntryPoint, other: EntryPoint, { namespace }: Scope): boolean {
  const common = commonKeys(entry, other)
  return (
    common.length * 5 > keysOf(entry).size ||
    common.some((key) => key.includes(` ${namespace}/`) || /^(?:Kustomization|Application) /.test(key))
  )
}

const exclusiveKind =
  /NetworkPolicy$|^(?:Deployment|StatefulSet|DaemonSet|Rollout|CronJob|Job|Kustomization|HelmRelease|Application)$/

const keysOf = memoize(({ pieces }: EntryPoint) => {
  const objects = pieces.flatMap((piece) => piece.objects)
  return new Set(objects.filter((one) => exclusiveKind.test(one.kind) && !isUnplaced(one)).map(keyOfObject))
})

const overlapsOf = memoize((entry: EntryPoint) =>
  memoize((other: EntryPoint) => [...keysOf(entry)].filter((key) => keysOf(other).has(key))),
)

function commonKeys(entry: EntryPoint, other: EntryPoint): readonly string[] {
  return entry === other ? [] : overlapsOf(entry)(other)
}
