import { cpSync } from 'node:fs'
import { expect, test } from 'vitest'
import { withMesh } from '../../../../test/simulation/mesh'
import { manifestsOf, printObjects } from '../../../../test/simulation/world-objects'
import { recordShop, shop, workload } from '../../../../test/support/made-up-shop'
import { shareSetup } from '../../../../test/support/shared-setup'

const meshed = withMesh(shop, { kind: 'sidecar', namespaces: ['shop', 'edge'] })

/** Closes shop. `check` reviews a change from the objects of `base` to those of `head`. */
async function closed(world = meshed) {
  const { session, review, print } = recordShop(world)
  await shareSetup(session.root, [], () => review('--allow', 'usual'))
  cpSync(session.path('policies'), session.path('base'), { recursive: true })
  const check = (base: object[], head: object[], ...words: string[]) => {
    session.write('base/more.yaml', printObjects(base))
    session.write('policies/more.yaml', printObjects(head))
    return review('--base', './base', ...words)
  }
  return { check, print }
}

function object(group: string, kind: string, spec: object, metadata = {}) {
  return { apiVersion: `${group}/v1`, kind, metadata: { namespace: 'shop', name: 'one', ...metadata }, spec }
}

function api(annotations: object) {
  const deployment = structuredClone(
    manifestsOf(shop, workload('shop/api', 3, 8080), 9).find(({ kind }) => kind === 'Deployment'),
  )
  deployment.spec.template.metadata.annotations = annotations
  return deployment
}

const namespace = (annotations: object) => ({
  apiVersion: 'v1',
  kind: 'Namespace',
  metadata: { name: 'shop', annotations },
})
const authorization = (spec = {}, metadata = {}) => object('security.istio.io', 'AuthorizationPolicy', spec, metadata)
const routing = (host: string, gateways?: string[]) =>
  object('networking.istio.io', 'VirtualService', {
    hosts: ['api'],
    gateways,
    http: [{ route: [{ destination: { host } }] }],
  })
const route = object('gateway.networking.k8s.io', 'GRPCRoute', { parentRefs: [{ kind: 'Service', name: 'api' }] })
const waypoint = object(
  'gateway.networking.k8s.io',
  'Gateway',
  { gatewayClassName: 'istio-waypoint' },
  { name: 'waypoint' },
)
const settings = (mesh: string) => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { namespace: 'istio-system', name: 'istio' },
  data: { mesh },
})
const denying = { 'config.linkerd.io/default-inbound-policy': 'deny' }

test.each([
  ['a new policy', [], [authorization()], 'AuthorizationPolicy shop/one'],
  [
    'a policy for the whole mesh',
    [],
    [authorization({}, { namespace: 'istio-system' })],
    'AuthorizationPolicy istio-system/one',
  ],
  [
    'the end of a dry run',
    [authorization({}, { annotations: { 'istio.io/dry-run': 'true' } })],
    [authorization()],
    'AuthorizationPolicy shop/one',
  ],
  ['a kind that is not parsed', [object('policy.linkerd.io', 'EgressNetwork', {})], [], 'EgressNetwork shop/one'],
  ['another backend', [routing('api')], [routing('web')], 'VirtualService shop/one'],
  ['the route of an egress gateway', [routing('example.com', ['out'])], [], 'VirtualService shop/one'],
  ['a route of a Service', [], [route], 'GRPCRoute shop/one'],
  ['a deleted waypoint', [waypoint], [], 'Gateway shop/waypoint'],
  ['a mesh-wide setting', [settings('trustDomain: a')], [settings('trustDomain: b')], 'ConfigMap istio-system/istio'],
  ['an annotation of a Namespace', [namespace({})], [namespace(denying)], 'Namespace shop'],
  ['an annotation of a template', [api({})], [api(denying)], 'Deployment shop/api'],
])('%s is unknown until it is accepted', async (_title, base, head, name) => {
  const { check, print } = await closed()
  const change = await check(base, head)
  expect(change).toMatchObject({ code: 3, items: [{ code: 'mesh-changed', title: expect.stringContaining(name) }] })
  await check(base, head, '--allow', change.items[0].id)
  expect(await print('--base', './base')).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^READY +Portolan did not judge/),
  })
})

test('an acceptance covers no other change of the object', async () => {
  const { check } = await closed()
  const [first, second] = [[authorization()], [authorization({ rules: [{}] })]]
  for (const [base, head] of [
    [[], first],
    [[], second],
    [second, first],
    [first, []],
    [second, []],
  ]) {
    const { code, items } = await check(base, head)
    expect(code).toBe(3)
    expect((await check(base, head, '--allow', items[0].id)).code).toBe(0)
  }
})

test.each([
  ['other metadata', [authorization()], [authorization({}, { labels: { team: 'a' } })]],
  ['telemetry', [], [object('telemetry.istio.io', 'Telemetry', {})]],
  [
    'the tuning of a proxy',
    [api({})],
    [api({ 'sidecar.istio.io/proxyCPU': '1', 'config.linkerd.io/proxy-log-level': 'debug' })],
  ],
  ['the route of an ingress gateway', [], [routing('web.shop.svc.cluster.local', ['public'])]],
  ['a new waypoint that nothing uses', [], [waypoint]],
])('%s has no item', async (_title, base, head) => {
  const { check } = await closed()
  expect(await check(base, head)).toMatchObject({ code: 0, items: [] })
})

test('a new waypoint that the base already names is unknown', async () => {
  const { check } = await closed(withMesh(shop, { kind: 'waypoint', namespaces: ['shop'] }))
  expect(await check([], [waypoint])).toMatchObject({ code: 3, items: [{ code: 'mesh-changed' }] })
})

test('a cluster without meshed pods has no item', async () => {
  const { check } = await closed(shop)
  expect(await check([], [authorization()])).toMatchObject({ code: 0, items: [] })
})
