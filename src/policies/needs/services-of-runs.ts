/** A program can create a Service for each run. The next call then goes through another Service, so only its backend lasts. */

import { addPeerEndpoint, type EndpointPool } from '#flows/intern-endpoints'
import { backendsOf } from '#flows/service-backends'
import { stableLabels } from '#flows/stable-labels'
import type { ObservedConnection } from '#policies/record/gather-flows'
import { isCreatedAnew } from '#policies/record/label-meanings'
import { ownerOfPod, type PodOwners } from '#policies/record/pod-owners'

/** Returns the call as one to the recorded backend, if that is the pod of a run and the Service no longer leads to it. */
export function withoutServiceOfRun(
  owners: PodOwners,
  ends: EndpointPool,
  fact: ObservedConnection,
): ObservedConnection {
  const { index } = owners
  const { backend, peer, servicePort: _, ...rest } = fact
  if (backend === undefined || peer.identity.kind !== 'service' || peer.identity.selector === null) return fact
  const { service, namespace, selector } = peer.identity
  const [pod] = index.podsByName.get(`${backend.namespace}/${backend.name}`) ?? []
  if (pod === undefined || pod.isHostNetwork || !isCreatedAnew(ownerOfPod(owners, pod))) return fact
  // A flow has only the stable labels of its pod, so no recorded pod matches a selector with the name of a Job.
  const namesOneRun = Object.keys(stableLabels(selector)).length < Object.keys(selector).length
  if (service?.deletedAt === null && !(namesOneRun && backendsOf(index, namespace, selector).length === 0)) return fact
  const { name, workload, labels } = pod
  const identity = {
    kind: 'pod',
    address: backend.address,
    namespace,
    name,
    workload,
    labels: stableLabels(labels),
    pod,
  } as const
  return { ...rest, port: backend.port, peer: addPeerEndpoint(ends, identity) }
}
