/** Every command reads a repository as `check` does, and names what it cannot read. */
import { expect, test } from 'vitest'
import { deployment } from '../support/cluster-sketch'
import { statedCluster } from '../support/stated-cluster'

const web = deployment('shop/web')
const policy = (spec: string): string =>
  `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {namespace: shop, name: web}, spec: {podSelector: {}, ${spec}}}\n`
const noEgress = policy('policyTypes: [Egress]')
const application = `apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: shop, namespace: argocd}
spec:
  source: {repoURL: 'https://git.example.com/platform.git', path: app}
  destination: {server: 'https://kubernetes.default.svc', namespace: shop}
`
const applicationSet = `${application.replace('Application', 'ApplicationSet')}  {{- if .auto }}\n  automated: {}\n  {{- end }}\n`
const templatedPolicy = applicationSet.replace(/.*\n.*/, 'apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy')
const template = `apiVersion: template.openshift.io/v1\nkind: Template\nmetadata: {name: all}\nobjects:\n- ${noEgress}`

/** `new` has the files of `old`, and the added ones. */
function versions(old: Record<string, string>, added: Record<string, string> = {}) {
  const { write, run } = statedCluster({ workloads: [], calls: [] })
  for (const [file, text] of Object.entries(old)) write(`old/${file}`, text)
  for (const [file, text] of Object.entries({ ...old, ...added })) write(`new/${file}`, text)
  return run
}

test('the policy commands use the namespace that an Application sets', async () => {
  const run = versions(
    { 'argo/shop.yaml': application, 'app/web.yaml': web.replace('namespace: shop, ', '') },
    { 'app/policy.yaml': noEgress },
  )
  expect((await run('policy', 'reach', 'shop/web -> internet', '--from', './new')).out).toMatch(/^DENIED/)
  expect((await run('policy', 'diff', './old', './new')).out).toContain('shop/web')
})

test('policy diff is unknown if neither side has a workload', async () => {
  const run = versions({ 'policy.yaml': noEgress }, { 'policy.yaml': noEgress.replace('Egress', 'Ingress') })
  expect(await run('policy', 'diff', './old', './new')).toMatchObject({
    code: 3,
    out: 'it is unknown whether a connection differs\n',
  })
})

test('a command that finds no workload names the chart that does not render', async () => {
  const run = versions({
    'Chart.yaml': 'apiVersion: v2\nname: shop\nversion: 1.0.0\n',
    'templates/web.yaml': '{{ broken }',
  })
  const { code, err } = await run('policy', 'compile', './new', '--close', 'shop')
  expect(code).toBe(2)
  expect(err).toMatch(/^warning: .*helm/)
})

test('an Argo Rollout is a workload', async () => {
  const run = versions({ 'web.yaml': web.replace('apps/v1\nkind: Deployment', 'argoproj.io/v1alpha1\nkind: Rollout') })
  expect((await run('policy', 'reach', 'shop/web -> internet', '--from', './new')).out).toMatch(/^ALLOWED/)
})

test.each([
  ['policy list --from ./new', 'OpenShift'],
  ['review ./new', 'OpenShift'],
  ['review ./new --base ./old', 'Template all changes, and was not read'],
])('a policy in an OpenShift Template makes %s unknown', async (command, cause) => {
  const run = versions(
    { 'web.yaml': web, 'portolan-decisions.txt': 'deny shop/web -> internet\n' },
    { 'template.yaml': template },
  )
  expect(await run(...command.split(' '))).toMatchObject({ code: 3, out: expect.stringContaining(cause) })
})

test.each([
  ['review', './new'],
  ['policy', 'list', '--from', './new'],
  ['policy', 'reach', 'shop/web -> internet', '--from', './new'],
  ['policy', 'eval', 'shop/web', '203.0.113.9:443', '--from', './new'],
])('an ApplicationSet that is not valid YAML is named, and makes %s %s unknown', async (...words) => {
  const run = versions({ 'app/web.yaml': web, 'argo/shop.yaml': application, 'argo/set.yaml': applicationSet })
  const { code, out, err } = await run(...words)
  expect([code, out + err]).toEqual([3, expect.stringContaining('set.yaml')])
})

test('check names a templated ApplicationSet, and a change beside it passes', async () => {
  const run = versions({ 'web.yaml': web, 'set.yaml': applicationSet }, { 'db.yaml': deployment('shop/db') })
  expect((await run('check', './new')).out).toContain('set.yaml')
  expect(await run('review', './new', '--base', './old')).toMatchObject({ code: 0 })
  expect(await run('check', './new', '--base', './old')).toMatchObject({ code: 0 })
})

test.each([
  ['a Template', 'no policy selects the pod', template, '', 'guarantee-unknown', 3],
  ['an ApplicationSet', 'no policy selects the pod', applicationSet, '', 'guarantee-unknown', 3],
  ['a templated policy', 'no policy selects the pod', templatedPolicy, '', 'guarantee-unknown', 3],
  ['a Template', 'the policies keep it', template, noEgress, 'guarantee-unknown', 3],
  ['a Template', 'a rule breaks it', template, policy('egress: [{}]'), 'guarantee-violated', 1],
])('a guarantee beside %s, if %s', async (_kind, _situation, unread, policies, code, status) => {
  const decisions = 'deny shop/web -> internet\n'
  const run = versions({
    'web.yaml': `${web}---\n${policies}`,
    'unread.yaml': unread,
    'portolan-decisions.txt': decisions,
  })
  const result = await run('review', './new', '-n', 'shop', '-o', 'json')
  expect(JSON.parse(result.out).items.filter(({ section }) => section === 'guarantee')).toMatchObject([{ code }])
  expect(result.code).toBe(status)
})

test.each([
  ['ingress-nginx', 0],
  ['shpo', 1],
])('a peer in the absent namespace %s gives lint the status %d', async (name, code) => {
  const peer = policy(`ingress: [{from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: ${name}}}}]}]`)
  const result = await versions({ 'web.yaml': web, 'policy.yaml': peer })('policy', 'lint', '--from', './new')
  expect(result).toMatchObject({ code, out: expect.not.stringContaining('kubectl label') })
})

test('a Cilium peer in an absent namespace is no warning', async () => {
  const cilium = `{apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {namespace: shop, name: web}, spec: {endpointSelector: {}, ingress: [{fromEndpoints: [{matchLabels: {io.kubernetes.pod.namespace: metrics}}]}]}}`
  expect((await versions({ 'web.yaml': web, 'policy.yaml': cilium })('policy', 'lint', '--from', './new')).code).toBe(0)
})
