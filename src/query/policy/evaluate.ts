/** The `evaluate` query: whether network policies allow one connection. */

import { type Ip, ipToBigint, parseIp, printIp } from '#base/ip'
import { containsIp, parsePrefix } from '#base/prefix'
import type { Context } from '#diagnosis/context/context'
import { type Coverage, coverageOf, gapReason } from '#diagnosis/context/coverage/coverage'
import { backendGaps, lookUpOrReportGap } from '#diagnosis/context/coverage/object-gaps'
import { mayReachBackend, printEntrance, whyNotForwarded } from '#diagnosis/context/entrances/evaluate-entrance'
import { slicesOf } from '#diagnosis/context/environment/endpoint-slices'
import { isNodeLocalDns } from '#diagnosis/context/environment/engine-settings'
import { contextWithMesh } from '#diagnosis/context/mesh'
import { evaluateConnection, policyFindings } from '#diagnosis/context/policies'
import { QueryError } from '#diagnosis/context/query-error'
import type { Report } from '#diagnosis/context/report'
import { type CalledEntrance, calledEntrances } from '#diagnosis/context/targets/called-entrance'
import {
  type ConnectionRoute,
  type ConnectionRoutes,
  type RouteRequest,
  routesBetween,
} from '#diagnosis/context/targets/connections'
import {
  namespaceOfTarget,
  type PolicyTarget,
  parseTarget,
  restrictToFamilyOf,
} from '#diagnosis/context/targets/resolve-target'
import { type ProtocolName, parseProtocol, splitPort, targetAndPort } from '#diagnosis/context/targets/target-syntax'
import { type NamesOfAddress, packetTargetOf } from '#diagnosis/path/packet-target'
import { ciliumSemantics } from '#network/cilium/policy/semantics'
import type { Entrance } from '#network/policy/evaluate/endpoint'
import { answerImpossible, evaluatePolicies } from '#network/policy/evaluate/evaluate-policies'
import { preparePolicies } from '#network/policy/evaluate/prepare-policies'
import type { PolicyResult } from '#network/policy/evaluate/result'
import { type Gap, gapMayHideKinds } from '#objects/model/gap'
import { keyOf } from '#objects/model/meta'
import type { Protocol } from '#objects/model/service'
import { blockFinderOf, type IntendedBlock } from '#policies/assessment/find-block'
import { combinedPolicyResult, groupResults, type RouteResult, resultsJson } from './group-results'
import { mayBeIntended, unknownIntent, wordBlock } from './intended-block'

export type EvaluateRequest = {
  readonly source: string
  readonly to: string
  /** A number or a port name. For ICMP, the type. */
  readonly port?: number | string | undefined
  readonly protocol?: ProtocolName | undefined
}

export type EvaluateResult = ReturnType<typeof resultsJson> & {
  readonly coverage: Coverage
  /** The decisions that forbid the connection, whatever the policies do. */
  readonly blockedOnPurpose?: readonly IntendedBlock[]
}

export type EvaluateReport = Report<EvaluateResult> & {
  readonly answers: readonly RouteResult[]
  readonly notes: readonly string[]
}

export function queryEvaluate(given: Context, typed: EvaluateRequest): EvaluateReport {
  const context = contextWithMesh(given)
  const { to, http, note, doubt, named } = packetTargetOf(context, typed.source, typed.to, typed.port)
  const request = { ...typed, to }
  const isByAddress = named === undefined && parseIp(splitPort(to).text) !== undefined
  const findings = policyFindings(context)
  const requested = lookUpOrReportGap(context, [request.source, request.to], () => resolveRequest(context, request))
  const { source, target } = requested
  const hidden = [...memberGaps(context, source), ...memberGaps(context, target)]
  const { routes, notes } = connectionsOf(context, requested, hidden)
  const entered = requested.entrance === undefined ? [] : throughEntrance(context, routes, requested.entrance)
  const called: typeof entered = entered.length > 0 ? entered : routes.map((route) => withNames(route, named))
  const evaluated = called.map(({ stoppedBy, ...route }) => ({
    route,
    ...(stoppedBy === undefined
      ? evaluateConnection(context, { ...route.connection, http, isByAddress })
      : { answer: notForwarded(stoppedBy), gaps: [] }),
  }))
  // If one pair of pods is denied, the overall result is denied, even if other pods are missing from the input.
  const isDenied =
    evaluated.some(({ answer }) => answer.allowed === false) && !hidden.some(({ kind }) => kind === 'Service')
  const answers = evaluated.map(({ route, answer }) => {
    const block = blockFinderOf(given)?.ofConnection(route.connection)
    const known = isDenied ? withAddressDoubt(answer, doubt) : withHiddenPods(answer, hidden)
    return { route, block, answer: block === undefined ? known : withoutFixes(known) }
  })
  const blocks = [...new Map(answers.flatMap(({ block }) => (block ? [[block.connection, block]] : []))).values()]
  const gaps = isDenied ? [] : [...hidden, ...evaluated.flatMap((one) => one.gaps)]
  const assumptions = [
    ...noteOverlayAddress(context, source),
    ...noteSourceNat(requested),
    ...noteOtherEngine(context, answers),
  ]
  const result = {
    ...resultsJson(answers),
    coverage: coverageOf(context, gaps, assumptions),
    ...(blocks.length > 0 && { blockedOnPurpose: blocks }),
  }
  return {
    result,
    status: result.allowed === null ? 'unknown' : result.allowed ? 'ok' : 'failed',
    findings,
    answers,
    notes: [...noteIntent(given, answers), ...(note === undefined ? [] : [note]), ...notes],
  }
}

/** A rule for DNS names matches the name that the client asked for, and not the address. */
function withNames(route: ConnectionRoute, names: NamesOfAddress | undefined): ConnectionRoute {
  const { connection } = route
  if (names?.dnsName === undefined || connection.target.kind !== 'address') return route
  const endpoint = { ...connection.target, ...names }
  const target = { ...route.target, name: names.canonicalName ?? names.dnsName, endpoint }
  return { ...route, target, connection: { ...connection, target: endpoint } }
}

/** Leaves out the advice on how to allow the connection. */
function withoutFixes(answer: PolicyResult): PolicyResult {
  const strip = (end: PolicyResult['egress']): PolicyResult['egress'] =>
    end.decision === 'allowed' ? end : { ...end, changes: [] }
  return { ...answer, egress: strip(answer.egress), ingress: strip(answer.ingress) }
}

function noteIntent(
  context: Context,
  answers: readonly (RouteResult & { readonly block: IntendedBlock | undefined })[],
): readonly string[] {
  const denied = answers.flatMap(({ route, answer }) => (answer.allowed === false ? route.connection : []))
  if (denied.length > 0 && mayBeIntended(context, denied)) return [unknownIntent]
  return [...new Set(answers.flatMap(({ block, answer }) => (block ? wordBlock(block, answer.allowed === false) : [])))]
}

type ResolvedRequest = RouteRequest & { readonly entrance?: Entrance }

function resolveRequest(context: Context, request: EvaluateRequest): ResolvedRequest {
  const { cluster, namespace, environment } = context
  const setting = { cluster, namespace, semantics: environment.policyEngine.value }
  const { text, port } = targetAndPort(request.to, request.port)
  const source = parseTarget(request.source, { ...setting, flag: '--source', isTarget: false })
  const home = namespaceOfTarget(source)
  const target = parseTarget(text, { ...setting, flag: '--to', isTarget: true, ...(home !== undefined && { home }) })
  const protocol = parseProtocol(request.protocol)
  const client = restrictToFamilyOf(cluster, source, target)
  const sources = client.kind === 'parties' ? client.endpoints.map(({ endpoint }) => endpoint) : []
  const [called, another] = calledEntrances(cluster, { text, target, port, protocol, sources })
  if (called !== undefined && (another === undefined || port !== undefined))
    return { source: client, protocol, ...requestThrough(called) }
  const ip = target.kind === 'service' ? (parseIp(text) ?? parseIp(target.service.clusterIPs[0] ?? '')) : undefined
  if (
    ip === undefined ||
    !isNodeLocalDns(context, printIp(ip)) ||
    !['53', 'dns', 'dns-tcp', undefined].includes(port)
  ) {
    return {
      source: restrictToFamilyOf(cluster, source, target),
      target: restrictToFamilyOf(cluster, target, source),
      protocol,
      port,
    }
  }
  const name = printIp(ip)
  const note = `NodeLocal DNSCache answers ${name} on the node, so an ipBlock matches it and a pod selector does not`
  return {
    source,
    target: { kind: 'parties', name, endpoints: [{ name, endpoint: { kind: 'address', ip } }], note },
    protocol,
    port: '53',
  }
}

/** The Service or the pod behind the address. */
function requestThrough(called: CalledEntrance): Pick<ResolvedRequest, 'target' | 'port' | 'entrance'> {
  const { entrance } = called
  const { family } = entrance.ip
  if (called.kind === 'pod') {
    const name = keyOf(called.pod.meta)
    const note = `${printEntrance(entrance)} is a host port of pod ${name}`
    const endpoints = [{ name, endpoint: { kind: 'pod', pod: called.pod }, family }] as const
    return { target: { kind: 'parties', name, endpoints, note }, port: String(called.port), entrance }
  }
  const { service, servicePort } = called
  const name = `Service ${keyOf(service.meta)}`
  const note =
    entrance.port === servicePort.nodePort
      ? `${entrance.port} is a node port of ${name}`
      : `${printIp(entrance.ip)} is an address of ${name}`
  return { target: { kind: 'service', name, service, note, family }, port: String(servicePort.port), entrance }
}

/** Leaves out the backends that the client's calls do not reach. If they reach none, no policy decides. */
function throughEntrance(
  context: Context,
  routes: readonly ConnectionRoute[],
  entrance: Entrance,
): readonly (ConnectionRoute & { readonly stoppedBy?: string | undefined })[] {
  return routes.flatMap((route) => {
    const { source, target, protocol } = route.connection
    const call = { source, entrance, protocol: protocol as Protocol }
    const stoppedBy = whyNotForwarded(context, call)
    if (stoppedBy === undefined && !mayReachBackend(context, call, target)) return []
    return { ...route, connection: { ...route.connection, entrance }, stoppedBy }
  })
}

function notForwarded(reason: string): PolicyResult {
  const sentence = `the nodes do not forward the call, whatever the policies allow: ${reason}`
  return answerImpossible(
    { code: 'policy.not-forwarded', sentence },
    'correct the Service; portolan path shows the rule',
  )
}

function connectionsOf(context: Context, request: RouteRequest, [gap]: readonly Gap[]): ConnectionRoutes {
  try {
    return routesBetween(
      { cluster: context.cluster, slices: request.target.kind === 'service' ? slicesOf(context).value : [] },
      request,
    )
  } catch (error) {
    if (gap === undefined || !(error instanceof QueryError) || error.code !== 'usage.not-found') throw error
    throw new QueryError(
      'cluster.unread',
      `the backends of ${request.target.name} are unknown because ${gap.message}; ${gap.hint}`,
    )
  }
}

function memberGaps(context: Context, end: PolicyTarget): readonly Gap[] {
  if (end.kind === 'service') return backendGaps(context, end.service)
  const { workload } = end
  if (workload === undefined) return []
  return context.gaps.filter(
    (gap) => gapMayHideKinds(gap, ['Pod'], namespaceOfTarget(end)) && (gap.name ?? workload).startsWith(workload),
  )
}

function withHiddenPods(answer: PolicyResult, gaps: readonly Gap[]): PolicyResult {
  const [first, ...rest] = [...new Set(gaps)].map(gapReason)
  if (first === undefined || answer.allowed === null) return answer
  return {
    ...answer,
    allowed: null,
    ingress: { ...answer.ingress, decision: 'unknown', because: [first, ...rest], tiers: '', changes: [] },
  }
}

function withAddressDoubt(answer: PolicyResult, sentence: string | undefined): PolicyResult {
  if (sentence === undefined || answer.egress.decision !== 'denied') return answer
  const because = [{ code: 'coverage.gap', sentence }] as const
  return {
    ...answer,
    allowed: null,
    egress: { ...answer.egress, decision: 'unknown', because, tiers: '', changes: [] },
  }
}

function addressOfEnd(end: PolicyTarget): Ip | undefined {
  const endpoint = end.kind === 'parties' ? end.endpoints[0].endpoint : undefined
  return endpoint?.kind === 'address' ? endpoint.ip : undefined
}

function noteOverlayAddress({ cluster }: Context, source: PolicyTarget): readonly string[] {
  const ip = addressOfEnd(source)
  if (ip === undefined) return []
  for (const { meta, podCIDRs } of cluster.nodes.values()) {
    const range = podCIDRs.flatMap((cidr) => parsePrefix(cidr)?.prefix ?? []).find((one) => containsIp(one, ip))
    const place = range === undefined ? undefined : ['first', 'second'][Number(ipToBigint(ip) - ipToBigint(range.ip))]
    if (place === undefined) continue
    return [
      `${printIp(ip)} is treated as an external address, but is the ${place} address of the pod CIDR of ${meta.name}. With Flannel, that node and its host-network pods send from it. An ipBlock matches it and a selector does not`,
    ]
  }
  return []
}

function noteSourceNat({ source, target, entrance }: ResolvedRequest): readonly string[] {
  if (entrance !== undefined || target.kind !== 'service' || addressOfEnd(source) === undefined) return []
  const { type, externalTrafficPolicy } = target.service
  return type === 'ClusterIP' || externalTrafficPolicy === 'Local'
    ? []
    : [
        'policies see the client IP. With externalTrafficPolicy Cluster a node can replace it, which portolan path shows',
      ]
}

/** Notes when another policy engine would decide differently. Only the policies of the connection's namespaces are compiled for this. */
function noteOtherEngine({ cluster, environment }: Context, answers: readonly RouteResult[]): readonly string[] {
  const { allowed } = combinedPolicyResult(answers)
  if (environment.policyEngine.source !== 'default' || allowed === null) return []
  if (answers.some(({ route }) => route.connection.entrance !== undefined)) return []
  const endpoints = answers.flatMap(({ route }) => [route.source.endpoint, route.target.endpoint])
  const pods = new Map(
    endpoints.flatMap((endpoint) =>
      endpoint.kind === 'pod' ? [[keyOf(endpoint.pod.meta), endpoint.pod] as const] : [],
    ),
  )
  const namespaces = new Set([...pods.values()].map(({ meta }) => meta.namespace))
  const networkPolicies = new Map([...cluster.networkPolicies].filter(([, { meta }]) => namespaces.has(meta.namespace)))
  if (networkPolicies.size === 0) return []
  const part = { ...cluster, pods, networkPolicies }
  const policyIndex = preparePolicies(part, { semantics: ciliumSemantics(part) })
  const other = combinedPolicyResult(
    groupResults(answers).map(({ first: { route } }) => ({
      route,
      answer: evaluatePolicies(policyIndex, route.connection),
    })),
  )
  if (other.allowed !== !allowed) return []
  return [
    `Kubernetes policy semantics, because the input shows no network plugin. Cilium would ${allowed ? 'deny' : 'allow'} this connection (--semantics cilium)`,
  ]
}
