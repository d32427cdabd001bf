/** Groups the pieces of a repository by what deploys them, and finds the namespaces of their objects. */
import { join, relative, resolve, sep } from 'node:path'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { inNamespace, isClusterWide, namespaceOf } from '#policies/files/policy-manifest'
import { isWithin } from '../repository/boundary'
import { isSideline } from '../repository/find-units'
import { type Marks, markOfPiece } from './applied-marks'
import { type Piece, type Slot, type Traced, unplaced } from './trace-policies'

/** How sure it is that something deploys an entry point. An `unlisted` one is below a kustomization that omits it. */
export const ranks = { gitOps: 0, standalone: 1, unlisted: 2, sample: 3 } as const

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
  readonly marks: Marks
}

/** With `isOnly`, the user has named the namespace, so objects without one can belong to it. */
export type Scope = { readonly namespace: string; readonly isOnly: boolean }

export const slotsIn = ({ pieces }: Deployment): readonly Slot[] => pieces.flatMap(({ slots }) => slots)
const isRendered = ({ slots }: Piece): boolean => slots.some(({ kind }) => kind !== 'plain')

export function groupPieces(traced: Traced, root: string, directory: string, marks: Marks): Repository {
  const isAside = ({ entry, slots: [top] }: Pick<Piece, 'entry' | 'slots'>): boolean =>
    isSideline(top ? relative(root, top.directory) : entry)
  const releaseOf = ({ installed }: Piece): string => `${installed?.namespace} ${installed?.owner}`
  // A sample counts if nothing else explains its release.
  const regular = new Set(traced.pieces.filter((one) => !isAside(one)).map(releaseOf))
  const all = [...groupBy(traced.pieces, ({ entry }) => entry)].flatMap(([entry, together]) => {
    const start = together.find(({ by }) => by === undefined)
    // Targets in plain files have no entry point with a path.
    const title = (start === undefined && relative(root, together[0].slots[0]?.directory ?? root)) || entry
    const isGitOps = together.some(({ by, objects }) => by?.path !== undefined && objects.length > 0)
    const isSample =
      (!start?.installed || regular.has(releaseOf(start))) &&
      (start?.isSample === true || isAside(start ?? { entry, slots: [] }))
    // A kustomization that includes what its own targets deploy only collects them, such as for a test.
    const targets = new Set(
      together.flatMap(({ by, slots, objects }) => (by && objects.length > 0 && slots[0]?.kustomization) || []),
    )
    const isCollection = start?.slots.slice(1).some(({ kustomization = '' }) => targets.has(kustomization))
    return [...groupBy(together, ({ by }) => by?.cluster ?? (isCollection ? undefined : ''))].map(
      ([cluster, pieces]) => ({
        name: cluster ? `${title} on ${cluster}` : title,
        cluster: cluster ?? '',
        pieces,
        start: start?.slots[0]?.directory,
        rank: isSample ? ranks.sample : isGitOps && cluster !== undefined ? ranks.gitOps : ranks.standalone,
        isPlain: pieces.every((piece) => piece.by === undefined && !isRendered(piece)),
        isRelated: pieces.some(({ slots }) =>
          slots.some((slot) => [slot.directory, ...slot.files].some((one) => isWithin(directory, one))),
        ),
      }),
    )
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
  return { ...traced, root, directory, deployments, marks }
}

const namespacesIn = memoize(({ objects }: Piece) => new Set(objects.flatMap((one) => namespaceOf(one) ?? [])))
export const isUnplaced = (object: RawObject): boolean =>
  !isClusterWide(object) && (namespaceOf(object) ?? unplaced) === unplaced

/** Whether the objects of a piece that name no namespace go to this one. */
export function claims({ directory, root, pieces }: Repository, piece: Piece, { namespace, isOnly }: Scope): boolean {
  const [top] = piece.slots
  const given = top?.namespace ?? (piece.by ?? piece.installed)?.namespace
  if (top === undefined || given !== undefined) return given === namespace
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

/** Any text of a kustomization can be a path, such as that of a patch or of `KEY=PATH` in a generator. */
function filesOf({ files, directory, spec = {}, kustomization }: Slot): readonly string[] {
  const named = JSON.stringify(spec).match(/[\w./-]{1,255}(?=")/g) ?? []
  return [...files, kustomization ?? join(directory, 'values.yaml'), ...named.map((name) => join(directory, name))]
}

/** Whether a piece has the DNS name of a Service in the namespace, or a value from which a template can build one. */
export function namesService(
  { textOf, root }: Repository,
  { values, slots, objects, by }: Piece,
  { namespace }: Scope,
): boolean {
  const name = new RegExp(`[\\w}]\\.${namespace}(?![\\w-]|\\.(?!svc\\b))`)
  const part = new RegExp(`namespace\\W{1,6}${namespace}(?![\\w-])`, 'i')
  const files = [
    ...(values ? [...values.files, ...values.own] : slots.flatMap(filesOf)),
    ...(by?.release?.valueFiles ?? []).map((file) => join(root, file)),
  ]
  const texts = [...files.map(textOf), JSON.stringify([by?.release, by?.overlays])].map((text = '') =>
    text.replaceAll(/\.Values(?:\.\w+)+/g, ''),
  )
  return (
    texts.some((text) => name.test(text) || (slots[0]?.kind === 'chart' && part.test(text))) ||
    name.test(JSON.stringify(objects.map(({ value }) => value)))
  )
}

/** Whether the namespace has a policy with the mark of the piece. */
export function hasApplied({ marks }: Repository, piece: Piece, { namespace }: Scope): boolean {
  const own = markOfPiece(piece)
  return [...(marks.get(namespace) ?? [])].some(([key, mark]) => mark && mark === own && key.includes('Policy '))
}

export function holds(repository: Repository, piece: Piece, scope: Scope): boolean {
  const { namespace } = scope
  if (namespacesIn(piece).has(namespace) || piece.slots.some((slot) => slot.namespace === namespace)) return true
  if (piece.failures.length === 0) return claims(repository, piece, scope)
  if (hasApplied(repository, piece, scope)) return true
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
