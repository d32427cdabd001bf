/** Chooses the parts of a repository that deploy a namespace together with a directory. */

import { basename, dirname, relative } from 'node:path'
import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { joinWithLimit } from '#base/text'
import { contentOf, namespaceOf, refOfManifest } from '#policies/files/policy-manifest'
import { isWithin } from '../repository/boundary'
import { isSideline } from '../repository/find-units'
import { markOfPiece } from './applied-marks'
import { environment } from './find-value-files'
import {
  type Deployment,
  holds,
  isUnplaced,
  namesService,
  place,
  type Repository,
  ranks,
  type Scope,
  slotsIn,
} from './group-pieces'
import type { Piece } from './trace-policies'

const exclusiveKind = /NetworkPolicy$|^(?:Deployment|StatefulSet|DaemonSet|Kustomization|HelmRelease|Application)$/

/** Two deployments that define the same object are alternatives, such as those of two clusters. */
const keysOf = memoize(({ pieces }: Deployment) => [
  ...new Set(
    pieces.flatMap(({ objects }) =>
      objects.flatMap((one) =>
        (exclusiveKind.test(one.kind) || /^(?:Rollout|CronJob|Job)$/.test(one.kind)) && !isUnplaced(one)
          ? printRef(refOfManifest(one))
          : [],
      ),
    ),
  ),
])

type State = 'shown' | 'applied' | 'foreign' | 'absent' | 'loose' | undefined

/**
 * What the cluster shows of each deployment. It is `shown` by a mark, or `applied` without one. Its objects are `foreign` if something
 * else has applied them, and an application can be `absent`. A mark whose owner is not in the repository shows the deployment with the
 * most of its objects. Beside a deployment that is shown, policies are `loose` unless the cluster shows what deploys them.
 */
function compareWithCluster(
  repository: Repository,
  deployments: readonly Deployment[],
  scope: Scope,
): ReadonlyMap<Deployment, State> {
  const applied = repository.marks.get(scope.namespace)
  if (applied === undefined) return new Map()
  const marksIn = ({ pieces }: Deployment): readonly string[] =>
    pieces.flatMap((piece) => (holds(repository, piece, scope) && markOfPiece(piece)) || [])
  const [known, found] = [new Set(deployments.flatMap(marksIn)), new Set(applied.values())]
  const keysIn = memoize(({ pieces }: Deployment) =>
    pieces
      .flatMap((piece) =>
        piece.objects.flatMap(
          (object) => (exclusiveKind.test(object.kind) && place(repository, piece, object, scope)) || [],
        ),
      )
      .flatMap((object) => (namespaceOf(object) === scope.namespace ? printRef(refOfManifest(object)) : [])),
  )
  const marksOf = (one: Deployment): readonly string[] =>
    keysIn(one).flatMap((key) => (applied.has(key) ? (applied.get(key) ?? '') : []))
  const hasWorkload = (one: Deployment): boolean => keysIn(one).some((key) => /^(?:Deployment|\w+Set) /.test(key))
  const stateOf = memoize((one: Deployment): State => {
    if (marksIn(one).some((mark) => found.has(mark))) return 'shown'
    const [marks, isChart] = [marksOf(one), slotsIn(one).some(({ kind }) => kind === 'chart')]
    const isDeclared = one.rank === ranks.gitOps || one.pieces.some(({ installed }) => installed)
    if (marks.length === 0) return !isDeclared && (isChart || hasWorkload(one)) ? 'absent' : undefined
    const own = marks.filter((mark) => !known.has(mark) && (isChart || !mark.startsWith('Release')))
    return own.length === 0 ? 'foreign' : own.some(Boolean) ? 'shown' : 'applied'
  })
  const isLoose = (one: Deployment): boolean => {
    const others = deployments.filter((other) => other !== one && stateOf(other) === 'shown')
    if (
      one.rank === ranks.gitOps ||
      one.pieces.some(({ installed }) => installed) ||
      hasWorkload(one) ||
      keysIn(one).length === 0 ||
      others.length === 0
    )
      return false
    // An Application can deploy a whole tree of plain files, but hardly the whole repository.
    const isTree = (other: Deployment): boolean =>
      [one, other].every(({ isPlain, isRelated }) => isPlain && isRelated) &&
      relative(repository.root, repository.directory) !== ''
    const outweighs = (other: Deployment): boolean =>
      !isTree(other) &&
      !keysOf(other).some((key) => keysIn(one).includes(key)) &&
      (hasWorkload(other) || marksOf(other).length >= marksOf(one).length) &&
      marksOf(one).every((mark) => marksOf(other).includes(mark))
    return /^(?:shown|undefined)$/.test(`${stateOf(one)}`) && others.some(outweighs)
  }
  return new Map(deployments.map((one) => [one, isLoose(one) ? 'loose' : stateOf(one)]))
}

/**
 * `taken` is empty if the directory has no deployment of its own. `beside` are the other plain directories, the nearest first.
 * `possible` has all whose workloads can be this cluster's, in groups of equal likelihood, the most likely first.
 * `obstacle` is the doubt that forbids an edit, because the edit might never be deployed.
 */
export function chooseDeployments(
  repository: Repository,
  scope: Scope,
): Readonly<Record<'taken' | 'beside' | 'shown', readonly Deployment[]>> & {
  readonly possible: readonly (readonly Deployment[])[]
  readonly doubts: readonly string[]
  readonly obstacle: string | undefined
} {
  const { deployments, directory, root } = repository
  const isAside = isSideline(relative(root, directory))
  const candidates = deployments.filter(({ rank, isRelated }) => (isAside ? isRelated : rank !== ranks.sample))
  const holding = candidates.filter(({ pieces }) => pieces.some((piece) => holds(repository, piece, scope)))
  // A new directory belongs to the kustomization around it.
  const surrounds = (one: Deployment): boolean =>
    !one.isPlain &&
    slotsIn(one).some(
      (slot) => isWithin(slot.directory, directory) && (slot.namespace ?? scope.namespace) === scope.namespace,
    )
  const near = holding.filter(candidates.some(({ isRelated }) => isRelated) ? ({ isRelated }) => isRelated : surrounds)
  const states = compareWithCluster(repository, holding, scope)
  const shown = holding.filter((one) => states.get(one) === 'shown')
  const isRefuted = (one: Deployment): boolean => /foreign|absent/.test(states.get(one) ?? '')
  const isDecided = near.some((one) => /shown|applied/.test(states.get(one) ?? ''))
  const all = candidates.filter((one) => !isRefuted(one) || (near.includes(one) && !isDecided))
  const own = near.filter((one) => all.includes(one))
  const rank = Math.min(...own.map((one) => one.rank), own.length === 0 ? ranks.standalone : ranks.sample)
  const best = all.find((one) => one.rank < rank && (one.rank === ranks.gitOps || rank === ranks.unlisted))
  const first = own.filter((one) => one.rank === rank)
  const isShown = first.some((one) => shown.includes(one))
  const shownPath = [...first, ...shown].filter((one) => shown.includes(one)).flatMap(slotsIn)[0]?.directory
  const doubts =
    best === undefined || isAside
      ? []
      : [
          `${best.rank === ranks.gitOps ? 'no Flux Kustomization or Application of the repository deploys' : 'the kustomization above does not list'} ${(isShown ? shownPath : first[0]?.name) ?? directory}; if something else deploys it, name only it under paths in .portolan.yaml`,
        ]
  // From the root, the review chooses the place. Any other directory is the user's choice.
  const obstacles = relative(root, directory) === '' && first.length > 0 && !isShown ? [...doubts] : []
  // What the cluster lacks is either an alternative that nobody installs, or new.
  const isOverlay = (one: Deployment): boolean =>
    environment.test(basename(one.name)) &&
    holding.some(
      (other) =>
        !isRefuted(other) &&
        dirname(other.name) === dirname(one.name) &&
        slotsIn(other).some((slot) => slotsIn(one).some(({ directory }) => directory === slot.directory)),
    )
  for (const one of holding)
    if (
      states.get(one) === 'absent' &&
      one.rank <= Math.max(rank, near.includes(one) ? ranks.standalone : 0) &&
      (near.includes(one) ? near.length > 1 : !one.isPlain && !isOverlay(one) && slotsIn(one).length > 0)
    )
      doubts.push(
        `the cluster has nothing of ${one.name}; if it is new, add it to a deployed kustomization or pass it with --from beside a copy of the cluster's objects, and otherwise list it under exclude in .portolan.yaml`,
      )
  const owning = [...new Set(repository.marks.get(scope.namespace)?.values())].flatMap((mark) => mark ?? [])
  const hasHelm = owning.some((mark) => mark.startsWith('Release'))
  // A chart without a release can be about to join one that is installed here, or to call it. One that fails can be any release.
  const hasRelease = holding.some(({ pieces }) => pieces.some(({ installed }) => installed))
  const mayJoin = (piece: Piece): boolean =>
    piece.values !== undefined &&
    !piece.installed &&
    !piece.isSample &&
    (piece.objects.some(isUnplaced) || piece.failures.length > 0) &&
    (hasRelease || (hasHelm && piece.failures.length > 0) || namesService(repository, piece, scope))
  for (const one of repository.marks.has(scope.namespace) ? candidates : [])
    if (!holding.includes(one) && one.pieces.some(mayJoin))
      doubts.push(
        `the cluster has no release of ${one.name}; give its namespace under values in .portolan.yaml, or list it under exclude`,
      )
  const hasOtherSource =
    shown.length > 0 ||
    (hasHelm &&
      candidates.some(
        (one) => !holding.includes(one) && one.pieces.some(({ by, slots }) => !by && slots[0]?.kind === 'chart'),
      ))
  const refuted = first.find((one) => states.get(one) === 'foreign' || (isRefuted(one) && hasOtherSource))
  if (refuted !== undefined)
    obstacles.push(
      `in the cluster, ${scope.namespace} is deployed by ${joinWithLimit(owning, 3)}, and not from ${refuted.name}; review ${shownPath ?? 'the directory that is deployed'}, or a directory with only policies`,
    )
  const contentsOf = ({ pieces }: Deployment): string =>
    pieces
      .flatMap((piece) => piece.policies.flatMap(({ object }) => place(repository, piece, object, scope) ?? []))
      .flatMap((object) => ((namespaceOf(object) ?? scope.namespace) === scope.namespace ? contentOf(object) : []))
      .sort()
      .join()
  // Beside Flux or Argo CD, a pipeline can install a chart.
  const isReleased = (one: Deployment): boolean =>
    one.rank === ranks.standalone && one.pieces.some(({ installed }) => installed?.owner.startsWith('Release'))
  const peers = all.filter((one) => (one.rank === rank || isReleased(one)) && (one.isRelated || !one.isPlain))
  const owners = groupBy(peers.flatMap(keysOf), (key) => key)
  const [taken, keys] = [[] as Deployment[], new Set<string>()]
  for (const one of [...first, ...peers.filter((peer) => first.length > 0 && !first.includes(peer))]) {
    const common = keysOf(one).filter((key) =>
      first.includes(one) ? keys.has(key) : (owners.get(key)?.length ?? 0) > 1,
    )
    // Two large deployments can have a few objects of other namespaces in common by mistake.
    const isRival =
      common.length * 5 > keysOf(one).length ||
      common.some((key) => key.includes(` ${scope.namespace}/`) || /^(?:Kustomization|Application) /.test(key))
    if (!isRival && (isReleased(one) || one.cluster === (taken[0] ?? one).cluster)) {
      taken.push(one)
      for (const key of keysOf(one)) keys.add(key)
    } else if (first.includes(one) && !taken.some((other) => contentsOf(other) === contentsOf(one))) {
      const names = joinWithLimit(
        [...first.filter((other) => taken.includes(other)), one].map(({ name }) => name),
        4,
      )
      obstacles.push(`${names} deploy different policies to ${scope.namespace}; review the directory of one of them`)
    }
  }
  // A directory with only policies is the user's choice, and its commands are printed.
  for (const one of taken)
    if (states.get(one) === 'loose' && (near.length > 1 || !near.includes(one)))
      obstacles.push(
        `${scope.namespace} is deployed by ${joinWithLimit(owning, 3)}, and nothing shows that this includes ${one.name}; review the directory that is deployed, add it to a kustomization, or list it under exclude in .portolan.yaml`,
      )
  const distance = (one: Deployment): number =>
    relative(directory, slotsIn(one)[0]?.directory ?? root).lastIndexOf('..')
  const beside = candidates.filter(
    (one) =>
      one.isPlain &&
      one.rank <= rank &&
      !taken.includes(one) &&
      (all.includes(one) || !near.includes(one)) &&
      states.get(one) !== 'foreign',
  )
  const isRunning = (one: Deployment): boolean =>
    one.pieces.some(({ installed }) => installed) ||
    keysOf(one).some((key) => repository.marks.get(/ (.*)\//.exec(key)?.[1] ?? '')?.has(key))
  const others = all.filter(
    (one) =>
      !taken.includes(one) &&
      !beside.includes(one) &&
      (first.includes(one) ||
        (!keysOf(one).some((key) => keys.has(key)) &&
          (peers.includes(one)
            ? one.cluster === (taken[0] ?? one).cluster
            : one.rank === ranks.standalone && isRunning(one)))),
  )
  // The overlays of one environment usually have the same name.
  const isNamed = (one: Deployment): boolean => first.some(({ name }) => basename(name) === basename(one.name))
  const settled = new Set(others.filter((one) => !first.includes(one) && isNamed(one)).flatMap(keysOf))
  const rivals = others.filter((one) => isNamed(one) || !keysOf(one).some((key) => settled.has(key)))
  const remoteness = (one: Deployment): number => (first.includes(one) ? -3 : isNamed(one) ? -2 : distance(one))
  const possible = [...taken, ...beside, ...rivals].sort((a, b) => remoteness(a) - remoteness(b))
  return {
    taken,
    beside: beside.sort((a, b) => distance(a) - distance(b)),
    possible: [...groupBy(possible, remoteness).values()],
    shown,
    doubts: [...new Set([...doubts, ...obstacles])],
    obstacle: obstacles.at(-1),
  }
}
