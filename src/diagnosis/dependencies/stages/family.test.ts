import { expect, test } from 'vitest'
import { daemonSet } from '../../../../test/support/entrance-cluster'
import { contextOf } from '../../../../test/support/shop-objects'
import { podSetsOf } from '../pod-sets'
import { resolveFamily } from './family'

const podAt = (...ips: string[]) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'web', namespace: 'shop', uid: 'web', labels: { app: 'web' } },
  spec: { nodeName: 'node-a', containers: [{ name: 'main', image: 'web' }] },
  status: { phase: 'Running', podIP: ips[0], podIPs: ips.map((ip) => ({ ip })) },
})

const awsNode = (variables: Record<string, string>) =>
  daemonSet('aws-node', [
    {
      name: 'aws-node',
      image: 'amazon-k8s-cni:v1.19.2',
      env: Object.entries({ ENABLE_IPv6: 'true', ...variables }).map(([name, value]) => ({ name, value })),
    },
  ])

const [ipv6, dualStack] = [podAt('2001:db8::9'), podAt('10.42.1.9', '2001:db8::9')]
const withoutInterface = awsNode({ ENABLE_V4_EGRESS: 'false' })

test.each([
  ['a pod with both families', [dualStack, withoutInterface], '198.51.100.20', 'continues'],
  ['an IPv6 pod with the interface of EKS', [ipv6, awsNode({})], '198.51.100.20', 'continues'],
  ['an IPv6 pod without that interface', [ipv6, withoutInterface], '198.51.100.20', 'no-family'],
  ['an IPv6 pod on another platform', [ipv6], '198.51.100.20', 'unknown'],
  ['an IPv6 target', [ipv6, withoutInterface], '2001:db8:5::1', 'continues'],
  ['loopback', [ipv6, withoutInterface], '127.0.0.1', 'continues'],
])('%s', (_title, objects, target, expected) => {
  const context = contextOf(objects)
  const web = podSetsOf(context.cluster).get('Pod shop/web')
  const client = { kind: 'workload', workload: web }
  const dependency = { client, from: web.meta, path: '', target, port: 443, direct: [{ kind: 'address' }] }
  const { outcome, policyDoubt } = resolveFamily(context, { dependency })
  expect(outcome?.kind ?? (policyDoubt === undefined ? 'continues' : 'unknown')).toBe(expected)
})
