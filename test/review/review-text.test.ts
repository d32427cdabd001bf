/** What a person reads in a review of the sample shop, and in the pull request that closes it. */
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { policy } from '../support/review'
import { open } from '../support/review-cases'
import { runWords } from '../support/run-words'

const record = ['--flows', 'samples/review/flows.jsonl', '--from', 'samples/review/cluster.yaml']
const [upload, theft, internet] = ['548c4bc7', 'febf6d34', 'a43e75ff']
const closing = ['--allow', 'usual', '--deny', upload, '--deny', theft]
let root = ''
const path = (name: string): string => join(root, name)
const review = (...words: string[]) => runWords(['policy', 'review', path('shop'), ...record, ...words])
const print = async (...words: string[]) => (await review('-n', 'shop', ...words)).out
const unwrapped = (text: string): string => text.replaceAll(/\n {11,}(?=[a-z(])/g, ' ')

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'portolan-text-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  mkdirSync(path('empty'))
})

test('unexplained connections come before usual ones, and a long review ends with its verdict and summary', async () => {
  const text = await print()
  expect(text).toMatch(/^NOT READY .*\nUnexplained.*\nUsual.*\nNOT READY .*Workload pairs.*\nNext /s)
  expect(text.match(/^ {4}--\w+ +\w{8} {2}\S/gm)).toHaveLength(7)
  expect(text).not.toMatch(/--allow .*suggested/)
})

test('no default output has the words of the implementation', async () => {
  const texts = [
    await print(),
    await print('-o', 'md'),
    await print(...closing),
    (await review('--base', path('empty'))).out,
  ]
  for (const name of ['outages/outage', 'outages/new-app', 'outages/left-open', 'code/unknown-flows', 'code/wide-rule'])
    texts.push((await open(name).print()).out)
  // One case has a Service of that name.
  for (const text of texts)
    expect(text.replaceAll('svc/ledger', '')).not.toMatch(/\b(?:needs?|needed|exempt|obsolete|ledger)\b/i)
})

describe('--reason', () => {
  const reasons = (): readonly string[] =>
    readdirSync(path('shop')).flatMap(
      (file) => readFileSync(path(`shop/${file}`), 'utf8').match(/^.*reason[=:].*$/gm) ?? [],
    )

  test('belongs to the decisions since the previous one, and not to usual beside an id', async () => {
    await print('--allow', 'usual', '--deny', upload, '--reason', 'upload', '--deny', theft, '--reason', 'theft')
    expect(reasons()).toEqual([
      expect.stringMatching(/^deny shop\/web -> 203.*reason="upload"/),
      expect.stringMatching(/^deny shop\/web -> shop\/db.*reason="theft"/),
    ])
  })

  test('does not reach a later decision', async () => {
    await print('--deny', upload, '--reason', 'upload', '--deny', theft)
    expect(reasons()).toHaveLength(1)
  })

  test('can stand before all decisions if it is the only one', async () => {
    await print('--reason', 'both', '--deny', upload, '--deny', theft)
    expect(reasons()).toHaveLength(2)
  })

  test('is an error without a decision of its own', async () => {
    const result = await review('-n', 'shop', '--deny', upload, '--reason', 'a', '--reason', 'b')
    expect(result).toMatchObject({ code: 2, err: expect.stringContaining('--reason needs a decision') })
  })
})

describe('the summary', () => {
  test('has the exposure now and with the files, and what will stop', async () => {
    expect(JSON.parse(await print(...closing, '-o', 'json'))).toMatchObject({
      exposure: { applied: { pairs: 28, internetClients: 4 }, files: { pairs: 8, internetClients: 0 } },
      summary: {
        stopping: { decided: [{ server: 'files.example.net:443' }, { server: 'shop/db:5432' }], undecided: [] },
      },
    })
  })

  test('offers to watch for a week or to enforce now, and only the first starts a trial', async () => {
    const { apply } = JSON.parse(await print(...closing, '-o', 'json'))
    expect(apply.watch).toEqual([expect.stringMatching(/^portolan policy apply \S+ -n shop --trial 7d --yes$/)])
    expect(apply.enforce).toEqual([apply.watch[0].replace(' --trial 7d', '')])
  })

  test('starts with a connection that the cluster blocks and the files allow, and the status stays', async () => {
    await print(...closing)
    const words = ['-n', 'shop', '--flows', 'samples/review', '--from', 'samples/review', '--allow', 'e8d0f158']
    const { code, out } = await runWords(['policy', 'review', path('shop'), ...words])
    expect([code, out.split('\n')[0]]).toEqual([
      0,
      'READY      The cluster blocks 1 connection that these files allow: apply them.',
    ])
  })

  test.each([
    ['has just begun', '2026-12-15T21:00:00Z', 'Keep it for some days'],
    ['has no date of its start', undefined, 'Keep it for some days'],
    ['has run for days', '2026-12-10T00:00:00Z', 'You can end it'],
  ])('advises on a trial that %s', async (_, creationTimestamp, advice) => {
    await print(...closing)
    const trial = await runWords([
      'policy',
      'trial',
      '-n',
      'shop',
      '--for',
      '30d',
      '--from',
      'samples/review/cluster.yaml',
      '-o',
      'json',
    ])
    const [policy] = JSON.parse(trial.out).items
    writeFileSync(
      path('trial.json'),
      JSON.stringify({ ...policy, metadata: { ...policy.metadata, creationTimestamp } }),
    )
    expect((await print('--from', path('trial.json'))).replaceAll(/\s+/g, ' ')).toContain(advice)
  })
})

describe('the pull request', () => {
  const summary = async (base = 'empty') => unwrapped((await review('--base', path(base))).out)

  test('leads with the changed lines and what stops, and verifies the other rules', async () => {
    await print(...closing, '--reason', 'incident 7')
    const text = await summary()
    expect(text).toMatch(
      /^READY +The change closes shop\. Read before you approve: 2 recorded connections stop\.\n\nLines +portolan-access\.txt changes:\n(?: +\+ .*\n){6}Will stop +shop\/web → files\.example\.net:443, blocked on purpose \("incident 7"\)/,
    )
    expect(text).toMatch(/^Verified +every new rule matches a recorded or declared connection$/m)
  })

  test('writes the internet, and names a suspicious connection that a rule allows', async () => {
    await print('--allow', 'usual', '--allow', internet, '--allow', theft)
    const text = await summary()
    expect(text).toMatch(/^Permissive +shop\/web → the internet, on port 443$/m)
    expect(text).toMatch(/^Unusual .*shop\/web → shop\/db:5432 is new or rare/ms)
    expect(text).not.toContain('[External]')
  })

  test('names a new rule that nothing matches, in place of the verification', async () => {
    await print(...closing)
    cpSync(path('shop'), path('base'), { recursive: true })
    const ingress =
      'podSelector: {matchLabels: {app: db}}\ningress: [{from: [{podSelector: {matchLabels: {app: ops}}}], ports: [{port: 22}]}]'
    const egress =
      'podSelector: {matchLabels: {app: ops}}\negress: [{to: [{podSelector: {matchLabels: {app: db}}}], ports: [{port: 22}]}]'
    writeFileSync(path('shop/from-ops.yaml'), policy('from-ops', ingress, 'shop'))
    writeFileSync(path('shop/ops.yaml'), policy('ops', egress, 'shop'))
    const text = await summary('base')
    expect(text).toMatch(
      /^No record +pods with app=ops .* → shop\/db:22 is allowed, but was never recorded or declared/m,
    )
    expect(text).not.toContain('Verified')
  })

  test('has new rules in JSON if its only new rule is wide, and verifies nothing', async () => {
    await print(...closing)
    cpSync(path('shop'), path('base'), { recursive: true })
    writeFileSync(
      path('shop/wide.yaml'),
      policy('wide', 'podSelector: {matchLabels: {app: db}}\ningress: [{}]', 'shop'),
    )
    const { out } = await review('--base', path('base'), '-o', 'json')
    expect(JSON.parse(out).summary.hasNewRules).toBe(true)
    expect(await summary('base')).not.toContain('Verified')
  })

  test('keeps a reason as text in Markdown', async () => {
    await print(...closing, '--reason', '<img src=x> [a](b) `c` | *d*')
    const { out } = await review('--base', path('empty'), '-o', 'md')
    expect(out).toContain('\\<img src=x> [a]\\(b) \\`c\\` \\| \\*d\\*')
  })
})

test('a summary says that a connection which you block was in regular use', async () => {
  expect(await print('--allow', 'usual', '--deny', 'd04fb113', '--deny', upload, '--deny', theft)).toMatch(
    /^Will stop +shop\/api → shop\/db:5432, blocked by a deny line, although it was used on 15 days\n.*blocked by a deny line\n/m,
  )
})

test('policies that have no safe order need no trial, because the apply has a bridge', async () => {
  expect((await open('code/apply-order').print()).out).toMatch(/enforce now:\n +portolan policy apply \S+ -n shop\n/)
})

test('a guarantee does not claim a default deny that is only assumed', async () => {
  await print(...closing)
  writeFileSync(path('shop/portolan-decisions.txt'), 'deny internet -> shop/db\n', { flag: 'a' })
  expect(await print()).toContain('never internet -> shop/db holds for direct connections in the files')
  for (const name of readdirSync(path('shop'))) if (name.endsWith('.yaml')) rmSync(path(`shop/${name}`))
  expect((await print()).replaceAll(/\s+/g, ' ')).toContain(
    'never internet -> shop/db holds for direct connections once the default deny is written',
  )
})

test('closing cluster DNS without a record of its calls states that risk', async () => {
  expect(unwrapped((await review('-n', 'kube-system')).out)).toMatch(/Risk +it is cluster DNS, so all lookups fail/)
})
