/** Chooses the parts of a repository that deploy a namespace together with a directory. */
import { relative, resolve, sep } from 'node:path'
import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { joinWithLimit } from '#base/text'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { contentOf, inNamespace, isClusterWide, namespaceOf, refOfManifest } from '#policies/files/policy-manifest'
import { isWithin } from '../repository/boundary'
import { isSideline } from '../repository/find-units'
import { type Piece, type Slot, type Traced, unplaced } from './trace-policies'

/** How sure it is that something deploys an entry point. An `unlisted` one is below a kustomization that omits it. */
const ranks = { gitOps: 0, standalone: 1, unlisted: 2, sample: 3 } as const

/** What one entry point deploys to one cluster. */
export type Deployment = {
  readonly name: string
  readonly cluster: string
  readonly pieces: readonly Piece[]
  readonly rank: number
  readonly isPlain: boolean
  /** Whether it uses a file of the directory. */
  readonly isRelated: boolean
}

export type Repository = Traced & {
  readonly root: string
  readonly directory: string
  readonly deployments: readonly Deployment[]
}

/** With `isOnly`, the user has named the namespace, so objects without one can belong to it. */
export type Scope = { readonly namespace: string; readonly isOnly: boolean }

export const slotsIn = ({ pieces }: Deployment): readonly Slot[] => pieces.flatMap(({ slots }) => slots)
const isRendered = ({ slots }: Piece): boolean => slots.some(({ kind }) => kind !== 'plain')

export function groupPieces(traced: Traced, root: string, directory: string): Repository {
  const all = [...groupBy(traced.pieces, ({ entry }) => entry)].flatMap(([entry, together]) => {
    const start = together.find(({ by }) => by === undefined)
    const isGitOps = together.some(({ by, objects }) => by?.path !== undefined && objects.length > 0)
    const isSample =
      start?.isSample === true || isSideline(start?.slots[0] ? relative(root, start.slots[0].directory) : entry)
    return [...groupBy(together, ({ by }) => by?.cluster ?? '')].map(([cluster, pieces]) => ({
      name: cluster === '' ? entry : `${entry} on ${cluster}`,
      cluster,
      pieces,
      start: start?.slots[0]?.directory,
      rank: isSample ? ranks.sample : isGitOps ? ranks.gitOps : ranks.standalone,
      isPlain: pieces.every((piece) => piece.by === undefined && !isRendered(piece)),
      isRelated: pieces.some(({ slots }) =>
        slots.some((slot) => [slot.directory, ...slot.files].some((one) => isWithin(directory, one))),
      ),
    }))
  })
  const listers = all
    .filter(({ pieces }) => pieces.some(({ policies }) => policies.length > 0))
    .map((one) => ({
      ...one,
      directories: new Set(
        slotsIn(one).flatMap((slot) => (slot.kind === 'kustomization' ? `${resolve(slot.directory)}${sep}` : [])),
      ),
    }))
  const deployments = all.map(({ start, ...one }) => {
    const path = resolve(start ?? '/')
    const isUnlisted = listers.some(
      ({ name, rank, directories }) =>
        name !== one.name && rank <= one.rank && [...directories].some((above) => path.startsWith(above)),
    )
    return { ...one, rank: isUnlisted ? Math.max(ranks.unlisted, one.rank) : one.rank }
  })
  return { ...traced, root, directory, deployments }
}

const namespacesIn = memoize(({ objects }: Piece) => new Set(objects.flatMap((one) => namespaceOf(one) ?? [])))
export const isUnplaced = (object: RawObject): boolean =>
  !isClusterWide(object) && (namespaceOf(object) ?? unplaced) === unplaced

/** Whether the objects of a piece that name no namespace go to this one. */
export function claims({ directory, root, pieces }: Repository, piece: Piece, { namespace, isOnly }: Scope): boolean {
  const [top] = piece.slots
  if (top === undefined || (top.namespace ?? piece.by?.namespace) !== undefined)
    return (top?.namespace ?? piece.by?.namespace) === namespace
  const [named, second] = namespacesIn(piece)
  if (isOnly && piece.by === undefined && isWithin(top.directory, directory) && piece.objects.some(isUnplaced))
    return true
  if (named !== undefined && named !== unplaced && second === undefined) return named === namespace
  if (relative(root, top.directory).split(sep).includes(namespace)) return true
  if (!isOnly || !isWithin(directory, top.directory)) return false
  // Of several pieces without a namespace, only one with policies can be meant.
  const open = pieces.filter(
    (one) => one.by === undefined && !one.isSample && one.objects.some(isUnplaced) && !isSideline(one.entry),
  )
  const [only, other] = open.length > 1 ? open.filter(({ policies }) => policies.length > 0) : open
  return (
    only === piece && other === undefined && !pieces.some((one) => one !== piece && namespacesIn(one).has(namespace))
  )
}

export function holds(repository: Repository, piece: Piece, scope: Scope): boolean {
  const { namespace } = scope
  if (namespacesIn(piece).has(namespace) || piece.slots.some((slot) => slot.namespace === namespace)) return true
  if (piece.failures.length === 0) return claims(repository, piece, scope)
  const mention = new RegExp(`\\bnamespace["']?: *["']?${namespace}(?![\\w-])`)
  const open = piece.slots.filter((slot) => slot.namespace === undefined)
  return (
    claims(repository, piece, scope) ||
    open.some(
      ({ files, directory }) =>
        (scope.isOnly && isWithin(directory, repository.directory)) ||
        files.some((file) => mention.test(repository.textOf(file) ?? '')),
    )
  )
}

/** Returns undefined for an object that names no namespace, unless it goes to this one. */
export function place(repository: Repository, piece: Piece, object: RawObject, scope: Scope): RawObject | undefined {
  if (!isUnplaced(object)) return object
  if (!claims(repository, piece, scope)) return undefined
  return inNamespace(
    { ...object, value: JSON.parse(JSON.stringify(object.value).replaceAll(unplaced, scope.namespace)) },
    scope.namespace,
  )
}

const exclusiveKind = /NetworkPolicy$|^(?:Deployment|StatefulSet|DaemonSet|Kustomization|HelmRelease|Application)$/

/** Two deployments that define the same object are alternatives, such as those of two clusters. */
const keysOf = memoize(({ pieces }: Deployment) => [
  ...new Set(
    pieces.flatMap(({ objects }) =>
      objects.flatMap((one) => (exclusiveKind.test(one.kind) && !isUnplaced(one) ? printRef(refOfManifest(one)) : [])),
    ),
  ),
])

/** `taken` is empty if the directory has no deployment of its own. `beside` are the other plain directories, the nearest first. */
export function chooseDeployments(
  repository: Repository,
  scope: Scope,
): Readonly<Record<'taken' | 'beside', readonly Deployment[]>> & { readonly doubts: readonly string[] } {
  const { deployments, directory, root } = repository
  const isAside = isSideline(relative(root, directory))
  const all = deployments.filter(({ rank, isRelated }) => (isAside ? isRelated : rank !== ranks.sample))
  const holding = all.filter(({ pieces }) => pieces.some((piece) => holds(repository, piece, scope)))
  // A new directory belongs to the kustomization around it.
  const surrounds = (one: Deployment): boolean =>
    !one.isPlain &&
    slotsIn(one).some(
      (slot) => isWithin(slot.directory, directory) && (slot.namespace ?? scope.namespace) === scope.namespace,
    )
  const own = holding.filter(all.some(({ isRelated }) => isRelated) ? ({ isRelated }) => isRelated : surrounds)
  const rank = Math.min(...own.map((one) => one.rank), own.length === 0 ? ranks.standalone : ranks.sample)
  const best = all.find((one) => one.rank < rank && (one.rank === ranks.gitOps || rank === ranks.unlisted))
  const first = own.filter((one) => one.rank === rank)
  const doubts =
    best === undefined || isAside
      ? []
      : [
          `${best.rank === ranks.gitOps ? 'no Flux Kustomization or Application of the repository deploys' : 'the kustomization above does not list'} ${first[0]?.name ?? directory}; if something else deploys it, name it under paths in .portolan.yaml`,
        ]
  const contentsOf = ({ pieces }: Deployment): string =>
    pieces
      .flatMap((piece) => piece.policies.flatMap(({ object }) => place(repository, piece, object, scope) ?? []))
      .flatMap((object) => ((namespaceOf(object) ?? scope.namespace) === scope.namespace ? contentOf(object) : []))
      .sort()
      .join()
  const peers = all.filter((one) => one.rank === rank && (one.isRelated || !one.isPlain))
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
    if (!isRival && one.cluster === (taken[0] ?? one).cluster) {
      taken.push(one)
      for (const key of keysOf(one)) keys.add(key)
    } else if (first.includes(one) && !taken.some((other) => contentsOf(other) === contentsOf(one))) {
      const names = joinWithLimit(
        [...first.filter((other) => taken.includes(other)), one].map(({ name }) => name),
        4,
      )
      doubts.push(`${names} deploy different policies to ${scope.namespace}; review the directory of one of them`)
    }
  }
  const distance = (one: Deployment): number =>
    relative(directory, slotsIn(one)[0]?.directory ?? root).lastIndexOf('..')
  const beside = all.filter((one) => one.isPlain && one.rank <= rank && !taken.includes(one))
  return { taken, beside: beside.sort((a, b) => distance(a) - distance(b)), doubts }
}
