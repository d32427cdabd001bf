/** A decision is the set that the user chose, whatever the order of the commands. */

import { cpSync, renameSync, rmSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { decisionsCase, ids } from '../support/decisions-cases'
import { copyOfCase } from '../support/review-copy'
import { expandLines, linesWithVerb } from '../support/stored-lines'

const group = ['--group', 'shop/role=search']
const denialOfHot = /^deny shop\/web -> shop\/hot:32768-60999.*/m
const denials = (text) => text.split('\n').filter((line) => line.startsWith('deny'))

test('the removal of a range by the id of its item keeps its reason', async () => {
  const shop = decisionsCase('ports')
  await shop.review('--allow', 'usual', '--allow', ids.rangeOfHot)
  await shop.review('--remove', ids.rangeOfHot, '--reason', 'not needed')
  expect(shop.read('policies/portolan-decisions.txt')).toMatch(/^ask .*shop\/hot.*reason="not needed"/m)
})

describe.each([
  ['ports', ids.rangeOfHot, 'shop/web -> shop/hot:32768-60999'],
  ['pool', ids.smallBlock, 'shop/hot -> 10.30.0.0/28:443'],
  ['visitors', ids.publicClientsOfHot, 'internet -> shop/hot:9200'],
])('the line of a range (%s)', (record, id, set) => {
  test.each(['allow', 'deny'])('has no stored id or name after --%s', async (verb) => {
    const shop = decisionsCase(record)
    await shop.review(`--${verb}`, id)
    const rows = shop.read('policies/portolan-access.txt').split('\n')
    const own = rows.filter((row) => row.startsWith(`${verb} ${set} `))
    expect(own).toEqual([expect.stringMatching(/ \|(?: (?:by|date|scope)=\S+)+$/)])
  })

  test('is named by the refusal to allow what it denies', async () => {
    const shop = decisionsCase(record)
    await shop.review('--deny', id)
    const before = shop.files()
    const err = expect.stringMatching(/portolan-access\.txt:\d+: --allow \w+ conflicts with "deny /)
    expect(await shop.reviewAsText('--allow', id)).toMatchObject({ code: 2, err })
    expect((await shop.reviewAsText('--deny', id)).err).toBe('')
    expect(shop.files()).toEqual(before)
  })
})

describe('a denied range of ports', () => {
  test('stays closed for its member when a group is stated later', async () => {
    const shop = decisionsCase('ports')
    await shop.review('--allow', 'usual', '--deny', ids.rangeOfHot, '--allow', ids.rangeOfCold)
    const stated = await shop.reviewAsText(...group)
    expect(stated).toMatchObject({ code: 0, out: expect.not.stringContaining('that the record lacks') })
    expect(await shop.can('shop/web', 'shop/hot:50000')).toBe(false)
    expect(await shop.can('shop/web', 'shop/cold:50000')).toBe(true)
  })

  test('opens for its member once the deletion of its line under a group is compiled', async () => {
    const shop = decisionsCase('ports')
    await shop.review('--allow', 'usual', '--deny', ids.rangeOfHot, '--allow', ids.rangeOfCold)
    await shop.review(...group)
    const file = 'policies/portolan-access.txt'
    shop.write(file, shop.read(file).replace(denialOfHot, ''))
    expect(await shop.can('shop/web', 'shop/hot:34611')).toBe(false)
    expect((await shop.run('policy compile ./policies')).err).toBe('')
    expect(await shop.can('shop/web', 'shop/hot:34611')).toBe(true)
  })

  test('is closed by the id of its line in the stored access', async () => {
    const shop = decisionsCase('ports')
    await shop.review('--allow', 'usual', '--allow', ids.rangeOfHot, '--allow', ids.rangeOfCold)
    await shop.review(...group)
    const [, lineId] = /^allow +(\w+) .*shop\/hot.*32768-60999/m.exec(
      expandLines(shop.read('policies/portolan-access.txt')),
    )
    expect(await shop.review('--deny', lineId)).toMatchObject({ code: 0 })
    expect(await shop.can('shop/web', 'shop/hot:34611')).toBe(false)
    expect(await shop.can('shop/web', 'shop/hot:50000')).toBe(false)
    expect(await shop.can('shop/web', 'shop/cold:50000')).toBe(true)
  })

  test('is NOT READY if a handwritten rule opens ports of it that no record has', async () => {
    const shop = decisionsCase('ports')
    await shop.review('--allow', 'usual', '--deny', ids.rangeOfHot, '--deny', ids.rangeOfCold)
    cpSync(shop.path('policies'), shop.path('before'), { recursive: true })
    shop.write('policies/high-ports.yaml', shop.read('high-ports.yaml'))
    const review = await shop.review()
    expect(review.code).toBe(1)
    expect(review.summary.denials.map(({ result }) => result)).toContain('passes')
    expect((await shop.reviewAsText()).out).toMatch(/high-ports\.yaml:\d+/)
    expect(await shop.review('--base', shop.path('before'))).toMatchObject({ code: 1 })
  })

  test('is one line, which decides a port that is new, and whose deletion undoes it', async () => {
    const shop = decisionsCase('ports')
    await shop.review('--allow', 'usual', '--deny', ids.rangeOfHot, '--deny', ids.rangeOfCold)
    expect(linesWithVerb(shop.read('policies/portolan-access.txt'), 'deny')).toEqual([
      'deny shop/web -> shop/cold:32768-60999',
      'deny shop/web -> shop/hot:32768-60999',
    ])
    expect(await shop.review('--flows', shop.path('next-port.jsonl'))).toMatchObject({ code: 0 })

    const file = 'policies/portolan-access.txt'
    shop.write(file, shop.read(file).replace(denialOfHot, ''))
    const again = await shop.review()
    expect(again.code).toBe(1)
    expect(again.items.map(({ id }) => id)).toContain(ids.rangeOfHot)
  })
})

describe('the copy of the decisions', () => {
  test.each([
    ['ports', ids.rangeOfHot, 'shop/web → shop/hot:32768-60999', ['shop/web', 'shop/hot:50000']],
    ['pool', ids.smallBlock, 'shop/hot → 10.30.0.0/28:443', ['shop/hot', '10.30.0.4:443']],
    ['visitors', ids.publicClientsOfHot, 'public clients → shop/hot:9200', ['91.8.0.1', 'shop/hot:9200']],
  ])('has the set of %s, and explain finds an unrecorded connection in it', async (record, id, title, call) => {
    const shop = decisionsCase(record)
    await shop.review('--allow', 'usual', '--deny', id)
    // The format of the copy has no list of ports and no `*`.
    const copied = shop.read('policies/zz-shop.default-deny-ingress.networkpolicy.yaml').match(/^ +deny .*/gm)
    const [, storedId] = /^deny (\w+)/m.exec(expandLines(shop.read('policies/portolan-access.txt')))
    expect(copied.map((line) => line.trim())).toEqual([`deny ${storedId} ${title}`])
    const explain = () => shop.run('explain --from ./objects.yaml --from ./policies', ...call)
    expect((await explain()).out).toMatch(/blocked\s+on\s+purpose/)
    rmSync(shop.path('policies/portolan-decisions.txt'))
    expect((await explain()).out).toMatch(/blocked\s+on\s+purpose/)
  })
})

describe('a denied block of addresses', () => {
  test.each([
    ['pool', ids.smallBlock, '10.30.0.0/28'],
    ['block', ids.largeBlock, '10.30.0.0/24'],
  ])('is left out of a later pattern as a whole (%s)', async (record, id, block) => {
    const shop = decisionsCase(record)
    await shop.review('--allow', 'usual', '--deny', id)
    expect(denials(shop.read('policies/portolan-access.txt'))).toEqual([expect.stringContaining(block)])
    expect(await shop.review('--allow', 'shop/hot -> 10.30.0.0/16:443')).toMatchObject({ code: 0 })
    expect(await shop.can('shop/hot', '10.30.0.4:443')).toBe(false)
    expect(await shop.can('shop/hot', '10.30.1.4:443')).toBe(true)
  })

  test('is closed as a whole after a merge that kept an allow line and a denial of it', async () => {
    const shop = decisionsCase('block')
    await shop.review('--allow', 'usual')
    cpSync(shop.path('policies'), shop.path('start'), { recursive: true })
    await shop.review('--deny', ids.largeBlock)
    renameSync(shop.path('policies'), shop.path('other'))
    renameSync(shop.path('start'), shop.path('policies'))
    await shop.review('--allow', ids.largeBlock)
    for (const file of ['portolan-access.txt', 'portolan-decisions.txt']) {
      const own = shop.has(`policies/${file}`) ? shop.read(`policies/${file}`) : ''
      shop.write(`policies/${file}`, `${own}${denials(shop.read(`other/${file}`)).join('\n')}\n`)
    }

    const merged = await shop.review()
    expect(merged.code).toBe(1)
    const [admitted] = merged.items.filter(({ code }) => code === 'connection-admitted')
    expect(await shop.review('--remove', admitted.id)).toMatchObject({ code: 0 })
    expect(await shop.can('shop/hot', '10.30.0.20:443')).toBe(false)
  })

  test.each([[[]], [['--allow', ids.largeBlock]]])(
    'spares an address that was allowed by its id (%j)',
    async (between) => {
      const shop = decisionsCase('block')
      await shop.review('--allow', 'usual', '--allow', ids.addressInLargeBlock)
      await shop.review(...between)
      expect(await shop.review('--deny', ids.largeBlock)).toMatchObject({ code: 0 })
      expect(await shop.can('shop/hot', '10.30.0.77:443')).toBe(true)
      expect(await shop.can('shop/hot', '10.30.0.20:443')).toBe(false)
    },
  )
})

describe('a command stores no access that nobody chose', () => {
  test('a group does not keep the calls of a removed pattern open', async () => {
    const shop = decisionsCase('visitors')
    const pattern = 'internet -> shop/hot:9200'
    await shop.review('--allow', 'usual', '--allow', pattern)
    await shop.review(...group)
    const review = await shop.review('--remove', pattern)
    expect(review.code).toBe(1)
    expect(review.items.map(({ id }) => id)).toContain(ids.publicClientsOfHot)
    expect(await shop.can('91.8.0.1', 'shop/hot:9200')).toBe(false)
    expect(await shop.can('91.8.0.1', 'shop/cold:9200')).toBe(false)
  })

  test("denying one member's call leaves the call of another member a question", async () => {
    const shop = decisionsCase('members')
    await shop.review('--allow', ids.hotToDatabase)
    await shop.review(...group)
    const review = await shop.review('--deny', ids.hotToDatabase)
    expect(shop.read('policies/portolan-access.txt')).not.toContain('shop/cold → shop/db')
    expect(review.titles).toContainEqual('denied shop/cold → shop/db:5432')
  })
})

describe('beside a handwritten rule for any address', () => {
  test('a denial of public clients leaves the private ranges open', async () => {
    const shop = decisionsCase('visitors')
    await shop.review('--allow', 'usual')
    shop.write('policies/any-address.yaml', shop.read('any-address.yaml'))
    const denied = await shop.reviewAsText('--deny', ids.publicClientsOfHot)
    expect(denied.code).toBe(1)
    expect(denied.out).toMatch(/any-address\.yaml:\d+/)
    expect(shop.read('policies/any-address.yaml')).toBe(shop.read('any-address.yaml'))
    expect(await shop.can('192.168.7.7', 'shop/hot:9200')).toBe(true)
  })

  test('keeping a narrower rule does not accept this one', async () => {
    const shop = decisionsCase('visitors')
    await shop.review('--allow', 'usual', '--deny', ids.publicClientsOfHot)
    shop.write(
      'policies/office.yaml',
      shop.read('any-address.yaml').replace('0.0.0.0/0', '61.7.0.0/24').replace('any-address', 'office'),
    )
    const admittedIn = ({ items }) => items.filter(({ code }) => code === 'connection-admitted')
    const [admitted] = admittedIn(await shop.review())
    await shop.review('--allow', admitted.id)
    expect(await shop.reviewAsText()).toMatchObject({ code: 0, out: expect.not.stringContaining('as after a merge') })

    cpSync(shop.path('policies'), shop.path('before'), { recursive: true })
    shop.write('policies/wider.yaml', shop.read('any-address.yaml').replace('0.0.0.0/0', '62.0.0.0/8'))
    expect(admittedIn(await shop.review())).toHaveLength(1)
    expect(await shop.review('--base', shop.path('before'))).toMatchObject({ code: 1 })
    expect(admittedIn(await shop.review('--allow', admitted.id))).toEqual([])
  })

  test('an allowed call gets its own rule at both ends', async () => {
    const shop = decisionsCase('base')
    shop.write('policies/any-address.yaml', shop.read('any-address.yaml'))
    expect((await shop.review('--allow', '80e232cb')).code).toBeLessThan(2)
    expect(await shop.can('shop/web', 'shop/hot:9200')).toBe(true)
  })
})

describe('after its namespace is gone', () => {
  const review = './policies -A --flows ./flows.jsonl --from ./objects.yaml'

  test('a group can be removed', async () => {
    const copy = copyOfCase('gone-namespace')
    expect(copy.read('policies/mill/portolan-decisions.txt')).toContain('mill/line=grain')
    expect(await copy.review(review, '--remove', 'mill/line=grain')).toMatchObject({
      err: expect.not.stringContaining('-A'),
    })
    expect(copy.has('policies/mill/portolan-decisions.txt')).toBe(false)
  })

  test('a pattern can be removed', async () => {
    const copy = copyOfCase('gone-namespace')
    const pattern = 'mill/stone -> mill/sieve:8080'
    copy.write('policies/mill/portolan-decisions.txt', `allow ${pattern}\n`)
    expect((await copy.review(review, '--remove', pattern)).code).not.toBe(2)
    expect(copy.has('policies/mill/portolan-decisions.txt')).toBe(false)
  })
})
