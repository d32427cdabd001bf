import { appendFileSync, chmodSync, readdirSync } from 'node:fs'
import { expect, test } from 'vitest'
import { policiesOfApply } from '../support/printed-stream'
import { copyOf } from '../support/review-repositories'
import { runWords } from '../support/run-words'

test('a file that changes during the review is not overwritten', async () => {
  const { path, start, read } = copyOf('edits')
  const expected = `${read('policies/shop.yaml')}# mine\n`
  const stdin = (async function* () {
    appendFileSync(path('policies/shop.yaml'), '# mine\n')
    yield Buffer.from(read('flows.jsonl'))
  })()
  const result = await runWords([...start, '--flows', '-', '--allow', 'all'], { stdin })
  expect(result).toMatchObject({ code: 2, err: expect.stringContaining('shop.yaml changed during the review') })
  expect(read('policies/shop.yaml')).toBe(expected)
})

test('a read-only file is not replaced', async () => {
  const { path, review } = copyOf('edits')
  chmodSync(path('policies/shop.yaml'), 0o444)
  expect(await review('--remove', '91196bed')).toMatchObject({ code: 2, err: expect.stringContaining('is read-only') })
})

test('a removed rule takes its comments with it', async () => {
  const { read, review } = copyOf('edits')
  const expected = read('policies/shop.yaml').replace(/ {2}# The old importer\n.*\n.*\n/, '')
  await review('--remove', '91196bed')
  expect(read('policies/shop.yaml')).toBe(expected)
})

test('a line separator in a name does not end its comment', async () => {
  const { path, read, review } = copyOf('line-separator')
  await review('--allow', 'all')
  const text = readdirSync(path('policies')).map((name) => read(`policies/${name}`))
  expect(text.join('')).toContain('kind: NetworkPolicy')
  expect(text.join('')).not.toMatch(/[\u2028\u2029]/)
})

test.each([
  ['merge-key', 'policies/list.yaml'],
  ['dormant-rule', 'policies/shop.yaml'],
])('a rule goes into a new policy if an edit would change other rules: %s', async (name, file) => {
  const { read, review } = copyOf(name)
  const before = read(file)
  const { written } = JSON.parse((await review('--allow', 'all', '-o', 'json')).out)
  expect(written).toContainEqual(expect.stringMatching(/networkpolicy\.yaml$/))
  expect(read(file)).toBe(before)
})

test('the suggested command keeps the options that change the input', async () => {
  const { out } = await copyOf('edits').review('--staged', '--since', '2020-01-01T00:00:00Z')
  expect(out).toMatch(/portolan policy review .* --since 2020-01-01T00:00:00Z .*--staged/s)
})

test('Markdown has two spellings', async () => {
  const { review } = copyOf('edits')
  const { out } = await review('-o', 'md')
  expect(out).toMatch(/^### /)
  expect((await review('-o', 'markdown')).out).toBe(out)
})

test.each(['deleted-file', 'upstream/pruned'])('a policy that pruning deletes does not count: %s', async (name) => {
  const { status, items } = JSON.parse((await copyOf(name).review('-o', 'json')).out)
  expect([status, items]).toEqual([
    'not-ready',
    expect.arrayContaining([expect.objectContaining({ kind: 'denied', title: 'shop/web → shop/db:5432' })]),
  ])
})

test.each(['upstream/no-namespace', 'upstream/mixed-kinds'])(
  'the allow rules are applied to the namespace before the default deny: %s',
  async (name) => {
    const { apply } = JSON.parse((await copyOf(name).review('--allow', 'all', '-o', 'json')).out).deployment
    const policies = await policiesOfApply(apply[0])
    const isDefaultDeny = policies.map(({ spec }) => JSON.stringify(spec.podSelector ?? spec.endpointSelector) === '{}')
    expect(new Set(policies.map(({ metadata }) => metadata.namespace))).toEqual(new Set(['shop']))
    expect([isDefaultDeny[0], isDefaultDeny.at(-1)]).toEqual([false, true])
    expect(isDefaultDeny).toEqual(isDefaultDeny.toSorted())
  },
)
