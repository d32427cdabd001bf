/** What the review and a pull request say when an earlier decision or its rule changes. */
import { expect, test } from 'vitest'
import { type Call, deployment } from '../support/cluster-sketch'
import { statedCluster } from '../support/stated-cluster'

const workloads = ['shop/web', 'shop/api']
const inside: Call = ['shop/web', 'shop/api', 8080]
const payments: Call = ['shop/api', '21.1.1.1 pay.example.org', 443]
const all = ['--start', 'all']
const job = `---
apiVersion: batch/v1
kind: CronJob
metadata: {namespace: shop, name: month}
spec:
  schedule: 0 0 1 * *
  jobTemplate: {spec: {template: {metadata: {labels: {app: month}}, spec: {containers: [{name: c, image: x, env: [{name: BANK_URL, value: 'https://bank.example.org'}]}]}}}}
`
const cilium = deployment('kube-system/cilium')
  .replace('Deployment', 'DaemonSet')
  .replace('name: c, image: x', 'name: cilium-agent, image: "cilium/cilium:v1.18.3"')

const shopWith = (calls: Call[], objects = '') => statedCluster({ workloads, calls: [inside, ...calls], objects })
const itemAbout = async (shop, text: string) =>
  (await shop.review(...all)).items.find(({ title }) => title.includes(text))
const pullRequestOf = async (shop) => (await shop.print('--base', './base')).out.replaceAll(/\s+/g, ' ')

test.each([
  ['range of ports', '', 'networkpolicy', 'port: 443,', 'port: 443, endPort: 999,'],
  ['wildcard', cilium, 'ciliumnetworkpolicy', 'matchName: pay.example.org', "matchPattern: '*.example.org'"],
])('a rule that becomes a %s is not verified', async (_, objects, kind, narrow, wide) => {
  const shop = shopWith([payments], objects)
  await shop.close('--allow', 'all')
  shop.copyPolicies('base')
  const file = `policies/shop/shop.api-deployment.${kind}.yaml`
  shop.write(file, shop.read(file).replace(narrow, wide))
  const text = await pullRequestOf(shop)
  expect(text).toMatch(/Read before you approve.*only a part of it was recorded/)
  expect(text).not.toContain('Verified')
})

test.each([
  ['--allow', 'allowed'],
  ['--deny', 'blocked'],
])('a pull request shows that %s ends a wait', async (verb, answer) => {
  const shop = shopWith([['shop/api', '99.1.1.1 stats.example.net', 443, [8]]])
  const { waiting } = await shop.close('--ask', (await itemAbout(shop, 'stats')).id)
  shop.copyPolicies('base')
  await shop.review(verb, waiting[0].id)
  const text = await pullRequestOf(shop)
  expect(text).toContain(`Answered shop/api → stats.example.net:443 is ${answer}`)
  expect(text).not.toContain('Lifted')
})

test('the denial of a workload that still has rules is not said to work', async () => {
  const shop = shopWith([], job.replace('bank.example.org', 'bank.corp.example.org'))
  const { id } = await itemAbout(shop, 'CronJob shop/month')
  await shop.close()
  const file = 'policies/shop/portolan-decisions.txt'
  shop.write(file, shop.read(file).replace(new RegExp(`accept ${id}.*\\n`), ''))
  expect((await shop.review('--deny', id)).summary.denials).toMatchObject([{ id, result: 'passes' }])
})

test.each([
  ['the internet', 0],
  ['every address', 1],
])('the denial of a declared name removes its rule for %s in both IP families', async (_, at) => {
  const shop = shopWith([], job)
  const { connections, choices } = await itemAbout(shop, 'bank.example.org')
  expect((await shop.close(...choices[at].args)).status).toBe('ready')
  expect(await shop.review('--deny', connections[0].id)).toMatchObject({ err: '', status: 'ready' })
  expect(await shop.evaluate('shop/cronjob/month', '21.1.1.1:443')).toBe(1)
})

test('the denial of a name removes the rule for the internet that only it used', async () => {
  const shop = shopWith([payments])
  const { choices, connections } = await itemAbout(shop, 'pay.example.org')
  await shop.close(...choices.find(({ effect }) => effect.kind === 'allow-internet').args)
  expect(await shop.review('--deny', connections[0].id)).toMatchObject({ status: 'ready' })
  expect(await shop.evaluate('shop/deploy/api', '21.1.1.1:443')).toBe(1)
})

test('--remove takes the rules that violate a guarantee, and leaves the guarantee', async () => {
  const shop = shopWith([])
  await shop.close()
  const pattern = 'shop/web -> shop/api:8080'
  shop.write('policies/portolan-decisions.txt', `deny ${pattern}\n`)
  expect((await shop.review('--remove', pattern)).summary.patterns.guarantees).toMatchObject([{ status: 'holds' }])
  expect((await shop.review('--remove', pattern)).err).toContain('no decision accepts or lifts a guarantee')
})

test('the choice for a workload names the server that gets a rule for every address', async () => {
  expect((await shopWith([], job).print(...all)).out).toMatch(/No address of bank\.example\.org:443 is known/)
})
