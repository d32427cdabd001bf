/** Finds the rules that let the example of a search through. */

import { tunnelPorts } from '#network/istio/membership'
import { rulesAtPort } from '#network/policy/evaluate/port-match'
import { selectRules } from '#network/policy/evaluate/select-rules'
import type { Direction } from '#network/policy/rules/policy-rule'
import { directions } from '#policies/access/access'
import { singlePort } from '#policies/patterns/port-sets'
import type { Example } from '#policies/reach/find-possible'
import { carryingRoute, memberOfWaypoint } from '#policies/reach/mesh-access'
import type { Population } from '#policies/reach/population'
import type { RulePart } from './item'
import { peerParts } from './rule-parts'

type RulesOfExample = {
  /** Each end that is a pod. It has no parts if no policy isolates it. */
  readonly ends: readonly {
    readonly direction: Direction
    readonly namespace: string | undefined
    readonly parts: readonly RulePart[]
  }[]
  /** Set if a service mesh carries the example. `port` is the one that the server's rule has. */
  readonly mesh: { readonly port: number; readonly waypoint: string | null } | undefined
}

export function rulesOfExample(population: Population, example: Example): RulesOfExample {
  const [[protocol, [{ from: port } = { from: 0 }]] = ['TCP', []] as const] = example.ports
  const { policyIndex } = population
  const route = carryingRoute(population, example.client, example.server, singlePort(protocol, port))
  const relay = route?.waypoint && memberOfWaypoint(population, route.waypoint)
  const wirePort = route?.wirePort ?? port
  const ends = directions.flatMap((direction) => {
    const [subject, peer] = direction === 'egress' ? [example.client, example.server] : [example.server, example.client]
    if (subject.of.kind !== 'pod') return []
    const selected = selectRules(policyIndex, direction, {
      subject: subject.of,
      peer: (relay ?? peer).of,
      locality: 'apart',
    })
    const at = { protocol, port: relay && direction === 'egress' ? tunnelPorts.Istio : wirePort }
    const rules = rulesAtPort(selected, at).filter(({ rule }) => rule.action === 'allow')
    return {
      direction,
      namespace: subject.of.namespace,
      parts: rules.flatMap(({ policy, rule, peers }) => peerParts(policy, rule, peers)),
    }
  })
  return { ends, mesh: route && { port: wirePort, waypoint: relay?.title ?? null } }
}
