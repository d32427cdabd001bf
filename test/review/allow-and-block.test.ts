/** `policy allow` and `policy block` change one connection at both ends, without an id, flows or a cluster. */
import { describe, expect, test } from 'vitest'
import { closedSource, ofPay, ofShop, sourceSketch } from '../support/closed-source'
import { linesWithVerb } from '../support/stored-lines'

describe('policy allow', () => {
  test('adds one line to one text file for a connection inside a namespace', async () => {
    const shop = await closedSource()
    const before = shop.files()
    expect(await shop.allow('shop/mail', 'shop/db:5432', '--reason', 'reports')).toMatchObject({ code: 0, err: '' })
    const added = Object.entries(shop.files())
      .filter(([name]) => name.endsWith('.txt'))
      .flatMap(([name, text]) => text.split('\n').filter((line) => !before[name].split('\n').includes(line)))
    expect(added).toEqual(['allow shop/mail -> shop/db:5432 | reason="reports"'])
    expect(await shop.works('shop/mail', 'shop/db:5432')).toBe(true)
  })

  test('writes a line and a rule at each end of a connection between namespaces', async () => {
    const shop = await closedSource()
    expect((await shop.allow('shop/web', 'pay/ledger:9000')).code).toBe(0)
    for (const file of [ofShop, ofPay]) expect(shop.read(file)).toContain('allow shop/web -> pay/ledger:9000')
    expect([await shop.works('shop/web', 'pay/ledger:9000'), (await shop.compile('--check')).code]).toEqual([true, 0])
  })

  test('gives the policies of the typed line, and of the flag of the review', async () => {
    const [byCommand, byLine, byFlag] = [await closedSource(), await closedSource(), await closedSource()]
    await byCommand.allow('shop/mail', 'shop/db:5432')
    byLine.type(ofShop, 'allow shop/mail -> shop/db:5432')
    await byLine.compile()
    await byFlag.review('--allow', 'shop/mail -> shop/db:5432')
    expect([byLine.specs(), byFlag.specs()]).toEqual([byCommand.specs(), byCommand.specs()])
  })

  test('is refused inside a guarantee', async () => {
    const shop = await closedSource(sourceSketch, '--never', 'shop/web -> pay/*')
    const before = shop.files()
    const { code, err } = await shop.allow('shop/web', 'pay/ledger:9000')
    expect([code, shop.files(), err]).toEqual([2, before, expect.stringContaining('shop/web -> pay/*')])
  })

  test.each([
    ['5432', 0],
    ['5432,5433', 3],
    ['5432/UDP', 3],
    ['5000-6000', 0],
  ])('doubts each listed port of %s that the server does not declare', async (ports, code) => {
    const shop = await closedSource()
    await shop.allow('shop/web', 'shop/db:5432')
    expect((await shop.allow('shop/web', `shop/db:${ports}`, '--from', './cluster.yaml')).code).toBe(code)
  })

  test.each([
    ['shop/web', 'shop/db:5432', 3],
    ['shop/*', 'shop/db:5432', 3],
    ['shop/web', 'shop/db:5000-6000', 3],
    ['shop/web', 'shop/db:*', 0],
  ])('doubts %s %s in a mesh without objects, unless it has the port of the tunnel', async (client, server, code) => {
    const shop = await closedSource()
    shop.edit(ofShop, (text) => text.replace(/^platform .*/m, '$& mesh=yes'))
    const result = await shop.allow(client, server)
    expect(result.code, result.out + result.err).toBe(code)
  })

  test('undoes a block', async () => {
    const shop = await closedSource()
    await shop.block('shop/api', 'pay/gateway:8443')
    // The server does not declare that port, and the only line that had it is gone.
    expect((await shop.allow('shop/api', 'pay/gateway:8443')).code).toBe(3)
    expect([ofShop, ofPay].flatMap((file) => linesWithVerb(shop.read(file), 'deny'))).toEqual([])
    expect(await shop.works('shop/api', 'pay/gateway:8443')).toBe(true)
  })
})

describe.each([
  ['*', 'shop/db:5432', 0],
  ['shop/mail', '*', 0],
  // A pod of a namespace without a default deny can still make this call.
  ['*', '192.0.2.7:443', 1],
])('policy remove %s %s', (client, server, code) => {
  const denialsOf = (shop: Awaited<ReturnType<typeof closedSource>>) =>
    [ofShop, ofPay].flatMap((file) => linesWithVerb(shop.read(file), 'deny'))

  test('leaves no denial in a namespace that it does not name', async () => {
    const shop = await closedSource()
    expect(await shop.run('policy', 'remove', client, server, './policies')).toMatchObject({ code, err: '' })
    expect([denialsOf(shop), (await shop.compile('--check')).code]).toEqual([[], 0])
  })

  test('undoes a block in every namespace', async () => {
    const shop = await closedSource()
    await shop.block(client, server, '--reason', 'incident')
    expect(denialsOf(shop)).toHaveLength(2)
    expect(await shop.run('policy', 'remove', client, server, './policies')).toMatchObject({ code: 0, err: '' })
    expect([denialsOf(shop), (await shop.compile('--check')).code]).toEqual([[], 0])
  })
})

describe('policy block', () => {
  test('stores its denial when it takes a port out of a stated line, and policy remove stores none', async () => {
    const shop = await closedSource()
    await shop.allow('shop/web', 'shop/api:8080,9090,9091')
    await shop.block('shop/web', 'shop/api:8080', '--reason', 'incident')
    await shop.run('policy', 'remove', 'shop/web', 'shop/api:9090', './policies')
    expect(linesWithVerb(shop.read(ofShop), 'deny')).toEqual(['deny shop/web -> shop/api:8080'])
    expect(shop.read(ofShop)).toContain('reason="incident"')
    expect(shop.read(ofShop)).toContain('allow shop/web -> shop/api:9091\n')
  })

  test('deletes the rules at both ends, and the review keeps the connection blocked', async () => {
    const shop = await closedSource()
    expect(await shop.block('shop/api', 'pay/gateway:8443')).toMatchObject({ code: 0, err: '' })
    for (const file of [ofShop, ofPay])
      expect(linesWithVerb(shop.read(file), 'deny')).toEqual(['deny shop/api -> pay/gateway:8443'])
    expect(await shop.review('--allow', 'usual')).toMatchObject({ code: 0, items: [] })
    expect(await shop.works('shop/api', 'pay/gateway:8443')).toBe(false)
  })

  test('without a port takes every line between the two', async () => {
    const shop = await closedSource()
    await shop.allow('shop/api', 'shop/db:9187')
    expect((await shop.block('shop/api', 'shop/db')).code).toBe(0)
    expect([await shop.works('shop/api', 'shop/db:5432'), await shop.works('shop/api', 'shop/db:9187')]).toEqual([
      false,
      false,
    ])
  })

  test('has status 1 if a handwritten policy still admits the connection, and names it', async () => {
    const shop = await closedSource()
    shop.write(
      'policies/shop/ours.yaml',
      'apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {name: inside, namespace: shop}\nspec:\n  podSelector: {}\n  ingress: [{from: [{podSelector: {}}]}]\n  egress: [{to: [{podSelector: {}}]}]\n',
    )
    expect(await shop.block('shop/api', 'shop/db:5432')).toMatchObject({
      code: 1,
      out: expect.stringContaining('shop/inside'),
    })
  })

  test('refuses to cut DNS', async () => {
    const shop = await closedSource()
    const before = shop.files()
    expect([(await shop.block('shop/api', 'kube-system/*')).code, shop.files()]).toEqual([2, before])
  })

  test('is what a violated guarantee offers', async () => {
    const shop = await closedSource()
    expect((await shop.print('--never', 'shop/api -> shop/db:5432')).out).toContain(
      'policy block shop/api shop/db:5432',
    )
    await shop.block('shop/api', 'shop/db:5432')
    expect((await shop.review()).code).toBe(0)
  })
})

test('a connection that --remove has taken away keeps its reason, and is not taken in bulk again', async () => {
  const shop = await closedSource()
  await shop.review('--remove', 'shop/api -> shop/db:5432', '--reason', 'moved to the queue')
  expect(shop.read('policies/shop/portolan-decisions.txt')).toContain('moved to the queue')
  expect((await shop.review('--allow', 'usual')).items.map(({ title }) => title)).toEqual(['shop/api → shop/db:5432'])
  expect(await shop.works('shop/api', 'shop/db:5432')).toBe(false)
})

test('the first write into format 2 says that CI needs this release', async () => {
  const shop = await closedSource()
  const older = 'allow 0123abcd shop/app=api -> shop/app=db on 5432 | by=id client=Deployment/api server=Deployment/db'
  shop.write(ofShop, `format 2\nnamespace shop\n${older}\n`)
  expect((await shop.review()).err).toBe('')
  expect((await shop.review('--allow', 'shop/mail -> shop/db:5432')).err).toMatch(/format 3.*CI to 0\.15\.0/)
  expect((await shop.compile('--check')).code).toBe(0)
})

test('a block without a port leaves no question about the recorded calls', async () => {
  const shop = await closedSource()
  await shop.block('shop/api', 'shop/db')
  expect((await shop.review()).codes).not.toContain('connection-denied')
})

test('explain offers policy allow in a namespace that Portolan has closed', async () => {
  const shop = await closedSource()
  const { out } = await shop.run(
    'explain',
    'shop/deploy/web',
    'shop/db:5432',
    '--from',
    './cluster.yaml',
    '--from',
    './policies',
  )
  expect(out).toContain('portolan policy allow shop/web shop/db:5432 DIR')
})

test('policy diff warns if neither side has a workload', async () => {
  const shop = await closedSource()
  await shop.allow('shop/mail', 'shop/db:5432')
  expect((await shop.run('policy', 'diff', './base', './policies')).err).toContain('no connection was compared')
})
