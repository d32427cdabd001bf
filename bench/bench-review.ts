/** Benchmarks `policy review` through a broker, against `policy audit` of the same files and against a tenth of the workloads. */

import { spawnSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createStore } from '#broker/store/open-store'
import type { Store } from '#broker/store/store'
import { createContext } from '#diagnosis/context/context'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import { flowsFileReader } from '#flows/file/read-flows-file'
import type { IncomingFlow } from '#flows/flow'
import { parseCluster } from '#objects/manifests/parse-cluster'
import { createAssessor } from '#policies/assessment/assess-cluster'
import { collectEvidence } from '#policies/assessment/collect-evidence'
import { refutedItems, withCounterexamples } from '#policies/review/final-items'
import { appliedInputWith } from '#policies/store/workspace'
import { startBroker } from './bench-broker'
import { run, writeClosedCluster } from './bench-patterns'
import { type BenchRows, onPostgres } from './bench-postgres'
import { median } from './bench-store'
import { companyOf } from './company/company'
import { writeCompany } from './company/company-files'

const dayMicros = 86_400_000_000
const [replicas, callees] = [2, 3]

export async function benchReview(
  workloads: number,
  rounds: number,
  directory: string,
  say: (sentence: string) => void,
): Promise<BenchRows> {
  const measured: { readonly review: number; readonly audit: number; readonly baseline: number }[] = []
  const baseline = process.env.PORTOLAN_BENCH_BASELINE
  for (const count of [workloads, workloads * 10]) {
    const skipped = await onPostgres(
      { subject: 'the policy review is', connections: 1, say },
      async ({ engine, url }) => {
        say(`writing the flows of ${count} workloads in one namespace …`)
        await seed(createStore(engine, [], undefined), count)
        await engine.query({ text: 'vacuum analyze' })
        const broker = await startBroker(['--database', url])
        try {
          const [files, common] = [
            join(directory, `review-${count}`),
            ['-n', 'shop', '--broker', `http://127.0.0.1:${broker.port}`],
          ]
          // No agent recorded these flows, so the missing pod starts leave the status unknown.
          const review = (checkout: string, own: string, ...words: string[]): number =>
            secondsOf(['review', own, ...words, ...common], [0, 3], checkout)
          const other = count === workloads ? baseline : undefined
          say(`  the first decision took ${review('.', files, '--allow', 'all').toFixed(2)} s`)
          if (other !== undefined) review(other, `${files}-baseline`, '--allow', 'all')
          const runs = Array.from({ length: rounds }, () => ({
            review: review('.', files),
            audit: secondsOf(['audit', '--policies', files, ...common]),
            baseline: other === undefined ? 0 : review(other, `${files}-baseline`),
          }))
          const medianOf = (key: keyof (typeof runs)[number]): number => median(runs.map((run) => run[key]))
          measured.push({ review: medianOf('review'), audit: medianOf('audit'), baseline: medianOf('baseline') })
        } finally {
          await broker.end()
        }
        return []
      },
    )
    if (skipped.length > 0) return skipped
  }
  const [small, large] = measured
  if (small === undefined || large === undefined) return []
  return [
    row(`policy review of ${workloads} workloads, against policy audit`, small.review, small.audit, '1.5'),
    ...(baseline === undefined
      ? []
      : [row(`policy review of ${workloads} workloads, against the baseline`, small.review, small.baseline, '1.2')]),
    row(`policy review of ${workloads * 10} workloads, against ${workloads}`, large.review, small.review, '12'),
  ]
}

/** `-A` against one namespace of a made-up company, and a policy against one with a tenth of its peers. */
export function benchClusterReview(rounds: number, directory: string): BenchRows {
  const path = (name: string): string => join(directory, `company-${name}`)
  const { objects, flows } = writeCompany(companyOf(1, 'calico'), path('input'))
  const time = (files: string, ...words: string[]): number => {
    const all = ['review', path(files), '--flows', flows, '--from', objects, ...words]
    return median(Array.from({ length: rounds }, () => secondsOf(all, [0, 1, 3])))
  }
  const withPeers = (count: number): number => {
    const peers = Array.from({ length: count }, (_, at) => `    - ipBlock: {cidr: 11.${at >> 8}.${at & 255}.0/24}\n`)
    const head =
      'apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {name: partners}\nspec:\n  podSelector: {}\n'
    mkdirSync(path(String(count)))
    writeFileSync(path(`${count}/a.yaml`), `${head}  ingress:\n  - from:\n${peers.join('')}`)
    return time(String(count), '-n', 'cart')
  }
  return [
    row('policy review -A of 29 namespaces, against one', time('new', '-A'), time('new', '-n', 'orders'), '4'),
    row('policy review of 5,000 unused peers in one file, against 500', withPeers(5000), withPeers(500), '12'),
  ]
}

/** The CPU time of the final check with 20 guarantees, against that of the baseline's whole review. It runs once, and cold, as in a command. */
export function benchFinalCheck(workloads: number, directory: string): BenchRows {
  const path = writeClosedCluster(workloads, directory)
  const read = (name: string): string => readFileSync(path(name), 'utf8')
  const cluster = parseCluster(read('cluster.json')).value
  const collection = collectEvidence(createContext({ cluster }), {}, directoryOfCluster(cluster))
  collection.add(flowsFileReader('flows').add(read('flows.jsonl')))
  const evidence = collection.finish([])
  const input = appliedInputWith({ path: 'decisions', text: read('guarded/portolan-decisions.txt') })
  const workspace = new Map([...evidence.namespaces].map((name) => [name, input]))
  const assessment = createAssessor(evidence)(workspace, evidence.namespaces)
  // The review has computed the standings before the check starts.
  for (const need of assessment.clusterNeeds.all.values()) assessment.standingOf(need)
  const start = process.cpuUsage()
  const items = withCounterexamples(assessment, refutedItems(assessment), {})
  const { user, system } = process.cpuUsage(start)
  if (items.length > 0) throw new Error(`the final check has raised a false alarm: ${items[0]?.title}`)
  const program = join(process.env.PORTOLAN_BENCH_BASELINE ?? '.', 'bin/portolan.js')
  const { cpuSeconds } = run(program, [
    'review',
    path('guarded'),
    '-A',
    '--flows',
    path('flows.jsonl'),
    '--from',
    path('cluster.json'),
  ])
  return [
    row(
      `the final check among ${workloads} workloads, CPU time against the review`,
      (user + system) / 1e6,
      cpuSeconds,
      '0.1',
    ),
  ]
}

function row(title: string, own: number, other: number, target: string): readonly string[] {
  return [title, `${own.toFixed(2)} s`, `${other.toFixed(2)} s`, (own / other).toFixed(2), target, '']
}

/** Each pod calls three other workloads, and both ends record it. */
async function seed(store: Store, count: number): Promise<void> {
  const now = Date.now() * 1000
  const podOf = (workload: number, replica: number) => {
    const number = (workload % count) * replicas + replica + 1
    const name = `app-${workload % count}`
    const address = `10.16.${number >> 8}.${number & 255}`
    return {
      namespace: 'shop',
      name: `${name}-${replica}`,
      uid: `uid-${number}`,
      address,
      workload: { kind: 'Deployment', name },
      labels: { app: name, version: 'v1' },
    }
  }
  const places = Array.from(
    { length: count * replicas },
    (_, at) => [Math.floor(at / replicas), at % replicas] as const,
  )
  const rows: IncomingFlow[] = []
  for (const [workload, replica] of places) {
    const pod = podOf(workload, replica)
    await store.putPod({ ...pod, addresses: [pod.address], startedAt: now - dayMicros, isHostNetwork: false }, now)
    for (let distance = 1; distance <= callees; distance++) {
      const server = podOf(workload + distance, replica)
      const common = { protocol: 'TCP', decision: 'ALLOW', time: now }
      rows.push(
        { ...common, pod, direction: 'EGRESS', ownPort: 0, peerAddress: server.address, peerPort: 8080 },
        { ...common, pod: server, direction: 'INGRESS', ownPort: 8080, peerAddress: pod.address, peerPort: 0 },
      )
    }
  }
  const workloads = places.flatMap(([workload, replica]) => (replica === 0 ? podOf(workload, 0) : []))
  await store.memory.putWorkloads(
    workloads.map(({ namespace, workload, labels }) => ({
      ...workload,
      namespace,
      labels,
      selector: { matchLabels: { app: workload.name }, matchExpressions: [] },
      isHostNetwork: false,
      ports: [],
    })),
  )
  const limits = { futureSeconds: 86_400, pastSeconds: 86_400 }
  while (rows.length > 0) await store.ingest({ rows: rows.splice(0, 1000), now, limits })
}

function secondsOf(words: readonly string[], statuses = [0], checkout = '.'): number {
  const start = performance.now()
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    [join(checkout, 'bin/portolan.js'), 'policy', ...words],
    {
      encoding: 'utf8',
      maxBuffer: 2 ** 28,
    },
  )
  if (!statuses.includes(status ?? -1))
    throw new Error(`portolan policy ${words[0]} exited with status ${status}: ${`${stdout}${stderr}`.slice(0, 800)}`)
  return (performance.now() - start) / 1000
}
