/** Applies a platform's redirects and exemptions to a pod's call to an address. Every verdict passes through here. */

import { isLoopbackIp, parseIp, printIp } from '#base/ip'
import { memoize } from '#base/memoize'
import type { Endpoint, EndpointConnection } from '#network/policy/evaluate/endpoint'
import { hasOnlyIpv6, isOnHost, nodeNameOf, sendingFrom } from '#network/policy/evaluate/endpoint-facts'
import type { DirectionResult, PolicyResult } from '#network/policy/evaluate/result'
import type { Direction } from '#network/policy/rules/policy-rule'
import {
  type MetadataProxy,
  metadataProxyNamed,
  metadataServer,
  nodeAgentAddresses,
  unfilteredIpv4Egress,
} from '#objects/model/address-rules'
import type { Cluster } from '#objects/model/cluster'
import { keyOf } from '#objects/model/meta'
import type { Context } from '../context'
import { preparedPoliciesOf } from '../prepared-policies'
import { type AddressDoubt, doubtOfBalancer } from './own-balancer'
import { ipv4EgressInterfaceOf, unfilteredIpv4EgressOf } from './unfiltered-traffic'

type RunningProxy = MetadataProxy & { readonly title: string }

const runningProxyOf = memoize(({ workloads, pods }: Cluster): RunningProxy | undefined => {
  const onHost = [
    ...[...workloads.values()].filter(({ template }) => template.spec.hostNetwork),
    ...[...pods.values()].filter(({ hostNetwork }) => hostNetwork),
  ]
  const found = onHost.flatMap(({ meta }) => {
    const proxy = metadataProxyNamed(meta.name)
    return proxy === undefined ? [] : { ...proxy, title: keyOf(meta) }
  })
  return found[0]
})

type Evaluate = (connection: EndpointConnection) => PolicyResult

export const addressDoubtCode = 'policy.address-unknown'

/** Returns the result for the address that the client calls, or unknown if the platform can change that result. */
export function evaluateWithAddressRules(
  context: Context,
  given: EndpointConnection,
  evaluate: Evaluate,
): PolicyResult {
  const { cluster } = context
  const { source, target, port } = given
  if (target.kind !== 'address') return evaluate(given)
  const isOfPod = source.kind === 'pod' && !isOnHost(source)
  // A pod's loopback is the pod itself, and no plugin sees such a call.
  if (isOfPod && isLoopbackIp(target.ip)) return evaluate({ ...given, target: source })
  const result = isOfPod ? evaluateEgressOfPod(context, given, evaluate) : evaluate(given)
  const doubt = result.allowed === true ? doubtOfBalancer(cluster, target, port) : undefined
  return doubt === undefined ? result : withDoubt(result, 'ingress', doubt)
}

/** Whether no rule is missing. A load balancer can still decide the rest of the way. */
export function needsNoRule({ allowed, egress, ingress }: PolicyResult): boolean {
  return allowed === true || (egress.decision === 'allowed' && ingress.because[0].code === addressDoubtCode)
}

/** Whether the policies can see the call in another form than the one that the client gives it. */
export function hasOtherForm(context: Context, connection: EndpointConnection): boolean {
  return otherFormOf(context, connection) !== undefined
}

function evaluateEgressOfPod(context: Context, given: EndpointConnection, evaluate: Evaluate): PolicyResult {
  const connection = fromEgressInterface(context.cluster, given)
  const written = evaluate(connection)
  const exemption = written.allowed === false ? doubtOfExemption(context.cluster, connection.target) : undefined
  if (exemption !== undefined) return withDoubt(written, 'egress', exemption)
  const other = otherFormOf(context, connection)
  if (other === undefined) return written
  const seen = other.target && evaluate({ ...connection, target: other.target, port: other.port })
  if (seen?.allowed !== written.allowed) return withDoubt(written, 'egress', other)
  return written.egress.decision === 'denied' ? withAddedFix(written, other.addition) : written
}

function withDoubt(result: PolicyResult, direction: Direction, { reason, fix }: AddressDoubt): PolicyResult {
  const { closestRule: _closestRule, ...rest } = result[direction]
  const because = [{ code: addressDoubtCode, sentence: reason }] as const
  const unknown: DirectionResult = { ...rest, decision: 'unknown', because, changes: [fix] }
  return { ...result, allowed: null, [direction]: unknown }
}

function withAddedFix(result: PolicyResult, addition: string): PolicyResult {
  const { changes, closestRule } = result.egress
  const egress: DirectionResult = {
    ...result.egress,
    changes: changes.map((change, at) => (at === 0 ? `${change}. ${addition}` : change)),
    ...(closestRule && { closestRule: { ...closestRule, fix: `${closestRule.fix}. ${addition}` } }),
  }
  return { ...result, egress }
}

/** The Pod object does not list the address of the interface for IPv4 egress. */
function fromEgressInterface(cluster: Cluster, connection: EndpointConnection): EndpointConnection {
  const { source, target } = connection
  if (target.kind !== 'address' || target.ip.family !== 'ipv4' || source.kind !== 'pod') return connection
  if (!hasOnlyIpv6(source.pod) || ipv4EgressInterfaceOf(cluster) !== 'on') return connection
  const ip = parseIp(unfilteredIpv4Egress.source)
  return ip === undefined ? connection : { ...connection, source: sendingFrom(source, ip) }
}

/** A name whose address is not known can have an IPv4 address. */
function doubtOfExemption(cluster: Cluster, target: Endpoint): AddressDoubt | undefined {
  const canBeIpv4 = target.kind === 'address' && (target.ip.family === 'ipv4' || target.isAssumed)
  const unfiltered = canBeIpv4 ? unfilteredIpv4EgressOf(cluster) : undefined
  if (unfiltered === undefined) return undefined
  return { ...unfiltered, fix: `add an egress rule if the pod needs this call. To block it, ${unfiltered.fix}` }
}

/** `target` is absent if the input lacks it. `addition` completes the fix of a call that is denied in both forms. */
type OtherForm = AddressDoubt & {
  readonly target: Endpoint | undefined
  readonly port: number
  readonly addition: string
}

function otherFormOf(context: Context, connection: EndpointConnection): OtherForm | undefined {
  const { target } = connection
  if (target.kind !== 'address') return undefined
  const address = printIp(target.ip)
  // Cilium applies its policies before a proxy's redirect.
  return preparedPoliciesOf(context).base.semantics.hasEntities
    ? formAsHost(address, connection)
    : formAfterRedirect(context.cluster, address, connection)
}

function formAsHost(address: string, { port = 0 }: EndpointConnection): OtherForm | undefined {
  const agent = nodeAgentAddresses.find(({ addresses }) => addresses.some((one) => one === address))
  if (agent === undefined) return undefined
  const rule = 'the entity host in a CiliumNetworkPolicy'
  return {
    target: { kind: 'entity', name: 'host' },
    port,
    reason: `${agent.title} has ${address} on the client’s node. Cilium gives that address the identity host or world, depending on its version and settings, and the policies treat the two differently`,
    fix: `allow both ${address} and ${rule}, or neither`,
    addition: `Also allow ${rule}, because Cilium can treat that address as the node`,
  }
}

function formAfterRedirect(
  cluster: Cluster,
  address: string,
  { source, port, protocol }: EndpointConnection,
): OtherForm | undefined {
  if (address !== metadataServer.address || port !== metadataServer.port || protocol !== 'TCP') return undefined
  const proxy = runningProxyOf(cluster)
  if (proxy === undefined) return undefined
  const destination = `port ${proxy.port} of ${proxy.address ?? 'the client’s node'}`
  return {
    target: listenerOf(cluster, proxy, source),
    port: proxy.port,
    reason: `${proxy.title} redirects ${address} before the policies apply, by default to ${destination}, and the policies treat the two differently`,
    fix: `allow both ${address}:${port} and ${destination}, or neither`,
    addition: `Also allow ${destination}, to which ${proxy.title} redirects the call`,
  }
}

function listenerOf({ nodes }: Cluster, { address }: MetadataProxy, client: Endpoint): Endpoint | undefined {
  const ip = parseIp(address ?? '')
  if (ip !== undefined) return { kind: 'address', ip }
  const node = nodes.get(nodeNameOf(client) ?? '')
  return node && { kind: 'node', node }
}
