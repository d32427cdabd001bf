/** The family stage: whether a pod that has only IPv6 can send to the IPv4 address that it calls. */

import { parseIp } from '#base/ip'
import type { Context } from '#diagnosis/context/context'
import { ipv4EgressInterfaceOf } from '#diagnosis/context/platform/unfiltered-traffic'
import type { Progress } from '#diagnosis/dependencies/dependency'
import { podOfSet } from '#diagnosis/dependencies/pod-sets'
import { isLoopback } from '#flows/identify-peer'
import { hasOnlyIpv6 } from '#network/policy/evaluate/endpoint-facts'
import { unfilteredIpv4Egress } from '#objects/model/address-rules'

export function resolveFamily({ cluster }: Context, progress: Progress): Progress {
  const { client, target, direct: [end] = [], proxyVariable } = progress.dependency
  if (client.kind !== 'workload' || end?.kind !== 'address' || typeof target !== 'string') return progress
  if (parseIp(target)?.family !== 'ipv4' || isLoopback(target) || proxyVariable !== undefined) return progress
  const state = ipv4EgressInterfaceOf(cluster)
  if (state === 'on' || !hasOnlyIpv6(podOfSet(client.workload))) return progress
  const { variable, agent } = unfilteredIpv4Egress
  const fix = 'call an IPv6 address, or a name that DNS64 resolves'
  if (state === 'off') {
    const reason = `the pod has only an IPv6 address, and ${variable}=false in ${agent} turns its IPv4 egress off`
    return { ...progress, outcome: { kind: 'no-family', reason, fix: `${fix}. Or set ${variable}=true` } }
  }
  const policyDoubt = `the pod has only an IPv6 address, and the input shows no interface from which it can send to ${target}`
  return { ...progress, policyDoubt, policyDoubtFix: fix }
}
