/** What `check` says about the connections for which the policies give no finding, and yet are not known to allow them. */
import { printRef } from '#base/finding'
import { pluralize } from '#base/text'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { resolutionsOf } from '#diagnosis/dependencies/resolve-dependency'
import { missingDnsRuleOf, withEgress } from '#diagnosis/dependencies/resolve-external'
import { keyOf, refOf } from '#objects/model/meta'
import { isInScope, type Scope } from './scope'

/** Each text completes "Not checked:". */
export function openPolicyQuestions(scope: Scope): readonly string[] {
  const { context } = scope
  const own = resolutionsOf(context).filter(({ dependency: { from }, name }) =>
    [from, name ?? from].some(({ namespace }) => isInScope(scope, namespace)),
  )
  const hasPolicies = own.length > 0 && preparedPoliciesOf(context).base.policies.length > 0
  const all = hasPolicies ? own.map((one) => withEgress(context, one)) : own
  const undecided = all.flatMap(({ policyDoubt, dependency: { from, target }, name }) =>
    policyDoubt === undefined
      ? []
      : `whether policies let ${printRef(refOf(from))} reach ${name ? keyOf(name) : target}, because ${policyDoubt}`,
  )
  // Settings often hold external URLs that the pod never calls, so a denial is no finding, unless a rule is meant to allow the name.
  const mayBeUnused = own.map((one) => one.outcome.kind === 'external' && !missingDnsRuleOf(context, one))
  const denied = all.flatMap(({ outcome, dependency: { from, target }, service }, index) =>
    outcome.kind === 'denied' && mayBeUnused[index]
      ? `whether ${printRef(refOf(from))} needs ${service?.externalName ?? target}, because ${outcome.reason}`
      : [],
  )
  return [undecided, denied].flatMap(([first, ...rest]) =>
    first === undefined
      ? []
      : `${first}${rest.length === 0 ? '' : ` (and ${pluralize(rest.length, 'more such call')})`}`,
  )
}
