/** Evaluates the policies for the hop from a visitor to the proxy of a route, with the ends that the trace of `path` gives them. */

import { type Ip, parseIp, printIp } from '#base/ip'
import type { Context } from '#diagnosis/context/context'
import { printEntrance } from '#diagnosis/context/entrances/evaluate-entrance'
import { contextWithMesh } from '#diagnosis/context/mesh'
import { realNodesOf } from '#diagnosis/context/platform/agents'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { classOf } from '#network/policy/evaluate/classify'
import type { Entrance } from '#network/policy/evaluate/endpoint'
import { behindEntrance } from '#network/policy/evaluate/entrance'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { EntryPoint } from '#network/routes/entry-point'
import { containerPortOf, type Front, frontOf } from '#network/routes/listeners'
import { sampleRequest } from '#network/routes/sample-request'
import { selectedPods } from '#objects/model/cluster-index'
import { nodeIps } from '#objects/model/node'
import { isFromManifest } from '#objects/model/pod'
import { serviceAddresses } from '#objects/model/service'
import type { Access } from './dependency'
import { askedBy } from './parse-client'
import { destinationThrough } from './parse-destination'
import { resolveDependency } from './resolve-dependency'
import { accessOfUntracedVisit } from './untraced-visit'
import {
  admittedAddresses,
  fixOfVisit,
  maxAddresses,
  publicVisitors,
  sourceRangeAddresses,
  subjectOfVisit,
  type Visit,
  type VisitorAccess,
} from './visit'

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
  const visit = { pod, port: target, visitor, service: front?.service }
  const entrances = entrancesOf(context, visit, front, port).filter(
    (entrance) => behindEntrance(context.cluster, entrance, 'TCP', 'outside').length > 0,
  )
  if (entrances.length === 0) return accessOfUntracedVisit(context, visit)
  const results = entrances.map((entrance) => accessAt(context, visit, entrance))
  const closed = results.find((one) => one?.kind === 'closed')
  if (closed === undefined) return results.find((one) => one !== undefined)
  const other = entrances.find((_entrance, at) => results[at]?.kind !== 'closed')
  if (other === undefined) return closed
  const doubt = `The input does not show whether visitors call that address or ${printEntrance(other)}`
  return { ...closed, kind: 'doubtful', reason: `${closed.reason}. ${doubt}` }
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

function accessAt(context: Context, visit: Visit, entrance: Entrance): VisitorAccess | undefined {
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
  const [anyone] = (visit.visitor ? [visit.visitor] : publicVisitors).filter((ip) => ip.family === family).map(accessOf)
  if (anyone?.kind === 'ok') return undefined
  if (anyone?.kind === 'unknown') return anyone
  const others = (visit.visitor ? [] : [...admittedAddresses(context, visit), ...sourceRangeAddresses(visit)])
    .filter((ip) => ip.family === family)
    .map(accessOf)
  const denial = [anyone, ...others].find((one) => one?.kind === 'denied')
  const isOpenToSome = others.some((one) => one !== undefined && one.kind !== 'denied')
  // The source ranges of the Service stop the public address before any policy.
  if (denial === undefined || (isOpenToSome && anyone === undefined)) return undefined
  return {
    kind: isOpenToSome ? 'limited' : 'closed',
    reason: `${subjectOfVisit(visit, isOpenToSome)} the proxy at ${printEntrance(entrance)}: ${denial.reason}`,
    fix: fixOfVisit(context, visit),
  }
}

/** Whether the routes stay available if port 80 is closed. Something in front of the proxy often ends TLS for a route without a certificate. */
export function servesHttps(context: Context, entry: EntryPoint): boolean {
  const mayUseTls = [...entry.candidates.values()]
    .flat()
    .some((one) => one.listener === undefined || sampleRequest(one, '')?.isTls !== false)
  return (
    mayUseTls && containerPortOf(entry, 443) !== undefined && accessOfVisitors(context, entry, 443)?.kind !== 'closed'
  )
}
