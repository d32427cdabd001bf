/** What a repository deploys to one namespace, which of its files may be edited, and where new files take effect. */

import { dirname, join, relative } from 'node:path'
import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { recordOf } from '#base/json'
import { memoize } from '#base/memoize'
import { joinWithLimit } from '#base/text'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { hookPhaseOf } from '#policies/files/deployed-state'
import { contentOf, inNamespace, namespaceOf, refOfManifest } from '#policies/files/policy-manifest'
import {
  type Home,
  isRenderedAsWritten,
  type PlainDirectory,
  type RenderedPolicy,
  type Rendering,
} from '#policies/files/rendering'
import { isTemplate } from '../repository/apply-gitops'
import { isWithin } from '../repository/boundary'
import { parseDocuments } from '../repository/read-kustomizations'
import { markOfPiece } from './applied-marks'
import { chooseDeployments } from './choose-deployments'
import { deployedBy, validCluster } from './deployed-objects'
import { doubtRendering } from './doubt-rendering'
import { claims, type Deployment, holds, place, type Repository, type Scope } from './group-pieces'
import type { Piece, Slot } from './trace-policies'

/** `places` are the directories that can have the decisions, the usual one first. `pieces` deploy the namespace's policies. */
export type RenderedNamespace = {
  readonly rendering: Rendering
  readonly places: readonly string[]
  readonly pieces: readonly Piece[]
  readonly hasHome: boolean
  /** What else uses the best place. */
  readonly sharer: string | undefined
}

/** Returns no policies if kubectl can apply the directory as it is. */
export function renderNamespace(
  repository: Repository,
  scope: Scope,
): (RenderedNamespace | PlainDirectory) & { readonly obstacle: string | undefined } {
  const { directory, textOf } = repository
  const { namespace } = scope
  const { taken, beside, possible, shown, obstacle, doubts: choices } = chooseDeployments(repository, scope)
  const pieces = taken.flatMap((one) => one.pieces)
  const own = pieces.filter((piece) => holds(repository, piece, scope))
  const unsure = [...choices, ...doubtRendering(repository, possible.flat(), taken, scope)]
  const related = repository.deployments.filter(({ isRelated }) => isRelated)
  const isSimple = (piece: Piece): boolean =>
    piece.by === undefined && piece.slots.every((slot) => slot.kind === 'plain' || isFlatList(slot, directory))
  const deployed = deployedBy(repository, possible, [...taken, ...beside], scope)
  if ([...own, ...related.flatMap((one) => one.pieces)].every(isSimple)) return { doubts: unsure, deployed, obstacle }
  const doubts = [...unsure]
  const sharerOf = (path: string): string | undefined => findSharer(repository, path, taken[0]?.rank ?? 0)
  const policies = new Map<string, RenderedPolicy & { readonly slot?: Slot | undefined; readonly piece: Piece }>()
  for (const piece of pieces)
    for (const { object: written, source, slot } of piece.policies) {
      const object = place(repository, piece, written, scope)
      const annotations = recordOf(recordOf(written.value.metadata).annotations)
      // An upgrade leaves the hooks of other events as they are.
      const isSkipped =
        piece.by?.owner.startsWith('Application') !== true &&
        !/upgrade/.test(String(annotations['helm.sh/hook'] ?? 'upgrade'))
      if (object === undefined || isSkipped) continue
      const [key, isOurs] = [printRef(refOfManifest(object)), (namespaceOf(object) ?? namespace) === namespace]
      const first = policies.get(key)?.object
      if (isTemplate(object)) {
        if (isOurs || (namespaceOf(object)?.includes('${') && own.includes(piece)))
          doubts.push(`${key} in ${object.origin.file} has a variable whose value is not in the repository`)
      } else if (first !== undefined) {
        if (isOurs && contentOf(first) !== contentOf(object))
          doubts.push(`${first.origin.file} and ${object.origin.file} both define ${key}`)
      } else if (isOurs || validCluster(object)) {
        const { file } = object.origin
        const sharer = sharerOf(file)
        const lock =
          source === undefined
            ? `${file} renders it`
            : sharer !== undefined
              ? `${sharer} shares ${file}`
              : !isAsWritten(written, source)
                ? `a kustomization changes what ${file} has`
                : hookPhaseOf(annotations) && `${file} has a hook`
        policies.set(key, { object: inNamespace(object, namespaceOf(object) ?? ''), source, lock, slot, piece })
      }
    }
  const ours = [...policies.values()].filter(({ object }) => namespaceOf(object) === namespace)
  const proven = own.filter((piece) => shown.some((one) => one.pieces.includes(piece)))
  const isProven = proven.some(({ slots }) => slots.some((slot) => isWithin(directory, slot.directory)))
  const ranked = rankSlots(repository, isProven ? proven : own, ours, scope)
  const sharers = ranked.map((slot) => sharerOf(slot.kustomization ?? slot.directory))
  const slots = ranked.filter((_, at) => sharers[at] === undefined)
  const [best] = slots
  // The default deny belongs to the namespace, and not to one of its applications.
  const top =
    slots
      .filter((slot) => slot.namespace === namespace && isWithin(slot.directory, best?.directory ?? ''))
      .sort((a, b) => a.directory.length - b.directory.length)[0] ?? best
  const homeOf = (slot: Slot | undefined): Home => {
    const neighbor = ours.find((one) => one.slot === slot)?.object.origin.file
    const wanted = [neighbor && dirname(neighbor), related.length === 0 && directory]
    const inside =
      wanted.find((one) => one && slot?.kind === 'kustomization' && isWithin(slot.directory, one)) || undefined
    const path = slot?.kind === 'chart' ? join(slot.directory, 'templates') : (inside ?? slot?.directory ?? directory)
    return {
      directory: join(path, 'x').slice(0, -1),
      kustomization: slot?.kustomization,
      addsLabels: addsLabels(slot),
      affixes: affixesOf(slot),
    }
  }
  const homes = { namespace: homeOf(top), workloads: homeOf(best) }
  const paths = [
    ...[...policies.values()].map(({ object }) => object.origin.file),
    top?.kustomization,
    best?.kustomization,
  ]
  const files = new Map(
    paths.flatMap((path = '') => (textOf(path) === undefined ? [] : [[path, textOf(path) ?? ''] as const])),
  )
  const places = [
    top?.kind === 'chart' ? top.directory : homes.namespace.directory,
    ...slots.map((slot) => slot.directory),
    ...ours.flatMap(({ object, slot }) =>
      slot?.kind === 'chart' || sharerOf(object.origin.file) ? [] : dirname(object.origin.file),
    ),
  ]
  const rendering = {
    policies: [...policies.values()],
    files,
    homes,
    doubts,
    deployed,
    owners: ownersOf(pieces, own, textOf),
  }
  return {
    rendering,
    obstacle,
    places,
    hasHome: best !== undefined,
    sharer: sharers[0],
    pieces: [
      ...new Set([
        ...ours.map(({ piece }) => piece),
        ...own.filter((piece) => piece.slots.some((slot) => slot === top || slot === best)),
      ]),
    ],
  }
}

function addsLabels(slot: Slot | undefined): boolean {
  const { commonLabels, labels } = slot?.spec ?? {}
  const isOwn = commonLabels !== undefined || [labels].flat().some((one) => recordOf(one).includeSelectors === true)
  return isOwn || (slot?.parent !== undefined && addsLabels(slot.parent))
}

function affixesOf(slot: Slot | undefined): readonly [string, string] {
  const [prefix, suffix] = slot?.parent ? affixesOf(slot.parent) : ['', '']
  return [`${prefix}${slot?.spec?.namePrefix ?? ''}`, `${slot?.spec?.nameSuffix ?? ''}${suffix}`]
}

function isFlatList({ kind, spec = {}, directory }: Slot, reviewed: string): boolean {
  const isPlainKey = (key: string): boolean => /^(?:apiVersion|kind|resources|namespace)$/.test(key)
  return (
    kind === 'kustomization' &&
    relative(directory, reviewed) === '' &&
    Object.keys(spec).every(isPlainKey) &&
    !/\.\.\//.test(String(spec.resources))
  )
}

const comparisons = memoize((_object: RawObject) => new Map<RawObject, boolean>())

function isAsWritten(object: RawObject, source: RawObject): boolean {
  const known = comparisons(object)
  if (!known.has(source)) known.set(source, isRenderedAsWritten(source, object))
  return known.get(source) === true
}

type Use = {
  readonly path: string
  readonly namespace: string | undefined
  readonly deployment: Deployment
  readonly piece: Piece
}

const usesOf = memoize(({ deployments }: Repository) => {
  const uses = deployments.flatMap((deployment) =>
    deployment.pieces.flatMap((piece) =>
      piece.slots.flatMap((slot) =>
        piece.isSample
          ? []
          : [slot.kustomization ?? slot.directory, ...slot.files].map(
              (path): Use => ({ path, namespace: slot.namespace ?? piece.by?.namespace, deployment, piece }),
            ),
      ),
    ),
  )
  return groupBy(uses, ({ path }) => path)
})

/** An entry point that nothing deploys, such as one that a test builds, shares a file only if it has another namespace. */
function findSharer(repository: Repository, path: string, rank: number): string | undefined {
  const uses = usesOf(repository).get(path) ?? []
  const environments = uses.find(({ piece }) => piece.values)?.piece.values?.unused ?? []
  if (environments.length > 0)
    return `the release of ${joinWithLimit(environments, 3)}; pass that file with --values if this release uses it, or exclude it if none does`
  const [first, second] = uses.filter(({ deployment }) => deployment.rank <= rank)
  const other = second ?? uses.find(({ namespace }) => namespace !== undefined && namespace !== first?.namespace)
  return (
    first &&
    other &&
    [first, other]
      .map(({ piece, deployment }) => (first.deployment === other.deployment && piece.by?.owner) || deployment.name)
      .join(' with ')
  )
}

/** The places that can take a policy of the namespace: in the directory first, and then by how much of the namespace they have. */
function rankSlots(
  repository: Repository,
  pieces: readonly Piece[],
  policies: readonly { readonly slot?: Slot | undefined }[],
  scope: Scope,
): readonly Slot[] {
  const isBelow = (slot: Slot | undefined, above: Slot): boolean =>
    slot !== undefined && (slot === above || isBelow(slot.parent, above))
  const scored = pieces.flatMap((piece) => {
    const used = new Set(piece.objects.flatMap((one) => (namespaceOf(one) === scope.namespace ? one.origin.file : [])))
    const users = [
      ...piece.slots.filter(({ files }) => files.some((file) => used.has(file))),
      ...policies.map(({ slot }) => slot),
    ]
    const isClaimed = claims(repository, piece, scope)
    return piece.slots.flatMap((slot) => {
      const [direct, below] = [
        policies.filter((one) => one.slot === slot).length,
        users.filter((one) => isBelow(one, slot)).length,
      ]
      const fits = slot.namespace === undefined ? below > 0 || isClaimed : slot.namespace === scope.namespace
      const isInside = isWithin(repository.directory, slot.directory)
      return fits && slot.kind !== 'component'
        ? { slot, score: [Number(isInside), direct, below, slot.directory.length] }
        : []
    })
  })
  return scored
    .sort((a, b) => b.score.map((one, at) => one - (a.score[at] ?? 0)).find((one) => one !== 0) ?? 0)
    .map(({ slot }) => slot)
}

/** The keys are those of `ownerOf` in deployed-state.ts. */
function ownersOf(
  pieces: readonly Piece[],
  own: readonly Piece[],
  textOf: Repository['textOf'],
): ReadonlyMap<string, boolean> {
  const owners = new Map<string, boolean>()
  for (const piece of pieces) {
    const {
      by,
      slots: [slot],
      isWhole,
    } = piece
    const chart =
      slot?.kind === 'chart' && own.includes(piece)
        ? parseDocuments(textOf(join(slot.directory, 'Chart.yaml')) ?? '')[0]?.name
        : undefined
    const keys = [
      markOfPiece(piece) ?? '',
      ...(chart && by === undefined ? [`Chart ${chart}`, `Release ${chart}`] : []),
    ]
    const isRead = piece.policies.every(({ object }) => !isTemplate(object) && validCluster(object))
    for (const key of keys) owners.set(key, isWhole && isRead && owners.get(key) !== false)
  }
  return owners
}
