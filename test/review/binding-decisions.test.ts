/** No command offers the rule for a connection that a denial or a guarantee forbids. */
import { rmSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { createContext } from '#diagnosis/context/context'
import { indexDirectory } from '#flows/directory'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import { flowsFileReader } from '#flows/file/read-flows-file'
import { draftPolicy } from '#query/builder/draft-policy'
import { prepareFlows } from '#query/builder/recorded-flows'
import { reviewPolicy } from '#query/builder/review-policy'
import { queryAllowRule } from '#query/dependency/allow-rule'
import { feedFromFiles } from '#sources/object-feed'
import { flowsOf, objectsOf } from '../support/cluster-sketch'
import { policy } from '../support/review'
import { statedCluster } from '../support/stated-cluster'

const sketch = {
  workloads: ['shop/web', 'shop/api', 'shop/db'],
  calls: [
    ['shop/web', 'shop/db', 8080],
    ['shop/api', 'shop/db', 8080],
  ],
  objects:
    '---\n{apiVersion: v1, kind: Service, metadata: {name: db, namespace: shop}, spec: {clusterIP: 10.96.0.5, selector: {app: db}, ports: [{port: 8080}]}}\n',
} as const
const from = ['--from', './cluster.yaml', '--from', './policies']
const said = /blocked\s+on\s+purpose\s+\("intrusion"\)/

describe.each(['denial', 'guarantee'])('a %s', (kind) => {
  /** shop/web calls the database, and has its address in a setting. */
  async function blockedShop() {
    const cluster = statedCluster(sketch)
    const setting = "image: x, env: [{name: DB_ADDR, value: 'db:8080'}], ports"
    cluster.write(
      'cluster.yaml',
      objectsOf(sketch).replace('image: x, ports', setting).replace('image: x, ports', setting),
    )
    const { items } = await cluster.review('-n', 'shop')
    const { id } = items.flatMap(({ connections }) => connections).find(({ source }) => source.endsWith('/web'))
    const decision = [
      ...(kind === 'denial' ? ['--deny', id] : ['--never', 'shop/web -> shop/db']),
      '--reason',
      'intrusion',
    ]
    await cluster.review('-n', 'shop', ...decision, '--allow', 'usual')
    return cluster
  }

  test('is what explain and policy eval print in place of a rule', async () => {
    const { run } = await blockedShop()
    for (const words of ['explain shop/web shop/db', 'explain shop/web', 'policy eval shop/deploy/web shop/svc/db']) {
      const { out } = await run(...words.split(' '), ...from)
      expect(out).toMatch(said)
      expect(out).not.toMatch(/podSelector|Fix +(?:add|allow)/)
    }
    expect((await run('explain', 'shop/web', 'shop/api:8080', ...from)).out).toContain('podSelector')
  })

  test('may be the cause of a block if the input lacks the decisions', async () => {
    const { run, path, read, write } = await blockedShop()
    for (const file of ['decisions', 'access']) rmSync(path(`policies/portolan-${file}.txt`))
    expect((await run('explain', 'shop/web', 'shop/db', ...from)).out).toMatch(/blocked\s+on\s+purpose/)
    const carrier = 'policies/zz-shop.default-deny-ingress.networkpolicy.yaml'
    write(carrier, read(carrier).replace('portolan.dev/decisions', 'example.org/other'))
    expect((await run('explain', 'shop/web', 'shop/db', ...from)).out).toMatch(/Fix +the block may be intended/)
  })

  test('keeps a recorded and declared connection out of the drafts of generate', async () => {
    const { run } = await blockedShop()
    const words = ['generate', 'networkpolicy', '-n', 'shop', '--flows', './flows.jsonl', '--declared', ...from]
    expect(await run(...words, '--output-dir', './drafts')).toMatchObject({ code: 0, err: expect.stringMatching(said) })
    const evaluate = async (client: string) =>
      (await run('policy', 'eval', client, 'shop/svc/db', '--from', './cluster.yaml', '--from', './drafts')).code
    expect([await evaluate('shop/deploy/web'), await evaluate('shop/deploy/api')]).toEqual([1, 0])
    expect(await run(...words, '--merge', 'namespace')).toMatchObject({
      code: 0,
      err: expect.stringContaining('not merged'),
    })
  })

  test('binds the builder', async () => {
    const { path } = await blockedShop()
    const feed = await feedFromFiles([path('cluster.yaml'), path('policies')])
    feed.close()
    const context = createContext(feed.read(), { decisionFiles: feed.read().decisionFiles })
    const directory = indexDirectory(directoryOfCluster(context.cluster))
    const flows = flowsFileReader('flows').add(flowsOf(sketch))
    const { yaml } = draftPolicy({ context, directory, flows, manifests: [] }, 'shop/Deployment/db', {
      kind: 'networkpolicy',
    })
    const review = (text: string) => reviewPolicy(context, prepareFlows(context, flows, directory), text)
    expect(review(yaml).denied.count).toBe(0)
    expect(
      review(yaml)
        .findings.map(({ message }) => message)
        .join(),
    ).toMatch(said)
    const open = review(policy('db', 'podSelector: {matchLabels: {app: db}}\ningress: [{}]', 'shop'))
    expect(open.findings.map(({ code }) => code)).toContain('generate.allows-blocked')
    expect(queryAllowRule(context, { source: 'shop/deploy/web', to: 'shop/svc/db' })).toEqual({
      isDenied: true,
      note: expect.stringMatching(said),
    })
  })
})

test('a draft allows cluster DNS over TCP, although the record has only UDP', async () => {
  const { run } = statedCluster(sketch)
  const objects = ['--from', 'samples/review/cluster.yaml']
  await run(
    'generate',
    'networkpolicy',
    '-A',
    '--flows',
    'samples/review/flows.jsonl',
    ...objects,
    '--output-dir',
    './drafts',
  )
  const evaluate = async (server: string) =>
    (await run('policy', 'eval', 'shop/deploy/web', server, ...objects, '--from', './drafts')).code
  expect([await evaluate('kube-system/svc/kube-dns:53'), await evaluate('8.8.8.8:53')]).toEqual([0, 1])
})
