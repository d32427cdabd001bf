/** Creates seeded random Services and pods through the API. The pods have a status but no sandbox. */
import type { Random } from '../random/random'
import type { Lab } from './lab'

/** `count` is at most 50. */
export async function createRandomServices(lab: Lab, namespace: string, random: Random, count: number): Promise<void> {
  const path = `/api/v1/namespaces/${namespace}`
  for (let index = 1; index <= count; index++) {
    const app = `app${index}`
    for (let replica = random.below(5); replica > 0; replica--)
      await createPod(lab, path, random, app, index * 5 + replica - 5)
    const spec = serviceSpec(random, index)
    await lab.api('POST', `${path}/services`, { metadata: { name: app }, spec: { ...spec, selector: { app } } })
    if (spec.type !== 'LoadBalancer') continue
    const ingress = [`203.0.113.${index}`, `2001:db8:1::${index}`].map((ip) => ({
      ip,
      ipMode: random.pick(['VIP', 'VIP', 'Proxy']),
    }))
    await lab.api('PATCH', `${path}/services/${app}/status`, { status: { loadBalancer: { ingress } } })
  }
}

async function createPod({ api, nodes }: Lab, path: string, random: Random, app: string, host: number): Promise<void> {
  const node = random.pickFrom(nodes)
  const name = `${app}-${host}`
  const ports = random.chance(0.85) ? [{ name: 'web', containerPort: random.pick([8080, 8081]) }] : []
  await api('POST', `${path}/pods`, {
    metadata: { name, labels: { app } },
    spec: { nodeName: node?.name, containers: [{ name: 'main', image: 'none', ports }] },
  })
  const podIPs = [{ ip: `10.244.${node?.number}.${host}` }, { ip: `fd00:244:0:${node?.number}::${host}` }]
  const conditions = [{ type: 'Ready', status: random.chance(0.8) ? 'True' : 'False' }]
  const phase = random.chance(0.9) ? 'Running' : 'Succeeded'
  await api('PATCH', `${path}/pods/${name}/status`, { status: { phase, podIP: podIPs[0]?.ip, podIPs, conditions } })
  // Without a kubelet, a deleted pod stays terminating.
  if (random.chance(0.2)) await api('DELETE', `${path}/pods/${name}`)
}

function serviceSpec(random: Random, index: number) {
  const type = random.pick(['ClusterIP', 'NodePort', 'LoadBalancer'])
  const ipFamilies = random.pick([['IPv4'], ['IPv6'], ['IPv4', 'IPv6'], ['IPv6', 'IPv4']])
  const externalIPs = random.chance(0.3)
    ? [`198.${random.pick(['51', '051'])}.100.${index}`, `2001:db8:2::${index}`]
    : []
  const extraPorts = [
    { name: 'dns', port: 53, protocol: 'UDP' },
    { name: 'signal', port: 3868, protocol: 'SCTP' },
  ]
  const cidrs = ['192.0.2.0/24', '192.168.77.0/24', '0.0.0.0/0', '2001:db8:3::/48', '::/0']
  return {
    type,
    ipFamilies,
    ipFamilyPolicy: ipFamilies.length === 2 ? 'RequireDualStack' : 'SingleStack',
    ports: [
      { name: 'http', port: 80, targetPort: random.pick<string | number>(['web', 8080]) },
      ...random.some(extraPorts, 2),
    ],
    externalIPs,
    internalTrafficPolicy: random.pick(['Cluster', 'Cluster', 'Local']),
    sessionAffinity: random.pick(['None', 'None', 'ClientIP']),
    publishNotReadyAddresses: random.chance(0.15),
    ...(random.chance(0.3) && { trafficDistribution: 'PreferClose' }),
    ...((type !== 'ClusterIP' || externalIPs.length > 0) && {
      externalTrafficPolicy: random.pick(['Cluster', 'Local']),
    }),
    ...(type === 'LoadBalancer' && { loadBalancerSourceRanges: random.some(cidrs, 3) }),
  }
}
