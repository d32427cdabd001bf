/** The settings of workloads whose connections the user has denied. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import type { Context } from '#diagnosis/context/context'
import type { DeclaredConnection } from '#diagnosis/dependencies/declared-connections'
import { seenConnectionsOf } from '#diagnosis/dependencies/seen-connections'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import { refOf } from '#objects/model/meta'
import { isDecided } from '#policies/decisions/decided-needs'
import { needSourcesOf } from '#policies/needs/build-needs'
import { addDeclaredNeeds } from '#policies/needs/declared-needs'
import { trafficOfDeclared } from '#policies/needs/declared-traffic'
import type { Need } from '#policies/needs/need'
import { withoutPolicies } from '#policies/record/flow-engine'
import type { Decisions } from '#policies/store/decisions'
import { collectEvidence } from './collect-evidence'

/** The settings, as `OBJECT PATH`, of which the user has denied every connection. */
export function deniedSettingsOf(given: Context, decisions: Decisions): ReadonlySet<string> {
  if (decisions.all.length === 0) return new Set()
  const context = withoutPolicies(given)
  const evidence = collectEvidence(given, {}, directoryOfCluster(given.cluster)).finish([])
  const sources = needSourcesOf(given, evidence)
  const bySetting = groupBy(
    seenConnectionsOf(context),
    ({ resolution: { dependency } }) => `${printRef(refOf(dependency.from))} ${dependency.path}`,
  )
  const isDenied = (connections: readonly DeclaredConnection[]): boolean => {
    const needs = new Map<string, Need>()
    addDeclaredNeeds(
      needs,
      sources,
      connections.flatMap((connection) => trafficOfDeclared(context, connection, true)),
    )
    return needs.size > 0 && [...needs.values()].every((need) => isDecided({ ...evidence, decisions }, need))
  }
  return new Set([...bySetting].flatMap(([setting, connections]) => (isDenied(connections) ? setting : [])))
}
