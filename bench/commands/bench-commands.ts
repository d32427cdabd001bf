/** Measures the CPU time of each command beside that of only parsing its input, and beside another checkout. */
import { spawnSync } from 'node:child_process'
import { cpSync, existsSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { childCpuSeconds } from '../child-cpu'
import { type Row, skippedRow } from '../print-rows'
import { commandsFor, type MeasuredCommand } from './command-table'
import { type ClusterShape, writeCluster } from './write-cluster'
import { writeLayouts } from './write-layouts'

/** The input stays in `directory`, and the next call uses it again. `titles` selects the commands. */
export function* benchCommands(shape: ClusterShape, directory: string, titles = /./): Generator<Row> {
  if (process.platform !== 'linux') {
    yield skippedRow('commands', 'only Linux reports the CPU time of child processes')
    return
  }
  const input = prepareInput('.', resolve(directory, 'own'), shape)
  const baseline = process.env.PORTOLAN_BENCH_BASELINE
  for (const command of commandsFor(shape).filter(({ title }) => titles.test(title))) {
    const title = `${command.title}, ${shape.workloads} workloads in ${shape.namespaces} namespaces`
    const own = measure('.', input, command)
    const parsing = run(join(input, command.layout), [resolve('bench/parse-input.mjs'), ...command.input])
    yield rowOf(`${title}, against only parsing its input`, own, parsing, command.target)
    if (!baseline) continue
    const ofBaseline = prepareInput(baseline, resolve(directory, 'baseline'), shape)
    yield measureBaseline(`${title}, against ${baseline}`, own, () => measure(baseline, ofBaseline, command))
  }
}

/** Each checkout closes the cluster itself, because an earlier release cannot read the files of a later one. */
function prepareInput(checkout: string, directory: string, shape: ClusterShape): string {
  const input = join(directory, `commands-${shape.namespaces}-${shape.workloads}-${shape.seed}`)
  if (existsSync(input)) return input
  writeCluster(input, shape)
  const closing = 'policy review policies -A --start all --allow usual --flows flows.jsonl --from objects.json'
  run(input, [programOf(checkout), ...closing.split(' ')])
  writeLayouts(input)
  run(join(input, 'waits'), [programOf(checkout), 'policy', 'compile', 'policies'])
  return input
}

function measure(checkout: string, input: string, { layout, words, warmUp }: MeasuredCommand): number {
  const copy = join(input, 'copy')
  for (const path of [copy, cacheOf(copy)]) rmSync(path, { recursive: true, force: true })
  cpSync(join(input, layout), copy, { recursive: true })
  if (warmUp !== undefined) run(copy, [programOf(checkout), ...warmUp])
  return run(copy, [programOf(checkout), ...words])
}

/** An earlier release may lack a command. */
function measureBaseline(title: string, own: number, measureOther: () => number): Row {
  try {
    return rowOf(title, own, measureOther())
  } catch (error) {
    return skippedRow(title, String(error).split('\n')[0])
  }
}

/** Returns the CPU time in seconds. The statuses 1 and 3 are verdicts. */
function run(directory: string, args: readonly string[]): number {
  const start = childCpuSeconds()
  const { status, stderr } = spawnSync(process.execPath, args, {
    cwd: directory,
    env: {
      ...process.env,
      NODE_EXTRA_CA_CERTS: '',
      XDG_CACHE_HOME: cacheOf(directory),
      KUBECONFIG: join(directory, 'no-kubeconfig'),
    },
    stdio: ['ignore', 'ignore', 'pipe'],
    encoding: 'utf8',
  })
  if (status === null || ![0, 1, 3].includes(status))
    throw new Error(`${args.slice(1).join(' ')} exited with status ${status}: ${stderr}`)
  return childCpuSeconds() - start
}

function rowOf(title: string, seconds: number, other: number, target = ''): Row {
  return [title, `${seconds.toFixed(2)} s`, `${other.toFixed(2)} s`, (seconds / other).toFixed(2), target]
}

function programOf(checkout: string): string {
  return resolve(checkout, 'bin/portolan.js')
}

function cacheOf(directory: string): string {
  return `${directory}.cache`
}
