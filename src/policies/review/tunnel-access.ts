/** The access that a rule for a mesh's tunnel port gives beyond one port of one server, as plain data for a summary. */

import { distinctValues } from '#base/distinct-values'
import { isPlainRoute, routesBetween, type WireRoute } from '#network/istio/wire-routes'
import { type Assessed, hasDefaultDeny } from '#policies/assessment/namespace-view'
import { memberOfWaypoint, meshEndOf, portsOfRoute, waypointsIn } from '#policies/reach/mesh-access'
import { possiblePeersOf } from '#policies/reach/neighbors'
import { type Member, type Population, populationOf, presentOwnersOf } from '#policies/reach/population'
import type { WideAccess } from './wide-access'

export function describeTunnelAccess(view: Assessed): readonly WideAccess[] {
  if (view.inventory.mesh === undefined || !hasDefaultDeny(view, 'ingress')) return []
  const population = populationOf(view)
  const waypoints = new Set(waypointsIn(population).map(({ owner }) => owner))
  const servers = presentOwnersOf(view.inventory).filter(({ namespace }) => namespace === view.namespace)
  return servers.flatMap((owner) => {
    const clients = possiblePeersOf(population, 'ingress', owner).flatMap((peer) =>
      waypoints.has(peer) ? [] : population.podsOf(peer),
    )
    return distinctValues(
      population
        .podsOf(owner)
        .flatMap((server) => clients.flatMap((client) => accessBetween(population, client, server))),
    )
  })
}

function accessBetween(population: Population, client: Member, server: Member): readonly WideAccess[] {
  return routesBetween(population.inventory.mesh, meshEndOf(client), meshEndOf(server))
    .filter((route) => isWide(route) && portsOfRoute(population, client, server, route).unknown.size > 0)
    .map(({ waypoint }) => ({
      breadth: 'every-port',
      direction: 'ingress',
      subject: server.title,
      peer: waypoint
        ? `each client of ${memberOfWaypoint(population, waypoint).title}`
        : 'each allowed client in the mesh',
      ports: null,
      through: waypoint ? 'waypoint' : 'tunnel',
    }))
}

/**
 * True for a route through the mesh that opens more than single ports.
 * A policy of the mesh that limits a tunnel leaves only single ports.
 */
function isWide(route: WireRoute): boolean {
  return !isPlainRoute(route) && (route.waypoint !== undefined || route.ports.some(({ from, to }) => from < to))
}
