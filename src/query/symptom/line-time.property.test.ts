import fc from 'fast-check'
import { expect, test } from 'vitest'
import { symptomsIn } from '#objects/reports/symptom-counter'
import { explainRequest } from '#query/dependency/explain'
import * as shop from '../../../test/support/shop-objects'
import { withLogs } from '../../../test/support/symptom-answers'

const seed = Number(process.env.PORTOLAN_SEED ?? 1)
const noon = Date.parse('2026-01-01T12:00:00Z')
const iso = (time: number) => new Date(time).toISOString().replace('.000', '')

/** `report-0` has 10.244.1.7 since `start`, and keeps crashing. */
function clusterWithStart(start: number) {
  const [owner, pod] = shop.running('report', { ip: '10.244.1.7', states: ['crashing'], nodes: ['node-a'] })
  const started = { ...pod, status: { ...pod.status, startTime: iso(start) } }
  const service = shop.live(shop.service('report', { clusterIP: '10.96.0.80' }))
  return { ...shop.contextOf([owner, started, service, shop.running('web', { ip: '10.244.1.2' })].flat()), now: noon }
}
const answerOf = (context, to: string, source?: string) =>
  explainRequest(context, { source, to }, { isBrief: true }).result.verdict

const stamps = fc.constantFrom(
  (time: number, text: string) => `${iso(time)} ${text}`,
  (time: number, text: string) => `${iso(time + 7_200_000).replace('Z', '+02:00')} ERROR ${text}`,
  (time: number, text: string) =>
    `${iso(time).replace('T', ' ').replace('Z', '').replaceAll('-', '/')} [error] ${text}`,
  (time: number, text: string) => JSON.stringify({ time: iso(time), level: 'error', msg: text }),
)
const errors = fc.constantFrom(
  'dial tcp 10.244.1.7:8080: connect: connection refused',
  'Get "http://10.244.1.7:8080/": context deadline exceeded',
  'connect() failed (111: Connection refused) while connecting to upstream, upstream: "http://10.244.1.7:8080/"',
  'read tcp 10.244.1.7:40112->203.0.113.1:443: read: connection reset by peer',
  'FATAL: no pg_hba.conf entry for host "10.244.1.7", user "shop"',
)

test(`no answer attributes a line to a pod that started after it (seed ${seed})`, () => {
  const seconds = fc.integer({ min: 1, max: 20_000 })
  fc.assert(
    fc.property(stamps, errors, seconds, seconds, (stamp, error, podAge, gap) => {
      const start = noon - 1000 * podAge
      const context = clusterWithStart(start)
      const said = (time: number) => {
        const { headline, causes, stages, facts } = answerOf(context, stamp(time, error))
        const claims = causes.filter(({ role }) => role !== 'candidate').map(({ finding }) => finding.message)
        return [headline, ...claims, ...[...stages, ...facts].map(({ text }) => text)].join('\n')
      }
      expect(said(start - 1000 * gap)).not.toContain('shop/report')
      expect(said(start)).toContain('shop/report')
    }),
    { numRuns: 60 * Number(process.env.PORTOLAN_FUZZ_FACTOR ?? 1), seed },
  )
})

const refused = 'dial tcp 10.96.0.80:80: connect: connection refused'
const minutesAgo = (minutes: number) => iso(noon - minutes * 60_000)

test.each([
  { age: 5, podAge: 600, level: 'cause' },
  { age: 60, podAge: 600, level: 'hop' },
  { age: 5, podAge: 2, level: 'hop' },
])('a fault of a pod of $podAge minutes gives a line of $age minutes the level $level', ({ age, podAge, level }) => {
  const answer = answerOf(clusterWithStart(noon - podAge * 60_000), `${minutesAgo(age)} ${refused}`, 'shop/web')
  expect(answer).toMatchObject({ level, status: 'failed' })
  expect(answer.causes.some(({ role }) => role === 'candidate')).toBe(level !== 'cause')
})

test('the fault of today explains an old line whose client still logs the error', () => {
  const context = withLogs(clusterWithStart(noon - 36_000_000), { 'web-0': `ERROR ${refused}` })
  expect(answerOf(context, `${minutesAgo(60)} ${refused}`, 'shop/web').level).toBe('cause')
})

test('a time without a year is the nearest one', () => {
  const { headline } = answerOf(clusterWithStart(noon - 60_000), `E1231 23:00:00.000000 1 main.go:7] ${refused}`)
  expect(headline).toContain('at 2025-12-31T23:00:00Z (if the line is in UTC)')
})

test('a pod’s log gives the real time of a line in another zone', () => {
  const line = '2026/01/01 03:59:58 [error] dial tcp 10.244.1.7:8080: connect: connection refused'
  const context = clusterWithStart(noon - 3_600_000)
  expect(answerOf(context, line).headline).toContain('10.244.1.7 had no known owner')
  expect(answerOf(withLogs(context, { 'web-0': line }), line).level).toBe('cause')
})

test('a log whose lines span two owners of an address says which one the answer is for', () => {
  const log = [60, 59, 1].map((age) => `${minutesAgo(age)} dial tcp 10.244.1.7:8080: connect: connection refused`)
  const { facts } = answerOf(clusterWithStart(noon - 600_000), log.join('\n'))
  expect(facts.map(({ text }) => text)).toContainEqual(expect.stringContaining('is older than pod shop/report-0'))
})

test('lines without a year that are all newer than the pod are not said to be older', () => {
  const log = [57, 58].map((minute) => `E0101 11:${minute}:00.1 1 a.go:1] dial tcp 10.244.1.7:8080: connection refused`)
  const { level, facts } = answerOf(clusterWithStart(noon - 600_000), log.join('\n'))
  expect(level).toBe('cause')
  expect(facts.map(({ text }) => text).join()).not.toContain('older')
})

test('a gap in the record does not overrule the start time of a pod', () => {
  const previous = { kind: 'pod', namespace: 'shop', name: 'job', heldUntil: minutesAgo(600), deathReason: 'marked' }
  const owners = [{ address: '10.244.1.7', holder: null, isVacant: true, previous }]
  const [symptom] = symptomsIn(`${minutesAgo(1)} dial tcp 10.244.1.7:8080: connect: connection refused`)
  const symptoms = [{ ...symptom, moment: { readAt: noon, owners, flows: [], pods: [], isCut: false } }]
  const causeWith = (start: number) =>
    explainRequest(clusterWithStart(start), { to: '-' }, { symptoms }).result.verdict.causes[0].finding.message
  expect(causeWith(noon - 3_600_000)).not.toContain('shop/job')
  expect(causeWith(noon - 1000)).toContain('pod shop/job had ended')
})

const droppedFrom = (address: string) =>
  `kube-router DROP IN=a OUT=b SRC=${address} DST=10.244.1.2 PROTO=TCP SPT=40000 DPT=8080`

test('the source of a dropped packet is not a pod that started later', () => {
  const headlineAt = (age: number) =>
    answerOf(clusterWithStart(noon - 600_000), `${minutesAgo(age)} ${droppedFrom('10.244.1.7')}`).headline
  expect(headlineAt(1)).toContain('shop/report')
  expect(headlineAt(60)).not.toContain('shop/report')
})

test('the source of a dropped packet is the workload that the record has for its time', () => {
  const workload = { kind: 'StatefulSet', name: 'web' }
  const owners = [{ address: '10.244.1.7', holder: { kind: 'pod', namespace: 'shop', name: 'web-gone', workload } }]
  const [symptom] = symptomsIn(`${minutesAgo(60)} ${droppedFrom('10.244.1.7')}`)
  const symptoms = [{ ...symptom, moment: { readAt: noon, owners, flows: [], pods: [], isCut: false } }]
  const { headline } = explainRequest(clusterWithStart(noon - 600_000), { to: '-' }, { symptoms }).result.verdict
  expect(headline).toMatch(/^shop\/web → /)
})
