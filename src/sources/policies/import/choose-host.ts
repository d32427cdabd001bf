/** Chooses the folder that gets the new policies of a namespace, and what deploys that folder. */

import { portableNameOf } from '#base/portable-name'
import { isGenerated, namespaceOf, selectsAllPods } from '#policies/files/policy-manifest'
import type { Home } from '#policies/files/rendering'
import type { StayReason } from '#policies/import/found-policy'
import { join, pathPrefixOf, relative } from '#system/paths'
import { isWithin } from '../../repository/boundary'
import { entriesOfCluster } from '../cluster/cluster-entries'
import { findSourceLimit } from '../cluster/draft-deployer'
import { affixesOf, findHome } from '../cluster/find-home'
import { kustomizationName } from '../cluster/generated-kustomization'
import { ownPiecesOf } from '../cluster/own-pieces'
import { findHold } from '../find-hold'
import { type EntryPoint, type GroupedRepository, piecesIn } from '../group-pieces'
import { keyOfPiece } from '../lineage'
import { chainOf, searchesPlainFiles } from '../move/list-folder'
import type { Piece, Slot } from '../trace-policies'
import type { HandwrittenPolicy, PolicyUse } from './find-handwritten'
import { wraps } from './group-entries'

export type Host = {
  readonly folder: string
  readonly home: Home
  /** The pieces that will deploy the folder. */
  readonly pieces: readonly Piece[]
  /** Set if a directory outside the cluster's must list the folder. */
  readonly listing?: Slot
}

export type HostedNamespace = {
  readonly namespace: string
  /** The policies that can be imported. */
  readonly policies: readonly HandwrittenPolicy[]
  /** The folder of the access file that has the namespace's lines, or that gets them. */
  readonly folderOfLines: string | undefined
  readonly hasLines: boolean
}

/** A namespace has one folder, which whatever has deployed its default deny then deploys. */
export function chooseHost(repository: GroupedRepository, hosted: HostedNamespace): Host {
  const { namespace, policies, folderOfLines, hasLines } = hosted
  const pieces = piecesIn(entriesOfCluster(repository).taken)
  const own = [...pieces, ...ownPiecesOf(repository)]
    .flatMap((piece) => piece.policies.map(({ object }) => object))
    .filter(
      (one) => isGenerated(one) && namespaceOf(one) === namespace && isWithin(repository.directory, one.origin.file),
    )
  const usual = findHome(repository, { pieces, policies: own, folderOfLines }, { namespace, isOnly: false })
  if (hasLines) return usual
  const uses = policies
    .toSorted((a, b) => Number(selectsAllPods(b.manifest)) - Number(selectsAllPods(a.manifest)))
    .flatMap(({ use }) => use ?? [])
  for (const use of uses) {
    const slot = findListing(repository, use, namespace)
    if (slot === undefined) continue
    const deployers = usesOfSlot(repository, slot).map(({ piece }) => piece)
    if (isWithin(repository.directory, slot.directory))
      return { folder: slot.directory, home: homeAt(slot.directory, slot.kustomization, slot), pieces: deployers }
    // The directory can have a deployer of its own, and a folder must not get a second one.
    if (usual.pieces.some(({ by }) => by !== undefined) || (slot.kind === 'plain' && use.piece.by === undefined)) break
    const folder = join(repository.directory, portableNameOf(namespace))
    return { folder, home: homeAt(folder, join(folder, kustomizationName), slot), pieces: deployers, listing: slot }
  }
  return usual
}

function homeAt(folder: string, kustomization: string | undefined, slot: Slot): Home {
  return { directory: pathPrefixOf(folder), kustomization, affixes: affixesOf(slot) }
}

/**
 * Returns the nearest directory of the policy's deployer whose contents go only to this namespace of this cluster.
 * A base outside the deployer's own directory comes last, because another cluster can start to use it.
 */
function findListing(repository: GroupedRepository, use: PolicyUse, namespace: string): Slot | undefined {
  const { piece, traced } = use
  const chain = chainOf(traced.slot)
  const isBase = ({ directory }: Slot): boolean =>
    !isWithin(repository.directory, directory) && !isWithin(chain.at(-1)?.directory ?? directory, directory)
  return chain
    .toSorted((a, b) => Number(isBase(a)) - Number(isBase(b)))
    .find((slot) => {
      if (slot.kind === 'component' || !isExclusive(repository, slot, use.entry)) return false
      if (isWithin(repository.directory, slot.directory))
        return (slot.namespace ?? namespace) === namespace || use.entry === undefined
      const hidesOthers = piece.slots.some((other) => other !== slot && isWithin(slot.directory, other.directory))
      if (slot.kind === 'plain' && (searchesPlainFiles(piece) || hidesOthers)) return false
      return (slot.namespace ?? namespace) === namespace && !hasPartialSource(repository, piece)
    })
}

function hasPartialSource(repository: GroupedRepository, piece: Piece): boolean {
  if (!piece.by?.isFluxKustomization) return false
  const path = relative(repository.root, repository.directory)
  return piece.by.pathInArtifact !== undefined || findSourceLimit(repository, piece, path) !== undefined
}

type SlotUse = { readonly entry: EntryPoint; readonly piece: Piece; readonly slot: Slot }

function usesOfSlot({ entryPoints }: GroupedRepository, { directory, kind }: Slot): readonly SlotUse[] {
  return entryPoints.flatMap((entry) =>
    entry.pieces.flatMap((piece) =>
      piece.slots.flatMap((slot) => (slot.directory === directory && slot.kind === kind ? { entry, piece, slot } : [])),
    ),
  )
}

function isExclusive(repository: GroupedRepository, slot: Slot, own: EntryPoint | undefined): boolean {
  const all = usesOfSlot(repository, slot).filter(({ entry }) => own === undefined || !wraps(entry, own))
  const uses = slot.kind === 'plain' ? all.filter(({ entry }) => !entry.isPlain) : all
  // The root of Flux is rendered by itself, and for the Kustomization that it defines.
  const deployed = uses.some(({ piece }) => piece.by) ? uses.filter(({ piece }) => piece.by) : uses
  const ways = deployed.map(
    ({ piece, slot: one }) => `${keyOfPiece(repository.root, piece)} ${one.namespace} ${affixesOf(one)}`,
  )
  return uses.every(({ entry }) => entry.isSelected) && new Set(ways).size <= 1
}

/** Returns the reason if a deployer would lose a policy, and the host would not get the new ones with the same commit. */
export function findHostObstacle(repository: GroupedRepository, host: Host, use: PolicyUse): StayReason | undefined {
  const { root, pieces, directory } = repository
  const { piece, traced } = use
  const isByHand = host.pieces.every(({ by, slots }) => by === undefined && slots.every(({ kind }) => kind === 'plain'))
  if (host.pieces.includes(piece) || (piece.by === undefined && (traced.slot?.kind === 'plain' || !isByHand)))
    return undefined
  const deployer = keyOfPiece(root, piece) || '.'
  const other = host.pieces.find(({ by }) => by !== undefined)
  if (other !== undefined) {
    const [own, theirs] = [findHold(pieces, piece), findHold(pieces, other)]
    const text = (theirs ?? own)?.text
    return own?.key === theirs?.key || text === undefined ? undefined : { kind: 'held', deployer, hold: text }
  }
  if (findListing(repository, use, namespaceOf(traced.object) ?? '') !== undefined)
    return { kind: 'undeployed-folder', deployer, folder: host.folder }
  if (hasPartialSource(repository, piece)) return { kind: 'partial-source', deployer, directory }
  const top = chainOf(traced.slot).at(-1)
  const isSearched = top?.kind === 'plain' && isExclusive(repository, top, use.entry)
  return { kind: isSearched ? 'searched' : 'no-overlay', deployer, directory: top?.directory ?? directory }
}
