/** Finds the policies that admit an attempt of `policy verify`. Policies add up, so such an attempt proves nothing about a node. */

import { type ObjectRef, printRef } from '#base/finding'
import type { Family } from '#base/ip'
import type { Context } from '#diagnosis/context/context'
import { withEnforcementAssumed } from '#diagnosis/context/platform/enforcement'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { hasTestLabel, isTestPolicy, testPorts } from '#flows/packet-test'
import type { Endpoint } from '#network/policy/evaluate/endpoint'
import { evaluatePolicies } from '#network/policy/evaluate/evaluate-policies'
import type { Direction } from '#network/policy/rules/policy-rule'

export type DeniedAttempt = {
  readonly client: Endpoint
  readonly server: Endpoint
  /** The direction in which the policies of the test deny it. */
  readonly direction: Direction
  readonly family: Family
}

export function findAdmittingPolicies(context: Context, attempt: DeniedAttempt): readonly ObjectRef[] {
  const { client: source, server: target, direction, family } = attempt
  const { base } = preparedPoliciesOf(withEnforcementAssumed(context))
  const connection = { source, target, family, protocol: 'TCP', port: testPorts[direction] } as const
  const { decision, rules } = evaluatePolicies(base, connection)[direction]
  // A plugin that applies a rule of the test to the wrong direction is what the test has to find.
  const isOfTest = ({ kind, namespace, name }: ObjectRef): boolean => {
    const policy = kind === 'NetworkPolicy' ? context.cluster.networkPolicies.get(`${namespace}/${name}`) : undefined
    return policy !== undefined && hasTestLabel(policy.meta.labels) && isTestPolicy(policy)
  }
  const admitting = rules
    .filter(({ action, decides, isCertain }) => decision !== 'denied' && action === 'allow' && (decides || !isCertain))
    .map(({ object }) => object)
    .filter((object) => !isOfTest(object))
  return [...new Map(admitting.map((object) => [printRef(object), object])).values()]
}
