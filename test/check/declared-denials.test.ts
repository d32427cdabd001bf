/** `check` fails for the declared calls that the review reports as denied, and input that is missing is no finding. */
import { describe, expect, test } from 'vitest'
import {
  asManifest,
  coreDns,
  deployment,
  hubbleEvent,
  ledger,
  object,
  platform,
  recordStart,
  regularCalls,
  stock,
  till,
  withScratch,
} from '../support/cilium-shop'
import { networkPolicy, podsOf } from '../support/entrance-cluster'
import { runWords } from '../support/run-words'

const prometheus = { ...till, name: 'prometheus', ip: '10.42.1.7', labels: { 'app.kubernetes.io/name': 'prometheus' } }
const dns = { ports: [{ port: 53, protocol: 'UDP' }, { port: 53 }] }
const monitor = (kind: string, endpoints: object): object =>
  object('monitoring.coreos.com/v1', kind, 'store/stock', { spec: { selector: {}, ...endpoints } })
const annotated = (one: object): object => {
  const { metadata, kind } = one as { readonly metadata: object; readonly kind: string }
  return kind === 'Service'
    ? { ...one, metadata: { ...metadata, annotations: { 'prometheus.io/scrape': 'true' } } }
    : one
}
const scraper = deployment(prometheus).slice(0, 2)
const calling = (url: string): readonly object[] => [
  ...deployment(till, { env: { SERVER_URL: url } }),
  ...deployment(stock),
]
const settings = (data: object): object => object('v1', 'ConfigMap', 'store/settings', { data })
const mounts = { volumes: [{ name: 'settings', configMap: { name: 'settings' } }] }
const imports = { containers: [{ name: 'app', image: 'app:1', envFrom: [{ configMapRef: { name: 'settings' } }] }] }
const inFile = (url: string): readonly object[] => [
  settings({ 'app.conf': `url = ${url}` }),
  ...deployment(till, { spec: mounts }),
  ...deployment(stock),
]
const imported = (url: string): readonly object[] => [
  settings({ SERVER_URL: url }),
  ...deployment(till, { spec: imports }),
  ...deployment(stock),
]
const kiosk = { ...till, name: 'kiosk', ip: '10.42.1.6', labels: { app: 'kiosk' } }
const admitting = (...from: readonly object[]): object => networkPolicy(stock, { ingress: [{ from }] })
const sending = (...rules: readonly object[]): object =>
  networkPolicy(till, { policyTypes: ['Egress'], egress: [dns, ...rules] })
const scrapePolicies = [admitting(podsOf(stock)), admitting(podsOf(prometheus))] as const
const callPolicies = [admitting(podsOf(stock)), admitting(podsOf(till))] as const
const egressPolicies = [sending(), sending({ ports: [{ port: 5432 }] })] as const

test.each([
  [
    'a ServiceMonitor',
    [...scraper, ...deployment(stock), monitor('ServiceMonitor', { endpoints: [{ port: 'tcp' }] })],
    scrapePolicies,
  ],
  [
    'a PodMonitor',
    [...scraper, ...deployment(stock), monitor('PodMonitor', { podMetricsEndpoints: [{ targetPort: 7000 }] })],
    scrapePolicies,
  ],
  ['a scrape annotation', [...scraper, ...deployment(stock).map(annotated)], scrapePolicies],
  ['a ClusterIP', calling('http://10.43.2.5:7000'), callPolicies],
  ['the address of a pod', calling('http://10.42.2.5:7000'), callPolicies],
  ['an external address', calling('postgres://198.51.100.9'), egressPolicies],
  ['an external name', calling('db.example.com:5432'), egressPolicies],
  [
    'an external name without any egress',
    calling('db.example.com:5432'),
    [networkPolicy(till, { policyTypes: ['Egress'] }), egressPolicies[1]],
  ],
  ['a Service in a file', inFile('http://stock:7000'), callPolicies],
  ['a ClusterIP in a file', inFile('http://10.43.2.5:7000'), callPolicies],
  ['an external database in a file', inFile('postgres://db.example.com/shop'), [sending(), sending({})]],
  ['a Service in an imported ConfigMap', imported('http://stock:7000'), callPolicies],
  ['an external name in an imported ConfigMap', imported('postgres://db.example.com'), egressPolicies],
  ['an external address in an imported ConfigMap', imported('198.51.100.9:5432'), egressPolicies],
  [
    'a ConfigMap that two workloads import',
    [...imported('http://stock:7000'), ...deployment(kiosk, { spec: imports })],
    [admitting(podsOf(stock)), admitting(podsOf(till), podsOf(kiosk))],
  ],
])('check fails for %s only if the review reports a denial', async (_title, objects, [denying, allowing]) => {
  for (const [policy, isDenied] of [
    [denying, true],
    [allowing, false],
  ] as const) {
    const { run } = withScratch({ 'cluster.yaml': [...platform(), ...objects, policy] })
    const { items } = JSON.parse((await run('policy review -n store --from @cluster.yaml -o json')).out)
    expect(items.some(({ code }: { code: string }) => code === 'connection-denied')).toBe(isDenied)
    const { code, text } = await run('check --from @cluster.yaml')
    expect([code, text.includes('[check.dependency-blocked]')], text).toEqual([Number(isDenied), isDenied])
  }
})

async function checkOf(objects: readonly object[]) {
  return await withScratch({ 'cluster.yaml': objects }).run('check --from @cluster.yaml')
}

test.each([
  ['only DNS', sending(), 1],
  ['the internet', sending({ to: [{ ipBlock: { cidr: '0.0.0.0/0', except: ['10.0.0.0/8'] } }] }), 1],
  ['pods, whose Service can have the address', sending({ to: [podsOf(stock)] }), 0],
])('in manifests, a private address under a policy that allows %s', async (_title, policy, status) => {
  const objects = calling('https://10.100.7.7').filter((one) => (one as { kind: string }).kind !== 'Pod')
  const { code, text } = await checkOf([...objects, policy].map(asManifest))
  expect(code, text).toBe(status)
})

describe('check passes for an address that the pod may never call', () => {
  test.each([
    'https://www.example.com/a',
    'http://www.example.com:8080',
    'wss://www.example.com',
    'www.example.com:443',
    'https://81.2.69.9/a',
    'http://81.2.69.9:3000',
  ])('%s is only not checked', async (url) => {
    for (const objects of [calling(url), imported(url)])
      for (const policy of [sending(), networkPolicy(till, { policyTypes: ['Egress'] })]) {
        const { run } = withScratch({ 'cluster.yaml': [...platform(), ...objects, policy] })
        const { code, out } = await run('check --from @cluster.yaml -o json')
        expect(code, out).toBe(0)
        expect(out).not.toContain('check.dependency-blocked')
        expect(out).toMatch(/whether \w+ store\/\S+ needs (?:www.example.com|81.2.69.9), because/)
      }
  })

  test.each([
    ['a link in a file', [...inFile('https://www.example.com/schema'), sending()]],
    ['a link with a port in a file', [...inFile('https://www.example.com:8443/schema'), sending()]],
    ['a host without a port', [...deployment(till, { env: { KC_HOSTNAME: 'sso.example.com' } }), sending()]],
    ['an IP address as a link in a file', [...inFile('https://198.51.100.9/schema'), sending()]],
    [
      'a Service as an issuer',
      [...deployment(till, { env: { OIDC_ISSUER: 'http://stock:7000' } }), ...deployment(stock), sending()],
    ],
    [
      'a ConfigMap that an allowed workload imports too',
      [...imported('http://stock:7000'), ...deployment(kiosk, { spec: imports }), admitting(podsOf(kiosk))],
    ],
  ])('%s', async (_title, objects) => {
    const { code, text } = await checkOf([...platform(), ...objects])
    expect(code, text).toBe(0)
  })
})

describe.each(['stats.example.com', '81.2.69.9', '10.50.0.5'])('the protocol of a call to %s', (host) => {
  test.each([
    ['', 'UDP', 0],
    ['', 'TCP', 0],
    ['', 'SCTP', 1],
    ['udp://', 'TCP', 1],
    ['redis://', 'UDP', 1],
  ])('with the scheme "%s" and a rule for %s', async (scheme, protocol, status) => {
    const policy = sending({ ports: [{ port: 8125, protocol }] })
    const { code, text } = await checkOf([...platform(), ...calling(`${scheme}${host}:8125`), policy])
    expect(code, text).toBe(status)
  })
})

test.each([
  ['one of its ports', {}, 9102, 0],
  ['none of its ports', {}, 9999, 1],
  ['another port than the annotated one', { 'prometheus.io/port': '9102' }, 7000, 1],
])('a scrape of a pod that allows %s', async (_title, more, port, status) => {
  const containers = [{ name: 'app', image: 'app:1', ports: [{ containerPort: 7000 }, { containerPort: 9102 }] }]
  const pod = deployment(stock, { spec: { containers } })[1] as { readonly metadata: object }
  const metadata = { ...pod.metadata, annotations: { 'prometheus.io/scrape': 'true', ...more } }
  const policy = networkPolicy(stock, { ingress: [{ from: [podsOf(prometheus)], ports: [{ port }] }] })
  const { code, text } = await checkOf([...platform(), ...scraper, { ...pod, metadata }, policy])
  expect([code, text.includes('cannot scrape')], text).toEqual([status, status === 1])
})

describe('missing input', () => {
  test.each(['policy lint', 'check -o wide'])('%s has one note for policies without workloads', async (command) => {
    const { run } = withScratch({
      'policies.yaml': [admitting(podsOf(till)), networkPolicy(ledger, { ingress: [{ from: [podsOf(stock)] }] })],
    })
    const { code, text } = await run(`${command} --from @policies.yaml`)
    expect(text.match(/\[policy\.(?:no-pods|selects-nothing|peer-matches-nothing)\]/g)).toEqual(['[policy.no-pods]'])
    expect(code).toBe(0)
  })

  test('the review counts no pairs without workloads', async () => {
    const { run } = withScratch({
      'flows.jsonl': regularCalls(till, stock),
      'cluster.yaml': [...platform(), ...calling('')],
    })
    const review = 'policy review @new -n store --flows @flows.jsonl'
    expect((await run(review)).text).not.toContain('pairs that can connect')
    expect((await run(`${review} --from @cluster.yaml`)).text).toContain('pairs that can connect')
  })

  test.each([
    ['AUDIT', false],
    ['FORWARDED', true],
  ])('an export with only the verdict %s shows an unused rule: %s', async (verdict, isUnused) => {
    const flows = [till, stock].flatMap((client) => regularCalls(client, coreDns)).concat(regularCalls(till, stock))
    const policy = networkPolicy(stock, { ingress: [{ from: [podsOf(till)], ports: [{ port: 7001 }] }] })
    const { run } = withScratch({
      'flows.jsonl': flows.map((one) => ({ flow: { ...(one as { flow: object }).flow, verdict } })),
      'cluster.yaml': [...platform(), ...calling(''), policy],
      'policies/stock.yaml': [asManifest(policy)],
    })
    const { out, text } = await run(
      'policy review @policies -n store --flows @flows.jsonl --from @cluster.yaml -o json',
    )
    expect(JSON.parse(out).items.some(({ code }: { code: string }) => code === 'rule-unused')).toBe(isUnused)
    expect(text.includes('assumed to omit the allowed flows')).toBe(!isUnused)
  })

  const drop = hubbleEvent(recordStart, { ...till, ip: '172.20.0.1' }, stock, {
    verdict: 'DROPPED',
    source: { identity: 6, labels: ['reserved:remote-node'] },
    node_name: 'n2',
    traffic_direction: 'INGRESS',
    drop_reason_desc: 'POLICY_DENIED',
  })

  test.each([
    ['on one line', JSON.stringify(drop)],
    ['with indentation', JSON.stringify(drop, null, 2)],
    ['among forwarded flows', [...regularCalls(till, coreDns), drop].map((one) => JSON.stringify(one)).join('\n')],
  ])('explain reads a dropped flow in Hubble’s JSON %s', async (_title, json) => {
    const { root } = withScratch({ 'cluster.yaml': [...platform(), ...calling(''), admitting(podsOf(till))] })
    const stdin = (async function* () {
      yield Buffer.from(json)
    })()
    const { code, out } = await runWords(['explain', '-', '--from', `${root}/cluster.yaml`], { stdin })
    expect(out).toMatch(
      /^FAIL {3}node\/n1 cannot reach store\/stock:7000: denied by policy\.\nCause {2}NetworkPolicy store\/stock/,
    )
    expect(code).toBe(1)
  })
})
