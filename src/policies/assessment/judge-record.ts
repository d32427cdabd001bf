/** Judges the recorded connections under one set of policies as the review does, for the commands that edit no files. */

import { memoize } from '#base/memoize'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { printInstant } from '#flows/instant'
import type { ObservedFlow } from '#flows/observed-flow'
import type { CutOffConnection } from '#network/policy/audit/cut-off'
import { isPing } from '#policies/access/access'
import { buildNeeds, needSourcesOf } from '#policies/needs/build-needs'
import { type ClusterNeeds, hasWorked, type Need } from '#policies/needs/need'
import { addRecordedNeeds, type NeedSources } from '#policies/needs/recorded-needs'
import { withCilium } from '#policies/record/flow-engine'
import { addToRecord } from '#policies/record/traffic-record'
import type { NeedVerdict } from '#policies/standing/judge-need'
import { createLedger } from '#policies/standing/ledger'
import { type Standing, standingOf } from '#policies/standing/standing'
import type { Decisions } from '#policies/store/decisions'
import { assumeProbes } from './assume-probes'
import type { Evidence } from './collect-evidence'

export type JudgedRecord = {
  readonly needs: ClusterNeeds
  readonly verdictOf: (need: Need) => NeedVerdict
  /** The connections that have worked and that the policies deny, unless the user denied them or they have ended. */
  readonly cutOff: readonly Need[]
  /** A flow to a Service has one need for each backend. */
  readonly needsOf: (flow: ObservedFlow) => readonly Need[]
  /** True if nothing of this flow is left to decide, whatever the policies do to the recorded pods. */
  readonly isSettled: (flow: ObservedFlow) => boolean
}

/** Builds the needs of the record, and evaluates them under the policies among the evidence's objects. */
export function judgeRecord(collected: Evidence, decisions: Decisions): JudgedRecord {
  const evidence = assumeProbes(collected)
  const isPluginUnnamed = evidence.context.environment.policyEngine.source === 'default'
  const context = isPluginUnnamed && evidence.isFromCilium ? withCilium(evidence.context) : evidence.context
  const needs = buildNeeds(context, evidence)
  const isPluginUnknown = isPluginUnnamed && !evidence.isFromCilium
  const { base: policies } = preparedPoliciesOf(context)
  const { verdictOf } = createLedger({ ...evidence, isPluginUnknown }, needs, policies)
  const deciding = { ...evidence, decisions, verdictOf }
  const standing = memoize((need: Need): Standing => standingOf(deciding, need))
  const sources = needSourcesOf(context, evidence)
  const needsOf = memoize((flow: ObservedFlow) => needKeysOf(sources, flow).flatMap((key) => needs.all.get(key) ?? []))
  const isOpen = (need: Need): boolean => standing(need) === 'denied' || standing(need) === 'unknown'
  // Kubernetes leaves ICMP to the network plugin, and only Cilium has a rule that would allow it.
  const canBeAllowed = (need: Need): boolean => !isPing(need) || policies.semantics.hasEntities
  return {
    needs,
    verdictOf,
    cutOff: [...needs.all.values()].filter(
      (need) => hasWorked(need) && canBeAllowed(need) && standing(need) === 'denied',
    ),
    needsOf,
    isSettled: (flow) => needsOf(flow).length > 0 && !needsOf(flow).some(isOpen),
  }
}

function needKeysOf(sources: NeedSources, flow: ObservedFlow): readonly string[] {
  const collector = { ...sources.record.collector, facts: [], pings: new Map() }
  const record = {
    ...sources.record,
    collector,
    ownNode: { ...collector, facts: [] },
    proxied: new Map(),
    setAside: new Map(),
  }
  const needs = new Map<string, Need>()
  addToRecord(record, flow)
  addRecordedNeeds(needs, { ...sources, record })
  return [...needs.keys()]
}

/**
 * Describes each need that is cut off, with the policies that deny it.
 * `deniedFlows` has at least one flow of each pair of pods that the policies deny.
 */
export function describeCutOffNeeds(
  { verdictOf, needsOf }: JudgedRecord,
  cutOff: readonly Need[],
  deniedFlows: readonly ObservedFlow[],
): readonly CutOffConnection[] {
  const withDeniedFlows = new Set(deniedFlows.flatMap(needsOf))
  return cutOff.map((need) => ({
    client: need.source.title,
    server: need.target.title,
    port: need.port,
    protocol: need.protocol,
    lastSeen: printInstant(need.lastSeen),
    hasDeniedFlows: withDeniedFlows.has(need),
    denials: (['egress', 'ingress'] as const).flatMap((direction) => {
      const obstacle = verdictOf(need).obstacles.find((one) => one.direction === direction)
      return obstacle === undefined ? [] : { direction, policies: obstacle.policies }
    }),
  }))
}
