/** The repositories that 0.12.0 closed keep their meaning in format 3. test/recordings/0.12.0/README.md lists their decisions. */

import { cpSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { load } from 'js-yaml'
import { beforeEach, describe, expect, test, vi } from 'vitest'
import {
  annotation,
  idsIn,
  linesOfCopy,
  meaningOf,
  newGuarantee,
  recordings,
  releasedReviews,
  withoutCopiedLine,
  withoutUnsparedPatterns,
} from '../support/converted-meaning'
import { decisionsCase, ids } from '../support/decisions-cases'
import { copyOfCase } from '../support/review-copy'

// A wait expires by the clock.
beforeEach(() => {
  vi.setSystemTime('2027-01-12T12:00:00Z')
  return () => vi.useRealTimers()
})

function open(name: string) {
  const copy = copyOfCase('sets')
  cpSync(`${recordings}/${name}`, copy.path('policies'), { recursive: true })
  const cilium = name === 'enforced' ? ['--from', 'test/review-files/writer/search/cilium.yaml'] : []
  const objects = ['--from', copy.path('objects.yaml'), ...cilium]
  const flows = ['base', 'ports', 'pool', 'visitors'].flatMap((one) => ['--flows', copy.path(`${one}.jsonl`)])
  const scope = name === 'enforced' ? '-A' : '-n shop'
  const files = (): Record<string, string> =>
    Object.fromEntries(
      readdirSync(copy.path('policies'), { recursive: true, encoding: 'utf8' })
        .filter((file) => statSync(copy.path(`policies/${file}`)).isFile())
        .map((file) => [file, copy.read(`policies/${file}`)]),
    )
  const policies = () =>
    Object.entries(files()).flatMap(([file, text]) => (file.endsWith('.yaml') ? [[file, load(text)] as const] : []))
  return {
    files,
    /** The parsed policies, with the copy of the decisions, by their paths. */
    policies: () => Object.fromEntries(policies()),
    access: (): string => copy.read(`policies/${name === 'enforced' ? 'shop/' : ''}portolan-access.txt`),
    review: (...words: string[]) => copy.review(`./policies ${scope}`, ...objects, ...flows, ...words),
    compile: (...words: string[]) => copy.run('policy compile ./policies', ...objects, ...words),
    /** Runs `policy allow` or `policy block`. */
    decide: (words: string) => copy.run(`policy ${words} ./policies`, ...objects),
    async can(client: string, server: string): Promise<boolean> {
      const { code, err } = await copy.run('policy eval', client, server, ...objects, '--from', copy.path('policies'))
      if (code > 1) throw new Error(err)
      return code === 0
    },
  }
}

describe('a review that decides nothing', () => {
  test.each(['sets', 'edited'])('of %s writes nothing, and has the status and the ids of 0.12.0', async (name) => {
    const { review, files } = open(name)
    const before = files()
    const result = await review()
    expect([result.status, idsIn(result)]).toEqual([releasedReviews[name].status, idsIn(releasedReviews[name])])
    expect(files()).toEqual(before)
  })

  test('without a record fails for a rule that was deleted at one end, and names the line on disk', async () => {
    const copy = copyOfCase('sets')
    cpSync(`${recordings}/edited`, copy.path('policies'), { recursive: true })
    const { status, items } = await copy.review('./policies --from ./objects.yaml')
    expect([status, items.map(({ code }) => code)]).toEqual(['not-ready', ['files-conflict']])
    const [, number] = /portolan-access\.txt:(\d+)/.exec(items[0].evidence.join())
    expect(copy.read('policies/portolan-access.txt').split('\n')[number - 1]).toContain('shop/web → shop/db:5432')
  })

  test('asks once more about a range that 0.12.0 denied as single ports, and keeps the other ids', async () => {
    const { review, files } = open('enforced')
    const before = files()
    expect(idsIn(await review())).toEqual([`${ids.rangeOfHot} connection-denied`, ...idsIn(releasedReviews.enforced)])
    expect(files()).toEqual(before)
    const answered = await review('--deny', ids.rangeOfHot)
    expect([answered.status, idsIn(answered)]).toEqual(['ready', idsIn(releasedReviews.enforced)])
  })
})

describe.each(['sets', 'enforced'])('the first write in %s', (name) => {
  test('by policy compile converts it, and keeps its policies, waits and reasons', async () => {
    const { review, compile, policies, access } = open(name)
    const [meaning, before] = [meaningOf(await review()), policies()]
    expect(meaning.waiting).toMatchObject([{ id: ids.rangeOfCold, owner: 'shop', since: '2027-01-04' }])
    expect(meaning.denials).toContainEqual(expect.objectContaining({ reason: 'no dynamic ports' }))
    expect(JSON.stringify(before)).toContain(annotation)

    expect(await compile()).toMatchObject({ code: 0, err: '' })
    expect(access()).toMatch(/^format 3$/m)
    expect(policies()).toEqual(before)
    expect(meaningOf(await review())).toEqual(meaning)
    expect(await compile('--check')).toMatchObject({ code: 0, err: '' })
  })

  test('by a review converts it, and adds only its own decision', async () => {
    const { review, compile, policies, access } = open(name)
    const [meaning, before] = [meaningOf(await review()), policies()]
    const after = meaningOf(await review('--never', newGuarantee))
    expect(access()).toMatch(/^format 3$/m)
    expect(withoutCopiedLine(policies(), `deny ${newGuarantee}`)).toEqual(withoutUnsparedPatterns(before))
    expect(after).toEqual(meaning)
    expect(await compile('--check')).toMatchObject({ code: 0, err: '' })
  })

  test.each([
    ['--allow', true],
    ['--deny', false],
  ])('leaves a wait that %s answers', async (flag, isAllowed) => {
    const { review, compile, can, access } = open(name)
    await compile()
    expect(await review(flag, ids.rangeOfCold)).toMatchObject({ err: '', waiting: [] })
    expect(access()).not.toMatch(/^wait /m)
    expect(await can('shop/web', 'shop/cold:34611')).toBe(isAllowed)
    expect(await can('shop/web', 'shop/cold:50000')).toBe(isAllowed)
    expect(await compile('--check')).toMatchObject({ code: 0, err: '' })
  })
})

test('the conversion keeps a group with its reason', async () => {
  const { compile, access } = open('sets')
  await compile()
  expect(access()).toContain('group shop/role=search | reason="partner"\n')
})

describe('a repository with an added rule and a deleted rule', () => {
  test('is not converted by policy compile, which prints the commands for both', async () => {
    const { compile, files } = open('edited')
    const before = files()
    const { code, err } = await compile()
    expect(code).toBe(2)
    expect(err).toContain('portolan policy allow shop/web shop/db:5432')
    expect(err).toContain("portolan policy block 'shop/app=cold' shop/db:5432")
    expect(files()).toEqual(before)
  })

  test('keeps both edits when a review converts it', async () => {
    const { review, compile, decide, policies, access, can } = open('edited')
    const [meaning, before] = [meaningOf(await review()), policies()]
    const after = meaningOf(await review('--never', newGuarantee))
    expect(access()).toMatch(/^format 3$/m)
    expect(withoutCopiedLine(policies(), `deny ${newGuarantee}`)).toEqual(withoutUnsparedPatterns(before))
    expect(after).toEqual(meaning)

    // Only the client's rule was deleted, so the two ends disagree until a person decides.
    expect(await compile('--check')).toMatchObject({ code: 1, out: expect.stringContaining('shop/web → shop/db:5432') })
    expect(await decide('allow shop/web shop/db:5432')).toMatchObject({ code: 0 })
    expect(await compile('--check')).toMatchObject({ code: 0, err: '' })
    expect(await can('shop/web', 'shop/db:5432')).toBe(true)
  })
})

test('each form of denial is copied into the default deny in the stored format of the copy', async () => {
  const shop = decisionsCase('ports')
  const flows = ['pool', 'visitors'].flatMap((name) => ['--flows', shop.path(`${name}.jsonl`)])
  const denials = [ids.rangeOfHot, ids.smallBlock, ids.publicClientsOfHot].flatMap((id) => ['--deny', id])
  vi.setSystemTime('2027-01-04T12:00:00Z')
  await shop.review(...flows, '--allow', 'usual', '--ask', ids.rangeOfCold, ...denials)
  for (const connection of [
    'shop/cold shop/db',
    'shop/db shop/web:8000-8099',
    'shop/db shop/hot:80,443',
    'shop/cold 10.40.0.0/16',
    'shop/cold 10.41.0.0/16:443',
    'shop/db internet',
    'shop/cold internet:443',
    'shop/role=search shop/web:53/UDP',
  ])
    expect(await shop.run(`policy block ${connection} ./policies --from ./objects.yaml`)).toMatchObject({ code: 0 })
  const { metadata } = load(shop.read('policies/zz-shop.default-deny-ingress.networkpolicy.yaml'))
  // A set that a review denies has the id of its words, as a typed one always had.
  const released = readFileSync(`${recordings}/readable-copy.txt`, 'utf8')
    .replace('00df69ed', 'fcb92a7f')
    .replace('3fd2a24b', '717a5516')
    .replace('f24909f2', 'ac32aa50')
  expect(linesOfCopy(metadata.annotations[annotation])).toBe(linesOfCopy(released))
})
