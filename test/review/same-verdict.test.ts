/** The verdict depends only on the files and the objects: not on the command, and not on an earlier run. */
import { execFileSync } from 'node:child_process'
import { describe, expect, test } from 'vitest'
import { addressOf, deployment } from '../support/cluster-sketch'
import { statedCluster } from '../support/stated-cluster'

const access = 'policies/portolan-access.txt'
const platform = 'platform | kind=NetworkPolicy dns=kube-system/k8s-app=kube-dns'
const workloads = ['web', 'api', 'db'].map((name) => `workload shop/${name} Deployment app=${name} | ports=8080`)
const manifests = ['--from', './apps.yaml']

/** The workloads have the label `tier`, which their selectors lack. */
async function compiledShop(lines: readonly string[], ...flags: string[]) {
  const shop = statedCluster({ workloads: [], calls: [] })
  const tiers = { web: 'front', api: 'back', db: 'data' }
  const apps = Object.entries(tiers).map(([name, tier]) => deployment(`shop/${name}`, `, tier: ${tier}`))
  shop.write('apps.yaml', apps.join(''))
  shop.write(access, ['format 3', platform, 'namespace shop', ...lines, ...workloads, ''].join('\n'))
  const policy = (...words: string[]) => shop.run('policy', ...words, './policies', ...flags)
  return { ...shop, policy, first: await policy('compile') }
}

describe('the labels in the manifests decide whether two ends overlap', () => {
  test('a denial of a label is no conflict for a line whose workload lacks it', async () => {
    const shop = await compiledShop(
      ['allow shop/web -> shop/api:8080', 'deny shop/web -> shop/tier=data'],
      ...manifests,
    )
    expect([shop.first.code, (await shop.policy('compile', '--check')).code]).toEqual([0, 0])
  })

  test('a line for a label is refused if a denied workload has it', async () => {
    const shop = await compiledShop(['deny shop/web -> shop/db'], ...manifests)
    const before = shop.read(access)
    const refusal = { code: 2, err: expect.stringContaining('would admit shop/web → shop/db') }
    expect(await shop.policy('allow', 'shop/web', 'shop/tier=data:8080')).toMatchObject(refusal)
    expect(shop.read(access)).toBe(before)
    expect((await shop.policy('allow', 'shop/web', 'shop/tier=back:8080')).code).toBe(0)
  })

  test('the review agrees with a denial and a guarantee of a label that the workload of a line lacks', async () => {
    const shop = await compiledShop(
      ['allow shop/web -> shop/api:8080', 'deny shop/web -> shop/tier=data'],
      ...manifests,
    )
    shop.write(
      'policies/portolan-decisions.txt',
      'format 3\nnever shop/api -> shop/tier=data\nnever shop/web -> shop/tier=data\n',
    )
    expect((await shop.policy('compile')).code).toBe(0)
    const { out } = await shop.policy('review', '-n', 'shop', '-o', 'json')
    expect(JSON.parse(out).items.filter(({ kind }) => kind === 'open')).toEqual([])
  })

  test('without them, that line keeps a doubt', async () => {
    const shop = await compiledShop(['deny shop/web -> shop/db'])
    expect((await shop.policy('allow', 'shop/web', 'shop/tier=data:8080')).code).toBe(3)
    expect((await shop.policy('compile', '--check')).code).toBe(3)
    expect((await shop.policy('compile', '--check', ...manifests)).code).toBe(1)
  })
})

test('a block that a wider line defeats writes nothing, and its printed command makes room for it', async () => {
  const shop = await compiledShop(['allow shop/* -> shop/db:8080'], ...manifests)
  const before = shop.read(access)
  const { code, out } = await shop.policy('block', 'shop/web', 'shop/db')
  expect([code, shop.read(access)]).toEqual([1, before])
  expect(out).toContain('No file was changed')
  expect(out).toMatch(/admits\s+shop\/web\s+→\s+shop\/db:8080\./)
  expect(out).toContain("portolan policy remove 'shop/*' shop/db:8080")
  expect((await shop.policy('print')).code).toBe(0)
  expect((await shop.policy('remove', 'shop/*', 'shop/db:8080')).code).toBe(0)
  expect((await shop.policy('block', 'shop/web', 'shop/db')).code).toBe(0)
})

describe.each([
  ['without objects', []],
  ['with the manifests', manifests],
])('the removal of a wide line, %s', (_name, flags) => {
  test.each([
    ['shop/*', 'shop/web -> shop/*:8080'],
    ['shop/tier=front', 'shop/web -> shop/db:8080'],
  ])('for %s succeeds beside the line %s, and names it', async (client, wanted) => {
    const shop = await compiledShop([`allow ${client} -> shop/db:8080`, `allow ${wanted}`], ...flags)
    const { code, out } = await shop.policy('remove', client, 'shop/db:8080')
    expect([code, out]).toEqual([0, expect.stringMatching(/stays,\s+and\s+allows\s+shop\/web/)])
    expect(shop.read(access)).toContain(`allow ${wanted}`)
  })

  test('fails beside a line for all of its clients', async () => {
    const shop = await compiledShop(['allow shop/tier=front -> shop/db:8080', 'allow shop/* -> shop/db:8080'], ...flags)
    expect((await shop.policy('remove', 'shop/tier=front', 'shop/db:8080')).code).toBe(1)
  })

  test('fails if no line has those words, and another has a part', async () => {
    const shop = await compiledShop(['allow shop/web -> shop/*:8080'], ...flags)
    expect((await shop.policy('remove', 'shop/*', 'shop/db:8080')).code).toBe(1)
  })
})

test.each([
  ['internet', '0.0.0.0/0:443'],
  ['81.2.69.7:443', '81.2.69.0/24:443'],
])('allow names the denial of %s, which the rule for %s leaves out', async (denied, server) => {
  const shop = await compiledShop([`deny shop/web -> ${denied}`, 'deny shop/api -> internet'], ...manifests)
  const words = (await shop.policy('allow', 'shop/web', server)).out.replaceAll(/\s+/g, ' ')
  expect(words).toContain('apart from the denied addresses')
  expect(words.match(/The denial of \S+ → [^:]+/g)).toEqual([`The denial of shop/web → ${denied.split(':')[0]}`])
})

test('a dump of the applied policies in the repository is no second version of the files', async () => {
  const shop = await compiledShop(['allow shop/web -> shop/api:8080'], ...manifests)
  execFileSync('git', ['init', '-q', shop.path('.')])
  const marker = 'policies/portolan-cluster.txt'
  shop.write(marker, `${shop.read(marker).replace(/^manifests.*/m, '')}\nmanifests ..\n`)
  shop.write('dumps/applied.yaml', (await shop.policy('print')).out.replaceAll('8080', '9090'))
  expect((await shop.policy('compile', '--check')).code).toBe(3)
  expect((await shop.policy('compile', '--check', '--from', './dumps/applied.yaml')).code).toBe(0)
})

test('the acceptance of something else with the title of a denied set does not excuse its rule', async () => {
  const shop = await compiledShop(['deny shop/web -> shop/db:8000-8099'], ...manifests)
  const spec = '{podSelector: {}, policyTypes: [Ingress, Egress], ingress: [{}], egress: [{}]}'
  shop.write(
    'policies/open.yaml',
    `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {namespace: shop, name: open}, spec: ${spec}}`,
  )
  shop.write('policies/portolan-decisions.txt', 'format 3\naccept 87654321 shop/web → shop/db:8000-8099\n')
  expect(await shop.policy('compile')).toMatchObject({ code: 1, out: expect.stringContaining('shop/open admits') })
})

describe.each([
  ['without objects', []],
  ['with the manifests', manifests],
])('a mistyped port, %s', (_name, flags) => {
  const mistyped = () => compiledShop(['allow shop/web -> shop/api:8008'], ...flags)

  test('has status 3 in every later run and command', async () => {
    const shop = await mistyped()
    const later = [['compile'], ['compile', '--check'], ['allow', 'shop/web', 'shop/api:8008']]
    expect(shop.first.code).toBe(3)
    for (const words of later) expect([words, (await shop.policy(...words)).code]).toEqual([words, 3])
    expect((await shop.policy('print')).err).toContain('shop/api:8008')
  })

  test('is settled by the printed line', async () => {
    const shop = await mistyped()
    const [line] = /platform \|.*/.exec(shop.first.out)
    shop.write(access, shop.read(access).replace(/^platform.*/m, line))
    expect([(await shop.policy('compile')).code, (await shop.policy('compile', '--check')).code]).toEqual([0, 0])
  })

  test('leaves no trace once it is corrected', async () => {
    const shop = await mistyped()
    shop.write(access, shop.read(access).replace(/^(allow .*):8008/m, '$1:8080'))
    expect((await shop.policy('compile')).code).toBe(0)
    expect(shop.read(access)).not.toContain('unchecked')
  })
})

test('a doubt that the objects have settled does not return in a pipeline without them', async () => {
  const shop = await compiledShop([])
  expect((await shop.policy('allow', 'shop/web', '10.20.0.5:5432')).code).toBe(3)
  expect((await shop.policy('compile', '--check')).code).toBe(3)
  shop.record({ workloads: ['shop/web', 'shop/api', 'shop/db'], calls: [] })
  expect((await shop.policy('compile', '--from', './cluster.yaml')).code).toBe(0)
  expect((await shop.policy('compile', '--check')).code).toBe(0)
})

test('only a private address inside the stored ranges of the cluster raises a doubt', async () => {
  const objects =
    '---\n{apiVersion: v1, kind: Service, metadata: {namespace: shop, name: api}, spec: {clusterIP: 10.96.4.7, selector: {app: api}, ports: [{port: 8080}]}}\n'
  const shop = statedCluster({ workloads: ['shop/web', 'shop/api'], calls: [], objects })
  shop.write(access, 'format 3\nnamespace shop\nallow shop/web -> shop/api:8080\n')
  expect((await shop.run('policy', 'compile', './policies', '--from', './cluster.yaml')).code).toBe(0)
  const allow = async (server: string) => (await shop.run('policy', 'allow', 'shop/web', server, './policies')).code
  expect([await allow('10.20.0.5:5432'), await allow('10.97.0.5:5432')]).toEqual([0, 3])
})

describe('the denial of an address that an allowed pod has', () => {
  const sketch = { workloads: ['shop/web', 'shop/api'], calls: [] }
  const [web, api] = sketch.workloads.map((id) => addressOf(sketch, id))
  const objects = ['--from', './cluster.yaml']

  async function shopWith(...lines: string[]) {
    const shop = statedCluster(sketch)
    shop.write(access, ['format 3', 'namespace shop', 'allow shop/web -> shop/api:8080', ...lines, ''].join('\n'))
    const policy = (...words: string[]) => shop.run('policy', ...words, './policies')
    return { ...shop, policy, first: await policy('compile', ...objects) }
  }

  test('is no conflict if a review has written it for a former holder', async () => {
    expect((await shopWith(`deny ${web} -> shop/api:8080 | date=2026-11-09`)).first.code).toBe(0)
  })

  test('is a conflict if it is typed', async () => {
    const { first } = await shopWith(`deny ${web} -> shop/api:8080`)
    expect(first).toMatchObject({ code: 1, out: expect.stringMatching(/admit\s+shop\/web\s+→\s+shop\/api/) })
  })

  test.each([
    [web, 'shop/api:8080'],
    ['shop/web', `${api}:8080`],
  ])('stays a doubt after policy block %s %s without the objects', async (client, server) => {
    const { policy } = await shopWith()
    expect((await policy('block', client, server)).code).toBe(3)
    const doubt = { code: 3, out: expect.stringContaining('A pod has the address') }
    expect([await policy('compile', ...objects), await policy('compile', ...objects)]).toMatchObject([doubt, doubt])
  })
})

test('the doubt of a typed denial is settled by the printed line', async () => {
  const shop = await compiledShop(['allow shop/web -> shop/api:8080', 'deny shop/web -> 10.20.0.5'])
  const { code, out } = await shop.policy('compile', '--check')
  const [, number, line] = /replace\s+\S+access\.txt:(\d+)\s+with:\s+(deny .*)/.exec(out)
  expect([shop.first.code, code, (await shop.policy('print')).err]).toEqual([3, 3, expect.stringContaining(line)])
  shop.write(
    access,
    shop
      .read(access)
      .split('\n')
      .with(Number(number) - 1, line)
      .join('\n'),
  )
  expect([(await shop.policy('compile')).code, (await shop.policy('compile', '--check')).code]).toEqual([0, 0])
})

const networkPolicy = (name: string, spec: string, labels = ''): string =>
  `---\n{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {namespace: shop, name: ${name}, labels: {${labels}}}, spec: {${spec}}}\n`

describe('a future pod with the selector of a workload and a further label', () => {
  const canary = '{matchLabels: {app: api, track: canary}}'

  test('counts if a denial names both', async () => {
    const lines = ['allow shop/web -> shop/api:8080', 'deny shop/web -> shop/app=api,track=canary']
    const { first } = await compiledShop(lines, ...manifests)
    expect(first).toMatchObject({ code: 2, err: expect.stringContaining('would admit') })
  })

  test('counts if a handwritten rule names both', async () => {
    const shop = await compiledShop([], ...manifests)
    shop.write('policies/portolan-decisions.txt', 'format 3\nnever shop/web -> shop/track=canary\n')
    shop.write(
      'policies/canary.yaml',
      networkPolicy('in', `podSelector: ${canary}, ingress: [{from: [{podSelector: {}}]}]`) +
        networkPolicy('out', `podSelector: {}, policyTypes: [Egress], egress: [{to: [{podSelector: ${canary}}]}]`),
    )
    expect((await shop.policy('compile')).code).toBe(1)
    expect((await shop.policy('review', '-n', 'shop')).out).toContain('1 guarantee is violated')
  })

  test('counts as soon as the manifests have it', async () => {
    const shop = await compiledShop(
      ['allow shop/web -> shop/api:8080', 'deny shop/web -> shop/tier=data'],
      ...manifests,
    )
    shop.write('apps.yaml', shop.read('apps.yaml').replace('tier: back', 'tier: data'))
    expect((await shop.policy('compile', '--check')).code).toBe(1)
  })
})

describe('a NetworkPolicy that only the cluster has', () => {
  const open = 'podSelector: {}, policyTypes: [Ingress, Egress], ingress: [{}], egress: [{}]'

  async function shopBeside(objects: string, ...lines: string[]) {
    const shop = statedCluster({ workloads: ['shop/web', 'shop/api'], calls: [], objects })
    shop.write(access, ['format 3', ...lines, ''].join('\n'))
    const policy = (...words: string[]) => shop.run('policy', ...words, './policies', '--from', './cluster.yaml')
    await policy('compile')
    return policy
  }

  test('fails each command if it defeats a denial, which is stored and printed', async () => {
    const policy = await shopBeside(networkPolicy('debug', open), 'namespace shop')
    const failure = { code: 1, out: expect.stringMatching(/shop\/debug\s+admits/) }
    expect(await policy('block', 'shop/web', 'shop/api')).toMatchObject(failure)
    expect(await policy('compile', '--check')).toMatchObject(failure)
    expect(await policy('print')).toMatchObject({ code: 1, out: expect.stringContaining('kind: NetworkPolicy') })
  })

  test('fails a line if it isolates an end that the files leave open', async () => {
    const closing = networkPolicy('closed', 'podSelector: {}, policyTypes: [Ingress]')
    const policy = await shopBeside(closing, 'namespace shop | ingress=open')
    expect((await policy('allow', 'shop/web', 'shop/api:8080')).code).toBe(1)
  })

  test('does not count if the next apply deletes it', async () => {
    const policy = await shopBeside(networkPolicy('debug', open, 'portolan.dev/owner: a1b2'), 'namespace shop')
    expect((await policy('block', 'shop/web', 'shop/api')).code).toBe(0)
  })
})

test('the removal of the only line of a group is refused, until the printed command names the group', async () => {
  const shop = await compiledShop([], ...manifests)
  const member = 'workload shop/web Deployment app=web | ports=8080 group=shop/*'
  const line = 'allow shop/web -> 203.0.113.7:443 | by=bulk'
  shop.write(access, ['format 3', platform, 'namespace shop', 'group shop/*', line, member, ''].join('\n'))
  expect((await shop.policy('compile')).code).toBe(0)
  const remedy = "policy remove 'shop/*' 203.0.113.7:443"
  for (const flags of [manifests, []]) {
    const refusal = await shop.run('policy', 'remove', 'shop/web', '203.0.113.7:443', './policies', ...flags)
    expect(refusal).toMatchObject({ code: 2, err: expect.stringContaining(remedy) })
  }
  expect((await shop.policy('remove', 'shop/*', '203.0.113.7:443')).code).toBe(0)
  expect(shop.read(access)).not.toContain('allow')
})

test('--allow usual does not restore a stated line that policy remove has deleted', async () => {
  const shop = statedCluster({ workloads: ['shop/web', 'shop/api'], calls: [['shop/web', 'shop/api', 8080]] })
  await shop.close('--allow', 'shop/web -> shop/api:8080')
  expect(shop.read('policies/shop/portolan-access.txt')).not.toContain('by=bulk')
  expect((await shop.run('policy', 'remove', 'shop/web', 'shop/api:8080', './policies')).code).toBe(0)
  expect((await shop.review('--allow', 'usual')).code).toBe(1)
  expect(await shop.evaluate('shop/deploy/web', 'shop/deploy/api:8080')).toBe(1)
})

test.each([
  ['without objects', []],
  ['with the manifests', manifests],
])('a typed group that widens a line into a guarantee is refused, %s', async (_name, flags) => {
  const shop = await compiledShop(['allow shop/web -> shop/db:8080 | by=bulk'], ...flags)
  shop.write('policies/portolan-decisions.txt', 'format 3\nnever shop/api -> shop/db\n')
  const grouped = shop.read(access).replace(/^workload shop\/web .*/m, '$& group=shop/*\ngroup shop/*')
  shop.write(access, grouped)
  const { code, out } = await shop.policy('compile')
  expect([code, out, shop.read(access)]).toEqual([1, expect.stringContaining('no file was changed'), grouped])
})
