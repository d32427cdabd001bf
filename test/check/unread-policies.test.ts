/** A dump that lists policies without their objects never passes for a cluster without policies. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { stock } from '../support/cilium-shop'
import { entranceCluster, networkPolicy } from '../support/entrance-cluster'
import { runWords } from '../support/run-words'

const listings = {
  'table.txt': 'NAMESPACE   NAME   POD-SELECTOR   AGE\nstore       deny   <none>         3d\n',
  'described.txt':
    'Name:         deny\nNamespace:    store\nSpec:\n  PodSelector:     <none>\n  Policy Types: Ingress\n',
  'stripped.yaml': 'items:\n- metadata: {name: deny, namespace: store}\n  spec: {podSelector: {}}\n',
  'policy-get.json': '[\n  {\n    "endpointSelector": {},\n    "ingress": [{}]\n  }\n]\nRevision: 4\n',
}

async function explainBeside(files: Record<string, string>, ...objects: readonly object[]) {
  const root = mkdtempSync(join(tmpdir(), 'portolan-dump-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const items = [...entranceCluster({ platform: 'Calico with iptables' }), ...objects]
  const all = { ...files, 'cluster.json': JSON.stringify({ apiVersion: 'v1', kind: 'List', items }) }
  for (const [name, text] of Object.entries(all)) writeFileSync(join(root, name), text)
  return runWords(['explain', 'store/till', 'store/stock:7000', '--from', root])
}

test.each(Object.entries(listings))('%s makes the verdict unknown', async (name, text) => {
  expect(await explainBeside({ [name]: text })).toMatchObject({ code: 3, out: expect.stringContaining(name) })
})

test('the objects count, if the dump has them too', async () => {
  const open = networkPolicy(stock, { policyTypes: ['Ingress'], ingress: [{}] })
  expect((await explainBeside(listings, open)).code).toBe(0)
})

test('the values of a chart and a table of pods list no policies', async () => {
  const files = { 'values.yaml': 'networkPolicy:\n  podSelector: {}\n', 'pods.txt': 'NAME   READY\ntill   1/1\n' }
  expect((await explainBeside(files)).code).toBe(0)
})
