/** Judges a need again with the packets that it has in a mesh, where those differ from the recorded or declared ones. */

import { addToGroup } from '#base/group-by'
import { memoize } from '#base/memoize'
import { workloadOfPod } from '#flows/pod-workload'
import { enrolledPodsOf, type Mesh } from '#network/istio/enrollment'
import { isEnrolled, tunnelPorts } from '#network/istio/membership'
import { isWaypoint, nameOfWaypoint, type Waypoint, waypointOf } from '#network/istio/waypoints'
import {
  carriesPort,
  isPlainRoute,
  keyOfPackets,
  routesBetween,
  servicesByPort,
  type WireRoute,
} from '#network/istio/wire-routes'
import type { EndpointPair } from '#network/policy/audit/denials'
import type { AuditEndpoint } from '#network/policy/audit/flow-endpoints'
import type { Need } from '#policies/needs/need'
import { endpointOfAssumedPod } from '#policies/record/revisions'
import type { Later } from './judge-deployed'
import { judgeNeed } from './judge-need'
import type { ClassifiedUse, Judging } from './judging'

/** All needs of an enrollment have this one reason, so that they are one item. */
export const enrollmentChange = {
  why: 'a service mesh gives these pods other ports and peers, and no rule allows those yet',
  change: 'mesh',
} as const

const departure = {
  why: 'the pods leave their service mesh, and no rule allows their own ports yet',
  change: 'no mesh',
} as const

/** Evaluates the packets that a need has after a change of enrollment. Returns nothing if they stay the same. */
export function judgeEnrollment(judging: Judging, need: Need): readonly Later[] {
  const { mesh } = judging.inventory
  if (mesh === undefined || need.protocol !== 'TCP' || need.bundle?.isStandard) return []
  return [...judgeOtherPackets(judging, mesh, need), ...judgeLostWaypoint(judging, mesh, need)]
}

function judgeOtherPackets(judging: Judging, mesh: Mesh, need: Need): readonly Later[] {
  const byRoute = judging
    .usesOf(need)
    .flatMap(({ pair: seen, lastSeen }) =>
      otherPacketsOf(judging, mesh, seen).map((legs) => legs.map((pair): ClassifiedUse => ({ pair, lastSeen }))),
    )
  const uses = byRoute.flat()
  if (uses.length === 0) return []
  const { kind, obstacles } = judgeNeed(judging, need, uses)
  const leavesMesh = (end: AuditEndpoint): boolean =>
    enrolledPodsOf(mesh, end).some(({ membership, isPresent }) => !isPresent && !isEnrolled(membership))
  const isLeaving = uses.every(({ pair }) => leavesMesh(pair.source) || leavesMesh(pair.target))
  const selectors = { source: undefined, target: undefined }
  return [
    {
      uses,
      isPartlyAllowed: byRoute.some((legs) => judgeNeed(judging, need, legs).kind === 'allowed'),
      obstacles: obstacles.map((obstacle) => ({ ...obstacle, selectors })),
      ...((kind === 'denied' || kind === 'unknown') && (isLeaving ? departure : enrollmentChange)),
    },
  ]
}

const lostWaypoint = {
  why: 'calls stop using this waypoint, and the record does not show which Services the client called (state each call as a pattern, and then accept this item)',
  change: 'no waypoint',
} as const

/** Returns a doubt if the client of a waypoint has no rule for its next route to some server behind that waypoint. */
function judgeLostWaypoint(judging: Judging, mesh: Mesh, need: Need): readonly Later[] {
  const uses = judging.usesOf(need).flatMap(({ pair: seen, lastSeen }) => {
    const { endpoint } = seen.target
    if (endpoint.kind !== 'pod' || !isWaypoint(endpoint.pod) || seen.port !== tunnelPorts.Istio) return []
    const servers = serversByWaypoint(judging).get(nameOfWaypoint(endpoint.pod)) ?? []
    return servers
      .filter(({ of }) => of !== seen.source.of)
      .flatMap((target) => reroutedPacketsOf(judging, mesh, { ...seen, target }))
      .map((pair): ClassifiedUse => ({ pair, lastSeen }))
  })
  if (uses.length === 0) return []
  const { kind } = judgeNeed(judging, need, uses)
  return [
    { uses, obstacles: [], isPartlyAllowed: false, ...((kind === 'denied' || kind === 'unknown') && lostWaypoint) },
  ]
}

const serversByWaypoint = memoize(({ inventory: { mesh, byKey }, endpointOf }: Judging) => {
  const found = new Map<string, AuditEndpoint[]>()
  if (mesh === undefined) return found
  for (const server of [...byKey.values()].map((owner) => endpointOf(owner))) {
    const waypoints = enrolledPodsOf(mesh, server).flatMap(({ pod }) =>
      [undefined, ...servicesByPort(mesh.present, pod).values()]
        .flat()
        .flatMap((service) => waypointOf(mesh.present, pod, service) ?? []),
    )
    for (const { pod } of new Set(waypoints)) addToGroup(found, nameOfWaypoint(pod), server)
  }
  return found
})

/** Returns the next packets of the calls that a waypoint relays now, if they differ from the present ones. */
function reroutedPacketsOf(judging: Judging, mesh: Mesh, pair: EndpointPair): readonly EndpointPair[] {
  const routes = routesBetween(mesh, pair.source, pair.target).filter(({ isUsual }) => isUsual)
  return servedPortsOf(mesh, pair.target).flatMap((port) => {
    const own = routes.filter((route) => carriesPort(route, port))
    const present = own.filter(({ isPresent }) => isPresent)
    if (present.every(({ waypoint }) => waypoint === undefined)) return []
    return own
      .filter((route) => !present.map(keyOfPackets).includes(keyOfPackets(route)))
      .flatMap((route) => packetsOf(judging, { ...pair, port }, route))
  })
}

/** Returns the packets of each route that the pair does not show. */
function otherPacketsOf(judging: Judging, mesh: Mesh, pair: EndpointPair): readonly (readonly EndpointPair[])[] {
  const { source, target, port } = pair
  if ([source, target].some(({ endpoint }) => endpoint.kind !== 'pod' || isWaypoint(endpoint.pod))) return []
  const routes = routesBetween(mesh, source, target).filter(({ isUsual }) => isUsual || target.via === undefined)
  const isTunnel = routes.some(({ wirePort }) => wirePort === port)
  // The record does not show which ports a tunnel has carried.
  return (isTunnel ? servedPortsOf(mesh, target) : [port]).flatMap((served) => {
    const own = routes.filter((route) => carriesPort(route, served) && route.decision !== 'denied')
    const known = own.filter((route) => (isTunnel ? route.isPresent : isPlainRoute(route))).map(keyOfPackets)
    const others = new Map(own.map((route) => [keyOfPackets(route), route]))
    return [...others].flatMap(([key, route]) =>
      known.includes(key) ? [] : [packetsOf(judging, { ...pair, port: served }, route)],
    )
  })
}

/** The TCP ports of a server's Services and of its application's containers. */
function servedPortsOf(mesh: Mesh, server: AuditEndpoint): readonly number[] {
  const ports = enrolledPodsOf(mesh, server).flatMap(({ pod }) => [
    ...servicesByPort(mesh.present, pod).keys(),
    ...pod.containers
      .flatMap(({ name, ports: own }) => (/^(?:istio|linkerd)-proxy$/.test(name) ? [] : own))
      .flatMap(({ protocol, containerPort }) => (protocol === 'TCP' ? containerPort : [])),
  ])
  return [...new Set(ports)]
}

function packetsOf(judging: Judging, pair: EndpointPair, { wirePort, waypoint }: WireRoute): readonly EndpointPair[] {
  // The client's proxy chooses the backend, so no packet has the address of the Service.
  const { via: _via, ...target } = pair.target
  const last = { source: pair.source, target, protocol: pair.protocol, port: wirePort ?? pair.port }
  if (waypoint === undefined) return [last]
  const relay = endpointOfWaypoint(judging, waypoint)
  return [
    { ...last, target: relay, port: tunnelPorts.Istio },
    { ...last, source: relay },
  ]
}

function endpointOfWaypoint(
  { policyIndex, inventory }: Judging,
  { pod: { meta }, isAssumed }: Waypoint,
): AuditEndpoint {
  const { namespace, name, labels } = meta
  const workload = isAssumed ? { kind: 'Deployment', name } : workloadOfPod(meta)
  return endpointOfAssumedPod(inventory, policyIndex, { namespace, name, workload, labels })
}
