/** `policy review` and `--base` with neither flows nor a broker. */
import { readdirSync, readFileSync, rmSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { deployment } from '../support/cluster-sketch'
import { statedCluster } from '../support/stated-cluster'

const policy = (name: string, spec: string): string =>
  `---\napiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {namespace: shop, name: ${name}}\nspec: {${spec}}\n`
const defaultDeny = policy('deny', 'podSelector: {}, policyTypes: [Ingress]')
const dbAdmits = (client: string): string =>
  policy(
    client,
    `podSelector: {matchLabels: {app: db}}, ingress: [{from: [{podSelector: {matchLabels: {app: ${client}}}}], ports: [{port: 8080}]}]`,
  )
const closed = defaultDeny + dbAdmits('api')
const publicWeb = policy('public', 'podSelector: {matchLabels: {app: web}}, ingress: [{}]')
const workloads = `${deployment('shop/web')}${deployment('shop/db')}${deployment('shop/api').replace('image: x', 'image: x, env: [{name: DB_URL, value: "http://db:8080"}]')}---
{apiVersion: v1, kind: Service, metadata: {namespace: shop, name: db}, spec: {selector: {app: db}, ports: [{port: 8080}]}}
`

/** In both versions, shop/api declares a call to shop/db. */
function repository(head: string, base = head, edit = (text: string) => text) {
  const files = statedCluster({ workloads: [], calls: [] })
  for (const [side, policies] of Object.entries({ head, base })) {
    files.write(`${side}/apps/workloads.yaml`, edit(workloads))
    files.write(`${side}/network/policies.yaml`, edit(policies))
  }
  const review = (...words: string[]) => files.run('policy', 'review', './head', ...words)
  const firstId = async () => JSON.parse((await review('-n', 'shop', '-o', 'json')).out).items[0].id
  return { ...files, review, firstId, compare: (...words: string[]) => review('--base', './base', ...words) }
}

const ending = (code: number, text: string) => ({ code, out: expect.stringContaining(text) })

describe('a repository', () => {
  test.each([
    ['no policy', '', 3, 'shop: no default deny'],
    ['correct policies', closed, 3, 'shop: a default deny only for ingress'],
    ['a peer that matches nothing', closed + dbAdmits('wbe'), 3, 'No match'],
    ['a cut declared connection', defaultDeny, 1, '1 declared connection is denied'],
    ['a cut in an open namespace', dbAdmits('web'), 1, '1 declared connection is denied'],
    ['an open rule', closed + policy('all', 'podSelector: {}, ingress: [{}]'), 1, '1 rule is open'],
  ])('with %s', async (_, policies, code, text) => {
    expect(await repository(policies).review()).toMatchObject(ending(code, text))
  })

  test.each([
    ['81.2.69.0/24:443', 'connection-unknown'],
    ['81.2.69.0/24:8443', 'connection-denied'],
  ])('a declared call to a name beside a line for %s gives %s', async (server, code) => {
    const withName = (text: string): string => text.replace('http://db:8080', 'https://pay.partner.io')
    const { write, run, review } = repository('', '', withName)
    write('head/network/portolan-access.txt', `format 3\nnamespace shop\nallow shop/api -> ${server}\n`)
    expect((await run('policy', 'compile', './head')).code).toBe(0)
    const { items } = JSON.parse((await review('-n', 'shop', '-o', 'json')).out)
    expect(items.map((item) => item.code).filter((own) => own.startsWith('connection-'))).toEqual([code])
  })

  test.each([
    ['81.2.69.0/24', 443, 'connection-unknown'],
    ['10.20.1.15/32', 443, 'connection-unknown'],
    ['81.2.69.0/24', 8443, 'connection-denied'],
  ])('a declared call to a name beside a handwritten rule for %s on %i gives %s', async (cidr, port, code) => {
    const withName = (text: string): string => text.replace('http://db:8080', 'https://pay.partner.io')
    const { write, run, review } = repository('', '', withName)
    const spec = { podSelector: {}, egress: [{ to: [{ ipBlock: { cidr } }], ports: [{ port }] }] }
    const policy = { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', spec }
    write('head/network/partner.yaml', JSON.stringify({ ...policy, metadata: { name: 'partner', namespace: 'shop' } }))
    write('head/network/portolan-access.txt', 'format 3\nnamespace shop\n')
    await run('policy', 'compile', './head')
    const { items } = JSON.parse((await review('-n', 'shop', '-o', 'json')).out)
    const ofName = items.filter(({ title }) => title.includes('pay.partner.io'))
    expect(ofName.map((item) => item.code)).toEqual([code])
  })

  test("a declared call to a name works under the review's line for the range of that name", async () => {
    const withName = (text: string): string => text.replace('http://db:8080', 'https://orders.example.com')
    const { write, run, review } = repository('', '', withName)
    const line = 'allow shop/api -> 10.20.0.0/16:443 | by=id for=orders.example.com'
    write('head/network/portolan-access.txt', `format 3\nnamespace shop\n${line}\n`)
    await run('policy', 'compile', './head')
    const { items } = JSON.parse((await review('-n', 'shop', '-o', 'json')).out)
    expect(items.filter(({ code }) => code.startsWith('connection-'))).toEqual([])
  })

  test('a guarantee is judged without an assumed default deny, and is stored', async () => {
    const { review } = repository(closed)
    expect(await review('--never', 'shop/web -> shop/db')).toMatchObject(ending(3, 'holds'))
    await review('--never', 'shop/web -> internet')
    expect(await review()).toMatchObject(ending(1, '1 guarantee is violated'))
  })

  test.each([
    ['id', 'closed', defaultDeny],
    ['id', 'open', dbAdmits('web')],
    ['pattern', 'closed', defaultDeny],
    ['pattern', 'open', dbAdmits('web')],
  ])('an allowed %s repairs a cut in the %s namespace, and closes nothing', async (form, _, policies) => {
    const { review, firstId, compare } = repository(policies)
    const word = form === 'id' ? await firstId() : 'shop/api -> shop/db:8080'
    expect(await review('--allow', word)).toMatchObject({ code: 3, err: '' })
    expect(JSON.parse((await compare('-o', 'json')).out).access).toMatchObject([{ change: 'added' }])
  })

  test('a denial applies in a namespace without a default deny', async () => {
    const { review, firstId, write } = repository(dbAdmits('web'))
    await review('--deny', await firstId())
    write('head/network/policies.yaml', '')
    expect((await review()).out).toMatch(/^Still open shop.api → shop.db:8080/m)
    write('head/network/policies.yaml', dbAdmits('api'))
    expect(await review()).toMatchObject(ending(1, 'The rules admit 1 connection that the files deny'))
    expect(await review('--allow', await firstId())).toMatchObject({ code: 3, err: '' })
  })

  test('an open rule can be accepted, and cannot be removed', async () => {
    const { review, firstId } = repository(closed + policy('all', 'podSelector: {}, ingress: [{}]'))
    const id = await firstId()
    expect((await review('--remove', id)).err).toContain('needs recorded traffic')
    expect(await review('--allow', id)).toMatchObject(ending(3, 'everyone → every pod of shop'))
  })

  test.each(['--start=all', '--allow=usual', '--allow=all', '--direction=egress', '--web'])(
    '%s is refused',
    async (flag) => {
      expect(await repository('').review(flag)).toMatchObject({
        code: 2,
        err: expect.stringContaining('needs recorded traffic'),
      })
    },
  )
})

test('the JSON of applied policies keeps the items that need a record, with the status of the text', async () => {
  const { run } = repository(closed + policy('inside', 'podSelector: {}, ingress: [{from: [{podSelector: {}}]}]'))
  const review = (output: string) => run('policy', 'review', '-n', 'shop', '--from', './head', '-o', output)
  const [json, text] = [await review('json'), await review('text')]
  expect([json.code, text.code]).toEqual([3, 3])
  const wide = JSON.parse(json.out).items.find(({ code }) => code === 'rule-wide')
  expect(text.out).not.toContain(wide.id)
})

describe('a change', () => {
  test('that cuts DNS for a workload without calls prints an id that the plain review takes for that workload', async () => {
    const { write, run } = statedCluster({ workloads: [], calls: [] })
    const recording = 'test/recordings/0.12.0/policies'
    for (const file of readdirSync(recording)) {
      const text = readFileSync(`${recording}/${file}`, 'utf8')
      write(`base/${file}`, text)
      write(`head/${file}`, file.includes('default-deny-egress') ? text.replace(/\n {2}egress:.*/s, '\n') : text)
    }
    const review = (...words: string[]) =>
      run('policy', 'review', './head', '--from', 'samples/review/cluster.yaml', ...words)
    const listCuts = async () =>
      JSON.parse((await review('--base', './base', '-o', 'json')).out).items.filter(({ kind }) => kind === 'denied')
    const cuts = await listCuts()
    expect(cuts).toMatchObject([{ title: 'shop/db → cluster DNS:53/UDP and TCP' }])
    await review('--allow', cuts[0].id)
    expect(await listCuts()).toEqual([])
  })

  test.each([
    ['changes nothing', closed, closed, 0, 'READY      No traffic was checked.'],
    ['opens one connection', closed, closed + dbAdmits('web'), 0, 'Access gained'],
    ['closes an undeclared connection', closed + dbAdmits('web'), closed, 3, 'Access lost'],
    ['adds a workload', closed, closed + deployment('shop/new'), 0, 'No traffic was checked.'],
    ['cuts a declared connection', closed, defaultDeny, 1, 'shop/api → shop/db:8080'],
    ['lifts a default deny', closed, dbAdmits('api'), 1, 'is removed'],
    ['lifts it with a rule', closed, closed + policy('all', 'podSelector: {}, ingress: [{}]'), 1, 'every pod of shop'],
    ['opens one workload to everyone', closed, closed + publicWeb, 0, 'a new rule is permissive: everyone → shop/web'],
    ['closes a namespace', '', closed, 3, 'the record cannot show'],
    ['edits a namespace without workloads', defaultDeny.replace('shop', 'pay'), '', 3, 'no workload in pay'],
  ])('that %s', async (_, base, head, code, text) => {
    expect(await repository(head, base).compare()).toMatchObject(ending(code, text))
  })

  test('that violates a guarantee fails', async () => {
    const { write, compare } = repository(closed + dbAdmits('web'), closed)
    for (const side of ['base', 'head']) write(`${side}/portolan-decisions.txt`, 'deny shop/web -> shop/db\n')
    expect(await compare()).toMatchObject(ending(1, 'never shop/web -> shop/db'))
  })

  test('of manifests without a namespace is judged in default', async () => {
    const { compare } = repository(defaultDeny, closed, (text) => text.replaceAll('namespace: shop, ', ''))
    expect(await compare()).toMatchObject(ending(1, 'default/api → default/db:8080'))
    expect(await compare('-n', 'pay')).toMatchObject({ code: 2, err: expect.stringContaining('the namespace pay') })
  })

  test('that deletes a rule from a record passes only without its line, also if the repository lacks its client', async () => {
    const { close, read, write, copyPolicies, path, run } = statedCluster({
      workloads: ['shop/web', 'shop/db'],
      calls: [['shop/web', 'shop/db', 8080]],
    })
    await close()
    write('policies/workloads.yaml', deployment('shop/db'))
    copyPolicies('base')
    for (const file of readdirSync(path('policies/shop')))
      if (file.includes('web')) rmSync(path(`policies/shop/${file}`))
    const compare = () => run('policy', 'review', './policies', '--base', './base')
    expect(await compare()).toMatchObject(ending(1, 'would not allow shop/web'))
    const access = 'policies/shop/portolan-access.txt'
    write(access, read(access).replace(/^allow shop\/web.*\n/m, ''))
    await run('policy', 'compile', './policies')
    expect(await compare()).toMatchObject(ending(0, '- allow shop/web'))
  })
})

describe.each([
  ['Pod', 'v1'],
  ['Job', 'batch/v1'],
  ['ReplicaSet', 'apps/v1'],
  ['ReplicationController', 'v1'],
  ['Rollout', 'argoproj.io/v1alpha1'],
])('a change of a %s', (kind, apiVersion) => {
  function tool(app: string): string {
    const own = { role: 'tool' }
    const template = { metadata: { labels: { ...own, app } }, spec: { containers: [{ name: 'main', image: 'x' }] } }
    const selector = kind === 'ReplicationController' ? own : { matchLabels: own }
    const metadata = { namespace: 'shop', name: 'tool', ...template.metadata }
    const spec = kind === 'Pod' ? template.spec : { template, ...(kind !== 'Job' && { selector }) }
    return `---\n${JSON.stringify({ apiVersion, kind, metadata, spec })}\n`
  }
  const policies = closed + dbAdmits('admin')

  test('fails if its new labels violate a guarantee', async () => {
    const { write, compare } = repository(policies + tool('admin'), policies + tool('guest'))
    for (const side of ['base', 'head']) write(`${side}/portolan-decisions.txt`, 'deny shop/tool -> shop/db\n')
    expect(await compare()).toMatchObject(ending(1, 'the guarantee forbids'))
  })

  test('lists the access of an added one, and names a removed one', async () => {
    expect((await repository(policies + tool('admin'), policies).compare()).out).toMatch(/shop\/tool\S* +shop\/db/)
    expect((await repository(policies, policies + tool('admin')).compare()).out).toContain('removes these workloads')
  })
})

describe('the statements of a review', () => {
  test('the headline says that the guarantees hold, and which direction is closed', async () => {
    const { out } = await repository(closed).review('--never', 'shop/web -> shop/db')
    expect(out.replaceAll(/\s+/g, ' ')).toContain(
      '1 guarantee holds. Namespace shop has a default deny only for ingress.',
    )
  })

  test('a guarantee that cannot be tested names the cause', async () => {
    const { write, review } = repository(closed)
    write('head/open.yaml.j2', policy('{{ name }}', 'podSelector: {}, ingress: [{}]'))
    const { out } = await review('--never', 'shop/web -> shop/db')
    expect(out).toMatch(/1 guarantee cannot be tested.*Cause .*open\.yaml\.j2/s)
  })

  test('a change whose only rule is wide verifies no other, and its counts name their scope', async () => {
    const { out } = await repository(closed + publicWeb, closed).compare()
    expect(out).not.toContain('Verified')
    expect(out).toMatch(/For the changed namespaces +before +after/)
  })

  test('static pods do not show that cluster DNS is absent, and a constraint creates no pods', async () => {
    const dns = policy(
      'dns',
      'podSelector: {}, egress: [{to: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}}]}]',
    )
    const others = `---
{apiVersion: v1, kind: Pod, metadata: {namespace: kube-system, name: etcd}, spec: {hostNetwork: true, containers: [{name: a, image: x}]}}
---
{apiVersion: constraints.gatekeeper.sh/v1beta1, kind: K8sRequiredLabels, metadata: {namespace: shop, name: labels}}
`
    const { out } = await repository(closed + dbAdmits('wbe') + dns + others).review()
    expect(out).toContain('app=wbe')
    expect(out).not.toMatch(/host-network|K8sRequiredLabels/)
  })
})

describe('a policy that Cilium rejects', () => {
  const rejected = `---
{apiVersion: cilium.io/v2, kind: CiliumClusterwideNetworkPolicy, metadata: {name: lock}, spec: {endpointSelector: {}, ingress: []}}
`
  const title = 'CiliumClusterwideNetworkPolicy lock has no effect'

  test('is an item, and the rest is reviewed', async () => {
    const { code, out } = await repository(defaultDeny + rejected).review()
    expect(code).toBe(1)
    for (const text of ['1 declared connection is denied', 'plugin rejects 1 policy', title])
      expect(out.replaceAll(/\s+/g, ' ')).toContain(text)
  })

  test.each([
    ['adds it', closed + rejected, closed, ending(1, title)],
    ['edits it', closed + rejected.replace('ingress', 'egress'), closed + rejected, ending(1, title)],
    ['leaves it alone', closed + dbAdmits('web') + rejected, closed + rejected, ending(0, 'READY')],
    ['deletes it', closed, closed + rejected, ending(0, 'READY')],
    ['cuts a call beside it', defaultDeny + rejected, closed + rejected, ending(1, 'shop/api → shop/db')],
  ])('in a change that %s', async (_title, head, base, expected) => {
    expect(await repository(head, base).compare()).toMatchObject(expected)
  })
})

test('a directory with only policies gets an error that names the missing input, and --from supplies it', async () => {
  const { run, write } = statedCluster({ workloads: [], calls: [] })
  write('network/policies.yaml', closed)
  write('apps/workloads.yaml', workloads)
  const { code, err } = await run('policy', 'review', './network')
  expect(code).toBe(2)
  expect(err).toMatch(/needs the workloads .* has no manifest of a Deployment.*--context NAME.*--from PATH/s)
  expect((await run('policy', 'review', './network', '--from', './apps')).out).toMatch(
    /^UNKNOWN +No traffic was checked/,
  )
})
