/** Plans the Jobs of a recording: their nodes and their resources. It creates nothing, and refuses what cannot work. */

import { badArgument } from '#base/failure'
import { recordOf } from '#base/json'
import { joinWithLimit } from '#base/text'
import { apiErrorOf, type ClusterClient } from '../cluster/client'
import { type ApiObject, listObjects, objectKey } from '../cluster/informer'
import { type ClusterNode, listNodes, podlessLabelOf } from '../own-pods/own-pod'
import { createAdmitted, type PodResources } from '../own-pods/pod-resources'
import { requirePermissions } from '../own-pods/require-permissions'
import { agentArchitectures } from './agent-files'
import { agentLimits, recordingSelector, renderAgentJob, renderPodOfJob } from './agent-job'
import { explainRefusal } from './explain-refusal'

export type RecordingRequest = {
  readonly namespace: string
  readonly image: string
  readonly nodeSelector: string | undefined
  /** The flags that selected the cluster, each after a space. */
  readonly clusterFlags: string
}

export type JobPlan = RecordingRequest & {
  readonly kind: 'jobs'
  readonly nodes: readonly string[]
  readonly skipped: readonly { readonly node: string; readonly reason: string }[]
  /** A node that joins gets a Job while the recording has fewer nodes. Absent if a selector has chosen the nodes. */
  readonly maxNodes: number | undefined
  readonly resources: PodResources
  /** The paths of the Jobs that earlier commands have left, and whose deadlines have passed. */
  readonly expiredJobs: readonly string[]
}

/** The streams of all nodes go through one process on the user's machine. */
const maxNodesWithoutSelector = 20

export async function planJobs(client: ClusterClient, request: RecordingRequest): Promise<JobPlan> {
  const { namespace, nodeSelector } = request
  const permissions = [
    { resource: 'jobs.batch', verbs: ['create', 'patch', 'delete'], namespace },
    // The dry run of a pod needs the permission to create one.
    { resource: 'pods', verbs: ['create'], namespace },
    { resource: 'pods/exec', verbs: ['get', 'create'], namespace },
  ]
  const remedy = 'Ask an administrator for them, or choose another namespace for the Jobs with --agent-namespace.'
  await requirePermissions(client, permissions, { purpose: 'portolan record', remedy })
  const all = await listNodes(client, nodeSelector)
  const skipped = all.flatMap((node) => {
    const reason = whyUnsupported(node) ?? (node.isReady ? undefined : 'is not ready')
    return reason === undefined ? [] : { node: node.name, reason }
  })
  const nodes = all.filter((node) => node.isReady && whyUnsupported(node) === undefined)
  const [first] = nodes
  if (first === undefined) {
    const reasons = skipped.map(({ node, reason }) => `${node} ${reason}`)
    throw badArgument(`no node can run the agent: ${joinWithLimit(reasons, 5)}`)
  }
  const maxNodes = nodeSelector === undefined ? maxNodesWithoutSelector : undefined
  if (maxNodes !== undefined && nodes.length > maxNodes)
    throw badArgument(
      `context ${client.context} has ${nodes.length} nodes, and portolan record is meant for at most ${maxNodes}; select nodes with --nodes SELECTOR, or install the Helm chart`,
    )
  const { serverTime, resources } = await tryAdmission(client, request, first.name)
  const jobs = await listRecordingJobs(client)
  const expired = jobs.filter((job) => deadlineOf(job) < serverTime)
  const running = jobs.filter((job) => !expired.includes(job))
  for (const node of nodes) {
    const other = findRivalJob(node, running)
    if (other !== undefined)
      throw badArgument(
        `Job ${objectKey(other)} already records node ${node.name}, whose kernel allows only one agent; wait until that recording ends, which takes a minute if its command was killed`,
      )
  }
  const expiredJobs = expired
    .filter(({ metadata }) => metadata.namespace === namespace)
    .map(({ metadata }) => `/apis/batch/v1/namespaces/${namespace}/jobs/${metadata.name}`)
  return { ...request, kind: 'jobs', nodes: nodes.map(({ name }) => name), skipped, maxNodes, resources, expiredJobs }
}

/** Returns why the agent cannot even try on a node, as a predicate of that node. */
export function whyUnsupported(node: ClusterNode): string | undefined {
  const label = podlessLabelOf(node)
  if (label !== undefined) return `has the label ${label}, so it cannot run the agent`
  if (node.architecture !== '' && !agentArchitectures.has(node.architecture))
    return `has the architecture ${node.architecture}, and the agent needs amd64 or arm64`
  return undefined
}

/** Creates the Job and its pod in a dry run. `serverTime` is in milliseconds. */
async function tryAdmission(
  client: ClusterClient,
  request: RecordingRequest,
  node: string,
): Promise<{ readonly serverTime: number; readonly resources: PodResources }> {
  const { namespace, image } = request
  const admission = await createAdmitted(client, { namespace, wanted: agentLimits }, async (resources) => {
    const job = await client
      .create(`/apis/batch/v1/namespaces/${namespace}/jobs?dryRun=All`, renderAgentJob({ node, image, resources }))
      .catch((error: unknown) => {
        if (apiErrorOf(error)?.isAbsent !== true) throw error
        throw badArgument(`namespace ${namespace} does not exist; create it, or choose another with --agent-namespace`)
      })
    await client.create(`/api/v1/namespaces/${namespace}/pods?dryRun=All`, renderPodOfJob(job))
    return job
  })
  if (admission.kind === 'refused')
    throw await explainRefusal(client, admission.refusal, { ...request, refused: 'pod' })
  const serverTime = Date.parse(String(recordOf(admission.created.metadata).creationTimestamp))
  return { serverTime, resources: admission.resources }
}

export async function listRecordingJobs(client: ClusterClient): Promise<readonly ApiObject[]> {
  return (await listObjects(client, { path: '/apis/batch/v1/jobs', labelSelector: recordingSelector }))?.items ?? []
}

/** A running command keeps moving the deadlines of its Jobs. NaN for a Job without one, which never expires. */
function deadlineOf({ metadata, spec, status }: ApiObject): number {
  const start = recordOf(status).startTime ?? metadata.creationTimestamp
  return Date.parse(String(start)) + Number(recordOf(spec).activeDeadlineSeconds) * 1000
}

/** Without TCX, which came in Linux 6.6, a second agent would replace the filters of the first and blind it. */
export function findRivalJob({ name, kernelVersion }: ClusterNode, jobs: readonly ApiObject[]): ApiObject | undefined {
  const [major = Number.NaN, minor = 0] = kernelVersion.split('.').map((part) => Number.parseInt(part, 10))
  const lacksTcx = major < 6 || (major === 6 && minor < 6)
  return jobs.find(({ spec }) => lacksTcx && recordOf(recordOf(recordOf(spec).template).spec).nodeName === name)
}
