/** `*` in a `deny` line is every pod of the cluster, whichever access file has the line. */
import { rmSync } from 'node:fs'
import { expect, test } from 'vitest'
import { closedSource, ofPay, sourceSketch } from '../support/closed-source'

test('the check and policy eval agree on a denial in the file of a third namespace', async () => {
  const shop = await closedSource()
  shop.type(ofPay, 'deny * -> shop/db:5432')
  const { code, out } = await shop.compile()
  expect([code, out.replaceAll(/\s+/g, ' ')]).toEqual([1, expect.stringContaining('admits * → shop/db:5432')])
  const words = ['shop/deploy/api', 'shop/deploy/db:5432', '--from', './cluster.yaml', '--from', './policies']
  expect((await shop.run('policy', 'eval', ...words)).out).toContain('should be blocked')

  expect(await shop.block('*', 'shop/db:5432')).toMatchObject({ code: 0 })
  expect(await shop.compile('--check')).toMatchObject({ code: 0 })
})

test('no line opens an address that is denied to every pod', async () => {
  const shop = await closedSource()
  shop.type(ofPay, 'deny * -> 203.0.113.7')
  expect(await shop.compile()).toMatchObject({ code: 0 })
  const { code, err } = await shop.allow('shop/web', 'internet:443')
  expect([code, err]).toEqual([2, expect.stringContaining('would admit * → 203.0.113.7')])

  expect(await shop.block('shop/*', '203.0.113.7')).toMatchObject({ code: 0 })
  expect(await shop.allow('shop/web', 'internet:443')).toMatchObject({ code: 0 })
})

test('the check finds the rule that admits an address which is denied to every pod', async () => {
  const shop = await closedSource()
  await shop.allow('shop/web', 'internet:443')
  shop.type(ofPay, 'deny * -> 203.0.113.7')
  expect((await shop.compile()).code).toBe(1)
})

test.each([
  ['allow', '*', 'shop/db:5432'],
  ['remove', '*', 'shop/db:5432'],
  ['allow', 'shop/web', '*:8080'],
  ['remove', '*', '203.0.113.7:443'],
  ['allow', '*', '203.0.113.7:443'],
])('policy %s %s %s lifts that denial in every file', async (verb, client, server) => {
  const shop = await closedSource()
  await shop.block(client, server)
  expect(shop.read(ofPay)).toContain('deny ')
  expect(await shop.run('policy', verb, client, server, './policies')).toMatchObject({ err: '' })
  expect(Object.values(shop.files()).join()).not.toMatch(/^deny /m)
})

/** It leaves its namespace without a default deny, so a denial with `*` is open there from the start. */
const openPolicy = `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: ours, namespace: tools}
spec: {podSelector: {matchLabels: {app: vault}}}
`

test.each([
  ['deny batch/* -> *', '*', 'shop/db:5432'],
  ['deny * -> legacy/*', 'shop/web', '*:8080'],
])('no line opens a further part of %s, whose named end is not closed', async (denial, client, server) => {
  const shop = await closedSource({
    ...sourceSketch,
    workloads: [...sourceSketch.workloads, 'batch/job', 'legacy/crm'],
  })
  for (const name of ['batch', 'legacy']) rmSync(shop.path(`policies/${name}`), { recursive: true, force: true })
  shop.write('policies/tools/ours.yaml', openPolicy)
  shop.type(ofPay, denial)
  const compiled = await shop.compile()
  expect([compiled.code, compiled.out]).toEqual([3, expect.stringContaining('No policy of this directory')])
  const before = shop.files()
  const { code, err } = await shop.allow(client, server)
  expect([code, shop.files(), err]).toEqual([2, before, expect.stringContaining('would admit')])
})

test('the address of a metadata server is not that of a pod or a Service', async () => {
  const shop = await closedSource()
  await shop.allow('shop/web', 'shop/db:5432')
  expect((await shop.block('shop/*', '169.254.169.254')).code).toBe(0)
  expect((await shop.block('shop/*', '10.1.2.3')).code).toBe(3)
})
