/** Every command takes its verdict on the files from one check, so none reports success for a contradiction. */

import { rmSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { closedSource, ofPay, ofShop, sourceSketch } from '../support/closed-source'
import { statedCluster } from '../support/stated-cluster'

type Source = Awaited<ReturnType<typeof closedSource>>

const decisionsOfShop = 'policies/shop/portolan-decisions.txt'

function writePolicy(shop: Pick<Source, 'write'>, namespace: string, spec: string): void {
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

describe('a typed line is neither ignored nor widened', () => {
  const ofYard = 'policies/yard/portolan-access.txt'

  test('a new namespace gets cluster DNS from the other files', async () => {
    const shop = await closedSource()
    shop.write(ofYard, 'format 3\nnamespace yard\n')
    expect((await print(shop)).code).toBe(2)
    expect((await shop.compile()).code).toBe(0)
    expect(shop.read(ofYard)).not.toContain('dns=none')
    expect((await print(shop, '-n', 'yard')).out).toContain('k8s-app: kube-dns')
  })

  test('a new namespace is refused if nothing shows cluster DNS, unless it needs none', async () => {
    const { write, run } = statedCluster(sourceSketch)
    write(ofYard, 'format 3\nnamespace yard\n')
    const compile = () => run('policy', 'compile', './policies')
    expect(await compile()).toMatchObject({ code: 2, err: expect.stringContaining('dns=none') })
    write(ofYard, 'format 3\nnamespace yard | dns=none\n')
    expect((await compile()).code).toBe(0)
  })

  test('only=egress writes no ingress rule, also with objects', async () => {
    const shop = await closedSource()
    shop.type(ofShop, 'allow shop/mail -> shop/db:5432 | only=egress')
    expect((await shop.compile('--from', './cluster.yaml')).code).toBe(1)
    expect([shop.read(ofShop), await shop.works('shop/mail', 'shop/db:5432')]).toEqual([
      expect.stringContaining('only=egress'),
      false,
    ])
  })

  test('only=ingress does not isolate a server whose ingress is open', async () => {
    const shop = await closedSource(sourceSketch, '--direction', 'egress')
    shop.type(ofShop, 'allow shop/mail -> shop/db:5432 | only=ingress')
    expect(await shop.compile()).toMatchObject({ code: 2, err: expect.stringContaining('every other client') })
  })

  test('an imported half is named, and keeps status 0', async () => {
    const shop = await closedSource()
    shop.type(ofShop, 'allow shop/mail -> shop/db:5432 | by=adopted only=egress')
    expect(await shop.compile()).toMatchObject({ code: 0, out: expect.stringMatching(/Warning.*ingress of shop/s) })
  })

  test('one port cannot have two protocols', async () => {
    const shop = await closedSource()
    expect(await shop.allow('shop/web', 'shop/db:53,53/UDP')).toMatchObject({
      code: 2,
      err: expect.stringContaining('53 and 53/UDP in two lines'),
    })
  })
})

describe('a review fails without a flag', () => {
  test.each([
    ['that ran beside the pods of the cluster', '2026-11-02', true],
    ['unless they are older than those pods', '2026-12-01', false],
  ])('for the flows of other pods %s', async (_title, day, isForeign) => {
    const shop = await closedSource()
    shop.edit('cluster.yaml', (text) =>
      text.replaceAll('phase: Running', `phase: Running, startTime: '${day}T00:00:00Z'`),
    )
    shop.edit('flows.jsonl', (text) => text.replaceAll('x2x4z', 'q7m9z').replaceAll('10.244.', '10.100.'))
    expect((await shop.review()).codes.includes('record-foreign')).toBe(isForeign)
  })
})

test('a handwritten default deny gets the rule for DNS, also without objects', async () => {
  const shop = statedCluster({ workloads: ['shop/web', 'shop/api'], calls: [['shop/web', 'shop/api', 8080]] })
  writePolicy(shop, 'shop', '{podSelector: {}, policyTypes: [Ingress, Egress]}')
  const input = ['./policies', '-n', 'shop', '--flows', './flows.jsonl']
  const { err, out } = await shop.run('policy', 'review', ...input, '--allow', 'usual')
  expect([err, out]).toEqual(['', expect.not.stringContaining('unable to resolve')])
  expect((await shop.run('policy', 'compile', './policies', '--check')).code).toBe(0)
  expect((await shop.run('policy', 'print', './policies')).out).toContain('k8s-app: kube-dns')
})
