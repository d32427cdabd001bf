/** Benchmarks `policy apply` on a real API server, against `policy print` of the same directory. */
import { join } from 'node:path'
import { whyUnavailable } from '../test/lab/binaries'
import { portolan } from '../test/lab/chart'
import type { Json } from '../test/lab/control-plane'
import { type Lab, startLab } from '../test/lab/lab'
import { writeAccessFiles } from './bench-lines'
import { namespaceOf, objectsOf, reportsCpuTime } from './bench-patterns'
import { median } from './bench-store'
import { type Row, skippedRow } from './print-rows'

export async function benchApply(workloads: number, rounds: number): Promise<readonly Row[]> {
  const reason = whyUnavailable()
  if (reason !== undefined) return [skippedRow('apply', reason)]
  const lab = await startLab({ controllers: false })
  try {
    await createWorkloads(lab, workloads)
    writeAccessFiles(join(lab.directory, 'policies'), workloads)
    await run(lab, 'compile policies')
    const first = await run(lab, 'apply policies --yes --wait 0s')
    const runs = []
    for (let round = 0; round < rounds; round++) {
      await run(lab, `allow team-1/app-${round} team-3/app-7:8080 policies`)
      runs.push({ print: await run(lab, 'print policies'), apply: await run(lab, 'apply policies --yes') })
    }
    const [own, base] = (['apply', 'print'] as const).map((key) => median(runs.map((one) => one[key].cpuSeconds)))
    const { writes, waits } = runs[0].apply
    return [
      [
        `policy apply of one new line among ${workloads} workloads, CPU time against policy print`,
        `${own.toFixed(2)} s, ${writes} writes and ${waits} waits`,
        `${base.toFixed(2)} s`,
        (own / base).toFixed(2),
        '1.5, 2 writes and 0 waits',
      ],
      [`policy apply of their first closing, CPU time`, `${first.cpuSeconds.toFixed(1)} s, ${first.writes} writes`],
    ]
  } finally {
    await lab.stop()
  }
}

async function createWorkloads({ api }: Lab, count: number): Promise<void> {
  const all = Array.from({ length: count }, (_, at) => at)
  for (const name of new Set(all.map(namespaceOf))) {
    await api('POST', '/api/v1/namespaces', { metadata: { name } })
    await api('POST', `/api/v1/namespaces/${name}/serviceaccounts`, { metadata: { name: 'default' } })
  }
  for (const at of all) {
    const [set, pod]: readonly Json[] = objectsOf(at)
    const { namespace, name, labels, ownerReferences } = pod.metadata
    pod.spec.containers[0].image = 'example.org/app'
    const { metadata } = await api('POST', `/apis/apps/v1/namespaces/${namespace}/statefulsets`, set)
    const owners = [{ ...ownerReferences[0], uid: metadata.uid }]
    const pods = `/api/v1/namespaces/${namespace}/pods`
    await api('POST', pods, { metadata: { name, labels, ownerReferences: owners }, spec: pod.spec })
    await api('PATCH', `${pods}/${name}/status`, { status: pod.status })
  }
}

type Measured = Readonly<Record<'cpuSeconds' | 'writes' | 'waits', number>>

async function run({ hub, directory }: Lab, line: string): Promise<Measured> {
  const [node, program] = portolan
  const running = hub.spawn([node, '--import', reportsCpuTime, program, 'policy', ...line.split(' ')], {
    cwd: directory,
  })
  const status = await running.ended
  const output = running.output()
  // No file has the ports of the workloads, which leaves a new line unknown.
  if (status !== 0 && status !== 3) throw new Error(`policy ${line} exited with ${status}: ${output.slice(-2000)}`)
  return {
    cpuSeconds: Number(/cpu (\d+)/.exec(output)?.[1]) / 1e6,
    writes: Number(/^\[\d+\/(\d+)\]/m.exec(output)?.[1] ?? 0),
    waits: output.match(/^waiting /gm)?.length ?? 0,
  }
}
