import { expect, test } from 'vitest'
import { generatePolicies } from '#policies/generate/generate-policies'
import { addFlowsToCollector, createFlowCollector } from '#policies/record/gather-flows'
import { both, directory, generate, knownPod, needsOf, observed, policyOf } from '../../../test/support/observed'

const scrape = (namespace: string, app: string, host: number, decision = 'ALLOW') =>
  observed({
    direction: 'EGRESS',
    port: 9100,
    decision,
    peerAddress: `10.244.9.${host}`,
    peer: { kind: 'pod', namespace, name: app, uid: `${namespace}-${app}`, workload: null, labels: { app } },
  })
const flows = [scrape('a', 'one', 1), scrape('a', 'two', 2), scrape('b', 'one', 3), scrape('b', 'two', 4)]
const inNamespace = (name: string) => ({
  namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': name } },
})
const ports = [{ protocol: 'TCP', port: 9100 }]

test('merging by namespace leaves one rule for each namespace, and warns', () => {
  expect(policyOf(flows, { merge: 'namespace' }).spec.egress).toEqual([
    { to: [inNamespace('a')], ports },
    { to: [inNamespace('b')], ports },
  ])
  expect(generate(flows, { merge: 'namespace' }).findings.map(({ code }) => code)).toContain('generate.merged-rules')
})

test.each(both)('merging a %s by port leaves one rule that allows every recorded connection', (kind) => {
  expect(policyOf(flows, { merge: 'port', kind }).spec.egress).toHaveLength(1)
  expect(generate(flows, { merge: 'port', kind }).proof).toMatchObject({ allowed: 4, faults: [] })
})

test('rules are not merged for a namespace in which a peer was denied on that port, whichever end recorded it', () => {
  const atClient = scrape('b', 'vault', 5, 'DROP')
  const { address, ...client } = atClient.pod
  const atServer = {
    ...atClient,
    direction: 'INGRESS',
    ownPort: 9100,
    pod: { ...atClient.peer, address: atClient.peerAddress },
    peerAddress: address,
    peer: { kind: 'pod', ...client },
  }
  for (const denied of [atClient, atServer]) {
    expect(policyOf([...flows, denied], { merge: 'port' }).spec.egress).toEqual([
      { to: [inNamespace('a')], ports },
      ...['one', 'two'].map((app) => ({ to: [{ ...inNamespace('b'), podSelector: { matchLabels: { app } } }], ports })),
    ])
  }
})

test.each(['port', 'namespace'])('a denied peer that is known only by its IP prevents merging by %s', (merge) => {
  const denied = observed({ direction: 'EGRESS', port: 9100, decision: 'DROP', peerAddress: '10.244.9.7', peer: null })
  expect(policyOf([...flows, denied], { merge }).spec.egress).toEqual(policyOf(flows).spec.egress)
})

test('recorded pings and flows of unverified pods give a warning, because they get no rule', () => {
  const ping = { ...scrape('a', 'one', 1), protocol: 'ICMP' }
  const unverified = { ...flows[0], pod: { ...flows[0].pod, namespace: '_unverified', name: 'shop.web-1' } }
  const { findings } = generate([...flows, ping, unverified])
  expect(findings.filter(({ code }) => code === 'generate.may-block-recorded')).toMatchObject([
    { severity: 'warning', message: expect.stringContaining('ICMP') },
    { severity: 'warning', message: expect.stringContaining('shop/web-1') },
  ])
})

test('with --no-recycled-ips, a reused IP gets no rule, and a warning names its new pod', () => {
  const flow = observed({ direction: 'INGRESS', port: 5432, peerAddress: '10.244.1.31', peer: null })
  const later = knownPod({ name: 'report', addresses: ['10.244.1.31'], startedAt: flow.lastSeen + 600e6 })
  const generateWith = (omitsRecycledIps: boolean) =>
    generatePolicies(addFlowsToCollector(createFlowCollector(directory({ pods: [later] }), omitsRecycledIps), [flow]), {
      kind: 'networkpolicy',
      choice: {},
      needs: needsOf([flow], directory({ pods: [later] })),
    })
  expect(generateWith(false).policies[0]?.text).toContain('10.244.1.31/32')
  const { policies, findings, proof } = generateWith(true)
  expect([policies[0]?.text.includes('10.244.1.31'), proof.faults]).toEqual([false, []])
  expect(findings.find(({ code }) => code === 'generate.recycled-ip')?.message).toMatch(/10\.244\.1\.31.*report/)
})

test('a recycled IP is recognized from the flow’s stored resolution outcome, without any pod records', () => {
  const nearest = { kind: 'pod', namespace: 'shop', name: 'report' }
  const flow = observed({ direction: 'INGRESS', port: 5432, peerAddress: '10.244.1.31', peer: null })
  const flows = [{ ...flow, outcome: { kind: 'rejected', reason: 'started-after', nearest } }]
  const { recycledFlows } = addFlowsToCollector(createFlowCollector(directory({}), true), flows)
  expect(recycledFlows?.map(({ note }) => note)).toEqual(['10.244.1.31 (later owned by pod shop/report)'])
})

test.each([
  ['nothing denies its new pod', false, false, true],
  ['a policy denies its new pod', true, false, false],
  ['its new pod never got an answer', false, true, false],
])(
  'by default, the rule for a recycled IP depends on whether it is harmless: %s',
  (_, isDenied, isRecorded, isKept) => {
    const flow = observed({ direction: 'INGRESS', port: 5432, peerAddress: '10.244.1.31', peer: null })
    const later = knownPod({ name: 'report', addresses: ['10.244.1.31'], startedAt: flow.lastSeen + 600e6 })
    const dropped = {
      ...flow,
      decision: 'DROP',
      detail: { failure: 'unanswered' },
      peer: { ...later, kind: 'pod' as const },
      lastSeen: flow.lastSeen + 700e6,
    }
    const collector = createFlowCollector(directory({ pods: [later] }), true)
    addFlowsToCollector(collector, isRecorded ? [flow, dropped] : [flow])
    const { policies, findings } = generatePolicies(collector, {
      kind: 'networkpolicy',
      choice: {},
      needs: needsOf([flow], directory({ pods: [later] })),
      recycledIps: ({ peer }) => isDenied && peer?.name === 'report',
    })
    expect(policies.some(({ text }) => text.includes('10.244.1.31/32'))).toBe(isKept)
    expect(findings.map(({ code }) => code)).toContain(isKept ? 'generate.unattributed-peer' : 'generate.recycled-ip')
  },
)
