/** The directory in which the exhaustive check runs the review, and the state that it restores before each step. */

import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { captureOutput } from '#cli/capture'
import { runPortolan } from '#cli/run-portolan'
import { parsePolicies } from '../../support/plain-network-policy'
import { quietIo } from '../../support/run-words'
import { evaluatorOf } from '../evaluator'
import { parseReview, type Review } from '../review-output'
import { type End, podOf, timeOf } from '../world'
import { objectsOf, printObjects } from '../world-objects'
import type { Probe } from './precedence'
import { lastDay, type RecordedCall, type SmallCluster } from './small-clusters'

/** The text of each file, by its path in the directory of the policies. */
export type Files = Readonly<Record<string, string>>
export type RecordName = 'first' | 'grown' | 'expired'

/** A refused command has no review. */
export type Run = { readonly files: Files; readonly status: number; readonly review?: Review; readonly error: string }

export const isAccessFile = (path: string): boolean => path.endsWith('portolan-access.txt')

/** Every record has this call, which the first decision allows. */
const steadyCall: RecordedCall = ['web db 5000', 0, lastDay]

export class Directory {
  readonly cluster: SmallCluster
  private readonly root: string
  private readonly ends = new Map<string, End>()
  private written: Files = {}

  constructor(cluster: SmallCluster, root: string) {
    this.cluster = cluster
    this.root = root
    mkdirSync(join(root, 'policies'), { recursive: true })
    const isOfPlugin = ({ kind }): boolean => kind === 'DaemonSet' || kind === 'ConfigMap'
    const objects = objectsOf(cluster.world, lastDay).filter((one) => cluster.showsPlugin || !isOfPlugin(one))
    writeFileSync(join(root, 'objects.json'), printObjects(objects))
    const records = { first: cluster.record.calls, grown: cluster.grown?.calls ?? [], expired: [] }
    for (const [name, calls] of Object.entries(records))
      writeFileSync(join(root, `${name}.jsonl`), [steadyCall, ...calls].map((call) => this.printFlows(call)).join(''))
  }

  async review(files: Files, record: RecordName, args: readonly string[] = []): Promise<Run> {
    const { out, ...run } = await this.runReview(files, record, args)
    return { ...run, review: out === '' ? undefined : parseReview(out) }
  }

  private async runReview(files: Files, record: RecordName, args: readonly string[]): Promise<Run & { out: string }> {
    this.restore(files)
    const [policies, flows, objects] = ['policies', `${record}.jsonl`, 'objects.json'].map((one) =>
      join(this.root, one),
    )
    const words = ['policy', 'review', policies, '-A', '--flows', flows, '--from', objects, '-o', 'json', ...args]
    const { code, out, err } = await captureOutput(quietIo, (io) => runPortolan(words, io))
    this.written = this.read()
    return { files: this.written, status: code, out, error: err }
  }

  /** Runs the check of a pull request. */
  async reviewChange(base: Files, files: Files, record: RecordName): Promise<Pick<Run, 'status'>> {
    const directory = join(this.root, 'base')
    rmSync(directory, { recursive: true, force: true })
    for (const [name, text] of Object.entries(base)) {
      mkdirSync(dirname(join(directory, name)), { recursive: true })
      writeFileSync(join(directory, name), text)
    }
    return this.runReview(files, record, ['--base', directory])
  }

  /** Runs a command that reads only the files and the objects, such as `policy compile`. */
  async run(files: Files, command: readonly string[]): Promise<Run> {
    this.restore(files)
    const words = ['policy', ...command, join(this.root, 'policies'), '--from', join(this.root, 'objects.json')]
    const { code, out, err } = await captureOutput(quietIo, (io) => runPortolan(words, io))
    this.written = this.read()
    return { files: this.written, status: code, error: err + out }
  }

  /** Returns the connections that the files allow. */
  openProbes(files: Files, probes: readonly Probe[]): ReadonlySet<Probe> {
    const texts = Object.entries(files).flatMap(([path, text]) => (path.endsWith('.yaml') ? text : []))
    const allows = evaluatorOf(this.cluster.world.platform, parsePolicies(texts))
    return new Set(
      probes.filter((probe) => {
        const [client, server, port] = probe.split(' ')
        return allows({ client: this.endOf(client), server: this.endOf(server), port: Number(port), protocol: 'TCP' })
      }),
    )
  }

  private endOf(name: string): End {
    const { world } = this.cluster
    const workload = world.workloads.find((one) => one.name === name)
    if (!this.ends.has(name))
      this.ends.set(name, workload ? podOf(world, workload, lastDay) : { kind: 'outside', id: name, address: name })
    return this.ends.get(name)
  }

  private printFlows([probe, firstDay, last]: RecordedCall): string {
    const [client, server, port] = probe.split(' ')
    const describe = (name: string, atPort: number) => {
      const { kind, namespace, name: pod, address, labels, workload } = this.endOf(name)
      if (kind !== 'pod') return { kind: null, address, port: atPort }
      const owner = { kind: workload.kind, name: workload.name }
      return { kind, namespace, name: pod, address, labels, workload: owner, port: atPort }
    }
    const [from, to] = [describe(client, 0), describe(server, Number(port))]
    const times = { firstSeen: timeOf(firstDay, 6), lastSeen: timeOf(last, 1400) }
    return [
      { direction: 'EGRESS', pod: from, peer: to },
      { direction: 'INGRESS', pod: to, peer: from },
    ]
      .filter(({ pod }) => pod.kind === 'pod')
      .map((ends) => `${JSON.stringify({ ...times, hits: 1000, protocol: 'TCP', decision: 'ALLOW', ...ends })}\n`)
      .join('')
  }

  private restore(files: Files): void {
    const pathOf = (name: string): string => join(this.root, 'policies', name)
    for (const name of Object.keys(this.written)) if (!(name in files)) rmSync(pathOf(name))
    for (const [name, text] of Object.entries(files)) {
      if (this.written[name] === text) continue
      mkdirSync(dirname(pathOf(name)), { recursive: true })
      writeFileSync(pathOf(name), text)
    }
  }

  private read(): Files {
    const directory = join(this.root, 'policies')
    const names = readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((name) =>
      /\.(?:yaml|txt)$/.test(name),
    )
    return Object.fromEntries(names.sort().map((name) => [name, readFileSync(join(directory, name), 'utf8')]))
  }
}
