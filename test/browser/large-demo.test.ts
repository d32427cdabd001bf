/** Incidents and legibility in a cluster of 200 workloads, at 1280×800. */
import { afterAll, beforeAll, expect } from 'vitest'
import type { NetworkMap } from '#query/map/network-map'
import { expectLegible } from './legibility'
import {
  button,
  details,
  downloaded,
  edgesOf,
  link,
  seriousViolations,
  startServer,
  test,
  textOf,
  withBrowser,
} from './steps'

const open = withBrowser()
let demo: Awaited<ReturnType<typeof startServer>>
beforeAll(async () => {
  demo = await startServer('demo', '--size', 'large')
}, 600_000)
afterAll(async () => expect(await demo.stop()).toBe(0))

test('the first page shows all five incidents, current failures first', async () => {
  const { page } = await open(`${demo.url}/map`)
  const incidents = textOf(page.getByRole('region', { name: 'Incidents' }))
  await button(page, '2 more').click()
  await incidents.toMatch(
    /((Intermittent|Failing now|Blocked now).*){2}New.*paste.unknown.example.*Stopped.*shipping-worker.*Failed earlier.*cart-api/s,
  )
  await incidents.toContain('Denied by policy orders/postgres')
  await incidents.toMatch(/\d+ of \d+ refused/)
})

test.each([
  ['/map', null, 2],
  ['/?in=orders', 'orders', 1],
  ['/?in=payments', 'payments', 1],
])('the map at %s is legible and shows every failing edge', async (path, inside, failing) => {
  const map = (await (await fetch(`${demo.url}/api/v1/map`)).json()) as NetworkMap
  const { page } = await open(demo.url + path)
  expect(await expectLegible(page, map, inside)).toBe(failing)
})

test('no text on the Problems page leaves its table cell', async () => {
  const { page } = await open(`${demo.url}/top`)
  await page.locator('.activity td').first().waitFor()
  const overflowing = await page
    .locator('.activity td')
    .evaluateAll((cells) => cells.filter((cell) => cell.scrollWidth > cell.clientWidth).map((cell) => cell.textContent))
  expect(overflowing).toEqual([])
})

test('external peers are one card that expands by domain, with the largest domain first', async () => {
  const { page } = await open(`${demo.url}/map`)
  await button(page, /^External,/).click()
  await page.getByRole('region', { name: 'Domains' }).getByRole('button').first().click()
  await edgesOf(page).toEqual([expect.stringMatching(/media-admin to external:paste.unknown.example: 443/)])
})

test('arrow keys move the focus within the map, and the search finds namespaces and pods', async () => {
  const { page } = await open(`${demo.url}/map`)
  const stop = page.locator('.map [tabindex="0"]')
  const before = await stop.textContent()
  await stop.press('ArrowLeft')
  expect(await stop.textContent()).not.toBe(before)
  await page.keyboard.press('/')
  await page.keyboard.type('postgres-0')
  await textOf(page.locator('.search .popover')).toMatch(/^20 found/)
  await page.keyboard.press('ArrowDown')
  await page.keyboard.press('Enter')
  await textOf(details(page)).toMatch(/^postgres\s+StatefulSet in/)
  await page.getByRole('searchbox').fill('orders')
  await page.keyboard.press('Enter')
  await page.getByRole('heading', { name: 'orders', exact: true }).waitFor()
})

test('the Flows page lists failures first, and can be sorted by bytes and searched', async () => {
  const { page } = await open(`${demo.url}/flows`)
  const rows = page.locator('.flow')
  await textOf(rows.first()).toMatch(/Partly refused\s+checkout-api/)
  await button(page, 'Bytes').click()
  await textOf(rows.first()).toContain('paste.unknown.example')
  await page.getByRole('searchbox').fill('denied orders/postgres')
  await textOf(rows.locator('b')).toBe('fraud-worker\npostgres')
  await page.getByRole('searchbox').fill('shipping-worker warehouse-api')
  await textOf(rows.locator('b')).toBe('shipping-worker\nwarehouse-api')
  await rows.click()
  await textOf(details(page)).toContain('Stopped')
  expect(await seriousViolations(page)).toEqual([])
})

test('clicking a new connection opens it on the map', async () => {
  const { page } = await open(`${demo.url}/map`)
  await page.getByRole('link', { name: /media-admin → paste/ }).click()
  await textOf(details(page)).toMatch(/media-admin.*paste.unknown.example.*443/s)
})

test('a custom time range filters the Problems page, in the browser’s time zone', async () => {
  const { page } = await open(`${demo.url}/map`, { timezoneId: 'Asia/Tokyo' })
  await link(page.getByRole('navigation'), /^Problems/).click()
  const view = textOf(page.getByRole('main'))
  // A current failure with a cause is listed as a problem, above the table.
  await view.toMatch(/Problems now.*fraud-worker.*Other failed connections.*cart-api/s)
  expect(await seriousViolations(page)).toEqual([])
  const inTokyo = (hoursAgo: number) => new Date(Date.now() + (9 - hoursAgo) * 3_600_000).toISOString().slice(0, 16)
  await page.getByLabel('Time range').selectOption('custom')
  await page.getByLabel('From', { exact: true }).fill(inTokyo(21.5))
  await page.getByLabel('To', { exact: true }).fill(inTokyo(18.5))
  await button(page, 'Apply').click()
  await textOf(page.locator('.section', { hasText: 'Failed connections' })).toMatch(
    /^Failed connections \(1\).*cart-api/s,
  )
})

test('the policies open from the page of a workload, and lead to its review', async () => {
  const { page } = await open(demo.url)
  await link(page, 'orders').click()
  await link(page, 'Policies of orders').click()
  await textOf(page.locator('.w-policy b')).toBe('NetworkPolicy orders/postgres')
  await link(page, 'Change them in Review').click()
  await textOf(page.getByRole('article', { name: 'Question' })).toContain('orders/')
})

test('a draft with toFQDNs is evaluated with the names that the pods resolved', async () => {
  const { page } = await open(`${demo.url}/policy?target=media/Deployment/media-admin&kind=ciliumnetworkpolicy`)
  const rules = textOf(page.getByRole('region', { name: 'Rules' }).locator('b'))
  await rules.toContain('paste.unknown.example')
  await textOf(page.locator('.summary h2')).toBe('No connection would be denied')
  await page.getByLabel('toFQDNs').click()
  await rules.toContain('/32')
})

test('the legend and the panel say that the scraper is the client', async () => {
  const { page } = await open(`${demo.url}/map?port=9100`)
  await textOf(page.locator('.legend')).toContain('Nearly all are called by prometheus')
  await page.goto(`${demo.url}/map?in=orders&select=orders/Deployment/orders-api`)
  await textOf(page.getByRole('region', { name: 'Callers' })).toContain('9100/TCP')
})

test('the export of the matrix has one row for each cell and port', async () => {
  const { page } = await open(`${demo.url}/map?hubs=1&dns=1`)
  const rows = String(await downloaded(page, 'Export CSV')).split('\r\n')
  const keys = rows.map((row) => row.split(',').slice(0, 3).join())
  expect(keys.length).toBeGreaterThan(100)
  expect(keys).toEqual([...new Set(keys)])
})
