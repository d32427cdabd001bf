import { expect, test } from 'vitest'
import { createFlowBatch, type Observation } from './flow-source'

test('a batch that waits for a slow broker keeps further traffic apart if the peer IP could have changed owner', () => {
  const batch = createFlowBatch()
  const pod = { namespace: 'shop', name: 'db', address: '10.1.0.1' }
  const common = {
    pod,
    direction: 'INGRESS',
    protocol: 'TCP',
    peer: '10.2.0.1',
    decision: 'ALLOW',
    connections: 0,
    bytes: 100,
  }
  for (const [openedAt, time] of [
    [1e6, 5e6],
    [2e6, 5.1e6],
    [8e6, 18e6],
  ])
    batch.add({ ...common, openedAt, time } as Observation)
  expect(batch.take()).toMatchObject([
    { time: 5e6, bytes: 200 },
    { time: 18e6, bytes: 100 },
  ])
})
