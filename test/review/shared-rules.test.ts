/** Decisions about a connection whose rule also admits others. */
import { expect, test } from 'vitest'
import { call, choiceOf, db, reviewed, web } from '../simulation/small-shop'

const fromDb = 'shop/db → shop/web:8080'

/** Returns a shop whose load balancer waits for its owner, and the id of that wait. */
async function withWaitingEntrance(platform) {
  const shop = await reviewed({
    platform,
    workloads: [{ ...web, entrance: 'load-balancer' }, db],
    calls: [{ ...call('shop/db', 'shop/web', 8080), days: [8] }],
  })
  const [, id] = choiceOf(shop, 'any client → shop/web:8080', 'allow').args
  expect(await shop.decide('--ask', id)).toBeUndefined()
  return { shop, id }
}

test.each([
  ['calico', '--allow', []],
  ['calico', '--ask', [fromDb]],
  ['cilium', '--allow', []],
])(
  'on %s, blocking the wait of an entrance keeps a client that was decided with %s',
  async (platform, flag, waiting) => {
    const { shop, id } = await withWaitingEntrance(platform)
    expect(await shop.decide(flag, choiceOf(shop, fromDb, 'allow').args[1])).toBeUndefined()
    expect(await shop.decide('--deny', id)).toBeUndefined()

    const admitted = shop.probes.filter(({ server }) => server.id === 'shop/web').filter(shop.access())
    expect(new Set(admitted.map(({ client }) => client.id))).toEqual(new Set(['shop/db']))
    expect(shop.review.waiting.map(({ title }) => title)).toEqual(waiting)
    for (const { id: next } of shop.review.waiting) expect(await shop.decide('--deny', next)).toBeUndefined()
    expect(shop.attempts.some(shop.access())).toBe(waiting.length === 0)
  },
)

test('blocking the wait of an entrance leaves an undecided client as a question', async () => {
  const { shop, id } = await withWaitingEntrance('calico')
  expect(await shop.decide('--deny', id)).toBeUndefined()
  expect(shop.review.status).toBe('not-ready')
  expect(choiceOf(shop, fromDb, 'allow')).toBeDefined()
})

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
