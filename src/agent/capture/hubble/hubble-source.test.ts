import { appendFileSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { startCaptureClock } from '../capture-clock'
import { createCaptureHealth } from '../capture-health'
import { createFlowBatch } from '../flow-source'
import { openHubbleSource } from './hubble-source'

const namespace = 'k8s:io.kubernetes.pod.namespace=shop'

test.each([
  ['the L7 proxy', 'identity-4711', { identity: 4711, labels: [namespace, 'k8s:app=web'] }],
  ['the L7 proxy for a pod without labels', 'identity-4712', { identity: 4712, labels: [namespace] }],
  ['a pod', '10.244.0.9', { identity: 4711, pod_name: 'web', labels: [namespace, 'k8s:app=web'] }],
  ['the Gateway proxy', 'ingress', { identity: 8, labels: ['reserved:ingress'] }],
  ['the node', '10.244.0.9', { identity: 1, labels: ['reserved:host'] }],
])('a Hubble event for a packet from %s is recorded with the peer %s', async (_, peer, client) => {
  const directory = mkdtempSync(join(tmpdir(), 'portolan-hubble-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const [path, batch] = [join(directory, 'events.log'), createFlowBatch()]
  appendFileSync(path, '')
  const source = openHubbleSource({
    path,
    spool: undefined,
    clock: startCaptureClock(),
    health: createCaptureHealth(console),
  })
  await source.collect(batch, false)
  const flow = {
    time: '2026-09-10T11:00:00Z',
    verdict: 'FORWARDED',
    traffic_direction: 'INGRESS',
    IP: { source: '10.244.0.9', destination: '10.244.0.2' },
    l4: { TCP: { source_port: 40000, destination_port: 80 } },
    source: client,
    destination: { namespace: 'shop', pod_name: 'api' },
  }
  appendFileSync(path, `${JSON.stringify({ flow })}\n`)
  await source.collect(batch, false)
  source.close()
  expect(batch.take()).toMatchObject([{ pod: { name: 'api' }, port: 80, peer }])
})

test('Hubble flows get their Service from socket events, and an unanswered SYN is recorded as a failure', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'portolan-hubble-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const [path, batch, health] = [join(directory, 'events.log'), createFlowBatch(), createCaptureHealth(console)]
  appendFileSync(path, '')
  const source = openHubbleSource({ path, spool: undefined, clock: startCaptureClock(), health })
  await source.collect(batch, false)
  const write = (from: number, to: number, more = {}) => {
    const flow = {
      time: '2026-09-10T11:00:00Z',
      verdict: 'FORWARDED',
      traffic_direction: 'EGRESS',
      IP: { source: '10.0.0.1', destination: '10.0.0.2' },
      l4: { TCP: { source_port: from, destination_port: to, flags: { SYN: true } } },
      source: { namespace: 'shop', pod_name: 'web' },
      ...more,
    }
    appendFileSync(path, `${JSON.stringify({ flow })}\n`)
  }
  const socket = { Type: 'SOCK', socket_cookie: '7' }
  write(0, 80, { ...socket, verdict: 'TRACED', destination_service: { namespace: 'shop', name: 'api' } })
  write(0, 8080, { ...socket, verdict: 'TRANSLATED' })
  for (const port of [40_000, 40_001]) {
    write(port, 8080)
    write(8080, port, { is_reply: true, IP: { source: '10.0.0.2', destination: '10.0.0.1' } })
  }
  write(40_002, 5432)
  write(40_003, 5433, { traffic_direction: undefined })
  await source.collect(batch, false)
  source.close()
  expect(batch.take()).toMatchObject([
    { port: 8080, decision: 'ALLOW', service: { name: 'api' }, starts: [0, 0] },
    { port: 5432, decision: 'DROP', failure: 'unanswered' },
  ])
  expect(health.lost.hubble_unreadable).toBe(1)
})
