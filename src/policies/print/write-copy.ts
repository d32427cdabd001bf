/** Writes the copy of the decisions into the annotation of a default deny. */

import { printRef } from '#base/finding'
import type { Meta } from '#objects/model/meta'
import { refOf } from '#objects/model/meta'
import { decisionsAnnotation } from '#objects/model/policy-kinds'
import { setAnnotation } from '#policies/files/edit-yaml'
import type { Edits } from '#policies/reconcile/edit-policy'
import { editPolicy } from '#policies/reconcile/edit-policy'
import type { PolicyFolder } from '#policies/reconcile/target'
import { printCopyParts } from '#policies/store/copy-parts'

/** Returns false if the text of the carrier cannot be edited. */
export function writeCopy(
  view: Pick<PolicyFolder, 'files' | 'parsed'>,
  edits: Edits,
  carrier: Meta,
  copy: string,
): boolean {
  // The other cluster would get the decisions of this one.
  if (view.parsed.shared.has(printRef(refOf(carrier)))) return false
  return editPolicy(view, edits, refOf(carrier), (text, root) =>
    setAnnotation(text, root, decisionsAnnotation, printCopyParts(copy)),
  )
}
