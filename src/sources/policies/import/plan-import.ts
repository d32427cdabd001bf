/** Plans an import. A policy that some step cannot take gets its reason, and the others are planned again without it. */

import { printRef } from '#base/finding'
import type { PolicyFiles } from '#policies/files/parse-policies'
import { keyOfObject, namespaceOf } from '#policies/files/policy-manifest'
import type { StayReason } from '#policies/import/found-policy'
import { importPolicies } from '#policies/import/import-policies'
import type { LinesSetting } from '#policies/source/lines-setting'
import { ownFilesOf } from '#policies/store/decision-store'
import { accessPathOf } from '#policies/store/decisions'
import { storeOf } from '#policies/store/workspace'
import { resolve } from '#system/paths'
import { rejectChangedFiles, rejectReadOnly } from '../../policy-directory'
import { ownPiecesOf } from '../cluster/own-pieces'
import { type ChangedDeployer, keyOfDeployer } from '../move/compare-deployers'
import { cannotMove, writeDraft } from '../move/draft'
import type { Piece } from '../trace-policies'
import type { ImportReading } from './choose-cluster'
import { draftImport, type ImportedCluster, importedBy } from './draft-import'
import type { HandwrittenPolicy } from './find-handwritten'
import { type HostedCluster, sourceKeysOf, withObstacles } from './open-import'
import { proveImport } from './prove-import'

export type ClusterToImport = HostedCluster & { readonly setting: LinesSetting; readonly uid: string | undefined }

export type PlannedImport = { readonly clusters: readonly ImportedCluster[]; readonly edits: PolicyFiles }

export async function planImport(given: readonly ClusterToImport[], reading: ImportReading): Promise<PlannedImport> {
  const clusters = given.map((cluster) => ({
    ...cluster,
    ...importPolicies(cluster.workspace, cluster.found, cluster.setting),
  }))
  const without = (findReason: (policy: HandwrittenPolicy, cluster: ImportedCluster) => StayReason | undefined) => {
    const next = clusters.map((cluster) => {
      const imported = new Set(importedBy(cluster))
      return withObstacles(cluster, (policy) => (imported.has(policy) ? findReason(policy, cluster) : undefined))
    })
    return next.some((cluster, at) => cluster !== clusters[at]) ? next : undefined
  }
  const staying = stayingSourcesOf(clusters)
  const untied = without((policy) => sourceKeysOf(policy).map((key) => staying.get(key))[0])
  if (untied !== undefined) return planImport(untied, reading)

  const { edits } = await draftImport(clusters)
  rejectReadOnly(edits.keys())
  const changed = await proveImport(clusters, edits, reading)
  if (changed.length === 0) return { clusters, edits }
  const unchanged = without((policy, cluster) => {
    const problem = changed.find((one) => concerns(one, policy, cluster))?.problem
    return problem === undefined ? undefined : { kind: 'changed', problem }
  })
  if (unchanged === undefined)
    throw cannotMove(
      `${changed[0]?.problem}.`,
      'Declare a directory elsewhere with portolan policy init, and import again.',
    )
  return planImport(unchanged, reading)
}

/** A document goes only if each namespace and each cluster that gets it has imported it. */
function stayingSourcesOf(clusters: readonly ImportedCluster[]): ReadonlyMap<string, StayReason> {
  return new Map(
    clusters.flatMap((cluster) => {
      const imported = new Set(cluster.report.imported.map(({ policy }) => printRef(policy)))
      const staying = cluster.found.filter(
        ({ manifest, obstacle }) => obstacle !== undefined || !imported.has(keyOfObject(manifest)),
      )
      return staying.flatMap((policy) => {
        const reason: StayReason = {
          kind: 'tied',
          namespace: namespaceOf(policy.manifest),
          cluster: clusters.length > 1 ? cluster.directory : undefined,
          isUnselected: policy.obstacle?.kind === 'unselected',
        }
        return sourceKeysOf(policy).map((key) => [key, reason] as const)
      })
    }),
  )
}

function concerns({ pieces, policies }: ChangedDeployer, policy: HandwrittenPolicy, cluster: ImportedCluster): boolean {
  const namespace = namespaceOf(policy.manifest)
  const keyOf = (piece: Piece): string => keyOfDeployer(cluster.root, piece)
  const host = cluster.hosts.get(namespace ?? '')
  const file = policy.manifest.origin.file
  const hasFile = pieces.some(({ slots }) => slots.some(({ files }) => files.includes(file)))
  const isHost = host?.pieces.some((own) => pieces.some((piece) => keyOf(piece) === keyOf(own))) === true
  const isNamed = policies.some((other) => namespaceOf(other) === namespace || other.origin.file === file)
  return (hasFile || isHost) && (policies.length === 0 || isNamed)
}

/** Writes nothing if a file is no longer as the import has read it, or if a new file would replace one that it has not read. */
export function writeImport({ clusters, edits }: PlannedImport): void {
  const read = new Map<string, string>()
  const remember = (path: string | undefined, text: string | undefined): void => {
    if (path !== undefined && text !== undefined && edits.has(path)) read.set(resolve(path), text)
  }
  for (const { repository, workspace, manifests } of clusters) {
    const { pieces, textOf, declaration } = repository
    const slots = [...pieces, ...ownPiecesOf(repository)].flatMap((piece) => piece.slots)
    const paths = slots.flatMap(({ files, kustomization }) => [...files, kustomization ?? []].flat())
    for (const path of paths.filter((one) => edits.has(one))) remember(path, textOf(path))
    for (const { path, text, access } of ownFilesOf(storeOf(workspace))) {
      remember(path, text)
      remember(accessPathOf(path), access)
    }
    if (manifests === undefined) remember(declaration.marker?.path, declaration.marker?.text)
  }
  rejectChangedFiles(
    clusters[0]?.root ?? '.',
    read,
    [...edits.keys()].map((path) => resolve(path)),
  )
  writeDraft(edits)
}
