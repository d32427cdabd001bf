import { readdirSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { analyze } from '#query/analyze'
import { parsePolicies } from '../support/plain-network-policy'
import { access, closed, decisions, market, never, policyText, reporting, shop } from '../support/stated-cases'
import { statedCluster } from '../support/stated-cluster'

const [anyone, ownTeam] = ['* -> payments/db:5432', 'payments/* -> payments/db:5432']

describe('--except', () => {
  test('makes a guarantee hold without a rule, until --remove takes it back', async () => {
    const cluster = await closed()
    const specs = () => parsePolicies([policyText(cluster)]).map(({ spec }) => spec)
    const before = specs()
    const { code, summary } = await cluster.review('--never', anyone, '--except', ownTeam)
    expect([code, specs()]).toEqual([0, before])
    expect(summary.patterns).toMatchObject({ guarantees: [{ status: 'holds', exceptions: [ownTeam] }], allowed: [] })
    expect(cluster.read(decisions)).toContain(`except ${ownTeam} | from="${anyone}"`)
    expect((await cluster.review('--remove', ownTeam)).codes).toEqual(['guarantee-violated'])
  })

  test('belongs to one guarantee, and a pull request that adds it says so', async () => {
    const { review, copyPolicies } = await closed()
    await review('--never', anyone, '--never', '* -> payments/db')
    copyPolicies('base')
    expect((await review('--never', anyone, '--except', ownTeam)).items).toMatchObject([
      { title: 'never * -> payments/db' },
    ])
    expect((await review('--base', './base')).summary.patterns.narrowed).toMatchObject([
      { guarantee: anyone, pattern: ownTeam },
    ])
  })

  test.each([
    [['--except', ownTeam], 'needs its guarantee before it'],
    [['--deny', '0123abcd', '--except', ownTeam], 'needs a guarantee'],
    [['--never', anyone, '--except', '* -> payments/*'], 'leaves nothing'],
  ])('%j is refused', async (words, message) => {
    expect(await statedCluster(shop).review(...words)).toMatchObject({ code: 2, err: expect.stringContaining(message) })
  })
})

test('--deny refuses a pattern, names the two decisions that it could mean, and writes nothing', async () => {
  const cluster = await closed()
  const before = [cluster.read(decisions), policyText(cluster)]
  const { code, err } = await cluster.review('--deny', anyone)
  expect(code).toBe(2)
  expect(err).toContain("portolan policy block '*' payments/db:5432 DIR")
  expect(err).toContain(`--never '${anyone}'`)
  expect([cluster.read(decisions), policyText(cluster)]).toEqual(before)
})

describe('--remove with a connection', () => {
  const calls = [
    ...shop.calls,
    ['shop/web', 'shop/stock', 8080],
    ['shop/web', 'shop/stock', 9090],
    ['shop/web', '10.20.1.15 db.example.org', 5432],
    ['shop/web', '10.20.1.16', 5432],
  ] as const

  test.each([
    ['k8s', 'shop/stock:8080'],
    ['k8s', 'db.example.org:5432'],
    ['k8s', '10.20.1.16:5432'],
    ['cilium', 'shop/stock:8080'],
    ['cilium', 'db.example.org:5432'],
  ])('under %s, takes away only the call of %s', async (engine, server) => {
    const { review } = await closed({ ...shop, calls }, '--semantics', engine)
    await review('--allow', 'all')
    const { items, err } = await review('--remove', `shop/web -> ${server}`)
    expect(
      items.filter(({ kind }) => kind === 'denied').map(({ title }) => title),
      err,
    ).toEqual([`shop/web → ${server}`])
  })

  test('is refused if a wider pattern or rule has it', async () => {
    const { review, read, write } = await closed()
    const before = read(access)
    await review('--allow', 'shop/web -> 10.30.0.0/24:22')
    expect((await review('--remove', 'shop/web -> 10.30.0.0/25:22')).err).toContain('remove that pattern instead')
    write(access, before)
    expect((await review('--remove', 'shop/web -> 10.30.0.0/25:22')).err).toContain('would also close')
  })
})

test('an allowed pattern beside a rule for everyone has a warning', async () => {
  const { print, write } = await closed()
  const spec = '{podSelector: {matchLabels: {app: api}}, ingress: [{ports: [{port: 8080}]}]}'
  write(
    'policies/open.yaml',
    `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: open, namespace: shop}, spec: ${spec}}`,
  )
  const { out, err } = await print('--allow', 'nodes -> shop/api:8080')
  expect(out + err).toContain('limits nothing')
})

describe('with a directory for each namespace', () => {
  async function inDirectories() {
    const cluster = statedCluster(market)
    await cluster.close()
    const files = () =>
      readdirSync(cluster.path('policies'), { recursive: true, encoding: 'utf8' })
        .filter((name) => name.includes('.'))
        .map((name) => ({ name, text: cluster.read(`policies/${name}`) }))
    const filesWith = (line: string) =>
      files()
        .flatMap(({ name, text }) => (name.endsWith('.txt') && text.includes(line) ? name : []))
        .sort()
    return { ...cluster, files, filesWith }
  }

  test('a guarantee about several namespaces goes to the root, and later decisions of one namespace do not', async () => {
    const { review, filesWith } = await inDirectories()
    await review('--never', '* -> internet', '--never', never, '--allow', '* -> 10.9.0.1:123')
    await review('--never', 'shop/web -> nodes')
    expect(filesWith('* -> internet')).toEqual(['portolan-decisions.txt'])
    expect(filesWith(never)).toEqual(['dev/', 'payments/', ''].map((folder) => `${folder}portolan-decisions.txt`))
    expect(filesWith('-> nodes')).toEqual(['shop/portolan-decisions.txt'])
    const repeating = ['dev/', 'payments/', 'shop/'].map((folder) => `${folder}portolan-access.txt`)
    expect(filesWith('allow * -> 10.9.0.1:123')).toEqual(repeating)
    await review('--remove', '* -> 10.9.0.1:123')
    expect(filesWith('allow *')).toEqual([])
  })

  test('the library reads the decisions of every directory', async () => {
    const { write, read, files } = await inDirectories()
    write('policies/payments/portolan-decisions.txt', `deny ${never}\n`)
    write('policies/reporting.yaml', reporting())
    const input = (name: string) => [{ name, text: read(name) }]
    const { summary } = analyze({ manifests: input('cluster.yaml') }).review({
      files: files(),
      namespace: 'dev',
      flows: input('flows.jsonl'),
    })
    expect(summary.patterns.guarantees).toMatchObject([{ pattern: never, status: 'violated' }])
  })

  test('the library states a guarantee only with never', async () => {
    const { read, files } = await inDirectories()
    const input = (name: string) => [{ name, text: read(name) }]
    const review = (more) =>
      analyze({ manifests: input('cluster.yaml') }).review({ files: files(), flows: input('flows.jsonl'), ...more })
    expect(() => review({ deny: [never] })).toThrow(/deny takes the id of an item/)
    expect(review({ never: [never] }).changed.map(({ text }) => text)).toContainEqual(
      expect.stringContaining(`never ${never}`),
    )
  })

  test('a misnamed decisions file has one warning', async () => {
    const { write, print } = await inDirectories()
    write('policies/portolan_decisions.txt', `deny ${never}\n`)
    const { out, err } = await print()
    expect((out + err).match(/portolan_decisions\.txt/g)).toHaveLength(1)
  })
})

test('a denial with a typed arrow fails a change after its connection has left the record', async () => {
  const { review, write, read, copyPolicies } = await closed(market)
  write(decisions, `${read(decisions)}deny 0123abcd dev/tool -> payments/db:5432\n`)
  copyPolicies('base')
  write('policies/reporting.yaml', reporting('{matchLabels: {app: tool}}'))
  expect((await review('--base', './base')).codes).toContain('connection-admitted')
})
