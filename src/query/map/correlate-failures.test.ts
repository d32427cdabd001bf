import { expect, test } from 'vitest'
import { indexDirectory } from '#flows/directory'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import { parseInputs } from '#query/analyze'
import { observedMap } from './observed-map'
import { queryTop } from './top-connections'
import type { TrafficEndpoint, TrafficTotal } from './traffic-total'
import { failureOf, visibleGraph } from './visible-graph'

const text = `
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: v1
kind: Pod
metadata: {name: web, namespace: shop, labels: {app: web}}
spec: {containers: [{name: web, image: web}]}
status: {phase: Running, podIP: 10.244.1.5}
`
const context = parseInputs({ manifests: [{ name: 'web.yaml', text }] })
const directory = indexDirectory(directoryOfCluster(context.cluster))
const endpoint = (kind: TrafficEndpoint['kind'], name: string): TrafficEndpoint => ({
  kind,
  namespace: 'shop',
  name,
  workload: null,
})
const [client, web, service] = [endpoint('pod', 'client'), endpoint('pod', 'web'), endpoint('service', 'web')]
const at = (seconds: number): number => (1_800_000_000 + seconds) * 1e6

const refusedCall: TrafficTotal = {
  own: client,
  peer: service,
  ownAddresses: [],
  peerAddresses: [],
  isIngress: false,
  protocol: 'TCP',
  port: 80,
  isDropped: true,
  connections: 50,
  bytes: null,
  detail: { failure: 'refused' },
  firstSeen: at(0),
  lastSeen: at(100),
}
const refusal: TrafficTotal = { ...refusedCall, own: web, peer: client, isIngress: true, port: 8081 }
const success = (seconds: number): TrafficTotal => ({
  ...refusedCall,
  isDropped: false,
  detail: null,
  lastSeen: at(seconds),
})

/** The failures on the map, after a check that `top` lists the same ones. */
function failuresOf(sums: readonly TrafficTotal[]): readonly string[] {
  const newest = at(300)
  const series = sums.map((sum) => ({
    ...sum,
    buckets: 1,
    firstEver: at(0),
    previousConnections: 0,
    previousFirst: null,
    previousLast: null,
  }))
  const activity = { since: at(0), until: newest, bucketMicros: 300e6, series, recordedSince: at(0), newest }
  const describe = (to: string, port: string, isCurrent = false): string =>
    `${to} ${port} ${isCurrent ? 'failing' : 'ended'}`
  const onMap = observedMap(sums, directory, newest)
    .edges.filter(({ dropped }) => dropped > 0)
    .map(({ to, port, isFailing }) => describe(to, port, isFailing))
    .sort()
  const { items } = queryTop(context, directory, activity, { by: 'bytes', limit: 10 }).failing
  expect(items.map(({ to, port, isCurrent }) => describe(to.id, port, isCurrent)).sort()).toEqual(onMap)
  return onMap
}

test('the records of both ends of a refused call to a Service are one failure', () => {
  expect(failuresOf([refusedCall, refusal])).toEqual(['shop/Pod/web 8081/TCP failing'])
})

test.each([
  ['unanswered', 'denied'],
  ['refused', 'denied'],
  ['unanswered', 'unanswered'],
] as const)('a call to a Service that is %s, and %s at its backend, is one failure', (atClient, atServer) => {
  const sums = [
    { ...refusedCall, detail: { failure: atClient } },
    { ...refusal, port: 8080, detail: { failure: atServer } },
  ]
  expect(failuresOf(sums)).toEqual(['shop/Pod/web 8080/TCP failing'])
})

test.each<[string, TrafficTotal[]]>([
  ['it happened at another time', [{ ...refusal, lastSeen: at(20) }]],
  ['the Service does not select the pod', [{ ...refusal, own: endpoint('pod', 'db') }]],
  ['the client also calls that port directly', [refusal, { ...refusedCall, peer: web, port: 8081 }]],
  ['the client also fails at another port of the Service', [refusal, { ...refusedCall, port: 81 }]],
])('a refusal at a pod is not attributed to the Service if %s', (_, others) => {
  expect(failuresOf([refusedCall, ...others])).toContain('shop/Service/web 80/TCP failing')
})

test('a call that a policy denies ends at the workload of the Service, like the calls that work', () => {
  const { nodes } = observedMap([{ ...refusedCall, detail: { failure: 'denied' } }, success(50)], directory, at(300))
  expect(nodes.map(({ id }) => id).sort()).toEqual(['shop/Pod/client', 'shop/Pod/web'])
})

test.each([
  { failures: 2, lastSuccess: 900, drawn: [undefined, 'allowed'] },
  { failures: 80, lastSuccess: 900, drawn: ['earlier', 'mixed'] },
  { failures: 2, lastSuccess: 50, drawn: ['earlier', 'mixed'] },
])('an ended failure is not drawn if the edge has worked since, and mostly: %o', ({ failures, lastSuccess, drawn }) => {
  const direct = { peer: web, port: 8080 }
  const sums = [
    { ...refusedCall, ...direct, connections: failures, firstSeen: at(99) },
    { ...success(lastSuccess), ...direct },
  ]
  const options = { inside: null, hidden: [], focus: null, showsDns: true, showsServices: false, showsHubs: true }
  const [link] = visibleGraph(observedMap(sums, directory, at(5000)), options).links
  expect([failureOf(link?.edges ?? []), link?.verdict]).toEqual(drawn)
})

test('a corrected targetPort ends the failure at both ends', () => {
  expect(failuresOf([refusedCall, refusal, success(160)])).toEqual(['shop/Pod/web 8081/TCP ended'])
})

test('a later success ends a failure that did not repeat', () => {
  const once = { ...refusedCall, connections: 1, firstSeen: at(295), lastSeen: at(295) }
  expect(failuresOf([once, success(300)])).toEqual(['shop/Service/web 80/TCP ended'])
})

test.each<[string, Partial<TrafficTotal>, Partial<TrafficTotal>]>([
  ['the last failure is only seconds old', { lastSeen: at(290) }, {}],
  ['the pause is no longer than usual between its failures', { connections: 3 }, {}],
  ['another client succeeded', {}, { own: endpoint('pod', 'other') }],
  ['another port succeeded', {}, { port: 81 }],
  ['the peer is outside the cluster', { peer: endpoint('internet', '') }, { peer: endpoint('internet', '') }],
])('a failure remains current despite a later success if %s', (_, failure, later) => {
  expect(
    failuresOf([
      { ...refusedCall, ...failure },
      { ...success(300), ...later },
    ]),
  ).toEqual([expect.stringMatching(/failing$/)])
})
