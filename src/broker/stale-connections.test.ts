import { expect, test } from 'vitest'
import { buildCluster } from '#objects/manifests/build-cluster'
import { parseManifestText } from '#objects/manifests/parse-text'
import type { NodeReport } from '#wire/agent-report'
import { withoutStaleConnections } from './stale-connections'

const startedAt = Date.parse('2026-09-10T11:00:00Z') * 1000

function isKept(peer: string, idleSince: number | undefined, podAddress = '10.244.1.7'): boolean {
  const objects = `
{apiVersion: v1, kind: Node, metadata: {name: a}, spec: {podCIDRs: [10.244.1.0/24]}, status: {addresses: [{type: InternalIP, address: 192.168.7.1}]}}
---
apiVersion: v1
kind: Pod
metadata: {namespace: shop, name: web, uid: web}
spec: {nodeName: a, containers: [{name: c, image: x}]}
status: {phase: Running, podIP: ${podAddress}, startTime: '2026-09-10T11:00:00Z'}
`
  const report = { flows: [{ direction: 'INGRESS', peer, idleSince }] } as unknown as NodeReport
  const cluster = buildCluster(parseManifestText(objects, 'cluster.yaml').value).value
  return withoutStaleConnections(report, 0, () => cluster).flows.length === 1
}

test.each([
  ['a pod that started before the last packet', '10.244.1.7', startedAt + 1, true],
  ['a pod that started after it', '10.244.1.7', startedAt - 1, false],
  ['a pod address that nobody has', '10.244.1.8', startedAt, false],
  ["a node's bridge", '10.244.1.1', startedAt, true],
  ["a node's tunnel", '10.244.1.0', startedAt, true],
  ['an outside client', '10.50.0.8', startedAt, true],
  ['a vacant address, if its packets were captured', '10.244.1.8', undefined, true],
])('the connection of %s', (_, peer, idleSince, expected) => {
  expect(isKept(peer, idleSince)).toBe(expected)
})

test("an address in a Node's CIDR is kept if the network plugin has its own pools", () => {
  expect(isKept('10.244.1.8', startedAt, '10.244.93.7')).toBe(true)
})
