import { expect, test } from 'vitest'
import { type Recording, waitForCapture } from './wait-for-nodes'

test('a pod that starts after the wait has a start time that does not precede the capture', async () => {
  const recording = {
    recorder: { nodes: () => ['node-a'] },
    reports: { nodes: new Map([['node-a', { hasCaptured: true }]]) },
  } as unknown as Recording
  const setting = { signal: new AbortController().signal, timeoutMs: 1000, remedy: '', skipsNodes: true, say() {} }
  const capturedAt = Date.now()
  expect(await waitForCapture(recording, setting)).toEqual([])
  const roundedStartTime = Math.floor(Date.now() / 1000) * 1000
  expect(roundedStartTime).toBeGreaterThanOrEqual(capturedAt)
})
