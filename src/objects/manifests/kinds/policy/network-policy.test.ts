import { describe, expect, test } from 'vitest'
import { buildCluster } from '#objects/manifests/build-cluster'
import { parseManifestText } from '#objects/manifests/parse-text'
import { buildFrom, type Raw } from '../../../../../test/support/raw-objects'

function read(spec: unknown, apiVersion = 'networking.k8s.io/v1') {
  const { cluster, findings } = buildFrom([
    { apiVersion, kind: 'NetworkPolicy', metadata: { name: 'p', namespace: 'shop' }, spec },
  ])
  return { policy: cluster.networkPolicies.get('shop/p'), findings }
}

const ingress = (rule: Raw): Raw => ({ podSelector: {}, ingress: [rule] })
const selector = (podSelector: unknown): Raw => ({ podSelector })

describe('defaults', () => {
  test('policyTypes defaults to Ingress, plus Egress when there are egress rules', () => {
    expect(read({ podSelector: {} }).policy).toMatchObject({ policyTypes: ['Ingress'], hasPolicyTypes: false })
    expect(read({ policyTypes: [], egress: [{}] }).policy).toMatchObject({ policyTypes: ['Ingress', 'Egress'] })
    expect(read({ policyTypes: ['Egress'] }).policy).toMatchObject({ policyTypes: ['Egress'], hasPolicyTypes: true })
  })

  test('a policy without a spec selects every pod in the namespace', () => {
    const none = { matchLabels: {}, matchExpressions: [] }
    expect(read(undefined).policy).toMatchObject({
      podSelector: none,
      policyTypes: ['Ingress'],
      ingress: [],
      egress: [],
    })
  })

  test('a port defaults to TCP, and every part records its field path', () => {
    const { policy, findings } = read(
      ingress({
        from: [{ podSelector: {} }, { ipBlock: { cidr: '10.0.0.0/8', except: ['10.1.0.0/16'] } }],
        ports: [{}, { protocol: 'UDP', port: 5, endPort: 9 }],
      }),
    )
    expect(findings.filter(({ severity }) => severity !== 'info')).toEqual([])
    expect(policy?.ingress[0]).toMatchObject({
      path: 'spec.ingress[0]',
      peers: [
        { kind: 'selectors', path: 'spec.ingress[0].from[0]' },
        { kind: 'ipBlock', path: 'spec.ingress[0].from[1]' },
      ],
      ports: [
        { path: 'spec.ingress[0].ports[0]', protocol: 'TCP', assumesProtocol: true },
        { path: 'spec.ingress[0].ports[1]', protocol: 'UDP', port: 5, endPort: 9 },
      ],
    })
  })
})

describe('policies that the API server rejects', () => {
  test.each<[string, unknown, string]>([
    [
      'In without values',
      selector({ matchExpressions: [{ key: 'a', operator: 'In' }] }),
      'spec.podSelector.matchExpressions[0].values',
    ],
    [
      'NotIn with an empty list',
      selector({ matchExpressions: [{ key: 'a', operator: 'NotIn', values: [] }] }),
      'spec.podSelector.matchExpressions[0].values',
    ],
    [
      'Exists with values',
      selector({ matchExpressions: [{ key: 'a', operator: 'Exists', values: ['x'] }] }),
      'spec.podSelector.matchExpressions[0].values',
    ],
    [
      'an unknown selector operator',
      selector({ matchExpressions: [{ key: 'a', operator: 'Gt', values: ['1'] }] }),
      'spec.podSelector.matchExpressions[0].operator',
    ],
    [
      'a lowercase selector operator',
      selector({ matchExpressions: [{ key: 'a', operator: 'in', values: ['1'] }] }),
      'spec.podSelector.matchExpressions[0].operator',
    ],
    [
      'an expression without an operator',
      selector({ matchExpressions: [{ key: 'a' }] }),
      'spec.podSelector.matchExpressions[0].operator',
    ],
    [
      'an expression without a key',
      selector({ matchExpressions: [{ operator: 'Exists' }] }),
      'spec.podSelector.matchExpressions[0].key',
    ],
    ['an invalid label key', selector({ matchLabels: { 'a b': 'x' } }), 'spec.podSelector.matchLabels.a b'],
    ['an invalid label value', selector({ matchLabels: { a: 'x y' } }), 'spec.podSelector.matchLabels.a'],
    [
      'an expression value that is too long',
      selector({ matchExpressions: [{ key: 'a', operator: 'In', values: ['x'.repeat(64)] }] }),
      'spec.podSelector.matchExpressions[0].values[0]',
    ],
    ['an empty peer', ingress({ from: [{}] }), 'spec.ingress[0].from[0]'],
    [
      'an ipBlock with a selector',
      ingress({ from: [{ ipBlock: { cidr: '10.0.0.0/8' }, podSelector: {} }] }),
      'spec.ingress[0].from[0]',
    ],
    ['an ipBlock without cidr', ingress({ from: [{ ipBlock: {} }] }), 'spec.ingress[0].from[0].ipBlock.cidr'],
    [
      'a cidr without a prefix length',
      ingress({ from: [{ ipBlock: { cidr: '10.0.0.1' } }] }),
      'spec.ingress[0].from[0].ipBlock.cidr',
    ],
    [
      'a prefix length above 32',
      ingress({ from: [{ ipBlock: { cidr: '10.0.0.0/33' } }] }),
      'spec.ingress[0].from[0].ipBlock.cidr',
    ],
    [
      'an except outside its cidr',
      ingress({ from: [{ ipBlock: { cidr: '10.0.0.0/8', except: ['11.0.0.0/16'] } }] }),
      'spec.ingress[0].from[0].ipBlock.except[0]',
    ],
    [
      'an except equal to its cidr',
      ingress({ from: [{ ipBlock: { cidr: '10.0.0.0/8', except: ['10.0.0.0/8'] } }] }),
      'spec.ingress[0].from[0].ipBlock.except[0]',
    ],
    [
      'an except of the other IP family',
      ingress({ from: [{ ipBlock: { cidr: '10.0.0.0/8', except: ['fd00::/64'] } }] }),
      'spec.ingress[0].from[0].ipBlock.except[0]',
    ],
    ['a lowercase protocol', ingress({ ports: [{ protocol: 'tcp' }] }), 'spec.ingress[0].ports[0].protocol'],
    ['the protocol ICMP', ingress({ ports: [{ protocol: 'ICMP' }] }), 'spec.ingress[0].ports[0].protocol'],
    ['port 0', ingress({ ports: [{ port: 0 }] }), 'spec.ingress[0].ports[0].port'],
    ['a port number given as a string', ingress({ ports: [{ port: '80' }] }), 'spec.ingress[0].ports[0].port'],
    [
      'a port name that is too long',
      ingress({ ports: [{ port: 'abcdefghijklmnop' }] }),
      'spec.ingress[0].ports[0].port',
    ],
    ['endPort below port', ingress({ ports: [{ port: 80, endPort: 79 }] }), 'spec.ingress[0].ports[0].endPort'],
    ['endPort without port', ingress({ ports: [{ endPort: 80 }] }), 'spec.ingress[0].ports[0].endPort'],
    [
      'endPort with a named port',
      ingress({ ports: [{ port: 'http', endPort: 80 }] }),
      'spec.ingress[0].ports[0].endPort',
    ],
    ['endPort out of range', ingress({ ports: [{ port: 80, endPort: 65536 }] }), 'spec.ingress[0].ports[0].endPort'],
    ['a lowercase policyType', { policyTypes: ['ingress'] }, 'spec.policyTypes[0]'],
    ['three policyTypes', { policyTypes: ['Ingress', 'Egress', 'Ingress'] }, 'spec.policyTypes'],
  ])('rejects a policy with %s', (_, spec, path) => {
    const { policy, findings } = read(spec)
    expect(policy).toBeUndefined()
    expect(findings).toContainEqual(
      expect.objectContaining({
        code: 'policy.refused',
        severity: 'error',
        path,
        object: { kind: 'NetworkPolicy', namespace: 'shop', name: 'p' },
        message: expect.stringMatching(/^the API server would reject this object: .*; it is skipped$/),
        hint: expect.any(String),
      }),
    )
  })

  test('rejects a value of the wrong type', () => {
    const { policy, findings } = read({ podSelector: [], ingress: 'all' })
    expect(policy).toBeUndefined()
    expect(findings.map(({ code }) => code)).toEqual(['manifest.wrong-type', 'manifest.wrong-type', 'policy.refused'])
  })

  test('reports every error, not only the first', () => {
    expect(read(ingress({ from: [{}], ports: [{ protocol: 'tcp' }] })).findings).toHaveLength(2)
  })

  test('rejects an API version that does not exist', () => {
    const { policy, findings } = read({ podSelector: {} }, 'networking.k8s.io/v2')
    expect(policy).toBeUndefined()
    expect(findings[0]).toMatchObject({
      code: 'policy.refused',
      path: 'apiVersion',
      hint: 'write apiVersion: networking.k8s.io/v1',
    })
    expect(read({ podSelector: {} }, 'extensions/v1beta1').policy).toBeUndefined()
  })
})

describe('policies that are accepted with a warning', () => {
  test.each([
    ['10.1.2.3/8', '10.0.0.0/8'],
    ['010.0.0.0/8', '10.0.0.0/8'],
    ['fd00::1/64', 'fd00::/64'],
    ['::ffff:10.0.0.0/104', '10.0.0.0/8'],
  ])('the CIDR %s is read as %s', (cidr, range) => {
    const { policy, findings } = read(ingress({ from: [{ ipBlock: { cidr } }] }))
    expect(policy).toBeDefined()
    expect(findings[0]).toMatchObject({ code: 'policy.sloppy-range', severity: 'warning', hint: `write ${range}` })
  })

  test('an unknown field is ignored, and the policy is kept', () => {
    const { policy, findings } = read({
      podSelector: {},
      Ingress: [],
      ingress: [{ from: [{ podSelector: {}, foo: 1 }] }],
    })
    expect(policy?.ingress).toHaveLength(1)
    expect(findings.map(({ code, path }) => `${code} ${path}`)).toEqual([
      'policy.unknown-field spec.Ingress',
      'policy.unknown-field spec.ingress[0].from[0].foo',
    ])
    expect(findings[0]?.hint).toBe('write ingress')
  })
})

describe('a namespace that is missing from the input', () => {
  const policy = (namespaceSelector: unknown): Raw => ({
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: { name: 'p', namespace: 'shop' },
    spec: ingress({ from: [{ namespaceSelector }] }),
  })

  test('a missing namespace is reported with a fix if a policy selects namespaces by label', () => {
    const { findings, cluster } = buildFrom([policy({ matchLabels: { team: 'a' } })])
    expect(findings).toContainEqual(
      expect.objectContaining({
        code: 'policy.namespace-missing',
        path: 'spec.ingress[0].from[0]',
        hint: 'add the output of kubectl get namespaces -o yaml',
      }),
    )
    expect(cluster.namespaces.get('shop')?.meta.labels).toEqual({ 'kubernetes.io/metadata.name': 'shop' })
  })

  test('a missing namespace is not reported if policies select namespaces by name or select all', () => {
    const codes = (objects: readonly Raw[]) => buildFrom(objects).findings.map(({ code }) => code)
    expect(codes([policy({ matchLabels: { 'kubernetes.io/metadata.name': 'x' } })])).toEqual([])
    expect(codes([policy({})])).toEqual([])
    const namespace = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'shop' } }
    expect(codes([policy({ matchLabels: { team: 'a' } }), namespace])).toEqual([])
  })
})

test.each([
  ['an unknown field', { podSelector: {}, ingres: [] }, 'policy.unknown-field'],
  ['an invalid port', ingress({ ports: [{ port: 70_000 }] }), 'policy.refused'],
])('a spec with %s is reported each time that it is read', (_, spec, code) => {
  const policy = { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata: { name: 'p' }, spec }
  const objects = parseManifestText(JSON.stringify(policy), 'f.json').value
  const first = buildCluster(objects)
  expect(first.findings.map(({ code }) => code)).toContain(code)
  expect(buildCluster(objects)).toEqual(first)
})
