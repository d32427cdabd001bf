/** Closing a namespace that already has open policies: those of a Helm release, and handwritten ones. */
import { existsSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import type { Call, ClusterSketch } from '../support/cluster-sketch'
import { statedCluster } from '../support/stated-cluster'

const workloads = ['mill/hopper', 'mill/sieve', 'mill/silo']
const calls: readonly Call[] = [
  ['mill/hopper', 'mill/sieve', 8080],
  ['mill/sieve', 'mill/silo', 8080],
]
const lateCall: Call = ['mill/silo', 'mill/hopper', 8080, [9]]

function policy(name: string, spec: string, metadata = ''): string {
  return `---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: ${name}, namespace: mill${metadata}}
spec: {${spec}}
`
}

const selecting = (name: string): string => `podSelector: {matchLabels: {app: ${name}}}, policyTypes: [Ingress, Egress]`
const admitting = (name: string): string =>
  `ingress: [{from: [{podSelector: {matchLabels: {app: ${name}}}}], ports: [{port: 8080}]}]`
const openRulesOf = ({ items }) => items.filter(({ code }) => code === 'rule-open')

describe('the open policy of a release that only the cluster has', () => {
  const ofHelm = ', annotations: {meta.helm.sh/release-name: pantry, meta.helm.sh/release-namespace: mill}'
  const ofArgo = ', labels: {helm.sh/chart: silo-1.0.0, app.kubernetes.io/instance: pantry}'
  const open = `${selecting('silo')}, ingress: [{ports: [{port: 8080}]}], egress: [{}]`
  const sketch: ClusterSketch = { workloads, calls, objects: policy('silo', open, ofHelm) }

  test.each([
    ['Helm', ofHelm],
    ['Argo CD', ofArgo],
  ])('is one item that names the release, and offers no removal, under %s', async (_, marks) => {
    const cluster = statedCluster({ ...sketch, objects: policy('silo', open, marks) })
    const [item, second] = openRulesOf(await cluster.review('--start', 'mill'))
    expect(second).toBeUndefined()
    expect(item.facts[0].release).toMatchObject({ name: 'pantry', namespace: 'mill', isRendered: false })
    expect(item.choices.map(({ verb }) => verb)).toEqual(['allow'])
  })

  test('can go without a cut once the usual connections are allowed', async () => {
    const cluster = statedCluster(sketch)
    await cluster.close()
    cluster.record({ workloads, calls })
    expect(await cluster.evaluate('mill/sieve', 'mill/silo', '--port', '8080')).toBe(0)
    expect(await cluster.evaluate('mill/hopper', 'mill/silo', '--port', '8080')).toBe(1)
    expect((await cluster.review()).code).toBe(0)
  })

  test('can take the narrow policies of its release with it', async () => {
    const narrow = policy('sieve', `podSelector: {matchLabels: {app: sieve}}, ${admitting('hopper')}`, ofHelm)
    const cluster = statedCluster({ ...sketch, objects: sketch.objects + narrow })
    await cluster.close()
    cluster.record({ workloads, calls })
    expect(await cluster.evaluate('mill/hopper', 'mill/sieve', '--port', '8080')).toBe(0)
  })

  test('leaves an unexplained call a question', async () => {
    const download: Call = ['mill/silo', '203.0.113.9', 443, [9]]
    const cluster = statedCluster({ ...sketch, calls: [...calls, download] })
    const { items } = await cluster.close()
    const unexplained = items.filter(({ section }) => section === 'suspicious')
    expect(unexplained.map(({ title }) => title)).toEqual(['mill/silo → 203.0.113.9:443'])
  })

  test('stays an item when the user allows the internet for another workload', async () => {
    const cluster = statedCluster({ ...sketch, calls: [...calls, ['mill/hopper', '203.0.113.9 api.example.org', 443]] })
    const { items } = await cluster.review('--start', 'mill')
    const internet = items.flatMap(({ choices }) => choices).find(({ effect }) => effect.kind === 'allow-internet')
    const after = await cluster.review('--start', 'mill', ...internet.args)
    expect(openRulesOf(after).map(({ title }) => title)).toEqual(['release mill/pantry has 2 open rules'])
  })

  test('can go without cutting a connection that the user has stated', async () => {
    const cluster = statedCluster(sketch)
    await cluster.close('--allow', 'mill/silo -> mill/sieve:8080', '--allow', 'mill/hopper -> mill/silo:8080')
    cluster.record({ workloads, calls })
    expect(await cluster.evaluate('mill/silo', 'mill/sieve', '--port', '8080')).toBe(0)
    expect(await cluster.evaluate('mill/hopper', 'mill/silo', '--port', '8080')).toBe(0)
  })

  test('does not hold back the files that must be applied before it goes', async () => {
    const cluster = statedCluster(sketch)
    expect((await cluster.close()).code).toBe(1)
    expect((await cluster.print()).out).toContain('policy apply')
  })

  test('admits its calls without further rules once the user keeps it', async () => {
    const cluster = statedCluster(sketch)
    const [{ id }] = openRulesOf(await cluster.review('--start', 'mill'))
    await cluster.review('--start', 'mill', '--allow', id)
    expect((await cluster.close()).code).toBe(0)
    expect(existsSync(cluster.path('policies/mill/mill.sieve-deployment.networkpolicy.yaml'))).toBe(true)
    expect(existsSync(cluster.path('policies/mill/mill.silo-deployment.networkpolicy.yaml'))).toBe(false)
  })
})

test('an open policy that a controller owns offers no removal', async () => {
  const owner = ', ownerReferences: [{apiVersion: example.org/v1, kind: Store, name: silo, uid: u, controller: true}]'
  const cluster = statedCluster({
    workloads,
    calls,
    objects: policy('silo', `${selecting('silo')}, egress: [{}]`, owner),
  })
  const [{ choices }] = openRulesOf(await cluster.review('--start', 'mill'))
  expect(choices.map(({ verb }) => verb)).toEqual(['allow'])
})

describe('an open rule that several handwritten policies repeat', () => {
  const policies = {
    hopper: policy('hopper', `${selecting('hopper')}, egress: [{}]`),
    sieve: policy('sieve', `${selecting('sieve')}, ${admitting('hopper')}, egress: [{}]`),
    silo: policy('silo', `${selecting('silo')}, ${admitting('sieve')}, egress: [{}]`),
    nothing: policy('nothing', 'podSelector: {}, policyTypes: [Ingress, Egress]'),
  }
  async function start(files: Record<string, string> = policies, recorded = calls) {
    const cluster = statedCluster({ workloads, calls: recorded })
    for (const [name, text] of Object.entries(files)) cluster.write(`policies/${name}.yaml`, text)
    const items = openRulesOf(await cluster.review('-n', 'mill'))
    return { cluster, items, id: items[0].id }
  }

  test('is one item, whose removal keeps the usual connections and nothing else', async () => {
    const { cluster, items, id } = await start()
    expect(items.map(({ title }) => title)).toEqual(['mill/hopper, mill/sieve and mill/silo → everyone, every port'])
    const after = await cluster.review('-n', 'mill', '--remove', id)
    expect(after.items.filter(({ kind }) => kind === 'denied' || kind === 'open')).toEqual([])
    expect(await cluster.evaluate('mill/hopper', 'mill/sieve', '--port', '8080')).toBe(0)
    expect(await cluster.evaluate('mill/sieve', 'mill/silo', '--port', '8080')).toBe(0)
    expect(await cluster.evaluate('mill/silo', '203.0.113.9', '--port', '443')).toBe(1)
  })

  test('leaves an unexplained call a question', async () => {
    const hopper = policy('hopper', `${selecting('hopper')}, ${admitting('silo')}, egress: [{}]`)
    const { cluster, id } = await start({ ...policies, hopper }, [...calls, lateCall])
    const { items } = await cluster.review('-n', 'mill', '--remove', id)
    const denied = items.filter(({ kind }) => kind === 'denied')
    expect(denied.map(({ title }) => title)).toEqual(['mill/silo → mill/hopper:8080'])
  })

  test('lets one of the rules stay', async () => {
    const { cluster, items, id } = await start()
    const kept = items[0].facts[0].members.find(({ title }) => title.startsWith('mill/silo'))
    expect(openRulesOf(await cluster.review('-n', 'mill', '--remove', id, '--allow', kept.id))).toEqual([])
    expect(await cluster.evaluate('mill/silo', '203.0.113.9', '--port', '443')).toBe(0)
    expect(await cluster.evaluate('mill/sieve', '203.0.113.9', '--port', '443')).toBe(1)
  })

  test('is not joined with a rule for other ports', async () => {
    const silo = policy('silo', `${selecting('silo')}, ${admitting('sieve')}, egress: [{ports: [{port: 443}]}]`)
    expect((await start({ ...policies, silo })).items).toHaveLength(2)
  })

  test('takes the file of a policy that has no other rule with it', async () => {
    const { cluster, id } = await start()
    await cluster.review('-n', 'mill', '--remove', id)
    expect(Object.keys(policies).filter((name) => !existsSync(cluster.path(`policies/${name}.yaml`)))).toEqual([
      'hopper',
    ])
  })

  test('takes only that policy out of a file with several', async () => {
    const { cluster, id } = await start({ all: Object.values(policies).join('') })
    await cluster.review('-n', 'mill', '--remove', id)
    const names = [...cluster.read('policies/all.yaml').matchAll(/metadata: \{name: (\w+)/g)].map(([, name]) => name)
    expect(names).toEqual(['sieve', 'silo', 'nothing'])
  })

  test('leaves a policy without a rule if nothing else isolates its pods', async () => {
    const nothing = policy('nothing', 'podSelector: {}, policyTypes: [Ingress, Egress], egress: [{}]')
    const { cluster, id } = await start({ ...policies, nothing })
    await cluster.review('-n', 'mill', '--remove', id)
    expect(existsSync(cluster.path('policies/nothing.yaml'))).toBe(true)
    expect(await cluster.evaluate('mill/hopper', '203.0.113.9', '--port', '443')).toBe(1)
  })
})

test('a handwritten default deny without a rule for DNS gets a warning if the input lacks cluster DNS', async () => {
  const cluster = statedCluster({ workloads, calls })
  cluster.write('policies/deny.yaml', policy('deny', 'podSelector: {}, policyTypes: [Ingress, Egress]'))
  const review = (...words: string[]) =>
    cluster.run('policy', 'review', './policies', '-n', 'mill', '--flows', './flows.jsonl', ...words)
  cluster.write('policies/out.yaml', policy('out', 'podSelector: {}, egress: [{ports: [{port: 8080}]}]'))
  expect((await review()).out).toMatch(/no egress rule of mill has port 53/)
  const dns = 'podSelector: {}, policyTypes: [Egress], egress: [{ports: [{port: 53, protocol: UDP}]}]'
  cluster.write('policies/dns.yaml', policy('dns', dns))
  expect((await review()).out).not.toMatch(/has port 53/)
})
