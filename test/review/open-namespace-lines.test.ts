/** Lines with an end in a namespace that is not closed yet. */
import { rmSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { closedSource, ofShop, sourceSketch } from '../support/closed-source'

const objects = ['--from', './cluster.yaml']

async function withOpenNamespaces() {
  const shop = await closedSource({
    ...sourceSketch,
    workloads: [...sourceSketch.workloads, 'tools/box', 'tools/cli', 'dash/ui'],
  })
  for (const name of ['tools', 'dash']) rmSync(shop.path(`policies/${name}`), { recursive: true, force: true })
  return shop
}

describe('beside a handwritten policy for one workload', () => {
  async function withIsolatedBox() {
    const shop = await withOpenNamespaces()
    const head = 'apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {name: ours, namespace: tools}'
    const spec =
      '{podSelector: {matchLabels: {app: box}}, policyTypes: [Egress], egress: [{ports: [{port: 53, protocol: UDP}]}]}'
    shop.write('policies/tools/ours.yaml', `${head}\nspec: ${spec}\n`)
    return shop
  }

  test('a denial does not spare the line that a wider one has needed for that workload', async () => {
    const shop = await withIsolatedBox()
    expect((await shop.allow('tools/*', 'shop/api:8080', ...objects)).code).toBe(0)
    const before = shop.files()
    const { code } = await shop.block('tools/box', 'shop/api', ...objects)
    expect(shop.files()).toEqual(before)
    expect([code, await shop.works('tools/box', 'shop/api:8080')]).toEqual([1, true])
    shop.type(ofShop, 'deny tools/box -> shop/api')
    await shop.compile(...objects)
    expect(await shop.compile('--check')).toMatchObject({ code: 1, out: expect.stringContaining('shop/api:8080') })
  })

  test('policy remove leaves no empty policy, which would outlast the handwritten one', async () => {
    const shop = await withIsolatedBox()
    const before = Object.keys(shop.specs())
    expect((await shop.allow('tools/box', 'shop/api:8080', ...objects)).code).toBe(0)
    expect(Object.keys(shop.specs())).not.toEqual(before)
    expect((await shop.run('policy', 'remove', 'tools/box', 'shop/api:8080', './policies')).code).toBe(0)
    expect(Object.keys(shop.specs())).toEqual(before)
  })
})

test.each([
  [ofShop, 'deny tools/* -> dash/*', 3],
  [ofShop, 'deny * -> dash/*', 3],
  [ofShop, 'deny tools/* -> shop/db', 0],
  [ofShop, 'deny * -> 203.0.113.7', 0],
  ['policies/shop/portolan-decisions.txt', 'never tools/* -> dash/*', 3],
  ['policies/shop/portolan-decisions.txt', 'never tools/* -> shop/*', 0],
])('policy compile doubts what no policy enforces, and policy print goes on: %s: %s', async (file, line, code) => {
  const shop = await withOpenNamespaces()
  shop.type(file, line)
  await shop.compile()
  const checked = await shop.compile('--check')
  expect(checked.code, checked.out + checked.err).toBe(code)
  expect(await shop.run('policy', 'print', './policies')).toMatchObject({ code, out: expect.stringContaining('kind:') })
})
