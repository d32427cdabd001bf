/** Turns the result of an import into the edits of a repository. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { invariant } from '#base/invariant'
import { recordOf } from '#base/json'
import { printReplaced } from '#policies/apply/replaced-policies'
import { deletedFile, keyOfObject, namespaceOf } from '#policies/files/policy-manifest'
import { withoutPolicies } from '#policies/handwritten/delete-policy'
import type { ImportOutcome } from '#policies/import/import-policies'
import { changedFilesOf } from '#policies/reconcile/edit-workspace'
import { parseDocuments } from '../../repository/read-kustomizations'
import { firstOwnerOf } from '../cluster/first-owner'
import { markerPathOf, printMarker, valuesOf, withMarkerLines } from '../cluster/marker'
import type { GroupedRepository } from '../group-pieces'
import { type MoveDraft, readDraft, readOriginal } from '../move/draft'
import { unlistResource } from '../move/edit-kustomization'
import { listFolder } from '../move/list-folder'
import type { Slot } from '../trace-policies'
import { type HandwrittenPolicy, keyOfSource } from './find-handwritten'
import type { HostedCluster } from './open-import'

/** `uid` is set if the objects of the cluster were read. */
export type ImportedCluster = HostedCluster & ImportOutcome & { readonly uid: string | undefined }

export function importedBy({ found, report }: ImportedCluster): readonly HandwrittenPolicy[] {
  const keys = new Set(report.imported.map(({ policy }) => printRef(policy)))
  return found.filter(({ manifest, obstacle }) => obstacle === undefined && keys.has(keyOfObject(manifest)))
}

export async function draftImport(all: readonly ImportedCluster[]): Promise<MoveDraft> {
  const draft: MoveDraft = { edits: new Map(), moves: [] }
  const clusters = all.filter(({ report }) => report.imported.length > 0)
  for (const cluster of clusters) {
    for (const namespace of cluster.edited.paths.keys())
      for (const [path, text] of changedFilesOf(cluster.edited, namespace)) draft.edits.set(path, text)
    draft.edits.set(markerPathOf(cluster.directory), await nextMarkerText(cluster))
  }
  const sources = clusters.flatMap(importedBy).flatMap(({ use }) => use?.traced.source ?? [])
  const distinct = [...new Map(sources.map((source) => [keyOfSource(source), source])).values()]
  const emptied: string[] = []
  for (const [file, own] of groupBy(distinct, ({ origin }) => origin.file)) {
    const text = withoutPolicies(readOriginal(file) ?? '', own)
    invariant(text !== undefined, `the imported policies can be taken out of ${file}`)
    // A new policy can have the name of the old file.
    if (text === deletedFile && draft.edits.has(file)) continue
    draft.edits.set(file, text + (draft.edits.has(file) ? `\n---\n${draft.edits.get(file)}` : ''))
    if (text === deletedFile) emptied.push(file)
  }
  for (const cluster of clusters)
    for (const namespace of new Set(importedBy(cluster).map(({ manifest }) => namespaceOf(manifest)))) {
      const host = cluster.hosts.get(namespace ?? '')
      if (host?.listing !== undefined) listFolder(draft, host.listing, host.folder)
    }
  const [first] = clusters
  if (first !== undefined) unlistFiles(draft, first.repository, emptied)
  return { ...draft, edits: new Map([...draft.edits].filter(([path, text]) => text !== readOriginal(path))) }
}

async function nextMarkerText(cluster: ImportedCluster): Promise<string> {
  const { repository, directory, uid, report } = cluster
  const { marker } = repository.declaration
  const remaining = new Set(report.imported.flatMap(({ policy, mayRemain }) => (mayRemain ? printRef(policy) : [])))
  const replaced = importedBy(cluster)
    .map(({ manifest, deployer }) => ({ key: keyOfObject(manifest), deployer }))
    .filter(({ key }) => remaining.has(key))
    .map(printReplaced)
    .filter((value) => !valuesOf(marker?.replaced).includes(value))
  const added = {
    owner: marker?.owner.length ? [] : [await firstOwnerOf(directory)],
    uid: marker?.uid.length || uid === undefined ? [] : [uid],
    replaced: replaced.toSorted(),
  }
  return cluster.manifests === undefined
    ? withMarkerLines(marker?.text ?? '', added)
    : printMarker({ ...added, manifests: valuesOf(marker?.manifests) })
}

/** A kustomization that only listed those files goes with them, unless a deployer names it. */
function unlistFiles(draft: MoveDraft, { pieces }: GroupedRepository, files: readonly string[]): void {
  const slots = pieces.flatMap((piece) => piece.slots).filter(({ kustomization }) => kustomization !== undefined)
  const listers = slots.filter((slot) => slot.files.some((file) => files.includes(file)))
  for (const { kustomization = '', files: own } of listers)
    for (const file of own.filter((one) => files.includes(one))) unlistResource(draft, kustomization, file)
  for (const [path = '', uses] of groupBy(listers, ({ kustomization }) => kustomization)) {
    const [{ apiVersion: _version, kind: _kind, namespace: _namespace, ...rest } = {}] = parseDocuments(
      readDraft(draft, path) ?? '',
    )
    if (JSON.stringify(rest) !== '{"resources":[]}' || !uses.every(isListedAsResource)) continue
    for (const { parent, directory } of uses) unlistResource(draft, parent?.kustomization ?? '', directory)
    draft.edits.set(path, deletedFile)
  }
}

function isListedAsResource({ kind, parent }: Slot): boolean {
  return kind === 'kustomization' && parent !== undefined && recordOf(parent.spec).bases === undefined
}
