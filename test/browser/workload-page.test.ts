/** The page of a workload in Chromium, for the closed shop of `samples/review`. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Locator, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, onTestFinished, vi } from 'vitest'
import { readTree } from '../support/read-tree'
import { runWords } from '../support/run-words'
import { item, runCommands, summary } from './review-steps'
import { allViolations, button, details, edgesOf, link, test, textOf, withBrowser } from './steps'

const open = withBrowser()
const root = mkdtempSync(join(tmpdir(), 'portolan-page-'))
const closed = join(root, 'closed')
const input = ['-A', '--flows', 'samples/review/flows.jsonl', '--from', 'samples/review/cluster.yaml']
const review = (directory: string, ...words: string[]) => runWords(['policy', 'review', directory, ...input, ...words])
const [intruderToDb, intruderToOutside, backupToDb] = ['febf6d34', '548c4bc7', 'cec54d92']

beforeAll(async () => {
  vi.stubEnv('XDG_STATE_HOME', join(root, 'state'))
  const { code } = await review(
    closed,
    ...['--start', 'shop', '--deny', intruderToDb, '--reason', 'an intruder', '--ask', intruderToOutside],
    ...['--reason', 'unknown upload', '--allow', backupToDb, '--reason', 'weekly dump', '--allow', 'usual'],
  )
  expect(code).toBe(0)
})
afterAll(() => {
  vi.unstubAllEnvs()
  rmSync(root, { recursive: true })
})

function copyOfClosed(): string {
  const directory = join(mkdtempSync(join(root, 'case-')), 'policies')
  cpSync(closed, directory, { recursive: true })
  return directory
}

async function openPage(directory: string, path: string, ...more: string[]): Promise<Page> {
  const child = spawn(process.execPath, ['bin/portolan.js', 'policy', 'review', directory, '--web', ...input, ...more])
  const ended = once(child, 'close')
  onTestFinished(async () => {
    child.kill('SIGINT')
    await ended
  })
  const [line] = await Promise.race([once(child.stdout, 'data'), ended])
  const url = new URL(/http:\S+/.exec(String(line))?.[0] ?? '')
  return (await open(url.origin + path + url.hash, { viewport: { width: 1366, height: 850 } })).page
}

const table = (page: Page, name: 'Ingress' | 'Egress') => page.getByRole('region', { name, exact: true })
const row = (scope: Locator, peer: string) => scope.getByRole('row', { name: new RegExp(`^${peer}\\b`) })
const dialog = (page: Page) => page.getByRole('dialog')
const changes = (page: Page) => page.getByRole('complementary', { name: 'Changes' })

async function canConnect(directory: string, pattern: string): Promise<boolean> {
  const from = ['--from', 'samples/review/cluster.yaml', '--from', directory]
  return (await runWords(['policy', 'reach', pattern, ...from])).code === 0
}

/** Presses Tab until the target has the focus, and then Enter. */
async function pressByKeyboard(page: Page, target: Locator): Promise<void> {
  await target.waitFor()
  for (let tabs = 0; !(await target.evaluate((one) => one.matches(':focus'))); tabs++) {
    expect(tabs).toBeLessThan(60)
    await page.keyboard.press('Tab')
  }
  await page.keyboard.press('Enter')
}

test('the map leads to the page, whose rows have the reason, the date, the setting, the last use and the rules', async () => {
  const page = await openPage(closed, '/')
  await link(page, 'Traffic').click()
  await edgesOf(page).toContainEqual(expect.stringMatching(/backup to shop.*db: 5432\/TCP allowed/))
  expect((await page.locator('.canvas').boundingBox())?.height).toBeGreaterThanOrEqual(600)
  await button(page, /^shop\/db,/).click()
  await link(details(page), 'Access').click()
  await textOf(row(table(page, 'Ingress'), 'shop/backup')).toMatch(
    /TCP 5432\s+Allowed on \d{4}-\d\d-\d\d\.\s+Reason: weekly dump\s+Declared by DB_ADDR of CronJob shop\/backup\.\s+2026-12-13\s+2 connections/,
  )
  await textOf(row(table(page, 'Ingress'), 'shop/web')).toMatch(/Blocked\s+TCP 5432.*Reason: an intruder/s)
  await button(page, '2 rules of shop/backup → shop/db:5432').click()
  await textOf(dialog(page)).toMatch(/backup-cronjob.*\.yaml:\d+.*- to:.*app: db.*db-statefulset.*\.yaml:\d+.*- from:/s)
  await page.keyboard.press('Escape')
  await link(table(page, 'Ingress'), 'shop/web').click()
  await textOf(table(page, 'Egress')).toMatch(/Waiting\s+TCP 443\s+Team shop was asked.*Reason: unknown upload/s)
  expect(await allViolations(page)).toEqual([])
})

test('the search takes the short name, a part of it, and the name with its kind', async () => {
  const page = await openPage(closed, '/access')
  const searches = [
    ['shop/db', 'shop/db'],
    ['backup', 'shop/backup'],
    ['shop/Deployment/api', 'shop/api'],
    ['shop/db[StatefulSet]', 'shop/db'],
  ]
  for (const [typed = '', name] of searches) {
    await page.getByRole('combobox', { name: 'Workload' }).fill(typed)
    await page.keyboard.press('Enter')
    await textOf(page.locator('.fan .center')).toBe(name)
  }
  await page.getByRole('combobox', { name: 'Workload' }).fill('shop/apj')
  await page.keyboard.press('Enter')
  await textOf(page.getByRole('alert')).toContain('did you mean shop/api')
})

test('the keyboard alone blocks one caller and allows another, and the files are those of the commands', async () => {
  const directory = copyOfClosed()
  const page = await openPage(directory, '/access?workload=shop/db')
  await pressByKeyboard(page, button(page, 'Block shop/api → shop/db:5432'))
  await textOf(dialog(page)).toMatch(/has used it: 943 connections.*DB_ADDR.*No other connection/s)
  await page.keyboard.type('it has a new database\n')
  await textOf(row(table(page, 'Ingress'), 'shop/api')).toMatch(/Blocked.*Reason: it has a new database/s)
  await page.keyboard.press('a')
  await page.keyboard.type('prox')
  await page.keyboard.press('ArrowDown')
  await page.keyboard.press('Enter')
  await textOf(dialog(page)).toMatch(/No recorded traffic has used.*edge\/proxy -> shop\/db:5432/s)
  await pressByKeyboard(page, button(dialog(page), 'Allow'))
  await textOf(row(table(page, 'Ingress'), 'edge/proxy')).toMatch(/New\s+TCP 5432\s+Allowed by a line/)
  await textOf(changes(page)).toMatch(/\bREADY.*edge\/proxy → shop\/db:5432.*shop\/api → shop\/db:5432/s)
  await pressByKeyboard(page, link(page, 'Review and write files'))
  await textOf(summary(page).locator('section h2')).toMatch(/^Changed access\nOther changed files/)
  const lines = page.getByRole('region', { name: 'Changed access' })
  await textOf(lines.locator('.bad')).toContain('api')
  await textOf(lines.locator('.good')).toContain('proxy')
  const commands = await page.locator('details .command-line code').allTextContents()
  expect(commands).toEqual([
    expect.stringMatching(/^portolan policy block shop\/api shop\/db:5432 .* --reason 'it has a new database'$/),
    expect.stringMatching(/^portolan policy allow edge\/proxy shop\/db:5432 /),
  ])
  expect(readTree(directory)).toEqual(readTree(closed))
  await pressByKeyboard(page, button(page, 'Write files'))
  await textOf(summary(page)).toContain('Wrote')
  const byCommand = copyOfClosed()
  await runCommands(commands.map((command) => command.replace(directory, byCommand)))
  expect(readTree(directory)).toEqual(readTree(byCommand))
  expect(await canConnect(directory, 'shop/api -> shop/db:5432')).toBe(false)
  expect(await canConnect(directory, 'edge/proxy -> shop/db:5432')).toBe(true)
})

test('a Block outlasts the line that a colleague adds for another client', async () => {
  const directory = copyOfClosed()
  const run = (...words: string[]) => runWords(['policy', ...words, directory, '--from', 'samples/review/cluster.yaml'])
  const page = await openPage(directory, '/access?workload=shop/db')
  await button(page, 'Block shop/api → shop/db:5432').click()
  await button(dialog(page), 'Block').click()
  await run('allow', 'edge/proxy', 'shop/db:5432')
  await textOf(table(page, 'Ingress')).toContain('edge/proxy')
  await link(page, 'Review and write files').click()
  await button(page, 'Write files').click()
  await textOf(summary(page)).toContain('Wrote')
  expect(await canConnect(directory, 'shop/api -> shop/db:5432')).toBe(false)
  expect(await canConnect(directory, 'edge/proxy -> shop/db:5432')).toBe(true)
})

test('Unblock names a wider denial that stays', async () => {
  const directory = copyOfClosed()
  const block = ['policy', 'block', 'shop/web', 'shop/db', directory, '--reason', 'all ports']
  await runWords([...block, '--from', 'samples/review/cluster.yaml'])
  const page = await openPage(directory, '/access?workload=shop/db')
  await button(page, 'Unblock shop/web → shop/db:5432').click()
  await textOf(dialog(page)).toMatch(/stays blocked by “deny shop\/web → shop\/db.*” \(all ports\)/)
})

test('an answer does not override a denial that a colleague has added since, until the user decides again', async () => {
  const directory = copyOfClosed()
  const page = await openPage(directory, '/access?workload=shop/db')
  await textOf(table(page, 'Ingress')).toContain('shop/api')
  await page.keyboard.press('a')
  await page.keyboard.type('prox')
  await page.keyboard.press('ArrowDown')
  await page.keyboard.press('Enter')
  await button(dialog(page), 'Allow').click()
  await link(page, 'Review and write files').click()
  await textOf(summary(page)).toMatch(/Your decisions change/)
  const block = ['policy', 'block', 'edge/proxy', 'shop/db:5432', directory, '--reason', 'incident 17']
  await runWords([...block, '--from', 'samples/review/cluster.yaml'])
  const blocked = readTree(directory)
  await button(page, 'Write files').click()
  await button(page, 'Read again').last().click()
  await textOf(page.getByRole('main')).toMatch(/would override “deny edge\/proxy → shop\/db:5432” \(incident 17\)/)
  await textOf(summary(page)).toContain('No file changes')
  expect(readTree(directory)).toEqual(blocked)

  await link(page, 'Decide it on the page of shop/db').click()
  await button(page, 'Allow edge/proxy → shop/db:5432').click()
  await textOf(dialog(page)).toContain('This overrides “deny edge/proxy → shop/db:5432” (incident 17).')
  await button(dialog(page), 'Allow').click()
  await link(page, 'Review and write files').click()
  await button(page, 'Write files').click()
  await textOf(summary(page)).toContain('Wrote')
  expect(await canConnect(directory, 'edge/proxy -> shop/db:5432')).toBe(true)
})

test('a blocked row can be allowed again, and a row without traffic can be blocked', async () => {
  const directory = copyOfClosed()
  await review(directory, '--allow', 'edge/proxy -> shop/db:9187')
  const page = await openPage(directory, '/access?workload=shop/db')
  await button(page, 'Allow shop/web → shop/db:5432').click()
  await button(dialog(page), 'Allow').click()
  await textOf(row(table(page, 'Ingress'), 'shop/web')).toMatch(/New\s+TCP 5432\s+Allowed by a line/)
  await button(page, 'Block edge/proxy → shop/db:9187').click()
  await button(dialog(page), 'Block').click()
  await textOf(row(table(page, 'Ingress'), 'edge/proxy')).toMatch(/Blocked\s+TCP 9187\s+Blocked on/)
  await link(page, 'Review and write files').click()
  await textOf(summary(page)).toMatch(/^READY/)
  await button(page, 'Write files').click()
  await textOf(summary(page)).toContain('Wrote')
  expect(await canConnect(directory, 'shop/web -> shop/db:5432')).toBe(true)
  expect(await canConnect(directory, 'edge/proxy -> shop/db:9187')).toBe(false)
})

test('a removed row changes before the server has checked it, and undo restores it', async () => {
  const page = await openPage(copyOfClosed(), '/access?workload=shop/db')
  const api = row(table(page, 'Ingress'), 'shop/api')
  await api.waitFor()
  let release = (): void => {}
  const released = new Promise<void>((resolve) => {
    release = resolve
  })
  await page.route(/cluster-review(\/access|\/preview|$)/, (route) => released.then(() => route.continue()))
  await button(api, /^Remove/).click()
  await button(dialog(page), 'Remove').click()
  await textOf(api).toContain('Removed')
  await textOf(changes(page)).toContain('Checking all changes')
  release()
  await textOf(changes(page)).toContain('1 open question')
  await textOf(page.getByRole('list', { name: 'Callers' })).not.toContain('shop/api')
  await button(api, /^Undo/).click()
  await textOf(api).toContain('Allowed on')
  await textOf(changes(page)).toContain('Your changes collect here')
})

test('the form shows a refusal before the confirmation, and names no flag', async () => {
  const page = await openPage(copyOfClosed(), '/access?workload=shop/db')
  await button(page, 'Allow a connection').click()
  await page.keyboard.type('shop/wbe')
  await textOf(dialog(page).locator('.notice.bad')).toMatch(/^This change is refused: (?!.*--).*shop\/web/s)
  expect(await button(dialog(page), 'Allow').isDisabled()).toBe(true)
})

test('a refusal because of a guarantee names no flag', async () => {
  const directory = copyOfClosed()
  await review(directory, '--never', 'edge/* -> shop/db')
  const page = await openPage(directory, '/access?workload=shop/db')
  await button(page, 'Allow a connection').click()
  await page.keyboard.type('edge/proxy')
  await textOf(dialog(page).locator('.notice.bad')).toMatch(/^This change is refused: .*guarantee/s)
  expect(await dialog(page).innerText()).not.toMatch(/--[a-z]/)
})

test('the form names another workload that would gain the same access', async () => {
  const twin = join(root, 'twin.json')
  const labels = { app: 'proxy' }
  const template = { metadata: { labels }, spec: { containers: [{ name: 'c', image: 'i' }] } }
  const metadata = { name: 'twin', namespace: 'edge' }
  const spec = { selector: { matchLabels: labels }, template }
  writeFileSync(twin, JSON.stringify({ apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec }))
  const page = await openPage(copyOfClosed(), '/access?workload=shop/db', '--from', twin)
  await button(page, 'Allow a connection').click()
  await page.keyboard.type('edge/proxy')
  await textOf(dialog(page)).toContain('edge/twin → shop/db gains TCP 5432.')
})

test('cluster DNS has no button that cuts it', async () => {
  const page = await openPage(closed, '/access?workload=kube-system/coredns')
  const queries = table(page, 'Ingress').getByRole('row', { name: /^shop\/api UDP 53/ })
  await textOf(queries).toContain('Every pod needs it.')
  expect(await button(queries, /^(Remove|Block)/).count()).toBe(0)
})

test('a row names the handwritten file or the chart that admits it', async () => {
  const directory = copyOfClosed()
  const policy = (name: string, port: number, labels: object, pods = {}) => ({
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: { name, namespace: 'shop', labels },
    spec: {
      podSelector: { matchLabels: { app: 'db' } },
      ingress: [
        {
          from: [{ namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': name } }, podSelector: pods }],
          ports: [{ port }],
        },
      ],
    },
  })
  const ofChart = { 'app.kubernetes.io/managed-by': 'Helm', 'app.kubernetes.io/instance': 'orders' }
  writeFileSync(
    join(directory, 'shop/edge.json'),
    JSON.stringify(policy('edge', 9187, {}, { matchLabels: { app: 'proxy' } })),
  )
  writeFileSync(join(directory, 'shop/chart.json'), JSON.stringify(policy('kube-system', 9100, ofChart)))
  const page = await openPage(directory, '/access?workload=shop/db')
  await textOf(row(table(page, 'Ingress'), 'edge/proxy')).toMatch(
    /Admitted by shop\/edge, handwritten in \S+edge\.json/,
  )
  await textOf(row(table(page, 'Ingress'), 'kube-system/coredns')).toContain('from the Helm release orders')
  await button(row(table(page, 'Ingress'), 'edge/proxy'), /^Remove/).click()
  await textOf(dialog(page)).toMatch(/edits the policy shop\/edge, handwritten in \S+edge\.json.*also stores a denial/s)
  await button(dialog(page), 'Remove').click()
  await link(page, 'Review and write files').click()
  await textOf(page.getByRole('region', { name: 'Changed access' })).toMatch(/You removed edge\/proxy → shop\/db:9187/)
})

test('a violated guarantee has buttons that remove the access or make an exception', async () => {
  const directory = copyOfClosed()
  await review(directory, '--never', '* -> shop/db:5432')
  const page = await openPage(directory, '/review')
  await textOf(item(page)).toMatch(/Remove this access\s+shop\/api → shop\/db:5432 will fail/)
  expect(await item(page).innerText()).not.toMatch(/\s--[a-z]/)
  expect(await allViolations(page)).toEqual([])
  await button(page, /^Make an exception/).click()
  await button(dialog(page), 'Make the exception').click()
  await button(page, /^Remove this access shop\/backup/).click()
  await button(dialog(page), 'Block').click()
  await textOf(summary(page)).toMatch(/^READY.*never \* -> shop\/db:5432 holds .*with 1 exception/s)
  await button(page, 'Write files').click()
  await textOf(summary(page)).toContain('Wrote')
  expect(await canConnect(directory, 'shop/api -> shop/db:5432')).toBe(true)
  expect(await canConnect(directory, 'shop/backup -> shop/db:5432')).toBe(false)
})

test('a row of Overview leads to a workload of its namespace, and from there to the others', async () => {
  const page = await openPage(closed, '/')
  await link(page.getByRole('region', { name: 'Namespaces', exact: true }), 'shop').click()
  await link(page.getByRole('navigation', { name: 'Other workloads of shop' }), 'db').click()
  await textOf(page.locator('.fan .center')).toBe('shop/db')
})
