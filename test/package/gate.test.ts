/** Plants faults that widen a rule, and checks that the gate lets none of them reach a file. */
import { readdirSync } from 'node:fs'
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { runPortolan } from '#cli/run-portolan'
import { decisionsCase } from '../support/decisions-cases'
import { quietIo, runWords } from '../support/run-words'
import { statedCluster } from '../support/stated-cluster'

const planted = vi.hoisted(() => ({
  inText: undefined,
  losesLabels: false,
  losesExclusions: false,
  isAlwaysBeyond: false,
  ignoresDenials: false,
}))

const server = vi.hoisted(() => ({ stop: undefined }))

vi.mock('#cli/broker/serving', async (importOriginal) => ({
  ...(await importOriginal()),
  waitForInterrupt: () =>
    new Promise((done) => {
      server.stop = done
    }),
}))

vi.mock('#policies/rules/render-rule', async (importOriginal) => {
  const original = await importOriginal()
  const renderStandardRule = (rule) => {
    const text = JSON.stringify(original.renderStandardRule(rule))
    return JSON.parse(planted.inText ? text.replaceAll(...planted.inText) : text)
  }
  return { ...original, renderStandardRule }
})

vi.mock('#policies/compile/apply-precedence', async (importOriginal) => {
  const original = await importOriginal()
  return { applyPrecedence: (forms, denials) => original.applyPrecedence(forms, planted.ignoresDenials ? [] : denials) }
})

vi.mock('#policies/record/select-pods', async (importOriginal) => {
  const original = await importOriginal()
  const selectionOf = (inventory, owner) => {
    const selection = original.selectionOf(inventory, owner)
    if (planted.losesExclusions && selection)
      return { ...selection, selector: { ...selection.selector, matchExpressions: [] } }
    if (!planted.losesLabels || selection === undefined) return selection
    const matchExpressions = [{ key: 'app', operator: 'In', values: [owner.name, 'unknown'] }]
    return { ...selection, selector: { matchLabels: {}, matchExpressions } }
  }
  return { ...original, selectionOf }
})

vi.mock('#policies/access/beyond', async (importOriginal) => {
  const original = await importOriginal()
  return { ...original, beyond: (inner, outer) => (planted.isAlwaysBeyond ? inner : original.beyond(inner, outer)) }
})

beforeEach(() => {
  Object.assign(planted, {
    inText: undefined,
    losesLabels: false,
    losesExclusions: false,
    isAlwaysBeyond: false,
    ignoresDenials: false,
  })
})

const sketch = {
  workloads: ['shop/web', 'shop/mail', 'pay/api'],
  objects:
    '---\n{apiVersion: v1, kind: Pod, metadata: {namespace: shop, name: debug, labels: {app: web, role: debug}}, spec: {containers: [{name: c, image: x}]}}\n',
  calls: [
    ['shop/web', 'pay/api', 8080],
    ['shop/web', '10.30.0.5', 8200],
    ['shop/mail', 'shop/web', 8080],
    ['shop/mail', 'pay/api', 8080, [9]],
  ],
} as const

const refused = { code: 2, err: expect.stringContaining('no file was changed') }

test.each([
  ['a wider selector than that of the workload', { losesLabels: true }],
  ['a lost exclusion of another pod', { losesExclusions: true }],
  ['a lost namespace', { inText: ['{"matchLabels":{"kubernetes.io/metadata.name":"pay"}}', '{}'] }],
  ['a range of ports', { inText: ['"port":8080', '"port":8080,"endPort":65535'] }],
  ['a shorter prefix', { inText: ['10.30.0.5/32', '10.30.0.4/31'] }],
  ['a wider rule for DNS', { inText: ['{"matchLabels":{"k8s-app":"kube-dns"}}', '{}'] }],
])('%s is not written', async (_, fault) => {
  const { review, path } = statedCluster(sketch)
  Object.assign(planted, fault)
  expect(await review('--start', 'all', '--allow', 'usual')).toMatchObject(refused)
  expect(readdirSync(path('policies'))).toEqual([])
})

test('every flag that adds a rule depends on the one comparison', async () => {
  const { review, close } = statedCluster(sketch)
  const { id } = (await close()).items.find(({ code }) => code === 'connection-denied')
  planted.isAlwaysBeyond = true
  for (const flag of [
    ['--allow', id],
    ['--ask', id],
    ['--allow', 'all'],
    ['--allow', 'shop/web -> shop/mail:25'],
    ['--group', 'shop/*'],
  ])
    expect(await review(...flag), flag.join(' ')).toMatchObject(refused)
})

test.each([
  [
    'a group over a denied range',
    'ports',
    ['--deny', '00df69ed', '--allow', '3983c3ec'],
    ['--group', 'shop/role=search'],
  ],
  ['a denied range inside a group', 'ports', ['--allow', '00df69ed', '--allow', '3983c3ec'], ['--deny', 'fcb92a7f']],
  ['a denied port inside a range', 'ports', ['--allow', '00df69ed'], ['--deny', '9a10da00']],
  ['a pattern around a denied block', 'pool', ['--deny', '3fd2a24b'], ['--allow', 'shop/hot -> 10.30.0.0/16:443']],
])('a compiler that ignores denials cannot write %s', async (name, record, earlier, words) => {
  const shop = decisionsCase(record)
  await shop.review('--allow', 'usual', ...earlier)
  if (name.endsWith('inside a group')) await shop.review('--group', 'shop/role=search')
  const before = shop.files()
  planted.ignoresDenials = true
  expect(await shop.review(...words)).toMatchObject({
    code: 2,
    err: expect.stringMatching(/no file was changed, because .* which .* denies;/),
  })
  expect(shop.files()).toEqual(before)
})

/** Returns the words of a review of an empty directory, whose saved answers go to a directory of the test. */
function firstReview() {
  const { path } = statedCluster(sketch)
  vi.stubEnv('XDG_STATE_HOME', path('state'))
  onTestFinished(() => void vi.unstubAllEnvs())
  const input = ['--from', path('cluster.yaml'), '--flows', path('flows.jsonl')]
  return {
    words: ['policy', 'review', path('policies'), '-A', '--start', 'all', ...input],
    hasWritten: () => readdirSync(path('policies')).length > 0,
  }
}

test.each([false, true])('-i depends on the one comparison (it fails: %s)', async (isAlwaysBeyond) => {
  const { words, hasWritten } = firstReview()
  planted.isAlwaysBeyond = isAlwaysBeyond
  const stdin = (async function* () {
    for (const key of ['a', 'a', 'a', 'a', '']) yield new TextEncoder().encode(`${key}\n`)
  })()
  const { out, err } = await runWords([...words, '-i'], { stdin, isTerminal: true, hasKeyboard: () => true })
  expect(hasWritten(), out + err).toBe(!isAlwaysBeyond)
  expect((out + err).includes('the edit would'), out + err).toBe(isAlwaysBeyond)
})

test.each([false, true])('--web depends on the one comparison (it fails: %s)', async (isAlwaysBeyond) => {
  const { words, hasWritten } = firstReview()
  let printed = ''
  const out = (text: string): void => {
    printed += text
  }
  const serving = runPortolan([...words, '--web'], { ...quietIo, out })
  const url = await vi.waitFor(() => new URL(/http:\S+/.exec(printed)[0]), { timeout: 60_000 })
  planted.isAlwaysBeyond = isAlwaysBeyond
  const response = await fetch(`${url.origin}/api/v1/cluster-review/write`, {
    method: 'POST',
    headers: { authorization: `Bearer ${url.hash.replace('#token=', '')}`, 'content-type': 'application/json' },
    body: JSON.stringify({ rounds: [[{ verb: 'allow', id: 'usual' }]] }),
  })
  const body = await response.text()
  server.stop()
  await serving
  expect([response.status, hasWritten()], body).toEqual(isAlwaysBeyond ? [400, false] : [200, true])
  expect(body.includes('the edit would'), body).toBe(isAlwaysBeyond)
})
