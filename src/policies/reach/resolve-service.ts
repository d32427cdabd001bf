/** Finds the pods and the port behind the name or an address of a Service, and the workload that has the address of a pod. */

import { distinctValues } from '#base/distinct-values'
import { parsePrefixOrIp } from '#base/prefix'
import { joinWithLimit } from '#base/text'
import type { KnownService } from '#flows/directory'
import { apiServerName } from '#flows/directory'
import { dnsPort } from '#flows/identify-peer'
import { endpointsAtServicePort } from '#flows/service-backends'
import { keyOf } from '#objects/model/meta'
import type { ResolvedPattern } from '#policies/check/known-ends'
import { addressOf, isServiceWord, serviceOfName, singlePortsOf, translatePorts } from '#policies/check/resolve-ends'
import { endOfOwner } from '#policies/decisions/pattern-of-need'
import type { Pattern, PatternEnd } from '#policies/patterns/pattern'
import { printEnd } from '#policies/patterns/pattern'
import { ownersOfEnd } from '#policies/patterns/pattern-scope'
import { ownerOfPod } from '#policies/record/pod-owners'
import type { PodInventory } from '#policies/record/select-pods'
import type { ServedPort } from '#policies/store/lines/served-ports'
import { printServedPort } from '#policies/store/lines/served-ports'
import type { Population } from './population'
import { hasSelector, podsBehind, portsAtPod } from './service-ports'

export function resolveService(population: Population, pattern: Pattern): ResolvedPattern | undefined {
  const called = findCalledService(population, pattern)
  return called && patternBehind(population.inventory, pattern, called)
}

/** Only a command resolves these, because another pod gets the address later. */
export function resolvePodAddresses(inventory: PodInventory, pattern: Pattern): Pattern {
  const resolve = (end: PatternEnd): PatternEnd => {
    const pod = inventory.index.pods.find(
      ({ addresses, isDead, isHostNetwork }) => !isDead && !isHostNetwork && addresses.includes(addressOf(end) ?? ''),
    )
    return (pod && endOfOwner(inventory, ownerOfPod(inventory, pod))) ?? end
  }
  const [client, server] = [resolve(pattern.client), resolve(pattern.server)]
  return client === pattern.client && server === pattern.server ? pattern : { ...pattern, client, server }
}

/** `byNodePort` is set if the pattern has the address of a node. */
type CalledService = { readonly service: KnownService; readonly byNodePort?: boolean }

function findCalledService({ inventory, policyIndex }: Population, pattern: Pattern): CalledService | undefined {
  const { server, ports } = pattern
  const { index } = inventory
  const present = index.services.filter(({ deletedAt }) => deletedAt === null)
  const hasPort = (key: 'port' | 'nodePort') => (service: KnownService) =>
    service.ports.some((one) => one.protocol === ports?.protocol && singlePortsOf(ports).includes(one[key]))
  const address = addressOf(server)
  if (address === undefined) {
    // A workload comes before a Service of the same name.
    const isService =
      server.kind === 'workload' &&
      (isServiceWord(server) || (server.workloadKind === undefined && ownersOfEnd(inventory, server).length === 0))
    const named = server.kind === 'name' ? serviceOfName(server.name) : isService ? server : undefined
    const service = named && present.find((one) => keyOf(one) === keyOf(named))
    return service && { service }
  }
  // Services can share the address of a load balancer.
  const holders = present.filter(({ addresses }) => addresses.includes(address))
  const isOfNode = index.nodesByAddress.has(address)
  const service = holders.find(hasPort('port')) ?? (isOfNode ? undefined : holders[0])
  const behindNode = service === undefined && isOfNode ? present.find(hasPort('nodePort')) : undefined
  if (service === undefined) return behindNode && { service: behindNode, byNodePort: true }
  // Some plugins evaluate the address of cluster DNS, and that of a Service without pods.
  const isSeen = hasSelector(service)
    ? service.ports.some(({ port }) => port === dnsPort)
    : policyIndex.semantics.view?.seesClusterIps
  return isSeen ? undefined : { service }
}

function patternBehind(inventory: PodInventory, pattern: Pattern, called: CalledService): ResolvedPattern {
  const { service, byNodePort } = called
  const title = `${printEnd(pattern.server)} is ${byNodePort ? 'a node with a port of ' : ''}the Service ${keyOf(service)}`
  const { servers, served } = hasSelector(service) ? behindSelector(inventory, service) : behindEndpoints(service)
  const [server, further] = servers
  if (server === undefined || further !== undefined) {
    const advice = further ? `a line for each of ${joinWithLimit(servers.map(printEnd), 3)}` : 'what is behind it'
    return { problem: `${title}, and policies see its backends; write ${advice}` }
  }
  const nodePortOf = ({ protocol, called: port }: ServedPort): number =>
    service.ports.find((one) => one.protocol === protocol && one.port === port)?.nodePort ?? 0
  const mapping = byNodePort ? served.map((one) => ({ ...one, called: nodePortOf(one) })) : served
  const hasNumber = (number: number): boolean => mapping.some((one) => [one.called, one.port].includes(number))
  // The clients of a headless Service call its pods directly, on any port.
  const lacking = service.addresses.length > 0 ? singlePortsOf(pattern.ports).find((one) => !hasNumber(one)) : undefined
  if (lacking !== undefined) {
    const ports = mapping.map(({ protocol, called: port }) => printServedPort({ protocol, port }))
    return { problem: `${title}, which has no port ${lacking}; it has ${joinWithLimit([...new Set(ports)], 8)}` }
  }
  return { pattern: { ...pattern, server, ports: translatePorts(pattern.ports, mapping) } }
}

type BehindService = { readonly servers: readonly PatternEnd[]; readonly served: readonly ServedPort[] }

/** The pods of several workloads are named by the selector of their Service. */
function behindSelector(inventory: PodInventory, service: KnownService): BehindService {
  const pods = podsBehind(inventory, service).filter(({ isHostNetwork }) => !isHostNetwork)
  const [owner, further] = new Set(pods.map((pod) => ownerOfPod(inventory, pod)))
  const selected: PatternEnd = { kind: 'labels', namespace: service.namespace, labels: service.selector ?? {} }
  return {
    servers: owner === undefined ? [] : [(further === undefined && endOfOwner(inventory, owner)) || selected],
    served: pods.flatMap((pod) => portsAtPod(service, pod)),
  }
}

function behindEndpoints(service: KnownService): BehindService {
  const ranges = service.endpoints.flatMap(({ address }) => parsePrefixOrIp(address) ?? [])
  return {
    servers:
      keyOf(service) === apiServerName
        ? [{ kind: 'api-server' }]
        : distinctValues(ranges.map((prefix): PatternEnd => ({ kind: 'range', prefix }))),
    served: service.ports.flatMap(({ protocol, port: called }) =>
      endpointsAtServicePort(service, { protocol, port: called }).map(({ port }) => ({ protocol, called, port })),
    ),
  }
}
