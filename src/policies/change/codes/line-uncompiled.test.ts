import { rmSync } from 'node:fs'
import { expect, test } from 'vitest'
import { closedSource, ofPay, ofShop } from '../../../../test/support/closed-source'

const base = ['--base', './base']

test.each([
  ['deleted', (shop) => shop.deleteLine(ofShop, 'allow shop/api -> shop/db'), 'shop/api → shop/db:5432'],
  ['typed', (shop) => shop.type(ofShop, 'allow shop/api -> internet:443 | by=id for=db.example.net'), ':443'],
])('a line that is %s without its rules fails the change, and the command is printed', async (_, edit, connection) => {
  const shop = await closedSource()
  edit(shop)
  expect(await shop.review(...base)).toMatchObject({ code: 1, codes: ['line-uncompiled'] })
  const { out } = await shop.print(...base)
  expect([out.includes(connection), out.includes('portolan policy compile')]).toEqual([true, true])
  await shop.compile()
  expect((await shop.review(...base)).codes).not.toContain('line-uncompiled')
})

test('a directory that already disagrees keeps its status, with a warning', async () => {
  const shop = await closedSource()
  shop.deleteLine(ofShop, 'allow shop/api -> shop/db')
  shop.copyPolicies('base')
  shop.type(ofShop, '# A remark')
  const { code, findings } = await shop.review(...base)
  expect([code, findings.map((one) => one.code)]).toEqual([0, expect.arrayContaining(['review.lines-differ'])])
})

test('the first line names a lifted denial', async () => {
  const shop = await closedSource()
  await shop.block('shop/web', 'shop/db:5432')
  shop.copyPolicies('base')
  await shop.allow('shop/web', 'shop/db:5432')
  expect((await shop.print(...base)).out.split('\n\n')[0]).toMatch(/lifts.*shop\/web → shop\/db:5432/s)
})

test('a denial without a port is one line, in the words of a pattern', async () => {
  const shop = await closedSource()
  await shop.block('shop/web', 'shop/db')
  shop.copyPolicies('base')
  shop.deleteLine(ofShop, 'deny shop/web -> shop/db')
  const { out } = await shop.print(...base)
  expect(out.match(/\S+ is no longer blocked/g)).toEqual(['shop/db:* is no longer blocked'])
  expect(out).not.toMatch(/65535|SCTP/)
})

test('a rule at one end is not called allowed, and the command for the other end is offered', async () => {
  const shop = await closedSource()
  const rule = '    - to: [{podSelector: {matchLabels: {app: mail}}}]\n      ports: [{port: 25, protocol: TCP}]\n'
  shop.edit('policies/shop/shop.web-deployment.networkpolicy.yaml', (text) => text + rule)
  const { out } = await shop.print(...base)
  expect(out).not.toContain('is allowed')
  expect(out).toMatch(/policy allow shop\/web \S+:25/)
})

test('a new line for one end fails the change as it fails policy compile, until the other end is allowed', async () => {
  const shop = await closedSource()
  shop.type(ofShop, 'allow shop/db -> shop/api:8080 | by=bulk only=egress')
  expect((await shop.compile()).code).toBe(1)
  expect(await shop.review(...base)).toMatchObject({ code: 1, codes: ['line-uncompiled'] })
  const { out } = await shop.print(...base)
  expect(out).toContain('policy allow shop/db shop/api:8080')
  expect(out).not.toMatch(/Verified|policy compile/)
  await shop.allow('shop/db', 'shop/api:8080')
  expect([(await shop.compile('--check')).code, (await shop.review(...base)).code]).toEqual([0, 0])
})

test('a stated line for a whole namespace fails both commands if the other end has only one of its workloads', async () => {
  const shop = await closedSource()
  shop.type(ofPay, 'allow shop/* -> pay/gateway:8443')
  expect([(await shop.compile()).code, (await shop.review(...base)).code]).toEqual([1, 1])
})

test('a deleted line that a handwritten policy still admits is a warning', async () => {
  const shop = await closedSource()
  const spec = { podSelector: { matchLabels: { app: 'db' } }, policyTypes: ['Ingress'], ingress: [{}] }
  const metadata = { name: 'open-db', namespace: 'shop' }
  shop.write(
    'policies/shop/open-db.yaml',
    JSON.stringify({ apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata, spec }),
  )
  const { items } = await shop.review()
  await shop.review('--allow', items.find(({ code }) => code === 'rule-open').id)
  shop.copyPolicies('base')
  shop.edit(ofShop, (text) => text.replace(/^allow .*by=accepted.*\n/m, ''))
  expect((await shop.review(...base)).findings.map(({ code }) => code)).toContain('review.rule-stays')
})

test.each([
  ['its namespace line', (shop) => shop.deleteLine(ofShop, 'namespace shop')],
  ['its access file', (shop) => rmSync(shop.path(ofShop))],
])('a change in which a namespace loses %s and keeps its policies is refused', async (_loss, lose) => {
  const shop = await closedSource()
  lose(shop)
  const refusal = { code: 2, err: expect.stringContaining('restore it from version control') }
  expect(await shop.review(...base)).toMatchObject(refusal)
  expect(await shop.run('policy', 'print', './policies')).toMatchObject(refusal)
})
