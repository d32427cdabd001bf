/** Compiles the peers of a Cilium policy rule. Mirrors pkg/policy/api ingress.go, egress.go and cidr.go, Cilium 1.16 to 1.19. */
import { parseIp } from '#base/ip'
import {
  addressBitsOf,
  hostPrefix,
  type Prefix,
  parsePrefix,
  parsePrefixOrIp,
  prefixesOverlap,
  prefixOf,
  printPrefix,
} from '#base/prefix'
import { joinWithLimit } from '#base/text'
import { addRequirement, type EndpointSelector, endpointSelector } from '#network/cilium/identities/endpoint-selector'
import { entitySelectors, isEntity } from '#network/cilium/identities/entities'
import { worldLabelOf } from '#network/cilium/identities/prefix-identities'
import type { PeerMatch } from '#network/policy/rules/policy-rule'
import type { CidrRule, CiliumRuleEntry, CiliumStringField, ServiceRef } from '#objects/model/cilium-policy'
import { ciliumCapabilities, ciliumSupports } from '#objects/model/cilium-version'
import type { Cluster } from '#objects/model/cluster'
import { serviceNameLabel } from '#objects/model/endpoint-slice'
import { keyOf } from '#objects/model/meta'
import { matchesSelector } from '#objects/model/selector'
import type { Service } from '#objects/model/service'
import type { CiliumSettings } from '../options'
import { ciliumPeerMatch, ciliumPeerOf, excludedCidrsOf } from './rule'
import { namespaceRequirement, peerSelector, type SelectorScope } from './selectors'

export type PeerContext = {
  readonly cluster: Cluster
  readonly settings: CiliumSettings
  readonly scope: SelectorScope
}

/** A rule with ports and no peer lists matches every peer. An empty list matches none. */
export function compilePeers(element: CiliumRuleEntry, context: PeerContext): 'any' | readonly PeerMatch[] {
  const { path, endpoints, cidrs, cidrSets, entities, nodes, groups, services, fqdns } = element
  const lists = [endpoints, cidrs, cidrSets, entities, nodes, groups, services, fqdns]
  if (lists.every((list) => list === undefined)) return peersOfNoList(element)
  if (lists.every((list) => list === undefined || list.length === 0)) {
    return [{ kind: 'nobody', path, why: 'its peer list is empty, so it matches nothing' }]
  }
  return [
    ...(endpoints ?? []).map(({ path: at, selector }) =>
      ciliumPeerMatch(at, { kind: 'endpoints', selector: peerSelector(selector, context.scope) }),
    ),
    ...(cidrs ?? []).flatMap((cidr) => prefixPeers(cidr.path, parsePrefixOrIp(cidr.text), context.settings)),
    ...(cidrSets ?? []).flatMap((rule) => cidrRulePeers(rule, context)),
    ...(entities ?? []).flatMap((entity) => entityPeers(entity, context)),
    ...(nodes ?? []).map(({ path: at, selector }) =>
      ciliumPeerMatch(at, { kind: 'labels', selector: addRequirement(endpointSelector(selector), aRemoteNode) }),
    ),
    ...(groups ?? []).map(({ path: at }) => ({
      kind: 'unknown' as const,
      path: at,
      why: 'only AWS knows the addresses of a security group',
      isOutside: true,
    })),
    ...(services ?? []).flatMap((service) => servicePeers(service, context)),
    ...(fqdns ?? []).map((fqdn) => ciliumPeerMatch(fqdn.path, { kind: 'name', fqdn })),
  ]
}

const aRemoteNode = { source: 'reserved', key: 'remote-node', operator: 'Exists', values: [] } as const

function peersOfNoList({ path, toPorts, icmps }: CiliumRuleEntry): 'any' | readonly PeerMatch[] {
  if ((toPorts ?? []).length > 0 || (icmps ?? []).length > 0) return 'any'
  return [{ kind: 'nobody', path, why: 'it has no peers or ports, so it matches nothing' }]
}

function entityPeers({ path, text }: CiliumStringField, { settings }: PeerContext): readonly PeerMatch[] {
  if (!isEntity(text)) return []
  const title = `the entity ${text}`
  return entitySelectors(text, settings.clusterName).map((selector) => ({
    ...ciliumPeerMatch(path, { kind: 'labels', selector }, title),
    entity: text,
  }))
}

function cidrRulePeers(rule: CidrRule, context: PeerContext): readonly PeerMatch[] {
  const except = rule.except.flatMap(({ text }) => parsePrefix(text)?.prefix ?? [])
  if (rule.cidr !== undefined) return cidrSetPeers(rule.path, parsePrefix(rule.cidr)?.prefix, except, context.settings)
  const groups = [...context.cluster.cidrGroups.values()].filter(({ meta }) => {
    if (rule.groupRef !== undefined) return meta.name === rule.groupRef
    return rule.groupSelector !== undefined && matchesSelector(rule.groupSelector, meta.labels)
  })
  if (groups.length === 0 && rule.groupRef !== undefined) {
    const why = `the input has no CiliumCIDRGroup ${rule.groupRef}`
    return [{ kind: 'unknown', path: rule.path, why, isOutside: true, isMissingObject: true }]
  }
  const peers = groups.flatMap(({ cidrs }) =>
    cidrs.flatMap(({ text }) => cidrSetPeers(rule.path, parsePrefixOrIp(text), except, context.settings)),
  )
  if (peers.length > 0) return peers
  const why = groups.length === 0 ? 'no CiliumCIDRGroup has these labels' : 'the CiliumCIDRGroup has no CIDRs'
  return [{ kind: 'nobody', path: rule.path, why }]
}

/** Compiles a Cilium CIDRSet entry or a NetworkPolicy ipBlock. */
export function cidrSetPeers(
  path: string,
  cidr: Prefix | undefined,
  except: readonly Prefix[],
  settings: CiliumSettings,
): readonly PeerMatch[] {
  if (cidr === undefined) return []
  const title = except.length === 0 ? undefined : rangeTitle(cidr, except)
  if (!ciliumSupports(settings.version, 'cidrExceptIdentities')) {
    return subtractPrefixes(cidr, except).flatMap((prefix) => prefixPeers(path, prefix, settings, title))
  }
  const inside = ciliumPeerMatch(path, { kind: 'prefix', prefix: cidr, except }, title)
  if (cidr.length > 0) return [inside]
  const selector = worldSelector(cidr, settings, ciliumSupports(settings.version, 'cidrSetChecksFamily'))
  const policyIndex = ciliumPeerMatch(path, { kind: 'labels', selector, except, ...cidrInUse(cidr, settings) }, title)
  return settings.cidrMatchesNodes && except.length > 0 ? [policyIndex, inside] : [policyIndex]
}

/** Describes the CIDR as the user wrote it, although it compiles to many prefixes. */
function rangeTitle(cidr: Prefix, except: readonly Prefix[]): string {
  return `addresses in ${printPrefix(cidr)} except ${joinWithLimit(except.map(printPrefix))}`
}

/** A /0 prefix selects the world identity, and with it every CIDR identity. */
function prefixPeers(
  path: string,
  prefix: Prefix | undefined,
  settings: CiliumSettings,
  title?: string,
): readonly PeerMatch[] {
  if (prefix === undefined) return []
  if (prefix.length > 0) return [ciliumPeerMatch(path, { kind: 'prefix', prefix }, title)]
  return [
    ciliumPeerMatch(path, {
      kind: 'labels',
      selector: worldSelector(prefix, settings, true),
      ...cidrInUse(prefix, settings),
    }),
  ]
}

function cidrInUse(cidr: Prefix, { isDualStack, family = cidr.ip.family }: CiliumSettings): { readonly cidr?: Prefix } {
  return isDualStack || family === cidr.ip.family ? { cidr } : {}
}

/** In a single-stack cluster, the /0 of the other family selects a label that no address has. */
function worldSelector(
  { ip }: Prefix,
  { isDualStack, family = ip.family }: CiliumSettings,
  checksFamily: boolean,
): EndpointSelector {
  const key = worldLabelOf(ip, isDualStack || (checksFamily && family !== ip.family))
  return { requirements: [{ source: 'reserved', key, operator: 'Exists', values: [] }] }
}

/** Subtracts `removed` from a prefix, and returns the fewest prefixes that cover the rest. */
export function subtractPrefixes(from: Prefix, removed: readonly Prefix[]): readonly Prefix[] {
  const near = removed.filter((one) => prefixesOverlap(from, one))
  if (near.length === 0) return [from]
  if (near.some((one) => one.length <= from.length) || from.length === addressBitsOf(from.ip.family)) return []
  return halves(from).flatMap((half) => subtractPrefixes(half, near))
}

function halves({ ip, length }: Prefix): readonly Prefix[] {
  const words = [...ip.words]
  const at = Math.floor(length / 32)
  words[at] = ((words[at] ?? 0) | (1 << (31 - (length % 32)))) >>> 0
  return [prefixOf(ip, length + 1), prefixOf({ family: ip.family, words }, length + 1)]
}

function servicePeers(ref: ServiceRef, context: PeerContext): readonly PeerMatch[] {
  const { cluster, scope } = context
  const namespace = ref.namespace ?? (ref.name === undefined ? undefined : scope.namespace)
  const services = [...cluster.services.values()].filter(({ meta }) => {
    if (namespace !== undefined && meta.namespace !== namespace) return false
    if (ref.name !== undefined) return meta.name === ref.name
    return ref.selector !== undefined && matchesSelector(ref.selector, meta.labels)
  })
  if (services.length > 0) return services.flatMap((service) => peersOfService(ref.path, service, context))
  if (ref.name === undefined)
    return [{ kind: 'nobody', path: ref.path, why: 'no Service in the input has these labels' }]
  return [
    {
      kind: 'unknown',
      path: ref.path,
      why: `the input has no Service ${namespace ?? ''}/${ref.name}`,
      isMissingObject: true,
    },
  ]
}

/** Uses the Service's selector, or its endpoint addresses if it has no selector. */
function peersOfService(path: string, service: Service, context: PeerContext): readonly PeerMatch[] {
  const { meta, selector } = service
  if (selector !== undefined) {
    if (!ciliumSupports(context.settings.version, 'toServicesWithSelector')) {
      return [
        {
          kind: 'nobody',
          path,
          why: `before Cilium ${ciliumCapabilities.toServicesWithSelector}, toServices ignores Services with a selector, and ${keyOf(meta)} has one`,
        },
      ]
    }
    const pods = endpointSelector({ matchLabels: selector, matchExpressions: [] }, 'k8s')
    return [
      ciliumPeerMatch(path, { kind: 'labels', selector: addRequirement(pods, namespaceRequirement(meta.namespace)) }),
    ]
  }
  const addresses = endpointAddresses(service, context.cluster)
  if (addresses.length === 0) return [{ kind: 'nobody', path, why: `the Service ${keyOf(meta)} has no endpoints` }]
  return addresses.flatMap((address) => {
    const ip = parseIp(address)
    return ip === undefined ? [] : [ciliumPeerMatch(path, { kind: 'prefix', prefix: hostPrefix(ip) })]
  })
}

function endpointAddresses({ meta }: Service, cluster: Cluster): readonly string[] {
  const slices = [...cluster.slices.values()].filter(
    (slice) => slice.meta.namespace === meta.namespace && slice.meta.labels[serviceNameLabel] === meta.name,
  )
  const inSlices = slices.flatMap(({ endpoints }) => endpoints.flatMap(({ addresses }) => addresses))
  const inEndpoints = (cluster.endpoints.get(keyOf(meta))?.subsets ?? []).flatMap(({ addresses }) =>
    addresses.map(({ ip }) => ip),
  )
  return [...new Set([...inSlices, ...inEndpoints])]
}

/** Lists the CIDRs that peers name. Each one gets an identity. */
export function prefixesOfPeers(peers: 'any' | readonly PeerMatch[]): readonly Prefix[] {
  if (peers === 'any') return []
  return peers.flatMap((peer) => {
    if (peer.kind !== 'own') return []
    const detail = ciliumPeerOf(peer)
    return [...(detail.kind === 'prefix' ? [detail.prefix] : []), ...excludedCidrsOf(detail)]
  })
}
