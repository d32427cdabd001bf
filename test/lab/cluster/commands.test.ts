/** With only its documented role, every command gives the same result from a cluster as from an export of it. */
import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { commandKinds } from '../../../src/cli/input/read-inputs-kinds'
import { run } from '../../cluster/kubeconfig'
import { commandRoles } from '../../docs/command-roles'
import { describeLab } from '../describe-lab'
import { type Lab, startLab } from '../lab'
import { sampleCluster } from './sample-cluster'

const flows = ['--flows', 'samples/flows/shop.jsonl']
const packet = ['--src', '10.0.0.1', '--dst', '10.0.0.2', '--proto', 'tcp', '--dport', '80', '--path', 'Private']

/** Each command's arguments and the samples that it reads. */
const cases: readonly { readonly command: string; readonly samples: string; readonly words: readonly string[] }[] = [
  { command: 'check', samples: 'samples/shop', words: ['-o', 'md', '--no-logs'] },
  { command: 'endpoints', samples: 'samples/shop', words: [] },
  { command: 'endpoints', samples: 'samples/shop', words: ['shop/web', '-o', 'yaml'] },
  { command: 'endpoints', samples: 'samples/shop', words: ['--slices', 'diff'] },
  { command: 'endpoints', samples: 'samples/shop', words: ['-n', 'shop'] },
  { command: 'iptables', samples: 'samples/shop', words: ['--node', 'node-a'] },
  { command: 'nftables', samples: 'samples/shop', words: ['--node', 'node-a', '--format', 'json'] },
  { command: 'trace', samples: 'samples/shop', words: ['--all', '--node', 'node-a'] },
  { command: 'trace', samples: 'samples/shop', words: ['--to', 'shop/web', '--node', 'node-a', '-o', 'json'] },
  { command: 'explain', samples: 'samples/shop', words: ['shop/web', '--no-logs'] },
  { command: 'explain', samples: 'samples/shop', words: ['shop/checkout', '--no-logs'] },
  { command: 'dns', samples: 'samples/shop', words: ['web', '-n', 'shop', '-o', 'json'] },
  { command: 'dns', samples: 'samples/shop', words: ['web.shop', '--pod', 'shop/client-79b8c6d5f4-x4n7k'] },
  { command: 'resolv-conf', samples: 'samples/shop', words: ['-n', 'shop'] },
  {
    command: 'policy eval',
    samples: 'samples/policies',
    words: ['--source', 'shop/deploy/web', '--to', 'shop/sts/db', '--port', '5432'],
  },
  { command: 'policy reach', samples: 'samples/policies', words: ['shop/web -> *', '--hops', '2'] },
  { command: 'policy matrix', samples: 'samples/policies', words: ['--services'] },
  { command: 'policy matrix', samples: 'samples/cilium', words: ['--semantics', 'cilium'] },
  { command: 'policy lint', samples: 'samples/policies', words: [] },
  { command: 'policy lint', samples: 'samples/traffic-policy', words: [] },
  { command: 'policy audit', samples: 'samples/policies', words: [...flows] },
  { command: 'policy explain', samples: 'samples/traffic-policy', words: ['--policy', 'tenant/web', ...packet] },
  {
    command: 'policy show',
    samples: 'samples/traffic-policy',
    words: ['tenant/web-0', '--node', 'node-a', '--bpffs', '/nowhere'],
  },
  { command: 'maps', samples: 'samples/cilium', words: ['--node', 'node-a'] },
  { command: 'maps diff', samples: 'samples/cilium', words: ['--node', 'node-a', '--dump', 'samples/cilium-dump'] },
  { command: 'path', samples: 'samples/cilium', words: ['business/a', 'business/svc/server', '--reply'] },
  { command: 'path', samples: 'samples/shop', words: ['shop/client', 'shop/svc/web', '--datapath', 'iptables'] },
  {
    command: 'policy audit',
    samples: 'samples/flows/cluster.yaml',
    words: [...flows, '--policies', 'samples/flows/proposed.yaml'],
  },
  { command: 'generate', samples: 'samples/flows/cluster.yaml', words: ['networkpolicy', '-A', ...flows] },
]

const roles = [...commandRoles, { name: 'portolan-reader', commands: ['check', 'explain'] }]

describeLab('commands against a real API server', () => {
  let lab: Lab
  let cluster: ReturnType<typeof sampleCluster>
  const access = (command: string) => {
    const groups = roles.filter(({ commands }) => commands.includes(command)).map(({ name }) => name)
    return ['--kubeconfig', lab.kubeconfigFor({ token: lab.token, as: 'reader', 'as-groups': groups })]
  }

  beforeAll(async () => {
    lab = await startLab({ controllers: false })
    cluster = sampleCluster(lab)
    await lab.apply(readFileSync('rbac/narrow-roles.yaml', 'utf8'))
    await lab.apply(readFileSync('rbac/portolan-reader.yaml', 'utf8'))
    for (const { name } of roles)
      await lab.kubectl(['create', 'clusterrolebinding', name, `--clusterrole=${name}`, `--group=${name}`])
  })
  afterAll(() => lab?.stop())

  describe.each([...new Set(cases.map(({ samples }) => samples))])('the objects of %s', (samples) => {
    let file: string
    beforeAll(async () => {
      file = await cluster.load(samples)
    })

    test.each(cases.filter((one) => one.samples === samples))(
      '$command $words gives the same result from the cluster as from files',
      async ({ command, words }) => {
        // In a cluster, an unready pod that is seconds old is only a note. An export does not show its age.
        vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 120_000, shouldAdvanceTime: true })
        onTestFinished(() => void vi.useRealTimers())
        const line = [...command.split(' '), ...words]
        const [files, live] = [await run([...line, '--from', file]), await run([...line, ...access(command)])]
        expect(live.err).not.toMatch(/cluster\.unread-kind|portolan:/)
        expect([live.code, withoutOrigins(live.out)]).toEqual([files.code, withoutOrigins(files.out)])
        expect(files.out.length).toBeGreaterThan(30)
      },
    )
  })

  test('policy diff compares a cluster with files, and one context with another', async () => {
    const words = ['policy', 'diff', 'samples/policies/cluster.yaml']
    const files = await run([...words, await cluster.load('samples/policies')])
    expect(await run([...words, 'cluster', ...access('policy diff')])).toMatchObject({ code: 1, out: files.out })
    expect((await run(['policy', 'diff', 'cluster', 'cluster:lab', ...access('policy diff')])).code).toBe(0)
    expect((await run([...words, 'samples/policies', '--context', 'lab'])).err).toMatch(/F1 or F2/)
  })

  test('the server accepts the trial of a workload that is not deployed, and the printed command ends it', async () => {
    await cluster.load('samples/policies')
    const listPolicies = () => lab.kubectl(['get', 'networkpolicy', '-A', '-o', 'name'])
    const before = await listPolicies()
    const words = ['policy', 'trial', 'shop/billing', '--from', 'test/policy/programs/billing.yaml']
    const { code, out, err } = await run([...words, ...access('policy trial')])
    expect(code, err).toBe(0)
    await lab.apply(out)
    expect(await listPolicies()).toContain('00-trial-from-shop.deployment.billing')
    // The kubeconfig of the command is read-only.
    await lab.hub.run(['sh', '-c', /kubectl delete .*(?= --kubeconfig)/.exec(err)?.[0] ?? 'false'])
    expect(await listPolicies()).toBe(before)
  })

  test('the cases cover every command that reads a cluster', () => {
    const tried = new Set([...cases.map(({ command }) => command), 'policy diff', 'policy trial'])
    expect([...tried].sort()).toEqual(Object.keys(commandKinds).sort())
  })
})

/** Only a cluster has the note about the kinds that it does not serve. */
function withoutOrigins(text: string): string {
  return text
    .replaceAll(/\s+/g, ' ')
    .replaceAll(/"origin": \{[^}]*\}/g, '')
    .replaceAll(/[\w/-]+export\.json\S* items\\?\[\d+\\?\](?: [A-Z]\w+ [\w.-]+\/[\w.-]+(?= spec))?/g, '')
    .replaceAll(/cluster lab: [\w./-]+/g, '')
    .replace(/Not shown: \d+ notes? \(see -o wide\)\. /, '')
}
