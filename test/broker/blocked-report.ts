/** The call of `samples/demo` that its policy blocks. */
import { flowPost, podPost } from './messages'
import type { TestBroker } from './running-broker'

export async function recordBlockedReport(broker: Pick<TestBroker, 'send'>, time: string): Promise<void> {
  const report = { namespace: 'analytics', name: 'report-7d9f5c8b64-j6n3x', ip: '10.244.1.31' }
  const db = { namespace: 'shop', name: 'db-0', ip: '10.244.2.20' }
  const running = { start: '2026-09-01T00:00:00Z', seen: time }
  await broker.send(
    '/pod/spec',
    podPost({ ...report, ...running, workload: 'Deployment/report', labels: { app: 'report' } }),
  )
  await broker.send('/pod/spec', podPost({ ...db, ...running, workload: 'StatefulSet/db', labels: { app: 'db' } }))
  await broker.send('/pod/traffic/batch', [
    flowPost({ ...db, pod: db.name, port: '5432', peer: report.ip, decision: 'DROP', time }),
    flowPost({ ...report, pod: report.name, type: 'EGRESS', peer: db.ip, peerPort: '5432', decision: 'DROP', time }),
  ])
}
