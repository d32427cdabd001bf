/** A group changes nothing about the visitors that a member admits by its own line. */
import { cpSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import type { Session } from '../simulation/session'
import { call, choiceOf, hosts, reviewed, web } from '../simulation/small-shop'
import type { Call, Host, Workload } from '../simulation/world'

const api = { ...web, name: 'api', subnet: 3, selector: { app: 'api' } }
const branch: Host = { id: 'branch', kind: 'outside', addresses: ['10.40.0.5'] }
const strangers: Host[] = Array.from({ length: 12 }, (_, at) => ({
  id: `stranger-${at}`,
  kind: 'outside',
  addresses: [`${23 + at}.1.0.7`],
}))

const lateCall = (client: string, server: string): Call => ({ ...call(client, server, 8080), days: [8] })
const open = (workloads: Workload[], calls: Call[]) =>
  reviewed({ workloads, hosts: [...hosts, branch, ...strangers], calls })

/** Returns the new traffic that the files of `shop` have after further calls. */
async function newTrafficAfter(shop: Session, workloads: Workload[], calls: Call[]): Promise<string[]> {
  const later = await open(workloads, calls)
  cpSync(shop.path('policies'), later.path('policies'), { recursive: true })
  await later.refresh()
  return later.review.items.filter(({ code }) => code === 'connection-undecided').map(({ title }) => title)
}

describe.each([
  ['without a group', []],
  ['in a group', ['--group', 'shop/*']],
])('a port that admits any client, %s', (_, grouping) => {
  test.each([
    ['a private address', ['office']],
    ['a public address', ['visitors']],
    ['many public addresses', strangers.map(({ id }) => id)],
  ])('has no new traffic after a rare call from %s', async (_, clients) => {
    const workloads: Workload[] = [{ ...web, entrance: 'load-balancer' }, api]
    const calls = [call('shop/web', 'shop/api', 8080)]
    const shop = await open(workloads, calls)
    expect(await shop.decide(...grouping)).toBeUndefined()
    const entrance = shop.review.items.find(({ title }) => title.startsWith('any client'))
    expect(await shop.decide(...choiceOf(shop, entrance.title, 'allow').args)).toBeUndefined()

    const visits = clients.map((client) => lateCall(client, 'shop/web'))

    expect(await newTrafficAfter(shop, workloads, [...calls, ...visits])).toEqual([])
  })
})

test('the visitor of one member is new traffic at another member, which has a visitor of its own', async () => {
  const calls = [call('office', 'shop/web', 8080), call('branch', 'shop/api', 8080)]
  const shop = await open([web, api], calls)
  for (const title of ['10.30.0.5 → shop/web:8080', '10.40.0.5 → shop/api:8080'])
    expect(await shop.decide(...choiceOf(shop, title, 'allow').args)).toBeUndefined()
  expect(await shop.decide('--group', 'shop/*')).toBeUndefined()

  const listed = await newTrafficAfter(shop, [web, api], [...calls, lateCall('office', 'shop/api')])

  expect(listed).toEqual(['10.30.0.5 → shop/api:8080'])
})
