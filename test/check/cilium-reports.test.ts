/** Faults from public reports about Cilium, with inputs of our own. */
import { describe, expect, test } from 'vitest'
import {
  ciliumPolicy,
  coreDns,
  defaultDeny,
  deployment,
  egressTo,
  object,
  platform,
  podNameOf,
  regularCalls,
  stock,
  till,
  withScratch,
} from '../support/cilium-shop'

const apps = [...deployment(till), ...deployment(stock)]

function serviceWithEndpoints(
  name: string,
  addresses: readonly string[],
  port: number,
  meta: object = {},
  rest: object = {},
): readonly object[] {
  const endpoints = addresses.map((address) => ({ addresses: [address], conditions: { ready: true } }))
  return [
    object(
      'v1',
      'Service',
      `store/${name}`,
      { spec: { clusterIP: '10.43.9.9', ports: [{ name: 'web', port: 80 }] }, ...rest },
      meta,
    ),
    object(
      'discovery.k8s.io/v1',
      'EndpointSlice',
      `store/${name}`,
      { addressType: 'IPv4', ports: [{ name: 'web', port, protocol: 'TCP' }], endpoints },
      { labels: { 'kubernetes.io/service-name': name } },
    ),
  ]
}

describe('a line of hubble observe', () => {
  const { tillPod, stockPod } = { tillPod: `store/${podNameOf(till)}`, stockPod: `store/${podNameOf(stock)}` }
  const explain = (line: string) =>
    withScratch({ 'objects.yaml': [...platform(), ...apps, defaultDeny('Ingress')] }).run(
      'explain --from @objects.yaml',
      `Mar  2 10:00:00.000: ${line}`,
    )

  test.each([
    [`${tillPod}:40100 (ID:901) <> ${stockPod}:7000 (ID:902) Policy denied DROPPED (TCP Flags: SYN)`, 'store/till'],
    [
      `${tillPod}:40100 (ID:901) <> ${stockPod}:7000 (ID:902) policy-verdict:none INGRESS DENIED (TCP Flags: SYN)`,
      'store/till',
    ],
    [`${tillPod}:40100 -> ${stockPod}:7000 Policy denied DROPPED (TCP Flags: SYN)`, 'store/till'],
    [
      `${stockPod}:7000 (ID:902) <> ${tillPod}:40100 (ID:901) Policy denied DROPPED (TCP Flags: SYN, ACK)`,
      'store/till',
    ],
    [
      `store/till-5c7b6d8f9x-bbbbb:40100 (ID:901) <> ${stockPod}:7000 (ID:902) Policy denied DROPPED (TCP Flags: SYN)`,
      'store/till',
    ],
    [
      `198.51.100.20:40100 (world) <> ${stockPod}:7000 (ID:902) Policy denied DROPPED (TCP Flags: SYN)`,
      '198.51.100.20',
    ],
  ])('%s is a call of %s', async (line, client) => {
    const { code, text } = await explain(line)
    expect(text).toContain(`${client} cannot reach store/stock:7000`)
    expect([code, text]).toEqual([1, expect.stringMatching(/Cause NetworkPolicy store\/default-deny/)])
  })
})

describe('an audited flow', () => {
  const hubble = `store/${podNameOf(till)}:40100 (ID:901) -> store/${podNameOf(stock)}:7000 (ID:902) policy-verdict:none INGRESS AUDITED (TCP Flags: SYN)`
  const monitor = `Policy verdict log: flow 0x1c2d local EP ID 77, remote ID 901, proto 6, ingress, action audit, match none, ${till.ip}:40100 -> ${stock.ip}:7000 tcp SYN`
  const auditMode = { 'policy-audit-mode': 'true' }
  const explain = (line: string, objects: readonly object[]) =>
    withScratch({ 'objects.yaml': [...objects, ...apps] }).run('explain --from @objects.yaml', line)

  test.each([
    ['Hubble', hubble, auditMode],
    ['cilium monitor', monitor, auditMode],
    ['Hubble, with the mode set for one endpoint', hubble, {}],
  ])('of %s is a warning that names the policy', async (_, line, config) => {
    const { text } = await explain(line, [...platform(config), defaultDeny('Ingress')])
    expect(text).toMatch(/^WARN .*a policy would deny it, but audit mode lets it through/)
    expect(text).toContain('NetworkPolicy store/default-deny')
    expect(text).not.toMatch(/no policy restricts it|policies apply as written/)
  })

  test('has no proven cause if the policies allow it', async () => {
    expect((await explain(hubble, platform(auditMode))).code).toBe(3)
  })
})

describe('a call to the cluster’s own name at Cilium’s Gateway', () => {
  const group = 'gateway.networking.k8s.io/v1'
  const gateway = [
    object(group, 'GatewayClass', 'cilium', { spec: { controllerName: 'io.cilium/gateway-controller' } }),
    object(group, 'Gateway', 'store/front', {
      spec: { gatewayClassName: 'cilium', listeners: [{ name: 'web', port: 80, protocol: 'HTTP' }] },
      status: { addresses: [{ value: '172.20.0.200' }] },
    }),
    object(group, 'HTTPRoute', 'store/stock', {
      spec: {
        parentRefs: [{ name: 'front' }],
        hostnames: ['stock.example.com'],
        rules: [{ backendRefs: [{ name: 'stock', port: 7000 }] }],
      },
    }),
    ...serviceWithEndpoints(
      'cilium-gateway-front',
      ['192.192.192.192'],
      9999,
      { labels: { 'io.cilium.gateway/owning-gateway': 'front' } },
      {
        spec: { type: 'LoadBalancer', clusterIP: '10.43.9.9', ports: [{ name: 'web', port: 80, nodePort: 30080 }] },
        status: { loadBalancer: { ingress: [{ ip: '172.20.0.200' }] } },
      },
    ),
  ]
  const withEgress = (...toEntities: string[]) =>
    withScratch({
      'objects.yaml': [
        ...platform(),
        ...deployment(till, { env: { STOCK_URL: 'http://stock.example.com' } }),
        ...deployment(stock),
        ...gateway,
        ciliumPolicy(till, { egress: [egressTo(coreDns), { toEntities }] }),
      ],
      'flows.jsonl': regularCalls(till, coreDns),
    })

  test.each([
    [['ingress', 'cluster'], 0],
    [['world'], 3],
  ])('explain of a client with the entities %j exits with %i', async (entities, status) => {
    const { code, text } = await withEgress(...entities).run(
      'explain store/till http://stock.example.com --from @objects.yaml',
    )
    expect(text).not.toContain('192.192')
    expect([code, text.includes('entity ingress')]).toEqual([status, status === 3])
  })

  test.each([
    'check --from @objects.yaml -o json',
    'policy eval store/till store/svc/cilium-gateway-front:80 --from @objects.yaml',
    'policy review @new -n store --allow all --flows @flows.jsonl --from @objects.yaml -o json',
    'generate ciliumnetworkpolicy -n store --declared --from @objects.yaml',
  ])('%s never names the placeholder', async (line) => {
    const { code, text } = await withEgress('world').run(line)
    expect(code, text).not.toBe(2)
    expect(text).not.toMatch(/192\.192|\b9999\b/)
  })

  test('the review says which rule the client needs', async () => {
    expect(
      (await withEgress('world').run('policy review @new -n store --flows @flows.jsonl --from @objects.yaml')).text,
    ).toContain('allow egress to the entity ingress')
  })
})

describe('the endpoints of a Service without a selector', () => {
  const run = (addresses: readonly string[], line: string) =>
    withScratch({ 'objects.yaml': [...platform(), ...apps, ...serviceWithEndpoints('old', addresses, 7000)] }).run(
      `${line} --from @objects.yaml`,
    )

  test.each(['explain store/old', 'check'])('%s warns of an address in a pod CIDR that no pod has', async (line) => {
    expect((await run([stock.ip, '10.42.2.99'], line)).text).toMatch(/^WARN.* 10\.42\.2\.99/)
  })

  test('an unknown address among those of nodes is a note', async () => {
    expect((await run(['172.20.0.1', '172.20.0.77'], 'check -o wide')).text).toMatch(
      /^OK.*172\.20\.0\.77, which no node has/,
    )
  })

  test('external addresses are no finding', async () => {
    expect((await run(['198.51.100.1', '198.51.100.2'], 'check -o wide')).text).not.toContain('endpoint-without-owner')
  })
})

test.each([
  ['*.lan.example.net', 'rates.example.com', {}, true],
  ['www.example.com', 'rates.example.com', {}, false],
  ['*.lan.example.net', 'rates.example.com', { dnsConfig: { options: [{ name: 'ndots', value: '1' }] } }, false],
])(
  'a certificate for %s in place of %s suggests the search list, with %j: %s',
  async (certified, host, spec, isSuggested) => {
    const { run } = withScratch({ 'objects.yaml': [...platform(), ...deployment(till, { spec })] })
    const { text } = await run(
      'explain --from @objects.yaml store/till',
      `Get "https://${host}/": x509: certificate is valid for ${certified}, not ${host}`,
    )
    expect(text).toContain('certificate name mismatch')
    expect(/search list.*trailing dot/.test(text)).toBe(isSuggested)
  },
)
