import { expect, test } from 'vitest'
import { assessHealth, type FailureKind, type Observations } from './assess-health'

const at = (seconds: number): number => seconds * 1e6
const events = (from: number, until: number, step = 1) =>
  Array.from({ length: Math.ceil((until - from) / step) }, (_, index) => {
    const time = at(from + index * step)
    return { first: time, last: time, count: 1 }
  })
const failed = (kind: FailureKind, ...range: Parameters<typeof events>) =>
  events(...range).map((one) => ({ ...one, kind }))

test.each<[string, string, number, Observations]>([
  ['healthy', 'nothing fails', 60, { failures: [], opened: events(0, 60) }],
  ['failing', 'every attempt fails', 60, { failures: failed('refused', 30, 60), opened: events(0, 30) }],
  [
    'failing',
    'the client gave up and nothing has worked since',
    400,
    { failures: failed('refused', 0, 9), opened: [] },
  ],
  [
    'failing',
    'an outage follows rare failures',
    320,
    { failures: [...failed('refused', 0, 300, 5), ...failed('refused', 300, 320)], opened: events(0, 300) },
  ],
  [
    'failing',
    'every connection opens and then times out',
    60,
    { failures: failed('timeout', 2, 60), opened: events(0, 60) },
  ],
  [
    'intermittent',
    'every second attempt fails',
    60,
    { failures: failed('refused', 0, 60, 2), opened: events(1, 60, 2) },
  ],
  [
    'intermittent',
    'a failure comes every 100 s and the last is 90 s old',
    490,
    { failures: failed('refused', 0, 500, 100), opened: events(1, 490, 5) },
  ],
  [
    'recovered',
    'an outage is followed by a success',
    31,
    { failures: failed('refused', 0, 30), opened: events(30, 31) },
  ],
  [
    'recovered',
    'two attempts failed among successes',
    20,
    { failures: failed('refused', 10, 14, 2), opened: events(1, 20) },
  ],
  [
    'recovered',
    'frequent failures have paused for half a minute',
    90,
    { failures: failed('timeout', 0, 60), opened: events(0, 90) },
  ],
  [
    'recovered',
    'a wrong name is no longer looked up',
    90,
    { failures: failed('unresolved', 0, 60), opened: [], endsBySilence: true },
  ],
  [
    'recovered',
    'rare failures are followed by far more successes than usual',
    440,
    { failures: failed('refused', 0, 500, 100), opened: [...events(1, 400, 50), ...events(401, 440)] },
  ],
  ['recovered', 'the last failure is over ten minutes old', 700, { failures: failed('refused', 0, 9), opened: [] }],
])('a dependency is %s if %s', (state, _, now, observations) => {
  expect(assessHealth(observations, at(now)).state).toBe(state)
})

test('the share covers the latest run of failures, and not the successes before or after it', () => {
  const failures = [...failed('unanswered', 0, 5), ...failed('refused', 200, 240, 4)]
  const opened = events(5, 400).filter(({ first }) => !failures.some((one) => one.first === first))
  expect(assessHealth({ failures, opened }, at(400))).toMatchObject({
    failed: 10,
    attempts: 37,
    failures: { refused: 10 },
    since: at(200),
  })
})

test('the slow retries of a client that backs off belong to the outage, unless a connection opened before them', () => {
  const failures = [{ kind: 'refused', first: 0, last: at(5), count: 40 }, ...failed('refused', 120, 400, 120)]
  expect(assessHealth({ failures, opened: [] }, at(400))).toMatchObject({ state: 'failing', failed: 43, since: 0 })
  expect(assessHealth({ failures, opened: events(300, 301) }, at(400))).toMatchObject({ failed: 1, since: at(360) })
})
