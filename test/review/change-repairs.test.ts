/** A developer makes an ordinary mistake, and repairs the pull request from the message of its check alone. */
import { cpSync, rmSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { shareSetup } from '../support/shared-setup'
import { statedCluster } from '../support/stated-cluster'

const access = 'head/policies/portolan-access.txt'

function manifest(name: string, { url = '', app = name, port = 8080 } = {}): string {
  const env = url === '' ? '' : `, env: [{name: URL, value: '${url}'}]`
  return `apiVersion: apps/v1
kind: Deployment
metadata: {namespace: mill, name: ${name}}
spec:
  selector: {matchLabels: {app: ${app}}}
  template: {metadata: {labels: {app: ${app}}}, spec: {containers: [{name: c, image: x, ports: [{containerPort: ${port}}]${env}}]}}
---
apiVersion: v1
kind: Service
metadata: {namespace: mill, name: ${name}}
spec: {selector: {app: ${app}}, ports: [{port: 80, targetPort: ${port}}]}
`
}

/** The hopper calls the silo. `files` are further ones of the base. */
async function pullRequest(files: Record<string, string> = {}, lines = '') {
  const { write, read, path, run } = statedCluster({ workloads: [], calls: [] })
  write('head/.git/HEAD', '')
  write('head/apps/hopper.yaml', manifest('hopper', { url: 'http://silo' }))
  for (const name of ['silo', 'sifter']) write(`head/apps/${name}.yaml`, manifest(name))
  write(access, `namespace mill\nallow mill/hopper -> mill/silo:8080\n${lines}`)
  for (const [name, text] of Object.entries(files)) write(`head/${name}`, text)
  const compiled = await shareSetup(path('.'), [], () => run('policy', 'compile', './head/policies'))
  expect(compiled).toMatchObject({ code: 0 })
  cpSync(path('head'), path('base'), { recursive: true })
  return {
    run,
    deploy: (name: string, options = {}) => write(`head/apps/${name}.yaml`, manifest(name, options)),
    edit: (file: string, change: (text: string) => string) => write(file, change(read(file))),
    delete: (file: string) => rmSync(path(`head/${file}`)),
    check: (...words: string[]) =>
      run('policy', 'review', './head/policies', '-A', '--base', './base/policies', ...words),
  }
}

type PullRequest = Awaited<ReturnType<typeof pullRequest>>

const mistakes: readonly [title: string, make: (pull: PullRequest) => unknown, broken: string, verb: string][] = [
  [
    'a forgotten compile',
    (pull) => pull.edit(access, (text) => `${text}allow mill/sifter -> mill/silo:8080\n`),
    'would not allow mill/sifter → mill/silo:8080',
    'compile',
  ],
  ['a new call', (pull) => pull.deploy('sifter', { url: 'http://silo' }), 'deny mill/sifter → mill/silo', 'allow'],
  [
    'a new external call',
    (pull) => pull.deploy('sifter', { url: 'https://api.pay.example.net/v1' }),
    'deny mill/sifter → api.pay.example.net:443',
    'allow',
  ],
  [
    'a call to a Service of another repository',
    (pull) => pull.deploy('sifter', { url: 'redis://redis.cache.svc.cluster.local:6379' }),
    'deny mill/sifter → any pod in cache:6379',
    'allow',
  ],
  ['a new port', (pull) => pull.deploy('silo', { port: 9090 }), 'deny mill/hopper → mill/silo:9090', 'allow'],
  ['new labels', (pull) => pull.deploy('silo', { app: 'store' }), 'the new labels of mill/silo', 'compile'],
  [
    'a renamed workload',
    (pull) => [pull.delete('apps/hopper.yaml'), pull.deploy('feeder', { url: 'http://silo' })],
    'deny mill/feeder → mill/silo',
    'compile',
  ],
  ['a deleted workload', (pull) => pull.delete('apps/hopper.yaml'), 'keeps its network access', 'remove'],
  [
    'a deleted default deny',
    (pull) => pull.delete('policies/zz-mill.default-deny-ingress.networkpolicy.yaml'),
    'ingress of mill',
    'compile',
  ],
]

test.each(mistakes)('%s is one cause, which the first command repairs', async (_, make, broken, verb) => {
  const pull = await pullRequest()
  make(pull)
  const { code, out } = await pull.check('-o', 'md')
  expect(code).toBe(1)
  expect(out.split('\n')[0].replaceAll('\\', '')).toContain(broken)
  expect(out).toContain('This result is from Portolan')
  expect(out).not.toMatch(/\*\*Also|To decide/)
  expect(/```sh\nportolan policy (\w+)/.exec(out)[1]).toBe(verb)
  expect(await runPrinted(pull, out, 0)).toMatchObject({ code: 0 })
  expect(await pull.check()).toMatchObject({ code: 0 })
})

test('many new calls are repaired without ids, because no record is at hand', async () => {
  const pull = await pullRequest()
  for (let at = 0; at < 11; at++) pull.deploy(`loader${at}`, { url: 'http://silo' })
  const { out } = await pull.check()
  const commands = [...out.matchAll(/portolan (policy allow \S+ \S+ \S+)/g)].map(([, command]) => command.split(' '))
  expect(commands).toHaveLength(11)
  for (const words of commands) expect(await pull.run(...words)).toMatchObject({ code: 0 })
  expect(await pull.check()).toMatchObject({ code: 0 })
})

/** Runs the command of the message that has this number. */
function runPrinted(pull: PullRequest, out: string, at: number) {
  const [, command] = [...out.matchAll(/```sh\nportolan (.*)\n/g)][at]
  return pull.run(...command.replaceAll("'", '').split(' '))
}

test.each([
  ['a link that nothing calls', 'https://help.example.net/faq', 1, 1],
  ['a host that no Service has', 'http://store', 3, 0],
])('%s has an alternative that opens nothing', async (_, url, status, at) => {
  const pull = await pullRequest()
  pull.deploy('sifter', { url })
  const { code, out } = await pull.check('-o', 'md')
  expect(code).toBe(status)
  expect(await runPrinted(pull, out, at)).toMatchObject({ code: 0 })
  expect(await pull.check()).toMatchObject({ code: 0, out: expect.not.stringContaining('Opens') })
})

test('a new call that the base denies fails, until its author accepts that', async () => {
  const pull = await pullRequest({}, 'deny mill/sifter -> mill/silo\n')
  pull.deploy('sifter', { url: 'http://silo' })
  const { code, out } = await pull.check('-o', 'md')
  expect([code, out]).toEqual([1, expect.stringMatching(/^.*which a deny line blocks.*\n\n.*remove that setting/)])
  expect(await runPrinted(pull, out, 0)).toMatchObject({ code: 0 })
})

test('a line for the internet settles only the names that it declares', async () => {
  const pull = await pullRequest()
  pull.deploy('sifter', { url: 'https://api.pay.example.net/v1' })
  const allow = (...words: string[]) => pull.run('policy', 'allow', 'mill/sifter', ...words, './head/policies')
  await allow('internet:443', '--for', 'other.example.net')
  expect(await pull.check()).toMatchObject({ code: 3 })
  await allow('internet:443', '--for', 'api.pay.example.net')
  expect(await pull.check()).toMatchObject({ code: 0 })
  expect(await allow('mill/silo:8080', '--for', 'a.example.net')).toMatchObject({ code: 2 })
})

test('a chart that the change does not touch gets one line at the end', async () => {
  const pull = await pullRequest({
    'apps/chart.yaml': `apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: meter, namespace: argocd}
spec:
  project: default
  source: {repoURL: "https://charts.example.org", chart: meter, targetRevision: 1.0.0}
  destination: {server: "https://kubernetes.default.svc", namespace: meter}
`,
  })
  pull.deploy('sifter', { url: 'http://silo' })
  const { out } = await pull.check('-o', 'md')
  expect(out).not.toMatch(/allowedHosts|--download/)
  expect(out.trimEnd().split('\n').at(-1)).toContain('was not read')
  expect((await pull.check('-o', 'wide')).out).toMatch(/argocd\/meter.*--download/s)
})

describe('the approver sees', () => {
  test('first the changed lines, and then what they open', async () => {
    const pull = await pullRequest()
    await pull.run('policy', 'allow', 'mill/sifter', 'mill/silo:8080', './head/policies')
    expect((await pull.check()).out).toMatch(
      /^READY.*?\n\nLines .*\n +\+ allow mill\/sifter -> mill\/silo:8080\nOpens /s,
    )
  })

  test('one row for the access that new workloads inherit from a line', async () => {
    const pull = await pullRequest({}, 'allow mill/hopper -> mill/*:8080\n')
    for (const name of ['ant', 'bee', 'cat']) pull.deploy(name)
    const { code, out } = await pull.check('-o', 'md')
    expect([code, out.match(/mill\/(?:ant|bee|cat)/)]).toEqual([0, null])
    expect(out).toContain('3 pairs with a new workload, through the existing line')
  })
})

describe('access that is lost without evidence', () => {
  const partner = `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: partner, namespace: mill}
spec:
  podSelector: {matchLabels: {app: silo}}
  ingress: [{from: [{ipBlock: {cidr: 198.51.100.0/24}}], ports: [{port: 8080}]}]
`

  test('is unknown for a handwritten rule, until the author accepts that', async () => {
    const pull = await pullRequest({ 'policies/partner.yaml': partner })
    pull.delete('policies/partner.yaml')
    const { code, out } = await pull.check('-o', 'md')
    expect(code).toBe(3)
    expect(await runPrinted(pull, out, 0)).toMatchObject({ code: 0 })
  })

  test.each(['remove', 'block'])('is decided by policy %s', async (verb) => {
    const pull = await pullRequest({}, 'allow mill/sifter -> mill/silo:8080\n')
    await pull.run('policy', verb, 'mill/sifter', 'mill/silo:8080', './head/policies')
    expect(await pull.check()).toMatchObject({ code: 0 })
  })
})
