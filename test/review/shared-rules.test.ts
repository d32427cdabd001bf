/** Decisions about a connection whose rule also admits others. */

import { expect, test } from 'vitest'
import { call, choiceOf, db, reviewed, web } from '../simulation/small-shop'
import { expandLines } from '../support/stored-lines'

const fromDb = 'shop/db → shop/web:8080'

/** Returns a shop whose load balancer is open to every client, and the id of that decision. */
async function withEntrance(platform, flag) {
  const shop = await reviewed({
    platform,
    workloads: [{ ...web, entrance: 'load-balancer' }, db],
    calls: [{ ...call('shop/db', 'shop/web', 8080), days: [8] }],
  })
  const [, id] = choiceOf(shop, 'any client → shop/web:8080', 'allow').args
  expect(await shop.decide(flag, id)).toBeUndefined()
  return { shop, id }
}

test.each([
  ['calico', '--allow', '--allow', []],
  ['calico', '--ask', '--allow', []],
  ['calico', '--ask', '--ask', [fromDb]],
  ['cilium', '--ask', '--allow', []],
])(
  'on %s, blocking an entrance after %s keeps a client that was decided with %s',
  async (platform, first, flag, waiting) => {
    const { shop, id } = await withEntrance(platform, first)
    expect(await shop.decide(flag, choiceOf(shop, fromDb, 'allow').args[1])).toBeUndefined()
    expect(await shop.decide('--deny', id)).toBeUndefined()

    const admitted = shop.probes.filter(({ server }) => server.id === 'shop/web').filter(shop.access())
    expect(new Set(admitted.map(({ client }) => client.id))).toEqual(new Set(['shop/db']))
    expect(shop.review.waiting.map(({ title }) => title)).toEqual(waiting)
    for (const { id: next } of shop.review.waiting) expect(await shop.decide('--deny', next)).toBeUndefined()
    expect(shop.attempts.some(shop.access())).toBe(waiting.length === 0)
  },
)

test.each(['--allow', '--ask'])(
  'blocking an entrance after %s leaves an undecided client as a question',
  async (flag) => {
    const { shop, id } = await withEntrance('calico', flag)
    expect(await shop.decide('--deny', id)).toBeUndefined()
    expect(shop.review.status).toBe('not-ready')
    expect(choiceOf(shop, fromDb, 'allow')).toBeDefined()
  },
)

test.each(['calico', 'cilium'])(
  'on %s, blocking an allowed entrance also stops the clients that a node forwards',
  async (platform) => {
    const shop = await reviewed({
      platform,
      workloads: [{ ...web, entrance: 'load-balancer' }, db],
      calls: [call('shop/web', 'shop/db', 5432)],
    })
    const [, id] = choiceOf(shop, 'any client → shop/web:8080', 'allow').args
    const admittedClients = () =>
      shop.probes
        .filter(({ server }) => server.id === 'shop/web')
        .filter(shop.access())
        .map(({ client }) => client.id)
    await shop.decide('--allow', id)
    expect(admittedClients()).toContain('nodes')
    expect(await shop.decide('--deny', id)).toBeUndefined()
    expect(admittedClients()).toEqual([])
  },
)

test.each([
  ['nodes', 'unknown'],
  ['office', 'unknown'],
  ['shop/db', 'fails'],
])('while a rule admits %s, the result of denying any client is %s', async (client, result) => {
  const shop = await reviewed({
    workloads: [{ ...web, entrance: 'load-balancer' }, db],
    calls: [call(client, 'shop/web', 8080)],
  })
  await shop.decide('--allow', 'usual')
  expect(await shop.decide(...choiceOf(shop, 'any client → shop/web:8080', 'deny').args)).toBeUndefined()
  expect(shop.attempts.every(shop.access())).toBe(true)
  expect(shop.review.summary.denials).toMatchObject([{ result }])
})

test('blocking an entrance leaves its allowed outside client, which its own id then blocks', async () => {
  const shop = await reviewed({
    workloads: [{ ...web, entrance: 'load-balancer' }, db],
    calls: [call('office', 'shop/web', 8080)],
  })
  const { id } = shop.review.items.flatMap((item) => item.connections).find(({ source }) => source === 'any client')
  await shop.decide(...choiceOf(shop, 'any client → shop/web:8080', 'allow').args)
  expect(await shop.decide('--deny', id)).toBeUndefined()
  expect(shop.attempts.every(shop.access())).toBe(true)
  const [, other] = /^allow (\w+) \d/m.exec(expandLines(shop.read('policies/shop/portolan-access.txt')))
  expect(await shop.decide('--deny', other)).toBeUndefined()
  expect(shop.attempts.filter(shop.access())).toEqual([])
})

test('blocking the wait of a group gives no rule to a member that has only passed through it', async () => {
  const clients = ['a', 'b', 'c'].map((name, at) => ({
    ...web,
    name,
    subnet: 3 + at,
    selector: { app: 'pool', pool: name },
  }))
  const calls = [
    ...clients.map(({ name }) => call(`shop/${name}`, 'kube-system/kube-dns', 53)),
    { ...call('shop/a', 'shop/db', 5432), days: [8] },
    { ...call('shop/b', 'shop/db', 5432), days: [8] },
    { ...call('shop/c', 'shop/db', 5432), days: [11] },
  ]
  const shop = await reviewed({ workloads: [db, ...clients], calls })
  expect(await shop.decide('--group', 'shop/app=pool')).toBeUndefined()
  const { choices } = shop.review.items.find(({ connections }) => connections.some(({ port }) => port === 5432))
  await shop.decide(...choices.find(({ verb }) => verb === 'ask').args)
  shop.pass(3)
  expect(shop.attempts.every(shop.access())).toBe(true)

  expect(await shop.decide('--deny', shop.review.waiting[0].id)).toBeUndefined()
  expect(shop.attempts.filter(({ port }) => port === 5432).filter(shop.access())).toEqual([])
})
