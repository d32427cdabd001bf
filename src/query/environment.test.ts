import { expect, test } from 'vitest'
import {
  analyzeDocuments,
  app,
  base,
  ciliumConfig,
  networkPolicy,
  object,
  pod,
  proxyConfig,
  withBase,
  yamlOf,
} from '../../test/support/query-objects'
import { parseInputs } from './analyze'
import { queryEvaluate } from './policy/evaluate'

const request = { source: 'shop/web', to: 'shop/svc/backend' }
const component = (name: string, image: string, args: string[] = []) =>
  pod(`kube-system/${name}`, '192.168.7.11', { hostNetwork: true, containers: [{ name, image, args }] })
const egressTo = (peer: object) =>
  networkPolicy('shop/out', { podSelector: {}, policyTypes: ['Egress'], egress: [{ to: [peer] }] })

test('versions, proxy mode and CIDRs are detected from the objects, and options override them', () => {
  const extra = [
    component('kube-proxy', 'registry:5000/kube-proxy:v1.32.3-eks.1', [
      '--proxy-mode=nftables',
      '--cluster-cidr',
      '10.244.0.0/16',
    ]),
    component('cilium-agent', 'cilium:v1.17.4@sha256:ab'),
    object('networking.k8s.io/v1', 'ServiceCIDR', 'kubernetes', { spec: { cidrs: ['10.96.0.0/16'] } }),
  ]
  expect(withBase(extra).environment).toMatchObject({
    datapath: { value: 'cilium', evidence: 'Pod kube-system/cilium-agent' },
    policyEngine: { value: 'cilium' },
    ciliumVersion: { value: '1.17' },
    kubeProxyMode: { value: 'nftables' },
    kubeProxyVersion: { value: '1.32' },
    nftablesLayout: { value: '1.31' },
    podCidrs: { value: ['10.244.0.0/16'] },
    serviceCidrs: { value: ['10.96.0.0/16'] },
  })
  expect(withBase(extra, { datapath: 'iptables', cilium: '1.19' }).environment).toMatchObject({
    datapath: { value: 'iptables', source: 'option' },
    ciliumVersion: { value: '1.19' },
  })
})

test('the kube-proxy ConfigMap selects the mode of path and trace', () => {
  const analysis = withBase([proxyConfig('nftables')])
  expect(analysis.path({ source: 'internet', to: '10.96.5.5:80' })).toMatchObject({
    datapath: 'nftables',
    request: { verdict: { kind: 'allowed' } },
  })
  expect(analysis.trace({ to: '10.96.5.5:81', node: 'node-b' }).verdict.kind).toBe('rejected')
})

test('a Cilium policy selects Cilium semantics, where a deny rule turns on default deny', () => {
  const spec = { endpointSelector: app('web'), egressDeny: [{ toPorts: [{ ports: [{ port: '25' }] }] }] }
  const text = yamlOf([...base, object('cilium.io/v2', 'CiliumNetworkPolicy', 'shop/no-smtp', { spec })])
  const { result, answers } = queryEvaluate(parseInputs({ manifests: [{ name: 'a', text }] }), request)
  expect(result.allowed).toBe(false)
  expect(answers[0]?.answer.egress.changes[0]).toContain('enableDefaultDeny')
})

test('if the datapath cannot be detected, a result notes where the other datapath would differ', () => {
  const analysis = withBase([egressTo({ ipBlock: { cidr: '10.0.0.0/8' } })])
  expect(analysis.evaluate(request).coverage.assumptions).toEqual([expect.stringContaining('Cilium would deny')])
  expect(analysis.path(request).coverage.assumptions).toEqual([
    expect.stringContaining('iptables the verdict is allowed'),
  ])
})

test('a node ruleset selects the kube-proxy datapath, and is rejected in a Cilium cluster', () => {
  const rulesets = [
    { name: 'b', node: 'node-b', text: '*filter\n:FORWARD ACCEPT [0:0]\n-A FORWARD -j REJECT\nCOMMIT\n' },
  ]
  expect(withBase([], { rulesets }).path(request).request.verdict.kind).toBe('rejected')
  expect(() => withBase([ciliumConfig], { rulesets }).path(request)).toThrow('--ruleset has no effect')
})

test('a Service exported from a cluster uses its real EndpointSlices', () => {
  const labels = {
    'kubernetes.io/service-name': 'backend',
    'endpointslice.kubernetes.io/managed-by': 'endpointslice-controller.k8s.io',
  }
  const documents = [
    ...base.map((one) => ({ ...one, metadata: { ...one.metadata, uid: one.metadata.name } })),
    object('discovery.k8s.io/v1', 'EndpointSlice', 'shop/backend-x', { addressType: 'IPv4', endpoints: [] }, labels),
  ]
  expect(analyzeDocuments(documents).trace(request).verdict.kind).toBe('rejected')
  expect(analyzeDocuments(documents, { slices: 'computed' }).trace(request).verdict.kind).toBe('allowed')
})

test('with NodeLocal DNSCache an ipBlock allows DNS and a pod selector does not', () => {
  const dns = [
    component('node-cache', 'k8s-dns-node-cache:1.23.1', ['-localip', '169.254.20.10,10.96.0.10']),
    object('v1', 'Service', 'shop/dns', {
      spec: { clusterIP: '10.96.0.10', selector: { app: 'api' }, ports: [{ port: 53 }] },
    }),
  ]
  const allows = (peer: object) =>
    withBase([...dns, egressTo(peer)]).evaluate({ source: 'shop/web', to: '10.96.0.10:53' }).allowed
  expect([allows({ ipBlock: { cidr: '10.96.0.10/32' } }), allows({ podSelector: app('api') })]).toEqual([true, false])
})

test.each([
  // The load balancer then makes its own connection to the backends, from an address that is not known.
  ['Proxy', 'allowed', null],
  ['VIP', 'denied', false],
])('with an ipBlock for a load balancer IP with ipMode %s, the egress is %s', (ipMode, decision, allowed) => {
  const service = object('v1', 'Service', 'shop/public', {
    spec: { type: 'LoadBalancer', selector: { app: 'api' }, ports: [{ port: 443 }] },
    status: { loadBalancer: { ingress: [{ ip: '198.51.100.44', ipMode }] } },
  })
  expect(
    withBase([service, egressTo({ ipBlock: { cidr: '198.51.100.0/24' } })]).evaluate({
      source: 'shop/web',
      to: '198.51.100.44:443',
    }),
  ).toMatchObject({ allowed, egress: { decision } })
})

test("a source at the first IP of a pod CIDR gets a note that it may be the node's overlay address", () => {
  expect(withBase([]).evaluate({ ...request, source: '10.244.1.0' }).coverage.assumptions).toEqual([
    expect.stringContaining('pod CIDR of node-a'),
  ])
})
