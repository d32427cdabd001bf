import { expect, test } from 'vitest'
import { matchAllFlowsFilter } from '#flows/filter'
import { openBrokerClient } from '../../src/cli/broker/broker-client'
import { readBrokerDirectory } from '../../src/cli/broker/broker-directory'
import { runWords } from '../support/run-words'
import { flowPost, podPost, servicePost } from './messages'
import { openBroker } from './running-broker'

test('generating for one namespace reads only related pods, and gives the same policy', async ({ onTestFinished }) => {
  const broker = await openBroker()
  onTestFinished(broker.stop)
  const time = '2026-09-10T11:00:00'
  const addPod = (namespace: string, name: string, ip: string, start = '2026-09-01T00:00:00Z') =>
    broker.send(
      '/pod/spec',
      podPost({ namespace, name, ip, start, seen: '2026-09-10T12:00:00', labels: { app: namespace } }),
    )
  await addPod('shop', 'web', '10.1.0.1')
  await addPod('data', 'db', '10.2.0.1')
  await addPod('data', 'same-labels', '10.2.0.2')
  await addPod('other', 'unrelated', '10.9.0.1')
  const peers = ['10.2.0.1', '10.3.0.1', '10.96.0.1', '203.0.113.1']
  await broker.send(
    '/api/v1/flows',
    peers.map((peer) => flowPost({ namespace: 'shop', pod: 'web', ip: '10.1.0.1', peer, time })),
  )
  await addPod('other', 'next-owner', '10.2.0.1', '2026-09-10T11:30:00Z')
  await addPod('late', 'late-peer', '10.3.0.1')
  await addPod('late', 'late-neighbor', '10.3.0.2')
  await addPod('queue', 'backend', '10.4.0.1')
  await broker.send('/svc/spec', servicePost({ namespace: 'queue', name: 'queue', ip: '10.96.0.1' }))

  const client = openBrokerClient({ broker: broker.url })
  const scope = { namespace: 'shop', flows: (await broker.store.flows(matchAllFlowsFilter, { limit: 10 })).rows }
  const { pods } = await readBrokerDirectory(client, scope)
  expect(
    pods
      .map(({ name }) => name)
      .sort()
      .join(' '),
  ).toBe('backend db late-neighbor late-peer next-owner same-labels web')

  const generate = (...words: string[]) => runWords(['generate', 'networkpolicy', ...words, '--broker', broker.url])
  const one = await generate('shop/web')
  expect(one.out).toContain('app: late')
  expect(one.out).toBe((await generate('-A')).out)

  const dns = { namespace: 'kube-system', name: 'kube-dns' }
  await broker.send('/pod/spec', podPost({ ...dns, ip: '192.168.0.53', seen: time, hostNetwork: true }))
  await broker.send('/svc/spec', servicePost({ ...dns, ip: '10.96.0.10' }))
  expect((await generate('shop/web', '--allow-dns')).out).toContain('192.168.0.53/32')
})
