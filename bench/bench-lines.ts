/** Benchmarks `policy allow` and `policy compile --check` against the review of the same closed cluster, with 20 guarantees. */
import { cpSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { groupBy } from '#base/group-by'
import {
  flowsOf,
  guaranteesFor,
  labelsOf,
  namespaceOf,
  neighborsOf,
  objectsOf,
  perNamespace,
  run,
} from './bench-patterns'
import type { BenchRows } from './bench-postgres'
import { median } from './bench-store'

export function benchLines(
  workloads: number,
  rounds: number,
  directory: string,
  program = 'bin/portolan.js',
): BenchRows {
  const path = (name: string): string => join(directory, `lines-${name}`)
  const all = Array.from({ length: workloads }, (_, at) => at)
  writeAccessFiles(path('closed'), workloads)
  writeFileSync(path('cluster.json'), JSON.stringify({ apiVersion: 'v1', kind: 'List', items: all.flatMap(objectsOf) }))
  writeFileSync(path('flows.jsonl'), all.flatMap((at) => flowsOf(at, workloads)).join(''))
  const mustBeReady = (words: readonly string[]): number => {
    const { output, cpuSeconds } = run(program, [...words, '-o', 'json'])
    if (JSON.parse(output).status !== 'ready')
      throw new Error(`policy ${words[0]} is not ready: ${output.slice(0, 2000)}`)
    return cpuSeconds
  }
  mustBeReady(['compile', path('closed')])

  const inputs = ['--flows', path('flows.jsonl'), '--from', path('cluster.json'), '-o', 'json']
  const runs = Array.from({ length: rounds }, (_, round) => {
    cpSync(path('closed'), path(`copy-${round}`), { recursive: true })
    return {
      review: run(program, ['review', path('closed'), '-A', ...inputs]).cpuSeconds,
      allow: mustBeReady(['allow', 'team-7/app-0', 'team-8/app-3:8080', path(`copy-${round}`)]),
      check: mustBeReady(['compile', path('closed'), '--check']),
    }
  })
  const secondsOf = (key: keyof (typeof runs)[number]): number => median(runs.map((one) => one[key]))
  const row = (title: string, own: number, target: string): readonly string[] => [
    `${title} among ${workloads} workloads, CPU time against the review`,
    `${own.toFixed(2)} s`,
    `${secondsOf('review').toFixed(2)} s`,
    (own / secondsOf('review')).toFixed(2),
    target,
    '',
  ]
  return [row('policy allow', secondsOf('allow'), '0.15'), row('policy compile --check', secondsOf('check'), '0.7')]
}

export function writeAccessFiles(directory: string, workloads: number): void {
  const all = Array.from({ length: workloads }, (_, at) => at)
  for (const [namespace, own] of groupBy(all, namespaceOf)) {
    mkdirSync(join(directory, namespace), { recursive: true })
    writeFileSync(join(directory, namespace, 'portolan-access.txt'), accessOf(namespace, own, workloads))
  }
  writeFileSync(join(directory, 'portolan-decisions.txt'), guaranteesFor(workloads / perNamespace))
}

function accessOf(namespace: string, own: readonly number[], count: number): string {
  const nameOf = (at: number): string => `${namespaceOf(at)}/${labelsOf(at).app}`
  const calls = own.flatMap((at) => [
    ...neighborsOf(at, count, 1).map((server) => [at, server] as const),
    ...neighborsOf(at, count, -1).map((client) => [client, at] as const),
  ])
  const lines = [
    'format 3',
    'platform | kind=NetworkPolicy dns=kube-system/k8s-app=kube-dns',
    `namespace ${namespace}`,
    ...calls.map(([client, server]) => `allow ${nameOf(client)} -> ${nameOf(server)}:8080 | by=bulk`),
    ...calls.flat().map((at) => `workload ${nameOf(at)} StatefulSet app=${labelsOf(at).app}`),
  ]
  return `${[...new Set(lines)].join('\n')}\n`
}
