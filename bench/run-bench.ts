/** Runs the benchmarks. Both sides of each row are measured alternately in one run, and the table shows medians. */

import { spawn, spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { cpus, tmpdir, totalmem } from 'node:os'
import { join } from 'node:path'
import { runPreflight } from '#agent/kernel/datapath/preflight'
import { benchAgent } from './bench-agent'
import { benchAppliedCost } from './bench-applied'
import { benchApply } from './bench-apply'
import { benchBaseline } from './bench-baseline'
import { benchBroker } from './bench-broker'
import { benchBlocks, benchChange, benchShapes } from './bench-change'
import { benchAbsentNames, benchCheck } from './bench-check'
import { benchCompany } from './bench-company'
import { benchCrawler, benchManyNames, benchShortLivedPods } from './bench-crowds'
import { benchDailyJob } from './bench-daily'
import { benchDatapath } from './bench-datapath'
import { benchDecisions } from './bench-decisions'
import { benchDenials } from './bench-denials'
import { benchDependencies } from './bench-dependencies'
import { benchEnforcement } from './bench-enforcement'
import { benchEventDelay } from './bench-event-delay'
import { benchLogs, benchProbe } from './bench-evidence'
import { benchFlows } from './bench-flows'
import { benchGenerate } from './bench-generate'
import { benchAnalysisLatency, benchGrowth } from './bench-growth'
import { benchHubble } from './bench-hubble'
import { benchInbox } from './bench-inbox'
import { benchLedger } from './bench-ledger'
import { benchLines } from './bench-lines'
import { benchMaps } from './bench-maps'
import { benchMetrics } from './bench-metrics'
import { benchMonths } from './bench-months'
import { benchNodes } from './bench-nodes'
import { benchPatterns } from './bench-patterns'
import { benchPipedLog } from './bench-piped-log'
import { benchPolicies } from './bench-policies'
import { benchPullRequest } from './bench-pull-request'
import { benchQuestion } from './bench-question'
import { benchQuietBroker } from './bench-quiet-broker'
import { benchRecord } from './bench-record'
import { benchRepository } from './bench-repository'
import { benchClusterReview, benchFinalCheck, benchReview } from './bench-review'
import { benchRoutes } from './bench-routes'
import { benchStartup } from './bench-startup'
import { benchStore } from './bench-store'
import { benchWeb } from './bench-web'
import { bigCluster, type Size } from './big-cluster'
import { benchCapture } from './capture/bench-capture'
import { benchConntrack } from './capture/bench-conntrack'
import { benchCommands } from './commands/bench-commands'
import { benchGrowthOfCommands, benchGrowthOfFirstPage, benchPairs, hubShape } from './commands/bench-hubs'
import { benchHubbleStream } from './hubble/bench-stream'
import { printRows, skippedRow } from './print-rows'
import { benchEmbeddedBaseline } from './scale/bench-embedded-baseline'
import { benchEmbeddedFleet, benchFleet } from './scale/bench-fleet'
import { benchCitusIngest, benchEmbeddedIngest, benchIngest } from './scale/bench-ingest'
import { benchIdleWal, benchLongRun } from './scale/bench-long-run'
import { benchMemory } from './scale/bench-memory'
import { benchReads } from './scale/bench-reads'
import { benchSmallCluster } from './scale/bench-small-cluster'
import { benchTop } from './scale/bench-top'
import { benchWeekly } from './scale/bench-weekly'

const isQuick = process.argv.includes('--quick')
const rounds = isQuick ? 1 : Number(process.env.PORTOLAN_BENCH_ROUNDS ?? 5)
const size: Size = isQuick ? { services: 1000, podsPerService: 10 } : { services: 10_000, podsPerService: 10 }
const storeSize = isQuick
  ? { pods: 10_000, pastHolders: 100_000, flows: 20_000, edges: 13_000 }
  : { pods: 100_000, pastHolders: 1_000_000, flows: 200_000, edges: 13_000 }
const commandShapes = isQuick
  ? [{ style: 'random', namespaces: 5, workloads: 50, seed: 7 }]
  : [
      { style: 'random', namespaces: 20, workloads: 500, seed: 7 },
      { style: 'random', namespaces: 1, workloads: 500, seed: 7 },
      { style: 'random', namespaces: 80, workloads: 2000, seed: 7 },
    ]
const directory = mkdtempSync(join(tmpdir(), 'portolan-bench-'))
process.on('exit', () => rmSync(directory, { recursive: true, force: true }))

const say = (sentence: string): void => {
  process.stderr.write(`${sentence}\n`)
}

type Measured = { readonly times: Readonly<Record<string, number>>; readonly peakMegabytes: number }

function runTask(step: string, file: string): Measured {
  const { stdout, status, stderr } = spawnSync(process.execPath, ['--import', 'tsx', 'bench/task.ts', step, file], {
    encoding: 'utf8',
  })
  if (status !== 0) throw new Error(`bench/task.ts ${step} failed: ${stderr}`)
  return JSON.parse(stdout) as Measured
}

/** Runs a process and returns its wall time and peak resident memory. */
async function runProgram(program: string, args: readonly string[], stdin?: string): Promise<Measured> {
  const start = performance.now()
  const child = spawn(program, args, { stdio: [stdin === undefined ? 'ignore' : 'pipe', 'ignore', 'pipe'] })
  let peak = 0
  const poll = setInterval(() => {
    peak = Math.max(peak, peakOf(child.pid))
  }, 2)
  let errors = ''
  child.stderr?.on('data', (chunk) => {
    errors += String(chunk)
  })
  if (stdin !== undefined) child.stdin?.end(readFileSync(stdin))
  const code = await new Promise<number | null>((resolve) => child.on('close', resolve))
  clearInterval(poll)
  if (code !== 0) throw new Error(`${program} exited with status ${code}: ${errors.slice(0, 500)}`)
  return { times: { whole: performance.now() - start }, peakMegabytes: Math.round(peak / 1024) }
}

function peakOf(pid: number | undefined): number {
  const path = `/proc/${pid}/status`
  if (pid === undefined || !existsSync(path)) return 0
  try {
    return Number(/VmHWM:\s+(\d+)/.exec(readFileSync(path, 'utf8'))?.[1] ?? 0)
  } catch {
    return 0
  }
}

const median = (values: readonly number[]): number =>
  [...values].sort((a, b) => a - b)[Math.floor(values.length / 2)] ?? Number.NaN

const seconds = (milliseconds: number): string => `${(milliseconds / 1000).toFixed(2)} s`

async function benchRules(): Promise<readonly (readonly string[])[]> {
  const file = join(directory, 'cluster.json')
  say(`writing a cluster of ${size.services} Services and ${size.services * size.podsPerService} endpoints …`)
  writeFileSync(file, bigCluster(size))
  const json: Measured[] = []
  const rules: Measured[] = []
  for (let round = 1; round <= rounds; round++) {
    say(`objects to rules, round ${round} of ${rounds} …`)
    json.push(runTask('json', file))
    rules.push(runTask('rules', file))
  }
  const of = (runs: readonly Measured[], ...names: readonly string[]): number =>
    median(runs.map((run) => names.reduce((sum, name) => sum + (run.times[name] ?? 0), 0)))
  const base = of(json, 'parse')
  const peaks = `${median(rules.map((run) => run.peakMegabytes))} MB : ${median(json.map((run) => run.peakMegabytes))} MB`
  const row = (title: string, value: number, goal: string, memory: string): readonly string[] => [
    title,
    seconds(value),
    seconds(base),
    (value / base).toFixed(2),
    goal,
    memory,
  ]
  const [nft, ipt] = [of(rules, 'nftRules', 'nftPrint'), of(rules, 'rules', 'print')]
  const nftRow = [
    'nftables rules, rendered and printed, against iptables rules',
    seconds(nft),
    seconds(ipt),
    (nft / ipt).toFixed(2),
    '1',
    '',
  ]
  const megabytes = Math.round(readFileSync(file).length / 1e6)
  return [
    row(`objects → slices → rules (${megabytes} MB of JSON)`, of(rules, 'slices', 'rules'), '2', peaks),
    row('parsed JSON → objects → slices → rules', of(rules, 'objects', 'slices', 'rules'), '', ''),
    row('whole file → printed rules', of(rules, 'parse', 'objects', 'slices', 'rules', 'print'), '3', ''),
    nftRow,
  ]
}

async function benchTrace(): Promise<readonly (readonly string[])[]> {
  const probe = spawnSync('unshare', ['-n', 'iptables-restore', '--version'], { encoding: 'utf8' })
  if (probe.status !== 0) return [skippedRow('trace', 'it needs root and iptables')]
  const save = join(directory, 'node.save')
  say('writing a ruleset of 200,000 rules …')
  const target = writeBigSave(save)
  const ours: Measured[] = []
  const theirs: Measured[] = []
  for (let round = 1; round <= rounds; round++) {
    say(`parse and trace, round ${round} of ${rounds} …`)
    ours.push(await runProgram(process.execPath, ['bin/portolan.js', 'trace', '--ruleset', save, '--to', target]))
    theirs.push(await runProgram('unshare', ['-n', 'iptables-restore', '--test'], save))
  }
  const whole = (runs: readonly Measured[]): number => median(runs.map((run) => run.times.whole ?? Number.NaN))
  const peaks = `${median(ours.map((run) => run.peakMegabytes))} MB : ${median(theirs.map((run) => run.peakMegabytes))} MB`
  return [
    [
      'parse and trace iptables-save output, whole process, against iptables-restore --test',
      seconds(whole(ours)),
      seconds(whole(theirs)),
      (whole(ours) / whole(theirs)).toFixed(2),
      '1',
      peaks,
    ],
  ]
}

/** Writes an iptables-save file of about 200,000 kube-proxy rules. */
function writeBigSave(file: string): string {
  const cluster = join(directory, 'trace-cluster.json')
  writeFileSync(cluster, bigCluster({ services: isQuick ? 870 : 6150, podsPerService: 10 }))
  const { status, stderr } = spawnSync(
    'sh',
    [
      '-c',
      'exec "$0" bin/portolan.js iptables --from "$1" --node node-1 --cluster-cidr 10.16.0.0/12 > "$2"',
      process.execPath,
      cluster,
      file,
    ],
    { encoding: 'utf8' },
  )
  if (status !== 0) throw new Error(`cannot generate the ruleset: ${stderr}`)
  const rules = readFileSync(file, 'utf8').match(/^-A /gm)?.length ?? 0
  say(`${rules} rules`)
  return '10.96.3.7:80'
}

function benchDatapathHere(): readonly (readonly string[])[] {
  const preflight = runPreflight()
  if (preflight.ok) return benchDatapath(rounds)
  return [skippedRow('datapath', preflight.reasons.join('; '))]
}

async function benchAgentHere(): Promise<readonly (readonly string[])[]> {
  const preflight = runPreflight()
  if (preflight.ok) return benchAgent({ rounds, idleSeconds: isQuick ? 5 : 20, directory })
  return [skippedRow('agent', preflight.reasons.join('; '))]
}

const benches = {
  startup: () => benchStartup(rounds, directory),
  rules: benchRules,
  check: () => benchCheck(Math.min(rounds, 3), directory),
  'absent-names': () => benchAbsentNames(Math.min(rounds, 3), directory),
  'pull-request': async () => benchPullRequest(directory),
  repository: () => benchRepository(directory),
  dependencies: () => benchDependencies(rounds, directory),
  routes: () => benchRoutes(rounds, directory),
  growth: () => benchGrowth(Math.min(rounds, 3), directory),
  analysis: () => benchAnalysisLatency(Math.min(rounds, 3), directory),
  'piped-log': () => benchPipedLog(rounds, directory),
  logs: () => benchLogs(rounds, directory),
  question: () => benchQuestion(Math.min(rounds, 3), directory),
  probe: () => benchProbe(rounds),
  nodes: () => benchNodes(Math.min(rounds, 3), directory),
  trace: benchTrace,
  flows: () => benchFlows({ rounds, file: (name) => join(directory, name), run: runTask, say }),
  policies: () => benchPolicies({ rounds, file: (name) => join(directory, name), run: runTask, say }),
  maps: () => benchMaps({ rounds, file: (name) => join(directory, name), run: runTask, say }),
  metrics: () => benchMetrics(rounds),
  datapath: () => benchDatapathHere(),
  agent: () => benchAgentHere(),
  enforcement: () => benchEnforcement(isQuick ? 20 : 200, say),
  capture: () => benchCapture(isQuick, say),
  conntrack: () => benchConntrack(say),
  store: () => benchStore(storeSize, Math.min(rounds, 3), say),
  broker: () => benchBroker(storeSize, Math.min(rounds, 3), say),
  baseline: () => benchBaseline(storeSize, 3, say),
  'embedded-baseline': () => benchEmbeddedBaseline(storeSize, directory, say),
  small: () => benchSmallCluster(isQuick, say),
  reads: () => benchReads(isQuick, say),
  top: () => benchTop(isQuick, say),
  ingest: () => benchIngest(isQuick, directory, say),
  embedded: async () => [
    ...(await benchEmbeddedIngest(isQuick, directory)),
    await benchEmbeddedFleet(isQuick, join(directory, 'fleet')),
  ],
  'long-run': () => benchLongRun(isQuick, join(directory, 'long-run'), say),
  memory: () => benchMemory(isQuick, say),
  idle: () => benchIdleWal(isQuick, directory),
  citus: () => benchCitusIngest(isQuick, directory, say),
  fleet: () => benchFleet(isQuick, say),
  web: () => benchWeb(Math.min(rounds, 3), directory, say),
  inbox: () => benchInbox(isQuick ? 200 : 2000, directory, say),
  generate: () => benchGenerate(isQuick ? 100_000 : 1_000_000, Math.min(rounds, 3), say),
  hubble: () => benchHubble(isQuick ? 100_000 : 1_000_000, directory),
  stream: () => benchHubbleStream(isQuick ? 100_000 : 1_000_000, directory),
  final: async () => benchFinalCheck(isQuick ? 200 : 2000, directory),
  namespaces: async () => benchClusterReview(Math.min(rounds, 3), directory),
  company: () => benchCompany(isQuick ? [1] : [1, 2, 3], directory),
  apply: () => benchApply(isQuick ? 200 : 2000, Math.min(rounds, 3)),
  lines: async () => benchLines(isQuick ? 200 : 2000, Math.min(rounds, 3), directory),
  commands: async () => commandShapes.flatMap((shape) => [...benchCommands(shape, directory)]),
  hubs: async () => {
    const sizes = (isQuick ? [20, 50] : [200, 2000]).map((workloads) => hubShape('helm', workloads))
    return [
      ...['helm', 'cilium'].flatMap((style) => [...benchPairs(hubShape(style, isQuick ? 50 : 2000), directory)]),
      ...benchGrowthOfCommands(sizes, directory),
      await benchGrowthOfFirstPage(sizes, directory),
    ]
  },
  patterns: async () => benchPatterns(isQuick ? 200 : 2000, Math.min(rounds, 3), directory),
  daily: () => benchDailyJob(isQuick ? [1] : [1, 2, 3], isQuick ? 7 : 30, say),
  months: () => benchMonths(isQuick ? [1] : [1, 2, 3], 30, say),
  ledger: () => benchLedger(isQuick ? 2 : 10, directory, say),
  change: () => benchChange(isQuick ? 10 : 100, Math.min(rounds, 3), directory),
  decisions: () => benchDecisions(Math.min(rounds, 3), directory),
  denials: () => benchDenials(isQuick ? 200 : 2000, Math.min(rounds, 3), directory),
  names: () => benchManyNames(5000, Math.min(rounds, 3), directory),
  crawler: () => benchCrawler(isQuick ? 5000 : 50_000, Math.min(rounds, 3), directory),
  'short-lived': () => benchShortLivedPods(isQuick ? 5000 : 100_000, Math.min(rounds, 3), directory),
  blocks: () => benchBlocks(Math.min(rounds, 3), directory),
  shapes: () => benchShapes(Math.min(rounds, 3), directory),
  weekly: () => benchWeekly(isQuick, directory, say),
  applied: () => benchAppliedCost(isQuick ? 200 : 2000, directory, say),
  record: () => benchRecord(isQuick ? 3 : 20, isQuick ? 20 : 60),
  events: () => benchEventDelay(isQuick ? 200 : 2000, say),
  quiet: benchQuietBroker,
  review: () => benchReview(isQuick ? 100 : 500, rounds, directory, say),
}
/** Runs every benchmark unless some are named, as in `npm run bench -- --only policies`. */
const only = process.argv.indexOf('--only')
const chosen = only < 0 ? Object.keys(benches) : (process.argv[only + 1] ?? '').split(',')
const unknown = chosen.filter((name) => !Object.hasOwn(benches, name))
if (unknown.length > 0) {
  say(`--only ${unknown.join()}: choose from ${Object.keys(benches).join(', ')}`)
  process.exit(2)
}
const machine = `${cpus().length} × ${cpus()[0]?.model ?? 'unknown CPU'}, ${Math.round(totalmem() / 2 ** 30)} GiB`
process.stdout.write(`${machine}, Node ${process.versions.node}; medians of ${rounds} rounds\n\n`)
for (const [name, bench] of Object.entries(benches)) {
  if (!chosen.includes(name)) continue
  try {
    printRows(await bench())
  } catch (error) {
    printRows([[name, `failed: ${error instanceof Error ? error.stack : String(error)}`]])
    process.exitCode = 1
  }
}
