/** Plans `policy verify`. It creates nothing, and refuses what cannot work. */

import { badArgument } from '#base/failure'
import { recordOf } from '#base/json'
import { isTestNamespace, testLabel } from '#flows/packet-test'
import { apiErrorOf, type ClusterClient } from '../cluster/client'
import { type ApiObject, listObjects } from '../cluster/informer'
import { type ClusterNode, listNodes, podlessLabelOf } from '../own-pods/own-pod'
import { createAdmitted } from '../own-pods/pod-resources'
import { refusalOfError } from '../own-pods/refusal'
import { hasPermission, type Permission, requirePermissions } from '../own-pods/require-permissions'
import { explainNamespaceRefusal, explainTestRefusal } from './explain-refusal'
import { hasClusterDefault } from './test-new-namespace'
import { lifetimeAnnotation, renderOwnerJob, renderTestNamespace, testLimits } from './test-objects'

export type VerifyRequest = {
  /** An existing namespace. Without it, the test creates one. */
  readonly namespace: string | undefined
  readonly nodeSelector: string | undefined
  readonly image: string
  /** The flags that selected the cluster, each after a space. */
  readonly clusterFlags: string
}

export type VerifyPlan = VerifyRequest & {
  readonly nodes: readonly string[]
  readonly skipped: readonly { readonly node: string; readonly reason: string }[]
  /** False if the user may not create and delete the Services. */
  readonly createsServices: boolean
  /** Set if the cluster has the policy of `namespace *`, and the test has a new namespace in which it may delete its policies. */
  readonly testsNewNamespace: boolean
  /** The namespaces that killed commands have left. */
  readonly expiredNamespaces: readonly string[]
}

const namespacesPath = '/api/v1/namespaces'

export async function planVerification(client: ClusterClient, request: VerifyRequest): Promise<VerifyPlan> {
  const { namespace, nodeSelector } = request
  const remedy =
    namespace === undefined
      ? 'Ask an administrator for them. With -n NAMESPACE, the test needs permissions only there, and list on nodes.'
      : 'Ask an administrator for them, or to run this command.'
  await requirePermissions(client, permissionsOf(namespace), { purpose: 'portolan policy verify', remedy })
  const all = await listNodes(client, nodeSelector)
  const nodes = all.filter((node) => whySkipped(node) === undefined).map(({ name }) => name)
  const skipped = all.flatMap((node) => {
    const reason = whySkipped(node)
    return reason === undefined ? [] : { node: node.name, reason }
  })
  const services = { resource: 'services', verbs: ['create', 'delete'], ...(namespace && { namespace }) }
  const createsServices = await hasPermission(client, services)
  if (namespace !== undefined) await tryOwnerJob(client, { ...request, namespace })
  const expiredNamespaces = namespace === undefined ? await findExpiredNamespaces(client) : []
  const testsNewNamespace =
    namespace === undefined &&
    (await hasClusterDefault(client)) &&
    (await hasPermission(client, { resource: 'networkpolicies.networking.k8s.io', verbs: ['delete'] }))
  return { ...request, nodes, skipped, createsServices, testsNewNamespace, expiredNamespaces }
}

function permissionsOf(namespace: string | undefined): readonly Permission[] {
  const inNamespace = [
    { resource: 'networkpolicies.networking.k8s.io', verbs: ['create'] },
    { resource: 'pods', verbs: namespace === undefined ? ['list', 'create', 'delete'] : ['list', 'create'] },
    { resource: 'pods/exec', verbs: ['get', 'create'] },
  ]
  const nodes = { resource: 'nodes', verbs: ['list'] }
  // A namespace that does not exist yet has no role of its own.
  if (namespace === undefined)
    return [nodes, { resource: 'namespaces', verbs: ['list', 'create', 'delete'] }, ...inNamespace]
  const jobs = { resource: 'jobs.batch', verbs: ['create', 'delete'] }
  return [nodes, ...[jobs, ...inNamespace].map((permission) => ({ ...permission, namespace }))]
}

function whySkipped(node: ClusterNode): string | undefined {
  const label = podlessLabelOf(node)
  if (label !== undefined) return `it has the label ${label}, so it cannot run the test pod`
  return node.isReady ? undefined : 'it is not ready'
}

async function tryOwnerJob(
  client: ClusterClient,
  request: VerifyRequest & { readonly namespace: string },
): Promise<void> {
  const { namespace, image } = request
  const admission = await createAdmitted(client, { namespace, wanted: testLimits }, (resources) =>
    client
      .create(
        `/apis/batch/v1/namespaces/${namespace}/jobs?dryRun=All`,
        renderOwnerJob('portolan-verify-dry-run', { run: 'dry-run', image, resources }),
      )
      .catch((error: unknown) => {
        if (apiErrorOf(error)?.isAbsent !== true) throw error
        throw badArgument(`namespace ${namespace} does not exist; choose another with -n, or omit -n`)
      }),
  )
  if (admission.kind === 'refused')
    throw explainTestRefusal(admission.refusal, 'Job', { ...request, isOwnNamespace: false })
}

/** The dry run shows whether admission accepts the namespace, and gives the API server's time. */
async function findExpiredNamespaces(client: ClusterClient): Promise<readonly string[]> {
  const tried = await client.create(`${namespacesPath}?dryRun=All`, renderTestNamespace(0)).catch((error: unknown) => {
    throw explainNamespaceRefusal(refusalOfError(error))
  })
  const createdAt = (object: object): number =>
    Date.parse(String(recordOf(recordOf(object).metadata).creationTimestamp))
  const labelSelector = `${testLabel.key}=${testLabel.value}`
  const [namespaces = [], pods = []] = await Promise.all(
    [namespacesPath, '/api/v1/pods'].map(async (path) => (await listObjects(client, { path, labelSelector }))?.items),
  )
  // A small quota takes more batches than the lifetime has allowed for, so that time counts from the latest pod.
  const isExpired = (namespace: ApiObject): boolean => {
    const { name, annotations } = namespace.metadata
    const latest = Math.max(
      ...[namespace, ...pods.filter(({ metadata }) => metadata.namespace === name)].map(createdAt),
    )
    return latest + Number(annotations?.[lifetimeAnnotation]) * 1000 < createdAt(tried)
  }
  return namespaces
    .filter(({ metadata }) => isTestNamespace(metadata.name) && metadata.deletionTimestamp === undefined)
    .filter(isExpired)
    .map(({ metadata }) => metadata.name)
}
