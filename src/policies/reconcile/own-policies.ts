/** Portolan's policies in the files of a namespace, and the rules of all its policies in the terms of the compiler. */

import type { ObjectRef } from '#base/finding'
import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { isEditableKind } from '#objects/model/policy-kinds'
import type { AccessEnd } from '#policies/access/access'
import { podsIn, subjectSideOf } from '#policies/access/access'
import type { EditablePolicy, RuleAccess } from '#policies/access/access-of'
import { accessOf, isOfPortolan, subjectOfPolicy } from '#policies/access/access-of'
import { beyond, containsEnd } from '#policies/access/beyond'
import type { PlacedAccess, RuleHome } from '#policies/compile/compiled-rule'
import { keyOfPlaced, reachesSameServices } from '#policies/compile/compiled-rule'
import { homeOfPods } from '#policies/compile/permit-forms'
import type { CompilePlatform } from '#policies/store/platform'
import type { PolicyFolder } from './target'
import { policiesOfFolder } from './target'

/** Lets kubectl apply the default deny after the other policies, whatever their kinds. */
export const defaultDenyLabel = 'portolan.dev/default-deny'

/** Marks a policy for all pods with some labels, which must not get the rules of one workload. */
export const labelsAnnotation = 'portolan.dev/pods'

export const workloadAnnotation = 'portolan.dev/workload'

export type FileView = Pick<PolicyFolder, 'namespace' | 'parsed'>

/** A rule of the files. One `source` is several rules if the DNS proxy passes several names on its port. */
export type WrittenRule = PlacedAccess & { readonly source: RuleAccess }

export function writtenRulesOf(view: FileView): readonly WrittenRule[] {
  return policiesOfFolder(view).flatMap((policy) => rulesOfPolicy(policy))
}

export const rulesOfPolicy = memoize((policy: EditablePolicy): readonly WrittenRule[] =>
  accessOf([policy]).flatMap((source) => {
    const { client, server, ports, direction, lookups } = source
    const home = homeOfPolicy(policy, source[subjectSideOf(source)])
    return (lookups?.length ? lookups : [undefined]).map((lookup) => ({
      client,
      server,
      ports,
      direction,
      home,
      lookup,
      source,
    }))
  }),
)

export function homeOfPolicy({ meta }: EditablePolicy, subject: AccessEnd): RuleHome {
  if (!isOfPortolan(meta)) return { kind: 'host', policy: `${meta.kind}/${meta.name}` }
  const home = homeOfPods(subject)
  const workload = meta.annotations[workloadAnnotation]
  if (workload === undefined && (home.kind === 'namespace' || labelsAnnotation in meta.annotations)) return home
  return {
    kind: 'workload',
    workload: /^\w+\/[^\s/\\"]+$/.test(workload ?? '') ? String(workload) : `Policy/${meta.name}`,
  }
}

export function isDefaultDeny({ meta }: EditablePolicy): boolean {
  return isOfPortolan(meta) && meta.name.includes(defaultDenyName)
}

/** True if a person has narrowed the selector of a default deny, which leaves the other pods open. */
export function isNarrowedDefaultDeny(policy: EditablePolicy, namespace: string): boolean {
  if (!isDefaultDeny(policy)) return false
  const subject = subjectOfPolicy(policy)
  return subject === undefined || !containsEnd(subject, podsIn(namespace))
}

/** False for a policy that other deployments share, or whose text is not what gets deployed. */
export function isUnlocked({ parsed }: Pick<PolicyFolder, 'parsed'>, policy: ObjectRef): boolean {
  return !parsed.locks.has(printRef(policy))
}

/** Returns a function that leaves out the rules which these others contain. A lookup needs a rule of the DNS proxy. */
export function beyondRules(
  outer: readonly PlacedAccess[],
  platform: CompilePlatform,
): <Rule extends PlacedAccess>(rules: readonly Rule[]) => readonly Rule[] {
  const keys = new Set(outer.map((rule) => keyOfPlaced(rule)))
  return (rules) =>
    [
      ...groupBy(
        rules.filter((rule) => !keys.has(keyOfPlaced(rule))),
        ({ lookup }) => lookup,
      ),
    ].flatMap(([lookup, same]) => {
      if (lookup !== undefined)
        return beyond(
          same,
          outer.filter((rule) => rule.lookup === lookup || rule.lookup === '*'),
        )
      if (!platform.seesClusterIps) return beyond(same, outer)
      return same.flatMap((rule) =>
        beyond(
          [rule],
          outer.filter((other) => reachesSameServices(other, rule, platform)),
        ),
      )
    })
}

export const defaultDenyName = 'zz-default-deny'

export function isEditablePolicy({ parsed, namespace }: FileView, policy: ObjectRef): boolean {
  return isEditableKind(policy.kind) && policy.namespace === namespace && parsed.manifests.has(printRef(policy))
}
