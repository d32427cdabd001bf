import { expect, test } from 'vitest'
import { gitOpsChange } from '../../../../test/support/gitops-change'

async function codesAfterMove(policyFiles: string[]): Promise<string[]> {
  const { edit, reviewUnrecorded } = gitOpsChange('flux')
  // No setting declares a client of the database.
  const withoutClient = (text: string): string => text.replace('postgres://db:5432', 'none')
  edit('apps/shop/app.yaml', withoutClient, 'base')
  edit('apps/shop/app.yaml', (text) => withoutClient(text).replaceAll(/(container|target)Port: 5432/g, '$1Port: 6432'))
  for (const name of policyFiles)
    edit(`policies/shop/shop.${name}-deployment.networkpolicy.yaml`, (text) =>
      text.replace('{port: 5432, protocol: TCP}', '$&, {port: 6432, protocol: TCP}'),
    )
  return (await reviewUnrecorded()).items.map(({ code }) => code)
}

test.each([[[]], [['db']], [['api']]])(
  'a moved target port is an item while a rule stays behind: %j',
  async (edited) => {
    expect(await codesAfterMove(edited)).toEqual(['target-port-moved'])
  },
)

test('a target port that moves with the rules of both ends is no item', async () => {
  expect(await codesAfterMove(['db', 'api'])).toEqual([])
})

test('the egress rule of a CiliumNetworkPolicy must move too', async () => {
  const { edit, reviewUnrecorded } = gitOpsChange('flux')
  const client = `apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
metadata: {name: api-deployment, namespace: shop}
spec:
  endpointSelector: {matchLabels: {app: api}}
  egress: [{toEndpoints: [{matchLabels: {app: db}}], toPorts: [{ports: [{port: '5432', protocol: TCP}]}]}]
`
  for (const side of ['base', 'head']) {
    edit('policies/shop/shop.api-deployment.networkpolicy.yaml', () => client, side)
    edit('apps/shop/app.yaml', (text) => text.replace('postgres://db:5432', 'none'), side)
  }
  edit('apps/shop/app.yaml', (text) => text.replaceAll(/(container|target)Port: 5432/g, '$1Port: 6432'))
  const { items } = await reviewUnrecorded()
  expect(items[0].facts[0].policies).toContain('CiliumNetworkPolicy shop/api-deployment')
})
