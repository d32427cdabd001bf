/** Judges the declared connections under a draft's policies, as the ledger does. */
import type { Context } from '#diagnosis/context/context'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { type DeclaredConnection, printDeclaration } from '#diagnosis/dependencies/declared-connections'
import type { Resolution } from '#diagnosis/dependencies/dependency'
import { seenConnectionsOf } from '#diagnosis/dependencies/seen-connections'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import { addDeclaredNeeds } from '#policies/needs/declared-needs'
import { trafficOfDeclared } from '#policies/needs/declared-traffic'
import type { Need } from '#policies/needs/need'
import { buildPodInventory } from '#policies/record/select-pods'
import { createTrafficRecord } from '#policies/record/traffic-record'
import { judgeNeed } from './judge-need'
import { createJudging } from './judging'

export type DeclaredVerification = { readonly connections: number; readonly denied: readonly string[] }

/** `drafted` has only the draft's policies. Only the connections to pods count, and only if the draft selects an end. */
export function verifyDeclared(
  context: Context,
  drafted: Context,
  isWanted: (connection: DeclaredConnection) => boolean = () => true,
): DeclaredVerification {
  const { base } = preparedPoliciesOf(drafted)
  const record = createTrafficRecord(directoryOfCluster(context.cluster))
  const inventory = buildPodInventory(record.collector, 'networkpolicy')
  const judging = createJudging({ inventory, ends: record.collector.ends, isPluginUnknown: false }, base)
  const sources = { ...judging, record, since: 0, probePortsOf: () => [] }
  const isSelected = (need: Need): boolean =>
    judging
      .usesOf(need)
      .some(
        ({ pair }) =>
          policiesSelecting(base, 'ingress', pair.target.of).policies.length +
            policiesSelecting(base, 'egress', pair.source.of).policies.length >
          0,
      )
  const judged = new Set<Resolution>()
  const denied = new Map<Resolution, string>()
  for (const connection of seenConnectionsOf(context)) {
    const { callee, resolution, port, protocol } = connection
    if (callee.kind !== 'pod' || resolution.dependency.doubt === 'discovery' || !isWanted(connection)) continue
    const needs = new Map<string, Need>()
    // The applied policies know the clients of such a port better than a guess does.
    addDeclaredNeeds(
      needs,
      sources,
      trafficOfDeclared(context, connection, true).filter(({ kept }) => kept === undefined),
    )
    for (const need of [...needs.values()].filter(isSelected)) {
      judged.add(resolution)
      if (!denied.has(resolution) && judgeNeed(sources, need).kind === 'denied')
        denied.set(resolution, `${printDeclaration(connection)} (to ${resolution.name?.name} on ${port}/${protocol})`)
    }
  }
  return { connections: judged.size, denied: [...new Set(denied.values())] }
}
