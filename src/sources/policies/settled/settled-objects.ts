/** The objects that the cluster has in place of the settled pieces. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { Cluster } from '#objects/model/cluster'
import { refOf } from '#objects/model/meta'
import { policiesByName } from '#policies/files/deployed-state'
import { ownerMarkOf } from '#policies/files/policy-fate'
import type { Piece } from '../trace-policies'
import { type PieceSurroundings, settledMarksOf } from './applied-deployers'

/** `key` is `Kind namespace/name`. */
export type SettledObject = { readonly key: string; readonly namespace: string }

/** Returns its workloads, Services, routes and policies. A piece that was rendered has none. */
export function settledObjectsOf(repository: PieceSurroundings, piece: Piece): readonly SettledObject[] {
  return piece.outline === undefined ? [] : objectsOfPieces(repository)(piece)
}

const objectsOfPieces = memoize((repository: PieceSurroundings) =>
  memoize((piece: Piece) =>
    settledMarksOf(repository, piece).flatMap((mark) => objectsByMark(repository.applied).get(mark) ?? []),
  ),
)

const objectsByMark = memoize((cluster: Cluster) => {
  const { workloads, services, routes } = cluster
  const objects = [workloads, services, routes, policiesByName(cluster)]
    .flatMap((ofKind) => [...ofKind.values()].map(({ meta }) => meta))
    .filter(({ ownerReferences }) => ownerReferences.length === 0)
    .map((meta) => ({ key: printRef(refOf(meta)), namespace: meta.namespace, mark: ownerMarkOf(meta) }))
  return groupBy(objects, ({ mark }) => mark)
})
