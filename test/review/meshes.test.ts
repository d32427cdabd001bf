/** The review judges the packets that a mesh sends, and what an application can reach through them. */
import { cpSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { proxyConnectionsOf, withMesh } from '../simulation/mesh'
import { inputs } from '../simulation/session'
import type { Mesh, World } from '../simulation/world'
import { manifestsOf, namespaceOf, printObjects } from '../simulation/world-objects'
import { call, recordShop, shop, workload } from '../support/made-up-shop'
import { shareSetup } from '../support/shared-setup'

const kinds = ['sidecar', 'ambient', 'waypoint', 'linkerd'] as const
const meshed = (kind: Mesh['kind'], world = shop): World => withMesh(world, { kind, namespaces: ['shop', 'edge'] })
const withObject = (object: object) => (text: string) => printObjects([...JSON.parse(text).items, object])
const guaranteeOf = ({ summary }) => summary.patterns.guarantees[0].status
const allowingAll = ({ items }) => items.flatMap(({ id }) => ['--allow', id])

async function closed(...args: Parameters<typeof recordShop>) {
  const cluster = recordShop(...args)
  return { ...cluster, first: await shareSetup(cluster.session.root, [], () => cluster.review('--allow', 'usual')) }
}

describe.each(kinds)('%s', (kind) => {
  test('asks no question, and keeps every call and proxy working', async () => {
    const { first, works, session } = await closed(meshed(kind))
    expect([first.code, first.items]).toEqual([0, []])
    expect(shop.calls.filter((one) => !works(one))).toEqual([])
    expect(proxyConnectionsOf(session.world, 9).every(session.access())).toBe(true)
    expect(first.summary.wide.some(({ through }) => through)).toBe(kind !== 'sidecar')
  })

  test('a stated connection works until its pattern is removed', async () => {
    const { review, works, ask } = await closed(meshed(kind))
    const stated = call('shop/scraper', 'shop/api', 8080)
    expect(await review('--allow', 'shop/scraper -> shop/api:8080')).toMatchObject({ code: 0, items: [] })
    expect(works(stated)).toBe(true)
    expect((await ask('policy', 'eval', 'shop/deploy/scraper', 'shop/svc/api')).code).toBe(0)
    await review('--remove', 'shop/scraper -> shop/api:8080')
    expect(works(stated)).toBe(false)
    expect((await ask('policy', 'eval', 'shop/deploy/scraper', 'shop/svc/api')).code).toBe(1)
  })

  test('a job that has not run, and a workload of the repository, get what their proxies need', async () => {
    const job = { ...workload('shop/invoices', 6), kind: 'CronJob' } as const
    const search = { ...workload('shop/search', 7, 8080), firstDay: 9 }
    const declared = ['shop/invoices', 'shop/search'].map((id) => ({
      ...call(id, 'shop/db', 5432),
      days: [],
      setting: 'DB_URL',
    }))
    const present = meshed(kind, { ...shop, workloads: [...shop.workloads, job], calls: [...shop.calls, ...declared] })
    const later = { ...present, workloads: [...present.workloads, search] }
    const { session, review, works } = recordShop(present)
    session.write('policies/search.yaml', printObjects(manifestsOf(later, search, 9)))
    expect((await review(...allowingAll(await review('--allow', 'usual')))).code).toBe(0)
    expect(declared.map((one) => works(one, later))).toEqual([true, true])
    expect(proxyConnectionsOf(later, 9).every(session.access())).toBe(true)
  })
})

describe('a change of the enrollment', () => {
  const optedOut = {
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: {
      name: 'shop',
      labels: { 'istio.io/dataplane-mode': 'none' },
      annotations: { 'linkerd.io/inject': 'disabled' },
    },
  }
  const enrolled = (kind: Mesh['kind'], ...namespaces: string[]): World => withMesh(shop, { kind, namespaces })

  test.each([
    ...kinds.map((kind) => [`joins ${kind}`, enrolled(kind), enrolled(kind, 'shop')] as const),
    ...(['ambient', 'linkerd'] as const).map(
      (kind) => [`leaves ${kind}`, enrolled(kind, 'shop'), enrolled(kind)] as const,
    ),
  ])('fails if shop %s, and one decision writes the rules', async (_title, before, after) => {
    const { session, review, works } = await closed(before, (text) =>
      text.replaceAll('"containerPort":5432}', '$&,{"containerPort":9187}'),
    )
    cpSync(session.path('policies'), session.path('base'), { recursive: true })
    session.write('base/namespace.yaml', JSON.stringify(namespaceOf(before, 'shop')))
    session.write('policies/namespace.yaml', JSON.stringify(namespaceOf(after, 'shop')))
    const change = await review('--base', './base')
    expect([change.code, change.items.length]).toEqual([1, 1])
    if (after.mesh.namespaces.length === 0) {
      expect(change.items[0].choices).toEqual([])
      session.write('policies/namespace.yaml', JSON.stringify(optedOut))
    }
    const offered = await review('--base', './base')
    expect(offered.items[0].choices).not.toEqual([])
    expect((await review(...allowingAll(offered))).err).toBe('')
    expect((await review('--base', './base')).items).toEqual([])
    expect(shop.calls.filter((one) => !works(one, before) || !works(one, after))).toEqual([])
    expect(proxyConnectionsOf(after, 9).every(session.access())).toBe(true)
  })
})

describe('a change in a mesh', () => {
  /** Closes shop, and gives the base and the head these further objects. */
  async function changed(world: World, base: object[], head: object[], edit?: (text: string) => string) {
    const cluster = await closed(world, edit)
    const { session, review } = cluster
    cpSync(session.path('policies'), session.path('base'), { recursive: true })
    session.write('base/more.yaml', printObjects(base))
    session.write('policies/more.yaml', printObjects(head))
    return { ...cluster, check: () => review('--base', './base') }
  }
  const shopWith = (labels: object, annotations = {}) => ({
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name: 'shop', labels, annotations },
  })
  const admitting = (...ports: string[]) => ({
    apiVersion: 'security.istio.io/v1',
    kind: 'AuthorizationPolicy',
    metadata: { namespace: 'shop', name: 'db' },
    spec: { selector: { matchLabels: { app: 'db' } }, rules: [{ to: [{ operation: { ports } }] }] },
  })
  const [narrow, wide] = [admitting('5432', '9187'), admitting('5432', '9187', '9999')]
  const guarantee = 'shop/scraper -> shop/db:9999'

  test.each([
    ['widens', [wide]],
    ['deletes', []],
  ])('fails if it %s the AuthorizationPolicy that keeps a guarantee', async (_title, head) => {
    const { first, review, check } = await changed(meshed('ambient'), [narrow], head, withObject(narrow))
    expect(first.code).toBe(0)
    expect((await check()).code).toBe(3)
    await review('--never', guarantee)
    expect((await check()).items).toMatchObject([{ title: `never ${guarantee}` }, { code: 'mesh-changed' }])
  })

  test('an AuthorizationPolicy that is not applied keeps a guarantee only in the files', async () => {
    const { review } = await changed(meshed('ambient'), [], [narrow], withObject(wide))
    expect(guaranteeOf(await review('--never', guarantee))).toBe('holds')
    const { items } = await review('--from', './base')
    expect(items[0].facts[0]).toMatchObject({ kind: 'guarantee-violated', state: 'applied' })
  })

  test('is unknown if an AuthorizationPolicy stops admitting a recorded call', async () => {
    const { check } = await changed(meshed('sidecar'), [narrow], [admitting('5432')], withObject(narrow))
    expect(await check()).toMatchObject({ code: 3, items: [{ code: 'mesh-changed' }] })
  })

  const skipped = { 'config.linkerd.io/skip-inbound-ports': '8080' }
  const api = structuredClone(
    manifestsOf(shop, workload('shop/api', 3, 8080), 9).find(({ kind }) => kind === 'Deployment'),
  )
  api.spec.template.metadata.annotations = skipped

  test.each([
    ['a template', api],
    ['a Namespace', shopWith({}, skipped)],
  ])('needs a rule for a port that %s takes out of the tunnel', async (_title, object) => {
    const { review, check, works } = await changed(meshed('linkerd'), [], [object])
    const direct = call('shop/web', 'shop/api', 8080)
    expect(works(direct, shop)).toBe(false)
    await review(...allowingAll(await check()))
    expect(works(direct, shop)).toBe(true)
  })

  test('needs only the istiod of its revision', async () => {
    const world = meshed('sidecar')
    const canary = {
      ...workload('istio-system/istiod-canary', 30),
      selector: { app: 'istiod', 'istio.io/rev': 'canary' },
    }
    const { review, check } = await changed(
      {
        ...world,
        workloads: [
          ...world.workloads.map((one) =>
            one.name === 'istiod' ? { ...one, selector: { app: 'istiod', istio: 'pilot' } } : one,
          ),
          canary,
        ],
      },
      [namespaceOf(world, 'shop')],
      [shopWith({ 'istio.io/rev': 'canary' })],
    )
    const change = await check()
    expect(change.items).toMatchObject([{ title: expect.stringContaining('istiod-canary') }])
    await review(...allowingAll(change))
    expect((await check()).items).toEqual([])
  })

  test('from sidecars to ambient mode gets the rules of both namespaces', async () => {
    const [before, after] = [meshed('sidecar'), meshed('ambient')]
    const { session, works } = recordShop(before)
    const review = async (...words: string[]) => {
      const { out, err } = await session.run('policy', 'review', './policies', '-A', ...inputs, '-o', 'json', ...words)
      expect(err).toBe('')
      return JSON.parse(out)
    }
    await review('--start', 'shop', '--start', 'edge', '--allow', 'usual')
    session.write('policies/namespace.yaml', JSON.stringify(namespaceOf(after, 'shop')))
    expect(works(shop.calls[0], after)).toBe(false)
    const { namespaces } = await review()
    await review(
      ...namespaces.filter(({ namespace }) => after.mesh.namespaces.includes(namespace)).flatMap(allowingAll),
    )
    expect(shop.calls.filter((one) => !works(one, after))).toEqual([])
  })

  test('gets the rules of a waypoint that does not run yet', async () => {
    const after = meshed('waypoint')
    const { session, review, works } = await changed(meshed('ambient'), [], [namespaceOf(after, 'shop')])
    expect((await review(...allowingAll(await review('--allow', 'usual')))).code).toBe(0)
    expect(shop.calls.filter((one) => !works(one, after))).toEqual([])
    expect(proxyConnectionsOf(after, 9).every(session.access())).toBe(true)
  })

  test('fails for the recorded clients of a waypoint that it removes', async () => {
    const { check } = await changed(meshed('waypoint'), [], [shopWith({ 'istio.io/use-waypoint': 'none' })])
    expect((await check()).items).toContainEqual(
      expect.objectContaining({ title: expect.stringContaining('shop/web → shop/waypoint') }),
    )
  })
})

describe('a guarantee', () => {
  const toDatabase = 'shop/scraper -> shop/db:5432'

  test.each([
    ['ambient', 15008],
    ['linkerd', 4143],
  ] as const)('about one port is violated by the tunnel of %s', async (kind, port) => {
    const { review, ask } = await closed(meshed(kind))
    const { items } = await review('--never', toDatabase)
    expect(items[0].facts[0]).toMatchObject({ kind: 'guarantee-violated', unisolated: [], mesh: { port } })
    expect((await ask('policy', 'reach', '* -> shop/db:5432')).out).toMatch(/shop\/api .*\nshop\/scraper /)
  })

  test.each([
    ['sidecar', toDatabase, 'holds'],
    ['ambient', 'shop/scraper -> shop/db:5432/UDP', 'holds'],
    ['ambient', 'edge/* -> shop/db', 'holds'],
    ['waypoint', 'edge/* -> shop/db', 'violated'],
    ['waypoint', 'edge/* -> shop/db:9187', 'holds'],
  ] as const)('with %s, %s %s', async (kind, pattern, expected) => {
    const { review, ask } = await closed(meshed(kind))
    expect(guaranteeOf(await review('--never', pattern))).toBe(expected)
    expect((await ask('policy', 'reach', pattern)).code).toBe(expected === 'holds' ? 1 : 0)
  })

  const authorization = {
    apiVersion: 'security.istio.io/v1',
    kind: 'AuthorizationPolicy',
    metadata: { namespace: 'shop', name: 'db' },
    spec: { selector: { matchLabels: { app: 'db' } }, rules: [{ to: [{ operation: { ports: ['9187'] } }] }] },
  }
  const server = {
    apiVersion: 'policy.linkerd.io/v1beta3',
    kind: 'Server',
    metadata: { namespace: 'shop', name: 'db' },
    spec: { podSelector: { matchLabels: { app: 'db' } }, port: 5432 },
  }

  test.each([
    ['ambient', toDatabase, 'holds', authorization],
    ['waypoint', 'edge/* -> shop/db', 'unknown', authorization],
    ['linkerd', toDatabase, 'unknown', server],
  ] as const)('with %s and a policy of the mesh, %s is %s', async (kind, pattern, expected, policy) => {
    const { review } = await closed(meshed(kind), withObject(policy))
    expect(guaranteeOf(await review('--never', pattern))).toBe(expected)
  })

  test('is unknown if a rule has a tunnel port, and the input does not show the enrollment', async () => {
    const { session, ask } = await closed(meshed('ambient'))
    session.write('objects.json', printObjects(shop.workloads.flatMap((one) => manifestsOf(shop, one, 9))))
    expect(JSON.parse((await ask('policy', 'reach', toDatabase, '-o', 'json')).out).doubt).toBe('mesh')
  })
})

test.each([
  ['ambient', 'opens-tunnel'],
  ['waypoint', 'opens-waypoint'],
] as const)('with %s, the choice of a rare call has the risk %s', async (kind, risk) => {
  const rare = { ...call('shop/scraper', 'shop/api', 8080), days: [7] }
  const { first } = await closed(meshed(kind, { ...shop, calls: [...shop.calls, rare] }))
  expect(first.items[0].choices.find(({ verb }) => verb === 'allow').risks).toContainEqual(
    expect.objectContaining({ kind: risk }),
  )
})

test('explain prints a rule for the waypoint, and path stops there', async () => {
  const { ask } = await closed(meshed('waypoint'))
  const { code, out } = await ask('explain', 'shop/scraper', 'api:8080')
  expect([code, out]).toEqual([1, expect.stringContaining('allow-scraper-to-waypoint-15008')])
  expect((await ask('path', 'shop/deploy/web', '10.96.3.10:8080')).code).toBe(3)
})

test('the trial of a workload with a Linkerd proxy opens the tunnel port', async () => {
  const { ask } = await closed(meshed('linkerd'))
  expect((await ask('policy', 'trial', 'shop/api')).out).toContain('port: 4143')
})

test.each([
  ['sidecar', '5ba773e8', '15012'],
  ['ambient', 'dcda555e', '169.254.7.127'],
] as const)('in a mesh of kind %s, the id %s of release 0.9.0 still allows its connection', async (kind, id, peer) => {
  const { review } = recordShop(meshed(kind))
  const countIn = ({ items }): number => JSON.stringify(items).split(peer).length
  const before = countIn(await review())
  expect(countIn(await review('--allow', id))).toBeLessThan(before)
})

test('a guarantee about labels that no called workload has leaves the calls through a waypoint usual', async () => {
  const vault = { ...workload('shop/vault', 8, 8200), selector: { tier: 'secret' } }
  const { review, works } = recordShop(meshed('waypoint', { ...shop, workloads: [...shop.workloads, vault] }))
  await review('--never', 'shop/web -> shop/tier=secret:8200')
  const { summary } = await review('--allow', 'usual')
  expect(shop.calls.filter((one) => !works(one))).toEqual([])
  expect(summary.patterns.guarantees).toMatchObject([{ status: 'holds' }])
})
