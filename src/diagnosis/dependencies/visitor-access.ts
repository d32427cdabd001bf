/** Evaluates the policies for the hop from a visitor to the proxy of a route, with the ends that the trace of `path` gives them. */

import { type Ip, parseIp, printIp } from '#base/ip'
import { parsePrefixOrIp } from '#base/prefix'
import type { Context } from '#diagnosis/context/context'
import { printEntrance } from '#diagnosis/context/entrances/evaluate-entrance'
import { contextWithMesh } from '#diagnosis/context/mesh'
import { realNodesOf } from '#diagnosis/context/platform/agents'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { internetAddresses } from '#diagnosis/context/targets/target-syntax'
import { classOf } from '#network/policy/evaluate/classify'
import { decideConnection } from '#network/policy/evaluate/decide-connection'
import type { Endpoint, Entrance } from '#network/policy/evaluate/endpoint'
import { behindEntrance } from '#network/policy/evaluate/entrance'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import { findExternalRanges } from '#network/policy/matrix/external-ranges'
import type { EntryPoint } from '#network/routes/entry-point'
import { containerPortOf, type Front, frontOf } from '#network/routes/listeners'
import { selectedPods } from '#objects/model/cluster-index'
import { keyOf } from '#objects/model/meta'
import { nodeIps } from '#objects/model/node'
import { isFromManifest, type Pod } from '#objects/model/pod'
import { isExposed, serviceAddresses } from '#objects/model/service'
import { accessOfAny } from './access'
import type { Access } from './dependency'
import { askedBy } from './parse-client'
import { destinationThrough } from './parse-destination'
import { resolveDependency } from './resolve-dependency'

/**
 * - `closed`: no visitor gets in, by any way.
 * - `doubtful`: that holds for only some ways, or the input shows no address to trace.
 * - `limited`: only the visitors with certain addresses get in.
 */
export type VisitorAccess = { readonly kind: 'closed' | 'doubtful' | 'limited' | 'unknown'; readonly reason: string }

/** `pod` and `port` are those of the proxy. */
type Visit = { readonly pod: Pod; readonly port: number; readonly visitor: Ip | undefined }

/** Without `visitor`, any address can call. It returns undefined if the policies admit the visitors, or if none calls the proxy's pods. */
export function accessOfVisitors(
  given: Context,
  entry: EntryPoint,
  port: number,
  visitor?: Ip,
): VisitorAccess | undefined {
  const context = contextWithMesh(given)
  const { policyIndex } = preparedPoliciesOf(context)
  const front = frontOf(entry, port)
  const pods = (front ? selectedPods(context.cluster, front.service) : entry.pods).filter(({ isReady }) => isReady)
  const pod = pods.find(
    (one) =>
      !one.hostNetwork &&
      policiesSelecting(policyIndex, 'ingress', classOf(policyIndex, { kind: 'pod', pod: one })).policies.length > 0,
  )
  const target = containerPortOf(entry, port)
  if (pod === undefined || target === undefined) return undefined
  const visit = { pod, port: target, visitor }
  const entrances = entrancesOf(context, visit, front, port)
  if (entrances.length === 0) return front && isExposed(front.service) ? untracedAccess(context, visit) : undefined
  const results = entrances.map((entrance) => accessAt(context, visit, front, entrance))
  const closed = results.find((one) => one?.kind === 'closed')
  if (closed === undefined) return results.find((one) => one !== undefined)
  return results.every((one) => one?.kind === 'closed') ? closed : { ...closed, kind: 'doubtful' }
}

/** Returns the addresses of the proxy's Service, or else its host port, or else its node port beside the pod and on another node. */
function entrancesOf({ cluster }: Context, visit: Visit, front: Front | undefined, port: number): readonly Entrance[] {
  const at = (texts: readonly (string | undefined)[], number: number): readonly Entrance[] =>
    texts.flatMap((text) => parseIp(text ?? '') ?? []).map((ip) => ({ ip, port: number }))
  const nodes = realNodesOf(cluster)
  const own = nodes.find(({ meta }) => meta.name === visit.pod.nodeName)
  if (own === undefined || isFromManifest(visit.pod)) return []
  const ofHost = at([nodeIps(own)[0]], port).filter((one) => behindEntrance(cluster, one, 'TCP')[0]?.kind === 'pod')
  if (front === undefined) return ofHost
  const {
    service,
    port: { nodePort, port: number },
  } = front
  const published = serviceAddresses(service).filter((address) => !service.clusterIPs.includes(address))
  if (published.length > 0 && number === port) return at(published.slice(0, maxAddresses), port)
  // A load balancer without an IP address can call the node port, or the pods themselves.
  const isByNodePort = nodePort === port || (service.type === 'NodePort' && ofHost.length === 0)
  if (nodePort === undefined || !isByNodePort) return ofHost
  const other = service.externalTrafficPolicy === 'Local' ? undefined : nodes.find((node) => node !== own)
  return at(
    [own, other].map((node) => node && nodeIps(node)[0]),
    nodePort,
  )
}

const maxAddresses = 4

function accessAt(
  context: Context,
  visit: Visit,
  front: Front | undefined,
  entrance: Entrance,
): VisitorAccess | undefined {
  const { family } = entrance.ip
  const [behind] = behindEntrance(context.cluster, entrance, 'TCP', 'outside')
  if (behind === undefined) return undefined
  const accessOf = (ip: Ip): Access | undefined => {
    const client = { kind: 'outside', name: printIp(ip), endpoints: [{ kind: 'address', ip }] } as const
    const dependency = { ...askedBy(context, client), ...destinationThrough({ ...behind, entrance }) }
    const { outcome, policyDoubt, results = [] } = resolveDependency(context, dependency)
    if (policyDoubt !== undefined) return { kind: 'unknown', reason: policyDoubt }
    // The route stage has the authorization of a gateway, which depends on the request.
    if (outcome.kind === 'denied') return outcome.mesh ? { kind: 'ok' } : outcome
    return results.find(({ access }) => access?.kind === 'ok')?.access
  }
  const ofRanges = (front?.service.loadBalancerSourceRanges ?? []).flatMap((text) => parsePrefixOrIp(text)?.ip ?? [])
  const [anyone] = (visit.visitor ? [visit.visitor] : publicVisitors).filter((ip) => ip.family === family).map(accessOf)
  if (anyone?.kind === 'ok') return undefined
  if (anyone?.kind === 'unknown') return anyone
  const others = (visit.visitor ? [] : [...admittedAddresses(context, visit), ...ofRanges.slice(0, maxAddresses)])
    .filter((ip) => ip.family === family)
    .map(accessOf)
  const denial = [anyone, ...others].find((one) => one?.kind === 'denied')
  const isOpenToSome = others.some((one) => one !== undefined && one.kind !== 'denied')
  // The source ranges of the Service stop the public address before any policy.
  if (denial === undefined || (isOpenToSome && anyone === undefined)) return undefined
  const subject = isOpenToSome
    ? 'only some addresses reach'
    : visit.visitor
      ? `${printIp(visit.visitor)} does not reach`
      : 'visitors do not reach'
  return {
    kind: isOpenToSome ? 'limited' : 'closed',
    reason: `${subject} the proxy at ${printEntrance(entrance)}: ${denial.reason}`,
  }
}

const publicVisitors = internetAddresses.client.flatMap((text) => parseIp(text) ?? [])

/** Returns an address of each of the first ranges that the policies admit to the proxy. */
function admittedAddresses(context: Context, { pod, port }: Visit): readonly Ip[] {
  const { policyIndex } = preparedPoliciesOf(context)
  const target = classOf(policyIndex, { kind: 'pod', pod })
  const isAdmitted = (ip: Ip): boolean => {
    const source = classOf(policyIndex, { kind: 'address', ip }).id
    return decideConnection(policyIndex, { source, target: target.id, protocol: 'TCP', port }) !== 'denied'
  }
  const ranges = findExternalRanges(policyIndex)
  return (['ipv4', 'ipv6'] as const).flatMap((family) =>
    ranges
      .seenBy(target, family)
      .map(({ example }) => example)
      .filter(isAdmitted)
      .slice(0, maxAddresses),
  )
}

/** The policies can see a visitor, a load balancer or another node, so only the denial of all of them is reported. */
function untracedAccess(context: Context, visit: Visit): VisitorAccess | undefined {
  const { pod, port } = visit
  if (admittedAddresses(context, visit).length > 0) return undefined
  const node = [...context.cluster.nodes.values()].find(({ meta }) => meta.name !== pod.nodeName)
  const sources: readonly Endpoint[] = [
    ...publicVisitors.slice(0, 1).map((ip) => ({ kind: 'address', ip }) as const),
    ...(node === undefined ? [] : [{ kind: 'node', node } as const]),
  ]
  const denial = accessOfAny(context, sources, { endpoint: { kind: 'pod', pod }, protocol: 'TCP', port })
  if (denial?.kind !== 'denied' || denial.mesh) return undefined
  return { kind: 'doubtful', reason: `the proxy admits no address outside the cluster: ${denial.reason}` }
}

export function fixForVisitors(entry: EntryPoint, port: number): string {
  const service = frontOf(entry, port)?.service
  const fix = `allow the addresses of the visitors with an ipBlock, on port ${containerPortOf(entry, port)} of the proxy’s pods`
  return service?.externalTrafficPolicy === 'Cluster'
    ? `${fix}. A node can replace those with its own, so also allow the nodes, or set externalTrafficPolicy: Local in Service ${keyOf(service.meta)}`
    : fix
}
