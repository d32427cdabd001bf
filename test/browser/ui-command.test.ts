/** `portolan ui` with files, and the analysis of dropped files in the browser. */
import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect } from 'vitest'
import { button, details, edgesOf, link, patiently, startServer, test, textOf, withBrowser } from './steps'

const open = withBrowser()
const directory = mkdtempSync(join(tmpdir(), 'portolan-ui-'))
let ui: Awaited<ReturnType<typeof startServer>>
beforeAll(async () => {
  cpSync('samples/demo', directory, { recursive: true })
  ui = await startServer('ui', '--from', directory)
})
afterAll(async () => {
  expect(await ui.stop()).toBe(0)
  rmSync(directory, { recursive: true })
})

test('without flows the map opens on the declared dependencies, with one layout in every window', async () => {
  const { page } = await open(ui.pageUrl())
  await edgesOf(page).toContain('shop/catalog to shop/db: 5432/TCP allowed')
  const places = () => page.locator('.card').evaluateAll((cards) => cards.map((card) => card.getAttribute('transform')))
  const before = await places()
  await button(page, /catalog to .*db:/).click()
  await textOf(details(page)).toMatch(/Explain.*Declared by \w+ of Deployment shop\/catalog/s)
  await page.setViewportSize({ width: 1000, height: 1100 })
  await page.reload()
  await expect.poll(places, patiently).toEqual(before)
  await page.getByRole('searchbox').fill('https://shop.example.com/cart')
  await button(page, 'Explain https://shop.example.com/cart').click()
  expect(new URL(page.url()).searchParams.get('target')).toBe('https://shop.example.com/cart')
})

test('the map of what policy allows follows changes to the files', async () => {
  const { page } = await open(ui.pageUrl())
  await button(page, 'Allowed').click()
  await edgesOf(page).toContain('shop/web to shop/db: 5432/TCP allowed')
  expect(await button(page, /report to .*db:/).count()).toBe(0)
  await button(page, /web to .*db:/).click()
  await textOf(details(page)).toContain('Ingress: NetworkPolicy shop/db-access spec.ingress[')
  await button(page, /^shop\/db,/).press('Enter')
  await link(details(page), 'Access').click()
  await link(page, 'Build policy').click()
  await textOf(page.getByRole('region', { name: 'Rules' })).toMatch(/app=catalog.*declared by DATABASE_URL/s)
  await button(page, 'Remove ingress rule app=catalog').click()
  await textOf(page.locator('.summary h2')).toBe('A declared dependency would be denied')
  await page.getByLabel('Declared dependencies').click()
  await button(page, 'Remove ingress rule app=web').click()
  await button(page, 'Diff with current').click()
  await textOf(page.getByRole('region', { name: 'Access changes' })).toMatch(/No longer allowed from shop\/web/)
  await link(page, 'Policies of shop').click()
  await link(page, 'Change them in Review').click()
  const title = 'ingress-nginx/controller → shop/web:8443'
  await page.getByLabel('Search the questions').fill(title)
  await page
    .getByRole('article', { name: 'Question' })
    .getByRole('button', { name: /^Allow a/ })
    .click()
  await button(page, 'Summary').click()
  await textOf(page.getByRole('region', { name: 'Make these decisions in your checkout' })).toMatch(
    /ingress-nginx\/controller (?:->|→) shop\/web:8443/,
  )
  await link(page, 'Traffic').click()
  await button(page, 'Allowed').click()
  rmSync(join(directory, 'policies.yaml'))
  await expect.poll(async () => (await ui.get(`/api/v1/map?mode=allowed`)).text(), patiently).toContain('any-workload')
  await page.reload()
  await edgesOf(page).toContain('any-workload to shop/db: all ports allowed')
  await link(page, 'Flows').click()
  await textOf(page.getByRole('main')).toContain('needs recorded flows')
})

test('dropped manifests are analyzed without an API request', async () => {
  const { page, requests } = await open(ui.pageUrl('/path'))
  await page.getByLabel('Source').waitFor()
  const text = ['cluster', 'ingress', 'policies']
    .map((name) => readFileSync(`samples/demo/${name}.yaml`, 'utf8'))
    .join('---\n')
  const dataTransfer = await page.evaluateHandle(
    `{ const data = new DataTransfer(); data.items.add(new File([${JSON.stringify(text)}], 'mine.yaml')); data }`,
  )
  await page.dispatchEvent('main', 'drop', { dataTransfer })
  await page.getByLabel('Source').fill('analytics/deploy/report')
  await page.getByLabel('Target').fill('shop/svc/db:5432')
  await button(page, 'Explain').click()
  await textOf(page.getByRole('region', { name: 'Verdict' })).toMatch(/^(Denied|Dropped).*db-access/s)
  expect(requests.filter((url) => /\/api\/v1\/(?!server|targets|checks)/.test(url))).toEqual([])
})

test('an iptables-save file is traced rule by rule, and an unusable file is named', async () => {
  const buffer = execFileSync(
    process.execPath,
    ['bin/portolan.js', 'iptables', '--from', 'samples/demo', '--node', 'node-a'],
    { stdio: 'pipe' },
  )
  const { page } = await open(ui.pageUrl('/path?source=10.244.1.10&target=10.96.0.50:5432'))
  await page.getByLabel('Open files').setInputFiles({ name: 'node.save', mimeType: 'text/plain', buffer })
  await textOf(page.getByRole('region', { name: 'Verdict' })).toContain('100% of connections go to 10.244.2.20:5432')
  await button(page, /KUBE-SEP/)
    .last()
    .click()
  await textOf(details(page)).toContain('--to-destination 10.244.2.20:5432')
  await page
    .getByLabel('Open files')
    .setInputFiles({ name: 'notes.txt', mimeType: 'text/plain', buffer: Buffer.from('hello') })
  await textOf(page.getByRole('main')).toContain('notes.txt cannot be used')
})

test('another user of the machine, who lacks the printed token, gets no data', async () => {
  expect((await fetch(`${ui.url}/api/v1/checks`)).status).toBe(401)
  expect((await ui.get('/api/v1/checks')).status).toBe(200)
  const { page } = await open(ui.url)
  await textOf(page.getByRole('main')).toContain('open the whole URL')
})

test('the command listens only on loopback', () => {
  const { status, stderr } = spawnSync(process.execPath, [
    'bin/portolan.js',
    'ui',
    '--from',
    join(directory, 'missing'),
    '--listen',
    '0.0.0.0:0',
  ])
  expect([status, String(stderr)]).toEqual([2, expect.stringContaining('listens only on loopback')])
})

test('the Path page lets the user choose a datapath, and its errors name form fields instead of flags', async () => {
  const { page } = await open(ui.pageUrl('/path?source=shop/deploy/web&target=shop/svc/catalog:80'))
  await page.getByLabel('Datapath').selectOption('nftables')
  await button(page, 'Explain').click()
  await textOf(page.getByRole('region', { name: 'Verdict' })).toContain('for the nftables datapath')
  await page.getByLabel('Source').fill('shop/missing')
  await button(page, 'Explain').click()
  await textOf(page.getByRole('alert')).toContain('Source shop/missing')
})
