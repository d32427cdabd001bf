/** What `check` says about the connections for which the policies give no finding, and yet are not known to allow them. */
import { printRef } from '#base/finding'
import { pluralize } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { addressResolutionsOf } from '#diagnosis/dependencies/address-connections'
import type { Resolution } from '#diagnosis/dependencies/dependency'
import { resolveEitherProtocol } from '#diagnosis/dependencies/either-protocol'
import { resolutionsOf } from '#diagnosis/dependencies/resolve-dependency'
import { externalDenialOf, withEgress } from '#diagnosis/dependencies/resolve-external'
import { isUnprovenLink, isWebAddressInText } from '#diagnosis/dependencies/stated-calls'
import { keyOf, refOf } from '#objects/model/meta'
import { isInScope, type Scope } from './scope'

/** Each text completes "Not checked:". */
export function openPolicyQuestions(scope: Scope): readonly string[] {
  const { context } = scope
  const own = [...resolutionsOf(context), ...addressResolutionsOf(context)].filter(({ dependency: { from }, name }) =>
    [from, name ?? from].some(({ namespace }) => isInScope(scope, namespace)),
  )
  const hasPolicies = own.length > 0 && preparedPoliciesOf(context).base.policies.length > 0
  const all = hasPolicies ? own.map((one) => withEitherEgress(context, one)) : own
  const undecided = all.flatMap(({ policyDoubt, dependency: { from, target }, name }) =>
    policyDoubt === undefined
      ? []
      : `whether policies let ${printRef(refOf(from))} reach ${name ? keyOf(name) : target}, because ${policyDoubt}`,
  )
  const stoppable = hasPolicies ? own : own.filter(({ outcome }) => outcome.kind === 'no-family')
  const links = stoppable.flatMap((one) => questionOfLink(context, one) ?? [])
  return [undecided, links].flatMap(([first, ...rest]) =>
    first === undefined
      ? []
      : `${first}${rest.length === 0 ? '' : ` (and ${pluralize(rest.length, 'more such call')})`}`,
  )
}

function withEitherEgress(context: Context, resolution: Resolution): Resolution {
  if (resolution.outcome.kind !== 'external') return resolution
  return resolveEitherProtocol(resolution.dependency, (dependency) =>
    withEgress(context, { ...resolution, dependency }),
  )
}

/** Settings often hold external URLs that the pod never calls, so their denial is not a finding. */
function questionOfLink(context: Context, resolution: Resolution): string | undefined {
  const { dependency, outcome } = resolution
  const { from, target, port, doubt } = dependency
  if (doubt === 'idle' || isWebAddressInText(dependency, port) || !isUnprovenLink(context, resolution)) return undefined
  const denial =
    outcome.kind === 'denied' || outcome.kind === 'no-family' ? outcome : externalDenialOf(context, resolution)
  return denial && `whether ${printRef(refOf(from))} needs ${target}, because ${denial.reason}`
}
