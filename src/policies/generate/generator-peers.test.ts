import { describe, expect, test } from 'vitest'
import { addFlowsToCollector, createFlowCollector } from '#policies/record/gather-flows'
import { buildPodInventory } from '#policies/record/select-pods'
import { both, directory, generate, knownPod, knownService, observed, policyOf } from '../../../test/support/observed'
import { verifyPolicies } from './verify-policies'

const block = (cidr: string): object => ({ ipBlock: { cidr } })
const tcp = (port: number): object => ({ protocol: 'TCP', port })
const codesOf = (generated: ReturnType<typeof generate>): readonly string[] =>
  generated.findings.map(({ code }) => code)

describe('the API server as a peer', () => {
  const toService = observed({
    direction: 'EGRESS',
    peerAddress: '10.96.0.1',
    port: 443,
    peer: { kind: 'service', namespace: 'default', name: 'kubernetes', uid: null },
  })
  const service = knownService({
    namespace: 'default',
    name: 'kubernetes',
    addresses: ['10.96.0.1'],
    selector: null,
    ports: [{ protocol: 'TCP', port: 443, targetPort: 6443, nodePort: 0 }],
  })
  const endpoints = ['172.18.0.2', '172.18.0.5'].map((address) => ({
    address,
    ports: [{ protocol: 'TCP', port: 6443 }],
  }))
  const known = directory({ services: [{ ...service, endpoints }] })

  test('without its endpoints, the rule for the API server uses the recorded backends', () => {
    const flows = endpoints.map(({ address }) => ({
      ...toService,
      detail: { node: 'a', backend: { address, port: 6443, namespace: null, name: null, workload: null } },
    }))
    const { spec } = policyOf(flows, { known: directory({ services: [service] }) })
    expect(spec.egress).toEqual([{ to: [block('172.18.0.2/32'), block('172.18.0.5/32')], ports: [tcp(6443)] }])
  })

  test('the rule for the API server uses its endpoint addresses and port', () => {
    const { spec, comments } = policyOf([toService], { known })
    expect(spec.egress).toEqual([{ to: [block('172.18.0.2/32'), block('172.18.0.5/32')], ports: [tcp(6443)] }])
    expect(comments).toEqual(['the API server'])
  })

  test('a Cilium policy uses the kube-apiserver entity, for the Service address and the endpoint address', () => {
    const direct = observed({ direction: 'EGRESS', peerAddress: '172.18.0.2', port: 6443, peer: null })
    for (const flow of [toService, direct]) {
      const { spec } = policyOf([flow], { known, kind: 'ciliumnetworkpolicy' })
      expect(spec.egress).toEqual([
        { toEntities: ['kube-apiserver'], toPorts: [{ ports: [{ port: '6443', protocol: 'TCP' }] }] },
      ])
    }
  })

  test('without endpoints, the rule uses the API server’s ClusterIP and warns that it will not match', () => {
    const { spec, comments } = policyOf([toService], { known: directory({ services: [service] }) })
    expect(spec.egress).toEqual([{ to: [block('10.96.0.1/32')], ports: [tcp(6443)] }])
    expect(comments).toContain('its endpoints are not in the input, so this rule may miss some or all of them')
  })

  test('traffic to another port of a control plane node is not attributed to the API server', () => {
    const exporter = observed({
      direction: 'EGRESS',
      peerAddress: '172.18.0.2',
      port: 9100,
      peer: { kind: 'node', namespace: 'monitoring', name: 'exporter-1', labels: null },
    })
    expect(policyOf([exporter], { known }).comments[0]).toContain('host-network peer monitoring/web')
  })
})

describe('nodes and link-local addresses', () => {
  test('NodeLocal DNS and a metadata service are allowed', () => {
    const dns = observed({ direction: 'EGRESS', protocol: 'UDP', peerAddress: '169.254.20.10', port: 53, peer: null })
    const metadata = observed({ direction: 'EGRESS', peerAddress: '169.254.169.254', port: 80, peer: null })
    const { spec, comments } = policyOf([dns, metadata])
    expect(spec.egress).toEqual([
      { to: [block('169.254.169.254/32')], ports: [{ protocol: 'TCP', port: 80 }] },
      {
        to: [block('169.254.20.10/32')],
        ports: [
          { protocol: 'TCP', port: 53 },
          { protocol: 'UDP', port: 53 },
        ],
      },
    ])
    expect(comments).toEqual(['node-local address — podSelector cannot match host traffic'])
    expect(codesOf(generate([dns, metadata]))).not.toContain('generate.flows-left-out')
  })

  test('a node IP that never belonged to a pod resolves to the node', () => {
    const known = directory({ nodes: [{ name: 'worker-1', addresses: ['172.18.0.3', '192.0.2.3'] }] })
    const flow = observed({ peerAddress: '192.0.2.3', peer: null })
    expect(policyOf([flow], { known }).comments).toEqual(['node worker-1 — podSelector cannot match host traffic'])
    const { spec } = policyOf([flow], { known, kind: 'ciliumnetworkpolicy' })
    expect(spec.ingress).toMatchObject([{ fromEntities: ['host', 'remote-node'] }])
  })
})

describe('rules at the source and the destination', () => {
  const web = {
    namespace: 'shop',
    name: 'web-1',
    uid: 'uid-web-1',
    address: '10.244.1.11',
    workload: { kind: 'Deployment', name: 'web' },
    labels: { app: 'web' },
  }

  test.each(both)('a flow recorded only at the server also becomes an egress rule for the client (%s)', (kind) => {
    const other = observed({ pod: web, peer: null, peerAddress: '203.0.113.9', port: 443, direction: 'EGRESS' })
    const { spec } = policyOf([observed(), other], { kind, of: 'web' })
    expect(JSON.stringify(spec.egress)).toContain('3306')
    expect(generate([observed(), other], { kind }).proof).toMatchObject({ connections: 2, allowed: 2, faults: [] })
  })

  test('the list of workloads without recorded flows does not include nodes', () => {
    const node = knownPod({
      namespace: '',
      name: 'node-a',
      uid: 'node',
      addresses: ['192.168.7.11'],
      workload: null,
      isHostNetwork: true,
    })
    const { findings } = generate([observed()], { known: directory({ pods: [node, knownPod()] }) })
    expect(findings.map(({ message }) => message)).toEqual([expect.stringMatching(/1 workload: shop\/web$/)])
  })

  test('a workload that appears only as a peer gets a policy only if it is requested by name', () => {
    const generated = generate([observed()])
    expect(generated.policies.map(({ target }) => target.name)).toEqual(['db'])
    expect(codesOf(generated)).toEqual(['generate.not-recorded'])
    const named = generate([observed()], { choice: { namespace: 'shop', name: 'web' } })
    expect(named.policies.map(({ target }) => target.name)).toEqual(['web'])
    expect(codesOf(named)).toEqual(['generate.only-peers-told'])
  })
})

describe('selectors', () => {
  test('another workload with the same labels is reported, and its flows are included in the policy', () => {
    const canary = {
      name: 'db-canary-0',
      uid: 'canary',
      address: '10.244.1.31',
      workload: { kind: 'StatefulSet', name: 'db-canary' },
      labels: { app: 'db' },
    }
    const flows = [observed(), observed({ pod: canary, port: 3307 })]
    const choice = { namespace: 'shop', name: 'db' }
    const { spec, comments } = policyOf(flows, { choice })
    expect(comments).toEqual(['its selector matches the pods of StatefulSet db-canary too, which have the same labels'])
    expect(spec.ingress).toEqual([
      { from: [{ podSelector: { matchLabels: { app: 'web' } } }], ports: [tcp(3306), tcp(3307)] },
    ])
    expect(codesOf(generate(flows, { choice }))).toContain('generate.selects-others')
  })

  test('the workload’s own selector takes precedence over its pods’ labels', () => {
    const workload = {
      kind: 'StatefulSet',
      namespace: 'shop',
      name: 'db',
      labels: { app: 'db', tier: 'data' },
      isHostNetwork: false,
      ports: [],
    }
    const selector = {
      matchLabels: { app: 'db', 'controller-uid': 'x' },
      matchExpressions: [{ key: 'tier', operator: 'Exists', values: [] }],
    } as const
    const { spec } = policyOf([observed({ pod: { labels: { app: 'db', tier: 'data' } } })], {
      known: directory({ workloads: [{ ...workload, selector }] }),
    })
    expect(spec.podSelector).toEqual({
      matchLabels: { app: 'db' },
      matchExpressions: [{ key: 'tier', operator: 'Exists' }],
    })
  })

  test('pods with different labels are selected by the labels that they share', () => {
    const { spec } = policyOf([
      observed({ pod: { labels: { app: 'db', version: '1' } } }),
      observed({ pod: { uid: 'two', name: 'db-1', labels: { app: 'db', version: '2' } } }),
    ])
    expect(spec.podSelector).toEqual({ matchLabels: { app: 'db' } })
  })

  test('a workload without stable labels gets no policy, because it would select the whole namespace', () => {
    const generated = generate([observed({ pod: { labels: { 'pod-template-hash': 'x' } } })])
    expect(generated.policies).toEqual([])
    expect(codesOf(generated)).toContain('generate.no-labels')
  })

  test('a bare pod has a policy of its own', () => {
    const [policy] = generate([observed({ pod: { workload: null } })]).policies
    expect(policy).toMatchObject({ name: 'db-0-pod', target: { kind: 'Pod', name: 'db-0' } })
  })

  test('a Service selector that names one replica is replaced by that pod’s stable labels', () => {
    const replica = knownPod({
      name: 'cache-0',
      uid: 'cache-0',
      labels: { app: 'cache', 'statefulset.kubernetes.io/pod-name': 'cache-0' },
    })
    const known = directory({
      pods: [replica],
      services: [knownService({ selector: { 'statefulset.kubernetes.io/pod-name': 'cache-0' } })],
    })
    const flow = observed({
      direction: 'EGRESS',
      peerAddress: '10.96.1.20',
      peer: { kind: 'service', uid: null, name: 'web' },
    })
    expect(policyOf([flow], { known }).spec.egress).toEqual([
      { to: [{ podSelector: { matchLabels: { app: 'cache' } } }], ports: [tcp(8080)] },
    ])
  })
})

describe('a rule for a reusable IP', () => {
  const nearest = { kind: 'pod', namespace: 'shop', name: 'gone' } as const
  const rejected = observed({ peer: null, outcome: { kind: 'rejected', reason: 'ended-before', nearest } })
  const later = directory({ pods: [knownPod({ startedAt: rejected.lastSeen + 1 })] })
  const warnings = (...given: Parameters<typeof generate>): readonly string[] =>
    generate(...given).findings.flatMap(({ code, message }) => (code === 'generate.unattributed-peer' ? message : []))

  test.each([
    ['pod shop/gone, for which no selector is known', rejected, directory()],
    ['later owned by pod shop/web-1', observed({ peer: null }), later],
    ['pod shop/web-1, for which no selector is known', observed({ peer: { labels: null } }), directory()],
  ])('a CIDR rule for a reusable pod IP gets a warning with the note "%s"', (note, flow, known) => {
    for (const kind of both)
      expect(warnings([flow], { known, kind })).toEqual([expect.stringContaining(`10.244.1.11 (${note})`)])
  })

  test('an external IP or a failed connection gets no warning about IP reuse', () => {
    expect(warnings([observed({ peer: null, peerAddress: '203.0.113.9' }), { ...rejected, decision: 'DROP' }])).toEqual(
      [],
    )
  })
})

describe('verification', () => {
  const prove = (texts: readonly string[]) => {
    const collector = addFlowsToCollector(createFlowCollector(directory()), [observed()])
    return verifyPolicies(texts, {
      collector: collector,
      inventory: buildPodInventory(collector, 'networkpolicy'),
    }).proof
  }
  const closed =
    'apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: { name: db, namespace: shop }\nspec: { podSelector: {}, policyTypes: [Ingress] }\n'

  test('reports the flows that a policy would deny', () => {
    expect(prove([closed])).toMatchObject({
      connections: 1,
      allowed: 0,
      faults: [
        'NetworkPolicy shop/db would deny shop/Deployment/web to shop/StatefulSet/db 3306/TCP, which succeeded when it was recorded',
      ],
    })
  })

  test.each(both)('counts only the connections to which a generated policy applies (%s)', (kind) => {
    const idle = knownPod({ name: 'idle', uid: 'idle', workload: null, labels: { app: 'idle' }, addresses: [] })
    const proofOf = (name: string) =>
      generate([observed()], { kind, known: directory({ pods: [idle] }), choice: { namespace: 'shop', name } }).proof
    expect(proofOf('idle')).toMatchObject({ connections: 0, allowed: 0, unknown: 0 })
    expect(proofOf('web')).toMatchObject({ connections: 1, allowed: 1 })
  })

  test('reports a policy that the API server would reject', () => {
    const [first] = prove([closed.replace('[Ingress]', '[Sideways]')]).faults
    expect(first).toBe('of 1 policies 0 are read back')
  })

  test('verification counts a connection between pods with unknown labels as unknown, not as denied', () => {
    const collector = addFlowsToCollector(createFlowCollector(directory()), [observed({ pod: { labels: null } })])
    const { proof } = verifyPolicies([closed], {
      collector: collector,
      inventory: buildPodInventory(collector, 'networkpolicy'),
    })
    expect(proof).toMatchObject({ connections: 1, unknown: 1, faults: [] })
  })
})

test.each([
  [8080, { backend: { address: '10.2.0.1', port: 8080, namespace: 'data', name: 'db-0', workload: null } }],
  [80, {}],
])('an unknown Service gets a warning and a rule for the recorded port %i', (port, detail) => {
  const peer = { kind: 'service', namespace: 'data', name: 'db', labels: { app: 'db' } } as const
  const flows = [observed({ direction: 'EGRESS', peerAddress: '10.96.0.5', port: 80, peer, detail })]
  expect(policyOf(flows).spec.egress).toMatchObject([{ ports: [tcp(port)] }])
  expect(codesOf(generate(flows))).toContain('generate.service-untold')
  expect(generate(flows).proof).toMatchObject({ allowed: 0, unknown: 1, faults: [] })
})

describe('pods in an Istio mesh', () => {
  test('a sidecar may reach istiod and DNS, although neither was recorded', () => {
    const { spec } = policyOf([observed({ pod: { labels: { app: 'db', 'security.istio.io/tlsMode': 'istio' } } })])
    expect(spec.egress).toMatchObject([
      { to: [{ podSelector: { matchLabels: { app: 'istiod' } } }], ports: [tcp(15012)] },
      { ports: [{ port: 53 }, { port: 53 }] },
    ])
  })

  test('an ambient pod keeps its tunnel and its probes', () => {
    const { spec } = policyOf([
      observed({ port: 15008 }),
      observed({ peer: null, peerAddress: '169.254.7.127', port: 8080 }),
    ])
    expect(spec.ingress).toMatchObject([
      { from: [block('169.254.7.127/32')], ports: [tcp(8080)] },
      { ports: [tcp(15008)] },
    ])
  })
})
