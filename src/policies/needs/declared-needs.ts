/** Adds the declared dependencies to the needs. Only a flow between the same ends confirms one. */

import { groupBy } from '#base/group-by'
import { printIp } from '#base/ip'
import { memoize } from '#base/memoize'
import { containsIp, lastIpOf, parsePrefix, printPrefix } from '#base/prefix'
import { ingressProxyAddress } from '#flows/address'
import { generatedParts } from '#flows/generated-names'
import type { PeerIdentity } from '#flows/identify-peer'
import type { EndpointPair } from '#network/policy/audit/denials'
import { type AuditEndpoint, peerDestinations, resolvedPod } from '#network/policy/audit/flow-endpoints'
import { ownerOfPod, type SelectedPod } from '#policies/record/pod-owners'
import { labelsText } from '#policies/record/required-labels'
import type { DeclaredEnd, DeclaredTraffic } from '#policies/rules/declared-rules'
import { identityOfService } from '#policies/rules/peer-rules'
import type { RulePeer } from '#policies/rules/rule-draft'
import { anyClient, theApiServer } from '#policies/store/end-titles'
import {
  addNeed,
  anyAddress,
  anyClientEnd,
  anyNodeEnd,
  apiServerEnd,
  type End,
  hasOnlyFailed,
  isDeclared,
  isRecorded,
  keyOfNeed,
  type NeedDraft,
  type NeedEnds,
  namedEnd,
  nodesEnd,
  type Use,
  workloadEnd,
} from './need'
import { endOf, type NeedSources, serviceBundle } from './recorded-needs'

type PortOfPair = Pick<EndpointPair, 'protocol' | 'port'>
export type EndOnPort = { readonly end: End; readonly endpoint: AuditEndpoint; readonly port: number }

const daysOf = ({ facts }: NeedDraft): number => new Set(facts.flatMap(({ days }) => [...days])).size

export function addDeclaredNeeds(
  needs: Map<string, NeedDraft>,
  sources: NeedSources,
  declared: readonly DeclaredTraffic[],
): void {
  const recorded = groupBy(
    [...needs.values()].filter((need) => !hasOnlyFailed(need)),
    ({ source, target }) => `${source.key} ${target.key}`,
  )
  const behind = new Map<string, NeedDraft[]>()
  // The port of a URL says nothing about another setting with the same host, which can be for another protocol.
  const claimedPorts = new Set(
    declared.flatMap(({ source, target, port }) =>
      target.kind === 'peer' && target.peer.kind === 'fqdn'
        ? JSON.stringify([source, target.peer.name, port?.port])
        : [],
    ),
  )
  const bySetting = groupBy(declared, ({ comment }) => comment)
  for (const traffic of withCiliumProxy(sources, withSourceRanges(needs, sources, declared))) {
    const { target: server, comment, omitted, lookup, host } = traffic
    if (isOwnAddress(traffic)) continue
    // A link in a file only repeats the URL of a setting.
    if (
      omitted?.isLink &&
      [80, 443].some((port) => claimedPorts.has(JSON.stringify([traffic.source, omitted.host, port])))
    )
      continue
    const declare = (need: NeedDraft): void => {
      need.isFromAbsentProxy =
        traffic.isFromAbsentProxy === true && (!isDeclared(need) || need.isFromAbsentProxy === true)
      need.reasons.add(comment)
      if (traffic.isFromApiServer) need.isFromApiServer = true
      if (lookup !== undefined) need.lookups = (need.lookups ?? new Set()).add(lookup)
      if (lookup !== undefined && host !== undefined) need.hosts = (need.hosts ?? new Set()).add(host)
    }
    const { protocol = 'TCP', port: given = 0 } = traffic.port ?? {}
    const at = { protocol, port: typeof given === 'number' ? given : 0 }
    const isEvaluable = at.port > 0 || (server.kind === 'service' && omitted === undefined)
    const targets = omitted?.host === undefined ? declaredPlaces(sources, server, at) : []
    for (const source of declaredPlaces(sources, traffic.source, at)) {
      // The flows show the port of a host that has none, and the address of the API server.
      const confirm = (target: End): boolean => {
        const client = traffic.isFromApiServer ? theApiServer : source.end.key
        const isAnyPort = traffic.isPortGuessed === true || at.port === 0 || target.key === theApiServer
        // A host without a port stands for a port of its Service, or else for the one that is used on the most days.
        const isOffered = ({ port }: NeedDraft): boolean =>
          isAnyPort
            ? !target.owner ||
              server.kind !== 'pod' ||
              at.port === 0 ||
              (bySetting.get(comment) ?? []).some((one) => one.port?.port === port)
            : port === at.port
        const isClaimed = ({ port }: NeedDraft): boolean =>
          omitted !== undefined &&
          !omitted.isLink &&
          claimedPorts.has(JSON.stringify([traffic.source, omitted.host, port]))
        const offered = (recorded.get(`${client} ${target.key}`) ?? []).filter(
          (one) => isOffered(one) && !isClaimed(one),
        )
        const most = offered.reduce((days, need) => Math.max(days, daysOf(need)), 0)
        const same = offered.filter((need) => target.key === theApiServer || daysOf(need) === most)
        for (const need of same) declare(need)
        return same.length > 0 && (isAnyPort || traffic.isFromApiServer === true)
      }
      if (targets.length === 0 || !isEvaluable) {
        const target = targets[0]?.end ?? unplacedEnd(traffic)
        if (confirm(target)) continue
        const need = addNeed(needs, { source: source.end, target, ...at })
        declare(need)
        const why = omitted?.why ?? 'the endpoints or the port of its server are not in the input'
        if (need.uses.length === 0) need.unevaluated ??= { kind: 'unknown', why }
        addPossibleUses(need, sources, source, traffic)
        continue
      }
      for (const target of targets) {
        const ends = { source: source.end, target: target.end, protocol, port: target.port }
        if (confirm(target.end) && !needs.has(keyOfNeed(ends))) continue
        const ofNodes = recordedOfNodes(needs, sources, ends)
        if (ofNodes !== undefined) {
          declare(ofNodes)
          ofNodes.isForAnyNode = true
          continue
        }
        const need = addNeed(needs, ends)
        declare(need)
        if (isRecorded(need) && need.uses.some(({ isProbe }) => !isProbe)) continue
        const other = source.end.owner === undefined ? traffic.source : withKnownEndpoints(sources, server)
        const pair = { source: source.endpoint, target: target.endpoint, protocol, port: target.port }
        const peer = { kind: 'declared', end: other, at } as const
        need.uses.push({ pair, lastSeen: 0, peer, declaration: comment, namesOwn: traffic.namesOwn })
        const service = 'service' in server ? server.service?.replace('/', '/svc/') : undefined
        const key = `${source.end.key} ${service} ${target.port}`
        if (service !== undefined) behind.set(key, [...(behind.get(key) ?? []), need])
        for (const one of new Set(behind.get(key)).size > 1 ? (behind.get(key) ?? []) : [])
          one.bundle ??= serviceBundle(one, service ?? '')
      }
    }
  }
}

function addPossibleUses(
  need: NeedDraft,
  sources: NeedSources,
  client: EndOnPort,
  { absentService }: DeclaredTraffic,
): void {
  if (absentService === undefined) return
  const { namespace, ...at } = absentService
  const peer = { kind: 'declared', end: { kind: 'namespace', namespace }, at } as const
  const added = declaredPlaces(sources, peer.end, at).map(({ endpoint }) => ({
    pair: { source: client.endpoint, target: endpoint, ...at },
    lastSeen: 0,
    peer,
  }))
  need.possibleUses = [...(need.possibleUses ?? []), ...added]
}

/** Replaces the API server's entity with its Service, if no rule can name the entity. */
function withKnownEndpoints({ evaluator }: NeedSources, server: DeclaredEnd): DeclaredEnd {
  const { hasEntities, view } = evaluator.policyIndex.semantics
  const isApiServer =
    server.kind === 'peer' && server.peer.kind === 'anywhere' && server.peer.entities.includes('kube-apiserver')
  return isApiServer && (!hasEntities || view?.lacksEntityRules)
    ? { kind: 'service', service: 'default/kubernetes', port: 443 }
    : server
}

/**
 * The recorded need that a declaration about any node is about. Only a flow between two nodes shows the address
 * that the policies see.
 */
function recordedOfNodes(
  needs: Map<string, NeedDraft>,
  { evaluator }: NeedSources,
  ends: NeedEnds,
): NeedDraft | undefined {
  const side = ends.source.owner === undefined ? 'source' : 'target'
  if (ends[side].role !== 'any-node' || evaluator.policyIndex.semantics.hasEntities) return undefined
  const need = needs.get(keyOfNeed({ ...ends, [side]: nodesEnd }))
  const crossesNodes = ({ fact, isProbe }: Use): boolean => {
    const peer = fact?.isAllowed && !isProbe ? fact.peer.identity : undefined
    return peer?.kind === 'host' && peer.node !== null && peer.node !== (fact?.own.pod?.nodeName ?? peer.node)
  }
  return need?.uses.some(crossesNodes) ? need : undefined
}

/**
 * Narrows "any client" of a port if each of its Services has source ranges. Some load balancers connect from addresses
 * of their own, so only a recorded client shows that the ranges reach the pod.
 */
function withSourceRanges(
  needs: Map<string, NeedDraft>,
  { inventory }: NeedSources,
  declared: readonly DeclaredTraffic[],
): readonly DeclaredTraffic[] {
  const serverOf = ({ source, target, port }: DeclaredTraffic): string | undefined =>
    source.kind === 'peer' && source.peer.kind === 'anywhere' && target.kind === 'pod'
      ? `${ownerOfPod(inventory, target.pod).key} ${port?.port}`
      : undefined
  const byServer = groupBy(declared, serverOf)
  return declared.map((traffic) => {
    const same = traffic.sourceRanges?.length ? (byServer.get(serverOf(traffic)) ?? []) : []
    if (same.length === 0 || !same.every(({ sourceRanges }) => sourceRanges?.length)) return traffic
    const texts = new Set(same.flatMap(({ sourceRanges = [] }) => sourceRanges))
    const ranges = [...texts].flatMap((text) => parsePrefix(text.trim())?.prefix ?? [])
    const isInRange = ({ fact, pair: { source } }: Use): boolean =>
      ranges.some((range) => fact && source.endpoint.kind === 'address' && containsIp(range, source.endpoint.ip))
    const isShown = [...needs.values()].some(
      ({ target, port, uses }) => `${target.key} ${port}` === serverOf(traffic) && uses.some(isInRange),
    )
    if (!isShown) return traffic
    const blocks = ranges.map((cidr) => ({ kind: 'ipBlock', path: '', cidr, except: [] }) as const)
    const comment = traffic.comment.replace(/any client$/, 'its loadBalancerSourceRanges')
    return { ...traffic, comment, source: { kind: 'peer', peer: { kind: 'ranges', blocks } } }
  })
}

/** Narrows "any client" of a route to the entity that flows and Cilium's policies have for its proxy. */
function withCiliumProxy({ evaluator }: NeedSources, declared: readonly DeclaredTraffic[]): readonly DeclaredTraffic[] {
  const { hasEntities, view } = evaluator.policyIndex.semantics
  if (!hasEntities || view?.lacksEntityRules) return declared
  const source: DeclaredEnd = { kind: 'peer', peer: { kind: 'anywhere', entities: ['ingress'] } }
  return declared.map((traffic) => (traffic.isFromCiliumProxy ? { ...traffic, source } : traffic))
}

function unplacedEnd({ target, omitted }: DeclaredTraffic): End {
  if (omitted?.host !== undefined) return namedEnd(omitted.host, 'name')
  const isApi = target.kind === 'peer' || (target.kind === 'service' && target.service === 'default/kubernetes')
  if (isApi) return apiServerEnd
  return namedEnd(target.kind === 'service' ? target.service.replace('/', '/svc/') : 'a pod without labels', 'fixed')
}

export function placesOfIdentity(
  sources: NeedSources,
  identity: PeerIdentity,
  at: PortOfPair,
  end?: End,
): readonly EndOnPort[] {
  const { policyIndex, index } = sources.evaluator
  return peerDestinations(policyIndex, index, { identity, at, isTarget: true }).map(({ endpoint, port }) => ({
    endpoint,
    port,
    end: end ?? endOf(sources, endpoint, identity),
  }))
}

/** Returns the endpoints and ports of a declared end, or none if the input does not show where it is. */
export function declaredPlaces(sources: NeedSources, declared: DeclaredEnd, at: PortOfPair): readonly EndOnPort[] {
  const { index } = sources.evaluator
  if (declared.kind === 'pod') {
    const { end, endpoint } = podPlaces(sources)(declared.pod)
    return [{ end, endpoint: declared.via ? { ...endpoint, via: declared.via } : endpoint, port: at.port }]
  }
  if (declared.kind === 'service') {
    const [service] = index.servicesByName.get(declared.service) ?? []
    if (service === undefined || (service.selector === null && service.endpoints.length === 0)) return []
    const own = identityOfService(service)
    const identity: PeerIdentity =
      declared.service === 'default/kubernetes' ? { kind: 'api-server', address: own.address, isService: true } : own
    return placesOfIdentity(sources, identity, { ...at, port: declared.port })
  }
  const peer: RulePeer =
    declared.kind === 'peer'
      ? declared.peer
      : { kind: 'pods', namespace: declared.namespace, labels: {}, expressions: [] }
  const guess = (end: End, identity: PeerIdentity): readonly EndOnPort[] => placesOfIdentity(sources, identity, at, end)
  switch (peer.kind) {
    case 'fqdn':
      return placesOfIdentity(sources, { kind: 'address', address: peer.address || anyAddress, dnsName: peer.name }, at)
    case 'address':
      return placesOfIdentity(sources, peer, at)
    case 'pods': {
      const { namespace, labels } = peer
      const title = `${labelsText(labels) || 'any pod'} in ${namespace === '*' ? 'any namespace' : namespace}`
      const end = { ...namedEnd(title, 'guess'), pods: { namespace, labels } }
      return guess(end, { kind: 'pod', address: '', namespace, name: '', workload: null, labels, pod: undefined })
    }
    case 'ranges': {
      const end = { ...namedEnd(peer.blocks.map(({ cidr }) => printPrefix(cidr)).join(', '), 'guess'), key: anyClient }
      return peer.blocks
        .flatMap(({ cidr }) => [cidr.ip, lastIpOf(cidr)])
        .flatMap((ip) => placesOfIdentity(sources, { kind: 'address', address: printIp(ip) }, at, end))
    }
    case 'anywhere':
      if (peer.entities.includes('kube-apiserver'))
        return declaredPlaces(sources, { kind: 'service', service: 'default/kubernetes', port: 443 }, at)
      if (peer.entities.includes('ingress'))
        return placesOfIdentity(sources, { kind: 'address', address: ingressProxyAddress, entity: 'ingress' }, at)
      if (peer.entities.includes('world') || peer.entities.includes('all'))
        return guess(anyClientEnd, { kind: 'address', address: anyAddress })
      return guess(anyNodeEnd, {
        kind: 'host',
        address: anyAddress,
        namespace: '',
        name: '',
        workload: null,
        node: null,
      })
    default:
      return []
  }
}

/** True if a pod without a controller names itself, or a Service that is named after it. It has no replica to call. */
function isOwnAddress({ source, target, omitted }: DeclaredTraffic): boolean {
  if (source.kind !== 'pod' || (source.pod.workload?.kind ?? 'Pod') !== 'Pod') return false
  const { namespace, name } = source.pod
  if (target.kind === 'pod' && omitted?.host === undefined)
    return target.pod.namespace === namespace && target.pod.name === name
  return generatedParts({ kind: 'Pod', name }).length > 0 && omitted?.host?.startsWith(`${namespace}/${name}`) === true
}

/** Returns a cached lookup of a declared pod's workload, and of its endpoint with the labels of today. */
const podPlaces = memoize(({ evaluator: { policyIndex, index }, inventory, revisions }: NeedSources) =>
  memoize((declared: SelectedPod): Omit<EndOnPort, 'port'> => {
    const pod = index.podsByName.get(`${declared.namespace}/${declared.name}`)?.[0]
    const endpoint = resolvedPod(policyIndex, index, { ...declared, kind: 'pod', address: '', pod })
    return { end: workloadEnd(ownerOfPod(inventory, declared)), endpoint: revisions.current(endpoint) }
  }),
)
