/** The rules that allow a pattern at one of its ends, in the platform's form. */

import { printIp } from '#base/ip'
import { addressBitsOf } from '#base/prefix'
import { policySupportOf } from '#diagnosis/context/platform/plugin-view'
import { backendPortNumbers, backendsOf } from '#flows/service-backends'
import { calledServiceOfPeer } from '#network/policy/audit/called-service'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { Assessed } from '#policies/assessment/namespace-view'
import { theInternet } from '#policies/needs/address-ranges'
import { isPods, type Pattern, type PatternEnd } from '#policies/patterns/pattern'
import { ownersOfEnd, selectorsOfEnd } from '#policies/patterns/pattern-scope'
import { intersectPorts, portsOfPattern, singlePort } from '#policies/patterns/port-sets'
import { withApiServerPorts } from '#policies/patterns/server-ports'
import { ownerOfPod } from '#policies/record/pod-owners'
import type { PeerRule } from '#policies/rules/peer-rules'
import { anyProtocol, type PolicyPort, type RulePeer } from '#policies/rules/rule-draft'
import { rulesOfSeenService } from '#policies/rules/seen-rules'
import { maxListedPorts } from '#policies/store/lines/expand-stated'

export type PatternRules = { readonly rules: readonly PeerRule[]; readonly needsCilium: boolean }

export function rulesOfPattern(
  view: Pick<Assessed, 'context' | 'inventory' | 'policyIndex'>,
  pattern: Pattern,
  direction: Direction,
): PatternRules {
  const other = direction === 'egress' ? pattern.server : pattern.client
  const ports = portsOfRule(view, pattern)
  const rules = [
    ...peersOfEnd(view, other, direction).map((peer) => ({ peer, ports })),
    ...(direction === 'egress' ? rulesOfServices(view, pattern) : []),
  ]
  const isPlatform = other.kind === 'name' || other.kind === 'nodes' || other.kind === 'api-server'
  const isRange = view.policyIndex.semantics.view?.mayIgnoreEndPort === true && ports.some(({ endPort }) => endPort)
  return {
    rules,
    needsCilium: (isPlatform || isRange) && policySupportOf(view.context).hasCiliumPolicies,
  }
}

export function portsOfRule({ inventory }: Pick<Assessed, 'inventory'>, pattern: Pattern): readonly PolicyPort[] {
  const { ports, server } = pattern
  if (ports === undefined || ports.ranges === 'any') return [{ protocol: ports?.protocol ?? anyProtocol, port: 0 }]
  const own = portsOfPattern(pattern)
  return [...(server.kind === 'api-server' ? withApiServerPorts(inventory, own) : own)].flatMap(([protocol, ranges]) =>
    ranges.flatMap(({ from, to }): readonly PolicyPort[] =>
      // Some plugins ignore endPort, so a short range is a list.
      to - from < maxListedPorts
        ? Array.from({ length: to - from + 1 }, (_, at) => ({ protocol, port: from + at }))
        : [{ protocol, port: from, endPort: to }],
    ),
  )
}

function peersOfEnd(
  view: Pick<Assessed, 'context' | 'inventory' | 'policyIndex'>,
  end: PatternEnd,
  direction: Direction,
): readonly RulePeer[] {
  const { inventory, context, policyIndex } = view
  const { hasEntities } = policyIndex.semantics
  if (isPods(end))
    return selectorsOfEnd(inventory, end).map(({ namespace, selector }) => ({
      kind: 'pods',
      namespace,
      labels: selector.matchLabels,
      expressions: selector.matchExpressions,
    }))
  switch (end.kind) {
    case 'name':
      return [{ kind: 'fqdn', name: end.name, address: '' }]
    case 'range':
      return end.prefix.length === addressBitsOf(end.prefix.ip.family)
        ? [{ kind: 'address', address: printIp(end.prefix.ip) }]
        : [{ kind: 'ranges', blocks: [{ kind: 'ipBlock', path: '', cidr: end.prefix, except: [] }] }]
    case 'internet':
      // Cilium knows a client that another node has forwarded only as the world.
      return direction === 'ingress'
        ? [{ kind: 'world', isPublicOnly: true, except: [] }]
        : [theInternet.peer ?? []].flat()
    case 'nodes':
      return inventory.index.nodes.flatMap(({ name, addresses }) =>
        addresses.map((address) => ({ kind: 'host', title: 'node', isNode: true, address, node: name }) as const),
      )
    default: {
      const addresses = [...inventory.index.apiServers.keys()]
      const isEntity = hasEntities && policySupportOf(context).hasCiliumPolicies
      return (isEntity ? [''] : addresses).map((address) => ({ kind: 'api-server', address }))
    }
  }
}

/** Returns a rule for each Service in front of the pattern's server, if the plugin evaluates egress at the ClusterIP. */
function rulesOfServices(
  { inventory, policyIndex }: Pick<Assessed, 'inventory' | 'policyIndex'>,
  pattern: Pattern,
): readonly PeerRule[] {
  const { view } = policyIndex.semantics
  const { server } = pattern
  if (!view?.seesClusterIps) return []
  const seen = { ...inventory, view }
  const { index } = inventory
  if (server.kind === 'api-server') {
    const via = calledServiceOfPeer(index, { kind: 'api-server', address: '', isService: true }, 443)
    return rulesOfSeenService(seen, via, 'TCP') ?? []
  }
  if (!isPods(server)) return []
  const owners = new Set(ownersOfEnd(inventory, server))
  const wanted = portsOfPattern(pattern)
  const rules = index.services.flatMap((service) => {
    const { namespace, name, selector, addresses, deletedAt } = service
    const [address] = addresses
    const pods = selector === null || deletedAt !== null ? [] : backendsOf(index, namespace, selector)
    if (address === undefined || pods.length === 0 || !pods.every((pod) => owners.has(ownerOfPod(inventory, pod))))
      return []
    return service.ports.flatMap(({ protocol, port, targetPort }) => {
      const targets = pods.flatMap((pod) => backendPortNumbers(pod, protocol, targetPort))
      const [own] = [...intersectPorts(singlePort(protocol, targets[0] ?? 0), wanted).keys()]
      const via = calledServiceOfPeer(index, { kind: 'service', address, namespace, name, service, selector }, port)
      return own === 'TCP' || own === 'UDP' || own === 'SCTP' ? (rulesOfSeenService(seen, via, own) ?? []) : []
    })
  })
  return rules
}
