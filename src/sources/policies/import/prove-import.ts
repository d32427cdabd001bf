/** Renders a copy of the repository with the edits of an import. Each deployer must get the policies that the import has proved equal. */

import { undefinedOnError } from '#base/failure'
import { shellCommand } from '#base/shell-command'
import { parseManifestText } from '#objects/manifests/parse-text'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { PolicyFiles } from '#policies/files/parse-policies'
import { contentOf, isGenerated, mayHavePolicy, namespaceOf } from '#policies/files/policy-manifest'
import { listInput, type NamespaceInput } from '#policies/store/workspace'
import { dirname, pathPrefixOf, relative } from '#system/paths'
import { isDirectory } from '../../optional-files'
import { keyOfPiece } from '../lineage'
import { type ChangedDeployer, findChangedDeployers, keyOfDeployer } from '../move/compare-deployers'
import { cannotMove } from '../move/draft'
import { openPolicies, type PolicyStore } from '../open-policies'
import type { Piece } from '../trace-policies'
import { withEditedCopy } from '../with-edited-copy'
import type { ImportReading } from './choose-cluster'
import { type ImportedCluster, importedBy } from './draft-import'
import { keyOfSource } from './find-handwritten'
import { sourceKeysOf } from './open-import'

export async function proveImport(
  all: readonly ImportedCluster[],
  edits: PolicyFiles,
  reading: ImportReading,
): Promise<readonly ChangedDeployer[]> {
  const clusters = all.filter(({ report }) => report.imported.length > 0)
  const [first] = clusters
  if (first === undefined || edits.size === 0 || !isDirectory(first.root)) return []
  const { root, pieces } = first.repository
  const policiesOf = expectedPoliciesOf(clusters, edits)
  // Argo CD does not prune an Application to nothing, and Git keeps no empty directory.
  const emptied = pieces
    .filter(
      (piece) => piece.by !== undefined && piece.policies.length > 0 && piece.objects.length === piece.policies.length,
    )
    .filter((piece) => policiesOf(piece).length === 0)
    .map((piece) => ({
      pieces: [piece],
      policies: [],
      problem: `${keyOfPiece(root, piece)} would have nothing left to deploy`,
    }))
  if (emptied.length > 0) return emptied
  return withEditedCopy(root, edits, async (inCopy) => {
    const copy = inCopy(root)
    const options = { ...reading, values: reading.values?.map(inCopy), snapshots: reading.snapshots?.map(inCopy) }
    const stores: PolicyStore[] = []
    for (const { directory } of clusters)
      stores.push(await openPolicies(inCopy(directory), { ...options, root: copy, isLenient: true }, undefined))
    const after = stores[0]?.repository ?? first.repository
    const changed = findChangedDeployers({ root, pieces }, after, { policiesOf, textOf: contentOf })
    if (changed.length === 0) for (const [at, cluster] of clusters.entries()) rejectUnseen(cluster, stores[at])
    return changed.map((one) => ({ ...one, problem: one.problem.replaceAll(`${copy}/`, pathPrefixOf(root)) }))
  })
}

/** The next command must find the new policies, or `policy apply` would delete the old ones without them. */
function rejectUnseen(cluster: ImportedCluster, store: PolicyStore | undefined): void {
  for (const namespace of new Set(importedBy(cluster).flatMap(({ manifest }) => namespaceOf(manifest) ?? []))) {
    const countIn = (input: NamespaceInput | undefined): number | undefined =>
      input &&
      listInput(namespace, input).policies.filter(
        ({ object }) => isGenerated(object) && namespaceOf(object) === namespace,
      ).length
    // A fault of a policy that stays makes those commands refuse the directory, as they did before.
    const seen = undefinedOnError(() => countIn(store?.filesOf(namespace)))
    if (seen !== undefined && seen < (countIn(cluster.edited.workspace.get(namespace)) ?? 0))
      throw cannotMove(
        `${cluster.directory} would not show the new policies of ${namespace}. Declare another directory, and import that:`,
        shellCommand`  portolan policy init policies/NAME --manifests ${cluster.given[0] ?? cluster.root}`,
      )
  }
}

/** A piece loses the imported policies, and gets the written ones of the files that it has and of the folders that it hosts. */
function expectedPoliciesOf(
  clusters: readonly ImportedCluster[],
  edits: PolicyFiles,
): (piece: Piece) => readonly RawObject[] {
  const root = clusters[0]?.root ?? '.'
  const imported = new Set(clusters.flatMap(importedBy).flatMap(sourceKeysOf))
  const written = [...edits]
    .filter(([path, text]) => /\.ya?ml$/.test(path) && mayHavePolicy(text))
    .flatMap(([path, text]) => parseManifestText(text, path).value.filter(isGenerated))
  const hosts = clusters.flatMap((cluster) =>
    [...cluster.hosts].map(([namespace, { folder, pieces }]) => ({
      namespace,
      folder,
      keys: pieces.map((piece) => keyOfDeployer(root, piece)),
    })),
  )
  return (piece) => {
    const kept = piece.policies.filter(({ object, source }) =>
      isGenerated(object) ? !edits.has(object.origin.file) : source === undefined || !imported.has(keyOfSource(source)),
    )
    const hosted = hosts.filter(({ keys }) => keys.includes(keyOfDeployer(root, piece)))
    const isDeployed = (policy: RawObject): boolean =>
      piece.slots.some(({ files }) => files.includes(policy.origin.file)) ||
      hosted.some(
        ({ namespace, folder }) =>
          namespace === namespaceOf(policy) && relative(folder, dirname(policy.origin.file)) === '',
      )
    return [...kept.map(({ object }) => object), ...written.filter(isDeployed)]
  }
}
