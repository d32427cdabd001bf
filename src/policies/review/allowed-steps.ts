/** The connections that policies allow to and from one workload, each with the recorded or declared connections inside it. */

import { groupBy } from '#base/group-by'
import { printIp } from '#base/ip'
import { memoize } from '#base/memoize'
import { hasPort } from '#base/port-range'
import { addressBitsOf, containsIp } from '#base/prefix'
import { tunnelPorts } from '#network/istio/membership'
import type { PortRanges } from '#network/policy/evaluate/connection-set'
import { endOfOwner } from '#policies/decisions/pattern-of-need'
import type { ClusterNeeds, Need, Side } from '#policies/needs/need'
import { type Pattern, type PatternEnd, type PatternPorts, printEnd } from '#policies/patterns/pattern'
import { portProtocols } from '#policies/patterns/port-sets'
import { findPaths, findPathsBesidePods, type Path, type PathStep } from '#policies/reach/find-paths'
import { allPrivateNetworks } from '#policies/reach/name-ranges'
import { unknownName } from '#policies/reach/outside-members'
import type { Member, Population } from '#policies/reach/population'
import type { PodOwner } from '#policies/record/pod-owners'
import type { PodInventory } from '#policies/record/select-pods'

const everyPod: PatternEnd = { kind: 'labels', namespace: '*', labels: {} }

/** Lists the paths between a workload and its peers, which are at `side`. The ports of cluster DNS are left out. */
export function pathsAround(population: Population, owner: PodOwner, side: Side, hops = 1): readonly Path[] {
  const { namespace, kind, name } = owner
  const subject: PatternEnd = { kind: 'workload', namespace, workloadKind: kind.toLowerCase(), name }
  const pattern: Pattern =
    side === 'source'
      ? { client: everyPod, server: subject, ports: undefined }
      : { client: subject, server: everyPod, ports: undefined }
  return [...findPathsBesidePods(population, pattern, hops), ...findPaths(population, pattern, hops)]
}

/** Returns `NAMESPACE/NAME`, with the kind only if another workload has the same name. */
export function shortNameOf(inventory: PodInventory, owner: PodOwner): string {
  return printEnd(endOfOwner(inventory, owner))
}

/** Names one end of a step for a sentence. */
export function titleAt(inventory: PodInventory, step: PathStep, side: Side): string {
  const { owner, member } = step.ends[side]
  if (owner !== undefined) return shortNameOf(inventory, owner)
  const title = side === 'source' ? step.from : step.to
  // One node stands for all that the policies treat alike.
  return member.endpoint.kind === 'node' ? `nodes like ${member.endpoint.node.meta.name}` : title
}

/** Returns the end of a pattern that has this member. A pod that does not exist yet has none, and neither have all private networks together. */
export function patternEndOf(inventory: PodInventory, member: Member): PatternEnd | undefined {
  const { owner, endpoint, range, isInternet } = member
  if (owner !== undefined) return endOfOwner(inventory, owner)
  if (isInternet) return { kind: 'internet' }
  if (range !== undefined) return member.title === allPrivateNetworks ? undefined : { kind: 'range', prefix: range }
  switch (endpoint.kind) {
    case 'node':
      return { kind: 'nodes' }
    case 'entity':
      return endpoint.name === 'kube-apiserver' ? { kind: 'api-server' } : undefined
    case 'address':
      if (inventory.index.apiServers.has(printIp(endpoint.ip))) return { kind: 'api-server' }
      // The title of a name keeps its wildcard.
      return (endpoint.dnsName ?? unknownName) === unknownName
        ? { kind: 'range', prefix: { ip: endpoint.ip, length: addressBitsOf(endpoint.ip.family) } }
        : { kind: 'name', name: member.title }
    default:
      return undefined
  }
}

/** A pattern has one protocol, so the ports of several become every port. */
export function patternPortsOf(ports: PortRanges): PatternPorts | undefined {
  const [protocol, other] = portProtocols.filter((one) => ports.has(one))
  return protocol === undefined || other !== undefined ? undefined : { protocol, ranges: ports.get(protocol) ?? [] }
}

const needsByOwner = memoize(({ all }: ClusterNeeds) => ({
  source: groupBy([...all.values()], ({ source }) => source.owner),
  target: groupBy([...all.values()], ({ target }) => target.owner),
}))

/** Returns the needs that have the workload at one side. */
export function needsOfOwner(clusterNeeds: ClusterNeeds, owner: PodOwner | undefined, side: Side): readonly Need[] {
  return needsByOwner(clusterNeeds)[side].get(owner) ?? []
}

/**
 * Returns the needs between the ends of a step on these ports.
 * It is undefined if the record cannot tell which flows are this peer's.
 */
export function needsOfStep(
  clusterNeeds: ClusterNeeds,
  { ends }: Pick<PathStep, 'ends'>,
  ports: PortRanges,
): readonly Need[] | undefined {
  const [inside, outside] = ends.source.owner ? (['source', 'target'] as const) : (['target', 'source'] as const)
  const { member, owner } = ends[outside]
  const needs = needsOfOwner(clusterNeeds, ends[inside].owner, inside).filter(
    (need) => need[outside].owner === owner && isOnPorts(need, ports),
  )
  if (owner !== undefined) return needs
  const matching = needs.filter((need) => isAt(need, outside, member))
  const isOnInternet = (need: Need): boolean => isAt(need, outside, { ...member, isInternet: true })
  const isKnown = matching.length > 0 || member.range !== undefined || member.isInternet || needs.every(isOnInternet)
  return isKnown ? matching : undefined
}

/** Returns the DNS names under which the client calls a server that the policies know only by its addresses. */
export function calledNamesIn(step: PathStep, needs: readonly Need[]): readonly string[] {
  const names = needs.flatMap(({ target }) => (target.kind === 'name' && target.title !== step.to ? target.title : []))
  return [...new Set(names)].sort()
}

/** The tunnel of a mesh can carry any TCP port. */
function isOnPorts({ protocol, port }: Need, ports: PortRanges): boolean {
  const ranges = [...ports].flatMap(([name, own]) => (name === protocol ? own : []))
  const isTunnel = protocol === 'TCP' && Object.values<number>(tunnelPorts).includes(port)
  return ranges.some((range) => isTunnel || hasPort(range, port))
}

function isAt(need: Need, side: Side, { range, title, endpoint, isInternet }: Member): boolean {
  const end = need[side]
  if (isInternet) return end.kind === 'public' || end.kind === 'name' || end.role === 'any-client'
  if (end.kind === 'name' && end.title === title) return true
  if (endpoint.kind === 'node') return end.role === 'nodes' || end.role === 'any-node'
  if (endpoint.kind === 'entity') return end.role === 'api-server'
  const prefix =
    range ?? (endpoint.kind === 'address' && { ip: endpoint.ip, length: addressBitsOf(endpoint.ip.family) })
  return need.uses.some(({ pair, isGuess, isPredicted }) => {
    const used = pair[side].endpoint
    return !isGuess && !isPredicted && prefix !== false && used.kind === 'address' && containsIp(prefix, used.ip)
  })
}
