import { expect, test } from 'vitest'
import { type GapScale, gapsThatCount, standingGap } from './coverage-gap'

const minute = 60e6
const day = 1440 * minute
const [start, end] = [100 * day, 110 * day]
const tenDays: GapScale = { window: { from: start, until: end }, runMicros: 10 * day, lastStart: 0 }
const gapOn = (days: number, micros: number) => ({
  reason: 'down',
  from: start + days * day,
  until: start + days * day + micros,
})

test('every long outage counts, and an upgrade beside them does not', () => {
  const outages = [gapOn(1, 2 * day), gapOn(5, day)]
  expect(gapsThatCount([...outages, gapOn(8, minute)], tenDays)).toEqual(outages)
})

test('short gaps count once they add up to more than one percent', () => {
  const hours = [1, 2, 3].map((days) => gapOn(days, 60 * minute))
  expect(gapsThatCount(hours.slice(0, 2), tenDays)).toEqual([])
  expect(gapsThatCount(hours, tenDays)).toEqual(hours.slice(2))
})

test('an upgrade during a short job counts only in a short record', () => {
  const [upgrade, job] = [[gapOn(0, minute)], { ...tenDays, runMicros: 5 * minute }]
  expect(gapsThatCount(upgrade, job)).toEqual([])
  expect(gapsThatCount(upgrade, { ...job, window: { from: start, until: start + 30 * minute } })).toEqual(upgrade)
})

test('a later start ends a gap only when as much time has passed again', () => {
  const [early, late] = [gapOn(0, 2 * day), gapOn(6, 3 * day)]
  expect(gapsThatCount([early, late], { ...tenDays, lastStart: end })).toEqual([late])
})

test('an open gap counts after ten minutes and a standing one always, whatever started since', () => {
  const counted = [standingGap('bypassed'), { reason: 'dead', from: end - 11 * minute }]
  const gaps = [...counted, { reason: 'new node', from: end - minute }]
  expect(gapsThatCount(gaps, { ...tenDays, lastStart: end })).toEqual(counted)
})
