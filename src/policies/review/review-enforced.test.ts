/** Things happen to an enforced namespace, whose flows name only the pods that they reached. */
import { expect, test } from 'vitest'
import { call, policy, reviewer, workload } from '../../../test/support/review'

const daily = (port: number, first: number, last: number) =>
  Array.from({ length: last - first + 1 }, (_, at) =>
    call('shop', 'api', port, { time: `2026-12-${first + at}T06:00:00` }),
  ).flat()

const objectsWith = (app: string, targetPort: number): string =>
  `${workload('shop')}${workload('api')}---
{apiVersion: v1, kind: Service, metadata: {name: api, namespace: pay}, spec: {selector: {app: ${app}}, ports: [{port: 9000, targetPort: ${targetPort}}]}}
`

/** Closes the namespace for this port, and applies the files. */
function closedFor(port: number, objects: string, flows: readonly object[], more = {}) {
  const review = reviewer({ flows: daily(port, 10, 20), objects: objectsWith('api', port) })
  expect(review.list({ allow: ['usual'] })).toEqual([])
  const applied = [...review.files].flatMap(([path, text]) => (path.endsWith('.yaml') ? `---\n${text}` : []))
  Object.assign(review.setting, { flows, objects: objects + applied.join(''), ...more })
  return review
}

test('a new target port is an item before the next call', () => {
  const [item] = closedFor(9000, objectsWith('api', 9001), daily(9000, 10, 20)).run().items
  expect(item.title).toBe('no client of Service pay/api')
  expect(item.evidence.join()).toContain('pay/shop → pay/api:9000')
})

test('so is a selector that moves to another workload', () => {
  const flows = [...daily(9000, 10, 20), ...call('green', 'other/log', 514)]
  expect(closedFor(9000, objectsWith('green', 9000) + workload('green'), flows).list()).toContain(
    'unseen no client of Service pay/api',
  )
})

test('the old port is obsolete once its client has moved on, and not if it has always called both', () => {
  const listWith = (first: number) =>
    closedFor(9001, objectsWith('api', 9001), [...daily(9000, 10, 20), ...daily(9001, first, 23)]).list()
  expect(listWith(21)).toEqual([])
  expect(listWith(10)).toEqual(['denied pay/shop → pay/api:9000'])
})

test('a workload that is scaled to zero needs no restart', () => {
  const pod =
    '---\n{apiVersion: v1, kind: Pod, metadata: {name: log, namespace: other}, spec: {containers: [{name: c, image: i}]}, status: {phase: Running, podIP: 10.244.9.9}}\n'
  const listWith = (more: string) =>
    closedFor(9000, objectsWith('api', 9000) + more, daily(9000, 10, 20), { lacksStarts: true }).list()
  expect(listWith(pod)).toEqual([])
  // Manifests do not show whether it has pods.
  expect(listWith('')).toEqual([expect.stringContaining('no recorded pod start')])
})

test('a denied connection that failed and then began to succeed is not called blocked', () => {
  const attempt = (decision: string, second: number) =>
    call('api', 'shop', 80, { decision, time: `2026-12-20T06:00:${second}` })
  const isBlockedWith = (success: number) =>
    closedFor(9000, objectsWith('api', 9000), [
      ...daily(9000, 10, 20),
      ...attempt('DROP', 20),
      ...attempt('ALLOW', success),
    ]).run().items[0].section === 'blocked'
  expect([isBlockedWith(10), isBlockedWith(30)]).toEqual([true, false])
})

test('an allowed connection that has stopped working is a warning, and a few refusals in a restart are none', () => {
  const codesWith = (...times: string[]) => {
    const failures = times.flatMap((time) =>
      call('shop', 'api', 9000, { decision: 'DROP', time: `2026-12-20T06:${time}` }),
    )
    const { status, findings } = closedFor(9000, objectsWith('api', 9000), [...daily(9000, 10, 20), ...failures]).run()
    return [status, findings.some(({ code }) => code === 'review.allowed-failing')]
  }
  expect(codesWith('01:00', '03:00', '05:00')).toEqual(['ready', true])
  expect(codesWith('05:00', '05:01', '05:02')).toEqual(['ready', false])
})

test('the blocked attempt of a deleted pod is a warning, unless that pod keeps coming back', () => {
  const reviewWith = (...days: number[]) => {
    const attempts = days.flatMap((day) =>
      call('debug', 'api', 9000, { decision: 'DROP', time: `2026-12-${day}T06:00:00` }),
    )
    return closedFor(9000, objectsWith('api', 9000), [...daily(9000, 10, 20), ...attempts])
  }
  const [item] = reviewWith(19, 20).run().items
  expect(item).toMatchObject({ title: 'pay/debug-0 → pay/api:9000', section: 'blocked' })
  const warning = expect.objectContaining({ code: 'review.deleted-client', message: expect.stringContaining(item.id) })
  expect(reviewWith(20).run()).toMatchObject({ status: 'ready', findings: expect.arrayContaining([warning]) })
  expect(reviewWith(20).run({ deny: [item.id] }).findings).not.toContainEqual(warning)
})

test('--allow all takes a connection that has worked since its refusals, and not one that still fails', () => {
  const listWith = (success: string) => {
    const refusals = [1, 2, 3, 4].flatMap((second) =>
      call('api', 'shop', 80, { decision: 'DROP', time: `2026-12-20T06:01:0${second}` }),
    )
    const flows = [...refusals, ...call('api', 'shop', 80, { time: `2026-12-20T06:${success}` })]
    return reviewer({ flows: [...daily(9000, 10, 20), ...flows], objects: objectsWith('api', 9000) }).list({
      allow: ['all'],
    })
  }
  expect(listWith('03:00')).toEqual([])
  expect(listWith('01:02')).toEqual(['denied pay/api → pay/shop:80'])
})

test.each([
  ['every port for another namespace', 'other', ''],
  ['a connection that the user denied', 'lab', ', ports: [{port: 80}]'],
  ['one port for another client', 'other', ', ports: [{port: 80}]'],
])('an applied policy that the files lack admits %s', (_, namespace, ports) => {
  const review = closedFor(9000, objectsWith('api', 9000), [...daily(9000, 10, 20), ...call('lab/notebook', 'api', 80)])
  review.run({ deny: [review.id('notebook')] })
  const peer = `{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: ${namespace}}}}`
  review.setting.objects += `---\n${policy('extra', `podSelector: {}\ningress: [{from: [${peer}]${ports}}]`)}`
  expect(review.list()).toEqual(['open the applied NetworkPolicy pay/extra bypasses the default deny'])
  expect(review.list({ allow: review.run().items.map(({ id }) => id) })).toEqual([])
})
