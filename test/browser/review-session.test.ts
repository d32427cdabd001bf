/** `policy review --web` in Chromium, for the README's shop: no answer is lost, and each refusal has its way out. */

import { execFileSync } from 'node:child_process'
import { appendFileSync, cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Page } from 'playwright-core'
import { afterAll, beforeAll, expect, vi } from 'vitest'
import { readTree } from '../support/read-tree'
import { runWords } from '../support/run-words'
import { answer, answerAll, item, progress, serveReview, shop, summary } from './review-steps'
import { button, downloaded, link, test, textOf, withBrowser } from './steps'

const open = withBrowser()
const root = mkdtempSync(join(tmpdir(), 'portolan-session-'))
beforeAll(() => void vi.stubEnv('XDG_STATE_HOME', join(root, 'state')))
afterAll(() => {
  vi.unstubAllEnvs()
  rmSync(root, { recursive: true })
})

const newDirectory = () => join(mkdtempSync(join(root, 'case-')), 'policies')
const dialog = (page: Page) => page.getByRole('dialog')
const notice = (page: Page) => textOf(page.locator('.notice.bad'))
const rowsOf = (page: Page, side: string) => textOf(page.getByRole('region', { name: side }).locator('tbody tr'))
/** It also waits for the body. Without that, the page takes the answer back if the server stops. */
const saved = (page: Page, click: () => Promise<void>) =>
  Promise.all([page.waitForResponse(/session\/change$/).then((response) => response.finished()), click()])

async function closedShop() {
  const directory = newDirectory()
  await runWords([
    'policy',
    'review',
    directory,
    ...shop,
    '--allow',
    'usual',
    '--deny',
    'febf6d34',
    '--deny',
    '548c4bc7',
  ])
  const run = async (...words: string[]) =>
    expect(await runWords(['policy', ...words, directory, '--from', 'samples/review/cluster.yaml'])).toMatchObject({
      code: 0,
    })
  const openAccess = async (workload: string) => {
    const { url } = await serveReview([directory, ...shop])
    return (await open(`${url.origin}/access?workload=${workload}${url.hash}`)).page
  }
  return { directory, run, openAccess, read: (name: string) => readTree(directory)[`portolan-${name}.txt`] }
}

async function stateGuarantee(page: Page, client: string, server: string, ports: string) {
  await button(page, 'State a guarantee').click()
  await page.getByRole('combobox', { name: 'Client' }).fill(client)
  await page.getByRole('combobox', { name: 'Server' }).fill(server)
  await page.getByRole('combobox', { name: 'Ports' }).fill(ports)
  await page.getByLabel('Reason (optional)').press('Enter')
}

async function allowOnAccess(page: Page, client: string, reason = '') {
  await button(page, 'Allow a connection').click()
  await page.getByRole('combobox', { name: 'Client' }).fill(client)
  await page.getByLabel('Reason (optional)').fill(reason)
  await saved(page, () => page.getByLabel('Reason (optional)').press('Enter'))
}

async function write(page: Page) {
  await link(page, 'Review and write files').click()
  await button(page, 'Write files').click()
  await textOf(summary(page)).toContain('Wrote')
}

test('a restart continues the answers in their scope', async () => {
  const words = [newDirectory(), ...shop]
  const first = await serveReview(words)
  const before = (await open(first.review)).page
  await button(before, 'Scope').click()
  await button(before, 'Only ingress').click()
  await saved(before, () => button(before, 'Use this scope').click())
  await saved(before, () => answer(before, /^Block/).click())
  await first.stop()

  const { page } = await open((await serveReview(words)).review)
  await textOf(page.getByRole('region', { name: 'Saved answers' })).toContain('Its scope was only ingress.')
  await button(page, 'Continue').click()
  await progress(page).toMatch(/^1 answered/)
  await answerAll(page)
  await textOf(summary(page)).toMatch(/^READY The ingress of shop can be closed/)
})

test('a page takes no answer while its server is stopped', async () => {
  const { review, stop } = await serveReview([newDirectory(), ...shop])
  const { page } = await open(review)
  await saved(page, () => answer(page, /^Block/).click())
  await stop()
  await answer(page, /^Allow/).click()
  await notice(page).toMatch(/did not reach the server, so it was taken back.*Your earlier answers are kept/s)
  await progress(page).toMatch(/^1 answered/)
})

test('two tabs show the same answers, also after a discard and a write', async () => {
  const { review } = await serveReview([newDirectory(), ...shop])
  const [first, second] = [(await open(review)).page, (await open(review)).page]
  await answer(first, /^Block/).click()
  await progress(second).toMatch(/^1 answered/)
  await button(second, 'Scope').click()
  await button(second, 'Discard all decisions').dblclick()
  await progress(first).toMatch(/^1 answered/)
  await button(second, 'Yes').click()
  await progress(first).toMatch(/^0 answered/)

  await item(second).locator('h2').focus()
  await answerAll(second)
  const writes: string[] = []
  second.on('request', (request) => request.url().endsWith('/write') && writes.push(request.url()))
  await button(second, 'Write files').dblclick()
  await textOf(summary(first)).toMatch(/^READY.*Wrote/s)
  await textOf(summary(second)).toMatch(/^READY.*Wrote/s)
  expect(writes).toHaveLength(1)
})

test('Access follows a command in a terminal, and an earlier answer does not delete its line', async () => {
  const { run, openAccess, read } = await closedShop()
  const page = await openAccess('shop/db')
  await allowOnAccess(page, 'edge/proxy')
  await rowsOf(page, 'Ingress').toMatch(/edge\/proxy New.*Allowed/s)
  await run('block', 'edge/proxy', 'shop/db:5432', '--reason', 'no way')
  await notice(page).toMatch(/would override .deny edge\/proxy.*no way/s)
  await rowsOf(page, 'Ingress').toContain('edge/proxy Blocked')
  expect(read('access')).toContain('no way')
})

test('a connection that a guarantee forbids can become an exception, which goes with its guarantee', async () => {
  const { page } = await open((await serveReview([newDirectory(), ...shop])).review)
  await stateGuarantee(page, '*', 'shop/db', '5432')
  await button(page, 'Summary').click()
  await button(summary(page), /shop\/api/).click()
  await button(item(page), /^Make an exception.*shop\/api/).click()
  await button(dialog(page), 'Make the exception').click()
  await page.getByLabel('Search the questions').fill('shop/api → shop/db')
  await answer(page, /^Allow/).waitFor()

  await link(page, 'Traffic').click()
  await link(page, 'Access').click()
  await textOf(page.getByRole('region', { name: 'Guarantees' })).toContain('* -> shop/db:5432')
  await button(page, 'Undo * -> shop/db:5432').click()
  await textOf(page.getByRole('complementary', { name: 'Changes' })).toContain('Your changes collect here')
  await textOf(page.getByRole('region', { name: 'Guarantees' })).toContain('A guarantee names what must never connect')
})

test('a stated connection is removed with its reason, also on every port or through its wider line', async () => {
  const { directory, run, openAccess, read } = await closedShop()
  await run('allow', 'shop/backup', 'shop/api:*')
  // The server does not declare that port.
  expect((await runWords(['policy', 'allow', 'edge/*', 'shop/api:9000', directory])).code).toBe(3)
  const page = await openAccess('shop/api')
  await button(page, 'Remove shop/backup → shop/api').click()
  await page.getByLabel('Reason (optional)').fill('the job has moved')
  await textOf(dialog(page)).toContain('Side effects')
  await button(dialog(page), 'Remove').click()
  await button(page, 'Remove edge/proxy → shop/api:9000').click()
  await button(dialog(page), 'Remove edge/* → shop/api:9000 instead').click()
  await textOf(dialog(page)).toMatch(/Remove edge\/\* → shop\/api:9000\?.*Side effects/s)
  await button(dialog(page), 'Remove').click()
  await write(page)
  expect(read('access')).not.toMatch(/shop\/api:(\*|9000)/)
  expect(read('decisions')).toMatch(/^ask \w+ shop\/backup → shop\/api:\* \| removed=.* reason="the job has moved"/m)
})

test('a blocked name shows its address, and can be allowed although no rule can name it', async () => {
  const { openAccess, read } = await closedShop()
  const page = await openAccess('shop/web')
  await rowsOf(page, 'Egress').toMatch(/files\.example\.net Blocked.*203\.0\.113\.66/s)
  await button(page, /^Unblock shop\/web → files\.example\.net/).click()
  await button(dialog(page), 'Unblock').click()
  await button(page, /^Allow shop\/web → (files|203)/).click()
  await button(dialog(page), 'Allow').click()
  await write(page)
  expect(read('access')).toMatch(/^allow shop\/web -> .*203\.0\.113\.66/m)
  expect(read('access')).not.toMatch(/^deny .*files\.example\.net/m)
})

test('Access has a row for the calls between replicas, and for a rule whose clients do not exist yet', async () => {
  const { directory, run, openAccess } = await closedShop()
  await run('allow', 'shop/db', 'shop/db:5432')
  writeFileSync(
    join(directory, 'reports.yaml'),
    `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: reports, namespace: shop }
spec:
  podSelector: { matchLabels: { app: db } }
  ingress:
    - from: [{ namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: reports } } }]
      ports: [{ port: 5432 }]
`,
  )
  const page = await openAccess('shop/db')
  await rowsOf(page, 'Ingress').toMatch(/^shop\/db\s+TCP 5432/m)
  await rowsOf(page, 'Ingress').toMatch(/reports.*5432.*No such pod is in the input.*NetworkPolicy shop\/reports/s)
})

test('with only ingress, an upload that the review does not judge is not called usual', async () => {
  const { page } = await open((await serveReview([newDirectory(), ...shop, '--direction', 'ingress'])).review)
  await textOf(item(page).locator('.other-calls')).toContain('files.example.net')
  expect(await item(page).locator('.other-calls').textContent()).not.toContain('usual')
})

test('a team answers with a reason, and learns that only other teams have open items', async () => {
  const directory = newDirectory()
  await runWords(['policy', 'review', directory, ...shop, '--allow', 'usual', '--ask', '548c4bc7'])
  const other = await serveReview([directory, ...shop.with(0, '--start'), '--owner', 'edge'])
  await textOf(summary((await open(other.review)).page)).toMatch(
    /^NOT READY Team edge has no open question\. .* other open items/,
  )

  const { url } = await serveReview([directory, ...shop])
  const { page } = await open(`${url.origin}/waiting${url.hash}`)
  await page.getByLabel(/^Reason for the next answer/).fill('not ours')
  await button(page.getByRole('row', { name: /files\.example\.net/ }), 'Block').click()
  await link(page, 'See the change').click()
  await textOf(page.getByRole('region', { name: 'Changed access' })).toMatch(/deny .*files\.example\.net.*not ours/)
})

test('an earlier answer does not replace the wait of a colleague, until the user gives it again', async () => {
  const { directory, run, openAccess, read } = await closedShop()
  const page = await openAccess('shop/api')
  await allowOnAccess(page, 'shop/backup', 'nightly export')
  await rowsOf(page, 'Ingress').toMatch(/shop\/backup New/)
  const wait = `wait shop/backup -> shop/api:8080 | date=${new Date().toISOString().slice(0, 10)} owner=security`
  appendFileSync(join(directory, 'portolan-access.txt'), `${wait}\n`)
  await run('compile')
  await notice(page).toMatch(/would override .wait shop\/backup/)
  await rowsOf(page, 'Ingress').toContain('shop/backup Waiting')
  await button(page, 'Give the same answer again').click()
  await write(page)
  expect(read('access')).toMatch(/^allow shop\/backup -> shop\/api:8080 .*nightly export/m)
})

test('a hand edit pauses the page until it is compiled, and keeps the answers', async () => {
  const { directory, run, openAccess, read } = await closedShop()
  const page = await openAccess('shop/db')
  await button(page, 'Block shop/backup → shop/db:5432').click()
  await page.getByLabel('Reason (optional)').fill('has moved')
  await button(dialog(page), 'Block').click()
  await allowOnAccess(page, 'edge/proxy', 'reports')
  const path = join(directory, 'portolan-access.txt')
  const text = readFileSync(path, 'utf8')
  const paused = textOf(page.getByRole('alert'))
  writeFileSync(path, `${text}allow shop/backup ->\n`)
  await paused.toMatch(/paused.*portolan-access\.txt:\d+.*Your 2 answers are kept/s)
  writeFileSync(path, `${text}allow shop/backup -> shop/api:8080\n`)
  await paused.toMatch(/portolan policy compile \S+policies.*Your 2 answers are kept/s)
  await run('compile')
  await write(page)
  for (const line of [
    /^deny shop\/backup.*has moved/m,
    /^allow edge\/proxy.*reports/m,
    /^allow shop\/backup -> shop\/api/m,
  ])
    expect(read('access')).toMatch(line)
})

test('a violation offers no removal that would leave the access, and counts only for its own namespace', async () => {
  const directory = newDirectory()
  const cluster = ['-A', ...shop.slice(2)]
  const answers = ['--start', 'shop', '--start', 'edge', '--allow', 'all', '--deny', 'febf6d34', '--deny', '548c4bc7']
  const exceptions = ['api', 'backup'].flatMap((name) => ['--except', `shop/${name} -> shop/db:5432`])
  await runWords(['policy', 'review', directory, ...cluster, ...answers, '--never', '* -> shop/db:5432', ...exceptions])
  cpSync('samples/review-change/debug.yaml', join(directory, 'debug.yaml'))
  const { page } = await open((await serveReview([directory, ...cluster])).url.href)
  const guarantees = page.getByRole('region', { name: 'Guarantees' })
  await textOf(guarantees).toMatch(/A block would not end shop\/web → shop\/db:5432/)
  expect(await button(page, /^Remove this access/).count()).toBe(0)
  const { out } = await runWords(['policy', 'review', directory, ...cluster, '-o', 'json'])
  const isViolated = ({ items }) => items.some(({ code }) => code === 'guarantee-violated')
  expect(JSON.parse(out).namespaces.filter(isViolated)).toMatchObject([{ namespace: 'shop' }])
})

test('a guarantee holds beside an unrelated chart, also right after Continue', async () => {
  const directory = newDirectory()
  execFileSync('git', ['init', '-q', join(directory, '..')])
  cpSync('charts', join(directory, '../charts'), { recursive: true })
  await runWords([
    'policy',
    'review',
    directory,
    ...shop,
    '--allow',
    'usual',
    '--deny',
    'febf6d34',
    '--deny',
    '548c4bc7',
  ])
  const first = await serveReview([directory, ...shop])
  const before = (await open(first.review)).page
  await stateGuarantee(before, 'shop/web', 'shop/db', '5432')
  await textOf(summary(before)).toMatch(/^READY.*never shop\/web -> shop\/db:5432 holds/s)
  await first.stop()
  const { page } = await open((await serveReview([directory, ...shop])).url.href)
  await button(page, 'Continue').click()
  await textOf(page.getByRole('region', { name: 'Guarantees' })).toMatch(/Never shop\/web.*holds/s)
})

test('an answer has only its own reason, and Waiting has the order of the question', async () => {
  const directory = newDirectory()
  const asked = ['--ask', '548c4bc7', '--reason', 'who is this', '--deny', 'febf6d34', '--allow', 'usual']
  await runWords(['policy', 'review', directory, ...shop, ...asked])
  const { url } = await serveReview([directory, ...shop])
  const { page } = await open(`${url.origin}/waiting${url.hash}`)
  await textOf(page.locator('.row-answers button')).toBe('Allow by address\nAllow the internet\nBlock')
  await button(page, 'Allow the internet').click()
  await link(page, 'See the change').click()
  await button(page, 'Write files').click()
  await textOf(summary(page)).toContain('Wrote')
  const lines = readTree(directory)['portolan-access.txt']
  expect(lines).toContain('allow shop/web -> internet:443')
  expect(lines).not.toContain('who is this')
})

test('Allow on a denial of every port asks for the port, and the map from there names no filter', async () => {
  const { run, openAccess, read } = await closedShop()
  await run('block', 'edge/proxy', 'shop/db')
  const page = await openAccess('shop/db')
  await button(page, 'Allow edge/proxy → shop/db:1-65535').click()
  expect(await page.getByRole('combobox', { name: 'Ports' }).inputValue()).toBe('5432')
  await button(dialog(page), 'Allow').click()
  await link(page, 'Map').click()
  expect(String(await downloaded(page, 'Export SVG'))).toContain('>Observed traffic<')
  await link(page, 'Access').click()
  await write(page)
  expect(read('access')).toMatch(/^allow edge\/proxy -> shop\/db:5432/m)
})
