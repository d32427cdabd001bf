/** What `check` says about the connections for which the policies give no finding, and yet are not known to allow them. */
import { printRef } from '#base/finding'
import { pluralize } from '#base/text'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { addressResolutionsOf } from '#diagnosis/dependencies/address-connections'
import { resolutionsOf } from '#diagnosis/dependencies/resolve-dependency'
import { withEgress } from '#diagnosis/dependencies/resolve-external'
import { keyOf, refOf } from '#objects/model/meta'
import { isInScope, type Scope } from './scope'

/** Each text completes "Not checked:". */
export function openPolicyQuestions(scope: Scope): readonly string[] {
  const { context } = scope
  const own = [...resolutionsOf(context), ...addressResolutionsOf(context)].filter(({ dependency: { from }, name }) =>
    [from, name ?? from].some(({ namespace }) => isInScope(scope, namespace)),
  )
  const hasPolicies = own.length > 0 && preparedPoliciesOf(context).base.policies.length > 0
  const all = hasPolicies ? own.map((one) => withEgress(context, one)) : own
  const undecided = all.flatMap(({ policyDoubt, dependency: { from, target }, name }) =>
    policyDoubt === undefined
      ? []
      : `whether policies let ${printRef(refOf(from))} reach ${name ? keyOf(name) : target}, because ${policyDoubt}`,
  )
  const [first, ...rest] = undecided
  if (first === undefined) return []
  return [`${first}${rest.length === 0 ? '' : ` (and ${pluralize(rest.length, 'more such call')})`}`]
}
