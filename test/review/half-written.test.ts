/** A merge, a commit or a kill can leave out some files of a review. What remains never allows more. */
import { rmSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { shareSetup } from '../support/shared-setup'
import { writerCase } from '../support/writer-cases'

const [webToDb, other] = ['7197ffa5', '548c4bc7']
const [access, decisions] = ['policies/portolan-access.txt', 'policies/portolan-decisions.txt']

async function begun() {
  const copy = writerCase('unexplained')
  await shareSetup(copy.path('.'), [], () => copy.review('--allow', 'usual'))
  return copy
}

describe('a waiting call', () => {
  test('still waits without the decisions file', async () => {
    const { review, path } = await begun()
    await review('--ask', webToDb, '--ask', other)
    rmSync(path(decisions))
    expect((await review()).waiting.map(({ id }) => id).sort()).toEqual([other, webToDb])
  })

  test('is a question again if only its rule is left', async () => {
    const { review, read, write } = await begun()
    await review('--deny', other)
    const before = [access, decisions].map((file) => [file, read(file)])
    expect(await review('--ask', webToDb)).toMatchObject({ status: 'ready' })
    for (const [file, text] of before) write(file, text)
    const { code, items } = await review()
    expect([code, items.map(({ id }) => id)]).toEqual([1, expect.arrayContaining([webToDb])])
    expect(await review('--allow', webToDb)).toMatchObject({ status: 'ready' })
  })

  test('is blocked if only its lines were written', async () => {
    const { review, write, policies, text } = await begun()
    await review('--deny', other)
    const before = policies()
    await review('--ask', webToDb)
    for (const [file, old] of Object.entries(before)) write(`policies/${file}`, old)
    expect([(await review()).code, text('db')]).toEqual([1, expect.not.stringContaining(webToDb)])
  })
})

describe('the conflict of two branches in a policy', () => {
  const ofDb = 'policies/shop.db-statefulset.networkpolicy.yaml'

  /** Returns a copy with the lines of both branches and the policies of the first, and one that took both decisions. */
  async function merged() {
    const [ours, theirs, both] = [writerCase('search'), writerCase('search'), writerCase('search')]
    const decide = (copy: typeof ours, ...flags: string[]) =>
      shareSetup(copy.path('.'), flags, () => copy.review(...flags))
    await decide(ours, '--allow', 'febf6d34')
    await decide(theirs, '--allow', 'b1aaefc1')
    await decide(both, '--allow', 'febf6d34', '--allow', 'b1aaefc1')
    ours.write(
      access,
      ours.read(access) +
        theirs
          .read(access)
          .match(/^(?:allow|workload) .*\n/gm)
          .join(''),
    )
    for (const [file, text] of Object.entries(theirs.policies()))
      if (!ours.has(`policies/${file}`)) ours.write(`policies/${file}`, text)
    return { ours, theirs, both }
  }

  test('names the command that repairs it', async () => {
    const { ours, theirs } = await merged()
    ours.write(ofDb, `<<<<<<< HEAD\n${ours.read(ofDb)}=======\n${theirs.read(ofDb)}>>>>>>> theirs\n`)
    expect(await ours.review()).toMatchObject({
      code: 2,
      err: expect.stringMatching(
        /db-statefulset\S+ has an unresolved merge conflict\n.*\n +portolan policy compile \S+policies$/m,
      ),
    })
  })

  test('is repaired to the policies of both decisions by policy compile', async () => {
    const { ours, both } = await merged()
    expect((await ours.run('policy compile ./policies')).err).toBe('')
    expect(ours.policies()).toEqual(both.policies())
  })

  test.each([
    ['pattern', ['--allow', 'shop/cold -> shop/db:5432']],
    ['group', ['--group', 'shop/role=search']],
  ])('is repaired without the rules of a %s that the other branch has removed', async (_, decision) => {
    const { review, run, read, write, policies } = writerCase('search')
    await review('--allow', 'usual')
    const before = policies()
    await review(...decision)
    write(access, read(access).replace(/^(?:allow shop\/cold -> shop\/db:5432 \| date|group ).*\n/m, ''))
    expect((await run('policy compile ./policies')).err).toBe('')
    // A policy that has lost its rules stays, because kubectl apply deletes nothing.
    const withRules = Object.entries(policies()).filter(([file, text]) => file in before || /- (?:to|from):/.test(text))
    expect(Object.fromEntries(withRules)).toEqual(before)
  })

  test('is left to the person who has edited the policy', async () => {
    const { ours } = await merged()
    const edited = `${ours.read(ofDb)}    - from: [{podSelector: {matchLabels: {app: backup}}}]\n`
    ours.write(ofDb, edited)
    expect([(await ours.run('policy compile ./policies')).code, ours.read(ofDb)]).toEqual([2, edited])
  })
})

test('the first decision only adds lines to the default deny, so that both sides of a conflict are valid together', async () => {
  const { review, read } = writerCase('search')
  const defaultDeny = () => read('policies/zz-shop.default-deny-ingress.networkpolicy.yaml').split('\n')
  await review('--allow', 'febf6d34')
  const before = defaultDeny()
  await review('--deny', 'b1aaefc1')
  const added = defaultDeny().filter((line) => !before.includes(line))
  expect(added.join('\n')).toMatch(/^ +deny b1aaefc1 .*$/)
  expect(defaultDeny().filter((line) => !added.includes(line))).toEqual(before)
})

test('a line of the stored access with millions of combinations is refused', async () => {
  const { review, read, write } = await begun()
  const ends = (key: string): string => Array.from({ length: 3000 }, (_, at) => `shop/${key}=v${at}`).join(' or ')
  write(access, `${read(access)}allow 0000aaaa ${ends('a')} -> ${ends('b')} on 1 | by=id\n`)
  expect(await review()).toMatchObject({ code: 2, err: expect.stringContaining('combinations') })
})

test('a write is refused if the denials do not fit into the copy of the decisions', async () => {
  const { review, run, read, write, text } = await begun()
  await review('--never', 'shop/db -> shop/web')
  const domain = `${'some-long-tracking-domain.'.repeat(8)}example.net`
  const denial = (at: number): string =>
    `deny ${at.toString(16).padStart(8, '0')} shop/web → host-${at}.${domain}:443 (at 11.0.0.1)\n`
  write(decisions, read(decisions) + Array.from({ length: 460 }, (_, at) => denial(at)).join(''))
  const before = text('default-deny')
  const refused = { code: 2, err: expect.stringContaining('would raise no alert') }
  expect(await review('--never', 'shop/db -> internet')).toMatchObject(refused)
  expect(await run('policy compile ./policies')).toMatchObject(refused)
  expect(text('default-deny')).toBe(before)
})
