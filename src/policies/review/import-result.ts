/** The result of `policy import` for all of its clusters, with the files that it changes and the way to deploy them. */

import type { ImportReport } from '#policies/import/import-report'
import type { LinesReport } from '#policies/source/lines-report'
import type { ApplyPlan } from './apply-plan'

export type ClusterImport = ImportReport & {
  readonly directory: string
  /** Set if the import declares the cluster. */
  readonly manifests: readonly string[] | undefined
  /** The deployers whose rules another one gets. */
  readonly moved: readonly { readonly from: string; readonly to: string }[]
  /** The listed manifests without which the proof has rendered. */
  readonly absentFiles: readonly string[]
  readonly unreadFiles: readonly { readonly file: string; readonly reason: string }[]
  readonly deployment: Pick<ApplyPlan, 'due' | 'enforce' | 'bridge'>
}

/** `undeployed` are the files with policies that no cluster of the import deploys. */
export type ImportResult = Readonly<Record<'created' | 'edited' | 'deleted' | 'undeployed', readonly string[]>> & {
  readonly status: LinesReport['status']
  /** The kustomizations that it adds to directories whose deployer took every file. */
  readonly newListings: readonly string[]
  /** The kustomizations of the bases and components that lose a default deny. */
  readonly basesWithoutDeny: readonly string[]
  readonly clusters: readonly ClusterImport[]
}

/** The value of `-o json`. Each policy names the directory of its cluster. */
export function dataOfImport({ clusters, created, edited, ...result }: ImportResult): object {
  const ofAll = <Value>(pick: (cluster: ClusterImport) => readonly Value[]): readonly Value[] => clusters.flatMap(pick)
  return {
    ...result,
    imported: ofAll(({ imported, directory }) => imported.map((policy) => ({ ...policy, directory }))),
    staying: ofAll(({ staying, directory }) => staying.map((policy) => ({ ...policy, directory }))),
    addedLines: ofAll(({ addedLines }) => addedLines),
    unmatched: ofAll(({ unmatched }) => unmatched),
    conflicts: ofAll(({ conflicts }) => conflicts),
    warnings: ofAll(({ warnings }) => warnings),
    absentFiles: ofAll(({ absentFiles }) => absentFiles),
    written: [...created, ...edited].sort(),
  }
}
