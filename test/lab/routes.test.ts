/** Compares the routing of requests with a real Traefik. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { createContext } from '#diagnosis/context/context'
import { resolveRequest } from '#diagnosis/dependencies/resolve-request'
import { describeRule } from '#network/routes/match-entry'
import { parseInputs } from '#query/analyze'
import { parseUrlRequest } from '#query/dependency/parse-question'
import { randomOf, seedOfRun } from '../random/random'
import { runWords } from '../support/run-words'
import { describeLab } from './describe-lab'
import { eventually } from './eventually'
import { type Lab, startLab } from './lab'
import type { LabPod } from './pods'
import { backendNames, httpRoute, ingress, service, startTraefik, traefikObject } from './traefik'

const seed = seedOfRun()
const random = randomOf(seed)
const paths = ['/', '/a', '/a/', '/a/b', '/ab', '/api/v1', '/api'] as const
const times = <T>(count: number, make: (index: number) => T): T[] =>
  Array.from({ length: count }, (_, index) => make(index))
const hostIn = (zone: string): string => `${random.pick(['www', 'www', 'x', '*'])}.${zone}.test`

const zones = times(45, (index) => `z${index}`)

const middleware = (name: string, spec: object) => traefikObject('Middleware', `shop/${name}`, spec)
const helpers = [
  middleware('headers', { headers: { customRequestHeaders: { A: 'b' } } }),
  middleware('strip', { stripPrefix: { prefixes: ['/api'] } }),
  middleware('secure', { redirectScheme: { scheme: 'https', permanent: true } }),
  middleware('moved', { redirectRegex: { regex: '^https?://x\\.', replacement: 'http://elsewhere.' } }),
  middleware('office', { ipAllowList: { sourceRange: ['192.0.2.0/24'] } }),
  middleware('chain', { chain: { middlewares: [{ name: 'headers' }, { name: 'secure' }] } }),
  middleware('broken.chain', { chain: { middlewares: [{ name: 'absent' }] } }),
  traefikObject('TraefikService', 'shop/split', { weighted: { services: [{ name: 'b3', port: 80, weight: 1 }] } }),
]
const middlewares = (): string[] => [
  ...(random.chance(0.15) ? [random.pick(['headers', 'strip'])] : []),
  ...(random.chance(0.25) ? [random.pick(['secure', 'moved', 'office', 'chain', 'broken.chain', 'absent'])] : []),
]
const entryPoints = (): string[] =>
  random.chance(0.6) ? [] : times(random.between(1, 2), () => random.pick(['web', 'websecure', 'office', 'absent']))
const backend = (): string => (random.chance(0.1) ? 'gone' : random.pick(backendNames))

function randomIngress(name: string, zone: string) {
  const { metadata, ...rest } = ingress(
    name,
    hostIn(zone),
    times(random.between(1, 2), () => ({
      path: random.pick(paths),
      pathType: random.pick(['Prefix', 'Exact', 'ImplementationSpecific']),
      name: backend(),
    })),
  )
  const settings = {
    entrypoints: [...new Set(entryPoints())].join(),
    middlewares: middlewares()
      .map((one) => `shop-${one.replace('.', '-')}@kubernetescrd`)
      .join(),
    tls: random.chance(0.15) ? 'true' : '',
    priority: random.chance(0.15) ? String(random.between(1, 90)) : '',
    pathmatcher: random.chance(0.15) ? random.pick(['Path', 'PathRegexp']) : '',
  }
  const annotations = Object.entries(settings).flatMap(([key, value]) =>
    value === '' ? [] : [[`traefik.ingress.kubernetes.io/router.${key}`, value]],
  )
  return { ...rest, metadata: { ...metadata, annotations: Object.fromEntries(annotations) } }
}

function randomMatch(zone: string): string {
  const call = (name: string, ...values: string[]): string => `${name}(${values.map((one) => `\`${one}\``).join(', ')})`
  const host = (): string => call('Host', `${random.pick(['www', 'www', 'x', 'WWW'])}.${zone}.test`)
  const term = (): string =>
    random.pick([
      ...times(4, () => call(random.pick(['PathPrefix', 'PathPrefix', 'Path']), random.pick(paths))),
      call('PathRegexp', 'b$'),
      call('Method', 'POST'),
      call('Header', 'Version', 'two'),
      call('HeaderRegexp', 'Version', 'w'),
      call('Query', 'q', '1'),
      call('QueryRegexp', 'q', '[0-9]'),
    ])
  return random.pick([
    host(),
    `${host()} && ${term()}`,
    `${host()} && ${term()} && !${term()}`,
    `${host()} && !(${term()} || ${term()})`,
    `(${host()} || ${host()}) && ${term()}`,
    `${host()} || ${host()} && ${term()}`,
    `${call('HostRegexp', `y\\.${zone}\\.test$`)} && ${term()}`,
    random.pick([
      call('Host', `x.${zone}.test`, `y.${zone}.test`),
      `${host()} && ${call('Headers', 'Version', 'two')}`,
      `${host()} &&`,
    ]),
  ])
}

const randomIngressRoute = (name: string, zone: string) =>
  traefikObject('IngressRoute', name, {
    entryPoints: [...new Set(entryPoints())],
    ...(random.chance(0.2) && { tls: {} }),
    routes: times(random.between(1, 2), () => ({
      kind: 'Rule',
      match: randomMatch(zone),
      ...(random.chance(0.2) && { priority: random.between(1, 90) }),
      middlewares: middlewares().map((one) => ({ name: one })),
      services: [
        random.chance(0.15)
          ? random.pick([
              { kind: 'TraefikService', name: 'split' },
              { kind: 'TraefikService', name: 'absent' },
              { name: 'api', namespace: 'other', port: 80 },
              { name: 'b0', port: 8080 },
            ])
          : { name: backend(), port: 80 },
      ],
    })),
  })

const randomHttpRoute = (name: string, zone: string) =>
  httpRoute(
    name,
    [hostIn(zone)],
    times(random.between(1, 2), () => ({
      name: random.pick(backendNames),
      matches: times(random.between(1, 2), () => ({
        path: { type: random.pick(['PathPrefix', 'PathPrefix', 'Exact']), value: random.pick(paths) },
        ...(random.chance(0.25) && { method: 'POST' }),
        ...(random.chance(0.25) && { headers: [{ type: 'Exact', name: 'Version', value: 'two' }] }),
        ...(random.chance(0.15) && { queryParams: [{ type: 'Exact', name: 'q', value: '1' }] }),
      })),
    })),
  )

/** The routes of one zone compete for its hosts, whatever their kind. */
const randomRoutes = zones.flatMap((zone) =>
  times(4, (index) =>
    random.pick([randomIngress, randomIngress, randomIngressRoute, randomIngressRoute, randomHttpRoute])(
      `shop/${zone}-${index}`,
      zone,
    ),
  ),
)
const requests = times(1000, () => {
  const [scheme, port] = random.pick([
    ...times(6, () => ['http', '']),
    ...times(3, () => ['https', '']),
    ['http', ':8081'],
    random.pick([
      ['http', ':443'],
      ['https', ':80'],
      ['https', ':8081'],
      ['http', ':8082'],
    ]),
  ])
  const host = `${random.pick(['www', 'www', 'www', 'x', 'x', 'y', 'a.y'])}.${random.pickFrom(zones)}.test`
  return {
    url: `${scheme}://${host}${port}${random.pick([...paths, '/abc', '/A', '/a/b/c', '/api/v2'])}${random.pick(['', '?q=1'])}`,
    method: random.pick(['GET', 'POST']),
    headers: random.chance(0.5) ? ['version: two'] : [],
  }
})

const all = [{ path: { type: 'PathPrefix', value: '/' } }]
const to = (host: string, name: string, port = 80) =>
  ingress(`shop/${host}`, `${host}.test`, [{ path: '/app', pathType: 'Prefix', name, port }])
const withMiddleware = ({ metadata, ...rest }, name: string) => ({
  ...rest,
  metadata: { ...metadata, annotations: { 'traefik.ingress.kubernetes.io/router.middlewares': name } },
})
const faulty = [
  to('sound', 'b0'),
  httpRoute('shop/sound', ['gateway.test'], [{ matches: all, name: 'b1' }]),
  to('port', 'b0', 8080),
  withMiddleware(to('bare', 'b0'), 'shop-headers'),
  to('selector', 'selector'),
  service('shop/selector', 'bakend', 8080),
  to('tls', 'tls', 443),
  service('shop/tls', 'backend', 8080, 443),
  to('target', 'target'),
  service('shop/target', 'backend', 80),
  httpRoute('shop/missing', ['missing.test'], [{ matches: all, name: 'b9' }]),
  httpRoute('other/outsider', ['outsider.test'], [{ matches: all, name: 'api' }]),
  httpRoute('shop/grant', ['grant.test'], [{ matches: all, namespace: 'other', name: 'api' }]),
  service('other/api', 'api', 8080),
  ...[
    ['crd', {}],
    ['middleware', { middlewares: [{ name: 'absent' }] }],
  ].map(([name, rest]) =>
    traefikObject('IngressRoute', `shop/${name}`, {
      routes: [{ match: `Host(\`${name}.test\`)`, services: [{ name: 'b2', port: 80 }], ...rest }],
    }),
  ),
]

describeLab('routes behind a real Traefik', () => {
  let lab: Lab
  let traefik: LabPod
  let kubeconfig: string
  const curl = (list: readonly { url: string; method?: string; headers?: readonly string[] }[]) =>
    lab
      .node()
      .run([
        'curl',
        '-q',
        ...list.flatMap(({ url, method = 'GET', headers = [] }, index) => [
          ...(index > 0 ? ['--next'] : []),
          ...['-sk', '-m', '20', '--connect-to', `::${traefik.ip}:`, '-w', ' %{http_code}|', '-X', method, url],
          ...headers.flatMap((header) => ['-H', header]),
        ]),
      ])
      .then((text) => text.split('|').slice(0, -1))
  const explain = async (url: string) => {
    const { out, code } = await runWords(['explain', url, '--kubeconfig', kubeconfig, '-o', 'json'])
    return { code, ...JSON.parse(out) }
  }

  beforeAll(async () => {
    lab = await startLab({ nodes: [{ name: 'a' }] })
    traefik = await startTraefik(lab, [...helpers, ...randomRoutes, ...faulty])
    const { status } = await lab.api('POST', '/api/v1/namespaces/shop/serviceaccounts/default/token', { spec: {} })
    await lab.kubectl(['apply', '-f', 'rbac/portolan-reader.yaml'])
    await lab.kubectl(
      'create clusterrolebinding reader --clusterrole=portolan-reader --serviceaccount=shop:default'.split(' '),
    )
    kubeconfig = await lab.kubeconfigFor({ token: status.token })
    await eventually(
      'all providers',
      async () =>
        (
          await curl([{ url: 'http://sound.test/app' }, { url: 'http://gateway.test/' }, { url: 'http://crd.test/' }])
        ).join() === 'b0 200,b1 200,b2 200',
    )
  })
  afterAll(() => lab?.stop())

  test(`random requests reach the predicted backend (seed ${seed})`, async () => {
    const text = await lab.kubectl(
      'get -A -o json ns,nodes,pods,svc,endpointslices,ingress,ingressclass,gatewayclass,gateway,httproute,ingressroute,middleware,traefikservice'.split(
        ' ',
      ),
    )
    const context = createContext(parseInputs({ manifests: [{ name: 'export.json', text }] }), {})
    const answers = await curl(requests)
    const compared = requests.flatMap((request, index) => {
      const { doubt, winner, backends, redirect, restrictions = [] } = resolveRequest(context, parseUrlRequest(request))
      const status = redirect ?? (winner === undefined ? 404 : restrictions.length > 0 ? 403 : undefined)
      const predicted = status === undefined ? `${backends[0]?.name} 200` : String(status)
      const real = answers[index]?.endsWith(' 200') ? answers[index] : answers[index]?.slice(-3)
      return doubt === undefined ? { ...request, predicted, real, rule: winner && describeRule(winner) } : []
    })
    expect(compared.filter(({ predicted, real }) => predicted !== real)).toEqual([])
    expect(compared.length).toBeGreaterThanOrEqual(0.95 * requests.length)
    expect(compared.filter(({ real }) => real?.endsWith('200')).length).toBeGreaterThan(100)
  })

  test.each(['http://sound.test/app', 'http://gateway.test/', 'https://crd.test/'])('%s is sound', async (url) => {
    expect(await explain(url)).toMatchObject({ code: 0, route: { backends: [{ namespace: 'shop', port: 80 }] } })
  })

  test.each([
    ['http://sound.test/App', 'route', /nearest is Ingress shop\/sound \(Prefix \/app\)/],
    ['http://port.test/app', 'service', /8080/],
    ['http://selector.test/app', 'pods', /bakend/],
    ['http://tls.test/app', 'tls', /TLS/],
    ['http://target.test/app', 'listener', /targetPort 80/],
    ['http://middleware.test/', 'route', /Middleware shop\/absent does not exist/],
    ['http://bare.test/app', 'route', /shop-headers has no provider/],
    ['http://missing.test/', 'service', /b9/],
    ['http://outsider.test/', 'route', /Gateway shop\/edge .*namespace/],
    ['http://grant.test/', 'service', /ReferenceGrant/],
  ])('%s fails at the %s stage, with the status that curl gets', async (url, stage, cause) => {
    const [real = ''] = await curl([{ url }])
    const result = await explain(url)
    const first = result.verdict.stages.find(({ status }) => status === 'failed' || status === 'warning')
    expect(first, result.sentence).toMatchObject({ stage, text: expect.stringMatching(cause) })
    expect(Number(real.slice(-3))).toBeGreaterThanOrEqual(400)
    if (first.status === 'failed') expect([result.code, result.httpStatus]).toEqual([1, Number(real.slice(-3))])
  })
})
