/** The reasons why the chosen entry points may not be what deploys a namespace. */

import { recordOf } from '#base/json'
import { joinWithLimit } from '#base/text'
import { contentOf, isNetworkPolicy } from '#policies/files/policy-manifest'
import { relative } from '#system/paths'
import { pathIn } from '../path-spelling'
import { isWithin } from '../repository/boundary'
import { isSideline } from '../repository/find-units'
import { type DeploymentSelection, isRefuted } from './choose-deployments'
import { clusterWidePoliciesOf, isNamedByCluster, isPathOfOwner, objectsIn, policiesIn } from './compare-with-cluster'
import { clustersOf } from './find-clusters'
import { whyUnrendered } from './find-rivals'
import {
  type EntryPoint,
  type GroupedRepository,
  isUnplaced,
  type NamespaceScope,
  namesService,
  slotsIn,
} from './group-pieces'
import { ownDirectoryOf, type Piece } from './trace-policies'

/** Several candidates remain. Unless they `differ` in their policies, one judgment covers them all. */
export type Ambiguity = { readonly count: number; readonly differ: boolean; readonly message: string }

export type ChoiceDoubts = {
  readonly doubts: readonly string[]
  /** The reason that forbids an edit, because the edit might never be deployed. */
  readonly obstacle: string | undefined
  readonly ambiguity: Ambiguity | undefined
}

type Facts = DeploymentSelection & {
  readonly repository: GroupedRepository
  readonly scope: NamespaceScope
  readonly owners: readonly string[]
}

export function doubtChoice(
  repository: GroupedRepository,
  choice: DeploymentSelection,
  scope: NamespaceScope,
): ChoiceDoubts {
  const owners = [...new Set(repository.marks.get(scope.namespace)?.values())].flatMap((mark) => mark ?? [])
  const facts = { ...choice, repository, scope, owners }
  const undeclared = doubtUndeclared(facts)
  // From the root, the review chooses the place. Any other directory is the user's choice.
  const isUnproven =
    relative(repository.root, repository.directory) === '' &&
    choice.chosen.length > 0 &&
    choice.chosen.every((entry) => choice.presenceOf(entry) !== 'marked')
  const obstacles = [...(isUnproven ? undeclared : []), ...doubtRefuted(facts), ...doubtLoose(facts)]
  const ambiguity = ambiguityOf(facts)
  return {
    doubts: [...new Set([...undeclared, ...doubtAbsent(facts), ...doubtUnreleased(facts), ...obstacles])],
    obstacle: ambiguity?.message ?? obstacles.at(-1) ?? obstacleOfUnrendered(facts),
    ambiguity,
  }
}

/**
 * Returns the reason against an edit if a chosen kustomization does not render, and is the only one or may share a base with another.
 * The new files would go elsewhere, such as to the overlay of another cluster.
 */
function obstacleOfUnrendered({ chosen }: Facts): string | undefined {
  const hasBase = (entry: EntryPoint): boolean =>
    slotsIn(entry).some(({ files }) => files.some((file) => !isWithin(entry.location, file)))
  const broken = chosen.find((entry) => whyUnrendered(entry) !== undefined && (chosen.length === 1 || hasBase(entry)))
  return broken && `${broken.name} cannot be rendered: ${whyUnrendered(broken)}`
}

function ambiguityOf({ candidates, repository, scope }: Facts): Ambiguity | undefined {
  const [first, second] = candidates
  if (first === undefined || second === undefined) return undefined
  const contents = candidates.map((entries) =>
    entries
      .flatMap((entry) => [...policiesIn(repository, entry, scope), ...clusterWidePoliciesOf(entry)])
      .map(contentOf)
      .sort()
      .join(),
  )
  const disputed = [...new Set(candidates.flat())].filter((entry) => !candidates.every((set) => set.includes(entry)))
  const pathOf = (entry: EntryPoint): string => relative(repository.root, entry.location) || '.'
  const lines = candidates.flatMap((entries) => {
    const kept = new Set(entries.map(pathOf))
    const unwanted = [...new Set(disputed.map(pathOf))].filter((path) => !kept.has(path))
    const own = entries.find((entry) => disputed.includes(entry))
    return own && unwanted.length > 0 ? `"exclude: [${unwanted.join(', ')}]" for ${pathOf(own)}` : []
  })
  const advice =
    lines.length === 0
      ? 'render the one of this cluster into a directory, and review that'
      : `review the directory of the right one, or merge a line into .portolan.yaml first, such as ${lines.slice(0, 3).join(', or ')}`
  const names = joinWithLimit(
    disputed.map(({ name }) => name),
    12,
  )
  return {
    count: candidates.length,
    differ: new Set(contents).size > 1,
    message: repository.isOwnCluster
      ? `the files do not show which of ${names} deploys ${scope.namespace}; ${advice}`
      : `the applied policies and workloads do not show which of ${names} deploys ${scope.namespace} in this cluster; ${advice}`,
  }
}

function doubtUndeclared({ repository, considered, chosen, near, holding, possible, scope }: Facts): readonly string[] {
  const { root, directory, listedPaths } = repository
  const isListed = ({ location }: EntryPoint): boolean =>
    listedPaths.some((path) => relative(pathIn(root, path), location) === '')
  const first = chosen.find(
    (entry) =>
      !isListed(entry) &&
      !deploysItself(repository, entry) &&
      (entry.isDeclared || !isNamedByCluster(repository, entry)),
  )
  if (chosen.length > 0 && first === undefined) return []
  if (first?.isDeclared || isSideline(relative(root, directory)) || isWithin(ownDirectoryOf(root), directory)) return []
  const hasGitOps = considered.some(({ isDeclared }) => isDeclared)
  // The repository has nothing of this namespace, so its policies get a directory of their own.
  if (near.length === 0 && relative(root, directory) === '') return []
  if (!hasGitOps && !first?.isOmitted) return []
  // The directory of a cluster is deployed, and need not have every namespace.
  const isCluster = considered.some(
    ({ isDeclared, location, pieces }) =>
      isDeclared &&
      [location, ...pieces.flatMap(({ definedIn }) => definedIn ?? [])].some((one) => isWithin(directory, one)),
  )
  const leftover = holding.find((entry) => isCluster && !entry.isDeclared && possible.flat().includes(entry))
  const isOneOfSeveral = clustersOf(repository).some((cluster) => relative(cluster.directory, directory) === '')
  if (isCluster && (!scope.isOnly || isOneOfSeveral) && near.length === 0 && leftover === undefined) return []
  if (first !== undefined && isPathOfOwner(repository, first, scope))
    return [
      `nothing in the repository deploys the Kustomization or Application of ${first.name}; if you apply that by hand, list the directories that are deployed under paths in .portolan.yaml`,
    ]
  const lack = hasGitOps
    ? 'no Flux Kustomization or Application of the repository deploys'
    : 'the kustomization above does not list'
  return [
    `${lack} ${(first ?? leftover)?.name ?? directory}; if something else deploys it, list each deployed directory under paths in .portolan.yaml`,
  ]
}

/** Whether an entry point has the Flux Kustomization of its own directory, as `flux bootstrap` writes it. */
function deploysItself({ root }: GroupedRepository, { pieces, location, isOmitted, isDeclared }: EntryPoint): boolean {
  if (isOmitted || isDeclared) return false
  const own = pieces.flatMap(({ objects }) => objects.filter(({ kind }) => kind === 'Kustomization'))
  return own.some(({ value }) => {
    const { path, sourceRef } = recordOf(value.spec)
    return (
      recordOf(sourceRef).name === 'flux-system' && typeof path === 'string' && isWithin(pathIn(root, path), location)
    )
  })
}

/**
 * Returns a doubt about the entry points that the cluster lacks, and that may be new.
 * What the cluster lacks is new, unless it is another version of workloads that run.
 */
function doubtAbsent({ holding, near, chosen: [first], presenceOf, repository, scope }: Facts): readonly string[] {
  const workloadFilesOf = (entry: EntryPoint): readonly string[] =>
    objectsIn(repository, entry, scope).flatMap((object) => (isNetworkPolicy(object) ? [] : object.origin.file))
  const running = new Set(holding.filter((entry) => !isRefuted(presenceOf(entry))).flatMap(workloadFilesOf))
  const mayBeNew = (entry: EntryPoint): boolean => {
    if (presenceOf(entry) !== 'absent' || (entry.isOmitted && !first?.isOmitted)) return false
    if (near.includes(entry)) return near.length > 1
    return !first?.isDeclared && !entry.isPlain && !workloadFilesOf(entry).some((file) => running.has(file))
  }
  const names = holding.filter(mayBeNew).map(({ name }) => name)
  if (names.length === 0) return []
  if (repository.isOwnCluster)
    return [
      `the review left out ${joinWithLimit(names, 5)}; review such a directory by itself, or list it under exclude in .portolan.yaml`,
    ]
  return [
    `the cluster has nothing of ${joinWithLimit(names, 5)}; if it is new, add it to a deployed kustomization or pass it with --from beside a copy of the cluster's objects, and otherwise list it under exclude in .portolan.yaml`,
  ]
}

const isRelease = (mark: string): boolean => mark.startsWith('Release')

/**
 * Returns a doubt about the charts without a release that may concern the namespace.
 * A chart without a release can be about to join one that is installed here, or to call it. One that fails can be any release.
 */
function doubtUnreleased({ considered, holding, owners, repository, scope }: Facts): readonly string[] {
  if (!repository.marks.has(scope.namespace)) return []
  const hasRelease = holding.some(({ pieces }) => pieces.some(({ installed }) => installed))
  const mayJoin = (piece: Piece): boolean => {
    if (piece.values === undefined || piece.installed || piece.isSample) return false
    const hasFailed = piece.failures.length > 0
    if (!hasFailed && !piece.objects.some(isUnplaced)) return false
    return hasRelease || (hasFailed && owners.some(isRelease)) || namesService(repository, piece, scope)
  }
  const names = considered.flatMap((entry) =>
    !holding.includes(entry) && entry.pieces.some(mayJoin) ? entry.name : [],
  )
  if (names.length === 0) return []
  const lack = repository.isOwnCluster ? 'the input has' : 'the cluster has'
  return [
    `${lack} no release of ${joinWithLimit(names, 5)}; give its namespace under values in .portolan.yaml, or list it under exclude`,
  ]
}

function doubtRefuted({ considered, holding, chosen, presenceOf, owners, scope }: Facts): readonly string[] {
  const marked = holding.filter((entry) => presenceOf(entry) === 'marked')
  const hasOtherChart = considered.some(
    (entry) => !holding.includes(entry) && entry.pieces.some(({ values }) => values),
  )
  const hasOtherSource = marked.length > 0 || (owners.some(isRelease) && hasOtherChart)
  const refuted = chosen.find(
    (entry) => presenceOf(entry) === 'foreign' || (presenceOf(entry) === 'absent' && hasOtherSource),
  )
  if (refuted === undefined) return []
  const deployed = marked.flatMap(slotsIn)[0]?.directory ?? 'the directory that is deployed'
  return [
    `in the cluster, ${scope.namespace} is deployed by ${joinWithLimit(owners, 3)}, and not from ${refuted.name}; review ${deployed}, or a directory with only policies`,
  ]
}

/**
 * Returns a doubt for each entry point that the namespace's deployers are not known to include.
 * A directory with only policies is the user's choice, and its commands are printed.
 */
function doubtLoose({ taken, near, presenceOf, owners, scope }: Facts): readonly string[] {
  return taken
    .filter((entry) => presenceOf(entry) === 'loose' && (near.length > 1 || !near.includes(entry)))
    .map(
      ({ name }) =>
        `${scope.namespace} is deployed by ${joinWithLimit(owners, 3)}, and nothing shows that this includes ${name}; review the directory that is deployed, add it to a kustomization, or list it under exclude in .portolan.yaml`,
    )
}
