/** Deletes the policies of Portolan's that `policy remove` has left without a rule. */

import { printRef } from '#base/finding'
import type { Direction } from '#network/policy/rules/policy-rule'
import { refOf } from '#objects/model/meta'
import type { EditablePolicy } from '#policies/access/access-of'
import { subjectOfPolicy } from '#policies/access/access-of'
import { containsEnd } from '#policies/access/beyond'
import { keyOfObject } from '#policies/files/policy-manifest'
import { deletePolicy } from '#policies/handwritten/delete-policy'
import { hasNotes } from '#policies/print/own-notes'
import { editPolicies } from '#policies/reconcile/edit-workspace'
import { editedSince } from '#policies/reconcile/edited-since'
import { documentOf, generatedPoliciesOf } from '#policies/reconcile/generated-policies'
import { isDefaultDeny, rulesOfPolicy, workloadAnnotation } from '#policies/reconcile/own-policies'
import { policiesOfFolder } from '#policies/reconcile/target'
import type { CompiledNamespace } from '#policies/reconcile/target-of-files'
import { compiledNamespacesOf, isolatedDirectionsOf } from '#policies/reconcile/target-of-files'
import { deniesByDefault } from '#policies/store/lines/namespace-line'
import type { WorkloadLine } from '#policies/store/lines/workload-line'
import type { Workspace } from '#policies/store/workspace'
import { policiesInFiles } from '#policies/store/workspace'
import type { LinesEdit } from './type-row'

/** The policies of the `removed` workloads also go if they were empty before. */
export function withoutEmptiedPolicies(
  before: Workspace,
  after: Workspace,
  removed: readonly WorkloadLine[] = [],
): LinesEdit {
  const edited = editedSince(before, after).paths
  const isAffected = (name: string): boolean => edited.has(name) || removed.some(({ namespace }) => namespace === name)
  const emptied = new Map(
    compiledNamespacesOf(after, isAffected).flatMap((compiled) => {
      const { name } = compiled.line
      const used = policiesInFiles(before, name).filter((policy) => rulesOfPolicy(policy).length > 0)
      const isEnded = ({ meta }: EditablePolicy): boolean =>
        used.some((policy) => policy.meta.kind === meta.kind && policy.meta.name === meta.name) ||
        removed.some(
          (one) => one.namespace === name && meta.annotations[workloadAnnotation] === `${one.kind}/${one.name}`,
        )
      const own = generatedPoliciesOf(compiled.target).filter((one) => isEnded(one) && isNeedless(compiled, one))
      return own.length === 0 ? [] : [[name, own] as const]
    }),
  )
  const policies: string[] = []
  const workspace = editPolicies(after, emptied.keys(), (folder, edits) => {
    for (const ref of (emptied.get(folder.namespace) ?? []).map(({ meta }) => refOf(meta)))
      if (deletePolicy(folder, ref, new Map(edits)) && deletePolicy(folder, ref, edits)) policies.push(printRef(ref))
  })
  return { workspace, warnings: policies.length === 0 ? [] : [{ kind: 'policies-deleted', policies }] }
}

/** A deployer that does not prune would keep the former rules, so it gets the empty policy. */
function isNeedless(compiled: CompiledNamespace, policy: EditablePolicy): boolean {
  const { target } = compiled
  const name = printRef(refOf(policy.meta))
  const rendered = target.parsed.rendering?.policies.find(({ object }) => keyOfObject(object) === name)
  return (
    rulesOfPolicy(policy).length === 0 &&
    !isDefaultDeny(policy) &&
    isolatedDirectionsOf(policy).every((direction) => isIsolatedWithout(compiled, policy, direction)) &&
    !hasNotes(documentOf(target, policy)) &&
    (rendered?.isDeployedByMerge !== true || rendered.isPrunable === true)
  )
}

/** In an open namespace, the policy has added access beside a handwritten one. It must not close the pods once that is deleted. */
function isIsolatedWithout({ target, line }: CompiledNamespace, policy: EditablePolicy, direction: Direction): boolean {
  if (deniesByDefault(line, direction)) return true
  const [generated, pods] = [generatedPoliciesOf(target), subjectOfPolicy(policy)]
  return policiesOfFolder(target).some((other) => {
    const subject = generated.includes(other) ? undefined : subjectOfPolicy(other)
    return subject && pods && containsEnd(subject, pods) && isolatedDirectionsOf(other).includes(direction)
  })
}
