/** Benchmarks `agent --hubble`: its cost against grpcurl, its needs against those of a file, and its record across kills. */
import { execFile, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { gunzipSync } from 'node:zlib'
import { observerSchema } from '#sources/hubble/observer-schema'
import { encodeRow } from '../../test/hubble/replay-server'
import { readAcrossKills } from '../../test/hubble/stream-reader'
import { installGrpcurl } from '../../test/lab/binaries'
import type { Json } from '../../test/lab/control-plane'
import { reportUsage, row } from '../bench-check'
import { events, podCount } from '../bench-hubble'
import type { Row } from '../print-rows'
import { startBulkRelay, syntheticPods, syntheticRounds } from './bulk-relay'

type Usage = Parameters<typeof row>[2]

export async function benchHubbleStream(eventCount: number, directory: string): Promise<readonly Row[]> {
  return [await measureCost(eventCount, directory), await compareNeeds(directory), await killFiveTimes(directory)]
}

async function measureCost(eventCount: number, directory: string): Promise<Row> {
  const rounds = Math.ceil(eventCount / events.length / podCount)
  const nodes = [...new Set(syntheticPods.map(({ node }) => node))]
  const objects = [
    ...nodes.map((name) => ({ kind: 'Node', metadata: { name, creationTimestamp: '2026-01-01T00:00:00Z' } })),
    ...syntheticPods.map(({ namespace, app, ip, node, remote }) => ({
      kind: 'Pod',
      metadata: { namespace, name: JSON.parse(remote).pod_name, labels: { app } },
      spec: { nodeName: node },
      status: { phase: 'Running', podIPs: [{ ip }], startTime: '2026-01-01T00:00:00Z' },
    })),
  ]
  const own = await withBroker(directory, async (broker) => {
    const usage = await runAgent({ directory, broker, objects, batches: () => syntheticRounds(rounds) })
    const response = await fetch(`${broker}/api/v1/flows`, { headers: { Accept: 'application/x-ndjson' } })
    const lines = (await response.text()).trim().split('\n')
    const hits = lines.reduce((sum, line) => sum + (JSON.parse(line).hits ?? 0), 0)
    if (hits !== 2 * rounds * podCount)
      throw new Error(`the broker has ${hits} ends of ${rounds * podCount} connections`)
    return usage
  })
  const title = `the agent reads ${rounds * podCount * events.length} events of ${nodes.length} nodes, against grpcurl`
  return row(title, '0.5, and 250 MB', own, await runGrpcurl(rounds, directory), 'cpuSeconds')
}

async function runGrpcurl(rounds: number, directory: string): Promise<Usage> {
  const messages = observerSchema.replace(';', '; package observer;').replaceAll('bytes ', 'Endpoint ')
  const service = 'service Observer { rpc GetFlows(GetFlowsRequest) returns (stream GetFlowsResponse); }'
  writeFileSync(join(directory, 'observer.proto'), messages + service)
  const relay = await startBulkRelay([], () => syntheticRounds(rounds))
  const script =
    'TIMEFORMAT="%R %U %S"; time "$0" -plaintext -proto observer.proto "$1" observer.Observer/GetFlows >/dev/null'
  const args = ['-c', script, await installGrpcurl(), relay.address]
  const { stderr } = await promisify(execFile)('bash', args, { cwd: directory }).finally(relay.close)
  const [seconds = 0, user = 0, system = 0] = stderr.split(' ').map(Number)
  return { seconds, cpuSeconds: user + system, megabytes: 0 }
}

/** Uses the recording of two real Cilium agents, moved to the present. */
async function compareNeeds(directory: string): Promise<Row> {
  const read = (name: string): string => gunzipSync(readFileSync(`test/recordings/cilium/${name}.gz`)).toString()
  const objects: Json[] = JSON.parse(read('objects.json')).items.filter(({ kind }: Json) => !/NetworkPolicy/.test(kind))
  const recorded: Json[] = read('hubble.jsonl')
    .trim()
    .split('\n')
    .flatMap((line) => JSON.parse(line).flow ?? [])
  recorded.sort((a, b) => Date.parse(a.time) - Date.parse(b.time))
  const [objectsFile, flowsFile] = [join(directory, 'recorded.json'), join(directory, 'recorded.jsonl')]
  writeFileSync(objectsFile, JSON.stringify({ apiVersion: 'v1', kind: 'List', items: objects }))

  function batches(): Buffer[][] {
    const now = Date.now()
    const rows = recorded.map((flow, place) => ({ flow: { ...flow, time: new Date(now + place).toISOString() } }))
    writeFileSync(flowsFile, rows.map((one) => `${JSON.stringify(one)}\n`).join(''))
    return [rows.map(encodeRow)]
  }
  /** Without policies, every need is in a denied item. */
  function needsOf(...source: string[]): ReadonlySet<string> {
    const namespaces = new Set(objects.flatMap(({ kind, metadata }) => (kind === 'Pod' ? metadata.namespace : [])))
    const needs = [...namespaces].flatMap((namespace) => {
      const args = ['policy', 'review', join(directory, 'none'), '-n', namespace, '-f', objectsFile, '-o', 'json']
      const { stdout } = spawnSync(process.execPath, ['bin/portolan.js', ...args, ...source], { encoding: 'utf8' })
      const items: Json[] = stdout === '' ? [] : JSON.parse(stdout).items
      return items.flatMap(({ kind, connections }) => (kind === 'denied' ? connections : []))
    })
    return new Set(
      needs.map(({ source, destination, protocol, port }) => `${source} → ${destination}:${port}/${protocol}`),
    )
  }

  const streamed = await withBroker(directory, async (broker) => {
    await runAgent({ directory, broker, objects, batches })
    return needsOf('--broker', broker)
  })
  const filed = needsOf('--flows', flowsFile)
  const differences = [
    ...[...streamed].filter((need) => !filed.has(need)).map((need) => `only streamed: ${need}`),
    ...[...filed].filter((need) => !streamed.has(need)).map((need) => `only in the file: ${need}`),
  ]
  const figure = [`${streamed.size} needs, with ${differences.length} differences`, ...differences].join('\n    ')
  return [
    `${recorded.length} recorded events as a stream, against a file`,
    figure,
    `${filed.size} needs`,
    '',
    'the same needs',
  ]
}

async function killFiveTimes(directory: string): Promise<Row> {
  const result = await readAcrossKills(`unix:${directory}/hubble.sock`, [0, 20, 60, 40, 500])
  const { sent, doubled, missing, unexplained, gaps } = result
  const figure = `of ${sent} connections, ${doubled} doubled and ${missing} missing, ${unexplained} of them outside the ${gaps} gaps`
  return ['the server is killed five times', figure, '', '', 'none doubled, and none outside a gap']
}

async function withBroker<Result>(directory: string, use: (url: string) => Promise<Result>): Promise<Result> {
  const args = ['broker', '--insecure', '--listen=127.0.0.1:0', `--data=${mkdtempSync(join(directory, 'broker-'))}`]
  const broker = spawn(process.execPath, ['bin/portolan.js', ...args], { stdio: ['ignore', 'pipe', 'ignore'] })
  try {
    const [greeting] = await once(broker.stdout, 'data')
    return await use(`${/http:\/\/[\d.]+:\d+/.exec(`${greeting}`)}`)
  } finally {
    broker.kill()
    await once(broker, 'close')
  }
}

type AgentRun = {
  readonly directory: string
  readonly broker: string
  readonly objects: readonly Json[]
  readonly batches: () => Iterable<Buffer[]>
}

/** The usage is that of the whole agent, from its start until the broker has every flow. */
async function runAgent({ directory, broker, objects, batches }: AgentRun): Promise<Usage> {
  const nodes = objects.flatMap(({ kind, metadata }) => (kind === 'Node' ? metadata.name : []))
  let sentAt = Number.POSITIVE_INFINITY
  const relay = await startBulkRelay(nodes, function* () {
    yield* batches()
    sentAt = Date.now()
  })
  const kubeconfig = join(directory, 'kubeconfig')
  const api = await serveObjects(objects, kubeconfig)
  const args = [
    'agent',
    '--hubble',
    relay.address,
    '--broker',
    broker,
    '--kubeconfig',
    kubeconfig,
    '--metrics-listen=none',
  ]
  const start = performance.now()
  const agent = spawn(process.execPath, ['--import', reportUsage, 'bin/portolan.js', ...args])
  const log = agent.stderr.toArray()
  // The last flows settle when three status calls, five seconds apart, have shown their nodes to be idle.
  const isDone = ({ lastReport, delaySeconds }: Json): boolean =>
    Date.parse(lastReport) - 1000 * delaySeconds > sentAt + 18_000
  while (agent.exitCode === null) {
    await sleep(1000)
    const { items }: Json = await (await fetch(`${broker}/api/v1/agents`)).json()
    if (items.length > 0 && items.every(isDone)) break
  }
  agent.kill()
  const usage: NodeJS.ResourceUsage = JSON.parse((await log).join('').trim().split('\n').at(-1) ?? '')
  relay.close()
  api.close()
  return {
    seconds: (performance.now() - start) / 1000,
    cpuSeconds: (usage.userCPUTime + usage.systemCPUTime) / 1e6,
    megabytes: Math.round(usage.maxRSS / 1024),
  }
}

/** An API server whose objects never change. */
async function serveObjects(objects: readonly Json[], kubeconfig: string): Promise<Server> {
  const stored = objects.map((one, place) => ({
    ...one,
    metadata: { uid: `u${place}`, resourceVersion: '1', ...one.metadata },
  }))
  const ofResource = (resource?: string): Json[] => stored.filter(({ kind }) => `${kind.toLowerCase()}s` === resource)
  const api = createServer((request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://api')
    if (searchParams.has('watch')) return response.flushHeaders()
    const [last, resource] = pathname.split('/').reverse()
    const body = searchParams.has('limit')
      ? { kind: 'List', metadata: { resourceVersion: '1' }, items: ofResource(last) }
      : ofResource(resource).find(({ metadata }) => metadata.name === last)
    response.writeHead(body ? 200 : 404, { 'content-type': 'application/json' }).end(JSON.stringify(body ?? {}))
  })
  await once(api.listen(0, '127.0.0.1'), 'listening')
  const config = {
    'current-context': 'bench',
    contexts: [{ name: 'bench', context: { cluster: 'bench', user: 'bench' } }],
    users: [{ name: 'bench', user: {} }],
    clusters: [{ name: 'bench', cluster: { server: `http://127.0.0.1:${(api.address() as AddressInfo).port}` } }],
  }
  writeFileSync(kubeconfig, JSON.stringify(config))
  return api
}
