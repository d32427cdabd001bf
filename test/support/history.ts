/** A small cluster with a past. It writes its own objects and flows, and the independent evaluator decides which calls fail. */

import { createContext } from '#diagnosis/context/context'
import { emptyDirectory } from '#flows/directory'
import { flowsFileReader } from '#flows/file/read-flows-file'
import { parseCluster } from '#objects/manifests/parse-cluster'
import { knownObjectsOf } from '#policies/review/known-objects'
import { queryReviewer } from '#policies/review/review-cluster'
import { findStoppingTraffic } from '#policies/review/stopping-traffic'
import { compileSource } from '#policies/source/compile-source'
import { homeFileOf, storedInputOf } from '#policies/store/decision-store'
import type { Workspace } from '#policies/store/workspace'
import { allows, type End, type Pod, parsePolicies } from './plain-network-policy'

export const servers = ['shop/web', 'shop/api', 'data/db']
export const clients = [...servers, 'shop/monthly', 'ci/runner', 'data/migrate', 'preview/app', 'the nodes']
export const targets = [...servers, 'pg.corp.example']
export const closedNamespaces = ['ci', 'data', 'shop']

export type Dependency = readonly [client: string, target: string]

const firstDayMs = Date.parse('2026-01-01T06:00:00Z')
const timeOf = (day: number, minutes = 0): string =>
  new Date(firstDayMs + (day * 1440 + minutes) * 60_000).toISOString()
export const portOf = (target: string): number => 8000 + targets.indexOf(target)

export class History {
  day = 0
  dependencies: Dependency[] = []
  paused = new Set<string>()
  files = new Map<string, string>()
  /** The texts of the decisions file and of the access file. */
  decisions: { text?: string; access?: string } | undefined
  applied = []
  appliedOn = 0
  /** How often each workload was released, or the name failed over. */
  generations = new Map<string, number>()
  /** The workloads whose Service has moved to a Deployment with another name. */
  renamed = new Map<string, string>()
  rows: object[] = []
  flows = []

  /** CI pods, migrations, previews and nodes are new on each day. */
  memberOf(name: string, day = this.day): End {
    const generation = this.generations.get(name) ?? 0
    const [namespace, app] = name.split('/')
    const pod = { namespace, name: app, port: portOf(name), labels: { app } }
    switch (name) {
      case 'the nodes':
        return `192.168.0.${10 + ((day * 7) % 241)}`
      case 'pg.corp.example':
        return `172.20.${generation % 2}.5`
      case 'shop/monthly':
        return { ...pod, kind: 'CronJob' }
      case 'ci/runner':
        return { ...pod, kind: 'Pod', name: `runner-${day}`, labels: { role: 'build', slot: `slot-${day}` } }
      case 'data/migrate':
        return { ...pod, kind: 'Job', name: `migrate-${day}`, labels: { app, run: `r${day}` } }
      case 'preview/app':
        return { ...pod, kind: 'Deployment', namespace: `pr-${day}`, namespaceLabels: { purpose: 'preview' } }
      default: {
        const own = this.renamed.get(name) ?? app
        return { ...pod, kind: 'Deployment', name: own, labels: { app, slot: own, version: `v${generation}` } }
      }
    }
  }

  pass(days: number): void {
    for (let count = 0; count < days; count++) {
      this.day++
      const runs = (client: string): boolean => client !== 'shop/monthly' || this.day % 30 === 2
      for (const [client, target] of this.dependencies)
        if (runs(client) && !this.paused.has(`${client} ${target}`))
          this.record(this.memberOf(client), this.memberOf(target), portOf(target))
      for (const client of clients)
        if (runs(client) && client !== 'the nodes') this.record(this.memberOf(client), dns, 53, 'UDP')
    }
  }

  record(source: End, target: End, port: number, protocol = 'TCP'): void {
    const decision = allows(this.applied, source, target, port, protocol) ? 'ALLOW' : 'DROP'
    const common = { firstSeen: timeOf(this.day), lastSeen: timeOf(this.day, 5), hits: 4, protocol, decision }
    const [client, server] = [endOfFlow(source, 0), endOfFlow(target, port)]
    if (typeof source !== 'string') this.rows.push({ ...common, direction: 'EGRESS', pod: client, peer: server })
    if (typeof target !== 'string') this.rows.push({ ...common, direction: 'INGRESS', pod: server, peer: client })
  }

  policies() {
    return parsePolicies([...this.files.values()])
  }

  apply(): void {
    this.applied = this.policies()
    this.appliedOn = this.day
  }

  objects(): string {
    const workloads = [...servers, 'shop/monthly', 'preview/app'].map((name) => this.memberOf(name) as Pod)
    const address = this.memberOf('the nodes')
    const items = [
      ...[...workloads, dns].flatMap(objectsOfWorkload),
      ...[...closedNamespaces, 'kube-system'].map((name) => ({
        apiVersion: 'v1',
        kind: 'Namespace',
        metadata: { name },
      })),
      { apiVersion: 'v1', kind: 'Namespace', metadata: { name: `pr-${this.day}`, labels: { purpose: 'preview' } } },
      {
        apiVersion: 'v1',
        kind: 'Node',
        metadata: { name: `node-${address}` },
        status: { addresses: [{ type: 'InternalIP', address }] },
      },
      ...this.applied.map((policy) => ({
        ...policy,
        metadata: { ...policy.metadata, creationTimestamp: timeOf(this.appliedOn, 10) },
      })),
    ]
    return JSON.stringify({ apiVersion: 'v1', kind: 'List', items })
  }

  /** Runs `policy review -A`, and keeps what it writes. */
  private input() {
    return {
      files: new Map(this.files),
      ...storedInputOf({ home: { path: 'portolan-decisions.txt', ...this.decisions } }),
      rendering: { doubts: [], isOnly: false },
    }
  }

  private store(workspace: Workspace): void {
    this.files = workspace.get('shop').files
    const { text, access } = homeFileOf(workspace.get('shop'))
    this.decisions = { text, access }
  }

  /** Does what `policy compile` does. */
  compile(): void {
    const { workspace, outcome } = this.reviewCluster({})
    const objects = knownObjectsOf(() => outcome.assessment)
    this.store(compileSource(workspace, { today: '2026-01-01', objects, commandOf: () => '' }).edited.workspace)
  }

  private reviewCluster(choices: object) {
    const context = createContext({ cluster: parseCluster(this.objects()).value })
    const input = this.input()
    const query = queryReviewer(context, { start: closedNamespaces, inputOf: () => input }, emptyDirectory)
    const lines = this.rows.slice(this.flows.length).map((row) => `${JSON.stringify(row)}\n`)
    this.flows.push(...flowsFileReader('flows').add(lines.join('')))
    query.add(this.flows)
    return query.finish([])(choices)
  }

  review(choices = {}) {
    const { reports, workspace, outcome } = this.reviewCluster(choices)
    this.store(workspace)
    const results = reports.filter(({ affectsStatus }) => affectsStatus)
    return {
      isReady: results.every(({ status }) => status === 'ready'),
      blocking: results.flatMap(({ items }) => items).filter(({ kind }) => kind !== 'unused' && kind !== 'fragile'),
      needs: outcome.assessment.clusterNeeds,
      cutOff: findStoppingTraffic(outcome.assessment, () => true).undecided,
    }
  }
}

const dns: Pod = {
  namespace: 'kube-system',
  kind: 'Deployment',
  name: 'coredns',
  labels: { 'k8s-app': 'kube-dns' },
  port: 53,
}

function endOfFlow(end: End, port: number): object {
  if (typeof end === 'string')
    return end.startsWith('192.')
      ? { kind: 'node', namespace: '', name: `node-${end}`, address: end, port }
      : { kind: null, address: end, dnsName: 'pg.corp.example', port }
  const { namespace, kind, name, labels } = end
  const workload = kind === 'Pod' ? null : { kind, name }
  const pod = kind === 'Pod' ? name : `${name}-${labels.version ?? 'v0'}`
  return {
    kind: 'pod',
    namespace,
    name: pod,
    address: `10.244.${port === 0 ? 1 : 2}.${name.length}`,
    workload,
    labels,
    port,
  }
}

function objectsOfWorkload({ namespace, kind, name, labels, port }: Pod): readonly object[] {
  const template = { metadata: { labels }, spec: { containers: [{ name: 'main', image: 'example' }] } }
  const metadata = { name, namespace }
  if (kind === 'CronJob')
    return [
      { apiVersion: 'batch/v1', kind, metadata, spec: { schedule: '0 6 2 * *', jobTemplate: { spec: { template } } } },
    ]
  const { version: _, ...matchLabels } = labels
  const deployment = { apiVersion: 'apps/v1', kind, metadata, spec: { selector: { matchLabels }, template } }
  if (labels.slot === undefined) return [deployment]
  const spec = { selector: { app: labels.app }, ports: [{ port }] }
  return [deployment, { apiVersion: 'v1', kind: 'Service', metadata: { name: labels.app, namespace }, spec }]
}
