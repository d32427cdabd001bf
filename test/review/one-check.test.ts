/** Every command takes its verdict on the files from one check, so none reports success for a contradiction. */
import { rmSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { closedSource, ofPay, ofShop, sourceSketch } from '../support/closed-source'

type Source = Awaited<ReturnType<typeof closedSource>>

const decisionsOfShop = 'policies/shop/portolan-decisions.txt'

function writePolicy(shop: Source, namespace: string, spec: string): void {
  const head = `apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {name: ours, namespace: ${namespace}}`
  shop.write(`policies/${namespace}/ours.yaml`, `${head}\nspec: ${spec}\n`)
}

const pods = (labels: string): string => `{podSelector: {matchLabels: {${labels}}}}`
const webToDb = `{podSelector: {}, ingress: [{from: [${pods('app: web')}]}], egress: [{to: [${pods('app: db')}]}]}`
const print = (shop: Source, ...words: string[]) => shop.run('policy', 'print', './policies', ...words)

async function statusesOf(shop: Source): Promise<Record<string, number>> {
  return { check: (await shop.compile('--check')).code, print: (await print(shop)).code }
}

describe('a rule without its line', () => {
  test('is not printed after its line has become a denial', async () => {
    const shop = await closedSource()
    shop.edit(ofShop, (text) => text.replace('allow shop/api -> shop/db', 'deny shop/api -> shop/db'))
    expect(await print(shop)).toMatchObject({ code: 1, out: '', err: expect.stringContaining('policy compile') })
    expect((await print(shop, '-n', 'pay')).code).toBe(0)
    await shop.compile()
    expect(await statusesOf(shop)).toEqual({ check: 0, print: 0 })
  })

  test('is not printed after a person has added it to a policy of Portolan', async () => {
    const shop = await closedSource()
    shop.edit('policies/shop/shop.db-deployment.networkpolicy.yaml', (text) =>
      text.replace(/^( *)ingress:\n( *)/m, `$1ingress:\n$2- from: [${pods('app: mail')}]\n$2`),
    )
    expect(await print(shop)).toMatchObject({ code: 1, out: '', err: expect.stringContaining('shop/mail -> shop/db') })
  })
})

describe('a handwritten rule', () => {
  test('that admits a denial fails every command, until the user accepts it', async () => {
    const shop = await closedSource()
    await shop.block('shop/web', 'shop/db')
    writePolicy(shop, 'shop', webToDb)
    expect(await statusesOf(shop)).toEqual({ check: 1, print: 1 })
    const { items } = await shop.review()
    await shop.review(...items.flatMap(({ code, id }) => (code === 'connection-admitted' ? ['--allow', id] : [])))
    expect(await statusesOf(shop)).toEqual({ check: 0, print: 0 })
  })

  test('is no conflict while the other end closes the denial', async () => {
    const shop = await closedSource()
    await shop.block('shop/web', 'shop/db')
    writePolicy(shop, 'shop', `{podSelector: {}, ingress: [{from: [${pods('app: web')}]}]}`)
    expect(await statusesOf(shop)).toEqual({ check: 0, print: 0 })
  })

  test('for labels that no file shows is a doubt, which does not stop policy print', async () => {
    const shop = await closedSource()
    await shop.block('shop/web', 'shop/db')
    writePolicy(shop, 'shop', webToDb.replace('app: web', 'tier: front'))
    expect(await shop.compile()).toMatchObject({ code: 3, out: expect.stringContaining('--from or --context') })
    expect(await print(shop)).toMatchObject({ code: 0, err: expect.stringContaining('may admit') })
  })

  test('that violates a guarantee fails every command', async () => {
    const shop = await closedSource(sourceSketch, '--never', 'shop/web -> shop/db')
    writePolicy(shop, 'shop', webToDb)
    expect(await statusesOf(shop)).toEqual({ check: 1, print: 1 })
  })

  test('stays a conflict after its accepted line is deleted, until the rule is gone', async () => {
    const shop = await closedSource()
    writePolicy(shop, 'shop', '{podSelector: {matchLabels: {app: db}}, ingress: [{ports: [{port: 5432}]}]}')
    const { items } = await shop.review()
    await shop.review('--allow', items.find(({ code }) => code === 'rule-open').id)
    expect(await statusesOf(shop)).toEqual({ check: 0, print: 0 })
    shop.deleteLine(ofShop, 'allow everyone')
    expect(await statusesOf(shop)).toEqual({ check: 1, print: 1 })
    rmSync(shop.path('policies/shop/ours.yaml'))
    expect((await shop.compile()).code).toBe(0)
  })
})

describe('a file that cannot mean what it says', () => {
  test('has a line for two other namespaces', async () => {
    const shop = await closedSource()
    shop.type(ofPay, 'deny shop/web -> shop/api')
    const before = shop.files()
    const { code, err } = await shop.compile()
    expect([code, shop.files()]).toEqual([2, before])
    expect(err).toMatch(/pay\/portolan-access.txt:\d+: .*move it to .*shop\/portolan-access.txt/s)
    expect(await statusesOf(shop)).toEqual({ check: 2, print: 2 })
  })

  test('has lost a guarantee that the default deny still shows', async () => {
    const shop = await closedSource(sourceSketch, '--never', 'shop/web -> shop/db')
    const home = Object.keys(shop.files()).find((name) => shop.read(name).includes('never ')) ?? decisionsOfShop
    shop.write(home, '')
    const before = shop.files()
    expect(await shop.compile()).toMatchObject({ code: 2, err: expect.stringContaining('never shop/web -> shop/db') })
    expect([(await shop.allow('shop/web', 'shop/db:5432')).code, shop.files()]).toEqual([2, before])
    shop.write(home, 'format 3\n')
    expect((await shop.compile()).code).toBe(0)
  })
})
