import { expect, test } from 'vitest'
import { startReportVerifier } from './verify-report'

const objects = {
  '/api/v1/nodes/node-a': { spec: { podCIDRs: ['2600:1f14:0:1::/64'] }, status: { addresses: [] } },
  '/api/v1/namespaces/shop/pods/job': podOwnedBy('job', { kind: 'Job', name: 'backup-manual-1' }),
  '/api/v1/namespaces/shop/pods/proxy': podOwnedBy('proxy', { kind: 'ReplicaSet', name: 'db-proxy-5f7c' }),
}

function podOwnedBy(name, owner) {
  return { metadata: { namespace: 'shop', name, uid: name, ownerReferences: [owner] }, spec: { nodeName: 'node-a' } }
}

function verify(report) {
  const client = { get: async (path) => objects[path], signal: AbortSignal.abort() }
  return startReportVerifier(client).verify('node-a', { pods: [], ...report })
}

test.each([
  ['job', { kind: 'CronJob', name: 'backup' }, true],
  ['job', { kind: 'Deployment', name: 'backup' }, false],
  ['proxy', { kind: 'Deployment', name: 'db-proxy' }, true],
  ['proxy', { kind: 'Deployment', name: 'db' }, false],
])('pod %s can claim the workload %o: %s', async (name, workload, isKept) => {
  const { pods } = await verify({ pods: [{ namespace: 'shop', name, uid: name, addresses: [], workload }] })
  expect(pods.map((pod) => pod.workload)).toEqual([isKept ? workload : undefined])
})

test('a node keeps a global gateway address in its pod CIDR, but no other public address', async () => {
  const { node } = await verify({ node: { addresses: ['2600:1f14:0:1::1', '2600:1f14:0:2::1'], podCidrs: [] } })
  expect(node.addresses).toEqual(['2600:1f14:0:1::1'])
})
