/** Adds what the mesh proxy of each enrolled workload needs. Like DNS, that is standard, also for a workload that has not run. */

import { familyOf } from '#base/ip'
import { memoize } from '#base/memoize'
import { ambientProbeAddresses } from '#flows/identify-peer'
import { type EnrolledPod, enrolledPodsOf } from '#network/istio/enrollment'
import { type ControlPlaneServer, controlPlanes, membershipByLabels, revisionLabel } from '#network/istio/membership'
import { labelsMatchSelector } from '#objects/model/meta'
import { resolvePort } from '#objects/model/pod'
import type { PodOwner } from '#policies/record/pod-owners'
import { endpointOfOwner } from '#policies/record/revisions'
import type { DeclaredEnd } from '#policies/rules/declared-rules'
import { declaredPlaces } from './declared-needs'
import { addNeed, type NeedDraft, portTitle, type Side, workloadEnd } from './need'
import type { NeedSources } from './recorded-needs'

/** `side` is the side of `peer`. */
type ProxyCall = { readonly side: Side; readonly peer: DeclaredEnd; readonly port: number; readonly reason: string }

export function addProxyNeeds(needs: Map<string, NeedDraft>, sources: NeedSources): void {
  const owners = [...sources.inventory.byKey.values()].filter(
    ({ running, isScheduled, isHostNetwork }) => (running.size > 0 || isScheduled) && !isHostNetwork,
  )
  const serversOf = memoize((server: ControlPlaneServer) => endsOfServer(owners, server))
  const families = new Set(sources.inventory.index.pods.flatMap(({ addresses }) => addresses.map(familyOf)))
  const probers = ambientProbeAddresses.filter((address) =>
    families.size === 0 ? familyOf(address) === 'ipv4' : families.has(familyOf(address)),
  )
  for (const owner of owners) {
    const enrollments = enrollmentsOf(sources, owner)
    for (const enrolled of enrollments) {
      const toControlPlane = (controlPlanes[enrolled.membership] ?? []).flatMap((server) =>
        serversOfRevision(serversOf(server), enrolled, enrollments).map(
          (peer): ProxyCall => ({ side: 'target', peer, port: server.port, reason: `needed by its ${server.proxy}` }),
        ),
      )
      for (const call of [...toControlPlane, ...probesOf(enrolled, probers)])
        for (const need of addCall(needs, sources, owner, call)) need.isForEnrollment ??= !enrolled.isPresent
    }
  }
}

/**
 * Returns the istiod of a proxy's revision. The input does not show where a revision tag points, so a tag that is in use
 * has the revision of the running pods, and any other can have each one.
 */
function serversOfRevision(
  servers: readonly DeclaredEnd[],
  { revision, hasNewRevision }: EnrolledPod,
  [running]: readonly EnrolledPod[],
): readonly DeclaredEnd[] {
  const matches = (hasNewRevision ? [revision] : [revision, running?.revision]).map((name) =>
    servers.filter((end) => end.kind === 'pod' && (end.pod.labels[revisionLabel] ?? 'default') === name),
  )
  return matches.find(({ length }) => length > 0) ?? servers
}

/**
 * Returns the owner's pods that are in a mesh, now or after the deployment.
 * Without the objects of a mesh, the labels that an injector adds show the proxy.
 */
function enrollmentsOf({ inventory, evaluator }: NeedSources, owner: PodOwner): readonly EnrolledPod[] {
  const labeled = [...owner.running.values()].map(membershipByLabels).find(Boolean)
  if (inventory.mesh === undefined && labeled === undefined) return []
  const end = endpointOfOwner(inventory, evaluator.policyIndex, owner)
  if (inventory.mesh !== undefined) return enrolledPodsOf(inventory.mesh, end)
  return labeled && end.endpoint.kind === 'pod' ? [{ pod: end.endpoint.pod, membership: labeled, isPresent: true }] : []
}

/** The workloads of a part of the control plane. If the input has none, it is assumed to be in its usual namespace. */
function endsOfServer(owners: readonly PodOwner[], server: ControlPlaneServer): readonly DeclaredEnd[] {
  const found = owners.flatMap((owner): readonly DeclaredEnd[] => {
    const labels = [...owner.running.values()].find((own) => labelsMatchSelector(server.labels, own))
    return labels
      ? [{ kind: 'pod', pod: { namespace: owner.namespace, name: owner.name, workload: owner, labels } }]
      : []
  })
  const { namespace, labels } = server
  return found.length > 0 ? found : [{ kind: 'peer', peer: { kind: 'pods', namespace, labels, expressions: [] } }]
}

function probesOf({ pod, membership }: EnrolledPod, addresses: readonly string[]): readonly ProxyCall[] {
  const probes = membership === 'ambient' ? (pod.settings?.probes ?? []) : []
  const reason = 'in Istio’s ambient mode, the kubelet’s probes come from this address'
  return probes
    .flatMap(({ port }) => resolvePort(pod, port) ?? [])
    .flatMap((port) =>
      addresses.map(
        (address): ProxyCall => ({
          side: 'source',
          peer: { kind: 'peer', peer: { kind: 'address', address } },
          port,
          reason,
        }),
      ),
    )
}

function addCall(
  needs: Map<string, NeedDraft>,
  sources: NeedSources,
  owner: PodOwner,
  call: ProxyCall,
): readonly NeedDraft[] {
  const at = { protocol: 'TCP', port: call.port } as const
  const own = {
    end: workloadEnd(owner),
    endpoint: endpointOfOwner(sources.inventory, sources.evaluator.policyIndex, owner),
  }
  return declaredPlaces(sources, call.peer, at)
    .filter(({ end }) => end.owner !== owner)
    .map((peer) => {
      const [source, target] = call.side === 'source' ? [peer, own] : [own, peer]
      const need = addNeed(needs, { source: source.end, target: target.end, ...at })
      const { key, title } = peer.end
      const ports = portTitle(at)
      need.reasons.add(call.reason)
      need.bundle =
        call.side === 'source'
          ? { key: `from ${key}${ports}`, name: { client: title, server: null, ports }, isStandard: true }
          : { key: `to ${key}${ports}`, name: { client: null, server: title, ports }, isStandard: true }
      const pair = { source: source.endpoint, target: target.endpoint, ...at }
      if (need.uses.length === 0) need.uses.push({ pair, lastSeen: 0, peer: { kind: 'declared', end: call.peer, at } })
      return need
    })
}
