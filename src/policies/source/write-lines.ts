/** The last stages of every write: it edits the rules, passes the gate, and stores the lines and their copies. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { invariant } from '#base/invariant'
import { badRequest } from '#diagnosis/context/query-error'
import type { Meta } from '#objects/model/meta'
import { decisionsAnnotation } from '#objects/model/policy-kinds'
import type { Access } from '#policies/access/access'
import { allowedBy } from '#policies/access/access-line'
import { accessOf, type EditablePolicy } from '#policies/access/access-of'
import { printAccess } from '#policies/access/access-text'
import { haveSameMeaning, nameOfPolicy } from '#policies/files/deployed-state'
import { type GatedEdit, gate } from '#policies/final/gate'
import { findAdmittedDenial } from '#policies/final/gate-denials'
import { carrierOf, hasSameLines, rejectOverfullCopy, wantedCopyOf } from '#policies/print/copy-decisions'
import { writeCopy } from '#policies/print/write-copy'
import type { Edits } from '#policies/reconcile/edit-policy'
import { editPolicies, rejectTemplates } from '#policies/reconcile/edit-workspace'
import { knownDecisions } from '#policies/reconcile/settle-lines'
import type { StoreSetting } from '#policies/reconcile/store-lines'
import { storeLines } from '#policies/reconcile/store-lines'
import type { ReconcileTarget } from '#policies/reconcile/target'
import type { CompiledNamespace } from '#policies/reconcile/target-of-files'
import { compiledNamespaceOf } from '#policies/reconcile/target-of-files'
import type { NamespaceLine } from '#policies/store/lines/namespace-line'
import type { NamespaceLines } from '#policies/store/permits'
import { joinLines, linesOfPermits } from '#policies/store/permits'
import { workloadsOfStore } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { parseInput, policiesInFiles, storeOf, withStoredFiles } from '#policies/store/workspace'
import type { LineWarning } from './lines-report'

export type NamespaceWrite = {
  readonly namespace: string
  readonly lines: NamespaceLines
  /** Replaces its `namespace` line. */
  readonly line?: NamespaceLine
  /** Edits the policies. */
  readonly edit: (target: ReconcileTarget, edits: Edits) => void
  /** The access that the policies may lose. */
  readonly withdrawn: readonly Access[]
}

/** `workspace` has the typed lines already. `isStated` is false for the line of a pattern that ends with this write. */
export function writeLines(
  workspace: Workspace,
  writes: readonly NamespaceWrite[],
  { isStated, findWorkloads }: Partial<Pick<StoreSetting, 'isStated' | 'findWorkloads'>> = {},
): Workspace {
  const byNamespace = new Map(writes.map((write) => [write.namespace, write]))
  const edited = editPolicies(workspace, byNamespace.keys(), (folder, edits) => {
    const { target } = convertedNamespaceOf(workspace, folder.namespace)
    byNamespace.get(folder.namespace)?.edit(target, edits)
    rejectTemplates(folder, edits)
  })
  for (const write of writes) rejectUnchosenRules(workspace, edited, write)
  const table = workloadsOfStore(storeOf(workspace))
  const setting = {
    decisions: knownDecisions(workspace),
    isStated,
    findWorkloads: findWorkloads ?? ((namespace: string, name: string) => table.get(`${namespace}/${name}`) ?? []),
  }
  const stored = writes.map(({ namespace, lines, line }) => {
    const { target, file, line: old } = convertedNamespaceOf(edited, namespace)
    return { target, file, lines, line: line ?? old }
  })
  const files = [...groupBy(stored, ({ file }) => file.path).values()].map((sharing) =>
    storeLines(sharing[0].file, sharing, setting),
  )
  return withStoredFiles(edited, files)
}

export function convertedNamespaceOf(workspace: Workspace, namespace: string): CompiledNamespace {
  const compiled = compiledNamespaceOf(workspace, namespace)
  invariant(compiled !== undefined, `the lines of ${namespace} have the present format`)
  return compiled
}

/** A failure here is a fault of Portolan, because the rules were compiled from these lines. */
function rejectUnchosenRules(
  before: Workspace,
  after: Workspace,
  { namespace, lines, withdrawn }: NamespaceWrite,
): void {
  const [old = [], next = []] = [before, after].map((workspace) => policiesInFiles(workspace, namespace))
  const [unchosen] = gate(
    withoutUnchanged({ before: old, after: next, allowed: allowedBy(linesOfPermits(lines.permits)), withdrawn }),
  )
  if (unchosen !== undefined)
    throw badRequest(
      `no file was changed, because the edit would also ${unchosen.isOpened ? 'open' : 'close'} ${printAccess(unchosen)} in ${printRef(unchosen.policy)}; edit the policy by hand`,
    )
  if (!lines.notes.some(({ verb }) => verb === 'deny')) return
  const admitted = findAdmittedDenial(
    { policies: old, lines: joinLines([convertedNamespaceOf(before, namespace).lines]) },
    { policies: next, lines: joinLines([lines]) },
  )
  if (admitted !== undefined)
    throw badRequest(
      `no file was changed, because ${printRef(admitted.rule.policy)} would admit ${printAccess(admitted.rule)}, which ${admitted.denial.place} denies; edit the policy by hand`,
    )
}

/** A policy that both versions have opens and closes nothing, but it can contain a rule that another one gains or loses. */
function withoutUnchanged({ before, after, allowed, withdrawn }: GatedEdit): GatedEdit {
  const old = new Map(before.map((policy) => [nameOfPolicy(policy), policy]))
  const unchanged = after.filter((policy) => haveSameMeaning(policy, old.get(nameOfPolicy(policy))))
  const names = new Set(unchanged.map(nameOfPolicy))
  const isChanged = (policy: EditablePolicy): boolean => !names.has(nameOfPolicy(policy))
  const kept = accessOf(unchanged)
  return {
    before: before.filter(isChanged),
    after: after.filter(isChanged),
    allowed: [...kept, ...allowed],
    withdrawn: [...kept, ...withdrawn],
  }
}

/** Returns the namespaces whose default deny has another copy of the decisions than their files. */
function outdatedCopiesOf(
  workspace: Workspace,
  namespaces: readonly string[],
): ReadonlyMap<string, { readonly carrier: Meta; readonly text: string }> {
  const copying = { workspace, decisions: knownDecisions(workspace) }
  return new Map(
    namespaces.flatMap((namespace) => {
      const input = workspace.get(namespace)
      const carrier = input && carrierOf(parseInput(namespace, input), namespace)
      if (input === undefined || carrier === undefined) return []
      const written = carrier.annotations[decisionsAnnotation] ?? ''
      const copy = wantedCopyOf(copying, namespace, input, written)
      rejectOverfullCopy(namespace, copy)
      const { text } = copy
      return hasSameLines(written, text) ? [] : [[namespace, { carrier, text }] as const]
    }),
  )
}

/** Returns a warning for each default deny that a write has left with other decisions, as it does with one that clusters share. */
export function warningsOfCopies(workspace: Workspace, namespaces: readonly string[]): readonly LineWarning[] {
  const withShared = namespaces.filter((name) => {
    const input = workspace.get(name)
    return input !== undefined && parseInput(name, input).shared.size > 0
  })
  return [...outdatedCopiesOf(workspace, withShared).keys()].map((namespace) => ({ kind: 'copy-shared', namespace }))
}

export function withCurrentCopies(workspace: Workspace, namespaces: readonly string[]): Workspace {
  const outdated = outdatedCopiesOf(workspace, namespaces)
  if (outdated.size === 0) return workspace
  return editPolicies(workspace, outdated.keys(), (folder, edits) => {
    const copy = outdated.get(folder.namespace)
    if (copy !== undefined) writeCopy(folder, edits, copy.carrier, copy.text)
  })
}
