/** Benchmarks the review of a closed cluster: as a whole, for one changed file, and with many blocks, namespaces or exclusions. */
import { execFileSync } from 'node:child_process'
import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { runScript, type Usage } from './bench-check'
import { alternate, cpuRow, type Measure, measureReview, withBaseline } from './compare-reviews'
import type { Row } from './print-rows'

export async function benchChange(namespaces: number, rounds: number, directory: string): Promise<readonly Row[]> {
  const root = join(directory, 'change')
  execFileSync(process.execPath, ['bench/simulation/large.mjs', String(namespaces), root])
  const [objects, flows] = [join(root, 'objects.json'), join(root, 'flows.jsonl')]
  const inputs = ['--flows', flows, '--from', objects]
  // Each release writes its own files: an earlier one cannot read those of a later one, which converts them in each review.
  const closeWith = async (checkout: string, suffix: string) => {
    const base = await closeCluster(copyOf(join(root, 'policies'), suffix), ['-A', ...inputs], checkout)
    const head = copyOf(base, 'head')
    const file = join(head, 'team1/team1.app3-deployment.networkpolicy.yaml')
    writeFileSync(file, readFileSync(file, 'utf8').replace('port: 9090', 'port: 9091'))
    return { base, head }
  }
  const baseline = process.env.PORTOLAN_BENCH_BASELINE
  const own = await closeWith('.', 'own')
  const other = baseline ? await closeWith(baseline, 'baseline') : own
  const filesOf = (checkout: string): typeof own => (checkout === '.' ? own : other)
  const reviewAll = (checkout = '.'): Promise<Usage> =>
    measureReview([filesOf(checkout).base, '-A', ...inputs], checkout, [0])
  const reviewChange = (checkout = '.'): Promise<Usage> =>
    measureReview([filesOf(checkout).head, '--base', filesOf(checkout).base, ...inputs], checkout, [1])
  const { all, baselineAll, change, baselineChange, parsing } = await alternate(rounds, {
    all: reviewAll,
    baselineAll: withBaseline(reviewAll),
    change: reviewChange,
    baselineChange: withBaseline(reviewChange),
    parsing: () => runScript('bench/parse-input.mjs', [own.base, objects, flows]),
  })
  const allTitle = `policy review -A of ${namespaces * 20} workloads`
  const changeTitle = `policy review --base for one changed port among ${namespaces * 20} workloads`
  return [
    cpuRow(`${allTitle}, against the baseline`, 'CPU and memory ratio 1.15', all, baselineAll),
    cpuRow(`${allTitle}, against only parsing its input`, '', all, parsing),
    cpuRow(`${changeTitle}, against the baseline`, 'CPU and memory ratio 1.15', change, baselineChange),
    cpuRow(`${changeTitle}, against -A`, 'CPU ratio 0.5', change, all),
  ]
}

export async function benchBlocks(rounds: number, directory: string): Promise<readonly Row[]> {
  const inputs = ['--flows', 'samples/review/flows.jsonl', '--from', 'samples/review/cluster.yaml']
  const base = await closeCluster(join(directory, 'blocks'), ['-n', 'shop', ...inputs])
  const changeWith = (count: number): Measure => {
    const head = copyOf(base, String(count))
    writeFileSync(join(head, 'vendor.yaml'), JSON.stringify(policyWithBlocks(count)))
    return () => review([head, '--base', base, ...inputs])
  }
  const title = 'policy review --base for a new rule with 2,000 address blocks, against 200'
  const { large, small } = await alternate(rounds, { large: changeWith(2000), small: changeWith(200) })
  return [cpuRow(title, 'CPU ratio 12', large, small)]
}

/** Each variant has the 300 workloads and the connections of the plain review. */
export async function benchShapes(rounds: number, directory: string): Promise<readonly Row[]> {
  const closed = async (namespaces: number, size: number): Promise<readonly [string, ...string[]]> => {
    const root = join(directory, `shape-${namespaces}`)
    execFileSync(process.execPath, ['bench/simulation/large.mjs', String(namespaces), root, String(size)])
    const words = ['-A', '--flows', join(root, 'flows.jsonl'), '--from', join(root, 'objects.json')]
    return [await closeCluster(join(root, 'policies'), words), ...words]
  }
  const [base, ...words] = await closed(15, 20)
  const scattered = await closed(300, 1)
  const [withBlocks, withExclusions] = [copyOf(base, 'blocks'), copyOf(base, 'exclusions')]
  writeFileSync(join(withBlocks, 'team1/vendor.yaml'), JSON.stringify(policyWithBlocks(2000, 'team1', 'app3')))
  const exclude = Array.from({ length: 200 }, (_, number) => `archive/old-${number}`)
  writeFileSync(join(withExclusions, '.portolan.yaml'), JSON.stringify({ exclude }))
  const { plain, namespaces, blocks, exclusions } = await alternate(rounds, {
    plain: () => measureReview([base, ...words]),
    namespaces: () => measureReview(scattered),
    blocks: () => measureReview([withBlocks, ...words]),
    exclusions: () => measureReview([withExclusions, ...words]),
  })
  const title = 'policy review -A of 300 workloads'
  return [
    cpuRow(`${title} in 300 namespaces, against 15`, 'CPU ratio 1.5', namespaces, plain),
    cpuRow(`${title} with 2,000 address blocks, against none`, 'CPU ratio 1.5', blocks, plain),
    cpuRow(`${title} with 200 exclusions, against none`, 'CPU ratio 1.5', exclusions, plain),
  ]
}

function review(words: readonly string[]): Promise<Usage> {
  return measureReview(words, '.', [0, 1])
}

/** Returns the directory, which is then a repository with the policies for the usual connections. */
async function closeCluster(directory: string, words: readonly string[], checkout = '.'): Promise<string> {
  execFileSync('git', ['init', '--quiet', directory])
  await measureReview([directory, '--allow', 'usual', ...words], checkout)
  return directory
}

function copyOf(directory: string, suffix: string): string {
  cpSync(directory, `${directory}-${suffix}`, { recursive: true })
  return `${directory}-${suffix}`
}

function policyWithBlocks(count: number, namespace = 'shop', app = 'web'): object {
  const to = Array.from({ length: count }, (_, at) => ({ ipBlock: { cidr: `20.${at >> 7}.${(at & 127) * 2}.0/24` } }))
  return {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: { name: 'vendor', namespace },
    spec: {
      podSelector: { matchLabels: { app } },
      policyTypes: ['Egress'],
      egress: [{ ports: [{ port: 443 }], to }],
    },
  }
}
