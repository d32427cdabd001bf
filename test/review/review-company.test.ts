import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { intrusions as allIntrusions, companyOf, lastDay } from '../../bench/company/company'
import { recordOf, writeCompany } from '../../bench/company/company-files'
import { judgeCompany } from '../../bench/company/judge-company'
import { isBlocking, isNamedBy, parseReview } from '../simulation/review-output'
import { endOf as worldEndOf } from '../simulation/world'
import { allows, parsePolicies } from '../support/plain-network-policy'
import { plannedBridge } from '../support/planned-bridge'
import { runWords } from '../support/run-words'
import { runsEveryVariant } from '../support/variants'

const scratch = mkdtempSync(join(tmpdir(), 'portolan-company-'))
afterAll(() => rmSync(scratch, { recursive: true }))
const drawn = companyOf(1, 'calico')
const intrusions = allIntrusions.filter((name) => name !== 'similar-bucket')
// No NetworkPolicy can block the bucket that shares its addresses with a wanted one.
const company = { ...drawn, calls: drawn.calls.filter(({ truth }) => truth !== 'similar-bucket') }
const { objects, flows } = writeCompany(company, scratch)
const closed = join(scratch, 'closed')

const print = (directory: string, ...words: string[]) =>
  runWords(['policy', 'review', directory, '-A', '--from', objects, '--flows', flows, ...words])

async function itemsOf(directory: string, ...words: string[]) {
  const { out, err } = await print(directory, ...words, '-o', 'json')
  expect(out, err).not.toBe('')
  return JSON.parse(out).namespaces.flatMap(({ status, items }) => (status === 'not-started' ? [] : items))
}

/** In the order in which kubectl applies them. */
function policiesIn(directory: string) {
  const paths = readdirSync(directory, { recursive: true }).filter((path) => path.endsWith('.yaml'))
  return parsePolicies(paths.sort().map((path) => readFileSync(join(directory, path), 'utf8')))
}

const endOf = (end) => (end.labels ? end : end.address)
const passes = (policies, { source, target, port, protocol }) => allows(policies, source, target, port, protocol)

const presentApiServer = worldEndOf(company, 'api-server', lastDay).address

function recordedConnections() {
  const connections = new Map()
  for (const attempt of recordOf(company)) {
    const { client, server, port, call } = attempt
    const title = `${client.id} → ${server.id}:${port}`
    const connection = { ...attempt, title, source: endOf(client), target: endOf(server), truth: call.truth }
    // The API server does not return to a former address.
    const isFormer = [client, server].some(({ id, address }) => id === 'api-server' && address !== presentApiServer)
    if (client.workload?.kind !== 'Pod' && !isFormer)
      connections.set(title + (server.labels ? '' : server.address), connection)
  }
  return [...connections.values()]
}

const wanted = recordedConnections().filter(({ truth }) => truth === 'wanted')
const intruding = recordedConnections().filter(({ truth }) => intrusions.includes(truth))
const hasIntrusion = (item, name?: string) =>
  intruding.some(
    (one) => one.truth === (name ?? one.truth) && item.connections.some((listed) => isNamedBy(listed, one)),
  )

let items = []
let questions = []
let output = ''
const baselines = () => items.filter(({ section, title }) => section === 'baseline' && /prometheus|otel/.test(title))
const allowing = (some) => some.flatMap(({ id }) => ['--allow', id])

beforeAll(async () => {
  const first = parseReview((await print(closed, '--start', 'all', '-o', 'json')).out)
  items = first.items
  questions = first.questions
  const decisions = items
    .filter((item) => item.takenBy !== 'usual' && item.section !== 'baseline' && isBlocking(item))
    .flatMap((item) => {
      const verb = hasIntrusion(item) ? 'deny' : 'allow'
      const choices = item.choices.filter((choice) => choice.verb === verb)
      // A rule for the internet would admit an intruder's server too.
      return (choices.find(({ effect }) => effect.kind === 'allow-addresses') ?? choices[0]).args
    })
  const { out, err } = await print(closed, '--start', 'all', '--allow', 'usual', ...allowing(baselines()), ...decisions)
  output = out + err
}, 600_000)

test('at most 25 questions have every intrusion, and one command makes the cluster READY', () => {
  expect(questions.length).toBeLessThanOrEqual(25)
  const unusual = items.filter(({ takenBy, section }) => takenBy !== 'usual' && section !== 'baseline')
  expect(intrusions.filter((name) => !unusual.some((item) => hasIntrusion(item, name)))).toEqual([])
  expect(output).toMatch(/^READY/)
  expect(output).not.toContain('Unused')
  expect(existsSync(join(closed, 'kube-system'))).toBe(false)
})

test('the result fits one screen, shows the gain, and has commands that name no namespace', () => {
  expect(output).toMatch(/^READY +28 namespaces can be closed\. None is enforced yet\./)
  expect(output).toMatch(/Workload pairs that can connect +\d\d,\d{3} +\d{3}\n/)
  const summary = output.slice(output.lastIndexOf('READY '))
  expect(summary.split('\n').length).toBeLessThanOrEqual(40)
  expect(summary.slice(summary.indexOf('Apply '))).not.toContain('orders')
})

test('the files keep every wanted connection, and deny every intrusion', () => {
  const policies = policiesIn(closed)
  expect(wanted.length).toBeGreaterThan(500)
  const wrong = [...wanted.filter((one) => !passes(policies, one)), ...intruding.filter((one) => passes(policies, one))]
  expect(wrong.map(({ title }) => title)).toEqual([])
})

// `proposals.test.ts` has each kind of proposal in a small cluster.
if (runsEveryVariant)
  test('the proposals last for the month after the record, and leave no intrusion', async () => {
    const figures = await judgeCompany(drawn, join(scratch, 'month'))
    const figureOf = (start: string) => figures.find(([title]) => title.startsWith(start))?.[1]
    expect(figureOf('taking every proposal')).toBe('ready after round 1')
    expect(figureOf('recorded wanted calls that are cut in the next month')).toBe('none')
    expect(figureOf('intrusions that are neither blocked nor waiting')).toBe('none')
    expect(Number(figureOf('connections that wait'))).toBeLessThanOrEqual(30)
  })

const isRegular = ({ server, call }) => server.kind === 'pod' && call.days.length === 21

function reachOfNewService(directory: string, namespace: string): readonly boolean[] {
  const pod = { namespace, kind: 'Deployment', name: 'new', labels: { app: 'new' }, port: 8080 }
  const [scrape, trace, queue] = [9102, 4317, 9092].map((port) => wanted.find((one) => one.port === port))
  const policies = policiesIn(directory)
  return [
    { ...scrape, target: pod },
    { ...trace, source: pod },
    { ...queue, source: pod },
  ].map((one) => passes(policies, one))
}

test('a new service has metrics and tracing, and nothing that was not taken', () => {
  expect(reachOfNewService(closed, 'cart')).toEqual([true, true, false])
})

test('no prefix of a rollout with kubectl denies a wanted connection, as it would without the trial', async () => {
  expect(output).toMatch(/enforce now:\n +portolan policy apply \S+\n/)
  const trials = await plannedBridge((...words) => runWords(words), closed, '--trial', '1d', '--from', objects)
  expect(trials.filter(({ metadata }) => 'portolan.dev/rollout' in metadata.labels)).toHaveLength(2 * 28)
  const files = policiesIn(closed)
  // A policy affects only its own namespace's end. Its second occurrence is its deletion.
  const cutBy = (steps) => {
    const applied = new Set()
    return steps.flatMap((policy) => {
      if (!applied.delete(policy)) applied.add(policy)
      const own = [...applied].filter(({ metadata }) => metadata.namespace === policy.metadata.namespace)
      return wanted.filter((one) => !passes(own, one)).map(({ title }) => title)
    })
  }
  expect(cutBy([...trials, ...files, ...trials])).toEqual([])
  expect(cutBy(files)).not.toEqual([])
})

test('a baseline replaces the rules that it covers, closes no other namespace, and reaches one that starts later', {
  timeout: 120_000,
}, async () => {
  const directory = join(scratch, 'gradual')
  const started = ['cart', 'crm', 'hr', 'tax']
  await itemsOf(directory, ...started.flatMap((name) => ['--start', name]), '--allow', 'usual')
  expect(reachOfNewService(directory, 'cart')).toEqual([false, false, false])
  await itemsOf(directory, ...allowing(baselines()))
  expect(readdirSync(directory).sort()).toEqual([...started, 'portolan-cluster.txt'].sort())
  expect(JSON.stringify(policiesIn(directory)).match(/9102/g)).toHaveLength(started.length)
  await itemsOf(directory, '--start', 'mail', '--allow', 'usual')
  expect(reachOfNewService(directory, 'mail')).toEqual([true, true, false])
  const policies = policiesIn(directory)
  expect(
    wanted
      .filter((one) => /cart|mail/.test(one.title) && isRegular(one) && !passes(policies, one))
      .map(({ title }) => title),
  ).toEqual([])
})

test('a declined baseline is not offered again, and changes no policy', { timeout: 120_000 }, async () => {
  const directory = join(scratch, 'declined')
  cpSync(closed, directory, { recursive: true })
  const others = items.filter((item) => item.section === 'baseline' && !baselines().includes(item))
  expect(others).not.toEqual([])
  const left = await itemsOf(directory, ...others.flatMap(({ id }) => ['--deny', id]))
  expect(left.filter(({ section, kind }) => section === 'baseline' || kind !== 'fragile')).toEqual([])
  expect(policiesIn(directory)).toEqual(policiesIn(closed))
})

test('a baseline that is undone gives way to the rules for single workloads', { timeout: 120_000 }, async () => {
  const directory = join(scratch, 'undone')
  cpSync(closed, directory, { recursive: true })
  const tracing = baselines().find(({ title }) => title.includes('otel'))
  const left = await itemsOf(directory, '--deny', tracing.id, '--allow', 'usual')
  expect(left.filter(({ id, kind }) => id === tracing.id || kind !== 'fragile')).toEqual([])
  expect(reachOfNewService(directory, 'cart')).toEqual([true, false, false])
  const policies = policiesIn(directory)
  expect(wanted.filter((one) => !passes(policies, one))).toEqual([])
})

test('without any flows, the review shows the open namespaces and how to record', async () => {
  const { out } = await runWords(['policy', 'review', '-A', '--from', objects])
  expect(out).toMatch(/^OPEN +No traffic was checked. 0 of 28 namespaces have a default deny.*run portolan record/s)
  expect(out).not.toContain('--allow')
})
