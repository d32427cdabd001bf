/** Lets one test pod call another, by its addresses and through its Service. */

import { setTimeout as sleep } from 'node:timers/promises'
import { parseJsonOrUndefined, recordsIn } from '#base/json'
import type { ClusterSession } from '../cluster/login'
import { parseExecRefusal } from '../own-pods/refusal'
import { execCommand } from '../pods/exec-command'
import { explainTestRefusal, type TestPlace } from './explain-refusal'
import { judgeRounds, notTested, type RoundResult, type TestDirection, type TestOutcome } from './judge-rounds'
import type { TestPath } from './plan-batch'
import type { TestPod } from './start-batch'
import { attemptTimeoutMs, clientCommand, testContainer } from './test-objects'

export type PairSetting = TestPlace & { readonly session: ClusterSession; readonly signal: AbortSignal }

export type TestEnd = { readonly node: string; readonly pod: string; readonly address: string | null }

export type NodeTest = TestOutcome & {
  /** The node whose enforcement this attempt tests: the client's for egress, and the server's for ingress. */
  readonly node: string
  readonly direction: TestDirection
  /** Null if the node could be tested on neither path. */
  readonly path: TestPath | null
  /** The address that the client has called instead of the server's own. */
  readonly clusterIP: string | null
  /** These three are null if no attempt was made. */
  readonly family: 'IPv4' | 'IPv6' | null
  readonly client: TestEnd | null
  readonly server: TestEnd | null
}

const directions = ['ingress', 'egress'] as const
/** Some plugins leave a new pod open for seconds, and others first reject everything. */
export const pluginPatienceMs = 30_000
export const pauseMs = 1000

export function untestedNode(node: string, reason: string, path: TestPath | null = null): readonly NodeTest[] {
  return directions.map((direction) => ({
    node,
    direction,
    path,
    clusterIP: null,
    family: null,
    ...notTested(reason),
    client: null,
    server: null,
  }))
}

/** Repeats the attempts until all are blocked, or until a slow plugin no longer explains the result. */
export async function testPair(client: TestPod, server: TestPod, setting: PairSetting): Promise<readonly NodeTest[]> {
  const clusterIPs = server.clusterIPs.filter((address) => endOf(server, address).address !== null)
  const addresses = [...server.addresses, ...clusterIPs]
  const rounds = addresses.map((): RoundResult[] => [])
  const judge = (): readonly NodeTest[] =>
    addresses.flatMap((address, at) =>
      directions.map((direction) =>
        describeAttempt({ client, server, address, direction }, judgeRounds(rounds[at] ?? [], direction)),
      ),
    )
  const deadline = performance.now() + pluginPatienceMs
  // The verdict needs two rounds that both began after the deadline.
  for (let lateRounds = 0; lateRounds < 2 && !setting.signal.aborted;) {
    if (performance.now() > deadline) lateRounds++
    const results = await runRound(client, { name: server.name, addresses }, setting)
    for (const [at, own] of rounds.entries()) own.push(results[at] ?? 'the test pod gave no result')
    if (judge().every(({ result }) => result === 'blocked')) break
    await sleep(pauseMs)
  }
  return judge()
}

type Attempt = Readonly<Record<'client' | 'server', TestPod>> & {
  readonly address: string
  readonly direction: TestDirection
}

export function describeAttempt({ client, server, address, direction }: Attempt, outcome: TestOutcome): NodeTest {
  return {
    node: direction === 'egress' ? client.node : server.node,
    direction,
    path: client.node === server.node ? 'inside-node' : 'across-nodes',
    clusterIP: server.clusterIPs.includes(address) ? address : null,
    family: familyOf(address),
    ...outcome,
    client: endOf(client, address),
    server: endOf(server, address),
  }
}

export async function runRound(
  client: TestPod,
  { name, addresses }: Pick<TestPod, 'name' | 'addresses'>,
  setting: PairSetting,
): Promise<readonly RoundResult[]> {
  const request = {
    container: testContainer,
    command: clientCommand(name, addresses),
    timeoutMs: 10 * attemptTimeoutMs,
  }
  const result = await execCommand(setting.session, { namespace: setting.namespace, name: client.name }, request)
  if ('problem' in result) {
    const refusal = parseExecRefusal(result.serverMessage)
    if (refusal !== undefined) throw explainTestRefusal(refusal, 'exec', setting)
    return addresses.map(() => `the client could not be started: ${result.problem}`)
  }
  return recordsIn(parseJsonOrUndefined(result.output)).map(({ before, egress, ingress, after }) => ({
    before: String(before),
    egress: String(egress),
    ingress: String(ingress),
    after: String(after),
  }))
}

function familyOf(address: string): 'IPv4' | 'IPv6' {
  return address.includes(':') ? 'IPv6' : 'IPv4'
}

function endOf({ node, name, addresses }: TestPod, like: string): TestEnd {
  return { node, pod: name, address: addresses.find((one) => familyOf(one) === familyOf(like)) ?? null }
}
