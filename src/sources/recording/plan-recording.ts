/** Decides how a cluster is recorded, and refuses before anything is created if it cannot be. */

import { badArgument, Failure } from '#base/failure'
import { recordOf, recordsIn } from '#base/json'
import { joinWithLimit } from '#base/text'
import { type RelayValues, relayValuesOf } from '#diagnosis/context/platform/recording-advice'
import { apiErrorOf, type ClusterClient } from '../cluster/client'
import { findBrokerServices } from '../cluster/find-brokers'
import { type ApiObject, listObjects, objectKey } from '../cluster/informer'
import { agentlessLabelOf, type ClusterNode, listNodes } from '../own-pods/own-pod'
import { type Permission, requirePermissions } from '../own-pods/require-permissions'
import { findBackend } from '../pods/forward-service'
import { agentArchitectures } from './agent-files'
import { type AgentPlace, recordingSelector, renderAgentJob, renderAgentPod } from './agent-job'

export type RecordingRequest = {
  readonly namespace: string
  readonly image: string
  readonly nodeSelector: string | undefined
  /** The flags that selected the cluster, each after a space. */
  readonly clusterFlags: string
}

export type RelayPlan = RelayValues & { readonly kind: 'relay'; readonly service: ApiObject }

export type JobPlan = RecordingRequest & {
  readonly kind: 'jobs'
  readonly nodes: readonly string[]
  readonly skipped: readonly { readonly node: string; readonly reason: string }[]
  /** The paths of the Jobs that earlier commands have left, and whose deadlines have passed. */
  readonly expiredJobs: readonly string[]
}

/** The streams of all nodes go through one process on the user's machine. */
const maxNodesWithoutSelector = 20

const watchedResources = [
  ...['pods', 'nodes', 'services', 'namespaces', 'networkpolicies.networking.k8s.io'],
  ...['deployments.apps', 'statefulsets.apps', 'daemonsets.apps', 'cronjobs.batch', 'jobs.batch'],
]
const readPermissions: readonly Permission[] = [
  ...watchedResources.map((resource) => ({ resource, verbs: ['list', 'watch'] })),
  ...['nodes', 'replicasets.apps', 'jobs.batch'].map((resource) => ({ resource, verbs: ['get'] })),
]
const purpose = 'portolan record'
const askForThem = 'Ask an administrator for them, or use another context with --context.'

export async function planRecording(client: ClusterClient, request: RecordingRequest): Promise<RelayPlan | JobPlan> {
  await requirePermissions(client, readPermissions, { purpose, remedy: askForThem })
  const [broker] = await findBrokerServices(client)
  if (broker !== undefined)
    throw badArgument(
      `the Helm chart already records context ${client.context}, with the broker ${objectKey(broker)}; review its record instead:\n  portolan policy review policies -A --start all --broker${request.clusterFlags}`,
    )
  return (await planRelay(client, request)) ?? planJobs(client, request)
}

async function planRelay(client: ClusterClient, request: RecordingRequest): Promise<RelayPlan | undefined> {
  const list = await listObjects(client, { path: '/api/v1/services', fieldSelector: 'metadata.name=hubble-relay' })
  const backends = await Promise.all((list?.items ?? []).map((service) => findBackend(client, service)))
  const [service, ...others] = (list?.items ?? []).filter((_, at) => backends[at] !== undefined)
  if (service === undefined) return undefined
  if (others.length > 0)
    throw badArgument(
      `several Services are named hubble-relay: ${joinWithLimit([service, ...others].map(objectKey))}; install the Helm chart, and set agent.capture.hubble.address to the right one`,
    )
  if (request.nodeSelector !== undefined)
    throw badArgument(`Hubble Relay ${objectKey(service)} records every node, and needs no Jobs; remove --nodes`)
  const { namespace = '' } = service.metadata
  const values = relayValuesOf(namespace, Number(recordsIn(recordOf(service.spec).ports)[0]?.port))
  const secret = values.tlsSecret?.split('/')[1]
  const permissions = [
    { resource: 'pods/portforward', verbs: ['get', 'create'], namespace },
    ...(secret === undefined ? [] : [{ resource: 'secrets', verbs: ['get'], namespace, name: secret }]),
  ]
  await requirePermissions(client, permissions, { purpose: `${purpose}, to read Hubble Relay,`, remedy: askForThem })
  return { ...values, kind: 'relay', service }
}

async function planJobs(client: ClusterClient, request: RecordingRequest): Promise<JobPlan> {
  const { namespace, image, nodeSelector } = request
  const permissions = [
    { resource: 'jobs.batch', verbs: ['create', 'patch', 'delete'], namespace },
    // The dry run of a pod needs the permission to create one.
    { resource: 'pods', verbs: ['create'], namespace },
    { resource: 'pods/exec', verbs: ['get', 'create'], namespace },
  ]
  const remedy = 'Ask an administrator for them, or choose another namespace for the Jobs with --agent-namespace.'
  await requirePermissions(client, permissions, { purpose, remedy })
  const all = await listNodes(client, nodeSelector)
  const skipped = all.flatMap((node) => {
    const reason = whySkipped(node)
    return reason === undefined ? [] : { node: node.name, reason }
  })
  const nodes = all.filter((node) => whySkipped(node) === undefined)
  const [first] = nodes
  if (first === undefined) {
    const reasons = skipped.map(({ node, reason }) => `${node} ${reason}`)
    throw badArgument(`no node can run the agent: ${joinWithLimit(reasons, 5)}`)
  }
  if (nodes.length > maxNodesWithoutSelector && nodeSelector === undefined)
    throw badArgument(
      `context ${client.context} has ${nodes.length} nodes, and portolan record is meant for at most ${maxNodesWithoutSelector}; select nodes with --nodes SELECTOR, or install the Helm chart`,
    )
  const serverTime = await tryAdmission(client, request, { node: first.name, image })
  const jobs =
    (await listObjects(client, { path: '/apis/batch/v1/jobs', labelSelector: recordingSelector }))?.items ?? []
  const expired = jobs.filter((job) => deadlineOf(job) < serverTime)
  rejectSharedFilters(
    nodes,
    jobs.filter((job) => !expired.includes(job)),
  )
  const expiredJobs = expired
    .filter(({ metadata }) => metadata.namespace === namespace)
    .map(({ metadata }) => `/apis/batch/v1/namespaces/${namespace}/jobs/${metadata.name}`)
  return { ...request, kind: 'jobs', nodes: nodes.map(({ name }) => name), skipped, expiredJobs }
}

function whySkipped(node: ClusterNode): string | undefined {
  const label = agentlessLabelOf(node)
  if (label !== undefined) return `has the label ${label}, so it cannot run the agent`
  if (node.architecture !== '' && !agentArchitectures.has(node.architecture))
    return `has the architecture ${node.architecture}, and the agent needs amd64 or arm64`
  return node.isReady ? undefined : 'is not ready'
}

/** Creates the pod and the Job in a dry run, and returns the API server's time in milliseconds. */
async function tryAdmission(
  client: ClusterClient,
  { namespace, clusterFlags }: RecordingRequest,
  place: AgentPlace,
): Promise<number> {
  try {
    await client.create(`/api/v1/namespaces/${namespace}/pods?dryRun=All`, renderAgentPod(place))
    const job = await client.create(`/apis/batch/v1/namespaces/${namespace}/jobs?dryRun=All`, renderAgentJob(place))
    return Date.parse(String(recordOf(job.metadata).creationTimestamp))
  } catch (error) {
    const problem = apiErrorOf(error)
    if (problem?.status === undefined) throw error
    if (problem.isAbsent)
      throw badArgument(`namespace ${namespace} does not exist; create it, or choose another with --agent-namespace`)
    const lines = [
      `namespace ${namespace} does not admit the agent's pod: ${problem.fact}`,
      'The pod needs the host network, and root with three capabilities. Give it a namespace that admits them:',
      `  kubectl create namespace portolan-record${clusterFlags}`,
      `  kubectl label namespace portolan-record pod-security.kubernetes.io/enforce=privileged${clusterFlags}`,
      'Then add --agent-namespace portolan-record.',
    ]
    throw new Failure('cluster.refused', lines.join('\n'), error)
  }
}

/** A running command keeps moving the deadlines of its Jobs. NaN for a Job without one, which never expires. */
function deadlineOf({ metadata, spec, status }: ApiObject): number {
  const start = recordOf(status).startTime ?? metadata.creationTimestamp
  return Date.parse(String(start)) + Number(recordOf(spec).activeDeadlineSeconds) * 1000
}

/** Without TCX, which came in Linux 6.6, a second agent would replace the filters of the first and blind it. */
function rejectSharedFilters(nodes: readonly ClusterNode[], others: readonly ApiObject[]): void {
  const lacksTcx = ({ kernelVersion }: ClusterNode): boolean => {
    const [major = Number.NaN, minor = 0] = kernelVersion.split('.').map((part) => Number.parseInt(part, 10))
    return major < 6 || (major === 6 && minor < 6)
  }
  for (const job of others) {
    const { nodeName } = recordOf(recordOf(recordOf(job.spec).template).spec)
    if (nodes.some((node) => node.name === nodeName && lacksTcx(node)))
      throw badArgument(
        `Job ${objectKey(job)} already records node ${nodeName}, whose kernel allows only one agent; wait until that recording ends, which takes a minute if its command was killed`,
      )
  }
}
