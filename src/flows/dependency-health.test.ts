import { expect, test } from 'vitest'
import { outside } from '../../test/support/review'
import { assessDependency } from './dependency-health'
import type { StoredFlow } from './flow'
import { wholeDayHistory } from './flow-history'
import { microsPerSecond } from './instant'

test.each([
  ['its own node', 'node-a', 'recovered'],
  ['another node', 'node-b', 'failing'],
])('seven minutes after a pod last refused %s (%s), the dependency is %s', (_, name, state) => {
  const flow = {
    ...outside('db', 'INGRESS', '10.244.1.1', { decision: 'DROP' }),
    hits: 4,
    peer: { kind: 'node', namespace: '', name, workload: null },
    detail: { node: 'node-a', failure: 'refused' },
  } as StoredFlow
  const now = flow.lastSeen + 420 * microsPerSecond
  expect(assessDependency({ key: '', own: [wholeDayHistory(flow)], atServers: [] }, now)?.health.state).toBe(state)
})
