/** A new user's tasks in the demo, in Chromium. */
import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Page } from 'playwright-core'
import { afterAll, afterEach, beforeAll, expect, onTestFinished } from 'vitest'
import { emptySession } from '#query/inbox/review-session'
import { overlaps } from '../../src/web/map/geometry'
import { readUnmarkedTree } from '../support/read-tree'
import { runWords } from '../support/run-words'
import { answer, answerAll, item, rows, runCommands, summary } from './review-steps'
import {
  button,
  details,
  downloaded,
  edgesOf,
  link,
  patiently,
  seriousViolations,
  startServer,
  test,
  textOf,
  withBrowser,
} from './steps'

const open = withBrowser()
let demo: Awaited<ReturnType<typeof startServer>>
let directory: string
const original = mkdtempSync(join(tmpdir(), 'portolan-review-'))
beforeAll(async () => {
  demo = await startServer('demo')
  directory = /writes to (\S+),/.exec(demo.output())[1]
  cpSync(directory, original, { recursive: true })
})
afterAll(async () => {
  expect(await demo.stop()).toBe(0)
  rmSync(original, { recursive: true })
})

/** All tabs share the answers and the files of the demo. */
afterEach(async () => {
  const post = async (route: string, body: object) => {
    const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }
    return (await fetch(`${demo.url}/api/v1/cluster-review/session/${route}`, request)).json()
  }
  const isTaken = async () => {
    const { revision, session } = await post('read', {})
    if (session.written !== undefined) {
      rmSync(directory, { recursive: true })
      cpSync(original, directory, { recursive: true })
    }
    return (await post('change', { ...emptySession, revision, keepsWritten: false })).isTaken
  }
  await expect.poll(isTaken).toBe(true)
})

const map = () => `${demo.url}/map?namespace=shop`
const builder = '/policy?target=shop/db&recycledIps=true'
const impact = (page: Page) => page.getByRole('region', { name: 'Impact' })

async function addDatabaseRule(page: Page, peer: string): Promise<void> {
  await button(page, 'Add ingress rule').click()
  await page.getByLabel('Pod labels or CIDR').fill(peer)
  await page.getByLabel('Port', { exact: true }).fill('5432')
  await button(page, 'Add rule').click()
}

/** Writes the files, and compares them with those of the summary's commands. */
async function expectFilesOfCommands(page: Page): Promise<void> {
  const root = mkdtempSync(join(tmpdir(), 'portolan-review-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const byCommand = join(root, 'policies')
  cpSync(original, byCommand, { recursive: true })
  await textOf(summary(page)).toContain(`The demo writes to ${directory}`)
  await button(page, 'Write files').click()
  await textOf(summary(page)).toMatch(/^READY.*Wrote/s)
  const commands = await page.locator('details .command-line code').allTextContents()
  // `policy allow` reads a workload that no line has from the kubeconfig's cluster, and the demo has only files.
  const withObjects = (line: string) =>
    line.includes('--broker') ? line : `${line} --from samples/demo --from samples/demo-teams`
  await runCommands(commands.map((line) => withObjects(line).replace(directory, byCommand)))
  // The demo goes on recording, and the comments count the connections.
  const withoutCounts = (tree: object) => JSON.stringify(tree).replaceAll(/\d+ connections?/g, '')
  expect(withoutCounts(readUnmarkedTree(directory))).toBe(withoutCounts(readUnmarkedTree(byCommand)))
}

test('six answers lead from Overview to the intruder failing, and the written files are those of the command', async () => {
  const { page } = await open(demo.url, { permissions: ['clipboard-read', 'clipboard-write'] })
  await textOf(page.getByRole('region', { name: 'Namespaces with default deny' })).toMatch(/1\s+of 12 namespaces/)
  await link(page, 'Start the review').click()
  await textOf(item(page).locator('h2')).toMatch(/^marketing\/blog/)
  await textOf(item(page).locator('.choice.suggested')).toMatch(/^Block/)
  expect(await answerAll(page, (title) => (title.startsWith('marketing/blog') ? 'b' : undefined))).toBe(6)
  await textOf(summary(page)).toMatch(/^READY/)
  const replay = textOf(page.getByRole('region', { name: 'Replay' }).getByRole('row', { name: /^marketing\/blog/ }))
  await replay.toMatch(/^.*on 4 ports.*Gets through.*Fails.*cdn\.metrics-sync\.example:443.*Gets through.*Fails/s)
  await button(page, 'Pull request text').click()
  await button(page, 'Copy').click()
  await expect
    .poll(() => page.evaluate('navigator.clipboard.readText()'), patiently)
    .toMatch(/^### READY: The change closes.*Opens:\*\* analytics\/report → shop\/db:5432 \(.*DATABASE_URL/s)
  // The demo has only the pods of most Deployments.
  expect(await page.locator('dialog pre').textContent()).not.toMatch(/ReplicaSet|without a record/)
  await page.keyboard.press('Escape')

  await expectFilesOfCommands(page)

  await link(page, 'Waiting').click()
  await textOf(page.getByRole('region', { name: /^Team/ }).locator('h2, b')).toBe(
    'Team customers\naccounts/profiles → sftp.partner.example:22',
  )
  await link(page, 'Traffic').click()
  await link(page, 'Access').click()
  await textOf(page.getByRole('list', { name: 'Servers' }).locator('b')).toBe('search/index')
  await textOf(page.getByRole('region', { name: 'Guarantees' })).toMatch(
    /Never marketing\/blog.*holds for direct connections/s,
  )
  await button(page, 'Now').click()
  await button(page.getByRole('list', { name: 'Servers' }), /^Show/).click()
  await textOf(page.getByRole('list', { name: 'Servers' })).toMatch(/internet.*billing\/ledger/s)
  const internet = textOf(page.getByRole('list', { name: 'Servers' }).getByRole('button', { name: /^internet/ }))
  await page.getByLabel('Time range').selectOption('-14d')
  await internet.toMatch(/port$/)
  await page.getByLabel('Time range').selectOption('-1h')
  await internet.toContain('not used')
})

test('in the closed demo, ten clicks remove one caller of the database, allow another, and get the files', async () => {
  const { page } = await open(`${demo.url}/review`, { viewport: { width: 1366, height: 850 } })
  await answerAll(page)
  await link(page, 'Traffic').click()
  await page.getByRole('region', { name: 'Incidents' }).getByRole('link').nth(1).waitFor()
  expect((await page.locator('.canvas').boundingBox())?.height).toBeGreaterThanOrEqual(600)
  await button(page, /^shop\/db,/).click()
  await link(details(page), 'Access').click()
  const ingress = textOf(page.getByRole('region', { name: 'Ingress' }))
  await ingress.toMatch(/shop\/catalog\s+TCP 5432\s+Admitted by .*shop\/db-access, handwritten in .*DATABASE_URL/s)
  await button(page, 'Remove shop/web → shop/db:5432').click()
  await textOf(page.getByRole('dialog')).toContain('No recorded traffic has used this connection.')
  await button(page, 'Remove').click()
  await button(page, 'Allow a connection').click()
  await page.keyboard.type('invoices')
  await page.getByRole('option', { name: 'billing/invoices' }).click()
  await button(page, 'Allow').click()
  await ingress.toMatch(/billing\/invoices New\s+TCP 5432\s+Allowed by a line.*shop\/web Removed/s)
  await link(page, 'Review and write files').click()
  await textOf(summary(page)).toMatch(/^READY/)
  await expectFilesOfCommands(page)
})

test('the demo prints under ten lines and shows a map that updates live, without overlapping labels', async () => {
  expect(
    demo
      .output()
      .replaceAll(/^Wrote .*\n/gm, '')
      .split('\n').length,
  ).toBeLessThan(10)
  const { page } = await open(map())
  await page.getByText('Sample data').waitFor()
  await edgesOf(page).toHaveLength(12)
  const boxes = await page
    .locator('.pill rect, .card .face, .group text')
    .evaluateAll((all) => all.map((one) => one.getBoundingClientRect().toJSON()))
  expect(boxes.filter((box) => boxes.some((other) => other !== box && overlaps(box, other)))).toEqual([])
  await edgesOf(page).not.toEqual(await page.locator('.pill title').allTextContents())
})

test.each([/^shop\/db,/, /report to .*db: 5432\/TCP dropped/])(
  'the details panel of %s leaves both ends of the failing edge in view',
  async (name) => {
    const { page } = await open(map())
    await button(page, name).click()
    await details(page).waitFor()
    for (const card of [/^analytics\/report,/, /^shop\/db,/]) {
      const isInView = async (): Promise<boolean> => {
        const [box, panel] = [await button(page.locator('.map'), card).boundingBox(), await details(page).boundingBox()]
        return box !== null && panel !== null && box.x >= 0 && box.x + box.width <= panel.x
      }
      await expect.poll(isInView, patiently).toBe(true)
    }
  },
)

test('a user finds the callers of the database, sees the recycled IP, and learns why a flow was dropped', async () => {
  const { page } = await open(map())
  await button(page, /^shop\/db,/).click()
  const callers = page.getByRole('region', { name: 'Callers' })
  await callers.waitFor()
  expect((await callers.locator('b').allInnerTexts()).sort()).toEqual([
    '10.244.1.31',
    'catalog',
    'checkout',
    'db-backup',
    'report',
  ])

  await button(page, '10.244.1.31, No pod at flow time').click()
  await textOf(details(page)).toContain('No pod matched this IP at flow time')
  await button(details(page), '10.244.1.31').click()
  await textOf(details(page)).toMatch(/analytics\/report-.*now.*shop\/db-backup-/s)

  await button(page, /report to .*db: 5432\/TCP dropped/).click()
  await textOf(details(page)).toContain('Denied by NetworkPolicy shop/db-access')
  await details(page).getByText('Or add a rule by hand').click()
  await textOf(details(page).getByRole('region', { name: 'Rule that allows it' })).toMatch(/app: report.*port: 5432/s)
  await link(details(page), 'Flow records').click()
  await button(page, 'Details').first().click()
  await textOf(details(page)).toMatch(
    /10\.244\.1\.31.*Recorded with the flow.*Evaluated against current policies.*No rule allows/s,
  )
  await textOf(details(page).getByRole('region', { name: 'Cause' })).toMatch(/Predicted.*Observed.*last at/s)
  await page.reload()
  await link(page, 'Trace path').click()
  await textOf(page.getByRole('region', { name: 'Verdict' })).toMatch(/^(Denied|Dropped).*db-access/s)
  await page.locator('.hop button').last().click()
  await textOf(details(page)).toMatch(/policies\.yaml:\d+.*kind: NetworkPolicy/s)
})

test('Build policy drafts a policy, and the rule list, YAML and denied flows update after each edit', async () => {
  const { page } = await open(map(), { permissions: ['clipboard-read', 'clipboard-write'] })
  await button(page, /^shop\/db,/).click()
  await link(details(page), 'Access').click()
  await link(page, 'Build policy').click()
  await textOf(impact(page)).toMatch(/no rule for 10\.244\.1\.31 .*analytics\/report/s)
  expect(await impact(page).textContent()).not.toContain('allows traffic that was dropped')
  await page.getByLabel('Merge rules').selectOption('namespace')
  await textOf(impact(page)).toContain('its merged rules allow pods that were not recorded on 5432/TCP')
  await page.getByLabel('Merge rules').selectOption('')
  await page.getByLabel('Allow recycled IPs').click()
  await textOf(impact(page)).toContain('10.244.1.31 → shop/db:5432 (seen on only one day) gets no rule')
  await addDatabaseRule(page, '10.244.1.31/32')
  await textOf(impact(page)).toContain('No connection would be denied')
  // The rule for the unattributed IP admits the pod that has this IP now.
  await textOf(impact(page)).toMatch(/allows traffic that was dropped.*analytics\/report/s)
  await textOf(page.locator('.rule', { hasText: 'Allows dropped traffic' }).locator('b')).toBe('10.244.1.31/32')

  const editor = page.getByRole('textbox', { name: 'Policy YAML' })
  await editor.press('ControlOrMeta+Home')
  await page.keyboard.type('# reviewed\n')
  await button(page, 'Remove ingress rule app=catalog').click()
  await textOf(impact(page)).toMatch(/\d connections would be denied.*shop\/catalog/s)
  const yaml = String(await downloaded(page, 'Download'))
  expect(yaml).toMatch(/^# reviewed\n/)
  expect(yaml).not.toContain('app: catalog')
  await button(page, 'Copy').click()
  await expect.poll(() => page.evaluate('navigator.clipboard.readText()'), patiently).toBe(yaml)

  await button(page, /^Allow shop\/catalog/).click()
  await button(page, 'Remove ingress rule app=catalog').click()
  await addDatabaseRule(page, 'app=catalog')
  await textOf(impact(page)).toContain('No connection would be denied')

  await editor.press('ControlOrMeta+a')
  await page.keyboard.insertText(yaml.replace('app: checkout', 'app: chekout'))
  await textOf(page.getByRole('region', { name: 'Rules' })).toMatch(/app=chekout.*No connections/s)
  await page.locator('.cm-lint-marker').first().waitFor()
  await page.keyboard.insertText('\n[')
  await textOf(impact(page)).toContain('The policy is not valid')

  await page.getByLabel('Declared dependencies').click()
  await link(page, 'Return to the edited draft').click()
  await button(page, 'Discard edits').click()
  await button(page, 'Yes').click()
  await button(page, 'Diff with current').click()
  await textOf(page.getByRole('region', { name: 'Diff' })).toMatch(/^- +app: web$/m)
  await textOf(page.getByRole('region', { name: 'Access changes' })).toMatch(
    /No longer allowed from .*shop\/web.* on 5432\/TCP/,
  )
  await button(page, 'CiliumNetworkPolicy').click()
  await button(page, /^Remove ingress rule .*app=catalog/).click()
  await textOf(impact(page)).toMatch(/connections would be denied.*catalog/s)
})

test('audit mode reports a new flow that the draft would deny', async () => {
  const { page } = await open(demo.url + builder)
  await addDatabaseRule(page, '10.244.1.31/32')
  await textOf(impact(page)).toContain('No connection would be denied')
  await button(page, 'Start in audit mode').click()
  await textOf(impact(page)).toMatch(/Running since.*24 hours before the start/s)
  const flow = {
    pod_name: 'db-0',
    pod_namespace: 'shop',
    pod_ip: '10.244.2.20',
    pod_port: '22',
    ip_protocol: 'TCP',
    traffic_type: 'INGRESS',
    traffic_in_out_ip: '10.244.1.12',
    decision: 'ALLOW',
    time_stamp: new Date().toISOString(),
  }
  expect((await page.request.post(`${demo.url}/pod/traffic/batch`, { data: [flow] })).status()).toBe(200)
  await textOf(page.getByRole('region', { name: 'Audit mode' })).toMatch(/1 would be denied.*catalog/s)
  await page.getByRole('img', { name: /audit results? over time/ }).waitFor()
  await textOf(page.locator('.summary h2')).toMatch(/^1 .*would be denied/)
  await page.getByLabel('Merge rules').selectOption('namespace')
  await textOf(page.getByRole('region', { name: 'Audit mode' })).toContain('Another version of this policy')
  expect(await page.getByRole('region', { name: 'Audit mode' }).textContent()).not.toContain('would be denied')
  const other = (await open(page.url())).page
  await link(other, 'Show that version').click()
  await other.getByText('The audited version').click()
  await textOf(other.getByRole('region', { name: /^Audit of NetworkPolicy shop\// })).toMatch(
    /would be denied.*catalog.*podSelector/s,
  )
  await button(page, 'Audit this version').click()
  await button(page, 'No').click()
  await button(page, 'Stop').click()
  await textOf(page.getByRole('alert')).toContain('lose its results?')
  await button(page, 'Yes').click()
  await button(page, 'Start in audit mode').waitFor()
})

test('the blocked connection can be allowed, and the intruder is still asked about', async () => {
  const { page } = await open(`${demo.url}/review?find=analytics/report`)
  await textOf(item(page)).toMatch(/^Blocked now.*analytics\/report → shop\/db:5432/s)
  await answer(page, /^Allow/).click()
  await button(page, 'Summary').click()
  await textOf(summary(page)).toMatch(/Open questions.*marketing\/blog.*\+ allow analytics\/report -> shop\/db:5432/s)
  const files = await page.locator('.access-lines h3').allInnerTexts()
  expect(files).toEqual([...new Set(files)])
})

test('the builder and generate leave the intruder out of a short time range too', async () => {
  const { page } = await open(`${demo.url}/policy?target=billing/ledger&since=-74h&until=-1d`)
  await textOf(impact(page)).toMatch(/would be denied.*marketing\/blog.*an intruder can have made it/s)
  await textOf(page.getByRole('region', { name: 'Rules' })).toContain('app=invoices')
  expect(await page.getByRole('region', { name: 'Rules' }).innerText()).not.toContain('app=blog')
  const range = ['--since', '74h', '--until', '1d']
  const { code, out } = await runWords(['generate', 'networkpolicy', 'billing/ledger', '--broker', demo.url, ...range])
  expect([code, out.match(/app: (blog|invoices)/g)]).toEqual([1, ['app: invoices']])
})

test('slow connections do not count as failed, on the page or in its export', async () => {
  const { page } = await open(`${demo.url}/flows?from.workload=shop/web`)
  const row = page.getByRole('row', { name: /Slow backend/ })
  await textOf(row).toContain('catalog')
  expect(await row.innerText()).not.toContain('failed')
  expect(String(await downloaded(page, 'CSV'))).toMatch(/^shop\/web,shop\/catalog,8080\/TCP,allowed,\d+,0,\d+,slow,/m)
  await page.getByLabel('Search connections').fill('failed')
  await textOf(page.locator('.flow b')).toBe('web\ncheckout')
})

test('the export of the flow records has the rows of the table, and a port can have its protocol', async () => {
  const { page } = await open(`${demo.url}/flows?view=records&ip=10.244.1.31&port=5432/TCP`)
  await textOf(page.locator('.flow')).toContain('both ends')
  const rowCount = Number(await page.locator('[aria-rowcount]').getAttribute('aria-rowcount'))
  expect(
    String(await downloaded(page, 'CSV'))
      .trim()
      .split('\r\n'),
  ).toHaveLength(rowCount)
  await page.goto(`${demo.url}/flows?view=records&ip=10.244.1.31&port=5432/UDP`)
  await page.getByText('No flows match').waitFor()
})

test('an export names a hidden workload, and the search shows it again', async () => {
  const { page } = await open(map())
  await button(page, /^shop\/cache,/).click()
  await button(details(page), 'Hide').click()
  await button(page, /^shop\/cache,/).waitFor({ state: 'detached' })
  expect(String(await downloaded(page, 'Export SVG'))).toContain('hidden: shop/cache')
  await page.getByRole('searchbox').fill('cache')
  await page.keyboard.press('Enter')
  await textOf(details(page)).toMatch(/^cache/)
})

test('with Services on the map, the panel of a workload still lists its real callers', async () => {
  const { page } = await open(`${map()}&services=1&select=shop/StatefulSet/cache`)
  await textOf(page.getByRole('region', { name: 'Callers' }).locator('b')).toBe('catalog')
})

test('an item links to its flows, a usual connection can be blocked, and an old link opens the review', async () => {
  const { page } = await open(`${demo.url}/policy?review=marketing`)
  await textOf(item(page)).toContain('marketing/blog → 7 servers')
  await link(page, 'Its flows').click()
  await textOf(page.locator('.flow')).toMatch(/blog.*cdn\.metrics-sync/s)
  await page.goBack()
  await button(page, /regular connections/).click()
  await button(rows(page).filter({ hasText: 'marketing/blog → search/index:9200' }), 'Block').click()
  await answer(page, /^Allow/).click()
  await button(page, 'Summary').click()
  await textOf(summary(page)).toMatch(/^NOT READY.*search\/index:9200, blocked by a deny line, although it was used/s)
})

test('a row keeps the answer of a double click when one key answers the rest of its table', async () => {
  const { page } = await open(`${demo.url}/review?find=external+destinations`)
  const block = button(rows(page).filter({ hasText: 'hooks.chat.example' }), 'Block')
  await block.dblclick()
  expect(await block.getAttribute('aria-pressed')).toBe('true')
  await page.keyboard.press('o')
  await button(page, 'Summary').click()
  await textOf(page.getByRole('region', { name: 'Replay' }).getByRole('row', { name: /hooks\.chat/ })).toContain(
    'Fails',
  )
  await link(page, 'Waiting').click()
  await textOf(page.locator('.row-table b')).toBe(
    'shipping/parcels → api.carrier.example:443\nbilling/invoices → api.tax.example:443',
  )
})

test('the Policies page opens on the blocked connection, leads to its question, and fits a phone', async () => {
  const { page } = await open(`${demo.url}/policy`, { viewport: { width: 390, height: 800 } })
  await textOf(page.locator('.summary')).toMatch(/^1 of 12 namespaces with default deny\s+1 connection is blocked/)
  await textOf(page.getByRole('region', { name: 'Blocked now' })).toMatch(
    /analytics\/report → shop\/db:5432.*shop\/db-access.*Decide in Review/s,
  )
  expect(await page.locator('.page').evaluate((one) => one.scrollWidth - one.clientWidth)).toBe(0)
  await link(page, 'Decide in Review').click()
  await textOf(item(page)).toMatch(/^Blocked now.*analytics\/report → shop\/db:5432/s)
})

test('there are four tabs, Traffic keeps its selection and period, and the box of Problems leads to Review', async () => {
  const { page } = await open(`${demo.url}/map?since=-6h&select=shop/StatefulSet/cache`)
  await textOf(page.getByRole('navigation', { name: 'Tabs' })).toMatch(/^Overview\s+Review\s+Traffic\s+Problems/)
  const views = page.getByRole('navigation', { name: 'Views of Traffic' })
  await link(views, 'Flows').click()
  await textOf(page.locator('.flow b')).toBe('catalog\ncache')
  await link(views, 'Access').click()
  await textOf(page.locator('.fan .center')).toContain('shop/cache')
  await link(views, 'Map').click()
  await edgesOf(page).toHaveLength(1)
  expect(page.url()).toContain('since=-6h')

  await link(page, /^Problems/).click()
  await textOf(page.locator('.findings > li', { hasText: 'Decide in Review' })).toMatch(/^Blocked now/)
  await page.getByLabel('Target or error text').fill('analytics/report shop/svc/db:5432')
  await page.keyboard.press('Enter')
  await link(page.locator('.allow-rule'), 'Decide in Review').click()
  await textOf(item(page)).toMatch(/^Blocked now.*analytics\/report → shop\/db:5432/s)
})

test('the map can be filtered by time range, focused workload and view mode, also from the keyboard', async () => {
  const { page } = await open(map())
  const bars = page.locator('.bars button')
  await bars.nth(2).dragTo(bars.nth(9))
  await edgesOf(page).toHaveLength(9)
  expect(await button(page, /^analytics\/report/).count()).toBe(0)
  await page.goBack()

  await button(page, /^shop\/cache,/).press('Enter')
  await button(page, 'Focus').press('Enter')
  await edgesOf(page).toHaveLength(1)
  await page.keyboard.press('Escape')
  await button(page, 'Clear all').click()
  await button(page, /^marketing\/blog,/).waitFor()
  await page.getByRole('searchbox').fill('10.244.2.13')
  await page.keyboard.press('Enter')
  await textOf(details(page)).toMatch(/^gateway/)

  await page.goto(map())
  await button(page, 'Allowed, never used').click()
  await edgesOf(page).toEqual(['shop/checkout to shop/cache: 6379/TCP unused', 'shop/web to shop/db: 5432/TCP unused'])
  await link(page, 'Rules by policy').click()
  await textOf(page.getByRole('row', { name: /shop\/db-access/ })).toMatch(/Used\s+From/)
})

test('the declared map marks unused and undeclared edges, and its link has a fixed time range', async () => {
  const { page } = await open(map(), { permissions: ['clipboard-read', 'clipboard-write'] })
  await button(page, 'Declared').click()
  await edgesOf(page).toContain('shop/checkout to shop/cache: 6379/TCP unused')
  await edgesOf(page).toContainEqual(expect.stringMatching(/report to .*catalog: 8080\/TCP undeclared/))
  await button(page, 'Copy link').click()
  await button(page, 'Copied').waitFor()
  const { searchParams } = new URL(await page.evaluate<string>('navigator.clipboard.readText()'))
  const hours = (Date.parse(`${searchParams.get('until')}`) - Date.parse(`${searchParams.get('since')}`)) / 3_600_000
  expect([searchParams.get('mode'), Math.round(hours)]).toEqual(['declared', 24])
})

test('the Problems page lists findings, agents and bindings', async () => {
  const { page } = await open(`${demo.url}/checks`)
  await textOf(page.getByRole('main')).toMatch(
    /Service analytics\/report.*Fix:.*node-a\s+Healthy.*payments\/gateway\s+True.*True/s,
  )
})

test.each([
  ['/?select=shop/StatefulSet/db', '.panel'],
  ['/flows?view=records&verdict=DROP&address=10.244.1.31', '.flow'],
  [builder, '.summary'],
  ['/', 'progress.remaining'],
  ['/policy', '.applied-items'],
  ['/path?source=shop/deploy/web&target=shop/svc/catalog:80&step=Request-2', '.panel'],
  ['/checks', '.findings'],
])('axe reports no serious accessibility violation on %s in either theme', async (path, ready) => {
  const { page } = await open(demo.url + path)
  await page.locator(ready).first().waitFor()
  expect(await seriousViolations(page)).toEqual([])
  await button(page, 'Use the dark theme').click()
  expect(await page.evaluate('getComputedStyle(document.body).colorScheme')).toBe('dark')
  expect(await seriousViolations(page)).toEqual([])
})
