/** After a failed attempt, plans the controls: attempts from existing pods that each differ from it in one thing. */

import { groupBy } from '#base/group-by'
import { canonicalIp, parseIp } from '#base/ip'
import type { Context } from '#diagnosis/context/context'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { accessOfAny } from '#diagnosis/dependencies/access'
import { failingUpstreams } from '#diagnosis/evidence/locate-error'
import { clusterNameservers } from '#network/dns/cluster-nameservers'
import { endpointOfIp } from '#network/policy/evaluate/classify'
import { selectedPods } from '#objects/model/cluster-index'
import { keyOf } from '#objects/model/meta'
import type { Pod } from '#objects/model/pod'
import { hasSidecar } from '#objects/model/pod'
import type { Service } from '#objects/model/service'
import type { ClientAttempt } from '#objects/reports/attempt'
import type {
  ClientPlan,
  Control,
  EntrancePlan,
  PodPlan,
  ProbePlan,
  ProbePlans,
  ProbeResults,
  ProbeRun,
  Target,
  Variation,
  Varied,
} from './probe-plan'
import { isRunning } from './probe-pods'

export const maxControls = 20
const maxNodes = 3
const maxCandidates = 3

/** `pods` may send a control. */
type Scope = ProbeRun & { readonly pods: readonly Pod[] }

export function planControls(context: Context, plans: ProbePlans, results: ProbeResults): readonly Control[] {
  const scope = { context, plans, results, pods: podsInScope(context, plans) }
  const ofDestinations = plans.destinations.flatMap((plan, index) => {
    const { backends: trials = [], clients: attempts = [] } = results.destinations[index] ?? {}
    const servers = plan.backends.filter(
      ({ port }, at) => trials[at]?.sockets?.some((socket) => socket.port === port) !== false,
    )
    return [
      ...assign(plans.proxy, (proxy) => ofProxy(scope, proxy, servers)),
      ...(index === 0 ? assign(plan, () => ofStandIn(scope, plan, servers)) : []),
      ...plan.clients.flatMap((client, at) =>
        assign(client, () => ofClient(scope, plan, client, attempts[at], servers)),
      ),
    ]
  })
  return [...ofDestinations, ...assign(plans.entrance, (entrance) => ofEntrance(scope, entrance))].slice(0, maxControls)
}

function assign<Of extends Control['of']>(of: Of | undefined, plan: (of: Of) => readonly Varied[]): readonly Control[] {
  return of ? plan(of).map((varied) => ({ ...varied, of })) : []
}

function podsInScope(
  { cluster }: Context,
  { entrance, proxy, destinations, usesAllNamespaces }: ProbePlans,
): readonly Pod[] {
  const onPath = [entrance, proxy, ...destinations.flatMap(({ backends, clients }) => [...backends, ...clients])]
  const namespaces = new Set(onPath.map((plan) => plan?.pod?.meta.namespace))
  return [...cluster.pods.values()].filter(
    (pod) => (usesAllNamespaces || namespaces.has(pod.meta.namespace)) && isRunning(pod),
  )
}

function ofProxy(scope: Scope, proxy: PodPlan, servers: readonly PodPlan[]): readonly Varied[] {
  const isFailing = [scope.results.proxy, scope.results.entrance].some(
    (attempt) => attempt?.isConnected && isLostBehindGateway({ ...attempt.error, ...attempt }),
  )
  if (!isFailing && !isReported(scope.plans)) return []
  const remote = servers.flatMap(({ pod }) => (pod.nodeName === proxy.pod.nodeName ? [] : pod))
  // The image of a proxy often has no shell.
  const reverse = vary(scope, 'the reverse direction', targetOf(proxy), remote)
  return [...toServers(scope, proxy.pod, onePerNode(servers)), ...reverse]
}

/** If the text does not show its client, a pod on another node stands in for it. */
function ofStandIn(scope: Scope, plan: ProbePlan, servers: readonly PodPlan[]): readonly Varied[] {
  const [first] = servers
  if (!first || !isReported(scope.plans) || scope.plans.proxy || plan.isOfApiServer || plan.clients.length > 0)
    return []
  const standIn = fromOtherNode(scope, first.pod, targetOf(first))[0]?.pods[0]
  return standIn ? toServers(scope, standIn, onePerNode(servers)) : []
}

function ofClient(
  scope: Scope,
  { service, backends }: ProbePlan,
  client: ClientPlan,
  attempt: ClientAttempt | undefined,
  servers: readonly PodPlan[],
): readonly Varied[] {
  if (attempt !== undefined && client.isDenied) return ofDenial(scope, client, attempt, backends)
  if (attempt === undefined || client.isPredicted) return []
  if ([attempt.error, scope.plans.symptom?.error].some((error) => error?.problem === 'lookup'))
    return ofLookup(scope, client, attempt, service)
  const hasFailed = !attempt.isConnected && attempt.error !== undefined
  const called = { host: attempt.address ?? service?.clusterIPs[0] ?? client.host, port: client.request.port }
  if (backends.length === 0) {
    const isWrongServer = attempt.error !== undefined || attempt.certificate?.coversHost === false
    const lookups = isWrongServer && service === undefined ? ofCapture(client, attempt) : []
    return [...(hasFailed ? toOutside(scope, client.pod, called) : []), ...lookups]
  }
  if (servers.length === 0 || !(hasFailed || isReported(scope.plans))) return []
  const targets = onePerNode(servers)
  const remaining = servers.filter(({ pod }) => !targets.some(({ server }) => server === pod))
  return [
    ...toServers(scope, client.pod, targets),
    ...(hasFailed && service
      ? [...fromSameNode(scope, client.pod, called, servers), ...fromOtherNode(scope, client.pod, called)]
      : []),
    ...remaining.flatMap((server) => vary(scope, 'the pod’s address', targetOf(server), [client.pod])),
  ]
}

/** A denied attempt also fails if the server or the link to its node is down. An allowed client beside it tells these apart. */
function ofDenial(
  scope: Scope,
  client: ClientPlan,
  attempt: ClientAttempt,
  backends: readonly PodPlan[],
): readonly Varied[] {
  if (attempt.isConnected || attempt.error === undefined || attempt.error.problem === 'lookup') return []
  const outside = { host: attempt.address ?? client.host, port: client.request.port }
  const targets: readonly Target[] = backends.length === 0 ? [outside] : backends.map(targetOf)
  return targets.flatMap((target) => {
    const others = scope.pods.filter((pod) => !pod.hostNetwork && pod !== client.pod && pod !== target.server)
    return vary(scope, 'an allowed client', target, nearestFirst(others, client.pod.nodeName))
  })
}

function ofEntrance(scope: Scope, { pod: client, node, request, published }: EntrancePlan): readonly Varied[] {
  const [attempt, { host, port }] = [scope.results.entrance, request]
  const lookups = client && attempt?.error?.problem === 'lookup' ? ofLookup(scope, { pod: client, host }, attempt) : []
  if (attempt?.address === undefined || attempt.isConnected) return lookups
  const others = scope.pods.filter((pod) => pod !== client)
  const server = (scope.plans.proxy ?? scope.plans.destinations[0]?.backends[0])?.pod
  const [home] = node === undefined || server?.nodeName === node ? [] : (server?.hostIPs ?? [])
  // kube-proxy answers a load balancer's address on the node, so a pod's attempt at it never crosses the load balancer.
  const isTranslated = node === undefined && published.includes(attempt.address)
  return [
    ...lookups,
    ...(isTranslated ? [] : vary(scope, 'from inside', { host: attempt.address, port }, nearestFirst(others, node))),
    ...(home ? vary(scope, 'the server’s node', { host: home, port }, podsOn(scope, server?.nodeName)) : []),
  ]
}

/** One attempt meets one backend, so it can succeed while the error that the user reports continues. */
function isReported({ symptom }: ProbePlans): boolean {
  return symptom !== undefined && (symptom.error.stage === 'connect' || isLostBehindGateway(symptom.error))
}

const nearestFirst = (pods: readonly Pod[], node: string | undefined): readonly Pod[] =>
  pods.toSorted((a, b) => Number(b.nodeName === node) - Number(a.nodeName === node))

function isLostBehindGateway({
  status = 0,
  problem,
}: {
  readonly status?: number
  readonly problem?: string
}): boolean {
  return problem === 'timeout' || (status >= 502 && status <= 504)
}

const targetOf = ({ pod, port }: PodPlan): Target => ({ host: pod.podIPs[0] ?? '', port, server: pod })

function onePerNode(servers: readonly PodPlan[]): readonly Target[] {
  return [...groupBy(servers, ({ pod }) => pod.nodeName).values()].slice(0, maxNodes).map(([first]) => targetOf(first))
}

const podsOn = ({ pods }: Scope, node: string | undefined, ...except: readonly (Pod | undefined)[]): readonly Pod[] =>
  pods.filter((pod) => pod.nodeName === node && !pod.hostNetwork && !except.includes(pod))

function toServers(scope: Scope, client: Pod, targets: readonly Target[]): readonly Varied[] {
  return targets.flatMap((target) => {
    const { server } = target
    if (accessTo(scope.context, client, target) === 'denied') return []
    const itself = scope.pods.filter((pod) => pod === server)
    const beside = server?.nodeName === client.nodeName ? [] : podsOn(scope, server?.nodeName, server)
    return [
      ...vary(scope, 'the pod’s address', target, [client]),
      ...vary(scope, 'another client', target, podsOn(scope, client.nodeName, client, server)),
      ...vary(scope, 'the server’s node', target, [...beside, ...itself]),
    ]
  })
}

/** A server that calls its own Service takes another path than any other client, so it is no control. */
function fromSameNode(scope: Scope, client: Pod, target: Target, servers: readonly PodPlan[]): readonly Varied[] {
  const pods = podsOn(scope, client.nodeName, client, ...servers.map(({ pod }) => pod))
  // Policies see the address of a backend.
  const allowed = pods.filter((pod) =>
    servers.every((server) => accessTo(scope.context, pod, { ...target, ...targetOf(server) }) === 'ok'),
  )
  return vary(scope, 'a second client', target, allowed, () => true)
}

function fromOtherNode(scope: Scope, client: Pod, target: Target): readonly Varied[] {
  const pods = scope.pods.filter(({ nodeName, hostNetwork }) => nodeName !== client.nodeName && !hostNetwork)
  return vary(scope, 'another node', target, pods)
}

function toOutside(scope: Scope, client: Pod, target: Target): readonly Varied[] {
  return [
    ...vary(scope, 'another client', target, podsOn(scope, client.nodeName, client)),
    ...fromOtherNode(scope, client, target),
    ...fromHostNetwork(scope, client, target),
  ]
}

function fromHostNetwork(scope: Scope, { hostNetwork, nodeName: node }: Pod, target: Target): readonly Varied[] {
  const onHost = scope.pods.filter((pod) => pod.hostNetwork)
  const pods = nearestFirst(onHost, node).slice(0, maxCandidates)
  return hostNetwork ? [] : [{ ...target, varies: 'the host network', node, pods }]
}

function ofLookup(
  scope: Scope,
  client: Pick<ClientPlan, 'pod' | 'host'>,
  attempt: ClientAttempt,
  service?: Service,
): readonly Varied[] {
  const { cluster } = scope.context
  const { nameservers = [], searches = [] } = attempt
  const [first] = nameservers
  if (first === undefined || canonicalIp(client.host) !== undefined) return []
  const suffix = serviceSuffixOf(searches)
  const name = service ? `${service.meta.name}.${service.meta.namespace}.${suffix}` : client.host.replace(/\.$/, '')
  const known = `kubernetes.default.${suffix}`
  const ask = (varies: Variation, host: string, name: string): Varied => ({
    varies,
    host,
    port: 53,
    name,
    pods: [client.pod],
  })
  const dns = clusterNameservers(cluster)
  const [address] = dns.service?.addresses ?? []
  const isUsed = dns.service?.addresses.some((one) => nameservers.includes(one))
  const dnsService = isUsed && dns.service ? cluster.services.get(keyOf(dns.service)) : undefined
  const replicas = (dnsService ? selectedPods(cluster, dnsService) : []).filter((pod) => pod.isReady && isRunning(pod))
  const targets = replicas.slice(0, maxNodes).map((pod) => ({ ...targetOf({ pod, port: dns.port }), name: known }))
  return [
    ...nameservers.slice(0, 3).map((server) => ask('a trailing dot', server, name)),
    ask('a cluster name', first, known),
    ...inSearchDomains(client, attempt),
    ...(address === undefined || isUsed ? [] : [ask('cluster DNS', address, name)]),
    ...toServers(scope, client.pod, targets),
    ...(replicas.length > 0
      ? fromSameNode(
          scope,
          client.pod,
          { host: first, port: 53, name: known },
          replicas.map((pod) => ({ pod, port: dns.port })),
        )
      : []),
    ...(isUsed ? toUpstream(scope, client.pod, name) : []),
  ]
}

/** If cluster DNS logs that its upstream server does not answer, that is the deepest connection that fails. */
function toUpstream(scope: Scope, client: Pod, name: string): readonly Varied[] {
  const host = failingUpstreams(scope.context).get(name)
  if (host === undefined) return []
  const target = { host, port: 53, name }
  return [...vary(scope, 'the upstream server', target, [client]), ...fromHostNetwork(scope, client, target)]
}

/** A name with fewer dots than `ndots` is tried in the search domains first, where a wildcard record can capture it. */
function ofCapture({ pod, host }: ClientPlan, attempt: ClientAttempt): readonly Varied[] {
  const ndots = pod.dnsConfig?.options.find(({ name }) => name === 'ndots')?.value ?? 5
  const isSearched =
    attempt.searches?.some((domain) => domain.startsWith('svc.')) && host.split('.').length <= Number(ndots)
  const lookups = isSearched ? inSearchDomains({ pod, host }, attempt) : []
  const [first] = lookups
  return first === undefined ? [] : [{ ...first, varies: 'a trailing dot', name: host }, ...lookups]
}

const serviceSuffixOf = (searches: readonly string[]): string =>
  searches.find((domain) => domain.startsWith('svc.')) ?? 'svc.cluster.local'

/** The name in each search domain that is not the cluster's own. */
function inSearchDomains(
  { pod, host }: Pick<ClientPlan, 'pod' | 'host'>,
  { nameservers: [server] = [], searches = [] }: ClientAttempt,
): readonly Varied[] {
  if (server === undefined || host.endsWith('.') || canonicalIp(host) !== undefined) return []
  return searches
    .filter((domain) => !domain.endsWith(serviceSuffixOf(searches).slice(4)))
    .slice(0, 4)
    .map((domain) => ({ varies: 'a search domain', host: server, port: 53, name: `${host}.${domain}`, pods: [pod] }))
}

/** A policy can stop a pod and a sidecar accepts any connection, so neither kind of pod shows anything about the network. */
function vary(
  { context }: Scope,
  varies: Variation,
  target: Target,
  candidates: readonly Pod[],
  isAllowed = (pod: Pod): boolean => accessTo(context, pod, target) === 'ok',
): readonly Varied[] {
  const pods = new Map<string, Pod>()
  for (const pod of candidates) {
    // Replicas have the same tools.
    const owner = pod.meta.ownerReferences[0]?.name ?? keyOf(pod.meta)
    if (pods.size === maxCandidates || pods.has(owner) || (hasSidecar(pod) && target.name === undefined)) continue
    if (pod === target.server || isAllowed(pod)) pods.set(owner, pod)
  }
  return pods.size === 0 ? [] : [{ ...target, varies, pods: [...pods.values()] }]
}

/** A name counts as an address of the documentation range, which only a rule for all addresses allows. */
function accessTo(context: Context, pod: Pod, { host, port, server, name }: Target): string | undefined {
  const ip = parseIp(host) ?? parseIp('192.0.2.1')
  const endpoint = server
    ? ({ kind: 'pod', pod: server } as const)
    : ip && endpointOfIp(preparedPoliciesOf(context).base, ip)
  const protocol = name === undefined ? 'TCP' : 'UDP'
  return endpoint && accessOfAny(context, [{ kind: 'pod', pod }], { endpoint, protocol, port })?.kind
}
