/** The declared connections as the network plugin sees them: on a mesh's port, at the cluster's own proxy, or under the queried name. */

import { type Context, memoizePerObjects } from '#diagnosis/context/context'
import { contextWithMesh, isProxied, meshVerdictOf } from '#diagnosis/context/mesh'
import { canAllowNames } from '#diagnosis/context/platform/plugin-view'
import { tunnelPorts } from '#network/istio/membership'
import type { CalledService } from '#network/policy/evaluate/endpoint'
import { calledServiceOf } from '#network/policy/evaluate/evaluate-policies'
import { addressConnections } from './address-connections'
import { connectionsOf, type DeclaredConnection, declaredConnectionsOf } from './declared-connections'
import { queriedName } from './look-up'
import { podOfSet, podSetOfPod } from './pod-sets'
import { ownProxyCall } from './resolve-external'
import { scrapeConnections } from './scrape-connections'

/** Includes IP addresses and scrape annotations. */
export const seenConnectionsOf = memoizePerObjects((context): readonly DeclaredConnection[] =>
  declaredConnectionsOf(context)
    .flatMap((connection) => {
      const { caller, callee, resolution } = connection
      if (callee.kind !== 'external') return connection
      const call = ownProxyCall(context, resolution)
      if (call !== undefined) return connectionsOf(context, caller, call)
      const host = canAllowNames(context) ? queriedName(context, resolution) : callee.host
      return { ...connection, callee: { ...callee, host } }
    })
    .concat(addressConnections(context), scrapeConnections(context.cluster))
    .flatMap((connection) => onWire(context, connection)),
)

function onWire(context: Context, connection: DeclaredConnection): readonly DeclaredConnection[] {
  const { caller, callee, protocol, port, resolution } = connection
  const [pod] =
    caller.kind === 'workload'
      ? [podOfSet(caller.workload)]
      : caller.kind === 'route'
        ? caller.proxies
        : caller.kind === 'scraper'
          ? caller.pods
          : []
  if (pod === undefined || callee.kind !== 'pod' || typeof port !== 'number') return [connection]
  // A copy stands for another replica, because a pod's call to itself has no tunnel.
  const ends = { source: { kind: 'pod', pod: { ...pod } }, target: callee } as const
  const call = { ...ends, protocol, port, service: resolution.service }
  const { wirePort = port, waypoint } = meshVerdictOf(contextWithMesh(context), call) ?? {}
  const relay = waypoint && podSetOfPod(context.cluster, waypoint.pod)
  if (waypoint === undefined || relay === undefined)
    return [wirePort === port ? connection : { ...connection, port: wirePort }]
  // The waypoint is not behind the Service, and does not look up its name.
  const { service: _service, ...toWaypoint } = resolution
  const { name: _name, ...fromWaypoint } = resolution
  return [
    { ...connection, callee: { ...callee, pod: waypoint.pod }, port: tunnelPorts.Istio, resolution: toWaypoint },
    { ...connection, caller: { kind: 'workload', workload: relay }, port: wirePort, resolution: fromWaypoint },
  ]
}

/** Undefined unless a workload's own packets go to a ClusterIP. A proxy chooses the backend itself. */
export function calledServiceOfDeclared(
  context: Context,
  { caller, callee, protocol, servicePort, resolution }: DeclaredConnection,
): CalledService | undefined {
  if (caller.kind !== 'workload' || callee.kind !== 'pod') return undefined
  const source = { kind: 'pod', pod: podOfSet(caller.workload) } as const
  const call = { source, target: callee, protocol, service: resolution.service, servicePort: servicePort?.port }
  return calledServiceOf({ ...call, isThroughService: !isProxied(context, source) }, undefined)
}
