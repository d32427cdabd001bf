/** A server has moved to another port, and the record still has the calls and the probes of the old one. */
import { expect, test } from 'vitest'
import { at, observed } from '../../../test/support/observed'
import { call, payObjects, podOf, reviewer } from '../../../test/support/review'

const during = (from: string, until: string, hits = 360) => ({
  firstSeen: at(`2026-12-20T${from}:00`),
  lastSeen: at(`2026-12-20T${until}:00`),
  hits,
})

test.each([
  ['ended when the present probes began', during('06:00', '07:00'), false],
  ['goes on beside them', during('06:00', '08:00'), true],
  ['was too rare for a probe', during('01:00', '07:00', 12), true],
])('traffic from the own node that %s', (_, times, isItem) => {
  const fromNode = (port: number, period: object) =>
    observed({
      pod: podOf('web'),
      peer: { kind: 'node', namespace: '', name: 'a', uid: null, workload: null, labels: null },
      peerAddress: '172.18.0.2',
      detail: { node: 'a' },
      port,
      ...period,
    })
  const objects = payObjects.replace('image: web', 'image: web, readinessProbe: {tcpSocket: {port: 8081}}')
  const { list } = reviewer({ flows: [fromNode(8080, times), fromNode(8081, during('07:00', '08:00'))], objects })
  expect(list().includes('denied the nodes → pay/web:8080')).toBe(isItem)
})

test('a former target port is needed only by a client that called the pod itself', () => {
  const [direct, arrival] = call('web', 'db', 5431)
  const throughService = observed({
    pod: podOf('web'),
    direction: 'EGRESS',
    peer: { kind: 'service', namespace: 'pay', name: 'db', uid: null },
    peerAddress: '10.96.0.20',
    port: 5432,
    time: '2026-12-20T06:00:00',
    detail: { backend: { namespace: 'pay', name: 'db-0', address: podOf('db').address, port: 5431 } },
  })
  const toDb = (...flows) =>
    reviewer({ flows })
      .list()
      .filter((title) => title.includes('pay/web → pay/db'))
  expect(toDb(throughService, arrival)).toEqual(['denied pay/web → pay/db:5432'])
  expect(toDb(throughService, arrival, direct)).toContain('denied pay/web → pay/db:5431')
})
