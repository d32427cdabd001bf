import fc from 'fast-check'
import { expect, test, vi } from 'vitest'
import { QueryError } from '#diagnosis/context/query-error'
import {
  analyzeDocuments,
  app,
  base,
  ciliumConfig,
  flowsFrom,
  misindented,
  networkPolicy,
  object,
  pod,
  podIps,
  proxyConfig,
  withBase,
  yamlOf,
} from '../../test/support/query-objects'
import { type Analysis, analyze } from './analyze'

const selector = fc.constantFrom({}, app('web'), app('api'), app('probe'))
const namespaces = fc.constantFrom({}, { matchLabels: { team: 'shop' } }, { matchLabels: { team: 'ops' } })
const namespace = fc.constantFrom('shop', 'shop', 'ops')
const direction = fc.constantFrom('ingress', 'egress')
const side = (one: string) => (one === 'ingress' ? 'from' : 'to')
const peer = fc.oneof(
  selector.map((podSelector) => ({ podSelector })),
  namespaces.map((namespaceSelector) => ({ namespaceSelector })),
  fc.constantFrom('10.244.1.0/24', '0.0.0.0/0').map((cidr) => ({ ipBlock: { cidr } })),
)
const rules = fc.array(
  fc.tuple(fc.array(peer, { maxLength: 2 }), fc.constantFrom([], [{ port: 8080 }], [{ port: 80 }], [{ port: 'http' }])),
  { maxLength: 2 },
)
const kubernetes = fc.tuple(namespace, selector, direction, rules).map(([ns, podSelector, way, list]) =>
  networkPolicy(`${ns}/p`, {
    podSelector,
    policyTypes: [way === 'ingress' ? 'Ingress' : 'Egress'],
    [way]: list.map(([peers, ports]) => ({ [side(way)]: peers, ports })),
  }),
)
const cilium = fc
  .tuple(namespace, selector, direction, fc.constantFrom('', 'Deny'), selector)
  .map(([ns, endpointSelector, way, deny, other]) =>
    object('cilium.io/v2', 'CiliumNetworkPolicy', `${ns}/p`, {
      spec: { endpointSelector, [way + deny]: [{ [`${side(way)}Endpoints`]: [other] }] },
    }),
  )
const admin = fc
  .tuple(namespaces, direction, fc.constantFrom('Allow', 'Deny', 'Pass'), namespaces, fc.nat(999))
  .map(([subject, way, action, other, priority]) =>
    object('policy.networking.k8s.io/v1alpha1', 'AdminNetworkPolicy', 'p', {
      spec: { priority, subject: { namespaces: subject }, [way]: [{ action, [side(way)]: [{ namespaces: other }] }] },
    }),
  )
const calicoSelector = fc.constantFrom(
  'all()',
  "app == 'web'",
  "app == 'api' || has(edge)",
  "app starts with 'pr'",
  '!has(app)',
)
const calicoEntity = fc.record(
  {
    selector: calicoSelector,
    notSelector: calicoSelector,
    namespaceSelector: fc.constantFrom('all()', 'global()', "team == 'ops'"),
    nets: fc.constantFrom(['10.244.1.0/24'], ['10.244.0.0/16']),
    serviceAccounts: fc.constant({ names: ['default'] }),
  },
  { requiredKeys: [] },
)
const sparseEntity = calicoEntity.chain((all) => fc.subarray(Object.entries(all)).map(Object.fromEntries))
const calicoPorts = fc.constantFrom(
  {},
  { ports: [8080] },
  { ports: ['http'] },
  { notPorts: ['8000:9000'] },
  { notPorts: ['http'] },
)
const calicoRule = fc
  .tuple(fc.constantFrom('Allow', 'Allow', 'Deny', 'Pass', 'Log'), sparseEntity, sparseEntity, calicoPorts, fc.nat(9))
  .map(([action, source, destination, ports, pick]) => ({
    action,
    protocol: 'TCP',
    source: pick === 0 ? { ...source, ports: [1024] } : source,
    destination: pick === 1 ? { services: { name: 'backend', namespace: 'shop' } } : { ...destination, ...ports },
  }))
const calico = fc
  .tuple(
    fc.constantFrom('shop/p', 'ops/p', 'p'),
    direction,
    fc.array(calicoRule, { maxLength: 3 }),
    fc.record(
      { selector: calicoSelector, order: fc.nat(2000), tier: fc.constantFrom('early', 'late', 'absent') },
      { requiredKeys: [] },
    ),
  )
  .map(([key, way, list, spec]) =>
    object('projectcalico.org/v3', key === 'p' ? 'GlobalNetworkPolicy' : 'NetworkPolicy', key, {
      spec: { ...spec, [way]: list },
    }),
  )
const calicoObjects = [
  object('projectcalico.org/v3', 'Tier', 'early', { spec: { order: 10, defaultAction: 'Pass' } }),
  object('projectcalico.org/v3', 'Tier', 'late', { spec: { order: 2_000_000 } }),
  object('projectcalico.org/v3', 'GlobalNetworkSet', 'node-a', { spec: { nets: ['10.244.1.0/24'] } }, { edge: 'yes' }),
]
const named = (policies: readonly ReturnType<typeof object>[]) =>
  policies.map((policy, at) => ({ ...policy, metadata: { ...policy.metadata, name: `p${at}` } }))
const calicoCluster = fc
  .array(fc.oneof(calico, calico, calico, kubernetes, admin), { minLength: 1, maxLength: 5 })
  .map((policies) => [...named(policies), ...calicoObjects, ...base])

const config = fc.constantFrom(proxyConfig('iptables'), proxyConfig('nftables'), ciliumConfig)
const cluster = config.chain((one) =>
  fc
    .array(one === ciliumConfig ? fc.oneof(kubernetes, cilium) : fc.oneof(kubernetes, kubernetes, admin, calico), {
      minLength: 1,
      maxLength: 4,
    })
    .map((policies) => [...named(policies), one, ...base]),
)
const client = fc.constantFrom('shop/web', 'ops/probe')
const numRuns = Number(process.env.PORTOLAN_PROPERTY_RUNS ?? 80)
// Set PORTOLAN_PROPERTY_RUNS to search with random seeds. A failure prints its seed.
const seed = process.env.PORTOLAN_PROPERTY_RUNS === undefined ? 1 : Date.now()
if (process.env.PORTOLAN_PROPERTY_RUNS !== undefined) vi.setConfig({ testTimeout: 0 })

const ofKind = (kind: string) => (kind === 'unknown' ? null : kind === 'allowed')

function ofMatrix(analysis: Analysis, source: string) {
  const parts =
    analysis
      .matrix()
      .find(({ src, dst }) => src === `${source}[Pod]` && dst === 'shop/api[Pod]')
      ?.conn.split('; ') ?? []
  const part = parts.find(
    (one) =>
      one.endsWith('All Connections') ||
      (one.includes('TCP') &&
        [...one.matchAll(/(\d+)(?:-(\d+))?/g)].some(
          ([, from, to = from]) => Number(from) <= 8080 && Number(to) >= 8080,
        )),
  )
  return part === undefined ? false : part.startsWith('unknown') ? null : true
}

function verdicts(analysis: Analysis, source: string) {
  const audit = analysis.audit({ flows: flowsFrom(source) })
  const layer = analysis.explain({ service: 'shop/backend' }).layers.find((one) => one.layer === 'policy')
  const may = layer?.table?.rows.find(([clients]) => clients?.includes(source))?.[2]
  const { allowed, egress, coverage } = analysis.evaluate({ source, to: 'shop/svc/backend' })
  // A path ends at an unknown egress decision, so it does not reach a denial at ingress.
  const endsEarly = allowed === false && egress.decision === 'unknown' && coverage.complete
  const pathTo = (to: string) =>
    ofKind(analysis.path({ source, to }).request.verdict.kind) ?? (endsEarly ? false : null)
  return {
    evaluate: allowed,
    path: pathTo('shop/svc/backend'),
    directPath: pathTo('shop/api:8080'),
    matrix: ofMatrix(analysis, source),
    explain: { yes: true, no: false, unknown: null }[String(may)],
    audit: audit.unknown.flows === 1 ? null : audit.allowed.flows === 1,
  }
}

test.each([
  ['any engine', cluster],
  ['Calico', calicoCluster],
])('evaluate, path, matrix, explain and audit give the same policy verdict under %s', (_, clusters) => {
  const seen = new Set()
  fc.assert(
    fc.property(clusters, client, fc.boolean(), (objects, source, isBroken) => {
      const all = verdicts(
        analyzeDocuments(objects.map((one, at) => (isBroken && at === 0 ? misindented(one) : one))),
        source,
      )
      seen.add(all.evaluate)
      expect(all).toEqual(Object.fromEntries(Object.keys(all).map((query) => [query, all.evaluate])))
    }),
    { seed, numRuns },
  )
  expect(seen.size).toBe(3)
})

test('the verification counts of a generated policy agree with evaluate', () => {
  const source = fc.constantFrom('shop/web', 'ops/probe', '192.168.7.11', '203.0.113.9')
  const hostPods = fc.subarray(['ops/cni', 'ops/logs'].map((key) => pod(key, '192.168.7.11', { hostNetwork: true })))
  const kind = fc.constantFrom('networkpolicy', 'ciliumnetworkpolicy')
  fc.assert(
    fc.property(config, source, hostPods, kind, (environment, from, pods, policyKind) => {
      const { policies, proof } = withBase([environment, ...pods]).generate({
        kind: policyKind,
        workload: 'shop/api',
        flows: flowsFrom(from),
      })
      const { allowed } = withBase([environment, ...pods, ...policies.map(({ text }) => text)]).evaluate({
        source: from,
        to: 'shop/api:8080',
      })
      expect(proof).toMatchObject({ allowed: Number(allowed === true), denied: Number(allowed === false), unknown: 0 })
      if (policyKind === 'ciliumnetworkpolicy') expect(allowed).toBe(true)
    }),
    { seed, numRuns },
  )
})

const corruptions = {
  syntax: misindented,
  garbage: () => '{{ [ :\n',
  'no kind': (one: object) => ({ ...one, kind: null }),
  'no metadata': (one: object) => ({ ...one, metadata: 7 }),
  'bad spec': (one: object) => ({ ...one, spec: 'x', data: 'x' }),
  'bad status': (one: object) => ({ ...one, status: 'x' }),
  'bad labels': (one: { metadata: object }) => ({ ...one, metadata: { ...one.metadata, labels: ['x'] } }),
  'bad rule': (one: object) => yamlOf([one]).replace(/^( +)- /m, '$1- 7\n$1- '),
  'duplicate key': (one: object) => `${yamlOf([one])}apiVersion: v1\n`,
  'spec fields at the top level': ({ spec, ...rest }: { kind: string; spec?: object }) => ({ ...rest, ...spec }),
}

test('making one object unparsable gives the same verdict or unknown', () => {
  const target = fc.constantFrom('shop/svc/backend', '10.96.5.5:80', 'shop/api:8080', '10.244.2.8:8080', 'internet:80')
  const corruption = fc.constantFrom(...(Object.keys(corruptions) as (keyof typeof corruptions)[]))
  fc.assert(
    fc.property(
      fc.oneof(cluster, cluster, calicoCluster),
      fc.nat(),
      corruption,
      fc.oneof(client, fc.constant(podIps['shop/web'])),
      target,
      (objects, pick, how, source, to) => {
        const whole = analyzeDocuments(objects)
        const broken = analyzeDocuments(
          objects.map((one, at) => (at === pick % objects.length ? corruptions[how](one) : one)),
        )
        const queries = {
          evaluate: (one: Analysis) => one.evaluate({ source, to }).allowed,
          path: (one: Analysis) => ofKind(one.path({ source, to }).request.verdict.kind),
          trace: (one: Analysis) => ofKind(one.trace({ source, to }).verdict.kind),
        }
        for (const [name, query] of Object.entries(queries)) {
          expect([query(whole), null], `${name} with ${broken.gaps.map(({ message }) => message)}`).toContain(
            orUnknown(() => query(broken)),
          )
        }
      },
    ),
    { seed, numRuns: 2 * numRuns },
  )
})

/** A target that cannot be resolved has no verdict. */
function orUnknown(query: () => boolean | null) {
  try {
    return query()
  } catch (error) {
    if (error instanceof QueryError) return null
    throw error
  }
}

test('making one line of a ruleset unparsable gives the same verdict or unknown', () => {
  const verdict = fc.constantFrom('accept', 'drop')
  const rulesets = fc
    .tuple(fc.array(fc.tuple(fc.constantFrom(22, 80), verdict), { minLength: 1, maxLength: 3 }), verdict)
    .chain(([list, policy]) =>
      fc.constantFrom(
        [
          '*filter',
          `:FORWARD ${policy.toUpperCase()} [0:0]`,
          ...list.map(([port, action]) => `-A FORWARD -p tcp -m tcp --dport ${port} -j ${action.toUpperCase()}`),
          'COMMIT',
        ],
        [
          'table ip fw {',
          '\tchain forward {',
          `\t\ttype filter hook forward priority 0; policy ${policy};`,
          ...list.map(([port, action]) => `\t\ttcp dport { ${port}, 9 } ${action}`),
          '\t}',
          '}',
        ],
      ),
    )
  const trace = (lines: readonly string[]) =>
    ofKind(
      analyze({ rulesets: [{ name: 'rules', text: `${lines.join('\n')}\n` }] }).trace({ to: '198.51.100.1:22' }).verdict
        .kind,
    )
  fc.assert(
    fc.property(rulesets, fc.nat(), fc.nat(), fc.constantFrom(' "', ' ?! ', '\n'), (lines, pick, position, junk) => {
      const broken = lines.map((line, at) =>
        at === pick % lines.length
          ? line.slice(0, position % line.length) + junk + line.slice(position % line.length).trimStart()
          : line,
      )
      expect([trace(lines), null], JSON.stringify(broken)).toContain(orUnknown(() => trace(broken)))
    }),
    { seed, numRuns: 5 * numRuns },
  )
})
