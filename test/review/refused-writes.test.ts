/** The check is the only test of a write, so a review refuses and stores what `policy allow` and `policy block` do. */
import { describe, expect, test } from 'vitest'
import type { Call } from '../support/cluster-sketch'
import { statedCluster } from '../support/stated-cluster'

const workloads = ['shop/web', 'shop/api', 'shop/db']
const usual: Call = ['shop/api', 'shop/db', 8080]
const webToDb: Call = ['shop/web', 'shop/db', 8080, [8]]
const access = 'policies/shop/portolan-access.txt'

async function closedShop(...flags: string[]) {
  const shop = statedCluster({ workloads, calls: [usual] })
  await shop.close(...flags)
  shop.record({ workloads, calls: [usual, webToDb] })
  const item = (await shop.review()).items.find(({ title }) => title === 'shop/web → shop/db:8080')
  return { ...shop, id: item.id, verbs: item.choices.map(({ verb }) => verb) }
}

const refusal = (reason: string) => ({ code: 2, err: expect.stringContaining(reason) })

describe('a guarantee', () => {
  const never = 'shop/web -> shop/db:8080'
  const forbids = refusal(`the guarantee '${never}' forbids`)

  test('refuses the id of its connection', async () => {
    const { review, id, verbs } = await closedShop('--never', never)
    expect(await review('--allow', id)).toMatchObject(forbids)
    expect(verbs).toEqual(['deny'])
  })

  test.each([never, 'shop/* -> shop/db:8080'])('refuses the pattern %s', async (pattern) => {
    const shop = statedCluster({ workloads, calls: [usual] })
    await shop.close('--never', never)
    expect(await shop.review('--allow', pattern)).toMatchObject(forbids)
  })

  test('keeps a group from widening a line into it', async () => {
    const shop = statedCluster({ workloads, calls: [usual] })
    await shop.close('--never', never)
    await shop.review('--group', 'shop/*')
    expect(await shop.evaluate('shop/deploy/web', 'shop/deploy/db:8080')).toBe(1)
  })

  test('is stored with status 1 beside the line that it forbids', async () => {
    const shop = statedCluster({ workloads, calls: [usual] })
    await shop.close('--allow', never)
    expect(await shop.review('--never', never)).toMatchObject({
      code: 1,
      summary: { patterns: { guarantees: [{ pattern: never, status: 'violated' }] } },
    })
  })
})

describe('a denial', () => {
  const wide = 'shop/* -> shop/db:8080'

  test('is not listed inside a stated line, and its id gets the command that removes that line', async () => {
    const { review, read, id, verbs } = await closedShop('--allow', 'shop/* -> shop/*:*')
    const before = read(access)
    expect(await review('--deny', id)).toMatchObject(refusal("portolan policy remove 'shop/*' 'shop/*"))
    expect([verbs, read(access)]).toEqual([['allow'], before])
  })

  test('gets a command that removes the whole line, also if that is about every namespace', async () => {
    const shop = statedCluster({ workloads, calls: [usual] })
    await shop.close('--allow', '*/app=* -> */app=*:8080')
    const block = () =>
      shop.run('policy', 'block', 'shop/web', 'shop/db:8080', './policies', '--from', './cluster.yaml')
    expect((await block()).out).toContain("portolan policy remove '*/app=*' '*/app=*:8080'")
    await shop.run('policy', 'remove', '*/app=*', '*/app=*:8080', './policies')
    expect((await block()).code).toBe(0)
  })

  test('is not listed for a waiting range of which a stated line has a part, and the wait names that line', async () => {
    const ports = [33977, 46001, 37841, 50051, 41234, 58111]
    const shop = statedCluster({
      workloads,
      calls: [usual, ...ports.map((port): Call => ['shop/web', 'shop/db', port])],
    })
    const { items } = await shop.review('--start', 'all')
    await shop.review('--start', 'all', '--ask', items.find(({ title }) => title.startsWith('shop/web → shop/db')).id)
    const { waiting } = await shop.review('--allow', 'shop/* -> shop/db:40000')
    const { out } = await shop.print('--owner', 'shop')
    expect(out).not.toMatch(new RegExp(`--deny +${waiting[0].id}`))
    expect(out).toContain("portolan policy remove 'shop/*' shop/db:40000")
  })

  test('is not defeated by the line of its own wait, after the client has a new name', async () => {
    const shop = statedCluster({ workloads, calls: [usual, ['shop/web', '34.1.2.3 mail.example.org', 443, [8]]] })
    await shop.close('--allow', 'shop/api -> shop/web:8080')
    const item = (await shop.review()).items.find(({ title }) => title.includes('mail.example.org'))
    await shop.review('--ask', item.choices.find(({ effect }) => effect.kind === 'allow-internet').id)
    expect(shop.read(access)).toContain('wait shop/web -> internet:443')
    const { waiting } = await shop.review()
    const renamed = (text: string): string => text.replaceAll(/(name"?: ?"?)web\b/g, '$1front')
    for (const file of ['cluster.yaml', 'flows.jsonl']) shop.write(file, renamed(shop.read(file)))
    expect((await shop.print('--owner', 'shop')).out).toMatch(new RegExp(`--deny +${waiting[0].id}`))
    expect((await shop.review('--deny', waiting[0].id)).err).toBe('')
    expect(shop.read(access)).not.toContain('internet')
  })

  test('is not excused by the earlier answer that its connection may use the wider rule', async () => {
    const { review, run, id } = await closedShop('--allow', 'shop/* -> shop/*:*')
    expect((await review('--allow', id)).err).toBe('')
    expect((await run('policy', 'block', 'shop/web', 'shop/db:8080', './policies')).code).toBe(1)
  })

  test('refuses a pattern that would admit it', async () => {
    const { review, id } = await closedShop()
    await review('--deny', id)
    expect(await review('--allow', wide)).toMatchObject(refusal('would admit shop/web → shop/db:8080'))
  })
})

test('a baseline that would break a guarantee is not listed as a choice', async () => {
  const names = ['shop', 'pay', 'mail', 'docs'].map((name) => `${name}/web`)
  const shop = statedCluster({
    workloads: ['monitoring/prometheus', ...names],
    calls: names.slice(0, 3).map((name): Call => ['monitoring/prometheus', name, 9090]),
  })
  const { items } = await shop.review('--start', 'all', '--never', 'monitoring/prometheus -> docs/*')
  const { id, choices } = items.find(({ code }) => code === 'baseline-offered')
  expect(await shop.review('--start', 'all', '--allow', id)).toMatchObject(refusal('forbids'))
  expect(choices.map(({ verb }) => verb)).toEqual(['deny'])
})

test('a stored baseline that would break a guarantee in a new namespace fails no review', async () => {
  const names = ['shop', 'pay', 'mail', 'docs'].map((name) => `${name}/web`)
  const shop = statedCluster({
    workloads: ['monitoring/prometheus', ...names],
    calls: names.map((name): Call => ['monitoring/prometheus', name, 9090]),
  })
  const started = ['shop', 'pay', 'mail'].flatMap((name) => ['--start', name])
  const { items } = await shop.review(...started)
  await shop.review(...started, '--allow', items.find(({ code }) => code === 'baseline-offered').id)
  await shop.review('--never', 'monitoring/prometheus -> docs/*')
  const next = await shop.review('--start', 'docs')
  expect([next.code, next.items.map(({ title }) => title)]).toEqual([
    1,
    expect.arrayContaining(['monitoring/prometheus → docs/web:9090']),
  ])
})
