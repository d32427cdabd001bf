/** Evaluates a visit without an address to trace, for each source that the proxy's policies can see. */

import { type Ip, ipToBigint, parseIp, printIp } from '#base/ip'
import type { Context } from '#diagnosis/context/context'
import { realNodesOf } from '#diagnosis/context/platform/agents'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { classifyAddress } from '#flows/address'
import { classOf } from '#network/policy/evaluate/classify'
import type { Endpoint } from '#network/policy/evaluate/endpoint'
import { type ExternalRange, findExternalRanges } from '#network/policy/matrix/external-ranges'
import { nodeIps } from '#objects/model/node'
import { isExposed } from '#objects/model/service'
import { accessOfAny } from './access'
import type { Denial } from './dependency'
import {
  admittedAddresses,
  fixOfVisit,
  maxAddresses,
  nodeMayReplaceSource,
  publicVisitors,
  sourceRangeAddresses,
  subjectOfVisit,
  type Visit,
  type VisitorAccess,
} from './visit'

/** The source is admitted if all of `likely` are, and denied if all of `likely` and `possible` are. */
type Source = { readonly name: string; readonly likely: readonly Endpoint[]; readonly possible?: readonly Endpoint[] }

type Evaluated = {
  readonly name: string
  readonly isDenied: boolean
  /** Absent if the source is admitted. */
  readonly denial: Denial | undefined
  readonly doubt: string | undefined
}

const nodeSource = 'a node'

/** Returns undefined if the policies admit every source, or if nothing leads from outside to the proxy. */
export function accessOfUntracedVisit(context: Context, visit: Visit): VisitorAccess | undefined {
  const sources = sourcesOf(context, visit).map((source) => evaluate(context, visit, source))
  const doubt = sources.find((one) => one.doubt !== undefined)?.doubt
  if (doubt !== undefined) return { kind: 'unknown', reason: doubt }
  const stopped = sources.find(({ denial }) => denial !== undefined)
  if (stopped?.denial === undefined) return undefined
  const { reason } = stopped.denial
  const fix = fixOfVisit(context, visit)
  const names = sources.map(({ name }) => name).join(' or ')
  const hasRanges = admittedAddresses(context, visit).length > 0
  const isOpenToSome = visit.visitor === undefined && stopped === sources[0] && hasRanges
  const denied = `${subjectOfVisit(visit, isOpenToSome)} the proxy: ${reason}`
  const nodes = sources.find(({ name }) => name === nodeSource)
  if (sources.length === 1) return { kind: isOpenToSome ? 'limited' : 'closed', reason: denied, fix }
  if (!isOpenToSome && sources.every(({ isDenied }) => isDenied)) {
    if (nodes !== undefined && realNodesOf(context.cluster).length === 0) {
      const unknown =
        'Only a call that enters at the node of the proxy’s pod gets in, and the input does not show whether the cluster has other nodes'
      return { kind: 'doubtful', reason: `${denied}. ${unknown}`, fix }
    }
    const assumed = hasRanges ? '. The load balancer is assumed to send from a private address' : ''
    return {
      kind: 'closed',
      reason: `${denied}. That holds whether the proxy sees the address of ${names}${assumed}`,
      fix,
    }
  }
  const unknown = `the input does not show whether the proxy sees the address of ${names}`
  // Cilium can keep the identity of a visitor whose address a node replaces.
  const isLikelyClosed = nodes?.isDenied === true && !preparedPoliciesOf(context).base.semantics.hasEntities
  if (isOpenToSome && !isLikelyClosed) return { kind: 'limited', reason: `${denied}. Also, ${unknown}`, fix }
  const shown = isLikelyClosed ? nodes : stopped
  return {
    kind: isLikelyClosed ? 'doubtful' : 'unknown',
    reason: `${unknown}. That of ${shown.name} ${shown.isDenied ? 'is' : 'may be'} denied: ${shown.denial?.reason}`,
    fix,
  }
}

function evaluate(context: Context, { pod, port }: Visit, { name, likely, possible = [] }: Source): Evaluated {
  const accesses = [...likely, ...possible].map((source) =>
    accessOfAny(context, [source], { endpoint: { kind: 'pod', pod }, protocol: 'TCP', port }),
  )
  // The route stage has the authorization of a gateway, which depends on the request.
  const denials = accesses.map((access) => (access?.kind === 'denied' && !access.mesh ? access : undefined))
  const denial = denials.slice(0, likely.length).find((one) => one !== undefined)
  return {
    name,
    denial,
    isDenied: denial !== undefined && !denials.includes(undefined),
    doubt: accesses.find((access) => access?.kind === 'unknown')?.reason,
  }
}

const privateAddresses = ['10.0.0.1', '100.64.0.1', '172.16.0.1', '192.168.0.1', 'fd00::1'].flatMap(
  (text) => parseIp(text) ?? [],
)

const atAddress = (ip: Ip): Endpoint => ({ kind: 'address', ip })

const isInRange = ({ from, to }: ExternalRange, ip: Ip): boolean => from <= ipToBigint(ip) && ipToBigint(ip) <= to

/** The visitor comes first. A load balancer can be a proxy, which sends from the network of the nodes. */
function sourcesOf(context: Context, visit: Visit): readonly Source[] {
  const { pod, port, service, visitor } = visit
  const { policyIndex } = preparedPoliciesOf(context)
  const { family = 'ipv4' } = visitor ?? parseIp(pod.podIPs[0] ?? '') ?? {}
  const ofFamily = (ips: readonly Ip[]): readonly Ip[] => ips.filter((ip) => ip.family === family)
  const visitors = visitor ? [visitor] : ofFamily([...sourceRangeAddresses(visit), ...publicVisitors]).slice(0, 1)
  const ofVisitor = { name: 'the visitor', likely: visitors.map(atAddress) }
  if (service === undefined || !isExposed(service)) {
    const ports = pod.containers.flatMap((container) => container.ports)
    return ports.some(({ containerPort, hostPort }) => containerPort === port && hostPort) ? [ofVisitor] : []
  }
  const ranges = findExternalRanges(policyIndex).seenBy(classOf(policyIndex, { kind: 'pod', pod }), family)
  const inPrivateRanges = ranges
    .map(({ example }) => example)
    .filter((ip) => classifyAddress(printIp(ip)) === 'private')
  const privateIps = [...ofFamily(privateAddresses), ...inPrivateRanges]
  const anyPrivate = privateIps.map(atAddress)
  const realNodes = realNodesOf(context.cluster)
  const ofNodes = ofFamily(realNodes.flatMap((node) => parseIp(nodeIps(node)[0] ?? '') ?? []))
  const besideNodes = ranges
    .filter((range) => ofNodes.some((ip) => isInRange(range, ip)))
    .map((range) => atAddress(privateIps.find((ip) => isInRange(range, ip)) ?? range.example))
  const balancer = {
    name: 'a load balancer',
    likely: anyPrivate,
    ...(besideNodes.length > 0 && { likely: besideNodes, possible: anyPrivate }),
  }
  if (!nodeMayReplaceSource(service)) return [ofVisitor, balancer]
  // The address of a placeholder node means nothing, but Cilium matches any node by its identity.
  const isByAddress = realNodes.length === 0 && !policyIndex.semantics.hasEntities
  const others = [...context.cluster.nodes.values()]
    .filter(({ meta }) => meta.name !== pod.nodeName)
    .slice(0, maxAddresses)
    .map((node): Endpoint => ({ kind: 'node', node }))
  return [ofVisitor, balancer, { name: nodeSource, likely: isByAddress ? anyPrivate : others }]
}
