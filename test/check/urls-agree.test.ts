/** `explain`, `check` and `path` agree on a visitor's way to an ingress controller, on each platform. */
import { describe, expect, test } from 'vitest'
import { runWithProgress } from '#base/progress-generator'
import { checkCluster } from '#diagnosis/checks/check-cluster'
import { queryPath } from '#diagnosis/path/path'
import { parseInputs } from '#query/analyze'
import { answerQuestion } from '#query/dependency/answer-question'
import { parseQuestion } from '#query/dependency/parse-question'
import { type App, coreDns, deployment, node, object, till } from '../support/cilium-shop'
import { networkPolicy, outsideClient, platforms } from '../support/entrance-cluster'
import { combinations } from '../support/variants'

const proxy: App = { namespace: 'edge', name: 'proxy', ip: '10.42.2.8', port: 8080, labels: { app: 'proxy' } }
const url = 'http://till.example.com/'
const balancer = { ip: '203.0.113.200' }

type Entrance = {
  readonly spec?: object
  readonly ingress?: object
  readonly hostPort?: number
  /** Where a visitor's packet can go. */
  readonly addresses: readonly string[]
}

const local = { externalTrafficPolicy: 'Local' }
const entrances: Readonly<Record<string, Entrance>> = {
  'a load balancer': { spec: { type: 'LoadBalancer' }, ingress: balancer, addresses: ['203.0.113.200:80'] },
  'a local load balancer': {
    spec: { type: 'LoadBalancer', ...local },
    ingress: balancer,
    addresses: ['203.0.113.200:80'],
  },
  'an external IP': { spec: { type: 'NodePort', externalIPs: ['192.0.2.37'] }, addresses: ['192.0.2.37:80'] },
  'a node port': { spec: { type: 'NodePort' }, addresses: ['172.20.0.1:31080', '172.20.0.2:31080'] },
  'a host port': { hostPort: 80, addresses: ['172.20.0.2:80'] },
}

const from = (peer: object): readonly object[] => [
  networkPolicy(proxy, { policyTypes: ['Ingress'], ingress: [{ from: [peer] }] }),
]
const rules = {
  'no policy': [],
  'every address': from({ ipBlock: { cidr: '0.0.0.0/0' } }),
  'every namespace': from({ namespaceSelector: {} }),
  'the nodes': from({ ipBlock: { cidr: '172.20.0.0/24' } }),
  'an office': from({ ipBlock: { cidr: '81.2.69.0/24' } }),
  nobody: [networkPolicy(proxy, { policyTypes: ['Ingress'] })],
} as const

type Platform = keyof typeof platforms

function contextOf(platform: Platform | undefined, { spec, ingress, hostPort }: Entrance, policies: readonly object[]) {
  const args = ['/nginx-ingress-controller', '--controller-class=k8s.io/ingress-nginx']
  const container = { name: 'main', image: 'controller:1', args, ports: [{ containerPort: 8080, hostPort }] }
  const ports = [{ name: 'http', port: 80, targetPort: 8080, nodePort: 31080 }]
  const status = { loadBalancer: { ingress: [ingress ?? []].flat() } }
  const service = { spec: { clusterIP: '10.43.2.8', selector: proxy.labels, ports, ...spec }, status }
  const backend = { service: { name: 'till', port: { number: till.port } } }
  const rule = { host: 'till.example.com', http: { paths: [{ path: '/', pathType: 'Prefix', backend }] } }
  const items = [
    ...[1, 2, 3].map((index) => node(`n${index}`, index)),
    ...['kube-system', 'store', 'edge'].map((name) => object('v1', 'Namespace', name, {})),
    ...(platform ? platforms[platform] : []),
    ...deployment(coreDns),
    ...deployment(till),
    ...deployment(proxy, { spec: { containers: [container] } }).slice(0, 2),
    ...(spec === undefined ? [] : [object('v1', 'Service', 'edge/proxy', service)]),
    object('networking.k8s.io/v1', 'IngressClass', 'nginx', { spec: { controller: 'k8s.io/ingress-nginx' } }),
    object('networking.k8s.io/v1', 'Ingress', 'store/till', {
      spec: { ingressClassName: 'nginx', rules: [rule] },
      status,
    }),
    ...policies,
  ]
  const text = JSON.stringify({ apiVersion: 'v1', kind: 'List', items })
  return parseInputs({ manifests: [{ name: 'cluster.json', text }] })
}

type Context = ReturnType<typeof contextOf>

const explain = (context: Context, source?: string) =>
  answerQuestion(context, parseQuestion(context, { source, to: url })).answer

function severityOfCheck(context: Context): string | undefined {
  return runWithProgress(checkCluster(context)).findings.find((problem) =>
    [problem, ...problem.related].some(({ code }) => code === 'check.proxy-blocked'),
  )?.severity
}

test.each(combinations(Object.keys(platforms) as Platform[], Object.keys(entrances)))('%s: %s', (platform, name) => {
  const entrance = entrances[name]
  for (const [rule, policies] of Object.entries(rules)) {
    const context = contextOf(platform, entrance, policies)
    const pathsOf = (source: string) => entrance.addresses.map((to) => queryPath(context, { source, to }).status)
    const ofAnyone = pathsOf(outsideClient)
    // The last address is in the subnet of the nodes, and belongs to none.
    const ofAll = [ofAnyone, pathsOf('81.2.69.9'), pathsOf('172.20.0.77')]
    const closedWays = entrance.addresses.filter((_to, at) => ofAll.every((one) => one[at] === 'failed'))
    const [status, severity] =
      closedWays.length === entrance.addresses.length
        ? ['failed', 'error']
        : closedWays.length > 0
          ? ['unknown', rule === 'nobody' ? 'error' : 'warning']
          : [
              ofAnyone.includes('failed')
                ? 'warning'
                : ofAnyone.includes('unknown') && rule !== 'no policy'
                  ? 'unknown'
                  : 'ok',
              undefined,
            ]
    const found = { status: explain(context).status, severity: severityOfCheck(context) }
    expect
      .soft({ rule, ...found })
      .toEqual({ rule, status: rule === 'nobody' && closedWays.length > 0 ? 'failed' : status, severity })
    const ofUrl = explain(context, outsideClient).status
    if (closedWays.length === entrance.addresses.length) expect.soft([rule, ofUrl]).toEqual([rule, 'failed'])
    if (ofAnyone.every((one) => one === 'ok')) expect.soft([rule, ofUrl]).toEqual([rule, 'ok'])
    if (ofAnyone.includes('failed')) expect.soft([rule, ofUrl]).not.toEqual([rule, 'ok'])
  }
})

describe('a controller that admits the pods of every namespace', () => {
  const closed = (entrance: Entrance) => contextOf('Calico with iptables', entrance, rules['every namespace'])

  test('fails a URL at the controller, and names the policy', () => {
    const [cause] = explain(closed(entrances['a local load balancer'])).causes
    expect(cause).toMatchObject({
      stage: 'controller',
      finding: { message: expect.stringContaining('edge/proxy isolates') },
    })
  })

  test('serves that URL to a pod', () => {
    expect(explain(closed(entrances['a local load balancer']), 'store/till').status).toBe('ok')
  })
})

describe('a load balancer without an IP address', () => {
  const block = (cidr: string) => ({ ipBlock: { cidr } })
  const ofNetwork = networkPolicy(proxy, { ingress: [{ from: [block('81.2.69.0/24'), block('172.20.0.0/16')] }] })
  const policies = { ...rules, 'an office and the network': [ofNetwork] }

  test('is closed to a visitor outside its source ranges', () => {
    const spec = { type: 'LoadBalancer', loadBalancerSourceRanges: ['81.2.69.0/24'] }
    const entrance = { spec, ingress: { hostname: 'lb.example.net' }, addresses: [] }
    const context = contextOf('Calico with iptables', entrance, [])
    expect(['8.8.8.8', '81.2.69.5'].map((source) => explain(context, source).status)).toEqual(['failed', 'ok'])
  })

  // The statuses are those for any visitor, for a stranger and for the office.
  test.each([
    ['Local', 'every address', 'ok ok ok', undefined],
    ['Local', 'every namespace', 'failed failed failed', 'error'],
    ['Local', 'an office', 'warning failed unknown', undefined],
    ['Local', 'the nodes', 'warning unknown unknown', undefined],
    ['Local', 'an office and the network', 'warning unknown ok', undefined],
    ['Cluster', 'every address', 'ok ok ok', undefined],
    ['Cluster', 'every namespace', 'failed failed failed', 'error'],
    ['Cluster', 'an office', 'unknown failed unknown', 'warning'],
  ] as const)('with the policy %s and a rule for %s is %s', (externalTrafficPolicy, rule, statuses, severity) => {
    const spec = { type: 'LoadBalancer', externalTrafficPolicy }
    const entrance = { spec, ingress: { hostname: 'lb.example.net' }, addresses: [] }
    const context = contextOf('Calico with iptables', entrance, policies[rule])
    const answers = [undefined, '8.8.8.8', '81.2.69.5'].map((source) => explain(context, source))
    expect([answers.map(({ status }) => status).join(' '), severityOfCheck(context)]).toEqual([statuses, severity])
    for (const { causes } of answers.filter(({ status }) => status === 'unknown'))
      expect(causes[0]?.finding.message).toContain('the input does not show whether the proxy sees')
  })
})

describe('a controller with ports for HTTP and HTTPS', () => {
  const ports = [
    { name: 'http', port: 80, targetPort: 8080, nodePort: 31080 },
    { name: 'https', port: 443, targetPort: 8443, nodePort: 31443 },
  ]
  const entrance = { spec: { type: 'LoadBalancer', ...local, ports }, ingress: balancer, addresses: [] }
  const admitting = (port: number) =>
    contextOf('Calico with iptables', entrance, [networkPolicy(proxy, { ingress: [{ ports: [{ port }] }] })])

  test('has a warning if it admits only HTTPS, and a URL with HTTP fails', () => {
    const context = admitting(8443)
    expect([severityOfCheck(context), explain(context).status]).toEqual(['warning', 'failed'])
  })

  test('has an error if it admits neither', () => {
    expect(severityOfCheck(admitting(9090))).toBe('error')
  })
})

describe('a load balancer in an input that shows no datapath', () => {
  const admitting = (rule: keyof typeof rules) => contextOf(undefined, entrances['a load balancer'], rules[rule])

  test('explain names the datapath on which some nodes work', () => {
    const { message } = explain(admitting('every namespace')).causes[0]?.finding ?? {}
    expect(message).toMatch(/works if it enters at n2\. That assumes kube-proxy.*also fails under Cilium/)
  })

  test('the fix for an admitted visitor is to keep its address', () => {
    const { message, hint } = explain(admitting('an office'), '81.2.69.5').causes[0]?.finding ?? {}
    expect(message).toContain('A node replaces the source')
    expect(hint).toMatch(/^set externalTrafficPolicy: Local/)
  })

  test.each([
    ['an office', '81.2.69.5', 'failed', '(see --datapath)'],
    ['the nodes', outsideClient, 'ok', 'With --datapath iptables the verdict is allowed'],
  ] as const)('path predicts the verdict of iptables with a rule for %s', (rule, source, status, note) => {
    const request = { source, to: '203.0.113.200:80' }
    const ofIptables = contextOf('the AWS VPC CNI', entrances['a load balancer'], rules[rule])
    expect(queryPath(ofIptables, request).status).toBe(status)
    expect(JSON.stringify(queryPath(admitting(rule), request).result.coverage)).toContain(note)
  })
})
