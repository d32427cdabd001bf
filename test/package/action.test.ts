/** Runs the GitHub Action on repositories that have only manifests. */
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { json } from 'node:stream/consumers'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { buildProgram } from '../broker/broker-process'
import { application, git, openPullRequest, runAction } from './run-action'

const directory = mkdtempSync(join(tmpdir(), 'portolan-action-'))
beforeAll(buildProgram)
afterAll(() => rmSync(directory, { recursive: true }))

const base = { 'my apps/web.yaml': application('web'), 'my apps/cart.yaml': application('cart') }

test('a pull request that breaks a selector fails, with a summary and a SARIF result in its file', async () => {
  const pull = openPullRequest(directory, { base, change: { 'my apps/web.yaml': application('web', 'wbe') } })
  const { code, log, summary, outputs } = await runAction(pull, { inputs: { path: 'my apps' } })
  expect([code, outputs.status], log).toEqual([1, '1'])
  expect(summary).toContain('shop/web')
  expect(JSON.parse(readFileSync(outputs['sarif-file'] ?? '', 'utf8')).runs[0].results).toMatchObject([
    { level: 'error', locations: [{ physicalLocation: { artifactLocation: { uri: 'my%20apps/web.yaml' } } }] },
  ])
  expect(git(pull.workspace, 'status', '--porcelain')).toBe('')
  expect(git(pull.workspace, 'worktree', 'list').split('\n')).toHaveLength(1)
})

test('a fault that reached the base branch later is not blamed on the pull request', async () => {
  const later = { 'my apps/cart.yaml': application('cart', 'crat') }
  const pull = openPullRequest(directory, { base, change: { 'my apps/api.yaml': application('api') }, later })
  expect(await runAction(pull)).toMatchObject({ code: 0, outputs: { status: '0' } })
  const whole = await runAction(pull, { inputs: { base: 'none' } })
  expect(whole).toMatchObject({ code: 1, summary: expect.stringContaining('shop/cart') })
})

test('a directory that the pull request adds is checked', async () => {
  const pull = openPullRequest(directory, { base, change: { 'new/api.yaml': application('api', 'apii') } })
  const run = await runAction(pull, { inputs: { path: 'new', base: 'main' } })
  expect(run).toMatchObject({ code: 1, summary: expect.stringContaining('shop/api') })
})

test('an unknown result fails the job, unless fail-on-unknown is false', async () => {
  const pull = openPullRequest(directory, { base: { 'notes.yaml': 'a: 1\n' }, change: {} })
  expect(await runAction(pull, { inputs: { base: 'none' } })).toMatchObject({ code: 3 })
  const allowed = await runAction(pull, { inputs: { base: 'none', 'fail-on-unknown': 'false' } })
  expect(allowed).toMatchObject({ code: 0, outputs: { status: '3' } })
})

test.each([
  [{ path: 'absent' }, 'path absent is not a directory'],
  [{ base: 'absent' }, 'the base absent cannot be fetched'],
  [{ download: 'yes' }, 'must be true or false'],
  [{ 'fail-on': 'note' }, 'Allowed choices are error, warning'],
])('the inputs %j are an error', async (inputs, message) => {
  const run = await runAction(openPullRequest(directory, { base, change: {} }), { inputs })
  expect(run).toMatchObject({ code: 2, log: expect.stringContaining(message) })
})

test('with the input review, a pull request that drops a needed policy fails, and the token stays secret', async () => {
  const text = (name: string): string => readFileSync(`test/review-files/repos/${name}`, 'utf8')
  const files = {
    'cluster.yaml': text('cluster.yaml'),
    'flows.jsonl': text('flows.jsonl'),
    'p/all.yaml': text('applied.yaml'),
    'p/portolan-decisions.txt': 'direction desk ingress\n',
  }
  const inputs = { review: 'p --flows flows.jsonl --from cluster.yaml', 'fail-on-unknown': 'false' }
  const run = (change: Record<string, string>, more = '') =>
    runAction(openPullRequest(directory, { base: files, change }), {
      inputs: { ...inputs, review: inputs.review + more },
      env: { PORTOLAN_TOKEN: 'token-of-the-test' },
    })
  expect(await run({})).toMatchObject({ code: 0, summary: expect.stringContaining('### READY: 1 namespace') })
  const dropped = await run({ 'p/all.yaml': text('deleted/deny.yaml') })
  expect(dropped).toMatchObject({ code: 1, summary: expect.stringContaining('desk/web → desk/db:5432') })
  const quoted = await run({}, ' --flows token-of-the-test')
  expect([quoted.code, (quoted.log + quoted.summary).includes('token-of-the-test')]).toEqual([2, false])
  expect(quoted.summary).toMatch(/did not review the policies.*\*\*\*/s)
  expect(await run({}, ' --allow all')).toMatchObject({ code: 2, log: expect.stringContaining('only reads') })
})

test('with review-changes, only the change is judged, and it cannot allow a host for a download', async () => {
  const text = (name: string): string => readFileSync(`test/review-files/repos/${name}`, 'utf8')
  const record = ['--flows', 'flows.jsonl', '--flows', 'new-client.jsonl', '--from', 'cluster.yaml']
  const words = record.map((word) => (word.startsWith('-') ? word : resolve('test/review-files/repos', word)))
  const run = (change: Record<string, string>, download = 'false') =>
    runAction(
      openPullRequest(directory, {
        base: {
          'p/all.yaml': text('applied.yaml'),
          'app/web.yaml': application('web'),
          'app/.portolan.yaml': 'allowedHosts: []\n',
        },
        change,
      }),
      {
        inputs: { path: 'app', 'review-changes': `p ${words.join(' ')}`, download },
      },
    )
  expect(await run({ 'README.md': 'text' })).toMatchObject({
    code: 0,
    summary: expect.stringMatching(/### READY: [^\n]+\n$/),
  })
  const cut = await run({ 'p/all.yaml': text('applied.yaml').replace('5432', '5433') })
  expect(cut).toMatchObject({ code: 1, summary: expect.stringContaining('desk/web → desk/db:5432') })
  const hosts = await run({ '.portolan.yaml': 'allowedHosts: [localhost]\n' }, 'true')
  expect(hosts).toMatchObject({ code: 2, log: expect.stringContaining('requires allowedHosts') })
})

/** Keeps the comments of one pull request as GitHub's API does. Only the token `write` may change them. */
async function serveComments(comments: { id: number; body: string; user: { login: string } }[]) {
  const server = createServer(async (request, response) => {
    const { pathname, searchParams } = new URL(request.url, 'http://localhost')
    const [, id] = /^\/repos\/shop\/deploy\/issues\/(?:7\/comments|comments\/(\d+))$/.exec(pathname)
    if (request.method === 'GET') {
      const start = (Number(searchParams.get('page')) - 1) * 100
      return response.end(JSON.stringify(comments.slice(start, start + 100)))
    }
    if (request.headers.authorization !== 'Bearer write') return response.writeHead(403).end()
    const { body } = await json(request)
    if (request.method === 'PATCH') comments.find((one) => one.id === Number(id)).body = body
    else comments.push({ id: 1000, body, user: { login: 'github-actions[bot]' } })
    return response.end('{}')
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return `http://127.0.0.1:${server.address().port}`
}

test('with comment, the pull request keeps one comment, and without the permission only the summary', async () => {
  const comments = Array.from({ length: 100 }, (_, id) => ({ id, body: 'Looks good', user: { login: 'author' } }))
  const env = { GITHUB_API_URL: await serveComments(comments), GITHUB_REPOSITORY: 'shop/deploy' }
  const closed = readFileSync('test/review-files/repos/applied.yaml', 'utf8')
  const files = { 'p/all.yaml': closed, 'p/web.yaml': application('web') }
  const run = (change: Record<string, string>, token: string) =>
    runAction(openPullRequest(directory, { base: files, change }), {
      inputs: { path: 'p', 'review-changes': 'true', comment: 'true' },
      context: {
        'github.token': token,
        'github.event.pull_request.number': '7',
        'github.server_url': 'https://github.example',
        'github.action_repository': 'net/portolan',
      },
      env,
    })
  const failed = await run({ 'p/all.yaml': '' }, 'write')
  expect(failed.code, failed.log).not.toBe(0)
  expect(comments.slice(100)).toMatchObject([{ body: expect.stringContaining('github.example/net/portolan') }])

  comments[0].body = comments[100].body
  expect(await run({ 'README.md': 'text' }, 'write')).toMatchObject({ code: 0 })
  expect(comments.slice(100)).toMatchObject([{ body: expect.stringContaining('### READY') }])
  expect(comments[0].body).not.toContain('### READY')

  expect(await run({ 'README.md': 'text' }, 'read')).toMatchObject({
    code: 0,
    log: expect.stringContaining('pull-requests: write'),
    summary: expect.stringContaining('### READY'),
  })
})
