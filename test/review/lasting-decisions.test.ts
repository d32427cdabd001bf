/** A decision holds without its flows and under a new name, and a call that merely passes is not one. */

import { readdirSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { accessCase, titlesOf } from '../support/access-cases'
import type { Call } from '../support/cluster-sketch'
import { statedCluster } from '../support/stated-cluster'
import { expandLines } from '../support/stored-lines'

const [access, decisions] = ['portolan-access.txt', 'portolan-decisions.txt']
const [mailToDb, webToDb] = ['039d4032', '7197ffa5']

describe('a call that only passes through the rule of its group', () => {
  test('becomes a question when the group is removed', async () => {
    const { review, reaches } = accessCase('group-intruder')
    const result = await review('--remove', 'shop/part=search')
    expect(titlesOf(result, 'connection-denied'), result.err).toEqual(['shop/cold → shop/db:5432'])
    expect(await reaches('shop/cold -> shop/db:5432')).toBe(false)
  })

  test('gets no rule when the group is repeated for a guarantee', async () => {
    const { review, reaches } = accessCase('group-intruder')
    await review('--never', 'shop/cold -> shop/db')
    const result = await review('--group', 'shop/part=search')
    expect(titlesOf(result, 'connection-denied'), result.err).toEqual(['shop/cold → shop/db:5432'])
    expect(await reaches('shop/cold -> shop/db:5432')).toBe(false)
  })
})

test('the rules of a group are listed after its line is deleted', async () => {
  const { review, edit } = accessCase('group-intruder')
  await review('--never', 'shop/db -> internet')
  edit(access, (text) => text.replace(/^group .*\n/m, ''))
  expect(titlesOf(await review(), 'rule-exceeds').join()).toContain('shop/part=search -> shop/app=db on 5432')
})

test('an applied policy that a group has replaced is no bypass', async () => {
  const result = await accessCase('group-entrance').review('--group', 'shop/*')
  expect([result.code, titlesOf(result, 'applied-policy-open')]).toEqual([0, []])
})

test('the command that applies the files also deletes such a policy', async () => {
  const { out } = await accessCase('group-entrance').print('--group', 'shop/*')
  expect(out.replaceAll(/\s+/g, ' ')).toMatch(/Applied, but no longer in the files: .* Apply portolan policy apply/)
  expect(out).not.toContain('nothing prunes it')
})

test('a change that widens a selector is not verified', async () => {
  const { print, path } = accessCase('any-namespace')
  const { out } = await print('--base', path('base'))
  expect(out).not.toContain('Verified')
  expect(out.replaceAll(/\s+/g, ' ')).toContain('only a part of it was recorded or declared')
})

describe('a denial whose flows have left the record', () => {
  test('limits a group', async () => {
    const { review, reaches } = accessCase('old-denial')
    expect((await review('--group', 'shop/part=search')).code).toBe(0)
    expect(await reaches('shop/cold -> shop/db:5432')).toBe(false)
  })

  test('keeps a rule that would admit it from being proposed', async () => {
    const { questions, items } = await accessCase('old-denial-name').review()
    const proposed = questions.flatMap(({ choices }) => choices.filter(({ isSuggested }) => isSuggested))
    expect(proposed.flatMap(({ args }) => args)).not.toContain('8c83b94b')
    expect(items.flatMap(({ choices }) => choices).map(({ args }) => args.join(' '))).not.toContain('--allow 8c83b94b')
    expect(items.flatMap(({ facts }) => facts.map(({ kind }) => kind))).toContain('rule-against-denial')
  })
})

test('a denial follows a workload that keeps its selector under a new name', async () => {
  const { review, reviewWith, reaches } = accessCase('two-waits-shop')
  await review('--deny', webToDb)
  expect(titlesOf(await reviewWith('two-waits-renamed', '--allow', 'all'), 'connection-denied')).toEqual([])
  expect(await reaches('shop/site -> shop/db:5432', 'two-waits-renamed')).toBe(false)
})

test('a rule for the internet is refused beside a denied name, although that was never recorded', async () => {
  const result = await accessCase('declared').review('--allow', 'b795ec6d', '--deny', '88fd7c0e', '--allow', 'usual')
  expect(result).toMatchObject({
    code: 2,
    err: expect.stringContaining('would admit shop/web → stats.example.net:443'),
  })
})

test('a pattern names the other workload that its rules admit', async () => {
  const { review } = accessCase('twin')
  await review('--allow', 'd04fb113', '--allow', 'ede6bd03', '--allow', 'usual')
  const { findings } = await review('--allow', 'shop/deployment/api -> 10.30.0.5:8200')
  expect(findings.map(({ message }) => message).join()).toContain('Deployment shop/console has the labels of api')
})

describe('a waiting connection', () => {
  test.each([
    ['after a rename', 'wait-renamed', 'wait-renamed', 'febf6d34'],
    ['after its address has gained a name', 'wait-named', 'wait-named', 'a061252a'],
    ['without its client and its flows', 'wait-gone', 'wait-gone', '5aee2fc5'],
    ['if the record has only the new name', 'two-waits-shop', 'two-waits-renamed', webToDb],
    ['after its client was deleted', 'two-waits-shop', 'two-waits-deleted', webToDb],
  ])('can be blocked %s', async (_, name, record, id) => {
    const { review, read, path } = accessCase(name, { record })
    const result = await review('--deny', id)
    expect([result.err, titlesOf(result, 'connection-admitted')]).toEqual(['', []])
    expect(read(decisions) + expandLines(read(access))).not.toContain(`wait ${id}`)
    expect(read(access)).toMatch(/^deny /m)
    const policies = readdirSync(path('policies')).filter((file) => file.endsWith('.yaml'))
    expect(policies.map(read).join()).not.toMatch(new RegExp(`#.*${id}|wait ${id}`))
  })

  test('keeps its owner after a rename, and after a deletion', async () => {
    const { review, reviewWith } = accessCase('two-waits-shop')
    const ownerWith = async (record: string) => (await reviewWith(record)).items.find(({ id }) => id === webToDb).owners
    expect(await ownerWith('two-waits-renamed')).toEqual(['front'])
    await review('--allow', mailToDb)
    expect(await ownerWith('two-waits-deleted')).toEqual(['front'])
  })

  test('ends with its rules', async () => {
    const { review, read } = accessCase('two-waits-shop', { record: 'two-waits-deleted' })
    expect((await review('--remove', '099be314')).items.map(({ id }) => id)).not.toContain(webToDb)
    expect(read(decisions)).not.toContain(`wait ${webToDb}`)
  })

  test('says that a workload needs its own label, if no selector can block it alone', async () => {
    const { print, review } = accessCase('wait-same-labels')
    expect((await print('--owner', 'shop')).out).toContain('a label of its own')
    expect(await review('--deny', '1e0dabbf')).toMatchObject({ code: 2, err: expect.stringContaining('the line at') })
  })

  test('stays answered after a merge has restored its line', async () => {
    const { review, read, edit } = accessCase('two-waits-shop')
    const waiting = read(decisions)
    await review('--allow', mailToDb, '--deny', webToDb)
    edit(decisions, (text) => text + waiting)
    expect(await review()).toMatchObject({ code: 0, items: [] })
  })

  test('can be asked about again on the day of its answer', async () => {
    const { review } = accessCase('two-waits-shop')
    await review('--allow', mailToDb, '--allow', webToDb)
    await review('--ask', mailToDb)
    expect((await review()).waiting.map(({ id }) => id)).toEqual([mailToDb])
  })

  test('is answered by its exact pattern', async () => {
    const { review, read } = accessCase('two-waits-shop')
    await review('--allow', 'shop/web -> shop/db:5432')
    expect(expandLines(read(access)).match(/^wait \w+/gm)).toEqual([`wait ${mailToDb}`])
  })

  test('can be answered without a record', async () => {
    const { withoutRecord, review, reaches } = accessCase('two-waits-shop')
    expect((await withoutRecord('--allow', mailToDb)).err).toBe('')
    expect((await withoutRecord('--deny', webToDb)).err).toBe('')
    expect([await reaches('shop/mail -> shop/db:5432'), await reaches('shop/web -> shop/db:5432')]).toEqual([
      true,
      false,
    ])
    expect((await review()).code).toBe(0)
  })

  test('is refused with a date in the future', async () => {
    const { review, edit } = accessCase('two-waits-shop')
    edit(decisions, (text) => text.replace('since=2026', 'since=2206'))
    expect(await review()).toMatchObject({
      code: 2,
      err: expect.stringMatching(/decisions.txt:\d+: since=2206-\S+ is in the future/),
    })
  })

  test('is dated by the clock, and not by a flow from the future', async () => {
    const { review, read, path } = accessCase('two-waits-shop', { directory: 'new' })
    await review('--flows', path('future.jsonl'), '--ask', webToDb)
    expect(Date.parse(/^wait .*date=(\S+)/m.exec(read(access))[1])).toBeLessThanOrEqual(Date.now())
  })
})

test('a wait rests while its namespace has no workload, and its rule at the server is listed as unused', async () => {
  const shop = { workloads: ['shop/web', 'shop/db'], calls: [['shop/web', 'shop/db', 5432]] } as const
  const rare: Call = ['lab/tool', 'shop/db', 5432, [8]]
  const withLab = { workloads: [...shop.workloads, 'lab/tool'], calls: [...shop.calls, rare] }
  const { review, close, record } = statedCluster(withLab)
  const { id } = (await review('--start', 'all')).items.find(({ title }) => title === 'lab/tool → shop/db:5432')
  await close('--ask', id)
  record(shop)
  expect(titlesOf(await review(), 'rule-unused').join()).toContain('app=tool')
  record(withLab)
  expect((await review()).waiting.map((wait) => wait.id)).toEqual([id])
})

describe('a denial without its flows, whose client has a new name and the same selector', () => {
  const days = [1, 2, 3, 4, 5, 6, 7, 8, 9]

  /** `later` are the calls of the record after the rename. */
  async function afterRename(denied: Call, later: readonly Call[]) {
    const usual: Call = ['shop/web', 'shop/db', 8080]
    const workloads = ['shop/web', 'shop/db']
    const cluster = statedCluster({ workloads, calls: [usual, denied] })
    const { items } = await cluster.review('--start', 'all')
    await cluster.close('--deny', items.find(({ title }) => title.endsWith(`:${denied[2]}`)).id)
    cluster.record({ workloads, calls: [usual, ...later] })
    for (const file of ['cluster.yaml', 'flows.jsonl'])
      cluster.write(file, cluster.read(file).replaceAll(/(name: |"name":")web/g, '$1site'))
    return cluster
  }

  test('is left out of a range of ports', async () => {
    const changing = days.map((day): Call => ['shop/web', 'shop/db', 9000 + day * 1000, [day]])
    const { review, evaluate } = await afterRename(['shop/web', 'shop/db', 9229, [1]], changing)
    const range = (await review()).items.flatMap(({ choices }) => choices).find(({ effect }) => effect.exceptPorts)
    await review(...range.args)
    const verdictAt = (port: number) => evaluate('shop/deploy/site', `shop/deploy/db:${port}`)
    expect([await verdictAt(9228), await verdictAt(9229)]).toEqual([0, 1])
  })

  test('is left out of the internet', async () => {
    const { review, evaluate } = await afterRename(['shop/web', '21.1.1.1', 443, [1]], [])
    expect((await review('--allow', 'shop/site -> internet:443')).err).toBe('')
    const verdictOf = (address: string) => evaluate('shop/deploy/site', `${address}:443`)
    expect([await verdictOf('21.1.1.2'), await verdictOf('21.1.1.1')]).toEqual([0, 1])
  })

  test('is open if a rule admits it', async () => {
    const { review, write } = await afterRename(['shop/web', 'shop/db', 9229, [1]], [])
    expect((await review('--allow', 'shop/* -> shop/db:9229')).code).toBe(2)
    const rules =
      'ingress: [{from: [{podSelector: {}}], ports: [{port: 9229}]}], egress: [{to: [{podSelector: {}}], ports: [{port: 9229}]}]'
    write(
      'policies/debug.yaml',
      `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {namespace: shop, name: debug}, spec: {podSelector: {}, ${rules}}}`,
    )
    const result = await review()
    expect(titlesOf(result, 'connection-admitted')).toEqual(['shop/site → shop/db:9229'])
  })
})

describe('a wait between two namespaces', () => {
  const sketch = {
    workloads: ['shop/web', 'shop/db', 'lab/tool'],
    calls: [
      ['shop/web', 'shop/db', 5432],
      ['lab/tool', 'shop/db', 5432, [8]],
    ],
  } as const

  async function waiting() {
    const cluster = statedCluster(sketch)
    const { items } = await cluster.review('--start', 'all')
    const { id } = items.find(({ title }) => title === 'lab/tool → shop/db:5432')
    await cluster.close('--ask', id)
    return { ...cluster, id }
  }

  test("is over in the auditor's report after its owner's answer, which leaves the server's files as they are", async () => {
    const { review, print, id } = await waiting()
    await review('--owner', 'lab', '--allow', id, '--reason', 'monthly report')
    const { out } = await print('-o', 'markdown')
    expect(out).toContain('monthly report')
    expect(out).not.toContain('waits for its team')
  })

  test('goes on after its client has got a new selector under the same name', async () => {
    const { review, write, read, evaluate, id } = await waiting()
    for (const file of ['cluster.yaml', 'flows.jsonl'])
      write(file, read(file).replaceAll('app: tool', 'name: tool').replaceAll('"app":"tool"', '"name":"tool"'))
    expect((await review('--allow', id)).waiting.map((wait) => wait.id)).toEqual([id])
    expect((await review('--deny', id)).err).toBe('')
    expect(await evaluate('lab/deploy/tool', 'shop/deploy/db:5432')).toBe(1)
  })
})
