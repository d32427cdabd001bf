/**
 * Turns observed connections into rules for the policies at both ends. A flow recorded at one end also needs a rule at the
 * other, or that end's policy would deny it.
 */

import { getOrAdd } from '#base/get-or-add'
import { worldAddress } from '#flows/address'
import { dnsPort, isLinkLocal } from '#flows/identify-peer'
import type { LocalEndpoint, PeerEndpoint } from '#flows/intern-endpoints'
import type { Labels, Workload } from '#flows/ip-owner'
import { backendsOf } from '#flows/service-backends'
import { stableLabels } from '#flows/stable-labels'
import { dnsServiceKeys } from '#network/dns/cluster-nameservers'
import { calledServiceOfPeer } from '#network/policy/audit/called-service'
import { nameOfWorkload } from '#network/policy/audit/flow-endpoints'
import { labelsMatchSelector } from '#objects/model/meta'
import { matchesSelector } from '#objects/model/selector'
import { collectedConnections, type FlowCollector, type ObservedConnection } from '#policies/record/gather-flows'
import { ownerOfPod } from '#policies/record/pod-owners'
import type { PodInventory } from '#policies/record/select-pods'
import { describeUnselectablePeer } from '#policies/record/unattributed-peers'
import { type PeerRule, peerOfLocalEndpoint, rulesOfPeer, serviceWithoutBackends } from '#policies/rules/peer-rules'
import { addRule, type PolicyPort, portText, type RuleDraft, type RuleDrafts } from '#policies/rules/rule-draft'
import { rulesOfSeenService } from '#policies/rules/seen-rules'
import { emptyRuleDrafts, type TargetWorkload, type WorkloadRuleDrafts } from '#policies/rules/workload-drafts'

type Collecting = {
  readonly inventory: PodInventory
  readonly all: readonly WorkloadRuleDrafts[]
  readonly byWorkload: ReadonlyMap<string, WorkloadRuleDrafts>
  readonly ofOwn: (readonly WorkloadRuleDrafts[] | undefined)[]
  readonly ofPeer: Map<number, readonly WorkloadRuleDrafts[]>
}

export function draftRulesForWorkload(
  collector: FlowCollector,
  inventory: PodInventory,
  targets: readonly TargetWorkload[],
  usesFqdns: boolean,
): readonly WorkloadRuleDrafts[] {
  const all = targets.map(emptyRuleDrafts)
  const byWorkload = new Map(all.map((one) => [`${one.target.namespace}/${one.target.kind}/${one.target.name}`, one]))
  const collecting: Collecting = { inventory: inventory, all, byWorkload, ofOwn: [], ofPeer: new Map() }
  for (const fact of collectedConnections(collector)) {
    if (!fact.isAllowed) addRefused(collecting, fact)
    else
      for (const allowed of [fact, ...retriesOverTcp(inventory, fact)]) {
        addOwn(collecting, allowed, usesFqdns)
        addMirrored(collecting, allowed)
      }
  }
  if (inventory.kind === 'ciliumnetworkpolicy') {
    for (const { protocol, connection } of collector.pings.values()) {
      const echo = [{ protocol, port: protocol === 'ICMP' ? 8 : 128 }]
      addOwn(collecting, connection, false, echo)
      addMirrored(collecting, connection, echo)
    }
  }
  for (const one of all) for (const drafts of [one.ingress, one.egress]) dropCovered(drafts)
  return all
}

/** The same query over TCP, for one to cluster DNS over UDP. A resolver sends that after a truncated answer, which a record rarely has. */
function retriesOverTcp(inventory: PodInventory, fact: ObservedConnection): readonly ObservedConnection[] {
  return fact.protocol === 'UDP' && isQueryToClusterDns(inventory, fact) ? [{ ...fact, protocol: 'TCP' }] : []
}

function isQueryToClusterDns(
  { index, view }: PodInventory,
  { own, peer: { identity }, isEgress, port, servicePort = port }: ObservedConnection,
): boolean {
  // OpenShift's DNS pods listen on 5353.
  if (servicePort !== dnsPort && port !== 5353) return false
  if (isEgress && identity.kind === 'service')
    return dnsServiceKeys.some((key) => key === `${identity.namespace}/${identity.name}`)
  const server = isEgress ? identity : own
  if (!('labels' in server)) {
    const resolvers = [...(view?.resolver?.addresses ?? []), ...(view?.heldAddresses ?? [])]
    return 'address' in server && (isLinkLocal(server.address) || resolvers.includes(server.address))
  }
  const { namespace, labels } = server
  if (namespace === 'kube-system' && labels?.['k8s-app'] === 'kube-dns') return true
  return dnsServiceKeys
    .flatMap((key) => index.servicesByName.get(key) ?? [])
    .some(
      (one) => one.namespace === namespace && one.selector !== null && labelsMatchSelector(one.selector, labels ?? {}),
    )
}

/** Returns the policies that apply to a pod: its workload's own or, if there is none, those whose selector matches it. */
function policiesFor(
  { all, byWorkload, inventory }: Collecting,
  pod: {
    readonly namespace: string
    readonly name: string
    readonly workload: Workload | null
    readonly labels: Labels | null
  },
): readonly WorkloadRuleDrafts[] {
  const own = byWorkload.get(ownerOfPod(inventory, pod).key)
  if (own !== undefined) return [own]
  const { labels } = pod
  if (labels === null) return []
  return all.filter(({ target }) => target.namespace === pod.namespace && matchesSelector(target.selector, labels))
}

function policiesForOwn(collecting: Collecting, own: LocalEndpoint): readonly WorkloadRuleDrafts[] {
  const known = collecting.ofOwn[own.id]
  if (known !== undefined) return known
  const { namespace, isHostNetwork } = own
  const found = namespace === null ? [] : policiesFor(collecting, { ...own, namespace })
  // Policies do not apply to host-network pods. They get rules only if the user asked for their policy by name.
  const kept = isHostNetwork ? found.filter(({ target }) => target.isHostNetwork) : found
  collecting.ofOwn[own.id] = kept
  return kept
}

function addOwn(
  collecting: Collecting,
  fact: ObservedConnection,
  usesFqdns: boolean,
  echo?: readonly PolicyPort[],
): void {
  const { own, peer, isEgress, lastSeen } = fact
  const unknown = serviceWithoutBackends(collecting.inventory, peer.identity, fact)
  const services = [...(fact.services ?? [])]
  const notes = services.map((service) => `recorded endpoint of ${service}`)
  const policies = policiesForOwn(collecting, own)
  if (policies.length === 0) return
  const { identity } = peer
  const via = isEgress ? calledServiceOfPeer(collecting.inventory.index, identity, fact.port) : undefined
  const named =
    identity.kind === 'address' &&
    identity.dnsName !== undefined &&
    ({ kind: 'fqdn', name: identity.dnsName, address: identity.address } as const)
  const rules: readonly PeerRule[] =
    named && usesFqdns
      ? [{ peer: named, ports: [{ protocol: fact.protocol, port: fact.port }] }]
      : (rulesOfSeenService(collecting.inventory, via, fact.protocol) ??
        rulesOfPeer(collecting.inventory, identity, fact))
  for (const one of policies) {
    if (unknown !== undefined) one.unknownBackends.add(unknown)
    for (const service of services) one.partlyKnown.add(service)
    const drafts = isEgress ? one.egress : one.ingress
    if (rules.length === 0 && identity.kind === 'pod') one.unselectable.add(describePeer(peer))
    if (named && !usesFqdns) one.pinnedNames.push({ host: named.name, address: named.address })
    for (const rule of rules) {
      if (isEgress && (fact.servicePort ?? fact.port) === dnsPort)
        for (const port of rule.ports) one.dnsPorts.add(portText(port))
      addRule(drafts, {
        ...rule,
        ports: echo ?? rule.ports,
        comments: [...(rule.comments ?? []), ...notes],
        time: lastSeen,
        isOwn: true,
      })
      if (rule.peer.kind === 'unattributed') noteUnattributed(one, rule.peer, ownerNotes(fact))
      widen(one, fact)
    }
  }
}

function ownerNotes({ peer: { identity }, owners }: ObservedConnection): Iterable<string> {
  return identity.kind === 'pod' || identity.kind === 'service' ? [describeUnselectablePeer(identity)] : (owners ?? [])
}

function noteUnattributed(
  { unattributed }: WorkloadRuleDrafts,
  { address }: { readonly address: string },
  notes: Iterable<string>,
): void {
  unattributed.set(address, new Set([...(unattributed.get(address) ?? []), ...notes]))
}

function widen(rules: WorkloadRuleDrafts, { firstSeen, lastSeen }: ObservedConnection): void {
  rules.firstSeen = Math.min(rules.firstSeen ?? firstSeen, firstSeen)
  rules.lastSeen = Math.max(rules.lastSeen ?? lastSeen, lastSeen)
}

function addMirrored(collecting: Collecting, fact: ObservedConnection, echo?: readonly PolicyPort[]): void {
  const { own, peer, isEgress, protocol, port, lastSeen } = fact
  const there = policiesAtPeer(collecting, peer)
  if (there.length === 0) return
  const reporter = peerOfLocalEndpoint(collecting.inventory, own)
  if (reporter === undefined) return
  const [rule] = peer.identity.kind === 'service' ? rulesOfPeer(collecting.inventory, peer.identity, fact) : []
  const ports = echo ?? rule?.ports ?? [{ protocol, port }]
  for (const one of there) {
    addRule(isEgress ? one.ingress : one.egress, { ...reporter, ports, time: lastSeen, isOwn: false })
    if (reporter.peer.kind === 'unattributed')
      noteUnattributed(one, reporter.peer, [
        describeUnselectablePeer({ kind: 'pod', namespace: own.namespace ?? '', name: own.name }),
      ])
    widen(one, fact)
  }
}

function policiesAtPeer(collecting: Collecting, { id, identity }: PeerEndpoint): readonly WorkloadRuleDrafts[] {
  if ((identity.kind !== 'pod' || identity.cluster !== undefined) && identity.kind !== 'service') return []
  return getOrAdd(collecting.ofPeer, id, () =>
    identity.kind === 'pod' ? policiesFor(collecting, identity) : policiesBehind(collecting, identity),
  )
}

function policiesBehind(
  collecting: Collecting,
  { namespace, selector }: Extract<PeerEndpoint['identity'], { kind: 'service' }>,
): readonly WorkloadRuleDrafts[] {
  if (selector === null) return []
  const backends = backendsOf(collecting.inventory.index, namespace, selector).filter(
    ({ isHostNetwork }) => !isHostNetwork,
  )
  const stand = { namespace, name: '', workload: null, labels: selector }
  const behind = backends.length === 0 ? [stand] : backends.map((pod) => ({ ...pod, labels: stableLabels(pod.labels) }))
  return [...new Set(behind.flatMap((pod) => policiesFor(collecting, pod)))]
}

/** Removes rules that were derived from the peer's flows if one of the workload's own rules already allows that traffic. */
function dropCovered(drafts: RuleDrafts): void {
  const selecting = [...drafts.values()].flatMap(selectingDraft)
  const maxLabels = Math.max(0, ...selecting.map(({ labels }) => labels.length))
  // A strictly wider selector always has fewer labels.
  const widers = selecting.filter(({ labels }) => labels.length < maxLabels)
  for (const own of selecting) {
    const covering = widers.filter((wider) => isWider(wider, own))
    if (covering.length === 0) continue
    for (const [text, { isOwn }] of own.draft.ports) {
      if (isOwn) continue
      if (covering.some(({ draft }) => draft.ports.get(text)?.isOwn === true)) own.draft.ports.delete(text)
    }
  }
}

type Selecting = {
  readonly draft: RuleDraft
  readonly namespace: string
  readonly labels: readonly (readonly [string, string])[]
  readonly set: Labels
}

function selectingDraft(draft: RuleDraft): readonly Selecting[] {
  // A selector with exclusions may not cover a narrower rule, so skip it.
  if (draft.peer.kind !== 'pods' || draft.peer.expressions.length > 0) return []
  const { namespace, labels } = draft.peer
  return [{ draft, namespace, labels: Object.entries(labels), set: labels }]
}

function isWider(wider: Selecting, { namespace, labels, set }: Selecting): boolean {
  if (wider.namespace !== namespace || wider.labels.length >= labels.length) return false
  return wider.labels.every(([key, value]) => set[key] === value)
}

function addRefused(collecting: Collecting, fact: ObservedConnection): void {
  const { identity } = fact.peer
  if (fact.mayBeDenied) addDeniedPods(collecting, fact)
  for (const { refused, deniedClients } of policiesForOwn(collecting, fact.own)) {
    if (fact.mayBeDenied && !fact.isEgress && identity.kind === 'address' && identity.address !== worldAddress)
      deniedClients.set(portText(fact), (deniedClients.get(portText(fact)) ?? new Set<string>()).add(identity.address))
    if (fact.isBlockedOnPurpose) continue
    const text = describeRefused(fact)
    const known = refused.get(text) ?? { text, hits: 0, lastSeen: fact.lastSeen }
    known.hits += fact.hits
    known.lastSeen = Math.max(known.lastSeen, fact.lastSeen)
    refused.set(text, known)
  }
}

function addDeniedPods(collecting: Collecting, fact: ObservedConnection): void {
  const { own, peer, isEgress } = fact
  const { identity } = peer
  if (identity.kind === 'address' || identity.kind === 'unattributed') {
    const port = { port: fact.port, protocol: fact.protocol }
    for (const { deniedPods } of policiesForOwn(collecting, own)) deniedPods.push({ isEgress, port })
  }
  if (identity.kind !== 'pod' && identity.kind !== 'service') return
  for (const port of rulesOfPeer(collecting.inventory, identity, fact).flatMap(({ ports }) => ports)) {
    for (const { deniedPods } of policiesForOwn(collecting, own))
      deniedPods.push({ isEgress, namespace: identity.namespace, port })
    for (const { deniedPods } of policiesAtPeer(collecting, peer))
      deniedPods.push({ isEgress: !isEgress, namespace: own.namespace ?? '', port })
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
