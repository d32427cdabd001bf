/** A namespace without recent flows has one status under `-A` and `-n`, and a way to READY. */
import { expect, test } from 'vitest'
import { type ClusterSketch, flowsOf } from '../support/cluster-sketch'
import { statedCluster } from '../support/stated-cluster'

const shop = { workloads: ['shop/web', 'shop/db'], calls: [['shop/web', 'shop/db', 8080]] } as const
const objects = '---\n{apiVersion: v1, kind: Namespace, metadata: {name: lab}}\n'

/** lab/tool has called the shop until a month before the end of the record. */
function withOldCalls(sketch: ClusterSketch) {
  const cluster = statedCluster(sketch)
  const old = flowsOf({ ...sketch, calls: [['lab/tool', 'shop/db', 8080]] }).replaceAll('2026-11', '2026-10')
  cluster.write('flows.jsonl', old + flowsOf(sketch))
  return cluster
}

test('a namespace without workloads needs no flows', async () => {
  const { close, review } = withOldCalls({ ...shop, ended: ['lab/tool'], objects })
  await close('--allow', 'all')
  expect([(await review()).status, (await review('-n', 'lab')).status]).toEqual(['ready', 'ready'])
})

test('a namespace whose workload has never run is READY once that is accepted', async () => {
  const { close, review } = statedCluster({ ...shop, workloads: [...shop.workloads, 'lab/tool'] })
  expect((await review('--start', 'all', '--allow', 'usual')).status).toBe('unknown')
  expect([(await close()).status, (await review('-n', 'lab')).status]).toEqual(['ready', 'ready'])
})

test('a namespace whose flows have stopped is unknown in both scopes', async () => {
  const { review } = withOldCalls({ ...shop, workloads: [...shop.workloads, 'lab/tool'] })
  await review('--start', 'all', '--allow', 'all', '--since', '2026-10-01T00:00:00Z')
  expect([(await review()).status, (await review('-n', 'lab')).status]).toEqual(['unknown', 'unknown'])
  expect((await review('-n', 'lab')).codes).toContain('workload-unseen')
})

test('a record that has ended before the reviewed period is unknown, with the flag that resolves it', async () => {
  const { close, review, print } = statedCluster(shop)
  const late = ['--since', '2026-12-01T00:00:00Z']
  await close()
  const { items } = await review(...late)
  const accepting = items.filter(({ kind }) => kind === 'unseen').flatMap(({ id }) => ['--allow', id])
  expect((await review(...late, ...accepting)).status).toBe('unknown')
  const [, since] = /--since\s+(\S+)/.exec((await print(...late)).out) ?? []
  expect((await review('--since', since)).status).toBe('ready')
})
