/** A server is the same under each of its names. This finds the pods, nodes and recorded names that have the addresses of an end. */

import { getOrAdd } from '#base/get-or-add'
import { isGlob, matchesGlob } from '#base/glob'
import { groupBy } from '#base/group-by'
import { type Ip, parseIp, printIp } from '#base/ip'
import { memoize } from '#base/memoize'
import { containsIp } from '#base/prefix'
import { classifyAddress } from '#flows/address'
import type { Endpoint } from '#network/policy/evaluate/endpoint'
import { sendingFrom } from '#network/policy/evaluate/endpoint-facts'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import { nodeIps } from '#objects/model/node'
import type { OutsideEnd, PatternEnd } from '#policies/patterns/pattern'
import { hasAddress, includesEndpoint, includesUnderAnyName, ownersOfEnd } from '#policies/patterns/pattern-scope'
import type { PodOwner } from '#policies/record/pod-owners'
import { atAddress, type Site, sitesOf, sitesOfPods } from './candidate-pods'
import { namesIn, outsideMembers, type PrivateEnd, unknownName, type Viewpoint } from './outside-members'
import { isSingleAddress, type Member, memberOf, type Population, presentOwnersOf } from './population'

/** Returns the members of an end under every name by which a rule can admit them. `podsWithAddresses` has its pods. */
export function membersUnderAnyName(
  population: Population,
  end: OutsideEnd | PrivateEnd,
  viewpoint: Viewpoint,
): readonly Member[] {
  if (end.kind === 'private' || end.kind === 'internet') return outsideMembers(population, end, viewpoint)
  const named = viewpoint.direction === 'egress' ? recordedServersOf(population)(end) : []
  const hosts = hostsOf(population)(end)
  const isResolved =
    end.kind === 'range'
      ? isSingleAddress(end.prefix) && hosts.length + podsWithAddresses(population, end).length > 0
      : hasOnlyPrivateAddresses(population, end)
  return [...named, ...(isResolved ? [] : outsideMembers(population, end, viewpoint)), ...hosts]
}

/** Returns the peers that may be part of an end, which only the unknown address of a name could show. */
export function unresolvedMembers(population: Population, end: OutsideEnd, viewpoint: Viewpoint): readonly Member[] {
  const { policyIndex, inventory } = population
  if (viewpoint.direction === 'ingress') return []
  if (end.kind === 'range') {
    if (isSingleAddress(end.prefix) && podsWithAddresses(population, end).length > 0) return []
    return namesIn(policiesSelecting(policyIndex, 'egress', viewpoint.pod).policies)
      .filter((name) => !recordedServers(population).some(({ dnsName }) => matchesGlob(name, dnsName)))
      .flatMap((name) => outsideMembers(population, { kind: 'name', name }, viewpoint).slice(0, 1))
  }
  if (end.kind !== 'name' || hasOnlyPrivateAddresses(population, end)) return []
  const kinds =
    recordedServersOf(population)(end).length > 0 ? (['internet'] as const) : (['internet', 'private'] as const)
  const isHost = (address: string): boolean =>
    inventory.index.nodesByAddress.has(address) || inventory.index.apiServers.has(address)
  return kinds
    .flatMap((kind) => outsideMembers(population, { kind }, viewpoint))
    .filter(({ range }) => range !== undefined && !(isSingleAddress(range) && isHost(printIp(range.ip))))
}

/** True if the member is part of the end under any name. A pod of one workload is not part of another with the same labels. */
export function includesMember(population: Population, end: PatternEnd, { endpoint, owner, range }: Member): boolean {
  const { inventory } = population
  if (end.kind === 'workload' && owner !== undefined) return ownersOfEnd(inventory, end).includes(owner)
  // One address can stand for a range, which a name or a node with that address does not cover.
  if (range !== undefined && !isSingleAddress(range))
    return end.kind !== 'api-server' && includesEndpoint(inventory, end, endpoint)
  if (includesUnderAnyName(inventory, end, endpoint)) return true
  return (
    end.kind === 'name' &&
    range !== undefined &&
    recordedServers(population).some(({ ip, dnsName }) => containsIp(range, ip) && matchesGlob(end.name, dnsName))
  )
}

/** Returns the pods with an address in the end, each at that address. A range also has the workloads whose ended pods were in it. */
export function podsWithAddresses(population: Population, end: PatternEnd): readonly Member[] {
  return end.kind === 'range' ? podsInRange(population)(end) : []
}

const podsInRange = memoize((population: Population) =>
  memoize((end: Extract<OutsideEnd, { kind: 'range' }>) =>
    [...population.inventory.byKey.values()].flatMap((owner) => {
      if (owner.isHostNetwork || (owner.running.size === 0 && !owner.isScheduled)) return []
      const running = population
        .runningPodsOf(owner)
        .flatMap((pod) =>
          ipsIn(population, end, podAddressesOf(pod.endpoint)).map((ip) => atAddress(population, pod, ip)),
        )
      if (running.length > 0 || isSingleAddress(end.prefix)) return running
      const [former] = ipsIn(population, end, recordedAddresses(population).get(owner) ?? [])
      return former === undefined ? [] : population.podsOf(owner).map((pod) => atAddress(population, pod, former))
    }),
  ),
)

function podAddressesOf(endpoint: Endpoint): readonly string[] {
  return endpoint.kind === 'pod' ? endpoint.pod.podIPs : []
}

const recordedAddresses = memoize(({ clusterNeeds }: Population) => {
  const found = new Map<PodOwner | undefined, Set<string>>()
  for (const need of clusterNeeds?.all.values() ?? [])
    for (const side of ['source', 'target'] as const)
      for (const address of need.uses.flatMap(({ pair }) => podAddressesOf(pair[side].endpoint)))
        getOrAdd(found, need[side].owner, () => new Set<string>()).add(address)
  return found
})

/** Returns the sites of the pods with an address in the end. A range that has every present pod has the future ones too. */
export function sitesWithAddresses(population: Population, end: OutsideEnd): readonly Site[] {
  const pods = podsWithAddresses(population, end)
  if (end.kind !== 'range' || pods.length === 0) return []
  const present = sitesOfPods(population, pods).map((site) => ({ ...site, keepsAddresses: true }))
  const running = presentOwnersOf(population.inventory).flatMap((owner) => population.runningPodsOf(owner))
  const hasAll = running.every(({ endpoint }) => includesUnderAnyName(population.inventory, end, endpoint))
  if (isSingleAddress(end.prefix) || !hasAll) return present
  return [...present, ...sitesOf(population, { kind: 'labels', namespace: '*', labels: {} })]
}

function ipsIn({ inventory }: Population, end: OutsideEnd, addresses: Iterable<string>): readonly Ip[] {
  return [...addresses].flatMap((address) => (hasAddress(inventory, end, address) && parseIp(address)) || [])
}

/** The nodes and the API server, at each of their addresses that the end has. */
const hostsOf = memoize((population: Population) =>
  memoize((end: OutsideEnd): readonly Member[] => {
    const { policyIndex, inventory } = population
    const nodes = [...policyIndex.cluster.nodes].flatMap(([name, node]) =>
      ipsIn(population, end, nodeIps(node)).map((ip) =>
        memberOf(
          policyIndex,
          end.kind === 'api-server' ? end.kind : `node ${name}`,
          sendingFrom({ kind: 'node', node }, ip),
        ),
      ),
    )
    const apiServers = ipsIn(
      population,
      end,
      policyIndex.semantics.hasEntities ? inventory.index.apiServers.keys() : [],
    ).flatMap((ip): readonly Endpoint[] => [
      { kind: 'entity', name: 'kube-apiserver' },
      ...(inventory.index.nodesByAddress.has(printIp(ip))
        ? []
        : [{ kind: 'address', ip, dnsName: unknownName } as const]),
    ])
    return [...nodes, ...apiServers.map((endpoint) => memberOf(policyIndex, 'api-server', endpoint))]
  }),
)

type NamedServer = { readonly kind: 'address'; readonly ip: Ip; readonly dnsName: string }

/** Each recorded name, at each address that the record shows for it. */
const recordedServers = memoize(({ clusterNeeds, namedCallsElsewhere }: Population): readonly NamedServer[] => {
  const servers = [...(clusterNeeds?.all.values() ?? [])]
    .flatMap(({ uses }) => uses)
    .flatMap(
      ({
        fact,
        pair: {
          target: { endpoint },
        },
      }) => (fact && endpoint.kind === 'address' && endpoint.dnsName ? { ...endpoint, dnsName: endpoint.dnsName } : []),
    )
  const elsewhere = namedCallsElsewhere.flatMap(({ name, calls }) =>
    [...calls.values()]
      .flatMap(({ address }) => parseIp(address) ?? [])
      .map((ip): NamedServer => ({ kind: 'address', ip, dnsName: name })),
  )
  return [...groupBy([...servers, ...elsewhere], titleOfServer).values()].map(([first]) => first)
})

/**
 * Returns the recorded servers that an end includes.
 * Names with one private address are one server. Unrelated names share the public addresses of a CDN.
 */
const recordedServersOf = memoize((population: Population) =>
  memoize((end: OutsideEnd): readonly Member[] => {
    const all = recordedServers(population)
    const own =
      end.kind === 'name' || end.kind === 'range'
        ? all.filter((one) => includesEndpoint(population.inventory, end, one))
        : []
    const addresses = new Set(own.filter(isPrivate).map(({ ip }) => printIp(ip)))
    const same = new Set([...own, ...all.filter(({ ip }) => addresses.has(printIp(ip)))])
    return [...same].map((server) => memberOf(population.policyIndex, titleOfServer(server), server))
  }),
)

function titleOfServer({ dnsName, ip }: NamedServer): string {
  return `${dnsName} at ${printIp(ip)}`
}

function isPrivate(endpoint: Endpoint): boolean {
  return endpoint.kind === 'address' && classifyAddress(printIp(endpoint.ip)) !== 'internet'
}

/** True for one name that the record shows, and never on the internet. */
function hasOnlyPrivateAddresses(population: Population, end: OutsideEnd): boolean {
  if (end.kind !== 'name' || isGlob(end.name)) return false
  const servers = recordedServersOf(population)(end)
  return servers.length > 0 && servers.every(({ endpoint }) => isPrivate(endpoint))
}
