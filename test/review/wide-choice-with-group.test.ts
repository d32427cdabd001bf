/** A group or a pattern is written before the ids of the same command, and its rule can admit their recorded addresses. */
import { describe, expect, test } from 'vitest'
import { call, hosts, reviewed, web } from '../simulation/small-shop'

const member = (name, subnet) => ({ ...web, name, subnet, selector: { app: 'pool', pool: name } })
const isWide = ({ effect }) => ['allow-internet', 'allow-range'].includes(effect.kind)

/** The first member has a rule for the server's address. `wideChoice` has the flags of the wider rule for the second. */
async function poolWithNewMember(address) {
  const shop = await reviewed({
    hosts: [...hosts, { id: 'mail', kind: 'outside', name: 'mail.example.org', addresses: [address] }],
    workloads: [member('first', 1), { ...member('second', 2), firstDay: 10 }],
    calls: [call('shop/first', 'mail', 443), { ...call('shop/second', 'mail', 443), days: [10] }],
  })
  const choicesOf = (client) =>
    shop.review.items
      .filter(({ title }) => title.startsWith(`${client} → mail`))
      .flatMap(({ choices }) => choices)
      .filter(({ verb }) => verb === 'allow')
  expect(await shop.decide(...choicesOf('shop/first').find((choice) => !isWide(choice)).args)).toBeUndefined()
  shop.pass(1)
  await shop.refresh()
  return { shop, wideChoice: choicesOf('shop/second').find(isWide).args }
}

describe.each([
  ['internet', '34.1.2.3', '45.33.32.156'],
  ['10.20.0.0/16', '10.20.1.15', '10.20.7.7'],
])('the choice of %s', (range, address, nextAddress) => {
  test.each([
    ['--group', 'shop/app=pool'],
    ['--allow', `shop/app=pool -> ${address}:443`],
  ])('admits the next address of the server beside %s %s', async (...flags) => {
    const { shop, wideChoice } = await poolWithNewMember(address)
    expect(await shop.decide(...flags, ...wideChoice)).toBeUndefined()
    const recorded = shop.attempts.find(({ client }) => client.id === 'shop/second')
    const moved = { ...recorded, server: { ...recorded.server, address: nextAddress } }
    expect([recorded, moved].map(shop.access())).toEqual([true, true])
  })

  test('writes no rule beside a pattern that is as wide', async () => {
    const { shop, wideChoice } = await poolWithNewMember(address)
    expect(await shop.decide('--allow', `shop/app=pool -> ${range}:443`, ...wideChoice)).toBeUndefined()
    expect(shop.policies().filter(({ spec }) => spec.podSelector.matchLabels?.pool === 'second')).toEqual([])
  })
})
