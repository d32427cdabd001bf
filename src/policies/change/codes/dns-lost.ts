/** `dns-lost`: after a change, no egress rule of some pods can reach a DNS server. The policies alone show that. */

import { printRef } from '#base/finding'
import { hasPort } from '#base/port-range'
import { joinWithLimit } from '#base/text'
import { dnsPort } from '#flows/identify-peer'
import { dnsServiceKeys } from '#network/dns/cluster-nameservers'
import type { Endpoint } from '#network/policy/evaluate/endpoint'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { classOf } from '#network/policy/evaluate/prepare-policies'
import type { PeerMatch, PolicyRule } from '#network/policy/rules/policy-rule'
import { type Assessed, viewOf } from '#policies/assessment/namespace-view'
import { namespaceOf } from '#policies/files/policy-manifest'
import { describeSelected } from '#policies/items/describe-selector'
import type { Item } from '#policies/items/item'
import { isClusterDns } from '#policies/patterns/server-ports'
import { demandOf, nameTrait } from '#policies/reach/pod-requirements'
import { printOwner } from '#policies/record/pod-owners'
import type { Change } from '../assess-change'
import { examplePodOf, maySelectIn } from '../example-pods'
import { isolatingPolicies } from '../isolation'
import { riskItem } from '../risk-item'

/** `subjects` are workloads, or the selectors of pods that are not in the input. */
export type DnsLost = {
  readonly kind: 'dns-lost'
  readonly subjects: readonly string[]
  readonly policies: readonly string[]
}

type Client = { readonly name: string; readonly endpoint: Endpoint }

export function lostDnsItems(change: Change, namespace: string): readonly Item<DnsLost>[] {
  const [before, after] = [viewOf(change.before.lasting, namespace), viewOf(change.after.lasting, namespace)]
  const servers = dnsNamespacesOf(after)
  const losing = [...runningClients(change, before), ...absentClients(change, before, after)].filter(
    ({ endpoint }) =>
      mayResolve(before.policyIndex, endpoint, servers) && !mayResolve(after.policyIndex, endpoint, servers),
  )
  if (losing.length === 0) return []
  const subjects = [...new Set(losing.map(({ name }) => name))].sort()
  const limiting = losing.flatMap(({ endpoint }) => isolatingPolicies(after.policyIndex, endpoint, 'egress'))
  return riskItem<DnsLost>(after, {
    kind: 'unseen',
    meaning: 'lost DNS',
    extent: subjects,
    title: `DNS stops for ${joinWithLimit(subjects, 4)}`,
    situation: {
      kind: 'dns-lost',
      subjects,
      policies: [...new Set(limiting.map(({ source }) => printRef(source.object)))],
    },
  })
}

function runningClients({ states }: Change, { inventory, namespace, endpointOf }: Assessed): readonly Client[] {
  return (inventory.byLabel.get(namespace) ?? [])
    .filter((owner) => !states.retired.has(printOwner(owner)))
    .map((owner) => ({ name: `${namespace}/${owner.name}`, endpoint: endpointOf(owner).endpoint }))
}

/** Returns a pod for each changed egress policy that selects no running workload, if the namespace can have pods that were not read. */
function absentClients(change: Change, before: Assessed, after: Assessed): readonly Client[] {
  const { namespace, inventory, endpointOf, policyIndex } = before
  const running = (inventory.byLabel.get(namespace) ?? []).map(endpointOf)
  const hasUnreadPods =
    running.length === 0 ||
    change.head.unread.some((source) => source.namespace === namespace) ||
    change.base.operatorResources.some((resource) => namespaceOf(resource) === namespace)
  return (hasUnreadPods ? [...after.policies, ...before.policies] : [])
    .filter(({ direction, source }) => direction === 'egress' && change.policies.has(printRef(source.object)))
    .filter((policy) => maySelectIn(after, namespace, policy))
    .filter(({ subject }) => !running.some(({ of }) => policyIndex.semantics.matchSubject(subject, of)))
    .map((policy) => ({
      name: describeSelected(policy.subject),
      endpoint: examplePodOf(after, namespace, policy).endpoint,
    }))
}

function dnsNamespacesOf(view: Assessed): ReadonlySet<string> {
  const servers = [...view.inventory.byKey.values()].filter((owner) =>
    isClusterDns(view, view.endpointOf(owner).endpoint),
  )
  return new Set([
    ...dnsServiceKeys.map((key) => key.split('/')[0] ?? ''),
    ...servers.map(({ namespace }) => namespace),
  ])
}

/** False only if no rule can lead to any resolver, wherever that runs. */
function mayResolve(index: PolicyIndex, client: Endpoint, servers: ReadonlySet<string>): boolean {
  if (isolatingPolicies(index, client, 'egress').length === 0) return true
  const subject = classOf(index, client)
  // The tiers before and after the ordinary policies can allow DNS for the whole cluster.
  return index.policies
    .filter((policy) => policy.direction === 'egress' && index.semantics.matchSubject(policy.subject, subject))
    .some(({ rules }) => rules.some((rule) => mayAllowDns(rule, servers)))
}

function mayAllowDns({ action, ports, peers }: PolicyRule, servers: ReadonlySet<string>): boolean {
  if (action === 'deny') return false
  if (ports !== 'any')
    return ports.some((port) => port.kind !== 'range' || [dnsPort, 5353].some((one) => hasPort(port.range, one)))
  return peers === 'any' || peers.some((peer) => mayBeResolver(peer, servers))
}

function mayBeResolver(peer: PeerMatch, servers: ReadonlySet<string>): boolean {
  const demand = demandOf(peer)
  if (typeof demand === 'string') return peer.kind !== 'names'
  return demand.every(
    ({ key, operator, values }) => key !== nameTrait || operator !== 'In' || values.some((name) => servers.has(name)),
  )
}
