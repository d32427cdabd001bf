/** Matrix rows from Ingress and Gateway API routes to the workloads behind their Services. */
import { groupBy } from '#base/group-by'
import type { EndpointSlice } from '#model/endpoint-slice'
import { keyOf } from '#model/meta'
import type { Protocol } from '#model/service'
import type { Party } from '#policy/evaluate/endpoint'
import { rulesAt } from '#policy/evaluate/port-match'
import { classOf } from '#policy/evaluate/prepare-policies'
import { layLane } from '#policy/evaluate/select-rules'
import { backendPort, isPermitted } from '#services/plan/route-backends'
import { printConnections } from '../connection-text'
import type { Lanes } from './class-connections'
import type { MatrixRow, RouteEnd, WorkloadEnd } from './matrix'
import { type Backend, joinPorts, type OpenPorts, routesByService, stateOf } from './service-rows'

export function routeRows(
  lanes: Lanes,
  workloads: readonly WorkloadEnd[],
  slices: readonly EndpointSlice[],
): readonly MatrixRow[] {
  const { cluster } = lanes.world
  const servicePorts = routesByService(lanes, slices)
  const podOf = (party: Party): object => (party.kind === 'pod' ? party.pod : party)
  const owners = new Map(workloads.flatMap((end) => end.members.map((party) => [podOf(party), end] as const)))
  return [...cluster.routes.values()].flatMap((route) => {
    const { meta } = route
    const src: RouteEnd = { kind: 'route', name: `${keyOf(meta)}[${meta.kind}]`, namespace: meta.namespace }
    const targets = route.backends.flatMap((reference) => {
      const service = cluster.services.get(keyOf(reference))
      const port =
        service && isPermitted(cluster, route, reference) ? backendPort(route, reference, service) : undefined
      const resolved = servicePorts.get(keyOf(reference))?.find(({ name }) => name === port?.name)
      return resolved?.backends.map((backend) => ({ ...backend, protocol: resolved.protocol })) ?? []
    })
    return [...groupBy(targets, ({ party }) => owners.get(podOf(party)))].flatMap(([dst, backends]) => {
      const ports: Record<Access, OpenPorts> = { allowed: new Map(), unknown: new Map(), denied: new Map() }
      for (const backend of backends) {
        const ranges = ports[accessTo(lanes, backend)]
        ranges.set(backend.protocol, [
          ...(ranges.get(backend.protocol) ?? []),
          { from: backend.port, to: backend.port },
        ])
      }
      const conn = printConnections({ allowed: joinPorts(ports.allowed), unknown: joinPorts(ports.unknown) })
      return dst === undefined || conn === '' ? [] : [{ src, dst, conn }]
    })
  })
}

type Access = 'allowed' | 'unknown' | 'denied'

/**
 * A route does not name the pods of its proxy. A port is allowed if an unlabeled pod in another namespace can reach it,
 * and unknown if a rule opens it to specific peers.
 */
function accessTo(lanes: Lanes, backend: Backend & { readonly protocol: Protocol }): Access {
  const { party, protocol, port } = backend
  if (party.kind !== 'pod') return 'unknown'
  const meta = { ...party.pod.meta, namespace: '(proxy)', labels: {} }
  const proxy: Party = { kind: 'pod', pod: { ...party.pod, meta, podIPs: [], hostNetwork: false }, namespaceLabels: {} }
  const state = stateOf(lanes, proxy, backend)
  if (state !== 'denied') return state
  const { world } = lanes
  const lane = layLane(world, 'ingress', {
    subject: classOf(world, party),
    peer: classOf(world, proxy),
    nearness: 'apart',
  })
  const matched = lane.policies.flatMap((policy) =>
    policy.rules.map((rule) => ({ policy, rule, peers: [], isCertain: false })),
  )
  return rulesAt({ ...lane, matched }, { protocol, port }).some(({ rule }) => rule.action === 'allow')
    ? 'unknown'
    : 'denied'
}
