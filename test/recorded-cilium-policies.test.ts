/** Policies generated from the Hubble exports of two real Cilium nodes, compared with what the clients saw. */
import { readFileSync } from 'node:fs'
import { gunzipSync } from 'node:zlib'
import { expect, test } from 'vitest'
import { readFlowsFile } from '#flows/file/read-flows-file'
import type { ObservedFlow } from '#flows/observed-flow'
import { analyze } from '#query/analyze'

const read = (name: string) => gunzipSync(readFileSync(`test/recordings/cilium/${name}.gz`)).toString()
const items = JSON.parse(read('objects.json')).items.filter(
  ({ kind }: { kind: string }) => !kind.endsWith('NetworkPolicy'),
)
const objects = { name: 'objects.json', text: JSON.stringify({ apiVersion: 'v1', kind: 'List', items }) }
const flows = readFlowsFile(read('hubble.jsonl')).value
const { policies } = analyze({ manifests: [objects] }).generate({
  kind: 'ciliumnetworkpolicy',
  allNamespaces: true,
  flows,
})
const applied = analyze({ manifests: [objects, ...policies.map(({ fileName, text }) => ({ name: fileName, text }))] })

test('every successful connection passes, and no denied one does', () => {
  const [dropped = [], passed = []] = [true, false].map((is) =>
    flows.filter((flow) => (flow.decision === 'DROP') === is),
  )
  const withPorts = (flow: ObservedFlow) => flow.protocol !== 'ICMP'
  expect(Math.min(dropped.length, passed.length)).toBeGreaterThan(25)
  expect(applied.audit({ flows: passed.filter(withPorts) })).toMatchObject({
    denied: { flows: 0 },
    unknown: { flows: 0 },
  })
  const retried = dropped.filter(withPorts).map((flow) => ({ ...flow, decision: 'ALLOW' }))
  expect(applied.audit({ flows: retried }).denied.flows).toBe(retried.length)
})

test('the joined verdict of a connection is the outcome that its client saw', () => {
  const rows = read('connections.tsv')
    .split('\n')
    .map((line) => line.split('\t'))
  const outcomes = new Map(
    rows.map(([source, protocol, port, , , , outcome]) => [`${source} ${protocol} ${port}`, outcome]),
  )
  const sent = flows.flatMap(({ pod, protocol, ownPort, direction, decision, peer }) => {
    const outcome = outcomes.get(`${pod.namespace}/${pod.name} ${protocol.toLowerCase()} ${ownPort}`)
    return direction === 'EGRESS' && peer?.kind === 'pod' && outcome ? `${outcome} ${decision}` : []
  })
  expect(new Set(sent)).toEqual(new Set(['ok ALLOW', 'timeout DROP']))
})

test('forwarded node port clients get the world entity, and pings get an ICMP rule', () => {
  const text = policies.find(({ name }) => name === 'web-deployment')?.text
  expect(text).toMatch(/fromEntities:\n +- world/)
  expect(text).not.toContain('10.244.2.186')
  expect(text).toContain('icmps:')
})
