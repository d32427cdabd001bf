/** The work of `policy verify`: its refusals, its namespace, and the batches of nodes. */

import { errorMessageOf, Failure } from '#base/failure'
import { groupBy } from '#base/group-by'
import { recordOf } from '#base/json'
import { compareText } from '#base/text'
import { isTestNamespace } from '#flows/packet-test'
import { apiErrorOf, type ClusterClient } from '../cluster/client'
import { listObjects } from '../cluster/informer'
import { type ClusterNode, listNodes, podlessLabelOf } from '../own-pods/own-pod'
import { requirePermissions } from '../own-pods/require-permissions'
import type { TestOutcome } from './judge-rounds'
import { type BatchSetting, type NodeTest, testBatch, untestedNode } from './test-batch'
import {
  lifetimeAnnotation,
  podLifetimeSeconds,
  renderTestNamespace,
  renderTestPolicies,
  testLabels,
} from './test-objects'

export type VerifyPlan = {
  readonly batches: readonly (readonly string[])[]
  readonly skipped: readonly { readonly node: string; readonly reason: string }[]
  /** The namespaces that killed commands have left. */
  readonly expiredNamespaces: readonly string[]
}

export type NodeResult = {
  readonly node: string
  /** The worst of its tests. */
  readonly result: TestOutcome['result']
  readonly tests: readonly Omit<NodeTest, 'node'>[]
}

const maxBatchSize = 25
const namespacesPath = '/api/v1/namespaces'

/** The namespace does not exist yet, so only a role for the whole cluster can have these. */
const permissions = [
  { resource: 'nodes', verbs: ['list'] },
  { resource: 'namespaces', verbs: ['list', 'create', 'delete'] },
  { resource: 'networkpolicies.networking.k8s.io', verbs: ['create'] },
  { resource: 'pods', verbs: ['list', 'create', 'delete'] },
  { resource: 'pods/exec', verbs: ['get', 'create'] },
]

/** Creates nothing. Throws if the test cannot run. */
export async function planVerification(client: ClusterClient, nodeSelector: string | undefined): Promise<VerifyPlan> {
  const remedy = 'Ask an administrator for them, or to run this command.'
  await requirePermissions(client, permissions, { purpose: 'portolan policy verify', remedy })
  const all = await listNodes(client, nodeSelector)
  const nodes = all.filter((node) => whySkipped(node) === undefined).map(({ name }) => name)
  const skipped = all.flatMap((node) => {
    const reason = whySkipped(node)
    return reason === undefined ? [] : { node: node.name, reason }
  })
  // Batches of equal size leave no node alone, whose packets would then never leave it.
  const count = Math.ceil(nodes.length / maxBatchSize)
  const batches = Array.from({ length: count }, (_, batch) => nodes.filter((_node, at) => at % count === batch))
  return { batches, skipped, expiredNamespaces: await findExpiredNamespaces(client) }
}

function whySkipped(node: ClusterNode): string | undefined {
  const label = podlessLabelOf(node)
  if (label !== undefined) return `it has the label ${label}, so it cannot run the test pod`
  return node.isReady ? undefined : 'it is not ready'
}

/** The dry run shows whether admission accepts the namespace, and gives the API server's time. */
async function findExpiredNamespaces(client: ClusterClient): Promise<readonly string[]> {
  const tried = await client.create(`${namespacesPath}?dryRun=All`, renderTestNamespace(0)).catch((error: unknown) => {
    const problem = apiErrorOf(error)
    if (problem?.status === undefined) throw error
    const advice = 'ask an administrator to admit namespaces whose names start with portolan-verify-'
    throw new Failure('cluster.refused', `the cluster refuses the test's namespace: ${problem.fact}; ${advice}`, error)
  })
  const now = Date.parse(String(recordOf(tried.metadata).creationTimestamp))
  const labelSelector = Object.entries(testLabels).flat().join('=')
  const list = await listObjects(client, { path: namespacesPath, labelSelector })
  return (list?.items ?? []).flatMap(({ metadata: { name, creationTimestamp, deletionTimestamp, annotations } }) => {
    const expiry = Date.parse(String(creationTimestamp)) + Number(annotations?.[lifetimeAnnotation]) * 1000
    return isTestNamespace(name) && deletionTimestamp === undefined && expiry < now ? name : []
  })
}

type VerifySetting = Omit<BatchSetting, 'namespace'> & {
  /** The flags that selected the cluster, each after a space. */
  readonly clusterFlags: string
  readonly progress: (line: string) => void
  readonly warn: (message: string) => void
}

/** `use` gets the results while the namespace and its policies still exist. The namespace is null if no node can be tested. */
export async function verifyNodes<Result>(
  { batches, skipped, expiredNamespaces }: VerifyPlan,
  setting: VerifySetting,
  use: (nodes: readonly NodeResult[], namespace: string | null) => Promise<Result>,
): Promise<Result> {
  const { client, signal, progress, warn } = setting
  const tests = skipped.flatMap(({ node, reason }) => untestedNode(node, reason))
  await Promise.all(expiredNamespaces.map((name) => client.remove(`${namespacesPath}/${name}`)))
  if (batches.length === 0) return use(resultsOf(tests), null)
  const created = await client.create(namespacesPath, renderTestNamespace((batches.length + 1) * podLifetimeSeconds))
  const namespace = String(recordOf(created.metadata).name)
  try {
    for (const policy of renderTestPolicies())
      await client.create(`/apis/networking.k8s.io/v1/namespaces/${namespace}/networkpolicies`, policy)
    for (const [at, nodes] of batches.entries()) {
      if (signal.aborted) break
      const part = batches.length === 1 ? '' : `, batch ${at + 1} of ${batches.length}`
      progress(`In namespace ${namespace}${part}. An attempt that is not blocked is repeated for 30 s.`)
      tests.push(...(await testBatch(nodes, { ...setting, namespace })))
      if (at < batches.length - 1) await deletePods(client, namespace)
    }
    return await use(resultsOf(tests), namespace)
  } finally {
    await client.remove(`${namespacesPath}/${namespace}`).catch((error: unknown) => {
      warn(`${errorMessageOf(error)}; run kubectl delete namespace ${namespace}${setting.clusterFlags}`)
    })
  }
}

async function deletePods(client: ClusterClient, namespace: string): Promise<void> {
  const path = `${namespacesPath}/${namespace}/pods`
  const pods = (await listObjects(client, { path, isIdentityOnly: true }))?.items ?? []
  await Promise.all(pods.map(({ metadata }) => client.remove(`${path}/${metadata.name}`)))
}

function resultsOf(tests: readonly NodeTest[]): readonly NodeResult[] {
  const worstFirst = ['got-through', 'not-tested', 'blocked'] as const
  return [...groupBy(tests, ({ node }) => node)]
    .map(([node, own]) => ({
      node,
      result: worstFirst.find((result) => own.some((test) => test.result === result)) ?? 'not-tested',
      tests: own
        .map(({ node: _, ...test }) => test)
        .sort((a, b) => compareText(b.direction, a.direction) || compareText(a.family ?? '', b.family ?? '')),
    }))
    .sort((a, b) => compareText(a.node, b.node))
}
