/** Two people decide on their own branches, and Git merges the files. */
import { describe, expect, test } from 'vitest'
import { mergeResources } from '#policies/merge/merge-policy'
import { closedRepository } from '../support/branches'
import { ofShop, sourceSketch } from '../support/closed-source'
import { allows, parsePolicies } from '../support/plain-network-policy'

const ofDb = 'policies/shop/shop.db-deployment.networkpolicy.yaml'
const clients = ['ant', 'bee', 'cat', 'dog'].map((name) => `shop/${name}`)
/** The database has the clients api, ant and cat. */
const sketch = {
  workloads: [...sourceSketch.workloads, ...clients],
  calls: [
    ...sourceSketch.calls,
    ...clients.map((client) => [client, 'shop/api', 8080] as const),
    ...['shop/ant', 'shop/cat'].map((client) => [client, 'shop/db', 5432] as const),
  ],
}

type Repository = Awaited<ReturnType<typeof closedRepository>>

/** Compiles, and returns the clients that reach the database. */
async function resolve(shop: Repository): Promise<readonly string[]> {
  expect(await shop.compile()).toMatchObject({ code: 0, err: '' })
  expect(await shop.compile('--check')).toMatchObject({ code: 0 })
  return clients.filter((client) => works(shop, client, 'shop/db:5432'))
}

function works(shop: Repository, client: string, server: string): boolean {
  const [, name, port] = /\/(.*):(.*)/.exec(server)
  const podOf = (app: string) => ({ namespace: 'shop', kind: 'Deployment', name: app, labels: { app }, port: 8080 })
  const texts = Object.entries(shop.files()).flatMap(([path, text]) => (path.endsWith('.yaml') ? text : []))
  return allows(parsePolicies(texts), podOf(client.replace('shop/', '')), podOf(name), Number(port))
}

describe('Git merges by itself', () => {
  test('two new clients of one port', async () => {
    const shop = await closedRepository(sketch)
    const allowing = (client: string) => () => shop.allow(client, 'shop/db:5432')
    expect(await shop.merge(allowing('shop/bee'), allowing('shop/dog'))).toEqual([])
    expect(await shop.compile('--check')).toMatchObject({ code: 0 })
    expect(await resolve(shop)).toEqual(clients)
  })

  test('the first two denials of a namespace', async () => {
    const shop = await closedRepository(sketch)
    const conflicts = await shop.merge(
      () => shop.block('shop/mail', 'shop/db'),
      () => shop.block('shop/web', 'shop/mail'),
    )
    expect(conflicts).toEqual([])
    expect(await shop.compile('--check')).toMatchObject({ code: 0 })
  })
})

test('a peer that a person has added to a shared rule is still a hand edit', async () => {
  const shop = await closedRepository(sketch)
  shop.edit(ofDb, (text) => text.replace(/^.*app: cat.*\n/m, (line) => line + line.replace('cat', 'dog')))
  expect(await shop.compile()).toMatchObject({ code: 2, err: expect.stringContaining('shop/dog -> shop/db:5432') })
})

describe('one compile resolves a conflict', () => {
  test.each(['merge', 'rebase'])('of a %s, and a deleted line stays deleted', async (how) => {
    const shop = await closedRepository(sketch)
    const conflicts = await shop.merge(
      () => shop.remove('shop/cat', 'shop/db:5432'),
      async () => [await shop.allow('shop/cat', 'shop/mail:8080'), await shop.allow('shop/dog', 'shop/db:5432')],
      how,
    )
    expect(conflicts).toEqual(expect.arrayContaining([ofShop, ofDb]))
    expect(await resolve(shop)).toEqual(['shop/ant', 'shop/dog'])
    expect(works(shop, 'shop/cat', 'shop/mail:8080')).toBe(true)
  })

  test("in the list of a person's kustomization", () => {
    const listing = (...names: string[]): string => names.map((name) => `- ${name}.networkpolicy.yaml\n`).join('')
    const merge = (added: string) =>
      mergeResources({
        path: 'kustomization.yaml',
        base: listing('a'),
        ours: added,
        theirs: listing('a', 'c'),
        text: `resources:\n<<<<<<< HEAD\n${added}=======\n${listing('a', 'c')}>>>>>>> other\n`,
      })
    expect(merge(listing('b'))).toBe(`resources:\n${listing('b', 'c')}`)
    expect(merge('- web.yaml\n')).toBeUndefined()
  })

  test('in a checkout with CRLF and the markers of diff3', async () => {
    const shop = await closedRepository(sketch)
    shop.git('config', 'core.autocrlf', 'true')
    shop.git('config', 'merge.conflictStyle', 'diff3')
    await shop.merge(
      () => shop.remove('shop/cat', 'shop/db:5432'),
      async () => [await shop.allow('shop/cat', 'shop/mail:8080'), await shop.allow('shop/dog', 'shop/db:5432')],
    )
    expect(shop.read(ofShop)).toMatch(/^\|{7}.*\r$/m)
    expect(await resolve(shop)).toEqual(['shop/ant', 'shop/dog'])
  })

  test('in which each side has taken another client out of one row', async () => {
    const shop = await closedRepository(sketch)
    shop.type(ofShop, 'allow shop/bee or shop/dog or shop/web -> shop/db:5432')
    await shop.compile()
    shop.commit()
    const conflicts = await shop.merge(
      () => shop.edit(ofShop, (text) => text.replace('shop/bee or shop/dog', 'shop/dog')),
      () => shop.edit(ofShop, (text) => text.replace('shop/bee or shop/dog', 'shop/bee')),
    )
    expect(conflicts).toEqual([ofShop])
    expect(await resolve(shop)).toEqual(['shop/ant', 'shop/cat'])
    expect(works(shop, 'shop/web', 'shop/db:5432')).toBe(true)
  })

  test('in which one side has removed the last call of a workload, and the other has added one', async () => {
    const shop = await closedRepository(sketch)
    const conflicts = await shop.merge(
      () => shop.remove('shop/dog', 'shop/api:8080'),
      () => shop.allow('shop/dog', 'shop/db:5432'),
    )
    expect(conflicts).toContain('policies/shop/shop.dog-deployment.networkpolicy.yaml')
    expect(await resolve(shop)).toEqual(['shop/ant', 'shop/cat', 'shop/dog'])
    expect(works(shop, 'shop/dog', 'shop/api:8080')).toBe(false)
  })

  test("and keeps the evidence of the other side's rule, and a label that it has added", async () => {
    const shop = await closedRepository(sketch)
    shop.record({ ...sketch, calls: [...sketch.calls, ['shop/dog', 'shop/db', 5432]] })
    const conflicts = await shop.merge(
      () => shop.remove('shop/cat', 'shop/db:5432'),
      async () => {
        await shop.review('--allow', 'all')
        shop.edit(ofDb, (text) => text.replace('labels: {', 'labels: {team: data, '))
      },
    )
    expect(conflicts).toContain(ofDb)
    expect(await resolve(shop)).toEqual(['shop/ant', 'shop/dog'])
    expect(shop.read(ofDb).match(/shop\/dog → shop\/db:5432: \d+ connections/g)).toHaveLength(1)
    expect(shop.read(ofDb)).toContain('team: data')
  })
})

describe('a compile writes nothing', () => {
  test('if the two sides have decided one connection differently, and shows both', async () => {
    const shop = await closedRepository(sketch)
    await shop.merge(
      () => shop.allow('shop/dog', 'shop/db:5432'),
      () => shop.block('shop/dog', 'shop/db'),
    )
    const before = shop.files()
    const { code, out } = await shop.compile()
    expect([code, shop.files()]).toEqual([1, before])
    expect(out).toMatch(/Ours.*allow shop\/dog -> shop\/db:5432.*Theirs.*deny shop\/dog -> shop\/db/s)
    shop.edit(ofShop, (text) => text.replaceAll(/^(?:[<=>]{7}|allow shop\/dog -> shop\/db).*\n/gm, ''))
    shop.git('add', ofShop)
    expect(await resolve(shop)).toEqual(['shop/ant', 'shop/cat'])
  })

  test('if a person has kept both sides, with a line that one has deleted', async () => {
    const shop = await closedRepository(sketch)
    await shop.merge(
      () => shop.remove('shop/cat', 'shop/db:5432'),
      () => shop.allow('shop/cat', 'shop/mail:8080'),
    )
    shop.edit(ofShop, (text) => text.replaceAll(/^[<=>]{7}.*\n/gm, ''))
    expect(await shop.compile()).toMatchObject({ code: 1, out: expect.stringContaining('shop/cat -> shop/db:5432') })
  })

  test("to a policy whose conflict is in a person's label", async () => {
    const shop = await closedRepository(sketch)
    const labeling = (team: string) => () =>
      shop.edit(ofDb, (text) => text.replace('labels: {', `labels: {team: ${team}, `))
    await shop.merge(labeling('data'), labeling('shop'))
    expect(await shop.compile()).toMatchObject({ code: 2, err: expect.stringContaining('unresolved merge conflict') })
    expect(shop.read(ofDb)).toMatch(/team: data.*team: shop/s)
  })
})
