import { expect, test } from 'vitest'
import { burstPatternOf } from './export-bursts'
import { createCoverageMeter, noteTime } from './export-coverage'

function patternOfDay(hasEvent: (second: number) => boolean) {
  const { events } = createCoverageMeter()
  for (let second = 0; second < 86_400; second++) if (hasEvent(second)) noteTime(events, 'n1', second * 1e6)
  return burstPatternOf(events.get('n1') ?? new Map())
}

test.each([
  ['ten seconds of each hour', 10, 3600, 24],
  ['29 minutes of each hour', 29 * 60, 3600, 24 * 29],
  ['one minute in five', 60, 300, 288],
])('%s is a sample', (_, length, interval, minutes) => {
  expect(patternOfDay((second) => second % interval < length)).toEqual({
    kind: 'sample',
    coveredMicros: minutes * 60e6,
  })
})

test.each([1, 45, 600, 3600])('a connection every %i seconds is continuous', (interval) => {
  expect(patternOfDay((second) => second % interval < 2)).toEqual({ kind: 'continuous', holes: [] })
})

test('one silence in steady traffic is a hole', () => {
  expect(patternOfDay((second) => second < 6000 || second >= 8400)).toMatchObject({
    holes: [{ from: 6000e6, until: 8400e6 }],
  })
})
