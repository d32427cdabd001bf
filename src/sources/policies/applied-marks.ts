/** The marks that Flux, Argo CD and Helm leave on applied objects, and what they show about the parts of a repository. */
import { basename } from 'node:path'
import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import type { Cluster } from '#objects/model/cluster'
import { type Meta, refOf } from '#objects/model/meta'
import { chartOf, ownerOf } from '#policies/files/deployed-state'
import type { InstalledRelease } from '../read-text'
import type { Piece } from './trace-policies'

/** The applied workloads and policies of each namespace, by `Kind namespace/name`, each with the owner that it is marked with. */
export type Marks = ReadonlyMap<string, ReadonlyMap<string, string | undefined>>

const instanceLabel = 'app.kubernetes.io/instance'

/** `releases` are those that Flux has not installed. */
export function readMarks(
  { workloads, networkPolicies, ciliumPolicies }: Cluster,
  reviewed: string | undefined,
): {
  readonly marks: Marks
  readonly releases: readonly InstalledRelease[]
} {
  const all = [...workloads.values(), ...networkPolicies.values(), ...ciliumPolicies.values()]
    .map(({ meta }) => meta)
    .filter((meta) => meta.ownerReferences.length === 0)
  const keyOf = (meta: Meta): string => printRef(refOf(meta))
  const instances = new Map([...workloads.values()].map(({ meta, template }) => [meta, template.labels[instanceLabel]]))
  const helm = new Set(all.map(({ annotations }) => annotations['meta.helm.sh/release-name']))
  // Any chart sets the label of the instance. It is Argo CD's if the pods lack it, or if Helm has not installed the chart.
  const tracked = new Set(
    [...instances].flatMap(([{ labels }, own]) =>
      own !== labels[instanceLabel] || ('helm.sh/chart' in labels && !helm.has(own))
        ? (labels[instanceLabel] ?? [])
        : [],
    ),
  )
  // Helm's annotation stays on an object that Flux or Argo CD adopts.
  const markOf = (meta: Meta): string | undefined => {
    const { [instanceLabel]: instance = '', ...labels } = meta.labels
    const { 'meta.helm.sh/release-name': _, ...annotations } = meta.annotations
    return ownerOf({ ...meta, labels, annotations }) ?? ownerOf(tracked.has(instance) ? meta : { ...meta, labels })
  }
  /** An Application can name its release, and the pods then have that name. */
  const nameOf = (own: readonly [Meta, ...Meta[]]): string => {
    const [kind, name = ''] = markOf(own[0])?.split(' ') ?? []
    return (kind === 'Application' && own.map((meta) => instances.get(meta)).find(Boolean)) || name
  }
  const installed = all.filter((meta) => /^(?:Release|Application) /.test(markOf(meta) ?? ''))
  return {
    marks: new Map(
      [...groupBy(all, (meta) => meta.namespace)].map(([name, own]) => [
        name,
        new Map(own.map((meta) => [keyOf(meta), markOf(meta)])),
      ]),
    ),
    releases: [...groupBy(installed, (meta) => `${meta.namespace} ${markOf(meta)}`).values()]
      .filter((own) => own.every(({ labels }) => !('helm.toolkit.fluxcd.io/name' in labels)))
      .map((own) => ({
        owner: markOf(own[0]) ?? '',
        name: nameOf(own),
        isReviewed: own[0].namespace === reviewed,
        namespace: own[0].namespace,
        charts: own.flatMap((meta) => chartOf(meta) ?? []),
        objects: own.map(({ kind, name }) => `${kind} ${name}`),
      })),
  }
}

/** The mark that the applied objects of a piece have, as `ownerOf` writes it. */
export function markOfPiece({ by, installed }: Piece): string | undefined {
  if (by === undefined) return installed?.owner
  const [kind = '', id = ''] = by.owner.split(' ')
  return kind === 'HelmRelease' ? `Release ${by.release?.name}` : `${kind} ${basename(id)}`
}
