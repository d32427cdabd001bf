/** Situations from public reports, in which a platform or a tool departs from what the objects suggest. */
import { cpSync } from 'node:fs'
import { expect, test } from 'vitest'
import { readTree } from '../support/read-tree'
import { statedCluster } from '../support/stated-cluster'

const files = 'test/review-files/reports'
const shop = { workloads: ['shop/web', 'shop/db'], calls: [['shop/web', 'shop/db', 8080]] } as const

test('two kinds of build pod stay two clients, although their labels have digits', async () => {
  const flags = ['-n', 'ci', '--flows', `${files}/builders.jsonl`, '-o', 'json']
  const { items } = JSON.parse((await statedCluster(shop).run('policy', 'review', './policies', ...flags)).out)
  expect(items.map(({ title }) => title).filter((title) => title.includes('example.net'))).toEqual([
    'ci/build-nodejs22 → packages.example.net:443',
    'ci/build-release1 → signing.example.net:443',
  ])
})

test('a denied name has a wildcard of its domain as the closest rule', async () => {
  const from = ['-f', './cluster.yaml', '-f', `${files}/wildcard.yaml`, '--semantics', 'cilium']
  const { code, out } = await statedCluster(shop).run('explain', 'shop/web', 'https://files.eu.example.net', ...from)
  expect([code, out.replaceAll(/\s+/g, ' ')]).toEqual([1, expect.stringContaining('*.example.net matches one label')])
})

test.each([
  JSON.stringify({ 'Src IP': '10.1.0.5', 'Dest IP': '10.1.0.9', 'Dest Port': 80, Proto: 'TCP', Verdict: 'DENY' }),
  'Jan  5 22:08:31 node-b kernel: calico-packet: IN=eth0 OUT=cali1 SRC=10.1.0.5 DST=10.1.0.9 PROTO=TCP SPT=40001 DPT=80 SYN URGP=0',
])("--flows names a plugin's own log, and the way to get flows: %s", async (line) => {
  const { write, review } = statedCluster(shop)
  write('flows.jsonl', `${line}\n`)
  expect(await review()).toMatchObject({
    code: 2,
    err: expect.stringMatching(/plugin's own log.*portolan record.*explain/s),
  })
})

test('on EKS, a new policy has a unique name of at most 57 characters', async () => {
  const long = ['a', 'b'].map((end) => `watch/${'collector-'.repeat(5)}${end}`)
  const sketch = { workloads: long, calls: [[long[0], long[1], 8080]] } as const
  const { path, review } = statedCluster(sketch, '--from', './eks.yaml')
  cpSync(`${files}/eks.yaml`, path('eks.yaml'))
  await review('--start', 'watch', '--allow', 'usual')
  const names = JSON.stringify(readTree(path('policies'))).match(/(?<=name: )collector-[\w-]+/g) ?? []
  expect([...new Set(names)].map(({ length }) => length)).toEqual([57, 57])
})
