/** Host ports of the node's pods as frontends. Mirrors pkg/k8s/watchers/pod.go, Cilium 1.16 to 1.19. */
import { type Family, type Ip, isLoopbackIp, isSameIp, parseIp } from '#base/ip'
import { isInNodePortRange, nodePortIps, unspecifiedAddress } from './frontends'
import type { LoadBalancerMaps, NewFrontend } from './lb-rows'
import { entrySourceOf } from './map-source'
import type { NodeContext, PodEndpoint } from './node-context'
import { serviceFlags } from './service-flags'

/** Host-network pods need no frontend. The agent ignores a hostPort in the NodePort range. */
export function hostPortFrontends(context: NodeContext, lb: LoadBalancerMaps): readonly NewFrontend[] {
  if (!context.settings.replacesKubeProxy) return []
  return context.pods.filter(({ pod }) => pod.nodeName === context.node).flatMap((one) => ofPod(context, lb, one))
}

function ofPod(context: NodeContext, lb: LoadBalancerMaps, { pod, ips }: PodEndpoint): readonly NewFrontend[] {
  return pod.containers.flatMap(({ ports }, container) =>
    ports.flatMap(({ hostPort, hostIP = '', containerPort, protocol }, index) => {
      if (hostPort === undefined || isInNodePortRange(context.settings, hostPort)) return []
      const path = `spec.containers[${container}].ports[${index}].hostPort`
      const source = entrySourceOf('services', pod.meta, { path })
      const bound = parseIp(hostIP)
      const loopback = bound !== undefined && isLoopbackIp(bound) ? serviceFlags.loopback : 0
      return ips.flatMap(({ ip }) => {
        const backend = lb.addBackend({ ip, port: containerPort, protocol, state: 'active', source })
        return hostAddresses(context, ip.family, bound).map((address): NewFrontend => {
          const isSurrogate = isSameIp(address, unspecifiedAddress(ip.family))
          const flags = serviceFlags.hostPort | loopback | (isSurrogate ? 0 : serviceFlags.routable)
          return {
            type: 'HostPort',
            ip: address,
            port: hostPort,
            protocol,
            scope: 'external',
            isSurrogate,
            flags,
            algorithm: 0,
            slots: [backend],
            source,
          }
        })
      })
    }),
  )
}

/** A loopback hostIP is stored at the unspecified address, where only sockets find it. */
function hostAddresses(context: NodeContext, family: Family, hostIp: Ip | undefined): readonly Ip[] {
  if (hostIp === undefined || isSameIp(hostIp, unspecifiedAddress(hostIp.family)))
    return [unspecifiedAddress(family), ...nodePortIps(context, family)]
  if (hostIp.family !== family) return []
  return [isLoopbackIp(hostIp) ? unspecifiedAddress(family) : hostIp]
}
