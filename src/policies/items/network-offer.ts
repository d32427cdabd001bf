/** The offer of the network within which a private server can move: a managed database, or the API server outside the nodes. */

import { distinctValues } from '#base/distinct-values'
import { parseIp, printIp } from '#base/ip'
import { containsIp, hostPrefix } from '#base/prefix'
import { canAllowName, policySupportOf } from '#diagnosis/context/platform/plugin-view'
import { seenDestination } from '#network/policy/evaluate/hops'
import { isPing } from '#policies/access/access'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { lastingRangeOf, peerAddressesOf } from '#policies/needs/lasting-range'
import { isGuessed, type Need, outerSideOf, ownersOf, type Widening } from '#policies/needs/need'
import { itemId } from '#policies/store/item-id'
import { type Choice, choice, type Risk } from './choices'
import { type Item, type ListedItem, withOnlyId } from './item'
import { idOfAllOffers } from './join-items'
import { privateServersAt } from './server-addresses'

type NetworkSources = Pick<ClusterAssessment, 'clusterNeeds' | 'context' | 'inventory' | 'policyIndex'>

/** `others` are the servers whose addresses the rule leaves out. */
export type Network = { readonly widening: Widening; readonly others: readonly string[] }

/** Returns the network for needs with one peer, if their own rules could only list addresses that this peer can leave. */
export function networkFor(sources: NetworkSources, needs: readonly Need[]): Network | undefined {
  const [first] = needs
  if (first === undefined) return undefined
  const side = outerSideOf(first)
  const hasSamePeer = (need: Need): boolean => need[side].key === first[side].key && need.port === first.port
  if (!needs.every((need) => hasSamePeer(need) && canMove(sources, need))) return undefined
  const widening = lastingRangeOf(sources.inventory, { ...first, uses: needs.flatMap(({ uses }) => uses) })
  return widening && withoutOtherServers(sources, first, widening)
}

function canMove({ context, inventory, policyIndex }: NetworkSources, need: Need): boolean {
  const { kind, role, title } = need[outerSideOf(need)]
  if (ownersOf(need).length !== 1 || isPing(need) || isGuessed(need)) return false
  if (kind === 'name') return !canAllowName(context, title)
  // Cilium has an entity for the API server, and a plugin that sees the call before DNAT has the address of its Service.
  if (role !== 'api-server' || policySupportOf(context).hasCiliumPolicies) return false
  if (need.uses.every(({ pair }) => seenDestination(policyIndex.semantics.view, pair.target.via))) return false
  return !peerAddressesOf(inventory, need.uses).some((ip) => inventory.index.nodesByAddress.has(printIp(ip)))
}

/** Leaves the other servers that the record has on the need's port out of the range for its server. */
export function withoutOtherServers(
  { clusterNeeds }: Pick<NetworkSources, 'clusterNeeds'>,
  need: Need,
  widening: Widening,
): Network {
  const { peer } = widening
  if (peer?.kind !== 'ranges' || outerSideOf(need) === 'source' || need.target.role === 'nodes')
    return { widening, others: [] }
  const servers = privateServersAt(clusterNeeds, need)
  const own = new Set(servers.find(({ key }) => key === need.target.key)?.addresses)
  // A server that shares an address with this one can be another name for it.
  const others = servers
    .filter(({ addresses }) => !addresses.some((address) => own.has(address)))
    .map(({ title, addresses }) => ({ title, ips: addresses.flatMap((address) => parseIp(address) ?? []) }))
    .filter(({ ips }) => ips.some((ip) => peer.blocks.some(({ cidr }) => containsIp(cidr, ip))))
  const called = new Set(
    need.uses.flatMap(({ pair: { target } }) =>
      target.endpoint.kind === 'address' ? printIp(target.endpoint.ip) : [],
    ),
  )
  const ips = distinctValues(others.flatMap((other) => other.ips)).filter((ip) => !called.has(printIp(ip)))
  const blocks = peer.blocks.map((block) => ({
    ...block,
    except: ips.filter((ip) => containsIp(block.cidr, ip)).map(hostPrefix),
  }))
  return { widening: { ...widening, peer: { ...peer, blocks } }, others: others.map(({ title }) => title).sort() }
}

export function risksOfNetwork({ others }: Pick<Network, 'others'>): readonly Risk[] {
  return others.length === 0 ? [] : [{ kind: 'leaves-out-servers', others }]
}

/** Returns the item as an offer of the network, under an id of its own. */
export function networkChoiceOf(item: Item, network: Network, risks: readonly Risk[] = []): Item {
  const { widening } = network
  const effect = { kind: 'allow-range', admits: widening.text, isNetwork: true } as const
  return {
    ...item,
    ...withOnlyId(itemId('denied', '', `network ${item.id} ${widening.text}`)),
    widening,
    choices: item.choices.map((own) =>
      own.verb === 'allow' ? choice('allow', effect, [...risks, ...risksOfNetwork(network)]) : own,
    ),
  }
}

export function isNetworkChoice({ effect }: { readonly effect: Choice['effect'] }): boolean {
  return effect.kind === 'allow-range' && effect.isNetwork === true
}

/** Returns the offer of the network for an item that joins `members`, if each of them has the same one. */
export function joinedNetworkOffer(joined: Item, members: readonly ListedItem[]): Item | undefined {
  const offers = members.flatMap(({ alternative, namespace }) =>
    alternative?.choices.some(isNetworkChoice) ? { ...alternative, namespace } : [],
  )
  const allowing = offers.flatMap(({ choices }) => choices.filter(isNetworkChoice))
  const [effect, other] = distinctValues(allowing.map((own) => own.effect))
  if (effect === undefined || other !== undefined || offers.length < members.length) return undefined
  const risks = distinctValues(allowing.flatMap((own) => own.risks))
  return { ...joined, ...withOnlyId(idOfAllOffers(offers)), members: offers, choices: [choice('allow', effect, risks)] }
}
