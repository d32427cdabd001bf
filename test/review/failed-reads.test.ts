/** A read that fails is never an empty answer, and the result is that of the files on disk. */
import { symlinkSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { loadAll } from 'js-yaml'
import { expect, onTestFinished, test } from 'vitest'
import { openPolicies } from '#sources/policies/open-policies'
import { printEndLine } from '#wire/stream-end'
import { version } from '../../src/cli/version'
import { flowsOf, objectsOf } from '../support/cluster-sketch'
import { policy } from '../support/review'
import { statedCluster } from '../support/stated-cluster'

const sketch = { workloads: ['shop/web', 'shop/db'], calls: [['shop/web', 'shop/db', 8080]] } as const
const objects = { isLive: true, items: loadAll(objectsOf(sketch)).filter(Boolean), gaps: [] }

function whole(text: string): string {
  const rows = text.split('\n').filter(Boolean)
  return [...rows.map((row) => `${row}\n`), printEndLine(rows.length)].join('')
}

/** Reviews through a broker that has these responses, by the last part of their path. */
async function reviewThrough(responses: Record<string, readonly [number, object]>) {
  const all = {
    server: [200, { hasObjects: true, isSample: false }],
    objects: [200, objects],
    version: [200, { broker: version }],
    services: [200, whole('')],
    pods: [200, whole('')],
    workloads: [200, { items: [] }],
    namespaces: [200, { items: [] }],
    agents: [200, { items: [] }],
    memory: [200, { now: Date.parse('2027-01-01T00:00:00Z') * 1000, pods: [] }],
    connections: [200, whole(flowsOf(sketch))],
    ...responses,
  }
  const server = createServer(({ url = '' }, response) => {
    const [status, body] = all[url.split('?')[0].split('/').at(-1)] ?? [404, {}]
    response.writeHead(status, { connection: 'close' }).end(typeof body === 'string' ? body : JSON.stringify(body))
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => void server.close())
  const broker = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  return statedCluster(sketch).run('policy', 'review', './policies', '-n', 'shop', '--broker', broker)
}

test.each([
  ['objects', 408],
  ['objects', 500],
  ['agents', 408],
])('the review ends if the request for the %s gets %d', async (path, status) => {
  const result = await reviewThrough({ [path]: [status, { detail: 'the request timed out' }] })
  expect(result).toMatchObject({ code: 2, out: '', err: expect.stringContaining('the request timed out') })
})

test('a broker of an earlier release ends the review with one message, which has its version', async () => {
  expect(await reviewThrough({ version: [200, { broker: '0.12.0' }] })).toMatchObject({
    code: 2,
    err: expect.stringMatching(/^portolan: the broker at \S+ has version 0\.12\.0, .*; upgrade the broker\n$/),
  })
})

test('without the permission to read the objects, the review goes on and says so', async () => {
  const { code, out } = await reviewThrough({ objects: [403, { detail: 'use the read token' }] })
  expect([code, out]).toEqual([1, expect.stringContaining('no permission to read')])
})

test('a kind whose list has failed makes the review unknown, and a forbidden one is named', async () => {
  const gap = { reason: 'unreadable', kind: 'Ingress', message: 'ingresses cannot be listed', hint: 'try again' }
  const failed = await reviewThrough({ objects: [200, { ...objects, gaps: [{ ...gap, failure: 'timeout' }] }] })
  expect(failed).toMatchObject({ code: 3, out: '' })
  expect((await reviewThrough({ objects: [200, { ...objects, gaps: [gap] }] })).out).toContain('in full: Ingress')
})

test('the review prints the age of old objects, and the warning of their broker', async () => {
  const { out } = await reviewThrough({ objects: [200, { ...objects, ageSeconds: 12, warning: 'Cannot watch pods' }] })
  expect(out).toMatch(/12 seconds old.*Cannot watch pods/s)
  expect((await reviewThrough({ objects: [200, { ...objects, ageSeconds: 0 }] })).out).not.toContain('seconds old')
})

test('a broken link to the decisions is an error', async () => {
  const { path, review } = statedCluster(sketch)
  symlinkSync('moved.txt', path('policies/portolan-decisions.txt'))
  expect(await review()).toMatchObject({ code: 2, err: expect.stringContaining('broken symbolic link') })
})

test.each([
  ['debug.yaml', policy('debug', 'podSelector: {}\ningress: [{}]', 'shop')],
  ['team/portolan-decisions.txt', 'deny shop/web -> shop/db\n'],
])('%s must not appear while a review waits, unlike a file that it does not read', async (file, text) => {
  const { path, write } = statedCluster(sketch)
  const store = await openPolicies(path('policies'), {}, 'shop')
  const unedited = { workspace: new Map([['shop', store.filesOf('shop')]]), paths: new Map() }
  write('policies/README.md', 'The policies of the shop\n')
  await store.write(unedited)
  write(`policies/${file}`, text)
  await expect(store.write(unedited)).rejects.toThrow(`${file} is new`)
})

test('files that Flux cannot build are not READY', async () => {
  const { write, close, print } = statedCluster(sketch)
  write('.git/HEAD', '')
  write(
    'sync.yaml',
    `apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: prod, namespace: flux-system}
spec: {path: ./policies, prune: true, sourceRef: {kind: GitRepository, name: ops}}
`,
  )
  write('policies/db.yaml', policy('db', 'podSelector: {matchLabels: {app: db}}', 'shop'))
  expect((await close()).code).toBe(0)
  write('policies/.portolan.yaml', 'ignore: []\n')
  expect(await print()).toMatchObject({ code: 3, out: expect.stringContaining('.sourceignore') })
  write('.sourceignore', '.portolan.yaml\n')
  expect((await print()).code).toBe(0)
})
