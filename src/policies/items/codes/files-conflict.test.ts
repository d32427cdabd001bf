import { rmSync } from 'node:fs'
import { expect, test } from 'vitest'
import { closedSource, ofShop } from '../../../../test/support/closed-source'

test('a typed line without its rules fails the review, until it is compiled', async () => {
  const shop = await closedSource()
  shop.type(
    ofShop,
    'deny shop/web -> shop/mail',
    'workload shop/job CronJob app=job',
    'allow shop/job -> shop/api:8080',
  )
  shop.deleteLine(ofShop, 'allow shop/mail -> shop/api')
  expect(await shop.review()).toMatchObject({ code: 1, codes: expect.arrayContaining(['files-conflict']) })
  expect((await shop.print()).out).toMatch(/No line allows shop\/mail → shop\/api:8080 any more.*policy compile/s)
  await shop.compile()
  expect((await shop.review()).codes).not.toContain('files-conflict')
})

test('a deleted policy is one item, which also fails the namespace of its client', async () => {
  const shop = await closedSource()
  rmSync(shop.path('policies/pay/pay.gateway-deployment.networkpolicy.yaml'))
  const { code, items, namespaces } = await shop.review()
  expect([code, items.map((item) => item.code)]).toEqual([1, ['files-conflict']])
  expect(namespaces.map(({ status }) => status)).toEqual(['not-ready', 'not-ready'])
  await shop.compile()
  expect(await shop.review()).toMatchObject({ code: 0, items: [] })
})

test('a line of an absent workload that its other end denies fails the review, until it is removed', async () => {
  const shop = await closedSource()
  shop.type(ofShop, 'workload shop/job CronJob app=job', 'allow shop/job -> pay/gateway:8443')
  expect((await shop.compile()).code).toBe(1)
  const { code, items } = await shop.review()
  expect(code).toBe(1)
  for (const name of ['shop', 'pay'])
    expect((await shop.review('-n', name)).code).toBe(
      Math.sign((await shop.run('policy', 'print', './policies', '-n', name)).code),
    )
  const { id } = items.find((item) => item.code === 'pattern-unmatched')
  expect((await shop.review('--remove', id)).code).toBe(0)
})

test('such a line for every namespace has the commands that allow and block it where it is denied', async () => {
  const shop = await closedSource()
  shop.type(ofShop, 'workload shop/job CronJob app=job', 'allow shop/job -> */app=gateway:8443')
  await shop.compile()
  const { code, out } = await shop.print()
  expect([code, out]).toEqual([1, expect.stringContaining('portolan policy allow shop/job pay/gateway:8443')])
  expect(out).toContain('portolan policy block shop/job pay/gateway:8443')
  await shop.allow('shop/job', 'pay/gateway:8443')
  expect((await shop.review()).code).toBe(0)
})
