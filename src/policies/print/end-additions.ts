/** A policy that only added access to an open namespace becomes an ordinary one when that namespace is closed. */

import { isMap, isScalar } from 'yaml'
import { refOf } from '#objects/model/meta'
import { additionAnnotation } from '#policies/files/deployed-state'
import { findNode, parseNode } from '#policies/files/edit-yaml'
import type { Edits } from '#policies/reconcile/edit-policy'
import { editPolicy } from '#policies/reconcile/edit-policy'
import type { FileView } from '#policies/reconcile/own-policies'
import { isUnlocked } from '#policies/reconcile/own-policies'
import type { PolicyFolder } from '#policies/reconcile/target'
import { policiesOfFolder } from '#policies/reconcile/target'

/** Removes the mark, so that the policy is the same whether it was written before or after the default deny. */
export function endAdditions(view: FileView & Pick<PolicyFolder, 'files'>, edits: Edits): void {
  const refs = policiesOfFolder(view)
    .filter(({ meta }) => additionAnnotation in meta.annotations)
    .map(({ meta }) => refOf(meta))
  for (const ref of refs.filter((one) => isUnlocked(view, one)))
    editPolicy(view, edits, ref, (text, root) => {
      const annotations = findNode(parseNode(text), [...root, 'metadata', 'annotations'])
      if (!isMap(annotations)) return undefined
      const at = annotations.items.findIndex(({ key }) => isScalar(key) && key.value === additionAnnotation)
      // Portolan prints the mark after the annotation that names the workload.
      const [start, end] = [annotations.items[at - 1], annotations.items[at]].map((pair) =>
        isScalar(pair?.value) ? pair.value.range?.[1] : undefined,
      )
      return start === undefined || end === undefined ? undefined : text.slice(0, start) + text.slice(end)
    })
}
