/** The writer, the evaluator and `check` agree on the port ranges and names that a platform accepts. */
import { rmSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { defaultDenyOf } from '../simulation/session'
import type { Host, Platform, World } from '../simulation/world'
import { call, recordShop, shop } from '../support/made-up-shop'

describe('a range of ports under Cilium 1.16', () => {
  const range = 'shop/web -> shop/db:40000-41000'
  const toOld = (objects: string) => objects.replaceAll('v1.18.3', 'v1.16.8')

  test('is refused on GKE', async () => {
    const { review } = recordShop({ ...shop, platform: 'gke' }, toOld)
    expect(await review('--allow', range)).toMatchObject({
      code: 2,
      err: expect.stringContaining('may ignore a range'),
    })
  })

  test('is not offered on GKE for ports that keep changing', async () => {
    const changing = {
      ...call('shop/web', 'shop/db', 0),
      ports: [33977, 46001, 37841, 50051, 41234, 58111, 35002, 39417, 52310, 44120],
    }
    const { review } = recordShop({ ...shop, platform: 'gke', calls: [...shop.calls, changing] }, toOld)
    const [{ choices, id }] = (await review('--allow', 'usual')).items
    const allowing = choices.filter(({ verb }) => verb === 'allow')
    expect(allowing.map(({ effect }) => effect.kind)).toEqual(['allow-ports'])
    expect((await review('--allow', id)).code).toBe(2)
    expect((await review(...allowing[0].args)).code).toBe(0)
  })

  test('goes into a CiliumNetworkPolicy where the cluster has that kind', async () => {
    const { review, session } = recordShop({ ...shop, platform: 'cilium' }, toOld)
    session.writePolicies('policies', [defaultDenyOf('shop')])
    expect((await review('--allow', 'usual', '--allow', range)).code).toBe(0)
    const withRange = session.policies().filter(({ spec }) => JSON.stringify(spec).includes('endPort'))
    expect(withRange.map(({ kind }) => kind)).toEqual(['CiliumNetworkPolicy', 'CiliumNetworkPolicy'])
  })

  test('is unknown beyond its first port, and check reports it', async () => {
    const { review, session, ask } = recordShop({ ...shop, platform: 'gke' })
    expect(JSON.stringify(await review('--allow', 'usual', '--allow', range))).toContain('is assumed to honor endPort')
    const evaluate = (port: number) => ask('policy', 'eval', 'shop/deploy/web', `shop/deploy/db:${port}`)
    expect((await evaluate(40500)).code).toBe(0)
    session.write('objects.json', toOld(session.read('objects.json')))
    expect([(await evaluate(40000)).code, (await evaluate(41001)).code]).toEqual([0, 1])
    expect(await evaluate(40500)).toMatchObject({ code: 3, out: expect.stringContaining('endPort') })
    expect((await ask('check')).out).toContain('platform.policy-over-limit')
    expect((await review()).code).toBe(1)
  })
})

describe('rules for names', () => {
  function calling(platform: Platform, names: readonly string[]): World {
    const hosts = names.map((name, at): Host => ({ id: name, name, kind: 'outside', addresses: [`151.101.${at}.10`] }))
    return { ...shop, platform, hosts, calls: [...shop.calls, ...names.map((name) => call('shop/api', name, 443))] }
  }

  test('are split at the limit of GKE, above which a policy is unknown', async () => {
    const world = calling(
      'gke',
      Array.from({ length: 60 }, (_, at) => `feed${at}.example.com`),
    )
    const { review, session, works, ask } = recordShop(world)
    expect((await review('--allow', 'usual')).code).toBe(0)
    expect(world.calls.every((one) => works(one))).toBe(true)
    const written = session.policies().filter(({ kind }) => kind === 'FQDNNetworkPolicy')
    expect(written.map(({ spec }) => spec.egress.flatMap(({ matches }) => matches).length).sort()).toEqual([10, 25, 25])
    for (const { name } of session.files()) if (name.includes('-names')) rmSync(session.path(`policies/${name}`))
    session.writePolicies('policies', [
      { ...written[0], spec: { ...written[0].spec, egress: written.flatMap(({ spec }) => spec.egress) } },
    ])
    expect((await review()).code).toBe(3)
    expect((await ask('check')).out).toContain('platform.policy-over-limit')
  })

  test.each([
    ['gke', '_dc-mx.example.com'],
    ['eks-auto', 'mailhost'],
  ] as const)('on %s, %s gets the choice of its addresses or the internet', async (platform, name) => {
    const world = calling(platform, [name])
    const { review, works } = recordShop(world)
    const [{ choices }] = (await review('--allow', 'usual')).items
    expect(choices.map(({ effect }) => effect.kind)).toEqual(
      expect.arrayContaining(['allow-addresses', 'allow-internet']),
    )
    expect((await review(...choices.find(({ effect }) => effect.kind === 'allow-addresses').args)).code).toBe(0)
    expect(works(world.calls.at(-1))).toBe(true)
  })

  test('can start with an underscore on EKS', async () => {
    expect((await recordShop(calling('eks-auto', ['_dc-mx.example.com'])).review('--allow', 'usual')).code).toBe(0)
  })
})
