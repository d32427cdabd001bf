/** `policy import` turns handwritten policies into lines, and each end admits exactly what it did. */

import { describe, expect, test } from 'vitest'
import {
  accessAtEachEnd,
  app,
  clusterDns,
  defaultDeny,
  deployment,
  egressOf,
  ingressOf,
  millApps,
  millPolicies,
  policy,
  repositoryWith,
} from '../support/handwritten-mill'
import { statedCluster } from '../support/stated-cluster'

/** Imports the files, and compares the access. */
async function imported(files: Readonly<Record<string, string>>, code = 0) {
  const repository = repositoryWith({ ...millApps, ...files })
  const before = repository.tree()
  const result = await repository.run('policy', 'import', '.')
  expect(result).toMatchObject({ code, err: '' })
  expect(accessAtEachEnd(repository.tree())).toEqual(accessAtEachEnd(before))
  return { ...repository, out: result.out.replaceAll(/\s+/g, ' ') }
}

const withDefaultDeny = (...policies: string[]) => ({ 'policies/all.yaml': [defaultDeny, ...policies].join('---\n') })

const cilium = (id: string, spec: string): string => policy(id, spec, 'CiliumNetworkPolicy')
const ciliumDeny = cilium('mill/default-deny', '{endpointSelector: {}, ingress: [{}], egress: [{}]}')
const toPort = (port: number, more = ''): string => `toPorts: [{ports: [{port: '${port}', protocol: TCP}]${more}}]`

describe('the lines', () => {
  test('have a plain line for two halves, and only= for one', async () => {
    const mill = await imported(millPolicies)
    expect(mill.lines(undefined, 'namespace')).toEqual(['namespace mill'])
    expect(mill.lines()).toEqual([
      'allow mill/* -> mill/silo:5432 | by=adopted only=ingress',
      'allow mill/grinder -> mill/silo:5432 | by=adopted',
      'allow mill/hopper -> mill/grinder:8080 | by=adopted',
      'allow mill/sifter -> mill/grinder:8080 | by=adopted only=egress',
    ])
    expect(mill.out).toContain('mill/sifter → mill/grinder:8080 allows nothing')
    expect(Object.keys(mill.tree()).filter((path) => path in millPolicies)).toEqual([])
    expect(mill.tree()).toHaveProperty(['policies/zz-mill.default-deny-egress.networkpolicy.yaml'])
  })

  test('stay the same in a second import', async () => {
    const mill = await imported(millPolicies)
    const tree = mill.tree()
    expect(await mill.run('policy', 'import', '.')).toMatchObject({ code: 1, out: expect.stringMatching(/^UNCHANGED/) })
    expect(mill.tree()).toEqual(tree)
  })

  test('grow when a later policy is imported', async () => {
    const mill = await imported(millPolicies)
    mill.write(
      'policies/late.yaml',
      policy('mill/late', egressOf('hopper', `{to: [${app('silo')}], ports: [{port: 5432}]}`)),
    )
    const before = accessAtEachEnd(mill.tree())
    expect((await mill.run('policy', 'import', '.')).code).toBe(0)
    expect(mill.lines()).toContain('allow mill/hopper -> mill/silo:5432 | by=adopted')
    expect(accessAtEachEnd(mill.tree())).toEqual(before)
  })

  test('have a plain line for narrow ingress beside egress to everyone', async () => {
    const mill = await imported(
      withDefaultDeny(
        policy('mill/hopper', egressOf('hopper', '{}')),
        policy('mill/grinder', ingressOf('grinder', `{from: [${app('hopper')}], ports: [{port: 8080}]}`)),
      ),
    )
    expect(mill.lines()).toEqual([
      'allow mill/hopper -> everyone:* | by=adopted',
      'allow mill/hopper -> mill/grinder:8080 | by=adopted',
    ])
  })

  test('keep a selector that is wider than its workload, has several, or has none', async () => {
    const from = (labels: string): string =>
      `{from: [{podSelector: {matchLabels: {${labels}}}}], ports: [{port: 5432}]}`
    const mill = await imported({
      'apps/grinder.yaml': deployment('mill/grinder', { labels: 'app: grinder, tier: back' }),
      'apps/hopper.yaml': deployment('mill/hopper', { labels: 'app: hopper, tier: back' }),
      ...withDefaultDeny(
        policy('mill/silo', ingressOf('silo', ...['app: grinder', 'tier: back', 'app: stranger'].map(from))),
      ),
    })
    expect(mill.lines()).toEqual([
      'allow mill/app=stranger or mill/grinder or mill/tier=back -> mill/silo:5432 | by=adopted only=ingress',
    ])
    expect(mill.lines(undefined, 'workload')).toContain('workload mill/grinder Deployment app=grinder')
    expect(mill.out).toContain('No workload has the labels mill/app=stranger.')
  })

  test('keep expressions, labels of namespaces, exceptions and named ports', async () => {
    const peers = [
      '{podSelector: {matchExpressions: [{key: app, operator: NotIn, values: [sifter, hopper]}]}}',
      '{namespaceSelector: {matchLabels: {team: store}}}',
      '{namespaceSelector: {matchLabels: {team: mill, kubernetes.io/metadata.name: mill}}}',
      '{namespaceSelector: {}, podSelector: {matchExpressions: [{key: tier, operator: Exists}]}}',
      '{ipBlock: {cidr: 10.0.0.0/8, except: [10.1.0.0/16]}}',
    ]
    const mill = await imported(
      withDefaultDeny(
        policy('mill/grinder', ingressOf('grinder', `{from: [${peers}], ports: [{port: main}, {port: 443}]}`)),
        policy('mill/hopper', egressOf('hopper', `{to: [${peers}], ports: [{port: 8080, endPort: 8089}]}`)),
      ),
    )
    expect(mill.out).toMatch(/^IMPORTED 3 policies/)
    expect((await mill.run('policy', 'compile', '.', '--check')).code).toBe(0)
  })

  test('add no DNS, and leave open egress open', async () => {
    const withoutTcp = await imported({ 'policies/deny.yaml': defaultDeny.replace(', {port: 53, protocol: TCP}', '') })
    expect(withoutTcp.lines(undefined, 'namespace')).toEqual(['namespace mill | dns=none'])
    const open = await imported({
      'policies/deny.yaml': policy('mill/deny', '{podSelector: {}, policyTypes: [Ingress]}'),
    })
    expect(open.lines(undefined, 'namespace')).toEqual(['namespace mill | egress=pending'])
  })

  test('compile a list of ports without endPort', async () => {
    const ports = [8080, 8081, 8082, 8083, 8084, 8085].map((port) => `{port: ${port}}`)
    const mill = await imported(withDefaultDeny(policy('mill/grinder', ingressOf('grinder', `{ports: [${ports}]}`))))
    expect(mill.lines()).toEqual(['allow everyone -> mill/grinder:8080,8081,8082,8083,8084,8085 | by=adopted'])
    expect(Object.values(mill.tree()).join()).not.toContain('endPort')
  })

  test('keep the comments of a policy and of its rules', async () => {
    const spec = `
  podSelector: {matchLabels: {app: silo}}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 443}]
    # The nightly backup
    - from: [{ipBlock: {cidr: 10.9.0.0/16}}]
      ports: [{port: 5432}] # ticket 12`
    const mill = await imported(withDefaultDeny(`# Ask the storage team first.\n${policy('mill/silo', spec)}`))
    expect(mill.read('portolan-access.txt')).toContain('# Ask the storage team first.\nallow everyone -> mill/silo:443')
    expect(mill.read('portolan-access.txt')).toContain('# The nightly backup\n# ticket 12\nallow 10.9.0.0/16 ->')
  })

  test('of two namespaces are in one file', async () => {
    const peer = (namespace: string, name: string): string =>
      app(name).replace('{', `{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: ${namespace}}}, `)
    const mill = await imported(
      withDefaultDeny(
        defaultDeny.replace('mill', 'store'),
        policy('mill/grinder', egressOf('grinder', `{to: [${peer('store', 'silo')}], ports: [{port: 5432}]}`)),
        policy('store/silo', ingressOf('silo', `{from: [${peer('mill', 'grinder')}], ports: [{port: 5432}]}`)),
      ),
    )
    expect(mill.lines()).toEqual(['allow mill/grinder -> store/app=silo:5432 | by=adopted'])
    expect(mill.tree()).not.toHaveProperty(['policies/all.yaml'])
  })

  test('keep the names that the DNS proxy of Cilium passes', async () => {
    const dns = `{toEndpoints: [{matchLabels: {io.kubernetes.pod.namespace: kube-system, k8s-app: kube-dns}}], toPorts: [{ports: [{port: '53', protocol: UDP}], rules: {dns: [{matchPattern: '*.example.org'}]}}]}`
    const egress = `[${dns}, {toFQDNs: [{matchName: pay.example.org}], ${toPort(443)}}]`
    const mill = await imported({
      'policies/deny.yaml': ciliumDeny,
      'policies/hopper.yaml': cilium(
        'mill/hopper',
        `{endpointSelector: {matchLabels: {app: hopper}}, egress: ${egress}}`,
      ),
    })
    expect(mill.lines()).toEqual([
      'allow mill/hopper -> kube-system/k8s-app=kube-dns:53/UDP | by=adopted only=egress lookups=*.example.org',
      'allow mill/hopper -> pay.example.org:443 | by=adopted lookups=none',
    ])
    expect(mill.read('policies/mill.hopper-deployment.ciliumnetworkpolicy.yaml').match(/matchPattern.*/g)).toHaveLength(
      1,
    )
  })
})

describe('a policy stays byte for byte', () => {
  test('if its namespace has no default deny in its direction', async () => {
    const files = { 'policies/silo.yaml': millPolicies['policies/silo.yaml'] }
    const mill = await imported(files, 1)
    expect(mill.tree()).toEqual({ ...millApps, ...files })
    expect(mill.out).toContain('mill has no default deny for ingress')
  })

  test('if it has an HTTP rule, and no new rule bypasses that', async () => {
    const rule = `{fromEndpoints: [{matchLabels: {app: hopper}}], ${toPort(8080, ', rules: {http: [{method: GET}]}')}}`
    const guarded = cilium('mill/grinder', `{endpointSelector: {matchLabels: {app: grinder}}, ingress: [${rule}]}`)
    const egress = `[{toEndpoints: [{matchLabels: {app: grinder}}], ${toPort(8080)}}]`
    const mill = await imported({
      'policies/deny.yaml': ciliumDeny,
      'policies/grinder.yaml': guarded,
      'policies/hopper.yaml': cilium(
        'mill/hopper',
        `{endpointSelector: {matchLabels: {app: hopper}}, egress: ${egress}}`,
      ),
    })
    expect(mill.read('policies/grinder.yaml')).toBe(guarded)
    expect(mill.lines()).toEqual(['allow mill/hopper -> mill/grinder:8080 | by=adopted only=egress'])
    expect(Object.values(mill.tree()).filter((text) => text.includes('fromEndpoints'))).toEqual([guarded])
    expect(mill.out).toContain('no line can express spec.ingress[0].toPorts[0].rules')
  })

  test('if Cilium gives its empty list of peers another meaning', async () => {
    const closed = cilium(
      'mill/silo',
      `{endpointSelector: {matchLabels: {app: silo}}, ingress: [{fromEndpoints: [], ${toPort(80)}}]}`,
    )
    const mill = await imported({ 'policies/deny.yaml': ciliumDeny, 'policies/silo.yaml': closed })
    expect(mill.read('policies/silo.yaml')).toBe(closed)
  })

  test('if only its neighbors suggest its namespace', async () => {
    const text = millPolicies['policies/silo.yaml'].replace(', namespace: mill', '')
    const mill = repositoryWith({ 'policies/deny.yaml': defaultDeny, 'policies/silo.yaml': text })
    expect((await mill.run('policy', 'import', '.')).out).toMatch(/no\s+file\s+names\s+its\s+namespace/)
    expect(mill.read('policies/silo.yaml')).toBe(text)
  })

  test('if it admits a connection that a line denies', async () => {
    const mill = await imported(withDefaultDeny())
    await mill.run('policy', 'block', 'mill/sifter', 'mill/grinder', '.')
    mill.write('policies/sifter.yaml', millPolicies['policies/sifter.yaml'])
    expect((await mill.run('policy', 'import', '.')).out).toMatch(/a\s+deny\s+line/)
    expect(mill.read('policies/sifter.yaml')).toBe(millPolicies['policies/sifter.yaml'])
  })
})

describe('the files', () => {
  test('keep a Deployment that shares its file with a policy', async () => {
    const mill = await imported({
      ...withDefaultDeny(),
      'apps/silo.yaml': `${millApps['apps/silo.yaml']}---\n# The policy\n${millPolicies['policies/silo.yaml']}`,
    })
    expect(mill.read('apps/silo.yaml')).toBe(millApps['apps/silo.yaml'])
  })

  test('lose only the imported items of a List', async () => {
    const item = (text: string): string => `  - ${text.trimEnd().replaceAll('\n', '\n    ')}\n`
    const open = policy('store/silo', ingressOf('silo', '{}'))
    const head = 'apiVersion: v1\nkind: List\nitems:\n'
    const items = [defaultDeny, open, millPolicies['policies/silo.yaml']].map(item)
    const mill = await imported({ 'policies/list.yaml': head + items.join('') })
    expect(mill.read('policies/list.yaml')).toBe(head + item(open))
  })

  test('that no kustomization lists are replaced where they are, for policy apply', async () => {
    const mill = await imported({ ...millPolicies, 'kustomization.yaml': 'resources: [apps/silo.yaml]\n' })
    expect(mill.read('kustomization.yaml')).toBe('resources: [apps/silo.yaml]\n')
    const { out } = await mill.run('policy', 'print', './policies')
    expect(accessAtEachEnd({ 'printed.yaml': out })).toEqual(accessAtEachEnd(millPolicies))
  })
})

test('a directory without policies gets those of the cluster that no deployer owns', async () => {
  const ofChart = policy('mill/chart', ingressOf('sifter', '{}')).replace(
    'metadata: {',
    'metadata: {annotations: {meta.helm.sh/release-name: sieve}, ',
  )
  const objects = [...Object.values({ ...millApps, ...millPolicies }), ofChart].join('---\n')
  const mill = repositoryWith({ 'cluster.txt': objects })
  const { code, out } = await mill.run('policy', 'import', './policies', '--from', './cluster.txt')
  expect({ code, out }).toEqual({ code: 0, out: expect.stringContaining('Release sieve manages it') })
  expect(accessAtEachEnd(mill.tree())).toEqual(accessAtEachEnd(millPolicies))
  expect(mill.lines('policies/portolan-access.txt')).toContain('allow mill/hopper -> mill/grinder:8080 | by=adopted')
})

test('afterwards, the policies follow the lines, and the pull request changes no access', async () => {
  const byLabel = app('hopper').replace('{', '{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: mill}}, ')
  const mill = await imported({
    ...millPolicies,
    'policies/more.yaml': policy(
      'mill/more',
      ingressOf('sifter', `{from: [${byLabel}], ports: [{port: 8080}, {port: 8081}]}`),
    ),
    'policies/dns.yaml': policy('mill/dns', egressOf('silo', clusterDns)),
  })
  expect((await mill.run('policy', 'compile', '.', '--check')).code).toBe(0)
  const { code, out } = await mill.run('policy', 'review', '.', '-A', '--base', '../base')
  expect(out).not.toMatch(/^(?:Opens|Closes|Fails)/m)
  expect(code).toBe(0)
})

describe('the review after an import', () => {
  const workloads = ['hopper', 'grinder', 'silo', 'sifter']

  async function reviewed(files: Readonly<Record<string, string>>) {
    const mill = statedCluster({
      workloads: workloads.map((name) => `mill/${name}`),
      calls: [
        ['mill/hopper', 'mill/grinder', 8080],
        ['mill/grinder', 'mill/silo', 5432],
      ],
    })
    for (const [path, text] of Object.entries(files)) mill.write(path, text)
    const itemsOf = async () => (await mill.review()).items
    const before = await itemsOf()
    expect(await mill.run('policy', 'import', './policies', '--from', './cluster.yaml')).toMatchObject({
      code: 0,
      err: '',
    })
    return { ...mill, before, after: await itemsOf() }
  }

  const codesOf = (items: readonly { code: string }[]): string[] => items.map(({ code }) => code).sort()

  test('has one item for equal open rules, as it had before', async () => {
    const open = workloads.map((name) => policy(`mill/${name}-https`, egressOf(name, '{ports: [{port: 443}]}')))
    const { before, after } = await reviewed({ ...millPolicies, 'policies/open.yaml': open.join('---\n') })
    expect(codesOf(after)).toEqual(codesOf(before))
    expect(codesOf(after).filter((code) => code === 'rule-open')).toHaveLength(1)
  })

  test('can remove an unused line', async () => {
    const stale = policy('mill/stale', ingressOf('grinder', `{from: [${app('stranger')}], ports: [{port: 9000}]}`))
    const mill = await reviewed({ ...millPolicies, 'policies/stale.yaml': stale })
    const applied = (await mill.run('policy', 'print', './policies')).out
    mill.write('cluster.yaml', `${mill.read('cluster.yaml')}\n---\n${applied}`)
    const unused = (await mill.review()).items.find(
      ({ code, title }) => code === 'rule-unused' && title.includes('stranger'),
    )
    await mill.review('--remove', unused.id)
    expect(mill.read('policies/portolan-access.txt')).not.toContain('stranger')
    expect(mill.read('policies/portolan-access.txt')).toContain('allow mill/hopper -> mill/grinder:8080')
  })
})
