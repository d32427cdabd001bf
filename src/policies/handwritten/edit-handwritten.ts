/** Deletes parts of the rules that Portolan does not print, or adds an `except` to them. */

import { printRef } from '#base/finding'
import { badRequest } from '#diagnosis/context/query-error'
import { refOf } from '#objects/model/meta'
import type { EditablePolicy, RuleAccess } from '#policies/access/access-of'
import { accessOf, deniedAccessOf } from '#policies/access/access-of'
import { printAccess } from '#policies/access/access-text'
import { findPolicyPlace } from '#policies/files/policy-files'
import { deletedFile } from '#policies/files/policy-manifest'
import type { Edits } from '#policies/reconcile/edit-policy'
import { unlist } from '#policies/reconcile/list-in-kustomization'
import type { FileView } from '#policies/reconcile/own-policies'
import type { ReconcileTarget } from '#policies/reconcile/target'
import { policiesOfFolder } from '#policies/reconcile/target'
import { removeParts } from './remove-parts'
import type { ClosedPath, RulePath } from './rule-paths'
import { accessOfPaths, pathsOfAccess } from './rule-paths'

export function editHandwritten(view: ReconcileTarget, parts: readonly ClosedPath[], edits: Edits): void {
  if (parts.length === 0) return
  removeParts(view, parts, edits)
  const whole = parts.filter(({ except }) => except === undefined)
  const removed = new Set(accessOfPaths(view, whole))
  const opened = new Set(parts.flatMap(({ policy, isOpenRule }) => (isOpenRule ? printRef(policy) : [])))
  for (const policy of policiesOfFolder(view))
    if (opened.has(printRef(refOf(policy.meta))) && accessOf([policy]).every((rule) => removed.has(rule)))
      deleteIfOnlyOpen(view, policy, edits)
}

/** Returns the peers and the ports that have exactly these rules. It throws if one of them shares both with a rule that stays. */
export function partsOfRules(view: FileView, rules: readonly RuleAccess[]): readonly RulePath[] {
  const parts = pathsOfAccess(view, rules)
  const removed = new Set(accessOfPaths(view, parts))
  const left = rules.find((rule) => !removed.has(rule))
  if (left === undefined) return parts
  throw badRequest(
    `no file was changed, because ${printAccess(left)} shares ${left.rulePath} of ${printRef(left.policy)} with access that stays; split that rule by hand`,
  )
}

/**
 * Deletes a handwritten policy that has lost its last rule, which was open, unless it isolates a pod that nothing else does.
 * If nothing prunes its applied copy, that becomes an item with the command that deletes it.
 */
function deleteIfOnlyOpen(view: ReconcileTarget, policy: EditablePolicy, edits: Edits): void {
  const { isolatedBy, isClosedWithout } = view.surroundings
  const place = findPolicyPlace(view.files, view.parsed, refOf(policy.meta))
  if (place === undefined || place.root.length > 0 || hasDenyRule(policy)) return
  const gone = [policy, ...policiesOfFolder(view).filter((other) => isDeleted(view, other, edits))]
  if (!isolatedBy(policy).every((direction) => isClosedWithout(gone, direction))) return
  const rest = (edits.get(place.file) ?? []).with(place.document, '')
  if (rest.some((text) => /^(?!---)\s*[^#\s]/m.test(text))) edits.set(place.file, rest)
  else if (unlist(view, place.file, edits)) edits.set(place.file, [deletedFile])
}

/** Two policies can each be needless while the other stays. */
function isDeleted({ files, parsed }: ReconcileTarget, { meta }: EditablePolicy, edits: Edits): boolean {
  const place = findPolicyPlace(files, parsed, refOf(meta))
  const documents = place && edits.get(place.file)
  return place !== undefined && documents !== undefined && (documents[place.document] ?? deletedFile) === deletedFile
}

function hasDenyRule(policy: EditablePolicy): boolean {
  return 'specs' in policy && deniedAccessOf([policy]).length > 0
}
