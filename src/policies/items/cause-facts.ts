/** Says which policies deny a connection, and what the input lacks to judge one. A review with a record leaves this out, because its default deny is the cause. */

import { distinctValues } from '#base/distinct-values'
import { printRef } from '#base/finding'
import { hopsOfPair } from '#network/policy/audit/explain-pair'
import { decideHop } from '#network/policy/evaluate/evaluate-direction'
import type { Assessed } from '#policies/assessment/namespace-view'
import { viewOf } from '#policies/assessment/namespace-view'
import { type Need, sides } from '#policies/needs/need'
import type { Obstacle } from '#policies/standing/judge-need'
import type { Fact } from './facts'
import type { Item } from './item'

export function withCauses<Given extends Item>(view: Assessed, item: Given): Given {
  const causes = item.connections.flatMap((need) => [
    ...view.verdictOf(need).obstacles.flatMap((obstacle) => factsOfObstacle(view, obstacle)),
    ...absentPeerFacts(view, need),
  ])
  return { ...item, facts: [...item.facts, ...distinctValues(causes).slice(0, maxCauses)] }
}

const maxCauses = 4

function factsOfObstacle(view: Assessed, obstacle: Obstacle): readonly Fact[] {
  const { direction } = obstacle
  const policies = obstacle.policies.map((ref) => {
    const policy = printRef(ref)
    const { workspace, assessment } = view
    const home = ref.namespace !== undefined && workspace.has(ref.namespace) ? viewOf(assessment, ref.namespace) : view
    const origin = home.parsed.manifests.get(policy)?.origin
    return { policy, ...(origin && { file: home.root + origin.file, line: origin.line ?? 1 }) }
  })
  return policies.length === 0 ? [] : [{ kind: 'denied-by', direction, policies }, ...servicePortFacts(view, obstacle)]
}

/** A rule often has the port of the Service, and a policy sees only that of the pod. */
function servicePortFacts({ policyIndex }: Assessed, { use: { pair }, direction }: Obstacle): readonly Fact[] {
  const servicePort = pair.target.via?.port
  if (servicePort === undefined || servicePort === pair.port) return []
  const hop = hopsOfPair(policyIndex, { ...pair, port: servicePort })[direction]
  const hasRule = decideHop(policyIndex, direction, hop) === 'allowed'
  return hasRule ? [{ kind: 'rule-has-service-port', servicePort, targetPort: pair.port }] : []
}

function absentPeerFacts({ verdictOf }: Assessed, need: Need): readonly Fact[] {
  const { kind, possible } = verdictOf(need)
  const side = sides.find((one) => need[one].owner === undefined)
  if (kind !== 'unknown' || possible === undefined || side === undefined) return []
  const [namespace, other] = new Set(possible.examples.map((pair) => pair[side].namespace))
  return [{ kind: 'peer-absent', namespace: namespace && namespace !== '*' && other === undefined ? namespace : null }]
}
