/** The lab's own NetworkPolicy enforcer, with real packets. The expected results come from the API reference. */
import { mkdirSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { runWords } from '../../support/run-words'
import { runInLab } from '../apply-lab'
import { describeLab } from '../describe-lab'
import { type Lab, startLab } from '../lab'
import type { LabPod } from '../pods'
import { addSchemalessKind } from '../schemaless-kind'
import { connects, serve } from '../traffic'
import { type Enforcer, startEnforcer } from './start-enforcer'

const path = '/apis/networking.k8s.io/v1/namespaces/shop/networkpolicies'
const app = (name: string) => ({ matchLabels: { app: name } })
const ofOther = { matchLabels: { 'kubernetes.io/metadata.name': 'other' } }
const ingress = (...rules: readonly object[]) => ({ podSelector: app('server'), ingress: rules })
const egress = (...rules: readonly object[]) => ({ podSelector: app('near'), policyTypes: ['Egress'], egress: rules })
const notFar = { matchExpressions: [{ key: 'app', operator: 'NotIn', values: ['far'] }] }

describeLab('the enforcer of the lab', () => {
  let lab: Lab
  let enforcer: Enforcer
  let server: LabPod
  let clients: readonly LabPod[]

  beforeAll(async () => {
    const nodes = ['a', 'b'].map((name) => ({ name, proxy: 'none' }) as const)
    lab = await startLab({ nodes, controllers: false })
    const add = (namespace: string, name: string, node: string, spec = {}) =>
      lab.addPod({ namespace, name, node, labels: { app: name }, spec })
    const ports = [{ name: 'admin', containerPort: 81 }]
    server = await add('shop', 'server', 'a', { containers: [{ name: 'main', image: 'none', ports }] })
    clients = [await add('shop', 'near', 'a'), await add('shop', 'far', 'b'), await add('other', 'guest', 'b')]
    await serve(server, 80, 81)
    await addSchemalessKind(lab, 'policy.networking.k8s.io/v1alpha2', 'ClusterNetworkPolicy')
    enforcer = await startEnforcer(lab, { a: 'reject', b: 'reject' })
  })
  afterAll(async () => {
    enforcer?.stop()
    await lab?.stop()
  })

  async function enforce(...specs: readonly object[]): Promise<void> {
    await lab.api('DELETE', path)
    for (const [place, spec] of specs.entries()) await lab.api('POST', path, { metadata: { name: `p${place}` }, spec })
    await enforcer.settle()
  }

  async function openConnections(address: string): Promise<string> {
    const attempts = clients.flatMap((client) =>
      [80, 81].map(async (port) => ((await connects(client, address, port, 30)) ? `${client.name}:${port}` : [])),
    )
    return (await Promise.all(attempts)).flat().join(' ')
  }

  const openInBothFamilies = () => Promise.all([server.ip, server.ipv6].map(openConnections))

  test.each([
    ['no policy', [], 'near:80 near:81 far:80 far:81 guest:80 guest:81'],
    ['a default deny', [{ podSelector: {} }], ''],
    ['a pod selector', [ingress({ from: [{ podSelector: notFar }] })], 'near:80 near:81'],
    [
      'a namespace and a port',
      [ingress({ from: [{ namespaceSelector: ofOther }], ports: [{ port: 80 }] })],
      'guest:80',
    ],
    ['both selectors in one peer', [ingress({ from: [{ namespaceSelector: ofOther, podSelector: app('far') }] })], ''],
    ['a port range', [ingress({ ports: [{ port: 70, endPort: 80 }] })], 'near:80 far:80 guest:80'],
    ['another protocol', [ingress({ ports: [{ protocol: 'UDP' }] })], ''],
    [
      'a named port at both ends',
      [ingress({ ports: [{ port: 'admin' }] }), egress({ ports: [{ port: 'admin' }] })],
      'near:81 far:81 guest:81',
    ],
    ['an egress deny and an ingress allow', [ingress({}), egress()], 'far:80 far:81 guest:80 guest:81'],
    ['an egress allow and an ingress deny', [ingress(), egress({})], ''],
  ])('%s has the same effect in both IP families', async (_, specs, open) => {
    await enforce(...specs)
    expect(await openInBothFamilies()).toEqual([open, open])
  })

  test('an address block admits its own family, without its exceptions', async () => {
    await enforce(ingress({ from: [{ ipBlock: { cidr: '10.244.0.0/16', except: ['10.244.2.0/24'] } }] }))
    expect(await openInBothFamilies()).toEqual(['near:80 near:81', ''])
  })

  test('a closed pod is open to its own node only', async () => {
    await enforce({ podSelector: {} })
    expect(await Promise.all(lab.nodes.map((node) => connects(node, server.ip, 80, 30)))).toEqual([true, false])
  })

  test('stepping through an apply exposes a default deny that precedes its allow rule', async () => {
    await enforce()
    const states: string[] = []
    await enforcer.stepThrough(
      () => enforce({ podSelector: {} }, ingress({ from: [{ podSelector: app('far') }] })),
      async () => void states.push(await openConnections(server.ip)),
    )
    expect(states).toEqual(['', 'far:80 far:81'])
  })

  describe("Portolan's deny policies, beside an allow-all policy in each namespace", () => {
    const everything = 'near:80 near:81 far:80 far:81 guest:80 guest:81'
    const portolan = (...words: string[]) => runWords(['policy', ...words, '--kubeconfig', lab.kubeconfig])

    async function runPrinted(text: string): Promise<void> {
      const [command] = /kubectl (?:--|delete ).*/.exec(text) ?? []
      expect(command, text).toBeDefined()
      // Inside the lab, the API server has another address.
      await lab.hub.run(['bash', '-c', command.replace(/ --(?:kubeconfig|context) \S+/g, '')])
      await enforcer.settle()
    }

    async function runPrintedApply(text: string): Promise<void> {
      const [, words] = /^ +portolan (policy apply .*)/m.exec(text) ?? []
      expect(words, text).toBeDefined()
      const { code, out, err } = await runWords([...words.split(' '), '--yes', '--wait', '0s'])
      expect(code, out + err).toBe(0)
      await enforcer.settle()
    }

    beforeAll(async () => {
      // Portolan writes the kind only for a plugin that has it. This pod shows one, and our enforcer does its work.
      const image = 'registry.k8s.io/networking/kube-network-policies:v1.1.1-npa-v1alpha2'
      const spec = { containers: [{ name: 'kube-network-policies', image }] }
      await lab.addPod({ namespace: 'kube-system', name: 'agent', node: 'a', labels: { app: 'agent' }, spec })
      const allowAll = { podSelector: {}, policyTypes: ['Ingress', 'Egress'], ingress: [{}], egress: [{}] }
      await enforce(allowAll)
      await lab.api('POST', path.replace('shop', 'other'), { metadata: { name: 'all' }, spec: allowAll })
      await serve(clients[2], 80)
      await enforcer.settle()
    })

    test('a guarantee loses exactly its connections, a later exception gets through, and --remove ends it', async () => {
      const directory = join(lab.directory, 'policies')
      mkdirSync(directory)
      const decide = async (...flags: string[]) => {
        const { out, err } = await portolan('review', directory, '--context', 'lab', ...flags)
        expect(err).toBe('')
        await runPrintedApply(out)
        return openInBothFamilies()
      }
      const guarantee = '* -> shop/server'
      const kept = 'near:80 near:81 far:80'
      const first = ['--except', 'shop/near -> shop/server', '--except', 'shop/far -> shop/server:80']
      expect(await decide('--enforce', guarantee, ...first)).toEqual([kept, kept])
      expect(await connects(server, clients[2].ip, 80, 30)).toBe(true)
      const widened = `${kept} guest:81`
      expect(await decide('--never', guarantee, '--except', 'other/* -> shop/server:81')).toEqual([widened, widened])
      expect(await decide('--remove', guarantee)).toEqual([everything, everything])
    })

    test('an isolation cuts both directions of only its workload, until the printed command ends it', async () => {
      const { code, out, err } = await portolan('isolate', 'other/guest')
      expect(code, err).toBe(0)
      await lab.apply(out)
      await enforcer.settle()
      const others = 'near:80 near:81 far:80 far:81'
      expect(await openInBothFamilies()).toEqual([others, others])
      expect(await connects(server, clients[2].ip, 80, 30)).toBe(false)
      await runPrinted(err)
      expect(await openInBothFamilies()).toEqual([everything, everything])
    })

    test('policy isolate writes an isolation itself, and --end deletes it', async () => {
      const isolate = (...flags: string[]) => runInLab(lab, ['policy', 'isolate', 'other/guest', '--yes', ...flags])
      expect(await isolate()).toMatchObject({ status: 0, out: expect.stringMatching(/^ISOLATED/) })
      await enforcer.settle()
      const others = 'near:80 near:81 far:80 far:81'
      expect(await openInBothFamilies()).toEqual([others, others])
      expect(await isolate('--end')).toMatchObject({ status: 0, out: expect.stringMatching(/^ENDED/) })
      await enforcer.settle()
      expect(await openInBothFamilies()).toEqual([everything, everything])
    })
  })

  test('it imports nothing from src', () => {
    const files = readdirSync(new URL('.', import.meta.url)).filter((name) => !name.endsWith('.test.ts'))
    for (const name of [...files, join('..', 'watch-objects.ts')])
      expect(readFileSync(new URL(name, import.meta.url), 'utf8')).not.toMatch(/from '(#|.*\/src\/)/)
  })
})
