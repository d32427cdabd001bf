/** The work of `policy verify`: its namespace, and one batch after another until every node is tested on both paths. */

import { randomBytes } from 'node:crypto'
import { errorMessageOf } from '#base/failure'
import { groupBy } from '#base/group-by'
import { recordOf } from '#base/json'
import { joinWithLimit, pluralize } from '#base/text'
import type { ClusterClient } from '../cluster/client'
import type { ApiObject } from '../cluster/informer'
import type { ClusterSession } from '../cluster/login'
import { refusalOfError } from '../own-pods/refusal'
import { explainNamespaceRefusal } from './explain-refusal'
import { maxBatchSize, planBatch, type TestPath } from './plan-batch'
import type { VerifyPlan } from './plan-verification'
import { type Batch, type BatchSetting, type FailedPod, openBatch, type TestPod } from './start-batch'
import { type TestPair, testNewNamespace } from './test-new-namespace'
import { type OwnerReference, podLifetimeSeconds, renderTestNamespace, selectorOfRun } from './test-objects'
import { type NodeTest, type PairSetting, testPair, untestedNode } from './test-pair'

export type TestRun = {
  /** Null if no node can be tested. */
  readonly namespace: string | null
  readonly tests: readonly NodeTest[]
  /** The attempts that only the policy of `namespace *` denies. */
  readonly newNamespaceTests: readonly NodeTest[]
  /** The pods that have run, as the API server has admitted them. */
  readonly pods: readonly ApiObject[]
  /** What this run could not cover, each with the reason. */
  readonly leftOut: readonly string[]
}

type VerifySetting = {
  readonly session: ClusterSession
  readonly client: ClusterClient
  readonly signal: AbortSignal
  readonly progress: (line: string) => void
  readonly warn: (message: string) => void
}

const namespacesPath = '/api/v1/namespaces'

/** `use` gets the results while the namespace and the policies of the test still exist. */
export async function verifyNodes<Result>(
  plan: VerifyPlan,
  setting: VerifySetting,
  use: (run: TestRun) => Promise<Result>,
): Promise<Result> {
  const { client, warn } = setting
  const { clusterFlags } = plan
  const skipped = plan.skipped.flatMap(({ node, reason }) => untestedNode(node, reason))
  await Promise.all(plan.expiredNamespaces.map((name) => client.remove(`${namespacesPath}/${name}`)))
  if (plan.nodes.length === 0)
    return use({ namespace: null, tests: skipped, newNamespaceTests: [], pods: [], leftOut: [] })
  const { namespace, namespaceOwner } =
    plan.namespace === undefined
      ? await createNamespace(client, plan)
      : { namespace: plan.namespace, namespaceOwner: undefined }
  const isOwnNamespace = namespaceOwner !== undefined
  const run = randomBytes(4).toString('hex')
  const batchSetting = { ...plan, ...setting, namespace, namespaceOwner, isOwnNamespace, run }
  let batch: Batch | undefined
  const nextBatch = async (): Promise<Batch> => {
    await batch?.remove()
    batch = openBatch(batchSetting)
    return batch
  }
  try {
    const tested = await testBatches(plan, batchSetting, nextBatch)
    return await use({ ...tested, namespace, tests: [...skipped, ...tested.tests] })
  } finally {
    const command = isOwnNamespace
      ? `kubectl delete namespace ${namespace}`
      : `kubectl -n ${namespace} delete jobs -l ${selectorOfRun(run)}`
    await (isOwnNamespace ? client.remove(`${namespacesPath}/${namespace}`) : batch?.remove())?.catch(
      (error: unknown) => warn(`${errorMessageOf(error)}; run ${command}${clusterFlags}`),
    )
  }
}

async function createNamespace(
  client: ClusterClient,
  { nodes }: VerifyPlan,
): Promise<{ readonly namespace: string; readonly namespaceOwner: OwnerReference }> {
  const lifetimeSeconds = (Math.ceil(nodes.length / maxBatchSize) + 1) * podLifetimeSeconds
  const created = await client.create(namespacesPath, renderTestNamespace(lifetimeSeconds)).catch((error: unknown) => {
    throw explainNamespaceRefusal(refusalOfError(error))
  })
  const [name = '', uid = ''] = ['name', 'uid'].map((field) => String(recordOf(created.metadata)[field]))
  return { namespace: name, namespaceOwner: { apiVersion: 'v1', kind: 'Namespace', name, uid } }
}

async function testBatches(
  { nodes, createsServices, testsNewNamespace }: VerifyPlan,
  setting: BatchSetting & PairSetting & VerifySetting,
  nextBatch: () => Promise<Batch>,
): Promise<Omit<TestRun, 'namespace'>> {
  const untested = { 'across-nodes': new Set(nodes), 'inside-node': new Set(nodes) }
  const partners = new Set<string>()
  const tests: NodeTest[] = []
  const newNamespaceTests: NodeTest[] = []
  const pods: TestPod[] = []

  function giveUp({ node, role, problem }: FailedPod): void {
    const paths: readonly TestPath[] = role === 'server' ? ['across-nodes', 'inside-node'] : ['inside-node']
    const lost = paths.filter((path) => untested[path].delete(node))
    if (lost.length > 0) tests.push(...untestedNode(node, problem, lost.length === 1 ? lost[0] : null))
    if (role === 'server') partners.delete(node)
  }

  for (let number = 1; !setting.signal.aborted; number++) {
    const wanted = planBatch(untested, [...partners])
    if (wanted.length === 0) break
    const left = new Set([...untested['across-nodes'], ...untested['inside-node']]).size
    setting.progress(
      number === 1
        ? `In namespace ${setting.namespace}. An attempt that is not blocked is repeated for 30 s.`
        : `Batch ${number}, with ${pluralize(left, 'node')} left to test.`,
    )
    const batch = await nextBatch()
    const { running, failed } = await batch.start(wanted)
    for (const role of ['server', 'neighbor']) for (const pod of failed) if (pod.role === role) giveUp(pod)
    for (const { node, role } of running) if (role === 'server') partners.add(node)
    pods.push(...running)
    const pairs = pairsOf(running, untested)
    const results = await settleAll(pairs.map((pair) => testPair(...pair, setting)))
    // Only a pair whose nodes enforce the test's policies can show what closes it without them.
    const enforcing = pairs.filter((_, at) => results[at]?.every(({ result }) => result === 'blocked'))
    if (testsNewNamespace) newNamespaceTests.push(...(await testNewNamespace(enforcing, batch, setting)))
    // A partner has its results already, but no packet that got through is discarded.
    const isNew = ({ node, path, result }: NodeTest): boolean =>
      result === 'got-through' || (path !== null && untested[path].has(node))
    tests.push(...results.flat().filter(isNew))
    for (const { node, path } of results.flat()) if (path !== null) untested[path].delete(node)
  }
  const refusals = groupBy(
    pods.flatMap(({ node, name, serviceRefusal }) =>
      serviceRefusal === undefined ? [] : { node, message: serviceRefusal.message.replace(name, 'portolan-verify-…') },
    ),
    ({ message }) => message,
  )
  const leftOut = [
    ...(untested['across-nodes'].size > 0 ? ['Traffic across nodes, because only one node ran the test'] : []),
    ...(createsServices ? [] : ['Traffic through a ClusterIP, because you may not create and delete Services']),
    ...[...refusals].map(
      ([message, same]) =>
        `Traffic through a ClusterIP to ${joinWithLimit([...new Set(same.map(({ node }) => node))])}, because the Service was refused: ${message}`,
    ),
  ]
  return { tests, newNamespaceTests, pods: pods.map(({ object }) => object), leftOut }
}

/** Each server calls the next, and each neighbor calls the server of its node. */
function pairsOf(
  running: readonly TestPod[],
  untested: Readonly<Record<TestPath, ReadonlySet<string>>>,
): readonly TestPair[] {
  const servers = running.filter(({ role }) => role === 'server')
  const hasRing = servers.length > 1 && servers.some(({ node }) => untested['across-nodes'].has(node))
  return running.flatMap((client) => {
    const server =
      client.role === 'neighbor'
        ? servers.find(({ node }) => node === client.node)
        : hasRing
          ? servers[(servers.indexOf(client) + 1) % servers.length]
          : undefined
    return server === undefined ? [] : [[client, server] as const]
  })
}

/** Like `Promise.all`, but no attempt is still running when it rejects. */
async function settleAll<Value>(promises: readonly Promise<Value>[]): Promise<readonly Value[]> {
  await Promise.allSettled(promises)
  return Promise.all(promises)
}
