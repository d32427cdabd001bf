/** Evaluates a pair of endpoints on the ports of a pattern. `policy reach` and the guarantees both depend on it. */

import type { PortRanges } from '#network/policy/evaluate/connection-set'
import { intersectPorts, subtractPorts, unitePorts } from '#policies/patterns/port-sets'
import { applicationPortsBetween } from './mesh-access'
import type { Member, Population } from './population'
import { exposedOwnersOf, type ForwardedPorts, portsByWays } from './ways'

/**
 * Returns which of these ports the client may reach on the server, and which are unknown. `way` is set if no direct call works.
 * Traffic between a pod and its own node bypasses policy, so the two ends are taken to be on different nodes.
 */
export function evaluatePair(
  population: Population,
  client: Member,
  server: Member,
  ports: PortRanges,
): ForwardedPorts {
  const all = applicationPortsBetween(population, client, server)
  const direct = { allowed: intersectPorts(all.allowed, ports), unknown: intersectPorts(all.unknown, ports) }
  if (server.owner === undefined || !exposedOwnersOf(population).has(server.owner)) return direct
  const { way, ...forwarded } = portsByWays(population, client, server, subtractPorts(ports, direct.allowed))
  if (way === undefined) return direct
  const allowed = unitePorts(direct.allowed, forwarded.allowed)
  const unknown = subtractPorts(unitePorts(direct.unknown, forwarded.unknown), allowed)
  return { allowed, unknown, way: direct.allowed.size === 0 ? way : undefined }
}
