import { expect, test } from 'vitest'
import { type Directory, emptyDirectory, indexDirectory, type KnownPod } from './directory'
import { leftoverOf } from './leftover'
import type { ObservedFlow } from './observed-flow'

const address = '10.244.1.34'
const formerOwner = { namespace: 'data', name: 'redis-1', workload: { kind: 'StatefulSet', name: 'redis' } }
const nearest = { kind: 'pod', namespace: 'data', name: 'redis-1' } as const
const deleted: KnownPod = {
  ...formerOwner,
  uid: 'old',
  labels: {},
  hasAllLabels: true,
  addresses: [address],
  isHostNetwork: false,
  nodeName: 'a',
  startedAt: 1,
  lastSeen: 90,
  isDead: true,
  diedAt: 90,
  deathReason: 'marked',
  ports: null,
}
const next: KnownPod = { ...deleted, name: 'other', uid: 'new', isDead: false, diedAt: null, deathReason: null }
const retry: ObservedFlow = {
  firstSeen: 100,
  lastSeen: 200,
  hits: 5,
  pod: { namespace: 'shop', name: 'api', uid: 'api', address: '10.244.1.2', workload: null, labels: {} },
  direction: 'EGRESS',
  protocol: 'TCP',
  ownPort: null,
  peerAddress: address,
  peerPort: 6379,
  decision: 'DROP',
  peer: null,
  outcome: { kind: 'rejected', reason: 'ended-before', nearest },
}
const nodes = [{ name: 'a', addresses: ['192.168.0.1'], podNetworks: ['10.244.1.0/24'] }]
const ofWorld = { isFromCilium: true, outcome: { kind: 'never-held' } } as const

type Case = [title: string, flow: Partial<ObservedFlow>, directory: Partial<Directory>]
const judge = (flow: Case[1], directory: Case[2]) =>
  leftoverOf(indexDirectory({ ...emptyDirectory, ...directory }), { ...retry, ...flow })

test.each<Case>([
  ['a failed retry', {}, { pods: [deleted] }],
  ['a late reply', { ownPort: 8080, peerPort: 51_234 }, { pods: [deleted] }],
  ['a datagram', { protocol: 'UDP', decision: 'ALLOW' }, { pods: [deleted] }],
  [
    'a retry just before another pod got the address',
    { outcome: { kind: 'rejected', reason: 'started-after', nearest: { ...nearest, name: 'other' } } },
    { pods: [deleted, { ...next, startedAt: 201 }] },
  ],
])('%s is a leftover of the deleted pod', (_, flow, directory) => {
  expect(judge(flow, directory)).toEqual({ formerOwner })
})

test('the flow names the former owner when the objects have only the next one', () => {
  expect(judge({}, { pods: [{ ...next, startedAt: null }] })?.formerOwner?.name).toBe('redis-1')
})

test('a flow that names only the next owner is a leftover of an unknown pod', () => {
  expect(judge({ outcome: { kind: 'rejected', reason: 'started-after', nearest } }, {})).toEqual({
    formerOwner: undefined,
  })
})

test('Hubble shows a vacant pod address without its former owner', () => {
  expect(judge(ofWorld, { nodes })).toEqual({ formerOwner: undefined })
})

const silent = { since: 0, workloads: [], agents: [{ node: 'a', health: 'silent', source: 'bpf', lost: {} }] } as const
const merged = { count: 9, ports: [1, 6379], hasOtherEnds: false, hasOtherNames: false }

test.each<Case>([
  ['a connection that opened', { decision: 'ALLOW' }, { pods: [deleted] }],
  ['a denied packet that arrives at a pod', { direction: 'INGRESS' }, { pods: [deleted] }],
  ['a packet to the next owner', {}, { pods: [deleted, { ...next, startedAt: 150 }] }],
  ['a packet to a pod whose reports stopped', {}, { pods: [{ ...deleted, deathReason: 'stale' }] }],
  ['a packet to a pod of a silent agent', {}, { pods: [{ ...next, startedAt: null }], history: silent }],
  ['a packet to an outside address', { ...ofWorld, peerAddress: '10.9.0.1' }, { nodes }],
  ['a summary of several addresses', { detail: { merged } }, { pods: [deleted] }],
  [
    'a packet to a deleted Service',
    { outcome: { kind: 'rejected', reason: 'ended-before', nearest: { ...nearest, kind: 'service' } } },
    {},
  ],
])('%s is not a leftover', (_, flow, directory) => {
  expect(judge(flow, directory)).toBeUndefined()
})
