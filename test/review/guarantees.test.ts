import { cpSync } from 'node:fs'
import { expect, test } from 'vitest'
import { deployment } from '../support/cluster-sketch'
import { decisions, guarded, market, never, reporting } from '../support/stated-cases'
import { statedCluster } from '../support/stated-cluster'

test('a guarantee is a line of the decisions, and holds in a closed cluster', async () => {
  const { review, read } = await guarded()
  expect(read(decisions)).toContain(`\nnever ${never} | reason="card data"\n`)
  expect(await review()).toMatchObject({
    code: 0,
    summary: { patterns: { guarantees: [{ pattern: never, status: 'holds' }] } },
  })
})

test('an applied policy violates it too, although the files keep it', async () => {
  const { review, write, path } = await guarded()
  cpSync(path('policies'), path('applied'), { recursive: true })
  write('applied/reporting.yaml', reporting())
  const { code, items } = await review('--from', './applied')
  expect([code, items.filter((one) => one.code === 'guarantee-violated').length]).toEqual([1, 1])
})

test('a usual connection against it stays an item, which only an exception allows', async () => {
  const cluster = await guarded({ ...market, calls: [...market.calls, ['dev/tool', 'payments/api', 8080]] })
  const { code, items } = await cluster.review('--allow', 'all')
  expect([code, items.map(({ title, choices }) => [title, choices.map(({ verb }) => verb)])]).toEqual([
    1,
    [['dev/tool → payments/api:8080', ['deny']]],
  ])
  const exception = 'dev/tool -> payments/api:8080'
  expect(await cluster.review('--allow', items[0].id)).toMatchObject({
    code: 2,
    err: expect.stringContaining(`except ${exception} |`),
  })
  expect((await cluster.review('--allow', exception)).code).toBe(2)
  expect(await cluster.review('--never', never, '--except', exception, '--allow', exception)).toMatchObject({
    code: 0,
    items: [],
  })
  const { summary } = await cluster.review('--base', './base')
  expect(summary.patterns.narrowed).toEqual([{ guarantee: never, pattern: exception, reason: null }])
})

test.each(['dev/* -> payments/*:*', '* -> payments/db:5432', 'dev/tool -> *:9100'])(
  '%s overlaps it, so it is refused',
  async (pattern) => {
    const { review, read } = await guarded()
    const before = read(decisions)
    expect(await review('--allow', pattern)).toMatchObject({
      code: 2,
      err: expect.stringContaining(`the guarantee '${never}' forbids`),
    })
    expect(read(decisions)).toBe(before)
  },
)

test('only an edit of the file lifts it, and that leads the review of the change', async () => {
  const { review, print, read, write } = await guarded()
  expect(await review('--remove', never)).toMatchObject({
    code: 2,
    err: expect.stringMatching(/portolan-decisions.txt:\d/),
  })
  write(decisions, read(decisions).replace(/^never .*\n/m, ''))
  expect((await review('--base', './base')).summary.patterns.lifted).toEqual([{ pattern: never, reason: 'card data' }])
  expect((await print('--base', './base')).out).toMatch(/^READY +The change lifts 1 guarantee\./)
})

test('the trial that a review prints keeps it, and the same trial without --except violates it', async () => {
  const cluster = await guarded()
  cluster.record({ ...market, workloads: [...market.workloads, 'dev/fresh'] })
  const { items } = await cluster.review('--from', './base')
  const { command } = items.find(({ code }) => code === 'workload-unseen')
  expect(command).toBe('portolan policy trial dev/deployment/fresh --except payments')
  const violations = async (...except: string[]) => {
    const { out } = await cluster.run(
      'policy',
      'trial',
      'dev/fresh',
      ...except,
      '--from',
      './cluster.yaml',
      '--from',
      './base',
    )
    cluster.write('trial.yaml', out)
    const trial = await cluster.review('--from', './base', '--from', './trial.yaml')
    return trial.items.filter(({ code }) => code === 'guarantee-violated').map(({ facts }) => facts[0].state)
  }
  expect([await violations('--except', 'payments'), await violations()]).toEqual([[], ['trial']])
})

test('a change that gives a named workload the label of a rule violates its guarantee', async () => {
  const { review, write, copyPolicies } = await guarded()
  const rule =
    '{podSelector: {matchLabels: {out: yes-please}}, policyTypes: [Egress], egress: [{to: [{ipBlock: {cidr: 203.0.114.0/24}}], ports: [{port: 443}]}]}'
  write(
    'policies/out.yaml',
    `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: out, namespace: shop}, spec: ${rule}}`,
  )
  write('policies/web.yaml', deployment('shop/web'))
  expect((await review('--never', 'shop/web -> internet')).codes).not.toContain('guarantee-violated')
  copyPolicies('before')
  write('policies/web.yaml', deployment('shop/web', ', out: yes-please'))
  expect((await review('--base', './before')).codes).toContain('guarantee-violated')
})

test('a mistake in a typed line has its place and column', async () => {
  const { review, write } = await guarded()
  write(decisions, 'deny dev -> payments/*\n')
  expect(await review()).toMatchObject({
    code: 2,
    err: expect.stringMatching(/decisions.txt:1: deny 'dev -> payments\/\*', column 1/),
  })
})

test('a workload on the host network is named as not covered', async () => {
  const agent = deployment('dev/agent').replace('spec: {containers', 'spec: {hostNetwork: true, containers')
  const { summary } = await (await guarded({ ...market, objects: agent })).review()
  expect(summary.patterns.guarantees[0].hostNetwork).toEqual(['dev/agent'])
})

test('a violation does not advise starting a namespace that has no workload', async () => {
  const objects = '---\n{apiVersion: v1, kind: Namespace, metadata: {name: empty}}\n'
  const cluster = statedCluster({ workloads: ['shop/web', 'shop/db'], calls: [['shop/web', 'shop/db', 8080]], objects })
  await cluster.close('--allow', '* -> shop/db:9000')
  const { items } = await cluster.review('--never', 'empty/* -> shop/db')
  expect(items.find(({ code }) => code === 'guarantee-violated').facts[0].openNamespaces).toEqual([])
})
