/** Decides how a cluster is recorded, and refuses before anything is created if it cannot be. */

import { badArgument } from '#base/failure'
import { recordOf, recordsIn } from '#base/json'
import { joinWithLimit } from '#base/text'
import { type RelayValues, relayValuesOf } from '#diagnosis/context/platform/recording-advice'
import type { ClusterClient } from '../cluster/client'
import { findBrokerServices } from '../cluster/find-brokers'
import { type ApiObject, objectKey } from '../cluster/informer'
import { type Permission, requirePermissions } from '../own-pods/require-permissions'
import { findRelays } from './find-relays'
import { type JobPlan, planJobs, type RecordingRequest } from './plan-jobs'

export type RelayPlan = RelayValues & { readonly kind: 'relay'; readonly service: ApiObject }

/** `ignoredRelays` are the Services that have only the name of Hubble Relay. */
export type RecordingPlan = RelayPlan | (JobPlan & { readonly ignoredRelays: readonly string[] })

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

export async function planRecording(client: ClusterClient, request: RecordingRequest): Promise<RecordingPlan> {
  await requirePermissions(client, readPermissions, { purpose, remedy: askForThem })
  const [broker] = await findBrokerServices(client)
  if (broker !== undefined)
    throw badArgument(
      `the Helm chart already records context ${client.context}, with the broker ${objectKey(broker)}; review its record instead:\n  portolan policy review policies -A --start all --broker${request.clusterFlags}`,
    )
  const { trusted, others } = await findRelays(client)
  const relay = await planRelay(client, request, trusted)
  return relay ?? { ...(await planJobs(client, request)), ignoredRelays: others.map(objectKey) }
}

async function planRelay(
  client: ClusterClient,
  request: RecordingRequest,
  [service, ...others]: readonly ApiObject[],
): Promise<RelayPlan | undefined> {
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
