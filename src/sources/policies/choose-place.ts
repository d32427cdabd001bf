/**
 * Chooses where the new policies of a namespace go. If no deployment of the namespace can take them, as with a chart that
 * clusters share, they go to portolan-policies/NAMESPACE: in the cluster's directory, or at the root if there is only one cluster.
 */

import type { Home } from '#policies/files/rendering'
import { join, relative } from '#system/paths'
import { pathIn } from '../path-spelling'
import { isWithin } from '../repository/boundary'
import { chooseSlot, homeOf, type NamespaceContents } from './choose-home'
import type { RepositoryCluster } from './find-clusters'
import type { GroupedRepository, NamespaceScope } from './group-pieces'
import { ownPieceOf, type Piece, type Slot } from './trace-policies'

/** `pieces` deploy the slot. */
type PlaceOfPolicies = { readonly slot: Slot; readonly home: Home; readonly pieces: readonly Piece[] }

type PlaceOptions = {
  readonly cluster: RepositoryCluster | undefined
  /** The slots of the namespace that no other deployment shares. */
  readonly slots: readonly Slot[]
  readonly contents: NamespaceContents
  /** The first policies of a namespace go beside its lines, if the kustomization of their slot can list that directory. */
  readonly wanted: string | undefined
}

export function choosePlace(
  repository: GroupedRepository,
  { cluster, slots, contents, wanted }: PlaceOptions,
  scope: NamespaceScope,
): PlaceOfPolicies {
  const parent = cluster?.directory ?? repository.root
  const placeIn = (slot: Slot, pieces: readonly Piece[]): PlaceOfPolicies => ({
    slot,
    pieces,
    home: homeOf(repository, slot, contents.policies, wanted),
  })
  const existing = repository.ownPiecesIn(parent).find(({ slots: [top] }) => top.namespace === scope.namespace)
  if (existing !== undefined) return placeIn(existing.slots[0], [existing])

  const ownPiece = ownPieceOf(parent, scope.namespace)
  const [ownSlot] = ownPiece.slots
  const isInUse = contents.policies.some(({ object }) => isWithin(ownSlot.directory, object.origin.file))
  const deployed = cluster && findDeployer(repository, cluster, ownSlot)
  const chosen =
    slots.find(({ directory }) => relative(directory, ownSlot.directory) === '') ??
    (isInUse && deployed ? undefined : chooseSlot(repository, slots, contents, scope))
  if (chosen !== undefined)
    return placeIn(
      chosen,
      contents.pieces.filter((piece) => piece.slots.includes(chosen)),
    )
  if (deployed === undefined) return placeIn(ownSlot, [ownPiece])
  const place = placeIn(deployed.slot, [deployed.piece])
  return { ...place, home: { ...place.home, directory: join(ownSlot.directory, '/') } }
}

/**
 * Finds what can deploy a new directory of the cluster, and leaves its namespace as it is.
 * That is the cluster's kustomization, or a deployer that searches the cluster's directory.
 */
function findDeployer(
  { root, layout }: GroupedRepository,
  { directory, entries }: RepositoryCluster,
  ownSlot: Slot,
): { readonly piece: Piece; readonly slot: Slot } | undefined {
  const keepsNamespace = ({ namespace = ownSlot.namespace }: Slot): boolean => namespace === ownSlot.namespace
  const kustomization = layout?.fileAt(directory)
  const searchesDirectory = ({ by, slots }: Piece): boolean =>
    by?.isRecursive === true &&
    (by.files?.include ?? by.files?.exclude) === undefined &&
    relative(pathIn(root, by.path ?? '.'), directory) === '' &&
    slots.filter(({ kind }) => kind === 'plain').every(keepsNamespace)
  for (const piece of entries.flatMap(({ pieces }) => pieces).filter(({ by }) => by?.blocker === undefined)) {
    if (kustomization === undefined && searchesDirectory(piece)) return { piece, slot: ownSlot }
    const slot = piece.slots.find((one) => one.kind === 'kustomization' && one.kustomization === kustomization)
    if (slot !== undefined && keepsNamespace(slot)) return { piece, slot }
  }
  return undefined
}
