/** CiliumLocalRedirectPolicy: frontends that go to pods of the same node. Mirrors pkg/loadbalancer/redirectpolicy, Cilium 1.16 to 1.19. */

import { type Ip, parseIp } from '#base/ip'
import { compareText } from '#base/text'
import type { CiliumLocalRedirectPolicy, RedirectPort } from '#objects/model/cilium-network'
import { keyOf, locationOf } from '#objects/model/meta'
import { namedPorts, type Pod } from '#objects/model/pod'
import { matchesSelector } from '#objects/model/selector'
import type { Protocol, Service } from '#objects/model/service'
import { mapsFinding } from './findings'
import { type NodeContext, podIpsOf } from './node-context'

export type LocalRedirect = {
  readonly policy: CiliumLocalRedirectPolicy
  readonly ip: Ip
  readonly port: number
  readonly protocol: Protocol
  /** The node's backend pods, sorted by address and port. */
  readonly backends: readonly { readonly ip: Ip; readonly port: number; readonly pod: Pod; readonly path: string }[]
}

type RedirectContext = Pick<NodeContext, 'cluster' | 'node' | 'settings' | 'findings'>

/** A policy has no effect on a node where it selects no ready pod. */
export function localRedirects(context: RedirectContext): readonly LocalRedirect[] {
  const policies = [...context.cluster.localRedirectPolicies.values()].sort((a, b) =>
    compareText(keyOf(a.meta), keyOf(b.meta)),
  )
  if (!context.settings.hasLocalRedirects) {
    for (const { meta } of policies) {
      context.findings.push(
        mapsFinding('maps.feature-off', {
          message: 'enable-local-redirect-policy is not set, so the policy has no effect',
          ...locationOf(meta),
        }),
      )
    }
    return []
  }
  return policies.flatMap((policy) => redirectsOf(context, policy))
}

function redirectsOf(context: RedirectContext, policy: CiliumLocalRedirectPolicy): readonly LocalRedirect[] {
  // Backends can be hostNetwork pods, which are not Cilium endpoints.
  const pods = [...context.cluster.pods.values()]
    .filter(
      (pod) =>
        pod.nodeName === context.node &&
        pod.isReady &&
        pod.meta.namespace === policy.meta.namespace &&
        matchesSelector(policy.backends, pod.meta.labels),
    )
    .sort((a, b) => compareText(a.meta.name, b.meta.name))
  return frontendsOf(context, policy).flatMap(({ ip, port, protocol, name }) => {
    const backends = pods.flatMap((pod) => {
      const own = targetPort(policy, pod, { name, protocol })
      if (own === undefined) return []
      return podIpsOf(pod)
        .filter((one) => one.ip.family === ip.family)
        .map((one) => ({ ...one, port: own, pod }))
    })
    if (backends.length === 0) return []
    return [{ policy, ip, port, protocol, backends }]
  })
}

type Frontend = { readonly ip: Ip; readonly port: number; readonly protocol: Protocol; readonly name: string }

function frontendsOf(context: RedirectContext, { frontend, meta }: CiliumLocalRedirectPolicy): readonly Frontend[] {
  if (frontend.kind === 'address') {
    const ip = parseIp(frontend.ip)
    if (ip === undefined) return []
    return frontend.ports.map(({ port, protocol, name = '' }) => ({ ip, port, protocol, name }))
  }
  const service = context.cluster.services.get(`${frontend.namespace}/${frontend.name}`)
  if (service === undefined) {
    context.findings.push(
      mapsFinding('maps.redirect-without-service', {
        message: `the input has no Service ${frontend.namespace}/${frontend.name}, so nothing is redirected`,
        ...locationOf(meta),
        path: 'spec.redirectFrontend.serviceMatcher',
      }),
    )
    return []
  }
  return servicePorts(service, frontend.ports)
}

function servicePorts(service: Service, wanted: readonly RedirectPort[]): readonly Frontend[] {
  return service.clusterIPs.flatMap((text) => {
    const ip = parseIp(text)
    if (ip === undefined) return []
    return service.ports.flatMap(({ port, protocol, name }) => {
      const isWanted = wanted.length === 0 || wanted.some((one) => one.port === port && one.protocol === protocol)
      return isWanted ? [{ ip, port, protocol, name }] : []
    })
  })
}

type Wanted = { readonly name: string; readonly protocol: Protocol }

/** Ports are matched by name, unless either side has only one. A redirect never changes the protocol. */
function targetPort(
  { frontend, ports }: CiliumLocalRedirectPolicy,
  pod: Pod,
  { name, protocol }: Wanted,
): number | undefined {
  const first = ports[0]?.protocol === protocol ? ports[0].port : undefined
  if (frontend.ports.length === 1) return first
  const isListed = ports.some((one) => one.name === name && one.protocol === protocol)
  const named = isListed ? namedPorts(pod).find((one) => one.name === name && one.protocol === protocol) : undefined
  return named?.port ?? (ports.length === 1 ? first : undefined)
}
