import { expect, test } from 'vitest'
import { deployment } from '../../../../test/support/cluster-sketch'
import { statedCluster } from '../../../../test/support/stated-cluster'

const service = `---
{apiVersion: v1, kind: Service, metadata: {namespace: shop, name: db}, spec: {selector: {app: db}, ports: [{port: 8080}]}}
`
const workloads = (env: string): string =>
  deployment('shop/web').replace('image: x', `image: x, env: [${env}]`) + deployment('shop/db') + service
const [silent, calling] = [workloads(''), workloads('{name: DB_URL, value: "http://db:8080"}')]
const denial = 'deny shop/web -> shop/db\n'

test.each([
  ['a new call that the base denies is an item', [silent, denial], ['call-blocked']],
  ['a call that the base declares too is none', [`${calling}${deployment('shop/old')}`, denial], []],
  ['a call that the same change denies is none', [silent, ''], []],
])('%s', async (_, base, codes) => {
  const { write, run } = statedCluster({ workloads: [], calls: [] })
  for (const [side, [manifests, lines]] of Object.entries({ base, head: [calling, denial] })) {
    write(`${side}/.git/HEAD`, '')
    write(`${side}/apps.yaml`, manifests)
    write(`${side}/policies/portolan-access.txt`, `namespace shop\n${lines}`)
    await run('policy', 'compile', `./${side}/policies`)
  }
  const { out } = await run('policy', 'review', './head/policies', '-A', '--base', './base/policies', '-o', 'json')
  expect(JSON.parse(out).items.map(({ code }) => code)).toEqual(codes)
})
