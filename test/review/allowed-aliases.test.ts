/** A Service of type ExternalName has no pods, so `policy allow` says what to write instead. */
import { expect, test } from 'vitest'
import { closedSource, sourceSketch } from '../support/closed-source'

const service = (name: string, spec: string): string =>
  `---\n{apiVersion: v1, kind: Service, metadata: {namespace: shop, name: ${name}}, spec: {${spec}}}\n`

const sketch = {
  ...sourceSketch,
  objects: [
    service('psp', 'type: ExternalName, externalName: api.example.org.'),
    service('api', 'type: ExternalName, externalName: api.example.org'),
    service('old', 'type: ExternalName, externalName: post.shop.svc.cluster.local'),
    service('older', 'type: ExternalName, externalName: old.shop.svc.cluster.local.'),
    service('loop', 'type: ExternalName, externalName: loop.shop.svc.cluster.local'),
    service('post', 'clusterIP: 10.96.0.9, selector: {app: mail}, ports: [{port: 80, targetPort: 8080}]'),
  ].join(''),
}
const objects = ['--from', './cluster.yaml']

test('an alias for an external name is refused in each spelling, with advice that works', async () => {
  const shop = await closedSource(sketch)
  for (const name of ['shop/psp', 'shop/svc/psp', 'psp.shop', 'psp.shop.svc.cluster.local']) {
    const { code, err } = await shop.allow('shop/web', `${name}:443`, ...objects)
    expect([code, err]).toEqual([2, expect.stringMatching(/ExternalName.* api\.example\.org,.*internet:443/s)])
    expect(err).not.toContain('without the alias')
  }
  expect((await shop.allow('shop/web', 'internet:443', ...objects)).code).toBe(0)
})

test('an alias for another Service names that Service', async () => {
  const shop = await closedSource(sketch)
  expect((await shop.allow('shop/web', 'shop/old:80', ...objects)).err).toContain('Write shop/service/post:80 instead.')
  expect((await shop.allow('shop/web', 'shop/service/post:80', ...objects)).code).toBe(0)
  expect(await shop.works('shop/web', 'shop/mail:8080')).toBe(true)
})

test('a workload comes before an alias of the same name', async () => {
  const shop = await closedSource(sketch)
  expect((await shop.allow('shop/db', 'shop/api:8080', ...objects)).code).toBe(0)
})

test.each([
  ['shop/old', 'shop/mail:8080', 'shop/mail'],
  ['shop/older', 'shop/mail:8080', 'shop/mail'],
  ['shop/psp', 'internet:443', 'api.example.org'],
])('a guarantee for the alias %s fails once %s is allowed', async (alias, server, meant) => {
  const shop = await closedSource(sketch)
  const guarantee = (end: string): void =>
    shop.write('policies/shop/portolan-decisions.txt', `format 3\nnever shop/web -> ${end}\n`)
  guarantee(alias)
  expect((await shop.compile(...objects)).code).toBe(0)
  expect((await shop.allow('shop/web', server, ...objects)).code).toBe(2)
  guarantee('shop/loop')
  expect((await shop.allow('shop/web', server, ...objects)).code).toBe(0)
  guarantee(alias)
  const { code, out } = await shop.compile(...objects)
  expect([code, out.replaceAll(/\s+/g, ' ')]).toEqual([1, expect.stringContaining(`Write ${meant} there`)])
})
