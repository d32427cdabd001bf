/** The first view of a cluster with 34 cards in five namespaces, and the Explain page on a phone. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect } from 'vitest'
import { liveApp, liveIngress, liveNode } from '../cluster/team-objects'
import { expectWholeMap } from './legibility'
import { button, link, seriousViolations, startServer, test, textOf, withBrowser } from './steps'

const calls = {
  shop: 'web>mariadb.data admin>mariadb.data blog>blog-fpm blog-fpm>mariadb.data celery>rabbitmq.data publisher billing>vault.data uploads>minio.data catalog>mongodb.data events>nats.data flags>etcd.data',
  data: 'mariadb rabbitmq vault minio mongodb nats etcd',
  monitoring:
    'dash>prometheus-server:81 prometheus-server>alertmanager>mysql-exporter>etcd.data alertmanager mysql-exporter',
  traefik: 'traefik',
  'kube-system': 'coredns',
}
const exposed =
  'shop/web shop/admin shop/blog shop/blog-fpm shop/catalog data/rabbitmq data/vault data/minio monitoring/dash monitoring/prometheus-server'

const open = withBrowser()
const directory = mkdtempSync(join(tmpdir(), 'portolan-map-'))
let ui: Awaited<ReturnType<typeof startServer>>
beforeAll(async () => {
  const apps = Object.entries(calls).flatMap(([namespace, text]) =>
    text.split(' ').map((one) => `${namespace}/${one}`.split('>')),
  )
  const items = [
    liveNode(0),
    ...apps.flatMap(([key, ...hosts], index) =>
      liveApp({
        key,
        number: index + 20,
        calls: hosts.map((host) => `http://${host}`),
        fault: key === 'data/vault' ? 'not-ready' : undefined,
      }),
    ),
    ...exposed.split(' ').map((key) => liveIngress(key, `${key.replace(/.*\/|-server/g, '')}.example.com`)),
  ].map(({ value }) => value)
  writeFileSync(join(directory, 'all.json'), JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))
  ui = await startServer('ui', join(directory, 'all.json'), '--no-logs')
})
afterAll(async () => {
  await ui.stop()
  rmSync(directory, { recursive: true })
})

test('the map opens whole, with namespace frames and ports', async () => {
  const { page } = await open(ui.pageUrl(), { viewport: { width: 1366, height: 768 } })
  await expectWholeMap(page)
  expect((await page.locator('.group text').allTextContents()).sort()).toEqual(Object.keys(calls).sort())
  expect(await page.locator('.pill').count()).toBeGreaterThan(20)
})

test('on a phone, a pasted log gets an answer for each error, and stays out of every URL', async () => {
  const { page, requests } = await open(ui.pageUrl('/path'), { viewport: { width: 390, height: 800 } })
  const refused = 'Get "http://vault.data/v1?token=hunter2": dial tcp vault.data:80: connect: connection refused'
  await page
    .getByLabel('Target or error text')
    .fill([refused, refused, 'getaddrinfo ENOTFOUND mongo.data.svc'].join('\n'))
  await button(page, 'Explain').click()
  await textOf(page.locator('.chain [aria-current]').first()).toMatch(/data\/vault.*No ready pod/s)
  await textOf(page.locator('.further > summary')).toMatch(/^Error 2 of 2: .*mongo/)
  await textOf(page.getByRole('region', { name: 'Coverage' })).toMatch(/Not checked: logs.*portolan explain - --probe/s)
  const rightEdges = await page
    .locator('main :is(textarea, input, .primary, .box):visible')
    .evaluateAll((all) => all.map((one) => one.getBoundingClientRect().right))
  expect(Math.max(...rightEdges)).toBeLessThanOrEqual(390)
  expect(await seriousViolations(page)).toEqual([])
  await link(page, 'shop/StatefulSet/billing').click()
  await textOf(page.locator('.chain').first()).toMatch(/^shop\/billing/)
  expect([page.url(), ...requests].join()).not.toContain('hunter2')
})
