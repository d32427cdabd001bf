import { expect, test } from 'vitest'
import { policy } from '../../../../test/support/review'
import { closedReviewer } from '../../../../test/support/routine-review'
import { statedCluster } from '../../../../test/support/stated-cluster'

const openTo = (peers: string) =>
  policy('open', `podSelector: {matchLabels: {app: db}}\ningress: [{from: ${peers}, ports: [{port: 5432}]}]`)

test.each([
  ['[{namespaceSelector: {}}]', 'any pod'],
  ['[{ipBlock: {cidr: 0.0.0.0/0, except: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16]}}]', 'the internet'],
  ['[]', 'everyone'],
])('a rule for %s blocks READY until it is accepted', (peers, name) => {
  const review = closedReviewer()
  review.files.set('open.yaml', openTo(peers))
  const result = review.run()
  expect(result).toMatchObject({ status: 'not-ready', items: [{ code: 'rule-open', facts: [{ peers: name }] }] })
  expect(review.run({ allow: [result.items[0].id] })).toMatchObject({
    status: 'ready',
    summary: { wide: [{ subject: 'pay/db', peer: name, ports: '5432' }] },
  })
})

test('removing the open rules of two policies that each close the namespace keeps one of them', async () => {
  const shop = statedCluster({ workloads: ['shop/web', 'shop/api'], calls: [['shop/web', 'shop/api', 8080]] })
  for (const port of [5432, 8082]) {
    const spec = { podSelector: {}, policyTypes: ['Egress'], egress: [{ ports: [{ port }] }] }
    const metadata = { name: `open-${port}`, namespace: 'shop' }
    shop.write(
      `policies/open-${port}.yaml`,
      JSON.stringify({ apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata, spec }),
    )
  }
  const open = (await shop.review()).items.filter(({ code }) => code === 'rule-open')
  expect(open).toHaveLength(2)
  expect((await shop.review(...open.flatMap(({ id }) => ['--remove', id]), '--allow', 'usual')).code).not.toBe(2)
  expect(await shop.evaluate('shop/deploy/api', '1.1.1.1:5432')).toBe(1)
})
