/** Handles Service addresses without a frontend in the maps: an undefined port, or a Service that kube-proxy handles. */
import { printIp } from '#base/ip'
import { podBehindHostPort } from '#network/policy/evaluate/host-port'
import { keyOf } from '#objects/model/meta'
import type { Service } from '#objects/model/service'
import { isIcmp } from '../packet'
import { endWithUnknown, type OneWayOutcome, type PathBuilder } from '../path-builder'

/** Corrects the outcome of a packet that the datapath routed to a Service address without translating it. */
export function handleUntranslatedService(draft: PathBuilder, ending: OneWayOutcome): OneWayOutcome {
  const { verdict, stop } = ending
  if (verdict.kind !== 'allowed' || (stop.kind !== 'host' && stop.kind !== 'outside')) return ending
  const behind = stop.kind === 'host' ? hostPortOf(draft, stop.node) : undefined
  if (behind !== undefined && stop.kind === 'host') {
    const at = { node: stop.node, hook: 'netfilter', program: 'portmap' }
    const sentence = `port ${draft.packet.port} of ${stop.node} is a hostPort of ${behind}; without kube-proxy-replacement, the portmap plugin handles it outside Cilium’s maps`
    return endWithUnknown(draft, at, 'cilium.host-port', sentence)
  }
  const found = serviceOf(draft, stop.kind)
  if (found === undefined) return ending
  const { service, hasPort } = found
  const ip = printIp(draft.packet.destination)
  const { port, protocol } = draft.packet
  const name = keyOf(service.meta)
  if (hasPort && !draft.net.settings.replacesKubeProxy) {
    const at = { ...(stop.kind === 'host' && { node: stop.node }), hook: 'netfilter', program: 'kube-proxy' }
    const sentence = `${ip}:${port} belongs to Service ${name}; without kube-proxy-replacement, kube-proxy handles it: use --datapath iptables or nftables`
    return endWithUnknown(draft, at, 'cilium.kube-proxy', sentence)
  }
  if (stop.kind === 'outside' && hasPort && service.externalIPs.includes(ip)) {
    const sentence = `Cilium does not translate ${ip}, an external IP of Service ${name}, for a client in the cluster: the packet leaves, and the input does not show whether the network sends it back`
    return endWithUnknown(draft, { hook: 'wire' }, 'cilium.beyond-cluster', sentence)
  }
  if (stop.kind === 'host' || hasPort) return ending
  const lacks = isIcmp(protocol) ? 'which does not reply to ping' : `which has no port ${port}/${protocol}`
  const sentence = `${ip} is an address of Service ${name}, ${lacks}: no reply is expected`
  const { namespace } = service.meta
  const object = { kind: 'Service', namespace, name: service.meta.name }
  const [first, ...rest] = verdict.because
  return {
    ...ending,
    verdict: { ...verdict, because: [first, ...rest, { code: 'cilium.no-frontend', sentence, object }] },
  }
}

function hostPortOf({ net, packet }: PathBuilder, node: string): string | undefined {
  if (net.settings.replacesKubeProxy) return undefined
  const pod = podBehindHostPort(net.cluster, { node, port: packet.port, protocol: packet.protocol })
  return pod === undefined ? undefined : keyOf(pod.meta)
}

type Found = { readonly service: Service; readonly hasPort: boolean }

function serviceOf({ net, packet }: PathBuilder, where: 'host' | 'outside'): Found | undefined {
  const ip = printIp(packet.destination)
  const isPort = (one: Service['ports'][number], number: number): boolean =>
    number !== 0 && number === packet.port && one.protocol === packet.protocol
  let other: Found | undefined
  for (const service of net.cluster.services.values()) {
    if (where === 'host') {
      if (service.ports.some((one) => isPort(one, one.nodePort))) return { service, hasPort: true }
      continue
    }
    const own = [...service.clusterIPs, ...service.externalIPs, ...service.loadBalancerIngress.map((one) => one.ip)]
    if (!own.includes(ip)) continue
    if (service.ports.some((one) => isPort(one, one.port))) return { service, hasPort: true }
    other = { service, hasPort: false }
  }
  return other
}
