import { expect, test } from 'vitest'
import { deployment } from '../../../../test/support/cluster-sketch'
import { closed, decisions, shop } from '../../../../test/support/stated-cases'

function egress(labels: string, peer: string, port: number): string {
  return `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: added, namespace: shop}
spec: {podSelector: {matchLabels: {${labels}}}, policyTypes: [Egress], egress: [{to: [${peer}], ports: [{port: ${port}}]}]}
`
}

const database = '{ipBlock: {cidr: 10.20.0.5/32}}'
const podsOfLab = (labels: string) =>
  `{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: lab}}, podSelector: {matchLabels: {${labels}}}}`

/** Reviews a change that adds the policy, without flows. The namespace `lab` is open. */
async function changeBeside(denial: string, policy: string) {
  const { write, read, record, copyPolicies, run } = await closed()
  record({ ...shop, workloads: [...shop.workloads, 'lab/db'] })
  write(decisions, `${read(decisions)}deny 0000aaaa ${denial}\n`)
  copyPolicies('base')
  write('policies/shop/added.yaml', policy)
  return (...words: string[]) =>
    run('policy', 'review', './policies', '--base', './base', '--from', './cluster.yaml', ...words)
}

test.each([
  ['shop/build → 10.20.0.5:5432', egress('stage: build', database, 5432)],
  ['shop/build → 10.20.0.5:5432', egress('', database, 5432)],
  ['shop/build → db.example.org:5432 (at 10.20.0.5)', egress('stage: build', database, 5432)],
  ['shop/build → lab/db:5432', egress('stage: build', podsOfLab('app: db'), 5432)],
  ['shop/web → lab/notebook:8888', egress('app: web', podsOfLab('role: kernel'), 8888)],
  ['shop/web → the nodes:10250', egress('app: web', '{ipBlock: {cidr: 192.168.7.1/32}}', 10250)],
])('a rule that may admit the denied %s is unknown until it is accepted', async (denial, policy) => {
  const review = await changeBeside(denial, policy)
  const { status, items } = JSON.parse((await review('-o', 'json')).out)
  expect({ status, items }).toMatchObject({ status: 'unknown', items: [{ code: 'denial-untested' }] })
  expect((await review()).out).toContain('the denial was not checked')
  expect((await review('--allow', items[0].id)).code).toBe(0)
})

test.each([
  ['another port', 'shop/build → 10.20.0.5:5433'],
  ['another server', 'shop/build → 10.20.0.6:5432'],
  ['another namespace', 'payments/build → 10.20.0.5:5432'],
  ['a workload of the input', 'shop/web → 10.20.0.5:5432'],
  ['a server that other pods could reach before', 'shop/build → shop/api:8080'],
])('a new rule says nothing about a denial of %s', async (_, denial) => {
  const review = await changeBeside(denial, egress('stage: build', database, 5432))
  expect(await review()).toMatchObject({ code: 0, out: expect.not.stringContaining('denial') })
})

test('the same access for a workload of the input passes with a warning', async () => {
  const review = await changeBeside('shop/build → 10.20.0.5:5432', egress('app: web', database, 5432))
  expect(await review()).toMatchObject({ code: 0, out: expect.stringMatching(/were not checked[^:]*:\s+shop\/build/) })
})

test('a denial whose namespace is not in the input is named as not checked', async () => {
  const peer = '{namespaceSelector: {matchLabels: {team: data}}, podSelector: {matchLabels: {app: dump}}}'
  const review = await changeBeside('shop/web → etl/dump:5432', egress('app: web', peer, 5432))
  expect((await review()).out).toMatch(/were not checked[^:]*:\s+shop\/web → etl\/dump/)
})

test.each([
  ['is replaced by another', deployment('shop/storefront'), true],
  ['is only removed', '', false],
])('if the workload of a denial %s, the warning names only a possible successor', async (_, manifest, isWarned) => {
  const { write, read, copyPolicies, print } = await closed()
  write(decisions, `${read(decisions)}deny 0000aaaa shop/web → 10.20.0.5:5432\n`)
  write('policies/shop/workloads.yaml', deployment('shop/api') + deployment('shop/web'))
  copyPolicies('base')
  write('policies/shop/workloads.yaml', deployment('shop/api') + manifest)
  const { out } = await print('--base', './base')
  expect(/do not apply to shop\/storefront[^:]*: shop\/web → 10.20.0.5/.test(out.replace(/\s+/g, ' '))).toBe(isWarned)
})

test('a review without --base names only the denials that it cannot test', async () => {
  const { write, read, print } = await closed()
  write(decisions, `${read(decisions)}deny 0000aaaa shop/web → 10.20.0.5:5432\n`)
  expect((await print()).out).not.toContain('not checked')
  write(decisions, `${read(decisions)}deny 0000bbbb shop/build → 10.20.0.5:5432\n`)
  expect(await print()).toMatchObject({ code: 0, out: expect.stringMatching(/not checked[^:]*:\s+shop\/build → /) })
})
