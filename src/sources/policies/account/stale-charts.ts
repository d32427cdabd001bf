/**
 * Finds the local charts whose change Flux does not deploy. With the default `reconcileStrategy`, it builds a chart again only
 * for a new version, or for a new `spec.chart`. Mirrors internal/helm/chart/builder_local.go of fluxcd/source-controller 1.7.
 */

import { sortedJson } from '#base/json'
import { join } from '#system/paths'
import { digestSources } from '../../render-cache'
import { parseDocuments } from '../../repository/read-kustomizations'
import { valueAtPath } from '../../repository/targets'
import type { GroupedRepository } from '../group-pieces'
import { identityOf } from '../lineage'
import type { Piece } from '../trace-policies'
import type { Sides } from './judge-deployers'

/** Returns the pieces of both sides whose chart or packaged value files differ, and keep their version. */
export function findStaleCharts([base, head]: Sides): ReadonlySet<Piece> {
  const earlier = new Map(base.pieces.filter(keepsChart).map((piece) => [keyOf(base, piece), piece]))
  const pairs = head.pieces.filter(keepsChart).flatMap((piece) => {
    const old = earlier.get(keyOf(head, piece))
    return old !== undefined && contentOf(base, old) !== contentOf(head, piece) ? [old, piece] : []
  })
  return new Set(pairs)
}

function keepsChart({ by }: Piece): boolean {
  return (
    by?.owner.startsWith('HelmRelease ') === true &&
    by.path !== undefined &&
    valueAtPath(by.definition, 'chart', 'spec', 'reconcileStrategy') !== 'Revision'
  )
}

/** Returns a key that is the same on both sides unless Flux builds the chart again. */
function keyOf({ root, textOf }: GroupedRepository, piece: Piece): string {
  const { entry, by } = piece
  const [chart] = parseDocuments(textOf(join(root, by?.path ?? '.', 'Chart.yaml')) ?? '')
  return sortedJson([entry, identityOf(root, piece), chart?.version, valueAtPath(by?.definition, 'chart', 'spec')])
}

function contentOf({ root, layout }: GroupedRepository, { by }: Piece): string {
  const paths = [by?.path ?? '.', ...(by?.release?.valueFiles ?? [])].map((path) => join(root, path))
  return digestSources(root, paths, layout?.boundary.contains)
}
