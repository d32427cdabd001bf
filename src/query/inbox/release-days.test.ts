import { expect, test } from 'vitest'
import { releaseDaysOf } from './release-days'

const web = { namespace: 'shop', kind: 'Deployment', name: 'web' }
const pod = (revision: string, day: string, namespace = 'shop') => ({
  namespace,
  workload: web,
  labels: { 'pod-template-hash': revision },
  startedAt: Date.parse(day) * 1000,
})

test('a release is the first pod of a later revision, and a restart is none', () => {
  const pods = [pod('b', '2026-03-09'), pod('a', '2026-03-01'), pod('a', '2026-03-03'), pod('b', '2026-03-05')]
  expect(releaseDaysOf([...pods, pod('c', '2026-03-07', 'other')], web)).toEqual(['2026-03-05'])
})
