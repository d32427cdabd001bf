/** No command writes a denial beside a line that defeats it. A merge or a typed line can, and the review then offers a way out. */
import { expect, test } from 'vitest'
import { defaultDenyOf } from '../simulation/session'
import { call, choiceOf, hosts, reviewed, web } from '../simulation/small-shop'

const access = 'policies/shop/portolan-access.txt'

test('no choice deletes the DNS rule that a name needs, and blocking the name ends that rule', async () => {
  const shop = await reviewed({
    platform: 'cilium',
    workloads: [web],
    hosts: [...hosts, { id: 'orders', kind: 'outside', name: 'orders.db.example.com', addresses: ['10.20.1.15'] }],
    calls: [call('shop/web', 'orders', 5432)],
    policies: [
      {
        ...defaultDenyOf('shop'),
        metadata: { namespace: 'shop', name: 'closed' },
        spec: { podSelector: {}, policyTypes: ['Egress'] },
      },
    ],
  })
  const admitted = () => shop.review.items.filter(({ code }) => code === 'connection-admitted')
  const [, name] = choiceOf(shop, 'shop/web → orders.db.example.com:5432', 'allow').args
  const ofDns = choiceOf(shop, 'shop/web → cluster DNS:53/UDP and TCP', 'deny')
  let denials = ''
  await shop.undoAfter(async () => {
    await shop.decide(...ofDns.args)
    expect(choiceOf(shop, 'shop/web → orders.db.example.com:5432', 'allow')).toBeUndefined()
    denials = shop
      .read(access)
      .match(/^(?:deny|workload kube-system).*\n/gm)
      .join('')
  })
  await shop.decide('--allow', name)
  shop.write(access, shop.read(access) + denials)
  await shop.refresh()
  expect(admitted()).toMatchObject([
    {
      facts: expect.arrayContaining([expect.objectContaining({ neededByNames: ['orders.db.example.com'] })]),
      choices: [{ verb: 'allow' }],
    },
  ])
  expect(await shop.decide('--deny', name)).toBeUndefined()
  expect(admitted()).toEqual([])
})

test('the rule of a load balancer that admits a denied client can be removed, which is not suggested', async () => {
  const shop = await reviewed({
    workloads: [{ ...web, entrance: 'load-balancer' }],
    calls: [{ ...call('office', 'shop/web', 8080), days: [8] }],
  })
  const [office, anyone] = ['10.30.0.5 → shop/web:8080', 'any client → shop/web:8080']
  await shop.decide(...choiceOf(shop, anyone, 'allow').args)
  shop.write(access, `${shop.read(access)}deny 10.30.0.5 -> shop/web:8080\n`)
  await shop.refresh()
  const removal = choiceOf(shop, office, 'remove')
  expect(removal).toMatchObject({ effect: { isUsed: true }, isSuggested: false })
  expect(await shop.decide(...removal.args)).toBeUndefined()
  expect(shop.attempts.filter(shop.access())).toEqual([])
  expect(choiceOf(shop, anyone, 'allow')).toBeUndefined()
})
