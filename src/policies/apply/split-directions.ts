/** Separates the two directions of a policy that only allows, so that they can change at different times. */

import { type JsonRecord, recordOf, recordsIn } from '#base/json'
import type { Direction } from '#network/policy/rules/policy-rule'
import { directions } from '#policies/access/access'
import { accessOf } from '#policies/access/access-of'
import { policyTypeOf } from '#policies/reconcile/edit-policy'
import { editablePolicyOf, isolationsOf } from './policy-effect'
import { type PolicyObject, policyObjectsOf } from './policy-object'

/** The directions in which a policy isolates or allows. */
export function directionsOf(policy: PolicyObject): readonly Direction[] {
  return directions.filter(
    (direction) => hasRules(policy, direction) || isolationsOf(policy).some((one) => one.direction === direction),
  )
}

/** Returns one policy for each direction. Together they do what this one does. */
export function splitDirections(policy: PolicyObject): readonly PolicyObject[] {
  if (directionsOf(policy).length < 2) return [policy]
  return directions.flatMap((direction) =>
    editSpecs(policy, ({ ingress, egress, ...shared }) => {
      const rules = { ingress, egress }[direction]
      if (isOfCilium(policy)) return recordsIn(rules).length === 0 ? undefined : { ...shared, [direction]: rules }
      const policyTypes = [policyTypeOf[direction]]
      return { ...shared, policyTypes, ...(rules !== undefined && { [direction]: rules }) }
    }),
  )
}

/** Returns a policy that isolates the same pods, and allows nothing in one direction. */
export function withoutRules(policy: PolicyObject, direction: Direction): PolicyObject {
  if (!hasRules(policy, direction)) return policy
  const [emptied = policy] = editSpecs(policy, (spec) => {
    const { [direction]: rules, ...others } = spec
    if (isOfCilium(policy)) return recordsIn(rules).length === 0 ? spec : { ...others, [direction]: [{}] }
    return { ...others, policyTypes: directionsOf(policy).map((one) => policyTypeOf[one]) }
  })
  return emptied
}

function hasRules(policy: PolicyObject, direction: Direction): boolean {
  const parsed = editablePolicyOf(policy)
  return parsed !== undefined && accessOf([parsed]).some((rule) => rule.direction === direction)
}

const isOfCilium = ({ parsed }: PolicyObject): boolean => parsed?.map === 'ciliumPolicies'

function editSpecs(
  { manifest }: PolicyObject,
  edit: (spec: JsonRecord) => JsonRecord | undefined,
): readonly PolicyObject[] {
  const { spec: given, specs: listed, ...others } = manifest.value
  const spec = given ? edit(recordOf(given)) : undefined
  const specs = recordsIn(listed).flatMap((one) => edit(one) ?? [])
  return policyObjectsOf([
    { ...manifest, value: { ...others, ...(spec && { spec }), ...(specs.length > 0 && { specs }) } },
  ])
}
