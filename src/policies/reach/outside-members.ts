/** The endpoints that stand for an end which is not pods: one for each part of it that a pod's policies tell apart. */

import { matchesGlob } from '#base/glob'
import { groupBy } from '#base/group-by'
import type { Family } from '#base/ip'
import { type Ip, ipToBigint, parseIp, printIp } from '#base/ip'
import { addressBitsOf, containsIp, containsPrefix, type Prefix, parsePrefixOrIp, printPrefix } from '#base/prefix'
import { nonInternetRanges, specialRanges } from '#base/special-ranges'
import { classifyAddress } from '#flows/address'
import { ciliumPeerOf } from '#network/cilium/policy/compile/rule'
import { partitionAddresses } from '#network/policy/evaluate/address-segments'
import type { EndpointClass } from '#network/policy/evaluate/endpoint'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { CompiledPolicy, Direction, PeerMatch } from '#network/policy/rules/policy-rule'
import { anyAddress } from '#policies/needs/need'
import type { OutsideEnd, PatternEnd } from '#policies/patterns/pattern'
import { type Member, memberOf, type Population } from './population'

/** The pod, and the direction in which it meets the end. `others` are further ends that the members must tell apart. */
export type Viewpoint = {
  readonly pod: EndpointClass
  readonly direction: Direction
  readonly others?: readonly PatternEnd[]
}

/** The addresses that are not the internet. No pattern has this end, but `policy reach` lists it beside the pods. */
export type PrivateEnd = { readonly kind: 'private' }

/** A name that no rule has. Without a name, a rule for names may or may not match an address. */
export const unknownName = 'any.invalid'

export function outsideMembers(
  population: Population,
  end: OutsideEnd | PrivateEnd,
  viewpoint: Viewpoint,
): readonly Member[] {
  const { policyIndex, inventory } = population
  const { policies } = policiesSelecting(policyIndex, viewpoint.direction, viewpoint.pod)
  const at = (title: string, address: string, dnsName = unknownName): readonly Member[] =>
    [parseIp(address) ?? []].flat().map((ip) => memberOf(policyIndex, title, { kind: 'address', ip, dnsName }))
  const named = (names: readonly string[]): readonly Member[] =>
    [...new Set(names)].flatMap((name) => at(name, anyAddress, name.replaceAll(/\*+/g, 'any')))
  const addresses = (
    isWanted: (ip: Ip) => boolean,
    own: readonly Prefix[],
    edges: readonly Prefix[] = [],
  ): readonly Member[] => {
    const ofOthers = (viewpoint.others ?? []).flatMap((other) => (other.kind === 'range' ? other.prefix : []))
    const ranges = [...policyIndex.semantics.rangesOf(policies), ...own].sort((a, b) => b.length - a.length)
    const cuts = [...ranges, ...edges, ...ofOthers]
    return sampleAddresses(cuts)
      .filter(isWanted)
      .flatMap((ip) => {
        const range = ranges.find((one) => containsIp(one, ip))
        if (range === undefined) return at(printIp(ip), printIp(ip))
        const isWhole = !cuts.some((one) => one.length > range.length && containsPrefix(range, one))
        return at(isWhole ? printRange(range) : printIp(ip), printIp(ip)).map((member) => ({ ...member, range }))
      })
  }
  switch (end.kind) {
    case 'name':
      return named([end.name, ...namesIn(policies).filter((name) => matchesGlob(end.name, name))])
    case 'range':
      return addresses((ip) => containsIp(end.prefix, ip), [end.prefix])
    case 'internet':
      return [
        ...at('internet', anyAddress).map((member) => ({ ...member, isInternet: true })),
        ...named(namesIn(policies)),
        ...addresses((ip) => classifyAddress(printIp(ip)) === 'internet', [], edgesOfInternet),
      ]
    case 'private':
      // A rule for every address also has the loopback and multicast ranges, which are no peers.
      return addresses((ip) => classifyAddress(printIp(ip)) === 'private', privateNetworks, edgesOfInternet).filter(
        ({ range }) => range !== undefined && range.length > 0,
      )
    case 'nodes':
      return [...policyIndex.cluster.nodes].map(([name, node]) =>
        memberOf(policyIndex, `node ${name}`, { kind: 'node', node }),
      )
    default:
      return policyIndex.semantics.hasEntities
        ? [memberOf(policyIndex, end.kind, { kind: 'entity', name: 'kube-apiserver' })]
        : [...inventory.index.apiServers.keys()].flatMap((address) => at(end.kind, address))
  }
}

/** The part of the internet that the rules of an allowed pattern must cover. */
export type InternetScope = {
  /** For each IP family that counts, the number of addresses in the smallest range that does. */
  readonly minAddresses: ReadonlyMap<Family, bigint>
  readonly except: readonly Prefix[]
}

export const wholeInternet: InternetScope = {
  minAddresses: new Map([
    ['ipv4', 1n],
    ['ipv6', 1n],
  ]),
  except: [],
}

const withoutPublicServers = [...nonInternetRanges, ...specialRanges('reserved')]

/** Returns an address from each part of the scope that the pod's policies tell apart. */
export function internetMembers(
  { policyIndex }: Population,
  { direction, pod }: Viewpoint,
  { minAddresses, except }: InternetScope,
): readonly Member[] {
  const ranges = policyIndex.semantics.rangesOf(policiesSelecting(policyIndex, direction, pod).policies)
  const leftOut = [...withoutPublicServers, ...except]
  const isIn = (some: readonly Prefix[], ip: Ip): boolean => some.some((range) => containsIp(range, ip))
  const addresses = [...minAddresses].flatMap(([family, least]) =>
    partitionAddresses([...ranges, ...leftOut, ...globalIpv6], family)
      .atoms.filter(({ from, to }) => ipToBigint(to) - ipToBigint(from) + 1n >= least)
      .map(({ from }) => from)
      .filter((ip) => !isIn(leftOut, ip) && (family === 'ipv4' || isIn(globalIpv6, ip))),
  )
  const alike = groupBy(addresses, (ip) => `${ip.family} ${ranges.map((range) => containsIp(range, ip))}`)
  return [...alike.values()].map(([ip], at) => {
    const title = at === 0 && !isIn(ranges, ip) ? 'internet' : printIp(ip)
    return memberOf(policyIndex, title, { kind: 'address', ip, dnsName: unknownName })
  })
}

export function printRange(range: Prefix): string {
  return range.length === addressBitsOf(range.ip.family) ? printIp(range.ip) : printPrefix(range)
}

/** The ranges outside the internet in which a peer can have its address. */
export const privateNetworks: readonly Prefix[] = specialRanges('private', 'link-local').filter(
  (range) => printPrefix(range) !== 'fe80::/10',
)

const globalIpv6 = [parsePrefixOrIp('2000::/3') ?? []].flat()

/** The private and special ranges, so that a sample lies on each side of them. */
const edgesOfInternet = [...nonInternetRanges, ...globalIpv6]

function sampleAddresses(prefixes: readonly Prefix[]): readonly Ip[] {
  return (['ipv4', 'ipv6'] as const).flatMap((family) =>
    partitionAddresses(prefixes, family).atoms.map(({ from }) => from),
  )
}

export function namesIn(policies: readonly CompiledPolicy[]): readonly string[] {
  return policies
    .flatMap(({ rules }) => rules)
    .flatMap(({ peers, action }) => (peers === 'any' || action !== 'allow' ? [] : peers.flatMap(namesOfPeer)))
    .map((name) => name.toLowerCase().replace(/\.$/, ''))
}

export function namesOfPeer(peer: PeerMatch): readonly string[] {
  if (peer.kind === 'names') return peer.names
  const own = peer.kind === 'own' && peer.detail !== undefined ? ciliumPeerOf(peer) : undefined
  return own?.kind === 'name' ? [own.fqdn.matchName ?? own.fqdn.matchPattern ?? []].flat() : []
}
