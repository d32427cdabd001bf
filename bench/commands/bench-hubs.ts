/** Measures the commands that compare pairs of workloads, and the growth of every command, on a company with hubs. */
import { appendFileSync, cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { chromiumPath, launchChromium } from '../../test/browser/chromium'
import { type Row, skippedRow } from '../print-rows'
import { type ClusterShape, metricsPort, workloadAt } from './cluster-shape'
import { commandsFor, type MeasuredCommand } from './command-table'
import { measureFirstPage } from './first-page'
import { prepareInput } from './prepare-input'
import { measure, programOf, run, type Usage } from './run-measured'

const command = (title: string, layout: string, line: string): MeasuredCommand => ({
  title,
  layout,
  words: line.split(' '),
  input: [],
})

const dryRun = 'policy apply policies --dry-run --from ../objects.json'
const unchangedApply = command('an apply without changes', 'bare', `${dryRun} --from ../printed.yaml`)
const firstApplies = [
  command('a first apply', 'bare', dryRun),
  command('a first trial', 'bare', `${dryRun} --trial 7d`),
  command('an apply after an import', 'imported', `${dryRun} --from ../handwritten/policies`),
]
const matrixIn = (layout: string): MeasuredCommand =>
  command(`policy matrix of the manifests in ${layout}`, layout, 'policy matrix --from apps --from policies -o csv')
const ofRepositories = [
  command('policy init', 'handwritten', 'policy init policies --manifests apps'),
  command('policy migrate', 'unmigrated', 'policy migrate'),
  command('policy compile of a merged line', 'merged', 'policy compile policies'),
  command('policy review --base', 'bare', 'policy review policies --base ../earlier/policies --from ../objects.json'),
]

export function hubShape(style: ClusterShape['style'], workloads: number): ClusterShape {
  return { style, workloads, namespaces: Math.round(1.4 * Math.sqrt(workloads)), seed: 11 }
}

/** The first applies against one without changes, and a matrix with two replicas against one. */
export function* benchPairs(shape: ClusterShape, directory: string): Generator<Row> {
  if (process.platform !== 'linux')
    return yield skippedRow('hubs', 'only Linux reports the CPU time of child processes')
  const input = prepareHubs(directory, shape)
  const among = `${shape.workloads} workloads, ${shape.style}`
  const unchanged = measure('.', input, unchangedApply)
  for (const first of firstApplies)
    yield rowOf(`${first.title}, against ${unchangedApply.title}, ${among}`, measure('.', input, first), unchanged, 3)
  const [two, one] = ['handwritten', 'one-replica'].map((layout) => measure('.', input, matrixIn(layout)))
  yield rowOf(`policy matrix with two replicas, against one, ${among}`, two, one, 2)
}

/** Each command among the workloads of `large`, against the same among those of `small`. */
export function* benchGrowthOfCommands(
  [small, large]: readonly ClusterShape[],
  directory: string,
  titles = /./,
): Generator<Row> {
  if (process.platform !== 'linux') return
  const inputs = [small, large].map((shape) => prepareHubs(directory, shape))
  const rowFor = (title: string, [few, many]: readonly Usage[]): Row =>
    rowOf(`${title}, ${large.workloads} workloads against ${small.workloads}`, many, few, 12)
  yield rowFor(
    'the first closing',
    [small, large].map((shape) => prepareInput('.', directory, shape).closing),
  )
  for (const one of [...commandsFor(small), ...ofRepositories, unchangedApply, ...firstApplies])
    if (titles.test(one.title))
      yield rowFor(
        one.title,
        inputs.map((input) => measure('.', input, one)),
      )
}

/** The same for the first page of the review in the browser. */
export async function benchGrowthOfFirstPage([small, large]: readonly ClusterShape[], directory: string): Promise<Row> {
  if (process.platform !== 'linux' || chromiumPath === undefined)
    return skippedRow('the first page of policy review --web', 'it needs Linux and Chromium')
  const browser = await launchChromium()
  try {
    const few = await measureFirstPage(browser, prepareHubs(directory, small))
    const many = await measureFirstPage(browser, prepareHubs(directory, large))
    const title = `the first page of policy review --web, ${large.workloads} workloads against ${small.workloads}`
    return rowOf(title, many, few, 12)
  } finally {
    await browser.close()
  }
}

function rowOf(title: string, own: Usage, other: Usage, target: number): Row {
  return [
    title,
    `${own.seconds.toFixed(1)} s`,
    `${other.seconds.toFixed(1)} s`,
    (own.seconds / other.seconds).toFixed(1),
    `ratio ${target}`,
    `${own.megabytes} MB against ${other.megabytes} MB`,
  ]
}

/** Adds the layouts that only this group needs. */
function prepareHubs(directory: string, shape: ClusterShape): string {
  const { input } = prepareInput('.', directory, shape)
  const printed = join(input, 'printed.yaml')
  if (existsSync(printed)) return input
  const portolan = (layout: string, line: string, output?: string): Usage =>
    run(join(input, layout), [programOf('.'), ...line.split(' ')], output)
  const copy = (source: string, layout: string): string => {
    rmSync(join(input, layout), { recursive: true, force: true })
    cpSync(join(input, source), join(input, layout), { recursive: true })
    return join(input, layout)
  }
  const ends = [workloadAt(0, shape), workloadAt(1, shape)]

  copy('handwritten', 'imported')
  portolan('imported', 'policy import policies --from ../objects.json')
  withOneReplica(join(copy('handwritten', 'one-replica'), 'apps'))
  rmSync(join(copy('overlay', 'unmigrated'), 'apps/portolan-cluster.txt'))
  portolan('unmigrated', 'policy init policies --manifests clusters/prod')
  const merged = copy('bare', 'merged')
  for (const [namespace] of ends.map((end) => end.split('/')))
    appendFileSync(
      join(merged, 'policies', namespace, 'portolan-access.txt'),
      `allow ${ends.join(' -> ')}:${metricsPort}\n`,
    )
  copy('bare', 'earlier')
  portolan('earlier', `policy remove monitoring/scraper ${ends[1]}:${metricsPort} policies`)
  portolan('bare', 'policy print policies', printed)
  return input
}

function withOneReplica(directory: string): void {
  for (const name of readdirSync(directory, { recursive: true, encoding: 'utf8' })) {
    const path = join(directory, name)
    if (name.endsWith('.yaml')) writeFileSync(path, readFileSync(path, 'utf8').replace('replicas: 2', 'replicas: 1'))
  }
}
