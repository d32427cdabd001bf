/** Denials of a call that passes through the rule of a group, and of a call that waits in two directories. */

import { describe, expect, test } from 'vitest'
import { defaultDenyOf, type Session } from '../simulation/session'
import { call, choiceOf, db, everyDay, reviewed, web } from '../simulation/small-shop'
import { expandLines } from '../support/stored-lines'
import { variants } from '../support/variants'

const group = 'shop/tier=front'
const member = (name: string, subnet: number) => ({
  ...web,
  name,
  subnet,
  selector: { app: name },
  labels: { tier: 'front' },
})
const members = [member('web', 1), member('api', 3), member('cart', 4), member('search', 5), member('mail', 6)]
const namespaces = { 'kube-system': {}, shop: {}, data: {} }
const callsOfOffice = members.map(({ name }) => call('office', `shop/${name}`, 8080))

function clientsOfDb(shop: Session): string[] {
  const allows = shop.access()
  const allowed = shop.attempts.filter((attempt) => attempt.server.id.endsWith('/db') && allows(attempt))
  return [...new Set(allowed.map(({ client }) => client.id))].sort()
}

describe.each(variants(1, ['data', 'shop']))(
  "a member's call to %s/db that passes through the rule of its group",
  (namespace) => {
    const server = `${namespace}/db`
    const titleOf = (client: string) => `${client} → ${server}:5432`

    async function grouped(unexplained: readonly string[], policies = [], ...flags: string[]) {
      const shop = await reviewed({
        namespaces,
        workloads: [...members, { ...db, namespace }],
        calls: [
          ...callsOfOffice,
          call('shop/api', server, 5432),
          ...unexplained.map((client) => ({ ...call(client, server, 5432), days: [7] })),
        ],
        policies,
      })
      expect(await shop.decide('--group', group, '--allow', 'usual', ...flags)).toBeUndefined()
      return shop
    }

    const openEgress = {
      ...defaultDenyOf('shop'),
      metadata: { namespace: 'shop', name: 'ours' },
      spec: { podSelector: {}, policyTypes: ['Egress'], egress: [{ to: [{ namespaceSelector: {} }] }] },
    }

    test.each([
      ['both ends', []],
      ['only the server', [openEgress]],
    ])('is blocked by its printed denial with that rule at %s', async (_, policies) => {
      const shop = await grouped(['shop/web'], policies)
      const denial = choiceOf(shop, titleOf('shop/web'), 'deny')
      expect(await shop.decide(...denial.args)).toBeUndefined()
      expect(denial).toMatchObject({ effect: { kind: 'block-connections' } })
      expect(clientsOfDb(shop)).toEqual(['shop/api'])
      expect(shop.review.items.filter(({ title }) => title.includes(`→ ${server}`))).toEqual([])
    })

    test('cannot be blocked while a pattern admits it too', async () => {
      const shop = await grouped(['shop/web'], [], '--allow', `shop/* -> ${namespace}/*:*`)
      const { id, facts } = shop.review.items.find(({ title }) => title === titleOf('shop/web'))
      expect(choiceOf(shop, titleOf('shop/web'), 'deny')).toBeUndefined()
      expect(facts).toContainEqual(expect.objectContaining({ kind: 'admitted-by-line' }))
      expect(await shop.decide('--deny', id)).toContain('portolan policy remove')
    })

    test('gets no rule from the denial of another member, and stays a question', async () => {
      const shop = await grouped(['shop/web', 'shop/cart'])
      expect(await shop.decide(...choiceOf(shop, titleOf('shop/web'), 'deny').args)).toBeUndefined()
      expect(clientsOfDb(shop)).toEqual(['shop/api'])
      expect(await shop.decide(...choiceOf(shop, titleOf('shop/cart'), 'allow').args)).toBeUndefined()
      expect(clientsOfDb(shop)).toEqual(['shop/api', 'shop/cart'])
    })
  },
)

test.each([
  ['is undecided too', [7], 'block-connections', ['shop/api']],
  ['is allowed', everyDay, undefined, ['shop/api', 'shop/twin', 'shop/web']],
])(
  'a denial is listed only if it works, when the call of a member with the same labels %s',
  async (_, days, kind, clients) => {
    const shop = await reviewed({
      workloads: [...members, { ...member('twin', 7), selector: { app: 'web' } }, db],
      calls: [
        ...callsOfOffice,
        call('shop/api', 'shop/db', 5432),
        { ...call('shop/web', 'shop/db', 5432), days: [7] },
        { ...call('shop/twin', 'shop/db', 5432), days },
      ],
    })
    expect(await shop.decide('--group', group, '--allow', 'usual')).toBeUndefined()
    const { id } = shop.review.items.find(({ title }) => title === 'shop/web → shop/db:5432')
    expect(choiceOf(shop, 'shop/web → shop/db:5432', 'deny')?.effect.kind).toBe(kind)
    expect((await shop.decide('--deny', id)) === undefined).toBe(kind !== undefined)
    expect(clientsOfDb(shop)).toEqual(clients)
  },
)

describe.each(
  variants(1, [
    ['a range of ports', [33977, 46001, 37841, 50051, 41234, 58111]],
    ['one port', [5432]],
  ]),
)("the server's line of a wait for %s", (_name, ports) => {
  const writeAtServer = ['--allow', 'data/app=db -> data/app=db:7000']

  async function waiting() {
    const shop = await reviewed({
      namespaces,
      workloads: [...members, { ...db, namespace: 'data' }],
      calls: [
        ...callsOfOffice,
        call('shop/api', 'data/db', 5432),
        { ...call('shop/web', 'data/db', 0), ports, days: [7] },
      ],
    })
    const { choices } = shop.review.items.find(({ title }) => title.startsWith('shop/web → data/db'))
    const { args } = choices.find(({ verb }) => verb === 'ask')
    expect(await shop.decide(...args, '--allow', 'usual')).toBeUndefined()
    return shop
  }

  function verbsAtServer(shop: Session): string[] {
    const lines = expandLines(shop.read('policies/data/portolan-access.txt')).split('\n')
    return [...new Set(lines.filter((line) => line.includes('shop/app=web ->')).map((line) => line.split(' ')[0]))]
  }

  test.each([
    ['with', ['--group', group]],
    ['without', []],
  ])("goes with its rule after the owner's denial, %s a group", async (_, flags) => {
    const shop = await waiting()
    expect(await shop.decide(...flags)).toBeUndefined()
    const answer = ['--owner', 'shop', '--deny', shop.review.waiting[0].id]
    expect(await shop.run('policy', 'review', './policies', ...shop.inputs, ...answer)).toMatchObject({ err: '' })
    expect(verbsAtServer(shop)).not.toContain('allow')
    expect(clientsOfDb(shop)).toEqual(['shop/api'])
    const { out } = await shop.run('policy', 'review', './policies', '-A', ...shop.inputs, '-o', 'json')
    expect(out).not.toContain('review.opposite-answers')

    expect(await shop.run('policy', 'compile', './policies')).toMatchObject({ err: '' })
    expect(verbsAtServer(shop)).toEqual([])
    expect(JSON.stringify(shop.policies('policies/data'))).not.toContain('"app":"web"')
    expect(clientsOfDb(shop)).toEqual(['shop/api'])
  })

  test.each(['./policies', './policies/data'])(
    "still waits after a write for the server's namespace in %s",
    async (path) => {
      const shop = await waiting()
      await shop.run('policy', 'review', path, '-n', 'data', ...shop.inputs, ...writeAtServer)
      expect(shop.read('policies/data/portolan-access.txt')).toContain(':7000')
      expect(verbsAtServer(shop)).toEqual(['wait'])
    },
  )

  test('is blocked once a person has deleted its lines, and compiled', async () => {
    const shop = await waiting()
    shop.editDecisions((text) => text.replaceAll(/^wait .*\n/gm, ''))
    expect(await shop.run('policy', 'compile', './policies')).toMatchObject({ code: 0 })
    expect([verbsAtServer(shop), clientsOfDb(shop)]).toEqual([[], ['shop/api']])
  })
})
