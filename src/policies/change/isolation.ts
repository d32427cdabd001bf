/** The directions in which policies deny a pod whatever no rule allows. */

import { invariant } from '#base/invariant'
import { parseIp } from '#base/ip'
import type { ConnectionSet } from '#network/policy/evaluate/connection-set'
import type { Endpoint } from '#network/policy/evaluate/endpoint'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { classOf } from '#network/policy/evaluate/prepare-policies'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import { connectionsBetween } from '#network/policy/matrix/class-connections'
import type { CompiledPolicy, Direction } from '#network/policy/rules/policy-rule'
import { directions } from '#policies/access/access'
import type { Assessed } from '#policies/assessment/namespace-view'
import { anyAddress } from '#policies/needs/need'

export function isolatedDirections(index: PolicyIndex, endpoint: Endpoint): readonly Direction[] {
  return directions.filter((direction) => isolatingPolicies(index, endpoint, direction).length > 0)
}

export function isolatingPolicies(
  index: PolicyIndex,
  endpoint: Endpoint,
  direction: Direction,
): readonly CompiledPolicy[] {
  if (endpoint.kind === 'pod' && endpoint.pod.hostNetwork) return []
  return policiesSelecting(index, direction, classOf(index, endpoint)).policies.filter(({ isolates }) => isolates)
}

/** Returns the ports that the policies allow between a pod and an arbitrary public address. */
export function portsOfOutside(index: PolicyIndex, pod: Endpoint, direction: Direction): ConnectionSet['allowed'] {
  const ip = parseIp(anyAddress)
  invariant(ip !== undefined, 'the stand-in for any address is an IP address')
  const outside = { kind: 'address', ip } as const
  const [source, target] = direction === 'egress' ? [pod, outside] : [outside, pod]
  return connectionsBetween(index, source, target).allowed
}

/** The directions of the namespace's default deny. */
export function closedDirections({
  policyIndex,
  unlabeledPod,
}: Pick<Assessed, 'unlabeledPod' | 'policyIndex'>): readonly Direction[] {
  return isolatedDirections(policyIndex, unlabeledPod.endpoint)
}
