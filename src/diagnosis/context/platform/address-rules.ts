/** Applies a platform's redirects and exemptions to a pod's call to an address. Every verdict passes through here. */

import { type Ip, parseIp, printIp } from '#base/ip'
import { memoize } from '#base/memoize'
import type { Endpoint, EndpointConnection } from '#network/policy/evaluate/endpoint'
import { isOnHost, nodeNameOf } from '#network/policy/evaluate/endpoint-facts'
import type { DirectionResult, PolicyResult } from '#network/policy/evaluate/result'
import { type MetadataProxy, metadataProxyNamed, metadataServer } from '#objects/model/address-rules'
import type { Cluster } from '#objects/model/cluster'
import { keyOf } from '#objects/model/meta'
import type { Context } from '../context'
import { preparedPoliciesOf } from '../prepared-policies'
import { unfilteredIpv4EgressOf } from './unfiltered-traffic'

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

type AddressDoubt = { readonly reason: string; readonly fix: string }
type Evaluate = (connection: EndpointConnection) => PolicyResult

/** Returns the result for the address that the client calls, or unknown if the platform can change that result. */
export function evaluateWithAddressRules(
  context: Context,
  connection: EndpointConnection,
  evaluate: Evaluate,
): PolicyResult {
  const written = evaluate(connection)
  const { source, target } = connection
  if (source.kind !== 'pod' || isOnHost(source) || target.kind !== 'address') return written
  const doubt =
    doubtOfExemption(context.cluster, target.ip, written) ?? doubtOfRedirect(context, { connection, written }, evaluate)
  if (doubt === undefined) return written
  const egress: DirectionResult = {
    ...written.egress,
    decision: 'unknown',
    because: [{ code: addressDoubtCode, sentence: doubt.reason }],
    changes: [doubt.fix],
  }
  return { ...written, allowed: null, egress }
}

export const addressDoubtCode = 'policy.address-unknown'

function doubtOfExemption(cluster: Cluster, { family }: Ip, written: PolicyResult): AddressDoubt | undefined {
  return family === 'ipv4' && written.allowed === false ? unfilteredIpv4EgressOf(cluster) : undefined
}

/** Returns the proxy that gets this call in place of its destination, if the policies apply after that redirect. */
export function redirectOf(context: Context, { target, port, protocol }: EndpointConnection): RunningProxy | undefined {
  if (port !== metadataServer.port || protocol !== 'TCP' || target.kind !== 'address') return undefined
  if (printIp(target.ip) !== metadataServer.address) return undefined
  return preparedPoliciesOf(context).base.semantics.hasEntities ? undefined : runningProxyOf(context.cluster)
}

type JudgedCall = { readonly connection: EndpointConnection; readonly written: PolicyResult }

function doubtOfRedirect(
  context: Context,
  { connection, written }: JudgedCall,
  evaluate: Evaluate,
): AddressDoubt | undefined {
  const proxy = redirectOf(context, connection)
  if (proxy === undefined) return undefined
  const target = listenerOf(context.cluster, proxy, connection.source)
  const redirected = target && evaluate({ ...connection, target, port: proxy.port })
  if (redirected?.allowed === written.allowed) return undefined
  const destination = `port ${proxy.port} of ${proxy.address ?? 'the client’s node'}`
  return {
    reason: `${proxy.title} redirects ${metadataServer.address} before the policies apply, by default to ${destination}, and the policies treat the two differently`,
    fix: `allow both ${metadataServer.address}:${metadataServer.port} and ${destination}, or neither`,
  }
}

function listenerOf({ nodes }: Cluster, { address }: MetadataProxy, client: Endpoint): Endpoint | undefined {
  const ip = parseIp(address ?? '')
  if (ip !== undefined) return { kind: 'address', ip }
  const node = nodes.get(nodeNameOf(client) ?? '')
  return node && { kind: 'node', node }
}
