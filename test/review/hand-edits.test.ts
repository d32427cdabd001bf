/** `policy compile`: each edit by hand of the lines or of the policies. */
import { rmSync, writeFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { closedSource, ofPay, ofShop, sourceSketch } from '../support/closed-source'
import { combinations } from '../support/variants'

const ofDb = 'policies/shop/shop.db-deployment.networkpolicy.yaml'
const ruleForWeb =
  '    - from: [{podSelector: {matchLabels: {app: web}}}]\n      ports: [{port: 5432, protocol: TCP}]\n'

async function withWait() {
  const shop = await closedSource()
  shop.record({ ...sourceSketch, calls: [...sourceSketch.calls, ['shop/web', 'shop/db', 5432, [9]]] })
  const { items } = await shop.review()
  await shop.review('--ask', items.find(({ title }) => title === 'shop/web → shop/db:5432').id)
  return shop
}

describe.each([
  ['with', false],
  ['without', true],
])('%s the comments of the policies', (_, dropsComments) => {
  async function open(opening = closedSource) {
    const shop = await opening()
    if (dropsComments) shop.dropComments()
    return shop
  }

  test('unchanged files agree, and stay as they are', async () => {
    const shop = await open()
    const before = shop.files()
    expect([(await shop.compile('--check')).code, (await shop.compile()).code]).toEqual([0, 0])
    expect(shop.files()).toEqual(before)
  })

  test('a typed line gets a rule at each end', async () => {
    const shop = await open()
    shop.type(ofShop, 'allow shop/web -> shop/db:5432')
    const before = shop.files()
    expect([(await shop.compile('--check')).code, shop.files()]).toEqual([1, before])
    expect(await shop.compile()).toMatchObject({ code: 0, out: expect.stringContaining('shop/web → shop/db:5432') })
    expect(await shop.works('shop/web', 'shop/db:5432')).toBe(true)
  })

  test('a deleted rule is written again', async () => {
    const shop = await open()
    const before = shop.specs()
    rmSync(shop.path(ofDb))
    expect([(await shop.compile()).code, shop.specs()]).toEqual([0, before])
  })

  test('a default deny that selects only some pods is no default deny', async () => {
    const shop = await open()
    const path = 'policies/shop/zz-shop.default-deny-ingress.networkpolicy.yaml'
    const specs = shop.specs()
    shop.edit(path, (text) => text.replace('podSelector: {}', 'podSelector: {matchLabels: {app: db}}'))
    const refusal = { code: 2, err: expect.stringMatching(/default-deny-ingress.*no longer selects every pod of shop/) }
    expect([await shop.compile('--check'), await shop.compile()]).toMatchObject([refusal, refusal])
    rmSync(shop.path(path))
    expect([(await shop.compile()).code, shop.specs()]).toEqual([0, specs])
  })

  test('an added rule stops it, with the line that keeps the rule and the way to discard it', async () => {
    const shop = await open()
    shop.edit(ofDb, (text) => text + ruleForWeb)
    const before = shop.files()
    const { code, err } = await shop.compile()
    expect([code, shop.files()]).toEqual([2, before])
    expect(err).toMatch(/allow shop\/web -> shop\/db:5432.*delete it from the policy.*policy compile/s)
  })

  test.each([
    ['allow', true],
    ['deny', false],
  ])('a wait that becomes %s is answered', async (verb, works) => {
    const shop = await open(withWait)
    shop.edit(ofShop, (text) => text.replace(/^wait /m, `${verb} `))
    expect((await shop.compile()).code).toBe(0)
    expect(await shop.review()).toMatchObject({ code: 0, waiting: [] })
    expect(await shop.works('shop/web', 'shop/db:5432')).toBe(works)
  })

  test('a comment, a label and a policy of a person stay', async () => {
    const shop = await open()
    const own =
      'apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {name: ours, namespace: shop}\nspec:\n  podSelector: {matchLabels: {app: mail}}\n  ingress: [{ports: [{port: 25}]}]\n'
    shop.write('policies/shop/ours.yaml', own)
    shop.edit(ofDb, (text) => `# Ask the database team.\n${text}`)
    shop.type(ofShop, '# The nightly report', 'allow shop/mail -> shop/db:5432')
    expect((await shop.compile()).code).toBe(0)
    expect(shop.read('policies/shop/ours.yaml')).toBe(own)
    expect(shop.read(ofDb)).toContain('# Ask the database team.')
    expect(shop.read(ofShop)).toContain('# The nightly report\nallow shop/mail -> shop/db:5432')
  })
})

describe('a deleted line', () => {
  test('loses its rules, and no choice in bulk restores them', async () => {
    const shop = await closedSource()
    shop.deleteLine(ofShop, 'allow shop/api -> shop/db')
    expect(await shop.compile()).toMatchObject({ code: 0, out: expect.stringContaining('shop/api → shop/db:5432') })
    expect((await shop.review('--allow', 'usual')).code).toBe(1)
    expect(await shop.works('shop/api', 'shop/db:5432')).toBe(false)
  })

  test('stops the command if no digest and no comment shows that the rules were compiled for it', async () => {
    const shop = await closedSource()
    shop.edit(ofDb, (text) => text.replaceAll(/ *#.*/g, ''))
    shop.deleteLine(ofShop, 'allow shop/api -> shop/db')
    expect(await shop.compile()).toMatchObject({
      code: 2,
      err: expect.stringContaining('no line has the ingress rule'),
    })
  })

  test('loses its rules in a policy without digests, as releases before 0.8.0 printed it', async () => {
    const shop = await closedSource()
    shop.edit(ofDb, (text) => text.replaceAll(/ # rule .*/g, ''))
    shop.deleteLine(ofShop, 'allow shop/api -> shop/db')
    expect([(await shop.compile()).code, shop.read(ofDb)]).toEqual([0, expect.not.stringContaining('app: api')])
  })

  test('of a wait blocks its connection, which is a question again', async () => {
    const shop = await withWait()
    shop.deleteLine(ofShop, 'wait ')
    expect((await shop.compile()).code).toBe(0)
    expect(await shop.works('shop/web', 'shop/db:5432')).toBe(false)
    expect((await shop.review()).items.map(({ title }) => title)).toEqual(['shop/web → shop/db:5432'])
  })

  test('of a denial opens what a wider line allows', async () => {
    const shop = await closedSource()
    await shop.allow('shop/web', '10.20.0.0/22:5432')
    await shop.block('shop/web', '10.20.1.9:5432')
    expect(await shop.works('shop/web', '10.20.1.9:5432')).toBe(false)
    shop.deleteLine(ofShop, 'deny ')
    expect((await shop.compile()).code).toBe(0)
    expect(await shop.works('shop/web', '10.20.1.9:5432')).toBe(true)
  })

  test('of the namespace stops the command', async () => {
    const shop = await closedSource()
    shop.deleteLine(ofShop, 'namespace ')
    expect(await shop.compile()).toMatchObject({ code: 2, err: expect.stringContaining('namespace shop') })
  })
})

test('a deleted access file stops the command', async () => {
  const shop = await closedSource()
  rmSync(shop.path(ofShop))
  const before = shop.files()
  expect([(await shop.compile()).code, shop.files()]).toEqual([2, before])
})

test('every policy follows from the lines alone', async () => {
  const shop = await withWait()
  await shop.allow('shop/api', 'internet:443')
  await shop.block('shop/api', '203.0.114.66')
  const before = shop.specs()
  shop.deletePolicies()
  expect([(await shop.compile()).code, shop.specs()]).toEqual([0, before])
})

describe('a line at one end only', () => {
  test('is compiled there, and the other end is named with the command that settles it', async () => {
    const shop = await closedSource()
    shop.type(ofShop, 'allow shop/web -> pay/ledger:9000')
    const { code, out } = await shop.compile()
    expect([code, out]).toEqual([1, expect.stringContaining('policy allow shop/web pay/ledger:9000')])
    expect(shop.read(ofShop)).toContain('workload pay/ledger Deployment app=ledger')
    expect(await shop.works('shop/web', 'pay/ledger:9000')).toBe(false)
    shop.type(ofPay, 'allow shop/web -> pay/ledger:9000')
    expect((await shop.compile()).code).toBe(0)
    expect(await shop.works('shop/web', 'pay/ledger:9000')).toBe(true)
  })

  test('is also reported after a deletion', async () => {
    const shop = await closedSource()
    shop.deleteLine(ofPay, 'allow shop/api -> pay/gateway')
    expect((await shop.compile()).code).toBe(1)
    expect(await shop.works('shop/api', 'pay/gateway:8443')).toBe(false)
  })
})

test('a misspelled workload is named with its line and the nearest name, and nothing is written', async () => {
  const shop = await closedSource()
  shop.type(ofShop, 'allow shop/mail -> shop/db:5432', 'allow shop/wbe -> shop/db:5432')
  const before = shop.files()
  const { code, err } = await shop.compile('--from', './cluster.yaml')
  expect([code, shop.files()]).toEqual([2, before])
  expect(err).toMatch(/portolan-access\.txt:\d+.*shop\/wbe.*shop\/web/s)
})

test('a typed line is no exception to a guarantee', async () => {
  const shop = await closedSource(sourceSketch, '--never', 'shop/web -> shop/db')
  shop.type(ofShop, 'allow shop/web -> shop/db:5432')
  expect((await shop.compile()).code).not.toBe(0)
  expect((await shop.review()).code).toBe(1)
})

describe('a write besides policy compile', () => {
  type Shop = Awaited<ReturnType<typeof closedSource>>
  const edits = [
    {
      name: 'a typed line',
      edit: (shop: Shop) => shop.type(ofShop, 'allow shop/web -> shop/db:5432'),
      message: 'No rule has shop/web -> shop/db:5432',
    },
    {
      name: 'a deleted line',
      edit: (shop: Shop) => shop.deleteLine(ofShop, 'allow shop/api -> shop/db'),
      message: 'A rule still admits shop/api -> shop/db:5432',
    },
    {
      name: 'a deleted policy',
      edit: (shop: Shop) => rmSync(shop.path(ofDb)),
      message: 'No rule has shop/api -> shop/db:5432',
    },
    {
      name: 'an added rule',
      edit: (shop: Shop) => shop.edit(ofDb, (text) => text + ruleForWeb),
      message: '    allow shop/web -> shop/db:5432\n',
    },
    {
      name: 'a changed port',
      edit: (shop: Shop) => shop.edit(ofDb, (text) => text.replace('port: 5432', 'port: 5433')),
      message: '    allow shop/api -> shop/db:5433\n',
    },
  ]
  const writes = [
    { command: 'policy allow', write: (shop: Shop) => shop.allow('shop/mail', 'shop/web:8080') },
    { command: 'policy block', write: (shop: Shop) => shop.block('shop/web', 'shop/api') },
    { command: 'a review', write: (shop: Shop) => shop.review('--allow', 'shop/mail -> shop/api:9090') },
  ]

  test.each(combinations(edits, writes).map(([edit, write]) => ({ ...edit, ...write })))(
    '$command writes nothing after $name',
    async ({ edit, write, message }) => {
      const shop = await closedSource()
      edit(shop)
      const before = shop.files()
      expect(await write(shop)).toMatchObject({ code: 2, err: expect.stringContaining(message) })
      expect(shop.files()).toEqual(before)
    },
  )

  test.each(writes)('$command prints the command that compiles its directory', async ({ write }) => {
    const shop = await closedSource()
    shop.type(ofShop, 'allow shop/web -> shop/db:5432')
    expect((await write(shop)).err).toMatch(/portolan policy compile \S*policies$/m)
  })

  test.each(writes)('$command names the policy whose comments it drops', async ({ write }) => {
    const shop = await closedSource()
    for (const name of ['web', 'api'])
      shop.edit(ofDb.replace('db', name), (text) => text.replace('spec:\n', '$&  # Ask the shop team.\n'))
    expect(JSON.stringify(await write(shop))).toMatch(/Your comments inside the spec of/)
  })

  test('goes ahead if the command itself settles the difference', async () => {
    const shop = await closedSource()
    const before = shop.specs()
    shop.edit(ofDb, (text) => text + ruleForWeb)
    expect((await shop.block('shop/web', 'shop/db:5432')).code).toBe(0)
    rmSync(shop.path(ofDb))
    expect([(await shop.allow('shop/api', 'shop/db:5432')).code, shop.specs()]).toEqual([0, before])
  })

  test('is not stopped by an edit in another namespace', async () => {
    const shop = await closedSource()
    shop.edit(ofDb, (text) => text + ruleForWeb)
    expect((await shop.allow('pay/gateway', '10.9.0.0/24:443')).code).toBe(0)
    expect(shop.read(ofDb)).toContain(ruleForWeb)
  })

  test('keeps an accepted rule, which 0.13.0 has stored as a line without a rule', async () => {
    const shop = await closedSource()
    shop.edit(ofDb, (text) => text + ruleForWeb)
    shop.type(ofShop, 'allow shop/app=web -> shop/app=db:5432 | by=accepted only=ingress')
    expect((await shop.allow('shop/mail', 'shop/db:5432')).code).toBe(0)
    expect([shop.read(ofDb), (await shop.compile('--check')).err]).toEqual([expect.stringContaining('app: web'), ''])
  })
})

test('a review that decides nothing judges an edited policy as it is, also if it assumes a default deny', async () => {
  const shop = await closedSource()
  shop.edit(ofDb, (text) => text + ruleForWeb)
  rmSync(shop.path('policies/shop/zz-shop.default-deny-ingress.networkpolicy.yaml'))
  const before = shop.files()
  const { items } = await shop.review()
  expect(items.map(({ code }) => code)).toEqual(expect.arrayContaining(['rule-unused', 'default-deny-missing']))
  expect([(await shop.review('--allow', 'usual')).code, shop.files()]).toEqual([2, before])
})

test('a line of the review for any client is no conflict with a guarantee that the other end keeps', async () => {
  const shop = await closedSource(sourceSketch, '--never', 'shop/db -> pay/*')
  shop.type(ofPay, 'allow everyone -> pay/gateway:8443 | by=id')
  expect((await shop.compile()).code).toBe(0)
  expect(await shop.works('shop/db', 'pay/gateway:8443')).toBe(false)
})

test('a typed group widens the lines of its members, and its deletion undoes that', async () => {
  const shop = await closedSource()
  await shop.block('shop/web', 'shop/db:5432')
  const before = shop.read(ofShop)
  shop.type(ofShop, 'group shop/*')
  expect((await shop.compile()).code).toBe(0)
  expect([await shop.works('shop/db', 'shop/api:8080'), await shop.works('shop/web', 'shop/db:5432')]).toEqual([
    true,
    false,
  ])
  expect(shop.read(ofShop)).not.toContain('_group=')
  shop.deleteLine(ofShop, 'group ')
  expect(await shop.compile()).toMatchObject({ code: 0, err: '' })
  expect([await shop.works('shop/db', 'shop/api:8080'), shop.read(ofShop)]).toEqual([false, before])
})

test('a direction that is typed as open is refused while its default deny exists', async () => {
  const shop = await closedSource()
  shop.edit(ofShop, (text) => text.replace('namespace shop', 'namespace shop | egress=open'))
  expect(await shop.compile()).toMatchObject({ code: 2, err: expect.stringContaining('still deny that by default') })
})

test('a merge conflict that Git no longer lists names the commands that repair it', async () => {
  const shop = await closedSource()
  shop.edit(ofDb, (text) => `<<<<<<< HEAD\n${text}=======\n${text}>>>>>>> theirs\n`)
  expect((await shop.compile()).err).toMatch(/portolan policy compile \S+\n.*git checkout --merge/)
})

describe('a denial', () => {
  test('that is typed around a stated line says that it leaves that line open', async () => {
    const shop = await closedSource()
    await shop.allow('shop/api', 'internet:443')
    shop.copyPolicies('base')
    shop.type(ofShop, 'deny shop/api -> internet')
    const spared = /leaves\s+shop\/api → internet:443\s+open/
    expect((await shop.compile()).out).toMatch(spared)
    expect(JSON.stringify((await shop.review('--base', './base')).findings)).toMatch(spared)
  })

  test('in the file of the other end stops a line that would open it', async () => {
    const shop = await closedSource()
    await shop.allow('shop/*', 'pay/ledger:9000')
    shop.deleteLine(ofShop, 'allow shop/* ')
    shop.type(ofPay, 'deny shop/web -> pay/ledger:9000')
    await shop.compile()
    shop.type(ofShop, 'allow shop/web -> pay/ledger:9000')
    const before = shop.files()
    const { code, err } = await shop.compile()
    expect([code, shop.files(), err]).toEqual([2, before, expect.stringMatching(/pay\/portolan-access.txt:\d+ denies/)])
  })

  test('that a handwritten policy admits is a conflict', async () => {
    const shop = await closedSource()
    await shop.block('shop/web', 'shop/db:5432')
    const spec = '{podSelector: {}, ingress: [{from: [{podSelector: {}}]}], egress: [{to: [{podSelector: {}}]}]}'
    const head = 'apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {name: inside, namespace: shop}'
    shop.write('policies/shop/ours.yaml', `${head}\nspec: ${spec}\n`)
    expect(await shop.compile()).toMatchObject({ code: 1, out: expect.stringMatching(/Cause.*shop\/inside/s) })
  })

  test('in a file above the namespaces conflicts with a line that admits it', async () => {
    const shop = await closedSource()
    shop.write('policies/portolan-access.txt', 'format 3\ndeny shop/api -> shop/db:5432\n')
    expect(await shop.compile()).toMatchObject({ code: 1, out: expect.stringContaining('shop/api → shop/db:5432') })
  })
})

test('a label that changes in one file is a conflict, until the file of the other end has it too', async () => {
  const shop = await closedSource()
  const relabel = (text: string): string => text.replace('Deployment app=gateway', 'Deployment app=gate')
  shop.edit(ofPay, relabel)
  expect(await shop.compile()).toMatchObject({
    code: 1,
    out: expect.stringMatching(/shop\/portolan-access.txt\s+lacks/),
  })
  shop.edit(ofShop, relabel)
  expect((await shop.compile()).code).toBe(0)
  expect((await shop.compile('--from', './cluster.yaml')).out).toMatch(
    /^OK.*\+ workload pay\/gateway Deployment app=gateway/s,
  )
})

describe('beside a group and a handwritten rule at the other end', () => {
  async function grouped() {
    const shop = await closedSource()
    const peers = [{ podSelector: { matchLabels: { app: 'gateway' } } }]
    const spec = {
      podSelector: { matchLabels: { app: 'ledger' } },
      policyTypes: ['Ingress'],
      ingress: [{ from: peers, ports: [{ port: 9000 }] }],
    }
    const metadata = { name: 'ledger', namespace: 'pay' }
    shop.write(
      'policies/pay/ledger.yaml',
      JSON.stringify({ apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata, spec }),
    )
    shop.deleteLine(ofPay, 'allow pay/gateway -> pay/ledger')
    await shop.compile()
    const { items } = await shop.review()
    await shop.review('--allow', items.find(({ code }) => code === 'connection-denied').id)
    const before = shop.files()
    await shop.review('--group', 'pay/*')
    return { shop, before }
  }

  test('deleting the line of a call closes it', async () => {
    const { shop } = await grouped()
    expect(shop.read(ofPay).match(/^allow pay\/gateway -> pay\/ledger/gm)).toHaveLength(1)
    shop.deleteLine(ofPay, 'allow pay/gateway -> pay/ledger')
    expect([(await shop.compile()).code, await shop.works('pay/gateway', 'pay/ledger:9000')]).toEqual([0, false])
  })

  test('deleting the line of the group restores the sync wave', async () => {
    const { shop, before } = await grouped()
    const wavesOf = (files) => Object.values(files).flatMap((text: string) => text.match(/sync-wave: .*/g) ?? [])
    expect(wavesOf(shop.files())).not.toEqual(wavesOf(before))
    shop.deleteLine(ofPay, 'group ')
    await shop.compile()
    expect(wavesOf(shop.files())).toEqual(wavesOf(before))
  })
})

test('a manifest that is not UTF-8 is named', async () => {
  const shop = await closedSource()
  const manifest = '# caf\u00e9\napiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {name: ours}\n'
  writeFileSync(shop.path('policies/shop/ours.yaml'), manifest, 'latin1')
  expect(await shop.compile('--check')).toMatchObject({ code: 2, err: expect.stringMatching(/ours\.yaml.* not UTF-8/) })
})
