/** `--reprint FILE` prints one of Portolan's policies anew from the stored lines, as after a merge conflict in it. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { badRequest } from '#diagnosis/context/query-error'
import { refOf } from '#objects/model/meta'
import { accessIn } from '#policies/access/access'
import type { EditablePolicy } from '#policies/access/access-of'
import { isOfPortolan } from '#policies/access/access-of'
import { within } from '#policies/access/beyond'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { dnsAccessOf } from '#policies/assessment/assessed-access'
import type { Assessed } from '#policies/assessment/namespace-view'
import { viewOf } from '#policies/assessment/namespace-view'
import { targetOfView } from '#policies/assessment/target-of-view'
import { isStillDecided, withStatedGroups } from '#policies/assessment/written-rules'
import type { Compilation } from '#policies/compile/compile'
import { compiledRuleOf, compileWithout } from '#policies/reconcile/compile-files'
import type { Edited } from '#policies/reconcile/edit-workspace'
import { canBePrintedAnew } from '#policies/reconcile/find-edits'
import type { WrittenRule } from '#policies/reconcile/own-policies'
import { rulesOfPolicy } from '#policies/reconcile/own-policies'
import { placeRules } from '#policies/reconcile/place-rules'
import { isCompiledComment } from '#policies/reconcile/rule-comments'
import type { NamespaceLines } from '#policies/store/permits'
import { withFacts } from '#policies/store/permits'
import { markedAccessIn, policiesInFiles } from '#policies/store/workspace'
import { changeLines, heldNamespacesOf } from './change-lines'
import { followAcceptances } from './follow-acceptances'

const prefix = 'reprint '

/** Returns the word of `allow` that stands for `--reprint FILE`. */
export const wordOfReprint = (file: string): string => prefix + file

export function fileOfWord(word: string): string | undefined {
  return word.startsWith(prefix) ? word.slice(prefix.length) : undefined
}

export function reprintPolicies(assessment: ClusterAssessment, files: readonly string[], assess: Assessor): Edited {
  const byNamespace = groupBy(
    files.map((file) => findPolicy(assessment, file)),
    ({ meta }) => meta.namespace,
  )
  const edited = changeLines(assessment, byNamespace.keys(), (view, merged) => {
    const lines = withoutUndone(view, merged)
    const reprinted = byNamespace.get(view.namespace) ?? []
    const compiled = compileWithout(targetOfView(view), lines, new Set())
    for (const policy of reprinted) rejectEdited(view, policy, compiled)
    const { byPolicy } = placeRules(targetOfView(view), [...compiled.rules.values()], [])
    const permits = reprinted.flatMap((policy) => byPolicy.get(policy) ?? []).flatMap((rule) => rule.permits)
    return { lines, reprinted, restored: permits }
  })
  return followAcceptances(assessment, edited, assess)
}

/** Keeping both sides of a conflict can bring back the lines of a pattern or a group that one branch has removed. */
function withoutUndone({ decisions }: Assessed, { permits, notes }: NamespaceLines): NamespaceLines {
  const decided = permits.filter(({ facts }) => isStillDecided(decisions, facts))
  return { permits: withFacts(decided, (facts) => withStatedGroups(decisions, facts)), notes }
}

/** The name of a policy's file has its namespace, so it is enough to find the policy. */
function findPolicy(assessment: ClusterAssessment, file: string): EditablePolicy {
  const nameOf = (path: string): string | undefined => path.split(/[\\/]/).at(-1)
  const [policy, other] = heldNamespacesOf(assessment).flatMap((namespace) => {
    const { parsed, workspace } = viewOf(assessment, namespace)
    return policiesInFiles(workspace, namespace).filter(
      ({ meta }) =>
        isOfPortolan(meta) && nameOf(parsed.manifests.get(printRef(refOf(meta)))?.origin.file ?? '') === nameOf(file),
    )
  })
  if (policy !== undefined && other === undefined) return policy
  throw badRequest(
    policy === undefined
      ? `--reprint ${file}: no reviewed namespace has a policy of Portolan's in a file of this name`
      : `--reprint ${file}: several policies have a file of this name; review one namespace with -n`,
  )
}

function rejectEdited(view: Assessed, policy: EditablePolicy, compiled: Compilation): void {
  const marked = new Set(markedAccessIn(view.workspace, view.namespace).map(({ access }) => access))
  const queries = dnsAccessOf(view, view.namespace).flatMap(accessIn)
  const isOwn = (rule: WrittenRule): boolean =>
    marked.has(rule.source) || compiledRuleOf(compiled, rule) !== undefined || within([rule], queries).length > 0
  if (rulesOfPolicy(policy).every(isOwn) && canBePrintedAnew(targetOfView(view), policy, isCompiledComment)) return
  throw badRequest(
    `no file was changed, because ${printRef(refOf(policy.meta))} has been edited by hand; keep either side of its conflict, and repeat the decisions of the other with --allow`,
  )
}
