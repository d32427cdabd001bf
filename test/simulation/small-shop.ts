/** A small simulated cluster, for tests of single situations. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import type { Choice } from './review-output'
import type { Scenario } from './scenario'
import { Session } from './session'
import { apiServer, type Call, clusterDns, daysBetween, type Host, nodes, type Workload } from './world'

export const web: Workload = {
  namespace: 'shop',
  name: 'web',
  kind: 'Deployment',
  subnet: 1,
  selector: { app: 'web' },
  port: 8080,
}
export const db: Workload = { ...web, name: 'db', subnet: 2, selector: { app: 'db' }, port: 5432 }
export const everyDay = daysBetween(0, 9)
export const hosts: Host[] = [
  apiServer,
  nodes,
  { id: 'office', kind: 'outside', addresses: ['10.30.0.5'] },
  { id: 'visitors', kind: 'outside', addresses: everyDay.map((day) => `8${day}.2.69.1`) },
]
export const call = (client: string, server: string, port: number): Call => ({
  client,
  server,
  ports: [port],
  days: everyDay,
})

export async function reviewed({ workloads = [web, db], ...given }: Partial<Scenario>): Promise<Session> {
  const root = mkdtempSync(join(tmpdir(), 'portolan-faults-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const usual = { platform: 'calico', namespaces: { 'kube-system': {}, shop: {} }, hosts, days: 10, policies: [] }
  const resolvers = given.platform === 'eks-auto' ? [] : [clusterDns]
  const session = new Session({ ...usual, workloads: [...resolvers, ...workloads], ...given }, root)
  await session.refresh()
  return session
}

export function choiceOf({ review }: Session, title: string, verb: string): Choice | undefined {
  return review.items.find((item) => item.title === title)?.choices.find((choice) => choice.verb === verb)
}
