/** Benchmarks 20 guarantees, and three hops of `policy reach`, against the review of the same closed cluster without them. */
import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { BenchRows } from './bench-postgres'
import { median } from './bench-store'

export const perNamespace = 20

export function benchPatterns(
  workloads: number,
  rounds: number,
  directory: string,
  program = 'bin/portolan.js',
): BenchRows {
  const path = writeClosedCluster(workloads, directory)
  const from = ['--from', path('cluster.json'), '-o', 'json']
  const review = (files: string): Run =>
    run(program, ['review', path(files), '-A', '--flows', path('flows.jsonl'), ...from])
  const reach = (pattern: string): Run => run(program, ['reach', pattern, '--hops', '3', ...from])
  const runs = Array.from({ length: rounds }, () => ({
    plain: review('plain'),
    guarded: review('guarded'),
    forward: reach('team-0/app-0 -> *'),
    backward: reach('* -> team-0/app-0'),
  }))
  const statuses: readonly { readonly status: string }[] = JSON.parse(runs[0]?.guarded.output ?? '').summary.patterns
    .guarantees
  // A violation would end its search early.
  const holding = statuses.filter(({ status }) => status === 'holds').length
  if (holding !== 20) throw new Error(`${holding} of the 20 guarantees hold`)
  const secondsOf = (key: keyof (typeof runs)[number]): number => median(runs.map((one) => one[key].cpuSeconds))
  const row = (title: string, own: number): readonly string[] => [
    `${title} among ${workloads} workloads, CPU time against the plain review`,
    `${own.toFixed(2)} s`,
    `${secondsOf('plain').toFixed(2)} s`,
    (own / secondsOf('plain')).toFixed(2),
    '1.2',
    '',
  ]
  return [
    row('policy review with 20 guarantees', secondsOf('guarded')),
    row('three hops from one workload', secondsOf('forward')),
    row('three hops to one workload', secondsOf('backward')),
  ]
}

/** Writes the objects, the flows, and the policies without (`plain`) and with (`guarded`) 20 guarantees. Returns the path of each name. */
export function writeClosedCluster(workloads: number, directory: string): (name: string) => string {
  const path = (name: string): string => join(directory, `patterns-${name}`)
  const all = Array.from({ length: workloads }, (_, at) => at)
  const policies = all.flatMap((at) => policiesOf(at, workloads))
  const list = (items: readonly object[]): string => JSON.stringify({ apiVersion: 'v1', kind: 'List', items })
  mkdirSync(path('plain'), { recursive: true })
  writeFileSync(path('plain/policies.json'), list(policies))
  writeFileSync(path('cluster.json'), list([...all.flatMap(objectsOf), ...policies]))
  writeFileSync(path('flows.jsonl'), all.flatMap((at) => flowsOf(at, workloads)).join(''))
  cpSync(path('plain'), path('guarded'), { recursive: true })
  writeFileSync(path('guarded/portolan-decisions.txt'), guaranteesFor(workloads / perNamespace))
  return path
}

/** Five of each: between namespaces, to one port from every pod, to the internet, and between globs. */
export function guaranteesFor(namespaces: number): string {
  const lines = [0, 1, 2, 3, 4].flatMap((at) => [
    `team-${at}/* -> team-${(at + 3) % namespaces}/*`,
    `* -> team-${at}/app-${at}:5432`,
    `team-${at}*/* -> internet`,
    `*${at}/* -> *${at + 5}/*`,
  ])
  return lines.map((line) => `deny ${line}\n`).join('')
}

export const namespaceOf = (at: number): string => `team-${Math.floor(at / perNamespace)}`
export const labelsOf = (at: number): { readonly app: string } => ({ app: `app-${at % perNamespace}` })
const addressOf = (at: number): string => `10.16.${(at + 2) >> 8}.${(at + 2) & 255}`

/** Each workload calls two of its namespace, and one of the next. `step` is -1 for its clients. */
export function neighborsOf(at: number, count: number, step: 1 | -1): readonly number[] {
  const first = at - (at % perNamespace)
  const near = [1, 7].map((distance) => first + ((at + step * distance + perNamespace) % perNamespace))
  return [...near, (at + step * perNamespace + count) % count]
}

export function objectsOf(at: number): readonly object[] {
  const [namespace, labels] = [namespaceOf(at), labelsOf(at)]
  const spec = { containers: [{ name: 'main', ports: [{ containerPort: 8080 }] }] }
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'StatefulSet', name: labels.app, controller: true }]
  return [
    {
      apiVersion: 'apps/v1',
      kind: 'StatefulSet',
      metadata: { namespace, name: labels.app },
      spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
    },
    {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { namespace, name: `${labels.app}-0`, uid: `uid-${at}`, labels, ownerReferences },
      spec,
      status: { phase: 'Running', podIP: addressOf(at), conditions: [{ type: 'Ready', status: 'True' }] },
    },
  ]
}

function policiesOf(at: number, count: number): readonly object[] {
  const policy = (name: string, spec: object): object => ({
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: { namespace: namespaceOf(at), name },
    spec: { policyTypes: ['Ingress', 'Egress'], ...spec },
  })
  const peerOf = (namespace: string, matchLabels: object): object => ({
    namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': namespace } },
    podSelector: { matchLabels },
  })
  const peers = (step: 1 | -1): readonly object[] =>
    neighborsOf(at, count, step).map((one) => peerOf(namespaceOf(one), labelsOf(one)))
  const ports = [{ port: 8080 }]
  const own = policy(labelsOf(at).app, {
    podSelector: { matchLabels: labelsOf(at) },
    ingress: [{ from: peers(-1), ports }],
    egress: [{ to: peers(1), ports }],
  })
  const dns = {
    to: [peerOf('kube-system', { 'k8s-app': 'kube-dns' })],
    ports: ['UDP', 'TCP'].map((protocol) => ({ protocol, port: 53 })),
  }
  return at % perNamespace === 0 ? [own, policy('default-deny', { podSelector: {}, egress: [dns] })] : [own]
}

export function flowsOf(at: number, count: number): readonly string[] {
  const podOf = (own: number, port: number): object => {
    const { app } = labelsOf(own)
    const workload = { kind: 'StatefulSet', name: app }
    return { namespace: namespaceOf(own), name: `${app}-0`, address: addressOf(own), port, workload, labels: { app } }
  }
  const common = {
    firstSeen: '2026-11-01T05:00:00Z',
    lastSeen: '2026-11-14T05:00:00Z',
    hits: 900,
    protocol: 'TCP',
    decision: 'ALLOW',
  }
  return neighborsOf(at, count, 1)
    .flatMap((server) => [
      { ...common, direction: 'EGRESS', pod: podOf(at, 0), peer: { kind: 'pod', ...podOf(server, 8080) } },
      { ...common, direction: 'INGRESS', pod: podOf(server, 8080), peer: { kind: 'pod', ...podOf(at, 0) } },
    ])
    .map((row) => `${JSON.stringify(row)}\n`)
}

type Run = { readonly cpuSeconds: number; readonly output: string }

export const reportsCpuTime = `data:text/javascript,process.on('exit',()=>{const{user,system}=process.cpuUsage();process.stderr.write('cpu '+(user+system))})`

export function run(program: string, words: readonly string[]): Run {
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    ['--import', reportsCpuTime, program, 'policy', ...words],
    {
      encoding: 'utf8',
      maxBuffer: 2 ** 28,
    },
  )
  const [, micros] = /cpu (\d+)$/.exec(stderr) ?? []
  // No agent recorded these flows, so the missing pod starts leave a review unknown.
  if (micros === undefined || (status !== 0 && status !== 3))
    throw new Error(`portolan policy ${words[0]} exited with status ${status}: ${`${stderr}${stdout}`.slice(0, 800)}`)
  return { cpuSeconds: Number(micros) / 1e6, output: stdout }
}
