/** Replays recorded flows against a proposed change. */

import type { Context } from '#diagnosis/context/context'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import type { FlowReplayResult, ProposedChange } from '#diagnosis/verdict/change/check-change'
import { type Directory, emptyDirectory, joinDirectories } from '#flows/directory'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import type { ObservedFlow } from '#flows/observed-flow'
import { type RunningAudit, startAudit } from '#network/policy/audit/audit'
import { endpointPairsOfFlow } from '#network/policy/audit/evaluate-flow'
import { createSettledFlows, deniedSettingsOf } from '#policies/assessment/settled-traffic'
import { describeCutOff, isSilent } from '#policies/coverage/silent-workloads'
import { type Decisions, noDecisions } from '#policies/decisions/decisions'
import type { FlowQuery } from '#policies/record/flow-query'
import { createFlowCollector } from '#policies/record/gather-flows'
import { ownerOfPod } from '#policies/record/pod-owners'
import { buildPodInventory } from '#policies/record/select-pods'
import { createFlowJudge } from '#policies/standing/judge-flows'
import { queryAudit } from './audit'

/** Audits the flows that the current policies do not already deny, except those that the user has denied and the obsolete ones. */
export function replayFlows(
  { before, after }: ProposedChange,
  directory: Directory = emptyDirectory,
  decisions: Decisions = noDecisions,
): FlowQuery<FlowReplayResult> {
  const auditOf = (context: Context): RunningAudit =>
    startAudit(
      preparedPoliciesOf(context).policyIndex,
      joinDirectories(directoryOfCluster(context.cluster), directory),
      (evaluator) => createFlowJudge(evaluator, context),
    )
  const [{ evaluator: old, judge: today }, { evaluator: next, judge: later }] = [auditOf(before), auditOf(after)]
  const audit = queryAudit(after, directory)
  const settled = createSettledFlows(after, next.index, next.ends, decisions)
  const denied: ObservedFlow[] = []
  let undecided = 0
  const recorded = { ingress: new Set<string>(), egress: new Set<string>() }
  return {
    add: (flows) => {
      const open = flows.filter((flow) => {
        const { kind } = today(flow)
        if (kind === 'allowed' && later(flow).kind === 'unknown') undecided++
        for (const { source, target } of kind === 'allowed' && flow.decision !== 'DROP'
          ? endpointPairsOfFlow(old, flow)
          : []) {
          recorded.ingress.add(target.name)
          // Capture covers both directions of a pod, so a direction without flows had no traffic.
          const { name } = flow.direction === 'EGRESS' ? source : target
          recorded.ingress.add(name)
          recorded.egress.add(name)
        }
        const isCutOff = kind !== 'denied' && flow.decision !== 'DROP' && later(flow).kind === 'denied'
        settled.note(flow, isCutOff)
        if (isCutOff) denied.push(flow)
        return kind !== 'denied' && !isCutOff
      })
      audit.add(open)
    },
    finish: (findings) => {
      const { isSettled } = settled.settle()
      audit.add(denied.filter((flow) => !isSettled(flow)))
      const inventory = buildPodInventory(createFlowCollector(next.index), 'networkpolicy')
      const owners = [...inventory.byKey.values()]
      // The flows of a server say nothing about a client that did not run.
      const active = new Set(
        [...old.ends.own.values()]
          .flat()
          .map(({ end }) => ownerOfPod(inventory, { ...end, namespace: end.namespace ?? '' })),
      )
      for (const {
        end: { identity },
      } of [...old.ends.peers.values()].flat())
        if (identity.kind === 'pod') active.add(ownerOfPod(inventory, identity))
      const servers = owners.filter(
        ({ key }) => recorded.ingress.has(key) || recorded.ingress.has(key.replace('/Pod/', '/')),
      )
      const change = { before: old.policyIndex, after: next.policyIndex, servers }
      const cutOff = describeCutOff(inventory, change, (owner) => isSilent(owner) && !active.has(owner))
      return { audit: audit.finish(findings).result, undecided, recorded, cutOff }
    },
  }
}

export function withDecisions(change: ProposedChange, decisions: Decisions): ProposedChange {
  return { ...change, deniedSettings: deniedSettingsOf(change.after, decisions) }
}
