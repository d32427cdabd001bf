/** Gives an import the files of a cluster as they will be: with Portolan's policies, and with a home for each namespace. */

import { groupBy } from '#base/group-by'
import { printKustomization } from '#policies/files/kustomization-text'
import { isGenerated, namespaceOf } from '#policies/files/policy-manifest'
import type { StoredFile } from '#policies/store/decision-store'
import { parseAccessOf, storedInputOf } from '#policies/store/decision-store'
import { decisionsFile } from '#policies/store/decisions'
import type { NamespaceInput, Workspace } from '#policies/store/workspace'
import { join, relative } from '#system/paths'
import { createBoundary, isWithin } from '../../repository/boundary'
import { entriesOfCluster } from '../cluster/cluster-entries'
import { ownPiecesOf } from '../cluster/own-pieces'
import { collectPolicies } from '../collect-policies'
import { openDecisions } from '../find-decisions'
import { type GroupedRepository, piecesIn } from '../group-pieces'
import { chooseHost, type Host } from './choose-host'
import type { HandwrittenPolicy } from './find-handwritten'

export type ImportWorkspace = { readonly workspace: Workspace; readonly hosts: ReadonlyMap<string, Host> }

/** With `hasOneFile`, the first access file of the directory gets all namespaces. */
export async function openWorkspace(
  repository: GroupedRepository,
  found: readonly HandwrittenPolicy[],
  hasOneFile: boolean,
): Promise<ImportWorkspace> {
  const { root, directory, isExcluded, textOf } = repository
  const decisions = await openDecisions(
    repository,
    createBoundary(root),
    (path) => !isExcluded(path) || isExcluded(directory),
  )
  const stored = decisions.own().map(({ file }) => file)
  const compiled = new Map(stored.flatMap((file) => parseAccessOf(file).namespaces.map((name) => [name, file])))
  const byNamespace = groupBy(found, ({ manifest }) => namespaceOf(manifest) ?? '')
  const pieces = [...ownPiecesOf(repository), ...piecesIn(entriesOfCluster(repository).taken)]
  const generated = pieces.flatMap(({ policies }) => policies.map(({ object }) => object)).filter(isGenerated)
  const names = [...compiled.keys(), ...byNamespace.keys(), ...generated.map((policy) => namespaceOf(policy) ?? '')]
  const usesRoot = (hasOneFile && stored.length === 0) || parseAccessOf(decisions.atRoot()).namespaces.length > 0
  const fileAt = (folder: string): StoredFile => {
    const path = join(folder, decisionsFile)
    return [decisions.atRoot(), ...stored].find((file) => relative(file.path, path) === '') ?? { path, text: undefined }
  }
  const hosts = new Map<string, Host>()
  const workspace = new Map<string, NamespaceInput>()
  for (const namespace of [...new Set(names)].filter((name) => /^[a-z\d-]+$/.test(name)).sort()) {
    const policies = collectPolicies(repository, pieces, { namespace, isOnly: false }).policies.filter(
      ({ object }) => isGenerated(object) && isWithin(directory, object.origin.file),
    )
    const host = chooseHost(repository, {
      namespace,
      policies: (byNamespace.get(namespace) ?? []).filter(({ obstacle }) => obstacle === undefined),
      folderOfLines: decisions.directoryOfLines(namespace) ?? (usesRoot ? directory : undefined),
      hasLines: compiled.has(namespace) || policies.some(({ object }) => namespaceOf(object) === namespace),
    })
    const { home } = host
    const paths = policies.flatMap(({ object, slot }) => [object.origin.file, slot?.kustomization ?? []].flat())
    const files = new Map(paths.filter((path) => isWithin(directory, path)).map((path) => [path, textOf(path) ?? '']))
    if (home.kustomization !== undefined)
      files.set(home.kustomization, textOf(home.kustomization) ?? printKustomization([]))
    const lines = compiled.get(namespace) ?? fileAt(usesRoot && host.listing === undefined ? directory : host.folder)
    hosts.set(namespace, host)
    workspace.set(namespace, {
      files,
      rendering: { policies, files, home, doubts: [] },
      ...storedInputOf({
        home: lines,
        root: decisions.atRoot(),
        below: decisions.own(),
        inherited: decisions.included(),
      }),
    })
  }
  return { workspace, hosts }
}
