import { expect, test } from 'vitest'
import { trackNodeProgress } from './node-progress'

/** All times are in seconds, and the agent starts at 100. */
function setUp(isNewNode = false) {
  const gaps: number[][] = []
  const progress = trackNodeProgress({
    start: 100e6,
    isNewNode,
    onGap: ({ from, until }) => gaps.push([from / 1e6, until / 1e6]),
  })
  return {
    gaps,
    progress,
    read: (...times: number[]) => times.filter((time) => progress.accept(time * 1e6, Math.max(...times) * 1e6)),
    poll: (now: number, uptime = now, seenEvents = 9) =>
      progress.noteStatus({ name: 'n1', isConnected: true, uptimeMicros: uptime * 1e6, seenEvents }, now * 1e6),
  }
}

test('a replay without notice is skipped, and the late report of its cause is no gap', () => {
  const { read, progress, gaps } = setUp()
  expect([read(99, 101, 110), read(99, 101, 110, 115)]).toEqual([[101, 110], [115]])
  progress.interrupt(111e6)
  expect([read(120), gaps]).toEqual([[120], []])
})

test('a clock that is set back gives a gap', () => {
  const { read, gaps } = setUp()
  expect([read(130, 105, 125, 131), gaps]).toEqual([[130, 131], [[130, 131]]])
})

test('a restart of Cilium is a gap, even if only its uptime shows it', () => {
  const { read, poll, gaps } = setUp()
  read(101, 110)
  poll(111)
  read(140, 145)
  poll(146, 8)
  expect(gaps).toEqual([[110, 145]])
})

test('a node whose count of events stands still is idle, and has no gap', () => {
  const { read, poll, progress, gaps } = setUp()
  read(101)
  poll(105)
  poll(4000)
  expect([progress.isStalled(4000e6), progress.readThrough(), read(4001), gaps]).toEqual([false, 3997e6, [4001], []])
})

test('the first events after an idle time get a minute to arrive', () => {
  const { poll, progress } = setUp()
  poll(105)
  poll(400, 400, 20)
  expect([progress.isStalled(400e6), progress.isStalled(460e6)]).toEqual([false, true])
})

test.each([
  [true, []],
  [false, [[100, 160]]],
])('the wait for Relay to reach a node (new: %s) gives the gaps %j', (isNewNode, expected) => {
  const { read, progress, gaps } = setUp(isNewNode)
  progress.noteStatus(undefined, 105e6)
  read(160)
  expect(gaps).toEqual(expected)
})

test('an interruption that lasts until the agent stops is a gap', () => {
  const { read, progress, gaps } = setUp()
  read(101)
  progress.interrupt(102e6)
  progress.close(200e6)
  expect(gaps).toEqual([[101, 200]])
})

test('a status that overtakes the report of a failure does not shorten its gap', () => {
  const gaps = []
  const progress = trackNodeProgress({ start: 0, isNewNode: false, onGap: (gap) => gaps.push(gap) })
  progress.accept(10e6, 10e6)
  for (const now of [10e6, 50e6]) progress.noteStatus({ isConnected: true, seenEvents: 1, uptimeMicros: now }, now)
  progress.interrupt(11e6)
  progress.accept(50e6, 50e6)
  expect(gaps).toEqual([{ from: 10e6, until: 50e6 }])
})

test('a status that arrives late shows an idle node only up to its request', () => {
  const { read, poll, progress, gaps } = setUp()
  read(101)
  poll(102)
  progress.noteStatus({ isConnected: true, seenEvents: 9, uptimeMicros: 103e6 }, 120e6, 103e6)
  poll(125, 125, 40)
  progress.interrupt(190e6)
  read(180)
  expect(gaps).toEqual([[101, 180]])
})
