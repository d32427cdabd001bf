/** `policy review --web` in Chromium, for the README's shop: no answer is lost, and each refusal has its way out. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Page } from 'playwright-core'
import { afterAll, beforeAll, expect, vi } from 'vitest'
import { readTree } from '../support/read-tree'
import { runWords } from '../support/run-words'
import { answer, answerAll, item, progress, serveReview, shop, summary } from './review-steps'
import { button, link, test, textOf, withBrowser } from './steps'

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
const saved = (page: Page, click: () => Promise<void>) =>
  Promise.all([page.waitForResponse(/session\/change$/), click()])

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
  await button(page, 'Allow a connection').click()
  await page.getByRole('combobox', { name: 'Client' }).fill('edge/proxy')
  await saved(page, () => page.getByLabel('Reason (optional)').press('Enter'))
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
