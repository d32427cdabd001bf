/** Finds the policies whose proxy decides about each request, which Portolan evaluates only for a URL. */
import type { ObjectRef } from '#base/finding'
import type { CompiledPolicy } from '#network/policy/rules/policy-rule'
import { ciliumRuleDetailOf } from './compile/rule'

export function requestRulePolicies(policies: readonly CompiledPolicy[]): readonly ObjectRef[] {
  return policies
    .filter(({ rules }) => rules.some((rule) => (ciliumRuleDetailOf(rule).redirect?.parser ?? 'dns') !== 'dns'))
    .map(({ source }) => source.object)
}
