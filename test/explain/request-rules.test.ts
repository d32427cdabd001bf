/** Cilium's rules for requests and names: HTTP rules for a URL, and `toFQDNs` under CoreDNS's `autopath`. */
import { describe, expect, test } from 'vitest'
import {
  ciliumPolicy,
  coreDns,
  deployment,
  egressTo,
  object,
  platform,
  regularCalls,
  stock,
  till,
  withScratch,
} from '../support/cilium-shop'

const fromTill = { fromEndpoints: [{ matchLabels: till.labels }] }
const withPortRule = (rule: object): object => ({
  ...fromTill,
  toPorts: [{ ports: [{ port: '7000', protocol: 'TCP' }], ...rule }],
})
const http = (...rules: readonly object[]): object => withPortRule({ rules: { http: rules } })
const health = http({ method: 'GET', path: '/health' })

function commandsFor(...ingress: readonly object[]) {
  const client = deployment(till, { env: { STOCK_URL: 'http://stock:7000/other' } })
  const { run } = withScratch({
    'cluster.yaml': [...platform(), ...client, ...deployment(stock), ciliumPolicy(stock, { ingress })],
  })
  return (line: string, ...words: readonly string[]) => run(`${line} --from @cluster.yaml`, ...words)
}

describe('HTTP rules', () => {
  test.each([
    ['its method and path', [health], '/health', 0],
    ['a longer path', [health], '/health/db', 1],
    ['a query', [health], '/health?full=1', 1],
    ['a regular expression', [http({ path: '/v[12]/.*' })], '/v2/items?page=2', 0],
    ['one of two alternatives', [http({ path: '/a|/b' })], '/ab', 1],
    ['another method', [http({ method: 'POST' })], '/', 1],
    ['a second rule without request rules', [health, fromTill], '/other', 0],
    ['its host', [http({ host: 'stock:7000' })], '/', 0],
    ['another host', [http({ host: 'shop.example' })], '/', 1],
    ['a header that the client may send', [http({ headers: ['X-Team: a'] })], '/', 3],
    ['a header beside another path', [http({ path: '/a', headers: ['X-Team: a'] })], '/b', 1],
    ['a path that the proxy normalizes', [health], '//health', 3],
    ['an expression that is not valid', [http({ path: '/(' })], '/', 3],
    ['rules for Kafka', [withPortRule({ rules: { kafka: [{ topic: 'a' }] } })], '/', 3],
  ])('explain, policy eval and path agree on %s', async (_title, ingress, path, status) => {
    const run = commandsFor(...ingress)
    for (const command of ['explain', 'policy eval', 'path']) {
      const { code, text } = await run(`${command} store/till http://stock:7000${path}`)
      expect(code, text).toBe(status)
    }
  })

  test('a denial names the rule, and offers no policy that would switch the HTTP rules off', async () => {
    const { text } = await commandsFor(health)('explain store/till http://stock:7000/health/db')
    expect(text).toContain('CiliumNetworkPolicy store/stock spec.ingress[0].toPorts[0] allows only GET /health')
    expect(text).not.toContain('apiVersion')
  })

  test('--method gives the method of the request', async () => {
    const run = commandsFor(http({ method: 'POST' }))
    expect((await run('explain store/till http://stock:7000/', '--method', 'POST')).code).toBe(0)
  })

  test('a request in TLS is unknown', async () => {
    expect((await commandsFor(health)('policy eval store/till https://stock:7000/health')).code).toBe(3)
  })

  test('without a URL, the connection is OK with a remark', async () => {
    const run = commandsFor(health)
    expect((await run('explain store/till store/svc/stock')).text).toMatch(/^OK .* request rules were not evaluated/)
    expect((await run('check')).code).toBe(0)
  })
})

describe('autopath', () => {
  const corefile = (autopath: string): object =>
    object('v1', 'ConfigMap', 'kube-system/coredns', {
      data: {
        Corefile: `.:53 {\n kubernetes cluster.local {\n  pods verified\n }\n ${autopath}\n forward . /etc/resolv.conf\n}\n`,
      },
    })
  const policyFor = (...names: readonly string[]): object =>
    ciliumPolicy(till, {
      egress: [
        egressTo(coreDns, { dns: [{ matchPattern: '*' }] }),
        { toFQDNs: names.map((matchName) => ({ matchName })) },
      ],
    })
  const longer = 'mail.example.net.store.svc.cluster.local'
  type Setting = {
    readonly host?: string
    readonly spec?: object
    readonly autopath?: string
    readonly policies?: readonly object[]
  }

  function commandsWith({
    host = 'mail.example.net',
    spec = {},
    autopath = 'autopath @kubernetes',
    policies,
  }: Setting) {
    const client = deployment(till, { env: { MAIL_URL: `https://${host}` }, spec })
    const objects = [...platform(), corefile(autopath), ...client, ...(policies ?? [policyFor('mail.example.net')])]
    const { run } = withScratch({ 'cluster.yaml': objects, 'flows.jsonl': regularCalls(till, coreDns) })
    return (line: string) => run(`${line} --from @cluster.yaml`)
  }

  test.each([
    ['explain store/till https://mail.example.net', 1],
    ['check', 1],
    ['policy lint', 1],
    ['dns mail.example.net --pod store/till', 0],
  ])('%s reports the rule that never matches', async (line, status) => {
    const { code, text } = await commandsWith({})(line)
    expect(text).toContain(`CoreDNS has autopath, which answers the pod’s first query, ${longer}`)
    expect(code).toBe(status)
  })

  test.each<[string, Setting]>([
    ['no autopath', { autopath: '' }],
    ['a trailing dot', { host: 'mail.example.net.' }],
    ['ndots: 1', { spec: { dnsConfig: { options: [{ name: 'ndots', value: '1' }] } } }],
    ['a rule for the longer name', { policies: [policyFor('mail.example.net', longer)] }],
    ['a rule for only the longer name', { policies: [policyFor(longer)] }],
  ])('the call works with %s', async (_title, setting) => {
    const run = commandsWith(setting)
    expect((await run(`explain store/till https://${setting.host ?? 'mail.example.net'}`)).text).toMatch(/^OK /)
    expect((await run('check')).code).toBe(0)
  })
})
