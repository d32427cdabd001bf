/** Incidents and legibility in a cluster of 200 workloads, at 1280×800. */
import { afterAll, beforeAll, expect } from 'vitest'
import { overlaps } from '../../src/web/map/geometry'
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
  const { page } = await open(demo.url)
  const incidents = textOf(page.getByRole('region', { name: 'Incidents' }))
  await incidents.toMatch(
    /Failing now.*Failing now.*New.*paste.unknown.example.*Stopped.*shipping-worker.*Failed earlier.*cart-api/s,
  )
  await incidents.toContain('Denied by NetworkPolicy orders/postgres')
})

test.each(['/', '/?in=orders'])(
  '%s has names of 11 px or more, no overlapping text, and its failing edge',
  async (path) => {
    const { page } = await open(demo.url + path)
    await edgesOf(page).toContainEqual(expect.stringMatching(/fraud to .*orders.*: 5432/))
    const scale = await page.evaluate<number>(`document.querySelector('.map').getScreenCTM().a`)
    expect(13 * scale).toBeGreaterThanOrEqual(11)
    const boxes = await page
      .locator('.pill rect, .card .face')
      .evaluateAll((all) => all.map((one) => one.getBoundingClientRect().toJSON()))
    expect(boxes.filter((box) => boxes.some((other) => other !== box && overlaps(box, other)))).toEqual([])
  },
)

test('an incident opens its connection on the map', async () => {
  const { page } = await open(demo.url)
  await page.getByRole('link', { name: /fraud-worker → postgres/ }).click()
  await textOf(details(page)).toMatch(/fraud-worker.*postgres.*5432/s)
})

test('a typed range limits the Incidents view, in the time zone of the browser', async () => {
  const { page } = await open(demo.url, { timezoneId: 'Asia/Tokyo' })
  await link(page.getByRole('navigation'), 'Incidents').click()
  const failing = textOf(page.locator('.section', { hasText: 'Failing connections' }))
  await failing.toMatch(/\(3\).*fraud-worker/s)
  expect(await seriousViolations(page)).toEqual([])
  const inTokyo = (hoursAgo: number) => new Date(Date.now() + (9 - hoursAgo) * 3_600_000).toISOString().slice(0, 16)
  await page.getByLabel('Time range').selectOption('custom')
  await page.getByLabel('From', { exact: true }).fill(inTokyo(21.5))
  await page.getByLabel('To', { exact: true }).fill(inTokyo(18.5))
  await button(page, 'Apply').click()
  await failing.toMatch(/\(1\).*cart-api/s)
})

test('the policy page shows coverage and downloads the policies of a namespace', async () => {
  const { page } = await open(`${demo.url}/policy`)
  await textOf(page.getByRole('row', { name: /^orders / })).toMatch(/1 of 9\s+0 of 9/)
  const yaml = String(await downloaded(page, 'Download policies for orders'))
  expect(yaml.match(/^kind: NetworkPolicy$/gm)).toHaveLength(9)
})
