/** Finds the pod that a CiliumLocalRedirectPolicy puts in place of a call's server, in the table that the trace of `path` reads. */

import { getOrAdd } from '#base/get-or-add'
import { printIp } from '#base/ip'
import { datapathSettings } from '#network/cilium/maps/datapath-settings'
import { type LocalRedirect, localRedirects } from '#network/cilium/maps/local-redirects'
import type { EndpointConnection } from '#network/policy/evaluate/endpoint'
import { nodeNameOf } from '#network/policy/evaluate/endpoint-facts'
import { calledServiceOf } from '#network/policy/evaluate/evaluate-policies'
import { keyOf } from '#objects/model/meta'
import { type Context, memoizePerObjects } from '../context'
import { ciliumOptions } from '../environment/engine-settings'

/** `connection` has the ends that the policies see. */
export type RedirectedCall = { readonly connection: EndpointConnection; readonly sentence: string }

export function redirectedCallOf(context: Context, call: EndpointConnection): RedirectedCall | undefined {
  const { source, target, protocol, family, http } = call
  const node = context.cluster.localRedirectPolicies.size === 0 ? undefined : nodeNameOf(source)
  if (node === undefined || call.entrance !== undefined || context.environment.datapath.value !== 'cilium')
    return undefined
  const service = calledServiceOf(call, family)
  const called = service ?? (target.kind === 'address' ? { address: printIp(target.ip), port: call.port } : undefined)
  const redirect = redirectsOf(context)(node).find(
    ({ ip, port, policy, ...own }) =>
      printIp(ip) === called?.address &&
      port === called.port &&
      own.protocol === protocol &&
      // A policy that matches by address cannot override a Service's frontend.
      (service === undefined || policy.frontend.kind === 'service'),
  )
  const [backend] = redirect?.backends ?? []
  if (redirect === undefined || backend === undefined) return undefined
  const { policy, backends } = redirect
  if (policy.skipsBackends && source.kind === 'pod' && backends.some(({ pod }) => pod === source.pod)) return undefined
  return {
    connection: {
      source,
      target: { kind: 'pod', pod: backend.pod },
      protocol,
      port: backend.port,
      family: backend.ip.family,
      isThroughService: true,
      http,
    },
    sentence: `CiliumLocalRedirectPolicy ${keyOf(policy.meta)} sends the call to pod ${keyOf(backend.pod.meta)} on the client’s node`,
  }
}

const redirectsOf = memoizePerObjects((context) => {
  const { cluster } = context
  const { settings } = datapathSettings(cluster, ciliumOptions(context))
  const byNode = new Map<string, readonly LocalRedirect[]>()
  return (node: string) => getOrAdd(byNode, node, () => localRedirects({ cluster, node, settings, findings: [] }))
})
