/** `policy review --enforce` without a record, and with only manifests as its input. */
import { expect, test } from 'vitest'
import { deployment } from '../support/cluster-sketch'
import { calico, denyCluster } from '../support/deny-cluster'

const admit = (namespace: string, port: number): string =>
  `{from: [{namespaceSelector: {matchLabels: {team: ${namespace}}}}], ports: [{port: ${port}}]}`

const manifests = `${deployment('shop/web')}${deployment('dev/tool').replace('image: x', "image: x, env: [{name: PAY_URL, value: 'https://api.stripe.com'}]")}---
{apiVersion: v1, kind: Namespace, metadata: {name: edge, labels: {team: edge}}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: monitoring, labels: {team: monitoring}}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: dev, labels: {team: dev}}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {team: shop}}}
---
{apiVersion: v1, kind: Service, metadata: {namespace: shop, name: web, labels: {app: web}}, spec: {selector: {app: web}, ports: [{name: http, port: 8080}, {name: metrics, port: 9090}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {namespace: shop, name: web}, spec: {defaultBackend: {service: {name: web, port: {number: 8080}}}}}
---
{apiVersion: monitoring.coreos.com/v1, kind: ServiceMonitor, metadata: {namespace: shop, name: web}, spec: {selector: {matchLabels: {app: web}}, endpoints: [{port: metrics}]}}
---
{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {namespace: shop, name: web}, spec: {podSelector: {}, ingress: [${admit('edge', 8080)}, ${admit('monitoring', 9090)}]}}
`

async function enforce(words: readonly string[], objects = manifests) {
  const { write, run, denyFiles } = denyCluster()
  write('cluster.yaml', objects + calico())
  write('policies/all.yaml', manifests)
  const result = await run('policy', 'review', './policies', '-A', '--from', './cluster.yaml', '--enforce', ...words)
  return { ...result, files: denyFiles() }
}

test.each([
  ['* -> shop/web:8080', 'shop/web:8080', 'edge/* -> shop/web:8080'],
  ['monitoring/* -> shop/*', 'shop/web:9090', 'monitoring/* -> shop/web:9090'],
])('%s is refused until its absent client is excepted or denied', async (pattern, server, exception) => {
  const refused = await enforce([pattern])
  expect(refused).toMatchObject({ code: 2, files: [], err: expect.stringContaining(`${server} (declared)`) })
  for (const remedy of [
    ['--except', exception],
    ['--deny', /[\da-f]{8}/.exec(refused.err)?.[0] ?? ''],
  ]) {
    const { files, err } = await enforce([pattern, ...remedy])
    expect(files, err).not.toEqual([])
  }
})

test('an absent client does not hold up a guarantee about other clients', async () => {
  expect((await enforce(['dev/* -> shop/*'])).files).toHaveLength(1)
})

test('it asks for the addresses of the pods, and does not list the calls between them', async () => {
  const { code, err } = await enforce(['dev/* -> internet'])
  expect(code).toBe(2)
  expect(err).toMatch(/would stop 1 connection:\n.*api.stripe.com/)
  expect(err).toContain('the input has no pod addresses')
})

test("it asks for the cluster's objects if the input has only the plugin", async () => {
  expect(await enforce(['dev/* -> shop/*'], '')).toMatchObject({
    code: 2,
    err: expect.stringContaining("add the cluster's objects"),
  })
})
