/** The access that a pattern or a baseline stands for, with what the platform needs for it. */

import { isGlob, matchesGlob } from '#base/glob'
import type { KnownService } from '#flows/directory'
import { backendsOf } from '#flows/service-backends'
import { calledServiceOfPeer } from '#network/policy/audit/called-service'
import { hasPortNumbers } from '#network/policy/audit/evaluate-flow'
import {
  type AccessEnd,
  type AccessPort,
  type AccessSet,
  accessPort,
  allPorts,
  directions,
  podsIn,
  publicClientEnds,
} from '#policies/access/access'
import { distinctEnds } from '#policies/access/access-text'
import { containsEnd, containsPorts } from '#policies/access/beyond'
import { clusterIpsOf, endsBehind, portsBehind } from '#policies/access/platform-access'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { platformFactsOf } from '#policies/assessment/assessed-access'
import type { Baseline } from '#policies/assessment/baselines'
import { type Assessed, hasDefaultDeny, isHeld, viewOf } from '#policies/assessment/namespace-view'
import { endsOfOwner } from '#policies/decisions/owner-ends'
import { isPods, type Pattern, type PatternEnd } from '#policies/patterns/pattern'
import { ownersOfEnd } from '#policies/patterns/pattern-scope'
import { portsOfPattern } from '#policies/patterns/port-sets'
import { withApiServerPorts } from '#policies/patterns/server-ports'
import { withTunnelPorts } from '#policies/reach/mesh-access'
import { legsOfPattern } from '#policies/reach/pattern-legs'
import { populationOf } from '#policies/reach/population'
import { ownerOfPod, type PodOwner } from '#policies/record/pod-owners'
import { anyNamespace } from '#policies/record/required-labels'
import type { PodInventory } from '#policies/record/select-pods'
import { endOfLabeledPods } from '#policies/store/labeled-ends'
import { endsOfApiServer, endsOfHost } from './chosen-access'

export function accessOfPattern(assessment: ClusterAssessment, pattern: Pattern): readonly AccessSet[] {
  return legsOfPattern(populationOf(assessment), pattern).flatMap((leg) => {
    const clients = leg.client.kind === 'internet' ? publicClientEnds : endsOfPatternEnd(assessment, leg.client)
    const direct = { clients, servers: endsOfPatternEnd(assessment, leg.server), ports: portsOfLeg(assessment, leg) }
    return [direct, ...accessToServices(assessment, leg, direct)]
  })
}

export function accessOfBaseline(inventory: PodInventory, { direction, peer, protocol, port }: Baseline): AccessSet {
  const [everyPod, shared] = [[podsIn(anyNamespace)], endsOfOwner(inventory, peer)]
  const [clients, servers] = direction === 'egress' ? [everyPod, shared] : [shared, everyPod]
  return { clients, servers, ports: [accessPort(protocol, port)] }
}

function endsOfPatternEnd(assessment: ClusterAssessment, end: PatternEnd): readonly AccessEnd[] {
  const { inventory } = assessment
  switch (end.kind) {
    case 'workload':
      return ownersOfEnd(inventory, end).flatMap((owner) => endsOfOwner(inventory, owner))
    case 'labels': {
      const namespaces =
        isGlob(end.namespace) && end.namespace !== anyNamespace
          ? [...populationOf(assessment).namespaces.keys()].filter((name) => matchesGlob(end.namespace, name))
          : [end.namespace]
      // Before its default deny, a namespace gets the rules for each workload that has the labels.
      return [
        ...namespaces.map((namespace) => endOfLabeledPods({ namespace, labels: end.labels })),
        ...ownersOfEnd(inventory, end)
          .filter(({ namespace }) => isHeld(assessment, namespace) && !isClosed(viewOf(assessment, namespace)))
          .flatMap((owner) => endsOfOwner(inventory, owner))
          .filter((own) => !containsEnd(endOfLabeledPods(end), own)),
      ]
    }
    case 'range':
      return [{ kind: 'range', cidr: end.prefix, except: [] }]
    case 'name':
      return [end]
    case 'internet':
      return [{ kind: 'internet' }]
    case 'nodes':
      return distinctEnds(
        inventory.index.nodes.flatMap(({ name, addresses }) =>
          addresses.flatMap((address) => endsOfHost(assessment, address, name)),
        ),
      )
    default:
      return endsOfApiServer(inventory)
  }
}

function isClosed(view: Assessed): boolean {
  return directions.every((direction) => hasDefaultDeny(view, direction))
}

function portsOfLeg(assessment: ClusterAssessment, leg: Pattern): readonly AccessPort[] {
  if (leg.ports?.protocol === undefined) return [allPorts]
  const stated = portsOfPattern(leg)
  const atServer = leg.server.kind === 'api-server' ? withApiServerPorts(assessment.inventory, stated) : stated
  const onWire = isPods(leg.server) ? withTunnelPorts(assessment, atServer) : atServer
  return [...onWire].flatMap(([protocol, ranges]) =>
    ranges.map((range): AccessPort => ({ kind: 'numbers', protocol, ...range })),
  )
}

/** Returns the calls to each Service that leads only to the pattern's servers, under the names that a rule can have for them. */
function accessToServices(
  assessment: ClusterAssessment,
  { server }: Pattern,
  { clients, ports }: AccessSet,
): readonly AccessSet[] {
  const { inventory } = assessment
  const platform = platformFactsOf(assessment)
  if (server.kind === 'api-server') {
    const called = calledServiceOfPeer(inventory.index, { kind: 'api-server', address: '', isService: true }, 443)
    const servers = clusterIpsOf(platform, { addresses: [called?.address ?? ''] })
    return [{ clients, servers, ports: [accessPort('TCP', 443)], direction: 'egress' }]
  }
  if (!isPods(server) || !platform.view?.seesClusterIps) return []
  return servicesOfOwners(inventory, ownersOfEnd(inventory, server)).flatMap((service) =>
    service.ports.flatMap(({ protocol, port }): readonly AccessSet[] => {
      const behind = hasPortNumbers(protocol) ? portsBehind(platform, service, { protocol, port }) : []
      if (!behind.some((one) => containsPorts(ports, [one]))) return []
      return [
        { clients, servers: endsBehind(platform, service), ports: behind, direction: 'egress' },
        { clients, servers: clusterIpsOf(platform, service), ports: [accessPort(protocol, port)], direction: 'egress' },
      ]
    }),
  )
}

/** Returns the Services whose backends all belong to these workloads. */
function servicesOfOwners(inventory: PodInventory, owners: readonly PodOwner[]): readonly KnownService[] {
  const known = new Set(owners)
  return inventory.index.services.filter(({ namespace, selector }) => {
    const pods = selector === null ? [] : backendsOf(inventory.index, namespace, selector)
    return pods.length > 0 && pods.every((pod) => known.has(ownerOfPod(inventory, pod)))
  })
}
