/** What the attempt at the typed URL or address shows, compared with the attempts behind it. */

import { printRef } from '#base/finding'
import { parseIp, printEndpoint } from '#base/ip'
import { containsIp, isAddressInAny, parsePrefixOrIp } from '#base/prefix'
import { privateRanges } from '#base/special-ranges'
import { joinWithLimit } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import { platformOf } from '#diagnosis/context/platform/detect-platform'
import { accessOfAny } from '#diagnosis/dependencies/access'
import { selectedPods } from '#objects/model/cluster-index'
import { keyOf, refOf } from '#objects/model/meta'
import type { Observation } from '#objects/reports/observation'
import type { Judgement } from './judge-attempt'
import { controlsOf, fixBetweenNodes, judgeControls } from './judge-controls'
import { proxyFor } from './probe-clients'
import { failed } from './probe-observation'
import type { ControlRow, EntrancePlan, PodPlan, ProbeRun } from './probe-plan'

function isIn(ranges: readonly string[], address: string): boolean {
  const ip = parseIp(address)
  return ranges.flatMap((range) => parsePrefixOrIp(range) ?? []).some((range) => ip && containsIp(range, ip))
}

/** `outer` is the response at the entrance. `isExplained` means that a hop behind it fails. */
export function entranceObservations(
  run: ProbeRun,
  outer: Judgement | undefined,
  isExplained: boolean,
): readonly Observation[] {
  const { context, results } = run
  const { entrance, proxy, destinations, ingress } = run.plans
  if (entrance === undefined || results.entrance === undefined) return []
  const { address, error, skipped, networks = [], published = entrance.published } = results.entrance
  const { host, port } = entrance.request
  const client = entrance.pod ? `pod ${keyOf(entrance.pod.meta)}` : 'this machine'
  const connections = { ...entrance.connections, stage: 'load-balancer' } as const
  const seen = (outcome: Observation['outcome'], text: string) => [
    { ...connections, source: 'probe', outcome, text } as const,
  ]
  const ofLookup =
    entrance.pod && error?.problem === 'lookup' && ({ client: refOf(entrance.pod.meta), host, stage: 'name' } as const)
  const cause = { kind: 'other', id: `entrance ${host}` } as const
  const fail = (title: string, message: string, fix: string, isCause = false) => [
    failed(ofLookup || connections, { title, object: entrance.object, message, fix, cause, isCause }),
  ]
  if (skipped !== undefined) return seen('not-tried', skipped)
  const place = printEndpoint(address ?? host, port)
  const expected = joinWithLimit(entrance.published, 3)
  const isElsewhere = address !== undefined && address !== host && published.length > 0 && !published.includes(address)
  const elsewhere = isElsewhere ? `; ${host} resolves to ${address}, and the load balancer has ${expected}` : ''
  const pointIt = `point ${host} to ${expected}, or correct the CDN, NAT or proxy at ${address}`
  if (outer !== undefined) {
    if (outer.fix === undefined || isExplained) return seen('passed', `${client} reaches ${place}${elsewhere}`)
    const needsHeader = results.proxy?.hasProxyHeader === true
    const header = `the proxy answers only ${needsHeader ? 'with' : 'without'} a PROXY header, so set the PROXY protocol alike on it and on the load balancer`
    const usual = `compare the ports, the protocol, the certificate and the health checks of whatever is at ${place} with the Service`
    const message = `${place} ${outer.clause}, unlike the ${proxy ? 'proxy' : 'pods'} behind it${elsewhere}`
    if (isElsewhere) return fail('The name leads elsewhere', message, pointIt)
    const differsInHeader = proxy && needsHeader !== proxy.request.hasProxyHeader
    return fail('The entrance fails the request', message, differsInHeader ? header : usual)
  }
  const rows = controlsOf(results, entrance).filter(({ attempt }) => !attempt.skipped)
  const inside = rows.find(({ varies }) => varies === 'from inside')
  const other = inside?.pod && `pod ${keyOf(inside.pod.meta)}`
  const comparison = inside?.attempt.isConnected ? `, but ${other} can` : `, and neither can ${other}`
  const isLookup = error?.problem === 'lookup'
  const text = `${client} cannot ${isLookup ? `resolve ${host}` : `connect to ${place}`} (${error?.text})${inside ? comparison : ''}${elsewhere}`
  const isInReach = (ip: string): boolean => !isAddressInAny(ip, privateRanges) || isIn(networks, ip)
  const server = proxy ?? destinations[0]?.backends[0]
  if (proxyFor(results.entrance, host)) return seen('not-tried', `${text}; its HTTP proxy was not tried`)
  if (!entrance.pod && !(address === undefined ? published : [address]).some(isInReach))
    return seen('not-tried', `${text}; the entrance may be private`)
  const hop = isLookup && entrance.pod && judgeControls(context, { client: entrance.pod, rows })
  if (hop) return fail(hop.title, hop.message, hop.fix, hop.isCause)
  const resolveIt = `make ${host} resolve to ${expected || 'the load balancer'} for this client`
  if (isLookup) return fail('The name does not resolve', text, resolveIt)
  if (isElsewhere && !inside?.attempt.isConnected) return fail('The name leads elsewhere', text, pointIt)
  // A Service without a working pod refuses connections, and the objects or the pods show that cause.
  if (ingress ? !proxy && ingress.entry.runsOn === 'pods' : isExplained || server === undefined) return []
  const blocked = judgeBlocked(context, entrance, server, rows)
  return fail(blocked.title, text + (blocked.contrast ?? ''), blocked.fix)
}

type Blocked = { readonly title: string; readonly fix: string; readonly contrast?: string }

/** Finds what stops the client, from the settings of the Service and the controls that connected. */
function judgeBlocked(
  context: Context,
  entrance: EntrancePlan,
  server: PodPlan | undefined,
  rows: readonly ControlRow[],
): Blocked {
  const { node, request } = entrance
  const title = 'The entrance does not answer'
  const restriction = restrictionOf(context, entrance, server)
  if (restriction !== undefined) return { title, fix: restriction }
  const firewalls = platformOf(context.cluster).distribution?.outside ?? 'the firewalls and security groups'
  const open = `allow TCP port ${request.port} from this client to ${node ?? 'the load balancer, and from there to the node ports'}; check ${firewalls}`
  const working = rows.filter(({ attempt }) => attempt.isConnected)
  if (working.some(({ varies }) => varies === 'from inside')) {
    const fix = `${open}, and the node’s own INPUT and FORWARD rules`
    return { title: 'Traffic from this client is lost before or on the node', fix }
  }
  const home = server?.pod.nodeName
  if (working.length === 0 || home === undefined) return { title, fix: `${open}, and kube-proxy` }
  return {
    title: `The port fails on ${node}`,
    contrast: `; the same port works on ${home}, which has the pod`,
    fix: `${fixBetweenNodes(context, node, home)}; also check kube-proxy on ${node}`,
  }
}

/** A setting that stops clients outside the cluster and lets pods pass, as a firewall would. */
function restrictionOf(context: Context, { service, node }: EntrancePlan, server?: PodPlan): string | undefined {
  const ip = parseIp('192.0.2.1')
  if (service === undefined || server === undefined || ip === undefined) return undefined
  const { externalTrafficPolicy, loadBalancerSourceRanges: ranges } = service
  const hasLocalPod = selectedPods(context.cluster, service).some((pod) => pod.isReady && pod.nodeName === node)
  if (node !== undefined && externalTrafficPolicy === 'Local' && !hasLocalPod)
    return `externalTrafficPolicy is Local and ${node} has no ready pod: call ${server.pod.nodeName}, or set it to Cluster`
  if (node === undefined && ranges.length > 0 && !ranges.includes('0.0.0.0/0'))
    return `check that loadBalancerSourceRanges (${joinWithLimit(ranges, 3)}) has this client’s address`
  const target = { endpoint: { kind: 'pod', pod: server.pod }, protocol: 'TCP', port: server.port } as const
  const access = accessOfAny(context, [{ kind: 'address', ip }], target)
  return access?.kind === 'denied' && access.policy
    ? `check that ${printRef(access.policy)} allows this client`
    : undefined
}
