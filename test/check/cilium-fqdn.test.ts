/** What `explain` and `check` report about a connection that depends on a toFQDNs rule. */
import { describe, expect, test } from 'vitest'
import {
  ciliumPolicy,
  coreDns,
  deployment,
  egressTo,
  platform,
  podNameOf,
  till,
  withScratch,
} from '../support/cilium-shop'

const toRates = {
  toFQDNs: [{ matchName: 'rates.example.com' }],
  toPorts: [{ ports: [{ port: '443', protocol: 'TCP' }] }],
}

const explain = (egress: readonly object[], url: string) =>
  withScratch({ 'objects.yaml': [...platform(), ...deployment(till), ciliumPolicy(till, { egress })] }).run(
    `explain store/till ${url} --from @objects.yaml`,
  )

test.each([
  ['https://rates.example.com', true],
  ['https://other.example.com', false],
  ['http://rates.example.com', false],
])('the missing DNS rule is the cause for %s: %s', async (url, isCause) => {
  const { code, text } = await explain([egressTo(coreDns), toRates], url)
  expect(code).toBe(1)
  expect(text).toContain(isCause ? 'no DNS rule sends the pod’s lookup through' : 'allows no egress to')
})

const dnsFor = (...patterns: readonly string[]): object =>
  egressTo(coreDns, { dns: patterns.map((matchPattern) => ({ matchPattern })) })
const onlyServices = dnsFor('*.*.svc.cluster.local')

function withDeclaredCall(egress: readonly object[]) {
  const client = deployment(till, { env: { RATES_URL: 'https://rates.example.com' } })
  return withScratch({ 'objects.yaml': [...platform(), ...client, ciliumPolicy(till, { egress })] })
}

describe('check, for a host that a setting names', () => {
  const check = (egress: readonly object[]) => withDeclaredCall(egress).run('check --from @objects.yaml')

  test.each([
    ['has no DNS rule', egressTo(coreDns), 'no DNS rule sends the pod’s lookup through'],
    ['has DNS rules for other names', onlyServices, 'refuses the lookup of rates.example.com'],
  ])('fails if the policy allows the host, and %s', async (_, dns, cause) => {
    const { code, text } = await check([dns, toRates])
    expect([code, text]).toEqual([1, expect.stringContaining(cause)])
    expect(text).not.toContain('whether Deployment store/till needs')
  })

  test('passes if the DNS rule passes it', async () => {
    expect((await check([dnsFor('*'), toRates])).code).toBe(0)
  })

  test.each([
    ['no rule is meant to allow it', [onlyServices]],
    ['the DNS rules are the list of allowed names', [onlyServices, { toFQDNs: [{ matchPattern: '*' }] }]],
  ])('passes if %s', async (_, egress) => {
    expect((await check(egress)).code).toBe(0)
  })

  test.each([
    ['the name', { matchName: 'rates.example.com' }, 1],
    ['its whole domain', { matchPattern: '*.example.com' }, 0],
  ])('a rule on another port for %s', async (_, name, status) => {
    const rule = { toFQDNs: [name], toPorts: [{ ports: [{ port: '8443', protocol: 'TCP' }] }] }
    const { code, text } = await check([dnsFor('*'), rule])
    expect(code, text).toBe(status)
  })
})

describe('a query that Hubble shows as dropped', () => {
  const explainDrop = (dns: object, query: string) =>
    withDeclaredCall([dns, toRates]).run(
      'explain --from @objects.yaml',
      `store/${podNameOf(till)}:40100 (ID:901) -> kube-system/${podNameOf(coreDns)}:53 (ID:903) dns-request proxy DROPPED (DNS Query ${query}. A)`,
    )

  test.each([
    ['rates.example.com', onlyServices, 'add a DNS rule with matchName: rates.example.com'],
    ['rates.example.com.store.svc.cluster.local', dnsFor('*.example.com'), 'use the name rates.example.com. with'],
  ])('has the DNS rules as its cause: %s', async (query, dns, fix) => {
    const { code, text } = await explainDrop(dns, query)
    expect([code, text]).toEqual([1, expect.stringContaining(`matches the query ${query}`)])
    expect(text).toContain(fix)
    expect(text).not.toContain('do not explain this error')
  })

  test('has no proven cause if a DNS rule passes it', async () => {
    expect((await explainDrop(dnsFor('*'), 'rates.example.com')).code).toBe(3)
  })
})
