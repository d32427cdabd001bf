/** What the terminal shows of a review without a record, and of a change. */
import { describe, expect, test } from 'vitest'
import { deployment } from '../support/cluster-sketch'
import { statedCluster } from '../support/stated-cluster'

const policy = (name: string, spec: string, type = 'networking.k8s.io/v1, kind: NetworkPolicy'): string =>
  `---\n{apiVersion: ${type}, metadata: {namespace: shop, name: ${name}}, spec: {${spec}}}\n`
const ciliumPolicy = (name: string, spec: string): string =>
  policy(name, spec, 'cilium.io/v2, kind: CiliumNetworkPolicy')
const defaultDeny = policy('deny', 'podSelector: {}, policyTypes: [Ingress]')
const admitting = (name: string, from: string): string =>
  policy(name, `podSelector: {matchLabels: {app: ${name}}}, ingress: [{from: [${from}], ports: [{port: 8080}]}]`)

/** Each workload declares a call to the next one. */
function ring(count: number): string {
  return Array.from({ length: count }, (_, at) => {
    const env = `env: [{name: NEXT_URL, value: "http://app${(at + 1) % count}:8080"}]`
    return `${deployment(`shop/app${at}`).replace('image: x', `image: x, ${env}`)}---
{apiVersion: v1, kind: Service, metadata: {namespace: shop, name: app${at}}, spec: {selector: {app: app${at}}, ports: [{port: 8080}]}}
`
  }).join('')
}

function repository(head: string, base = head) {
  const files = statedCluster({ workloads: [], calls: [] })
  files.write('head/all.yaml', head)
  files.write('base/all.yaml', base)
  const review = async (...words: string[]) => {
    const { code, out } = await files.run('policy', 'review', './head', ...words)
    return { code, out, text: out.replaceAll(/\s+/g, ' '), lines: out.trimEnd().split('\n').length }
  }
  return { ...files, review, compare: (...words: string[]) => review('--base', './base', ...words) }
}

const each = (count: number, text: (at: number) => string): string =>
  Array.from({ length: count }, (_, at) => text(at)).join('')

describe('the first screen', () => {
  test('of a review names a cut in its verdict, and leaves most of many items to -o wide', async () => {
    const strays = each(12, (at) => admitting(`gone${at}`, '{namespaceSelector: {}}'))
    const { review } = repository(ring(30) + defaultDeny + strays)
    const { out, text, lines } = await review()
    expect(text).toMatch(/^NOT READY .*30 declared connections are denied, such as shop\/app0 →/)
    expect([lines <= 40, text.includes('--allow'), text.includes('Add -o wide')], out).toEqual([true, true, true])
    expect((await review('-o', 'wide')).out).toContain('shop/app9 → shop/app10:8080')
  })

  test('of a change has the first cut with its policy, and the command that decides it', async () => {
    const rules = (peer: (at: number) => string): string =>
      each(30, (at) => admitting(`app${(at + 1) % 30}`, `{podSelector: {matchLabels: {app: ${peer(at)}}}}`))
    const [right, wrong] = [rules((at) => `app${at}`), rules((at) => `app${(at + 5) % 30}`)]
    const { compare } = repository(ring(30) + defaultDeny + wrong, ring(30) + defaultDeny + right)
    const { code, out, text, lines } = await compare()
    expect([code, lines <= 40], out).toEqual([1, true])
    expect(text).toMatch(/^NOT READY .* would deny shop\/app0 → shop\/app1:8080, and 29 more.* Cut off .* Policy /)
    expect(text).toMatch(/Fix .* policy allow shop\/app0 shop\/app1:8080 .* Add -o wide/)
    for (const format of ['wide', 'md']) expect((await compare('-o', format)).text).toContain('shop/app28 →')
  })

  test('that fits is complete', async () => {
    expect((await repository(ring(2) + defaultDeny).review()).out).not.toContain('-o wide for')
  })
})

test('a selector appears as it was written, also under Cilium', async () => {
  const base = `${ring(1)}${ciliumPolicy('closed', 'endpointSelector: {}, ingress: [{}]')}`
  const fromCilium = `endpointSelector: {matchLabels: {app: app0}}, ingress: [{fromEndpoints: [{matchLabels: {role: job}}]}]`
  const fromNamespace = admitting('app0', '{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: metrics}}}')
  const { text } = await repository(base + fromNamespace + ciliumPolicy('jobs', fromCilium), base).compare()
  expect(text).toContain('metrics/* → shop/app=app0:8080')
  expect(text).toContain('shop/role=job → shop/app=app0:*')
  expect(text).not.toMatch(/identities with|k8s:/)
})

test('a chart that was not read gets the command that downloads it, and the hosts to allow', async () => {
  const release = `---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: wiki, namespace: argocd}
spec: {source: {repoURL: 'https://charts.example.com', chart: wiki, targetRevision: 1.0.0}, destination: {namespace: shop}}
`
  const { review, compare } = repository(ring(1) + release)
  const { text } = await review()
  expect(text).toContain('which in CI needs allowedHosts: [charts.example.com]')
  expect(text).toMatch(/from charts.example.com: portolan policy review \S+head -A --download/)
  expect((await compare('-o', 'wide')).text).toMatch(/portolan policy review \S+head -A --base \S+base --download/)
})

test('a workload does not count as removed if a chart that was not read can have taken it over', async () => {
  const release = `---
{apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: {name: wiki, namespace: argocd}, spec: {source: {repoURL: 'https://charts.example.com', chart: wiki, targetRevision: 2.0.0}, destination: {namespace: shop}}}
`
  const closed = deployment('shop/web') + defaultDeny
  const { text } = await repository(closed + release, closed + deployment('shop/wiki')).compare()
  expect(text).toContain('changed, and not read: Application argocd/wiki')
  expect(text).not.toMatch(/removes these workloads|lose access/)
})

test.each([
  ['no policy limits its client', defaultDeny, false],
  ['a policy limits the egress of its client', policy('out', 'podSelector: {}, policyTypes: [Egress]'), true],
])('a link in a file is in doubt only if a policy can apply: %s', async (_, policies, isListed) => {
  const client = deployment('shop/board')
    .replace('image: x', 'image: x, volumeMounts: [{name: a, mountPath: /a}]')
    .replace('containers:', 'volumes: [{name: a, configMap: {name: board}}], containers:')
  const file = `---\n{apiVersion: v1, kind: ConfigMap, metadata: {namespace: shop, name: board}, data: {a.ini: "[plugins]\\nurl = https://plugins.example.net\\n"}}\n`
  expect((await repository(client + file + policies).review()).text.includes('plugins.example.net')).toBe(isListed)
})

test.each([
  ['its own route is no call', 'docs', 3],
  ["another workload's route is a call", 'other', 1],
])("in a workload's settings, the host of %s", async (_, service, code) => {
  const client = deployment('shop/docs').replace(
    'image: x',
    'image: x, env: [{name: URL, value: "https://docs.example.org"}]',
  )
  const objects = `---
{apiVersion: v1, kind: Service, metadata: {namespace: shop, name: docs}, spec: {selector: {app: docs}, ports: [{port: 8080}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {namespace: shop, name: docs}, spec: {rules: [{host: docs.example.org, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: ${service}, port: {number: 8080}}}}]}}]}}
`
  const { review } = repository(client + objects + policy('out', 'podSelector: {}, policyTypes: [Egress]'))
  expect((await review()).code).toBe(code)
})

test("a new workload's own node is no gained access", async () => {
  const agent = `---
{apiVersion: v1, kind: Pod, metadata: {namespace: kube-system, name: agent}, spec: {hostNetwork: true, containers: [{name: a, image: x}]}}
`
  const base = deployment('shop/web') + agent + policy('deny', 'podSelector: {}, policyTypes: [Ingress, Egress]')
  const { out } = await repository(base + deployment('shop/sign'), base).compare('-o', 'json')
  expect(JSON.parse(out).access).toEqual([])
})

describe('a guarantee whose workload is renamed', () => {
  const closed = deployment('shop/db') + deployment('shop/cache') + defaultDeny
  const renamed = closed + deployment('shop/front')
  const fromFront = (server: string): string => admitting(server, '{podSelector: {matchLabels: {app: front}}}')

  test.each([
    ['stops the change that renames it', renamed, closed + deployment('shop/web'), 3, 'the change removes shop/web'],
    ['stops a change that opens its server', renamed + fromFront('db'), renamed, 3, 'no pod in the input matches'],
    ['is named by another change', renamed + fromFront('cache'), renamed, 0, 'shop/web -> shop/db was not tested'],
  ])('%s', async (_, head, base, code, text) => {
    const { compare, write } = repository(head, base)
    for (const side of ['head', 'base']) write(`${side}/portolan-decisions.txt`, 'deny shop/web -> shop/db\n')
    expect(await compare()).toMatchObject({ code, text: expect.stringContaining(text) })
  })
})
