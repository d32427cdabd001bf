/** Connects a pod's network namespace to its node. */
import { randomBytes } from 'node:crypto'
import type { Json } from './control-plane'
import type { Host } from './host'
import type { LabNode } from './nodes'

export type Sandbox = Host & { readonly node: LabNode; readonly ip: string; readonly ipv6: string }

/** Returns the name of the veth's host side. */
export async function wirePod(pod: Sandbox, cniPath: string): Promise<string> {
  if (pod.node.wiring === 'routed') return wireRouted(pod)
  const result = await pod.node.run([`${cniPath}/${pod.node.wiring}`], {
    input: JSON.stringify({ cniVersion: '1.0.0', name: 'lab', ...pluginConfig(pod) }),
    env: {
      CNI_COMMAND: 'ADD',
      CNI_CONTAINERID: pod.netns,
      CNI_NETNS: `/run/netns/${pod.netns}`,
      CNI_IFNAME: 'eth0',
      CNI_PATH: cniPath,
    },
  })
  return hostInterfaceOf(result)
}

export function hostInterfaceOf(cniResult: string): string {
  return JSON.parse(cniResult).interfaces.find(({ name }: Json) => name.startsWith('veth')).name
}

export function pluginConfig({ node, ip, ipv6 }: Sandbox): object {
  return {
    type: node.wiring,
    ...(node.wiring === 'bridge' && { bridge: 'cni0', isGateway: true, hairpinMode: true }),
    ipam: {
      type: 'static',
      addresses: [
        { address: `${ip}/24`, gateway: `10.244.${node.number}.1` },
        { address: `${ipv6}/64`, gateway: `fd00:244:0:${node.number}::1` },
      ],
      routes: [{ dst: '0.0.0.0/0' }, { dst: '::/0' }],
    },
  }
}

function wireRouted({ node, netns, ip, ipv6, configure }: Sandbox): string {
  const name = `veth${randomBytes(4).toString('hex')}`
  const gateway = `10.244.${node.number}.1`
  node.configure([
    `link add ${name} type veth peer name eth0 netns ${netns}`,
    `addr add ${gateway}/32 dev ${name}`,
    `addr add fe80::1/64 dev ${name}`,
    `link set ${name} up`,
    `route replace ${ip}/32 dev ${name}`,
    `route replace ${ipv6}/128 dev ${name}`,
  ])
  configure([
    `addr add ${ip}/32 dev eth0`,
    `addr add ${ipv6}/128 dev eth0`,
    'link set eth0 up',
    `route add default via ${gateway} dev eth0 onlink`,
    'route add default via fe80::1 dev eth0',
  ])
  return name
}
