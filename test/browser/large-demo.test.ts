/** Incidents and legibility in a cluster of 200 workloads, at 1280×800. */
import { afterAll, beforeAll, expect } from 'vitest'
import { overlaps } from '../../src/web/map/geometry'
import { edgesOf, startServer, test, textOf, withBrowser } from './steps'

const open = withBrowser()
let demo: Awaited<ReturnType<typeof startServer>>
beforeAll(async () => {
  demo = await startServer('demo', '--size', 'large')
})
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
