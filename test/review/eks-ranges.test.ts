/** On EKS, a rule reaches a ClusterIP only through a `port` that is a target port of the Service. */
import { expect, test } from 'vitest'
import { copyOfCase } from '../support/review-copy'

const egressTo = (port: string) => `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: range, namespace: shop}
spec:
  podSelector: {matchLabels: {app: api}}
  policyTypes: [Egress]
  egress: [{to: [{podSelector: {matchLabels: {app: cache}}}], ports: [${port}]}]
`

/** The exit status of `policy eval` for a call of `api` under the files in `policies`. */
async function evaluate(copy: ReturnType<typeof copyOfCase>, target: string): Promise<number> {
  return (await copy.run(`policy eval shop/deployment/api ${target} --from ./cluster.yaml --from ./policies`)).code
}

test.each([
  ['{port: 6300, endPort: 6400}', 1],
  ['{port: 1, endPort: 65535}', 1],
  ['{port: 6379, endPort: 6400}', 0],
  ['{port: 6379}', 0],
  ['{protocol: TCP}', 0],
])('%s gives status %i for the Service, and admits the pod', async (port, status) => {
  const copy = copyOfCase('eks')
  copy.write('policies/range.yaml', egressTo(port))
  expect(await evaluate(copy, 'shop/svc/cache:6379')).toBe(status)
  expect(await evaluate(copy, 'shop/deployment/cache:6379')).toBe(0)
})

test('a range that begins at one target port reaches the later ports of its Service', async () => {
  const copy = copyOfCase('eks')
  const port = '  - {name: tcp, port: 6379, targetPort: 6379, protocol: TCP}\n'
  const next = '  - {name: next, port: 6380, targetPort: 6380, protocol: TCP}\n'
  copy.write('cluster.yaml', copy.read('cluster.yaml').replace(port, port + next))
  copy.write('policies/range.yaml', egressTo('{port: 6379, endPort: 6400}'))
  expect(await evaluate(copy, 'shop/svc/cache:6380')).toBe(0)
})

test('a pattern with a range also gets the target port of the Service', async () => {
  const copy = copyOfCase('eks')
  const inputs = './policies -n shop --flows ./flows.jsonl --from ./cluster.yaml'
  await copy.review(`${inputs} --allow usual`)
  expect(await evaluate(copy, 'shop/svc/cache:6379')).toBe(1)
  expect(await copy.review(inputs, '--allow', 'shop/api -> shop/cache:6300-6400')).toMatchObject({ err: '' })
  expect(await evaluate(copy, 'shop/svc/cache:6379')).toBe(0)
})
