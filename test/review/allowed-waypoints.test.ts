/** The waypoint of a call is in a closed namespace that has neither of its ends. */
import { expect, test } from 'vitest'
import { waypoint, withMesh } from '../simulation/mesh'
import { connectionOf } from '../simulation/world'
import { call, recordShop, shop } from '../support/made-up-shop'

const mesh = withMesh(shop, { kind: 'waypoint', namespaces: ['shop', 'edge'] })
const world = {
  ...mesh,
  namespaces: {
    ...mesh.namespaces,
    gate: {},
    shop: { ...mesh.namespaces.shop, 'istio.io/use-waypoint-namespace': 'gate' },
  },
  workloads: mesh.workloads.map((one) => (one === waypoint ? { ...one, namespace: 'gate' } : one)),
}
const objects = ['--from', './objects.json']

async function closedMesh(...namespaces: string[]) {
  const { session } = recordShop(world)
  const compile = async (...words: string[]) => (await session.run('policy', 'compile', './policies', ...words)).code
  const close = async (...names: string[]) => {
    for (const name of names) session.write(`policies/${name}/portolan-access.txt`, `namespace ${name}\n`)
    await compile(...objects)
  }
  await close(...namespaces)
  const legs = [call('edge/proxy', 'gate/waypoint', 15008), call('gate/waypoint', 'shop/api', 15008)]
  return {
    session,
    close,
    compile,
    run: (verb: string, ...words: string[]) =>
      session.run('policy', verb, 'edge/proxy', 'shop/api:8080', './policies', ...words),
    openLegs: () => legs.map((leg) => session.access()(connectionOf(world, leg, 9))),
  }
}

test.each([['remove'], ['block']])('policy allow writes its rules, and policy %s deletes them', async (verb) => {
  const { session, compile, run, openLegs } = await closedMesh('shop', 'edge', 'gate')
  expect(await run('allow', ...objects)).toMatchObject({ code: 0 })
  expect(openLegs()).toEqual([true, true])
  expect([(await run('allow')).code, await compile('--check'), await compile('--check', ...objects)]).toEqual([0, 0, 0])
  expect(await run(verb)).toMatchObject({ code: 0 })
  expect(openLegs()).toEqual([false, false])
  expect(session.read('policies/gate/portolan-access.txt')).not.toContain('allow ')
  expect(await compile('--check', ...objects)).toBe(0)
})

test('without objects, policy allow is not OK while that namespace lacks the rules', async () => {
  const { close, run, openLegs } = await closedMesh('shop', 'edge')
  await run('allow', ...objects)
  await close('gate')
  expect(await run('allow')).toMatchObject({ code: 1, out: expect.stringContaining('The ingress of gate denies') })
  expect(await run('allow', ...objects)).toMatchObject({ code: 0 })
  expect(openLegs()).toEqual([true, true])
})
