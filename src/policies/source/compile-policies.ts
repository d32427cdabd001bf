/** `--reprint FILE` is `policy compile` for the named policies alone, as after a merge conflict in them. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { badRequest } from '#diagnosis/context/query-error'
import { refOf } from '#objects/model/meta'
import type { EditablePolicy } from '#policies/access/access-of'
import { isOfPortolan } from '#policies/access/access-of'
import type { ComparedNamespace } from '#policies/check/compare-source'
import { compareSource } from '#policies/check/compare-source'
import { canBePrintedAnew } from '#policies/reconcile/find-edits'
import type { WrittenRule } from '#policies/reconcile/own-policies'
import { rulesOfPolicy } from '#policies/reconcile/own-policies'
import { placeRules } from '#policies/reconcile/place-rules'
import { isCompiledComment } from '#policies/reconcile/rule-comments'
import { isPatternStated } from '#policies/reconcile/settle-lines'
import { folderOf, policiesOfFolder } from '#policies/reconcile/target'
import type { Workspace } from '#policies/store/workspace'
import { policiesInFiles } from '#policies/store/workspace'
import { writeOf } from './compile-source'
import { convertNamespaces, olderNamespacesAmong } from './convert-files'
import type { LinesSetting } from './lines-setting'
import { writeLines } from './write-lines'

/** It throws a `QueryError` for a policy that a person has edited. */
export function compilePolicies(given: Workspace, files: readonly string[], setting: LinesSetting): Workspace {
  const policies = files.map((file) => findPolicy(given, file))
  const names = new Set(policies.map(({ meta }) => printRef(refOf(meta))))
  const namespaces = [...groupBy(policies, ({ meta }) => meta.namespace).keys()]
  const converted = convertNamespaces(given, olderNamespacesAmong(given, namespaces), setting, names)
  const compared = compareSource(converted, setting.today, namespaces).map((one) => withOnlyPolicies(one, names))
  return writeLines(converted, compared.map(writeOf), ({ id }) => isPatternStated(converted, id))
}

/** The name of a policy's file has its namespace, so it is enough to find the policy. */
function findPolicy(workspace: Workspace, file: string): EditablePolicy {
  const nameOf = (path: string): string | undefined => path.split(/[\\/]/).at(-1)
  const [policy, other] = [...workspace.keys()].flatMap((namespace) => {
    const { manifests } = folderOf(workspace, namespace).parsed
    return policiesInFiles(workspace, namespace).filter(
      ({ meta }) =>
        isOfPortolan(meta) && nameOf(manifests.get(printRef(refOf(meta)))?.origin.file ?? '') === nameOf(file),
    )
  })
  if (policy !== undefined && other === undefined) return policy
  throw badRequest(
    policy === undefined
      ? `--reprint ${file}: no reviewed namespace has a policy of Portolan's in a file of this name`
      : `--reprint ${file}: several policies have a file of this name; review one namespace with -n`,
  )
}

/** Returns the differences that lie in the policies with these names. Those of the others are hand edits, and stay. */
function withOnlyPolicies(compared: ComparedNamespace, names: ReadonlySet<string>): ComparedNamespace {
  const { target, comparison } = compared
  const isNamed = ({ source }: WrittenRule): boolean => names.has(printRef(source.policy))
  const policies = policiesOfFolder(target).filter(({ meta }) => names.has(printRef(refOf(meta))))
  const added = [...comparison.unlisted, ...comparison.inexpressible]
  const edited = policies.find(
    (policy) =>
      rulesOfPolicy(policy).some((rule) => added.includes(rule)) ||
      !canBePrintedAnew(target, policy, isCompiledComment),
  )
  if (edited !== undefined)
    throw badRequest(
      `no file was changed, because ${printRef(refOf(edited.meta))} has been edited by hand; keep either side of its conflict, and repeat the decisions of the other with --allow`,
    )
  const { byPolicy } = placeRules(target, comparison.missing, [])
  const missing = policies.flatMap((policy) => byPolicy.get(policy) ?? [])
  const stale = comparison.stale.filter(({ rule }) => isNamed(rule))
  return { ...compared, comparison: { ...comparison, missing, stale, unclosed: [] } }
}
