/** For the commands that count flows instead of listing needs: which of them the ledger has as decided or obsolete. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import type { Context } from '#diagnosis/context/context'
import type { DeclaredConnection } from '#diagnosis/dependencies/declared-connections'
import { seenConnectionsOf } from '#diagnosis/dependencies/seen-connections'
import type { Directory } from '#flows/directory'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import { connectedPort, type EndpointPool, localEndpointOf, peerEndpointOf } from '#flows/intern-endpoints'
import type { ObservedFlow } from '#flows/observed-flow'
import { refOf } from '#objects/model/meta'
import { isDecided } from '#policies/decisions/decided-needs'
import type { Decisions } from '#policies/decisions/decisions'
import { buildNeeds, needSourcesOf } from '#policies/needs/build-needs'
import { addDeclaredNeeds } from '#policies/needs/declared-needs'
import { trafficOfDeclared } from '#policies/needs/declared-traffic'
import type { Need } from '#policies/needs/need'
import { addRecordedNeeds } from '#policies/needs/recorded-needs'
import { withoutPolicies } from '#policies/record/flow-engine'
import type { FlowQuery } from '#policies/record/flow-query'
import { addToRecord } from '#policies/record/traffic-record'
import { collectEvidence, type Evidence } from './collect-evidence'

export type SettledFlows = {
  /** Takes every flow, and says whether the policies fail to allow it. */
  readonly note: (flow: ObservedFlow, isInDoubt: boolean) => void
  /** Call it after the last flow. */
  readonly settle: () => {
    readonly isSettled: (flow: ObservedFlow) => boolean
    readonly unsettled: readonly ObservedFlow[]
  }
}

/** It keeps only the flows in doubt, added up, and the last flow of each pod. `ends` must be those of `known`. */
export function createSettledFlows(
  context: Context,
  known: Directory,
  ends: EndpointPool,
  decisions: Decisions,
): SettledFlows {
  let collection: FlowQuery<Evidence> | undefined
  const examples = new Map<string, ObservedFlow>()
  const lastOfPod: ObservedFlow[] = []
  const lastOfPeer: ObservedFlow[] = []
  const keyOfFlow = (flow: ObservedFlow): string =>
    `${localEndpointOf(ends, flow).id} ${peerEndpointOf(ends, flow).id} ${connectedPort(flow)} ${flow.protocol} ${flow.direction}`
  const keepLast = (last: ObservedFlow[], id: number, flow: ObservedFlow): void => {
    if (flow.lastSeen > (last[id]?.lastSeen ?? 0)) last[id] = flow
  }
  // Without the objects' workloads and without decisions, nothing can be settled.
  const canSettle = known.workloads.length > 0 || decisions.all.length > 0
  return {
    note(flow, isInDoubt) {
      if (isInDoubt) examples.set(keyOfFlow(flow), flow)
      if (!canSettle) return
      if (isInDoubt) {
        collection ??= collectEvidence(context, {}, known)
        collection.add([flow])
      } else {
        keepLast(lastOfPod, localEndpointOf(ends, flow).id, flow)
        if (flow.peer?.kind === 'pod') keepLast(lastOfPeer, peerEndpointOf(ends, flow).id, flow)
      }
    },
    settle() {
      if (collection === undefined) return { isSettled: () => false, unsettled: [...examples.values()] }
      collection.add([...Object.values(lastOfPod), ...Object.values(lastOfPeer)])
      const isSettled = settledIn(collection.finish([]), decisions)
      const unsettled = new Map([...examples].filter(([, flow]) => !isSettled(flow)))
      return { isSettled: (flow) => !unsettled.has(keyOfFlow(flow)), unsettled: [...unsettled.values()] }
    },
  }
}

function settledIn(evidence: Evidence, decisions: Decisions): (flow: ObservedFlow) => boolean {
  const { all } = buildNeeds(evidence.context, evidence)
  const sources = needSourcesOf(evidence.context, evidence)
  const isSettled = (key: string): boolean => {
    const need = all.get(key)
    return (
      need !== undefined &&
      (need.obsolete !== undefined ||
        need.unevaluated?.kind === 'exempt' ||
        isDecided({ ...evidence, decisions }, need))
    )
  }
  return (flow) => {
    const collector = { ...evidence.record.collector, facts: [], pings: new Map() }
    const record = { collector, ownNode: { ...collector, facts: [] }, setAside: new Map() }
    const own = new Map<string, Need>()
    addToRecord(record, flow)
    addRecordedNeeds(own, { ...sources, record })
    return own.size > 0 && [...own.keys()].every(isSettled)
  }
}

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
