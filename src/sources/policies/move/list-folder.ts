/** Makes the deployer of some policies deploy a folder of the cluster's directory. */

import { printKustomization } from '#policies/files/kustomization-text'
import { deletedFile } from '#policies/files/policy-manifest'
import { basename, join } from '#system/paths'
import { kustomizationName } from '../cluster/generated-kustomization'
import type { Piece, Slot } from '../trace-policies'
import { type MoveDraft, readDraft } from './draft'
import { listResource } from './edit-kustomization'

/** Returns the slot, and then each kustomization through which its piece includes it. */
export function chainOf(slot: Slot | undefined): readonly Slot[] {
  return slot === undefined ? [] : [slot, ...chainOf(slot.parent)]
}

/** Argo CD ignores the kustomization of a directory that it is told to search or to filter. */
export function searchesPlainFiles({ by }: Piece): boolean {
  if (by === undefined || by.isFluxKustomization) return false
  return by.isRecursive || (by.files?.include ?? by.files?.exclude) !== undefined
}

/** A plain directory gets a kustomization with the files that it still has. */
export function listFolder(draft: MoveDraft, listing: Slot, folder: string): void {
  const path = listing.kustomization ?? join(listing.directory, kustomizationName)
  if (readDraft(draft, path) === undefined) {
    const kept = listing.files.filter((file) => readDraft(draft, file) !== deletedFile).map((file) => basename(file))
    draft.edits.set(path, printKustomization(kept, false))
  }
  listResource(draft, path, folder)
}
