/** A new image tag or new resource limits change no label, port or policy, so such an edit needs no render of its chart. */

import { groupBy } from '#base/group-by'
import { isRecord, recordOf, sortedJson } from '#base/json'
import { basename, join } from '#system/paths'
import { digestOf, digestSources } from '../render-cache'
import { withoutHarmlessFields } from '../repository/harmless-fields'
import { isValidYaml, parseDocuments } from '../repository/read-kustomizations'
import { markOfPiece } from './applied-marks'
import type { Surroundings } from './group-pieces'
import { identityOf, lineageOf } from './lineage'
import { listInputs } from './piece-inputs'
import type { Piece, Traced } from './trace-policies'

type TracedSide = Traced & Pick<Surroundings, 'root'>

/** Gives each unread piece with only such edits the digests that it has in the base, so that it counts as unchanged. */
export function withoutImageEdits(traced: Traced, surroundings: Surroundings): Traced {
  const { base, root } = surroundings
  if (base === undefined) return traced
  const head = { ...traced, root }
  const earlier = groupBy(base.pieces.filter(isUnread), (piece) => `${piece.entry} ${identityOf(base.root, piece)}`)
  const pieces = traced.pieces.map((piece): Piece => {
    const [old, second] = (isUnread(piece) && earlier.get(`${piece.entry} ${identityOf(root, piece)}`)) || []
    if (old === undefined || second !== undefined || digestsOf(old) === digestsOf(piece)) return piece
    if (reasonsOf(old) !== reasonsOf(piece) || !isRunning(piece, surroundings)) return piece
    if (digestWithoutImages(base, old) !== digestWithoutImages(head, piece)) return piece
    return { ...piece, failures: old.failures, omitted: old.omitted, changesOnlyImages: true }
  })
  return { ...traced, pieces }
}

const partsOf = ({ failures, omitted }: Piece) => [...failures, ...omitted]
export const digestsOf = (piece: Piece): string => digestOf(partsOf(piece).map(({ digest }) => digest))
const reasonsOf = (piece: Piece): string => digestOf(partsOf(piece).map(({ reason }) => reason))

/** A file that cannot be parsed is no chart. */
function isUnread(piece: Piece): boolean {
  return partsOf(piece).length > 0 && piece.failures.every(({ file }) => file === undefined)
}

/** False if the input has a cluster, and that has no workload of the piece. The edit can then be what first starts its pods. */
function isRunning(piece: Piece, { applied, marks, isOwnCluster }: Surroundings): boolean {
  if (isOwnCluster || applied.workloads.size === 0) return true
  const { by } = piece
  const mark = markOfPiece(piece)
  return [...applied.workloads].some(([key, { meta }]) => {
    if (meta.namespace !== (by?.namespace ?? meta.namespace)) return false
    const release = meta.labels['helm.toolkit.fluxcd.io/name']
    if (by?.owner.startsWith('HelmRelease ') && release === basename(by.owner.split(' ')[1] ?? '')) return true
    return mark !== undefined && marks.get(meta.namespace)?.get(key) === mark
  })
}

function digestWithoutImages(side: TracedSide, piece: Piece): string {
  const { by } = piece
  // The release has the content of these fields.
  const {
    values: _values,
    valuesFrom: _from,
    helm: _helm,
    ...definition
  } = recordOf(withoutHarmlessFields(by?.definition))
  const release = by?.release && {
    ...by.release,
    values: valuesIn(by.release.values),
    baseValues: by.release.baseValues?.map(valuesIn),
    parameters: by.release.parameters.filter(({ name }) => !isImageOrResources(name.split('.'))),
  }
  const files = listInputs(side, piece).files.map((name) => {
    const path = join(side.root, name)
    const isValues = /\.ya?ml$/.test(name) && !/(?:^|\/)(?:templates|crds)\//.test(name)
    return [
      name,
      isValues ? valuesIn(side.textOf(path) ?? '') : digestSources(path, [path], side.layout?.boundary.contains),
    ]
  })
  const chart = by?.chart && [by.chart.name, by.chart.version, by.chart.repository]
  const patches = lineageOf(side.pieces, piece)[1]?.by?.overlays
  return digestOf(
    sortedJson([definition, release, chart, by?.namespace, by?.blocker, by?.unreadValues, patches, files]),
  )
}

/** Returns the Helm values of a text without the image tags and resources. */
export function valuesIn(text: string): unknown {
  return isValidYaml(text) ? parseDocuments(text).flatMap((values) => withoutImages(values, []) ?? []) : text
}

/** Returns undefined if nothing else is left, so that the first tag of a release adds nothing either. */
function withoutImages(value: unknown, path: readonly string[]): unknown {
  if (Array.isArray(value)) return value.map((item) => withoutImages(item, path))
  if (!isRecord(value)) {
    if (isImageOrResources(path)) return undefined
    return typeof value === 'string' && /image$/i.test(path.at(-1) ?? '')
      ? value.replace(/(?::[\w.-]+)?(?:@\w+:\w+)?$/, '')
      : value
  }
  const entries = Object.entries(value).map(([key, own]) => [key, withoutImages(own, [...path, key])])
  const kept = entries.filter(([, own]) => own !== undefined)
  // An empty map has a meaning of its own, as a selector or a rule does.
  const isEmptied = kept.length === 0 && (entries.length > 0 || path.at(-1) === 'resources')
  return isEmptied ? undefined : Object.fromEntries(kept)
}

function isImageOrResources(path: readonly string[]): boolean {
  const [parent = '', key = ''] = ['', ...path].slice(-2)
  if (/^image_?(?:tag|digest)$/i.test(key) || (/image/i.test(parent) && /^(?:tag|digest|sha)$/.test(key))) return true
  return path.some((name, at) => name === 'resources' && /^(?:limits|requests)$/.test(path[at + 1] ?? ''))
}
