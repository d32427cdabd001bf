/** What a pattern includes: which workloads, pods and addresses, and which other patterns. */

import { isGlob, matchesGlob } from '#base/glob'
import { addToGroup } from '#base/group-by'
import { parseIp, printIp } from '#base/ip'
import { memoize } from '#base/memoize'
import { containsIp, containsPrefix } from '#base/prefix'
import { classifyAddress } from '#flows/address'
import type { Endpoint } from '#network/policy/evaluate/endpoint'
import { isOnHost } from '#network/policy/evaluate/endpoint-facts'
import type { Labels } from '#objects/model/meta'
import { nodeIps } from '#objects/model/node'
import { type LabelSelector, matchesSelector } from '#objects/model/selector'
import type { PodOwner } from '#policies/record/pod-owners'
import { hasRequiredLabels, selectorOfLabels } from '#policies/record/required-labels'
import { controllerLabels } from '#policies/record/revisions'
import { type PodInventory, selectionOf } from '#policies/record/select-pods'
import { isPods, type Pattern, type PatternEnd, type PodsEnd } from './pattern'
import { portsOfPattern, subtractPorts } from './port-sets'

/** The workloads on the pod network that an end names, or that have had a pod with its labels. */
export function ownersOfEnd(inventory: PodInventory, end: PodsEnd): readonly PodOwner[] {
  return knownOwners(inventory)(end)
}

const knownOwners = memoize((inventory: PodInventory) =>
  memoize((end: PodsEnd): readonly PodOwner[] => {
    return ownersNear(inventory, end).filter((owner) => !owner.isHostNetwork && namesOwner(end, owner))
  }),
)

function ownersNear(inventory: PodInventory, end: PodsEnd): readonly PodOwner[] {
  if (isGlob(end.namespace)) return [...inventory.byKey.values()]
  const owners = inventory.byLabel.get(end.namespace) ?? []
  return end.kind === 'labels' ? owners : (ownersByName(owners).get(end.name) ?? [])
}

/** Each line of an access file asks for the workloads of its two names. */
const ownersByName = memoize((owners: readonly PodOwner[]): ReadonlyMap<string | undefined, readonly PodOwner[]> => {
  const byName = new Map<string | undefined, PodOwner[]>()
  for (const owner of owners)
    for (const name of new Set([owner.name, owner.childName, owner.mergedName, ...owner.members.keys()]))
      addToGroup(byName, name, owner)
  return byName
})

export function namesOwner(end: PodsEnd, owner: PodOwner): boolean {
  if (!matchesGlob(end.namespace, owner.namespace)) return false
  if (end.kind === 'labels')
    return labelSetsOf(owner).some((labels) => hasRequiredLabels(end.labels, { ...labels, ...controllerLabels(owner) }))
  const { name, workloadKind = owner.kind.toLowerCase() } = end
  // The pods that a pod owns have the name of that pod, which must not stand for them.
  const hasOwnName = owner.childName === undefined || end.workloadKind !== undefined
  return (
    workloadKind === owner.kind.toLowerCase() &&
    (name === owner.childName ||
      (hasOwnName && (name === owner.name || name === owner.mergedName || owner.members.has(name))))
  )
}

/** Returns the labels of the running pods, or else those of earlier ones, as for a job between its runs. */
export function labelSetsOf({ running, labelSets }: PodOwner): readonly Labels[] {
  const sets = [...(running.size > 0 ? running : labelSets).values()]
  return sets.length > 0 ? sets : [{}]
}

/** The selectors by which rules name the pods of an end, each for one namespace or glob. */
export function selectorsOfEnd(
  inventory: PodInventory,
  end: PodsEnd,
): readonly { readonly namespace: string; readonly selector: LabelSelector }[] {
  if (end.kind === 'labels') return [{ namespace: end.namespace, selector: selectorOfLabels(end.labels) }]
  return ownersOfEnd(inventory, end).flatMap((owner) => {
    const selection = selectionOf(inventory, owner)
    return selection === undefined ? [] : { namespace: owner.namespace, selector: selection.selector }
  })
}

/**
 * True if the end of a pattern includes the endpoint.
 * A workload includes every pod with its selector, because no policy can tell those apart.
 */
export function includesEndpoint(inventory: PodInventory, end: PatternEnd, endpoint: Endpoint): boolean {
  if (isPods(end)) {
    if (endpoint.kind !== 'pod' || isOnHost(endpoint)) return false
    const { namespace, labels } = endpoint.pod.meta
    return (
      matchesGlob(end.namespace, namespace) &&
      selectorsOfEnd(inventory, end).some(
        (one) => matchesGlob(one.namespace, namespace) && matchesSelector(one.selector, labels),
      )
    )
  }
  if (end.kind === 'nodes') return isOnHost(endpoint)
  if (endpoint.kind === 'entity') return endpoint.name === (end.kind === 'internet' ? 'world' : entityOf(end))
  if (endpoint.kind !== 'address') return false
  if (end.kind === 'name') return endpoint.dnsName !== undefined && matchesGlob(end.name, endpoint.dnsName)
  if (end.kind === 'range') return containsIp(end.prefix, endpoint.ip)
  const address = printIp(endpoint.ip)
  return end.kind === 'api-server' ? inventory.index.apiServers.has(address) : classifyAddress(address) === 'internet'
}

/** True if the end includes the endpoint, or has one of its addresses, such as that of a pod, a node or the API server. */
export function includesUnderAnyName(inventory: PodInventory, end: PatternEnd, endpoint: Endpoint): boolean {
  if (includesEndpoint(inventory, end, endpoint)) return true
  return !isPods(end) && addressesOfEndpoint(inventory, endpoint).some((address) => hasAddress(inventory, end, address))
}

function addressesOfEndpoint({ index }: PodInventory, endpoint: Endpoint): readonly string[] {
  if (endpoint.kind === 'pod') return endpoint.pod.podIPs
  if (endpoint.kind === 'node') return nodeIps(endpoint.node)
  if (endpoint.kind === 'address') return [printIp(endpoint.ip)]
  return endpoint.name === 'kube-apiserver' ? [...index.apiServers.keys()] : []
}

/** True if the end is a range, the nodes or the API server, and has this address. */
export function hasAddress({ index }: PodInventory, end: PatternEnd, address: string): boolean {
  if (end.kind === 'nodes') return index.nodesByAddress.has(address)
  if (end.kind === 'api-server') return index.apiServers.has(address)
  if (end.kind !== 'range') return false
  const ip = parseIp(address)
  return ip !== undefined && containsIp(end.prefix, ip)
}

function entityOf({ kind }: PatternEnd): string | undefined {
  return kind === 'api-server' ? 'kube-apiserver' : undefined
}

/** Whether every connection of `inner` is one of `outer`, which also has others. */
export function isNarrower(inventory: PodInventory, inner: Pattern, outer: Pattern): boolean {
  return isWithinPattern(inventory, inner, outer) && !isWithinPattern(inventory, outer, inner)
}

/** Whether every connection of `inner` is one of `outer`. */
export function isWithinPattern(inventory: PodInventory, inner: Pattern, outer: Pattern): boolean {
  return (
    isEndWithin(inventory, inner.client, outer.client) &&
    isEndWithin(inventory, inner.server, outer.server) &&
    subtractPorts(portsOfPattern(inner), portsOfPattern(outer)).size === 0
  )
}

function isEndWithin(inventory: PodInventory, inner: PatternEnd, outer: PatternEnd): boolean {
  if (isPods(inner) && isPods(outer)) {
    if (!matchesGlob(outer.namespace, inner.namespace)) return false
    if (inner.kind === 'labels') return hasAllPodsWith(inventory, outer, inner)
    return ownersOfEnd(inventory, inner).every((owner) => namesOwner(outer, owner))
  }
  if (inner.kind === 'name')
    return outer.kind === 'internet' || (outer.kind === 'name' && matchesGlob(outer.name, inner.name))
  if (inner.kind !== 'range') return inner.kind === outer.kind
  if (outer.kind === 'range') return containsPrefix(outer.prefix, inner.prefix)
  return (
    outer.kind === 'internet' && inner.prefix.length > 0 && classifyAddress(printIp(inner.prefix.ip)) === 'internet'
  )
}

/** A workload has every pod with its selector, so it can stand for the same pods as some labels. */
function hasAllPodsWith(
  inventory: PodInventory,
  end: PodsEnd,
  { namespace, labels }: Extract<PodsEnd, { kind: 'labels' }>,
): boolean {
  if (end.kind === 'labels') return hasRequiredLabels(end.labels, labels)
  return selectorsOfEnd(inventory, end).some(
    ({ selector: { matchLabels, matchExpressions }, ...workload }) =>
      workload.namespace === namespace && matchExpressions.length === 0 && hasRequiredLabels(matchLabels, labels),
  )
}
