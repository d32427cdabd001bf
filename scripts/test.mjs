/**
 * Runs the fast tests, which need no root, and prints one line of totals.
 * `--system` runs the system tests of the main job instead. With it, `--all` adds the long suites, and `--long` runs only those.
 */
import { execFileSync, spawn } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs'
import { getPriority, setPriority, tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { compileSource } from './compiled-source.mjs'
import { listSampledTests, longBackgroundTests, longSystemTests } from './long-tests.mjs'
import { buildProgram, installPackages, installSystemTools, root, runShown, say } from './setup.mjs'
import { printTimes } from './test-times.mjs'

const own = new Set([
  '--fast',
  '--system',
  '--all',
  '--long',
  '--fuzz-model',
  '--update-cases',
  '--fuzz-bpf',
  '--fuzz-broker',
  '--fuzz-iptables',
  '--fuzz-kube-proxy',
  '--fuzz-parsers',
  '--fuzz-policy',
])
/** The test files that each fuzz flag runs. */
const fuzzFilters = {
  '--fuzz-bpf': ['datapath-packets'],
  '--fuzz-iptables': ['iptables-property', 'nftables-property', 'rulesets-property'],
  '--fuzz-policy': ['policies-property'],
}
/** The pure tests among the long suites that have time limits: large input, and the archives of real clusters. */
const slowTests = [
  'test/cli/parsers.property.test.ts',
  'test/agent/agent-random.test.ts',
  '**/large-input.*',
  'test/cli/inputs.test.ts',
  'test/cilium/recorded-*',
  'test/generate/recorded-*',
  'test/check/recorded-failures.test.ts',
  'test/collect/collect.test.ts',
]
/**
 * The other pure tests that only `--system` runs. They use the CPU time that the kernel tests and the lab leave idle.
 * A file that needs a time limit of its own therefore belongs in `slowTests`, which takes it out of these.
 */
const backgroundTests = ['**/*.property.*', ...longBackgroundTests.filter((path) => !path.includes('.property.'))]
/** The one file of the database tests that `npm test` runs. It takes a namespace to READY through the embedded broker. */
const reviewTest = 'test/broker/demo.test.ts'
/**
 * Saves a quarter of the CPU time of the fast tests. They allocate quickly and keep little, and little of their code runs
 * long enough to repay its optimization. V8's background threads would only take CPU time from the other workers.
 */
const fastV8Flags = [
  '--min-semi-space-size=64',
  '--max-semi-space-size=64',
  '--initial-old-space-size=1024',
  '--single-threaded-gc',
  '--no-flush-bytecode',
  '--no-turbo-inlining',
  '--interrupt-budget=1000000',
]
const given = process.argv.slice(2)
const flags = new Set(given.filter((arg) => own.has(arg)))
const filters = given.filter((arg) => !own.has(arg))
const folder = mkdtempSync(join(tmpdir(), 'portolan-test-'))
process.on('exit', () => rmSync(folder, { recursive: true, force: true }))
/** A caller that names this file collects the times of several suites in it. */
process.env.PORTOLAN_TEST_TIMES ??= join(folder, 'times.jsonl')

/** Test files with skipped tests, by the reason in the suite's title. */
const skippedFiles = new Map()
/** The first failure of each file, repeated at the end of the output. */
const firstFailures = []

installPackages()
buildProgram()
// Compiling does not pay for a few files, whose stack traces then name the source. It has been tested only on Linux.
if (filters.length === 0 && process.platform === 'linux') process.env.PORTOLAN_TEST_SOURCE ??= await compileSource()
const isDefaultSuite = filters.length === 0 && [...flags].every((flag) => flag === '--fast' || flag === '--system')
if (isDefaultSuite) process.env.PORTOLAN_SAMPLE_VARIANTS = '1'
const results = await Promise.all(
  chosenRuns().map((run) => (run.isBackground ? runInBackground(run) : runProjects(run))),
)
const counts = results.reduce(addCounts, { passed: 0, failed: 0, skipped: 0 })
if (flags.has('--system')) say(printTimes(process.env.PORTOLAN_TEST_TIMES))
for (const [reason, files] of skippedFiles) say(`\nSkipped (${reason}):\n  ${[...files].sort().join('\n  ')}`)
for (const failure of firstFailures) say(`\nFailed: ${failure}`)
process.exitCode = verdict(counts)
console.log(`${counts.passed} passed, ${counts.failed} failed, ${counts.skipped} skipped`)

/** Selects the vitest projects, filters and environment for the given flags. */
function chosenRuns() {
  if (flags.has('--update-cases')) {
    return [
      {
        projects: ['pure'],
        filters: [
          'test/golden-cases/',
          'test/docs/pages.test.ts',
          'test/agent/crds.test.ts',
          'test/docs/documented-roles.test.ts',
          'test/docs/generated-pages.test.ts',
          'test/generate/generated-policies.test.ts',
          ...filters,
        ],
        env: { PORTOLAN_UPDATE_CASES: '1' },
      },
    ]
  }
  if (flags.has('--fast')) return [fastRun()]
  if (flags.has('--fuzz-model')) {
    return [
      {
        projects: ['pure'],
        filters: ['.property.', '--testTimeout=0'],
        env: { PORTOLAN_SEED: chooseSeed(), PORTOLAN_FUZZ_FACTOR: '20' },
      },
    ]
  }
  if (flags.has('--fuzz-parsers')) {
    const env = { PORTOLAN_SEED: chooseSeed(), PORTOLAN_FUZZ_FACTOR: process.env.PORTOLAN_FUZZ_FACTOR ?? '100' }
    return [{ projects: ['pure'], filters: ['test/cli/parsers.property.test.ts', '--testTimeout=0', ...filters], env }]
  }
  if (flags.size === 0 && filters.length === 0)
    return [fastRun(), { projects: ['store'], filters: [reviewTest], env: {} }]
  const reason = installSystemTools()
  if (reason) say(`${reason}; they are skipped`)
  if (flags.has('--fuzz-broker')) {
    const env = { PORTOLAN_CRASHES: process.env.PORTOLAN_CRASHES ?? '100' }
    return [{ projects: ['store'], filters: filters.length > 0 ? filters : ['test/broker/crash.test.ts'], env }]
  }
  if (flags.has('--fuzz-kube-proxy')) {
    const env = { PORTOLAN_SEED: chooseSeed(), PORTOLAN_FUZZ_ROUNDS: process.env.PORTOLAN_FUZZ_ROUNDS ?? '5' }
    return [{ projects: ['lab'], filters: ['test/lab/kube-proxy.test.ts', ...filters], env }]
  }
  const fuzzed = [...flags].find((flag) => flag.startsWith('--fuzz-'))
  if (fuzzed !== undefined) {
    const env = {
      PORTOLAN_SEED: chooseSeed(),
      PORTOLAN_FUZZ_PACKETS: process.env.PORTOLAN_FUZZ_PACKETS ?? '10000',
      PORTOLAN_FUZZ_BPF_PACKETS: process.env.PORTOLAN_FUZZ_BPF_PACKETS ?? '5000000',
    }
    return [{ projects: ['kernel'], filters: filters.length > 0 ? filters : fuzzFilters[fuzzed], env }]
  }
  const isSystem = flags.has('--system')
  const chosen = isSystem ? [`--exclude=${reviewTest}`, ...filters] : filters
  const runOf = (...projects) => ({ projects, filters: chosen, env: {} })
  // In a shared run, no worker waits for a project's last file. The kernel tests count packets, so only work of low priority runs beside them.
  const [kernel, shared] = [runOf('kernel'), runOf('browser', 'lab', 'process', 'store')]
  if (!isSystem) return [runOf('pure'), kernel, shared]
  return filters.length > 0 ? [kernel, shared] : systemRuns([kernel, shared])
}

/** Adds the pure system tests to `runs`, and narrows all of them to the main job or to the long suites. */
function systemRuns(runs) {
  const narrowed = (more) => runs.map((run) => ({ ...run, filters: [...run.filters, ...more] }))
  const everyBackgroundTest = backgroundTests.map(including)
  const sampled = listSampledTests()
  if (flags.has('--all')) return [slowRun(), backgroundRun([...everyBackgroundTest, ...sampled]), ...runs]
  if (flags.has('--long')) {
    return [
      slowRun(),
      backgroundRun([...longBackgroundTests, ...sampled]),
      ...narrowed([...longSystemTests.map(including), ...sampled]),
    ]
  }
  return [
    backgroundRun([...everyBackgroundTest, ...longBackgroundTests.map(excluding)]),
    ...narrowed(longSystemTests.map(excluding)),
  ]
}

/** Returns the `fastV8Flags` that this Node.js accepts. The tests run in threads, which take V8 flags only from their process. */
function supportedV8Flags() {
  const known = execFileSync(process.execPath, ['--v8-options'], { encoding: 'utf8' })
  return fastV8Flags.filter((flag) => known.includes(`  ${flag.replace(/^--no-/, '--').split('=')[0]} (`))
}

function fastRun() {
  const excluded = [...slowTests, ...backgroundTests].map(excluding)
  return { projects: ['pure'], filters: [...excluded, ...filters], env: {}, v8Flags: supportedV8Flags() }
}

function slowRun() {
  return { projects: ['pure'], filters: slowTests.map(including), env: {} }
}

/** A filter is a substring of a path, so a pattern can have wildcards only at its ends. */
function including(pattern) {
  return pattern.replace(/^[*/]+|\*+$/g, '')
}

function excluding(pattern) {
  return `--exclude=${pattern}`
}

/** With one worker, a core would stay idle whenever both of the lab's files wait, and after the last of them. */
function backgroundRun(chosen) {
  return {
    projects: ['pure'],
    filters: [...chosen, ...slowTests.map(excluding), '--maxWorkers=2', '--testTimeout=3600000'],
    v8Flags: supportedV8Flags(),
    isBackground: true,
  }
}

function chooseSeed() {
  const seed = process.env.PORTOLAN_SEED ?? String(randomInt(2 ** 31))
  say(`PORTOLAN_SEED=${seed} repeats this run`)
  return seed
}

function runProjects(run) {
  say(`\n── ${run.projects.join(', ')} tests`)
  const { args, report } = vitestCommand(run)
  return readCounts(report, runShown(process.execPath, args, run.env))
}

/** Runs tests at a low priority beside the later runs, and prints their output after those. */
async function runInBackground(run) {
  const { args, report } = vitestCommand(run)
  const log = `${report}.log`
  const output = openSync(log, 'w')
  const child = spawn(process.execPath, args, { cwd: root, stdio: ['ignore', output, output] })
  setPriority(child.pid, Math.max(10, getPriority()))
  const [code] = await once(child, 'exit')
  say(`\n── ${run.projects.join(', ')} tests, in the background\n${readFileSync(log, 'utf8')}`)
  return readCounts(report, code)
}

/** Returns the arguments for Node.js, and the path of the report that vitest writes. */
function vitestCommand({ projects, filters, v8Flags = [] }) {
  const report = join(mkdtempSync(join(folder, 'run-')), 'report.json')
  const output = [
    flags.has('--fast') ? '--reporter=dot' : '--reporter=default',
    '--reporter=./scripts/test-times.mjs',
    '--reporter=json',
    `--outputFile.json=${report}`,
  ]
  // The cache shares transformed source files between projects and between runs.
  const options = ['--passWithNoTests', '--experimental.fsModuleCache=true', ...output]
  const args = ['run', ...projects.map((name) => `--project=${name}`), ...options, ...filters]
  return { args: [...v8Flags, 'node_modules/vitest/vitest.mjs', ...args], report }
}

/** A failed run without a failed test, such as a file that does not load, counts as one failure. */
function readCounts(path, code) {
  if (!existsSync(path)) return { passed: 0, failed: code === 0 ? 0 : 1, skipped: 0 }
  const report = JSON.parse(readFileSync(path, 'utf8'))
  report.testResults.forEach(noteSkipped)
  firstFailures.push(...report.testResults.filter(({ status }) => status === 'failed').map(describeFailure))
  const silent = report.testResults.filter(
    (file) => file.status === 'failed' && !file.assertionResults.some((test) => test.status === 'failed'),
  ).length
  const failed = report.numFailedTests + silent
  return {
    passed: report.numPassedTests,
    failed: failed === 0 && code !== 0 ? 1 : failed,
    skipped: report.numPendingTests + report.numTodoTests,
  }
}

function describeFailure({ name, message, assertionResults }) {
  const test = assertionResults.find(({ status }) => status === 'failed')
  return `${relative(root, name)} ${test?.title ?? ''}\n${(test?.failureMessages[0] ?? message).slice(0, 2000)}`
}

function noteSkipped({ name, status, assertionResults }) {
  if (status === 'failed') return
  for (const test of assertionResults.filter((one) => one.status === 'skipped' || one.status === 'pending')) {
    const reason = /\(skipped: (.*?)\)/.exec(test.fullName)?.[1] ?? 'not available on this machine'
    skippedFiles.set(reason, (skippedFiles.get(reason) ?? new Set()).add(relative(root, name)))
  }
}

function addCounts(left, right) {
  return {
    passed: left.passed + right.passed,
    failed: left.failed + right.failed,
    skipped: left.skipped + right.skipped,
  }
}

/** Fails if no test ran, or if a test was skipped although all are required. */
function verdict({ passed, failed, skipped }) {
  const all = process.env.PORTOLAN_REQUIRE_ALL === '1'
  if (all && skipped > 0) say(`PORTOLAN_REQUIRE_ALL=1, and ${skipped} tests were skipped`)
  if (passed + failed === 0) say('no test ran')
  return failed > 0 || passed === 0 || (all && skipped > 0) ? 1 : 0
}
