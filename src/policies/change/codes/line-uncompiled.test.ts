import { expect, test } from 'vitest'
import { closedSource, ofShop } from '../../../../test/support/closed-source'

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
  await shop.allow('shop/mail', 'shop/db:5432')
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

test('a rule at one end is not called allowed, and the command for the other end is offered', async () => {
  const shop = await closedSource()
  const rule = '    - to: [{podSelector: {matchLabels: {app: mail}}}]\n      ports: [{port: 25, protocol: TCP}]\n'
  shop.edit('policies/shop/shop.web-deployment.networkpolicy.yaml', (text) => text + rule)
  const { out } = await shop.print(...base)
  expect(out).not.toContain('is allowed')
  expect(out).toMatch(/policy allow shop\/web \S+:25/)
})
