/** The review of files that a person has edited beside those of Portolan. */
import { expect, test } from 'vitest'
import { deployment, objectsOf } from '../support/cluster-sketch'
import { policy } from '../support/review'
import { statedCluster } from '../support/stated-cluster'

const shop = {
  workloads: ['shop/web', 'shop/db', 'shop/mail'],
  calls: [
    ['shop/web', 'shop/db', 8080],
    ['shop/mail', 'shop/db', 8080],
  ],
  objects:
    '---\n{apiVersion: v1, kind: Service, metadata: {name: mail, namespace: shop}, spec: {selector: {app: mail}, ports: [{port: 8080}]}}\n',
} as const

test('renaming a setting cuts nothing, while the cluster still has its old name', async () => {
  const { close, write, copyPolicies, review } = statedCluster(shop)
  await close()
  const withSettings = (text: string, ...names: string[]): string =>
    text.replace('image: x', `image: x, env: [${names.map((name) => `{name: ${name}, value: 'http://mail:8080'}`)}]`)
  write('cluster.yaml', withSettings(objectsOf(shop), 'MAIL_URL'))
  write('policies/shop/web.yaml', withSettings(deployment('shop/web'), 'MAIL_URL'))
  copyPolicies('base')
  write('policies/shop/web.yaml', withSettings(deployment('shop/web'), 'SMTP_URL'))
  expect((await review('--base', './base')).status).toBe('ready')
  write('policies/shop/web.yaml', withSettings(deployment('shop/web'), 'SMTP_URL', 'RELAY_URL'))
  expect((await review('--base', './base')).status).toBe('not-ready')
})

test('a rule with many address blocks counts as one', async () => {
  const { close, write, copyPolicies, print } = statedCluster(shop)
  await close()
  copyPolicies('base')
  const blocks = [1, 3, 5].map((third) => `{ipBlock: {cidr: 52.1.${third}.0/24}}`)
  const spec = `podSelector: {matchLabels: {app: web}}\npolicyTypes: [Egress]\negress: [{to: [${blocks}], ports: [{port: 443}]}]`
  write('policies/shop/vendor.yaml', policy('vendor', spec, 'shop'))
  expect((await print('--base', './base', '-o', 'md')).out).toContain('1 new rule is permissive')
})

test('the commands cover the whole directory despite a handwritten policy and a file of another kind', async () => {
  const teams = ['a', 'b', 'c']
  const { close, write, review, path } = statedCluster({
    workloads: teams.flatMap((team) => [`${team}/web`, `${team}/db`]),
    calls: teams.map((team) => [`${team}/web`, `${team}/db`, 8080]),
  })
  await close()
  write('policies/b/own.yaml', policy('own', 'podSelector: {matchLabels: {app: db}}', 'b'))
  write('policies/notes.json', '{"team": "b"}')
  const { apply } = await review()
  expect(apply.enforce).toEqual([`portolan policy apply ${path('policies')} --yes`])
  expect(apply.omittedNamespaces).toBeUndefined()
})
