/** The problems of the demo, the page that explains each, and each screen beside the JSON of its command, in Chromium. */
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import type { Locator } from 'playwright-core'
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest'
import { runWords } from '../support/run-words'
import { expectWholeMap } from './legibility'
import { item, summary } from './review-steps'
import { button, downloaded, link, seriousViolations, startServer, test, textOf, withBrowser } from './steps'

const open = withBrowser()
let demo: Awaited<ReturnType<typeof startServer>>
beforeAll(async () => {
  demo = await startServer('demo')
})
afterAll(async () => expect(await demo.stop()).toBe(0))

const objects = ['--from', 'samples/demo', '--from', 'samples/demo-teams']
const jsonOf = async (...words: string[]) => JSON.parse((await runWords([...words, '-o', 'json'])).out)
const cellsOf = (rows: Locator) =>
  rows.evaluateAll((all) => all.map((row) => [...row.children].map((cell) => cell.textContent.trim())))

test('the header counts five problems, each is listed once, and its page names the stage that fails', async () => {
  const { page } = await open(`${demo.url}/top`)
  const region = (name: string) => page.getByRole('region', { name, exact: true })
  await textOf(link(page, /^Problems/)).toMatch(/5\s+problems/)
  await page.getByRole('heading', { name: 'Other failed connections (0)' }).waitFor()
  for (const [title, stage, cause] of [
    ['http://shop.example.com/reports', 'Pods', /HTTP 503.*app=reports/s],
    ['shop/checkout → payments/gateway', 'Nodes', /rules of node-b/],
    ['shop/web → shop/catalog', 'Response', /^Degraded.*catalog-5c9d7f6b48-w5n9t is much slower/s],
    ['shop/web → shop/checkout', 'Listener', /^Intermittent.*checkout-84b6cd5f79-m3c6r/s],
    ['analytics/report → shop/db', 'Policy', /^Blocked now.*shop\/db-access/s],
  ] as const) {
    await link(page, /^Problems/).click()
    await link(page, `Explain ${title}`).click()
    await textOf(region('Result')).toMatch(cause)
    expect(await page.locator('.stages :is([data-tone=bad], [data-tone=warn]) b').allInnerTexts()).toEqual([stage])
  }
  await link(page, /^Problems/).click()
  await link(page, 'Explain shop/web → shop/checkout').click()
  await textOf(region('Result')).toMatch(/^Intermittent/)
  expect((await page.locator('main').textContent()).match(/sometimes fail:/g)).toHaveLength(1)
  await link(page, /^Problems/).click()
  await link(page, 'Explain analytics/report → shop/db').click()
  await textOf(region('Evidence and fix').locator('.findings .badge')).toBe('Blocked now')
  await page.getByText('Or add a rule by hand').click()
  expect(String(await downloaded(page, 'Download'))).toMatch(/name: allow-db-from-report-5432/)
  await page.getByRole('img', { name: 'Share of failed connections over time: up to 100%' }).waitFor()
  expect(await seriousViolations(page)).toEqual([])
})

test('a pasted error takes neither the source nor the port of the earlier question', async () => {
  const { page } = await open(`${demo.url}/path?source=analytics/report&target=shop/db&dport=5432`)
  const fields = () => Promise.all(['Source', 'Port'].map((name) => page.getByLabel(name).first().inputValue()))
  const box = page.getByLabel('Target or error text')
  await box.fill('shop/catalog')
  expect(await fields()).toEqual(['analytics/report', '5432'])
  await box.fill('dial tcp 10.96.0.50:8080: i/o timeout')
  expect(await fields()).toEqual(['', ''])
})

test('a pasted URL is asked for any client, and an arrow separates the ends', async () => {
  const { page } = await open(`${demo.url}/path?source=analytics/report&target=shop/db&dport=5432`)
  const explain = async (text: string) => {
    await page.getByLabel('Target or error text').fill(text)
    await button(page, 'Explain').click()
  }
  await explain('https://shop.example.com/reports')
  await textOf(page.locator('.headline')).toContain('wrong selector')
  await explain('shop/web -> shop/checkout:80')
  await textOf(page.locator('.headline')).toMatch(/^shop\/web sometimes fails to call shop\/checkout:80/)
  await explain(readFileSync('samples/logs/proxy.txt', 'utf8'))
  await textOf(page.getByRole('main')).toContain('portolan flows analytics/svc/report --since')
  expect((await runWords(['flows', 'analytics/svc/report', '--broker', demo.url])).code).toBe(0)
})

test('an opened manifest can be UTF-16, and an error beside it asks for the client', async () => {
  const { page } = await open(`${demo.url}/path`)
  const manifest = '\ufeffapiVersion: v1\nkind: Namespace\nmetadata: {name: shop}\n'
  const file = { name: 'shop.yaml', mimeType: 'text/yaml', buffer: Buffer.from(manifest, 'utf16le') }
  await page.locator('input[type=file]').setInputFiles(file)
  await page.getByLabel('Target or error text').fill('dial tcp 10.96.0.50:8080: i/o timeout')
  await button(page, 'Explain').click()
  await textOf(page.getByRole('main')).toContain('Enter its client under Source')
})

test('Flows calls a connection intermittent as the map does, and its filter fits a phone', async () => {
  const { page } = await open(`${demo.url}/flows`)
  await textOf(page.getByRole('row', { name: /Partly refused/ })).toMatch(/^\s*Intermittent/)
  await page.setViewportSize({ width: 390, height: 900 })
  await page.goto(`${demo.url}/flows?view=records`)
  await page.locator('summary', { hasText: 'Filter' }).click()
  const { x, width } = await page.locator('form.popover').boundingBox()
  expect(x + width).toBeLessThanOrEqual(390)
  expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(390)
})

test('the headline of the summary counts the questions that it lists', async () => {
  const { page } = await open(`${demo.url}/review?item=summary`)
  await textOf(page.getByRole('article', { name: 'Summary' })).toMatch(
    / (\d+) questions are open.*Open questions \(\1\)/s,
  )
})

test('a DNS name without a source shows the callers, and a healthy one its latency for each backend', async () => {
  const { page } = await open(`${demo.url}/path`)
  await page.getByLabel('Target').fill('db.shop.svc.cluster.local')
  await button(page, 'Explain').click()
  await link(page, 'shop/Deployment/catalog').click()
  await textOf(page.getByRole('region', { name: 'Result' })).toMatch(/^OK.*no fault found\.$/s)
  await textOf(page.getByRole('region', { name: 'Coverage' })).toContain('logs, which a broker never reads')
  await textOf(page.getByRole('row', { name: /shop\/db-0/ })).toMatch(/10\.244\.2\.20:5432.*\s0\s+1\d ms/s)
})

test.each(['observed', 'declared'])('the %s map of the demo opens whole, and names the namespaces', async (mode) => {
  const { page } = await open(`${demo.url}/?mode=${mode}`)
  await expectWholeMap(page)
  // Without frames, each card names its namespace.
  expect(await page.locator('.group text, .card text').allTextContents()).toContain('shop')
})

test('a page has the stages of the command, and counts its connections once', async () => {
  const { page } = await open(`${demo.url}/path?source=shop/web&target=shop/catalog`)
  const traffic = page.getByRole('region', { name: 'Recorded traffic' })
  await traffic.locator('table').waitFor()
  // One snapshot, because the demo goes on recording.
  const text = await page.getByRole('main').innerText()
  const counts = [...new Set(text.match(/\d+ of \d+(?= slow)/g))]
  expect(counts).toHaveLength(1)
  const [slow] = counts[0].split(' ')
  expect(text).toMatch(new RegExp(`w5n9t.*10\\.244\\.2\\.12:8080\\s+${slow}\\s+${slow} \\(100%\\)`))

  const { verdict } = await jsonOf('explain', 'shop/web', 'shop/catalog', '--broker', demo.url, ...objects)
  const words = { ok: 'OK', warning: 'Degraded', skipped: 'Not checked' }
  const shown = await page.locator('.stages [role=img]').evaluateAll((all) => all.map((one) => one.ariaLabel))
  expect(shown).toEqual(verdict.stages.map(({ status }) => words[status]))
})

test('a pasted error without a client leads to its decision, and Back returns to it', async () => {
  const { page } = await open(`${demo.url}/path`)
  const result = textOf(page.getByRole('region', { name: 'Result' }))
  const paste = async (text: string) => {
    await page.getByLabel('Target or error text').fill(text)
    await button(page, 'Explain').click()
    await result.toContain(text)
  }
  await paste('dial tcp 10.96.0.50:5432: i/o timeout')
  await paste('dial tcp 10.96.0.40:80: i/o timeout')
  await page.goBack()
  await result.toMatch(/^Blocked now/)
  await link(page, 'Decide in Review').click()
  await textOf(page.getByRole('article', { name: 'Question' })).toContain('analytics/report → shop/db:5432')
})

/** Runs the review of the files with which the demo starts. */
function reviewOfDemo() {
  const directory = mkdtempSync(join(tmpdir(), 'portolan-review-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  for (const file of ['demo/policies.yaml', 'demo-teams/ingress-policies.yaml', 'demo-teams/portolan-decisions.txt'])
    cpSync(join('samples', file), join(directory, basename(file)))
  return jsonOf('policy', 'review', directory, '-A', '--start', 'all', '--broker', demo.url)
}

test('the summary, the questions and Overview have the facts of policy review', async () => {
  const review = await reviewOfDemo()
  const { page } = await open(`${demo.url}/review?item=summary`)
  const region = (name: string) => page.getByRole('region', { name, exact: true })
  await textOf(summary(page).locator('header b')).toBe(review.status.replace('-', ' ').toUpperCase())
  const { applied, files } = review.exposure
  const figures = [applied.pairs, files.pairs, applied.internetClients, files.internetClients]
  expect(await summary(page).locator('.amount b').allInnerTexts()).toEqual(figures.map(String))

  // The command's text has these two in its headline and its list of permissive rules.
  const statedElsewhere = ['review.default-deny-assumed', 'review.open-accepted']
  const warnings = review.namespaces
    .flatMap(({ findings }) => findings)
    .filter(({ code }) => !statedElsewhere.includes(code))
  expect(warnings.map(({ code }) => code)).toContain('review.early-call')
  expect(await region('Warnings').locator('dd').allInnerTexts()).toEqual(
    warnings.map(({ message }) => expect.stringContaining(message)),
  )
  const known = await region('What to know before you apply').innerText()
  for (const { subject, peer } of review.summary.wide)
    expect(known).toMatch(new RegExp(`${peer} → ${subject}|${subject} → ${peer}`))

  const listed = region(`Open questions (${review.questions.length})`)
  expect(await listed.locator('li').allInnerTexts()).toEqual(review.questions.map(({ title }) => title))
  const labels = {
    blocked: 'Blocked now',
    unexplained: 'Unexplained',
    'outside-servers': 'External destinations',
    'shared-peers': 'Shared by most namespaces',
    usual: 'Usual',
  }
  for (const { title, topic, owners, choices } of review.questions) {
    await button(page.getByRole('navigation', { name: 'Questions' }), title).click()
    await textOf(item(page).locator('h2')).toBe(title)
    const teams = owners.length > 2 ? `${owners.length} teams` : `Team ${owners.join(' and ')}`
    expect(await item(page).locator('header :is(.badge:not(.mark), .muted)').allInnerTexts()).toEqual([
      labels[topic],
      teams,
    ])
    const answers = await item(page)
      .locator('.choice')
      .evaluateAll((all) =>
        all.map((one) => ({
          text: one.children[1].textContent,
          warnings: [...one.querySelectorAll('.risk')].map((risk) => risk.textContent.trim()),
          isSuggested: one.classList.contains('suggested'),
        })),
      )
    expect(new Set(answers)).toEqual(
      new Set(choices.map(({ text, warnings, isSuggested }) => ({ text, warnings, isSuggested }))),
    )
  }

  await link(page, 'Overview').click()
  const closed = review.namespaces.filter(({ enforced }) => enforced.length > 0)
  await textOf(region('Namespaces with default deny').locator('.amount')).toMatch(
    new RegExp(`^${closed.length}\\s+of ${review.namespaces.length} namespaces$`),
  )
  const stageOf = ({ status, enforced, enforcement }): RegExp => {
    if (enforced.length > 0) return enforcement.answer === 'yes' ? /^Enforced/ : /^Applied/
    return { 'not-started': /^Stays open/, 'not-ready': /^Needs answers/, ready: /^Ready/ }[status]
  }
  const stages = (await cellsOf(region('Namespaces').locator('tbody tr'))).map(([name, , stage]) => [name, stage])
  expect(Object.fromEntries(stages)).toEqual(
    Object.fromEntries(review.namespaces.map((one) => [one.namespace, expect.stringMatching(stageOf(one))])),
  )
  const guarantees = review.summary.patterns.guarantees.flatMap(({ pattern, state }) => [`never ${pattern}`, state])
  const shown = await region('Guarantees').locator('b, .badge').allInnerTexts()
  expect(shown.map((text) => text.toLowerCase())).toEqual(guarantees)
})

test.each(['shop/db', 'shop/web'])('Access has the peers and ports of policy reach %s', async (workload) => {
  const { ingress, egress } = await jsonOf('policy', 'reach', workload, ...objects)
  const { page } = await open(`${demo.url}/access?workload=${workload}&under=applied`)
  await page.locator('.fan').waitFor()
  for (const [name, result, end] of [
    ['Callers', ingress, 'from'],
    ['Servers', egress, 'to'],
  ] as const) {
    const steps = [...result.paths, ...result.unknownPaths, ...result.outsidePaths].flat()
    const peers = await page.getByRole('list', { name }).locator('.node').allTextContents()
    expect(new Set(peers.map((text) => text.replace(', not used', '')))).toEqual(
      new Set(steps.map((step) => `${step[end]} ${step.ports}`)),
    )
  }
})

test('Problems has the findings of check, and the agents of status', async () => {
  const { findings } = await jsonOf('check', '--broker', demo.url)
  const { items } = await jsonOf('status', '--broker', demo.url)
  const { page } = await open(`${demo.url}/checks`)
  const notes = findings.filter(({ severity }) => severity === 'info')
  const problems = findings.filter(({ severity }) => severity !== 'info')
  // The demo goes on recording, which changes the shares and the times in a message.
  const withoutNumbers = (text: string) => text.replaceAll(/\d+/g, '')
  for (const [tab, wanted] of [
    ['Problems', problems],
    ['Notes', notes],
  ] as const) {
    await button(page, `${tab} (${wanted.length})`).click()
    const shown = page.locator('.findings > li')
    await expect
      .poll(async () => (await shown.allInnerTexts()).map(withoutNumbers))
      .toEqual(wanted.map(({ message }) => expect.stringContaining(withoutNumbers(message))))
  }
  const agents = await cellsOf(page.getByRole('region', { name: 'Agents' }).locator('tbody tr'))
  expect(agents.map((cells) => cells.slice(0, 5))).toEqual(
    items.map(({ node, health, source, mode, pods }) => [node, { ok: 'Healthy' }[health], source, mode, String(pods)]),
  )
})

test('the search of the map opens the owners of an IP', async () => {
  const { page } = await open(`${demo.url}/map`)
  await page.getByLabel('Search the map').fill('10.244.1.31')
  await button(page, 'Owners of 10.244.1.31').click()
  await textOf(page.getByRole('complementary')).toMatch(/analytics\/report.*shop\/db-backup/s)
})

test('the first page gets its own answer before it asks for the check of the cluster', async () => {
  const { page, requests } = await open(`${demo.url}/access`)
  await textOf(link(page, /^Problems/)).toMatch(/5\s+problems/)
  const paths = requests.map((url) => new URL(url).pathname)
  expect(paths.indexOf('/api/v1/checks')).toBeGreaterThan(paths.indexOf('/api/v1/cluster-review/access'))
})
