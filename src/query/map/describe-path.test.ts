import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { messageWithoutFlags } from '#diagnosis/context/query-error'
import { parseInputs } from '#query/analyze'
import { describePath, type PathRequest } from './describe-path'

const shop = { name: 'cluster.yaml', text: readFileSync('samples/review/cluster.yaml', 'utf8') }
const cilium = {
  name: 'cilium.yaml',
  text: `apiVersion: v1
kind: ConfigMap
metadata: { namespace: kube-system, name: cilium-config }
data: { namespace: kube-system, name: cilium-config }
data: { kube-proxy-replacement: 'false' }
---
apiVersion: v1
kind: Service
metadata: { namespace: shop, name: exposed }
spec: { type: NodePort, clusterIP: 10.96.9.9, selector: { app: db }, ports: [{ port: 5432, nodePort: 30432 }] }
---
apiVersion: v1
kind: Node
metadata: { name: node-a }
spec: { podCIDR: 10.244.1.0/24 }
status: { addresses: [{ type: InternalIP, address: 192.0.2.1 }] }`,
}

function pathOf(request: PathRequest) {
  return describePath(parseInputs({ manifests: [shop, cilium] }), [], request)
}

function refusalOf(request: PathRequest): string {
  try {
    pathOf(request)
  } catch (error) {
    return messageWithoutFlags(error)
  }
  return ''
}

test('a Service that kube-proxy translates leads to the field Datapath, and names no flag', () => {
  const path = pathOf({ source: '198.51.100.7', to: 'node/node-a:30432', datapath: 'cilium' })
  expect(path.causes[0]?.text).toContain('under Datapath')
  expect(JSON.stringify(path)).not.toContain('--datapath')
})

test.each([
  [{ source: 'shop/missing', to: 'shop/db:5432' }, /^Source shop\/missing: no pod or workload/],
  [{ source: '10.0.0.1:80', to: 'shop/db:5432' }, /^Source 10.0.0.1:80 has a port; remove it$/],
  [{ source: 'shop/api', to: 'shop/svc/missing:80' }, /^Target: no Service is named/],
  [{ source: 'shop/api', to: 'shop/db:5432', port: '80' }, /^Target has port 5432, and Port is 80/],
  [{ source: 'shop/api', to: '192.0.2.1' }, /^a port is required; enter one under Port$/],
])('the refusal of %j names the fields of the form', (request, message) => {
  expect(refusalOf(request)).toMatch(message)
})
