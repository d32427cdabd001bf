import { expect, test } from 'vitest'
import { addTraffic, dayMicros, trafficOf } from './traffic'

function flowOn(day: number) {
  return { direction: 'INGRESS', decision: 'ALLOW', hits: 1, firstSeen: day * dayMicros, lastSeen: day * dayMicros }
}

test('the later days of a connection do not count for another that began on the same day', () => {
  const [regular, single] = [trafficOf(flowOn(1)), trafficOf(flowOn(1))]
  for (const day of [1, 2, 3]) addTraffic(regular, flowOn(day))
  expect([...regular.days]).toEqual([1, 2, 3])
  expect([...single.days]).toEqual([1])
})
