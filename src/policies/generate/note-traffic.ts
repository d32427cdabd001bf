/** Notes what the flows show besides the rules: failed connections, and peers that a rule can name only in part. */

import { getOrAdd } from '#base/get-or-add'
import { worldAddress } from '#flows/address'
import type { PeerEndpoint } from '#flows/intern-endpoints'
import { backendsOf } from '#flows/service-backends'
import { nameOfWorkload } from '#network/policy/audit/flow-endpoints'
import type { FlowCollector, ObservedConnection } from '#policies/record/gather-flows'
import { collectedConnections } from '#policies/record/gather-flows'
import { ownerOfPod } from '#policies/record/pod-owners'
import type { PodInventory } from '#policies/record/select-pods'
import { rulesOfPeer, serviceWithoutBackends } from '#policies/rules/peer-rules'
import { portText } from '#policies/rules/rule-draft'
import type { WorkloadRuleDrafts } from '#policies/rules/workload-drafts'
import type { WorkloadPolicies } from './workload-policies'

export function noteTraffic(
  collector: FlowCollector,
  inventory: PodInventory,
  policies: WorkloadPolicies,
  usesFqdns: boolean,
): void {
  for (const fact of collectedConnections(collector)) {
    if (fact.mayBeDenied && !fact.isAllowed) noteDeniedPods(inventory, policies, fact)
    for (const policy of policies.ofRecorder(fact.own))
      if (fact.isAllowed) noteAllowed(inventory, policy, fact, usesFqdns)
      else noteRefused(policy, fact)
  }
}

function noteAllowed(
  inventory: PodInventory,
  policy: WorkloadRuleDrafts,
  fact: ObservedConnection,
  usesFqdns: boolean,
): void {
  const { identity } = fact.peer
  const unknown = serviceWithoutBackends(inventory, identity, fact)
  if (unknown !== undefined) policy.unknownBackends.add(unknown)
  for (const service of fact.services ?? []) policy.partlyKnown.add(service)
  if (identity.kind === 'address' && identity.dnsName !== undefined && !usesFqdns)
    policy.pinnedNames.push({ host: identity.dnsName, address: identity.address })
}

function noteRefused({ refused, deniedClients }: WorkloadRuleDrafts, fact: ObservedConnection): void {
  const { identity } = fact.peer
  if (fact.mayBeDenied && !fact.isEgress && identity.kind === 'address' && identity.address !== worldAddress)
    getOrAdd(deniedClients, portText(fact), () => new Set<string>()).add(identity.address)
  if (fact.isBlockedOnPurpose) return
  const text = describeRefused(fact)
  const known = getOrAdd(refused, text, () => ({ text, hits: 0, lastSeen: fact.lastSeen }))
  known.hits += fact.hits
  known.lastSeen = Math.max(known.lastSeen, fact.lastSeen)
}

/** No merged rule may admit these pods. */
function noteDeniedPods(inventory: PodInventory, policies: WorkloadPolicies, fact: ObservedConnection): void {
  const {
    own,
    peer: { identity },
    isEgress,
  } = fact
  if (identity.kind === 'address' || identity.kind === 'unattributed') {
    const port = { port: fact.port, protocol: fact.protocol }
    for (const { deniedPods } of policies.ofRecorder(own)) deniedPods.push({ isEgress, port })
  }
  if (identity.kind !== 'pod' && identity.kind !== 'service') return
  const { namespace } = identity
  const pods =
    identity.kind === 'pod'
      ? [identity]
      : identity.selector && backendsOf(inventory.index, namespace, identity.selector)
  const atPeer = (pods ?? []).flatMap((pod) => policies.ofOwner(ownerOfPod(inventory, pod)))
  for (const port of rulesOfPeer(inventory, identity, fact).flatMap(({ ports }) => ports)) {
    for (const { deniedPods } of policies.ofRecorder(own)) deniedPods.push({ isEgress, namespace, port })
    for (const { deniedPods } of atPeer) deniedPods.push({ isEgress: !isEgress, namespace: own.namespace ?? '', port })
  }
}

function describeRefused({ peer, isEgress, port, protocol }: ObservedConnection): string {
  return `${isEgress ? 'egress to' : 'ingress from'} ${describePeer(peer)} ${portText({ port, protocol })}`
}

function describePeer({ identity }: PeerEndpoint): string {
  switch (identity.kind) {
    case 'pod':
      return nameOfWorkload(identity.namespace, identity.workload, identity.name)
    case 'service':
      return `${identity.namespace}/svc/${identity.name}`
    case 'host':
      return identity.name === ''
        ? `node ${identity.node ?? identity.address}`
        : `${identity.namespace}/${identity.name}`
    case 'api-server':
      return 'the API server'
    case 'address':
    case 'unattributed':
      return identity.address
    case 'nobody':
      return 'nobody'
    default:
      return identity satisfies never
  }
}
