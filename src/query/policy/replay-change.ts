/** Replays recorded flows against a proposed change. */

import type { Finding } from '#base/finding'
import { addToGroup } from '#base/group-by'
import type { FlowCoverage } from '#diagnosis/checks/change/changed-connections'
import type { Context } from '#diagnosis/context/context'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import type { FlowReplayResult, ProposedChange } from '#diagnosis/verdict/change/check-change'
import { type Directory, emptyDirectory, joinDirectories } from '#flows/directory'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import type { ObservedFlow } from '#flows/observed-flow'
import { type RunningAudit, startAudit } from '#network/policy/audit/audit'
import { endpointPairsOfFlow, type FlowEvaluator } from '#network/policy/audit/evaluate-flow'
import { collectEvidence, type Evidence } from '#policies/assessment/collect-evidence'
import { deniedSettingsOf } from '#policies/assessment/denied-settings'
import { describeCutOffNeeds, type JudgedRecord, judgeRecord } from '#policies/assessment/judge-record'
import { describeCutOff, isSilent } from '#policies/coverage/silent-workloads'
import type { Need } from '#policies/needs/need'
import type { FlowQuery } from '#policies/record/flow-query'
import { createFlowCollector } from '#policies/record/gather-flows'
import { ownerOfPod } from '#policies/record/pod-owners'
import { buildPodInventory } from '#policies/record/select-pods'
import { createFlowJudge } from '#policies/standing/judge-flows'
import { isWorseVerdict } from '#policies/standing/judge-need'
import type { Decisions } from '#policies/store/decisions'
import { noDecisions } from '#policies/store/decisions'
import { countFlows, keyOfFlow } from './count-flows'

/** The cluster before or after the change. */
type State = RunningAudit & { readonly known: Directory; readonly collection: FlowQuery<Evidence> }

/** Counts the flows that the current policies do not already deny, except those that the user has denied and the obsolete ones. */
export function replayFlows(
  { before, after }: ProposedChange,
  directory: Directory = emptyDirectory,
  decisions: Decisions = noDecisions,
): FlowQuery<FlowReplayResult> {
  const [old, next] = [stateOf(before, directory), stateOf(after, directory)]
  const counter = countFlows(after, next.known)
  const newlyDenied = new Map<string, ObservedFlow[]>()
  const recorded = { ingress: new Set<string>(), egress: new Set<string>() }
  let undecided = 0
  return {
    add(flows) {
      old.collection.add(flows)
      next.collection.add(flows)
      const passing: ObservedFlow[] = []
      for (const flow of flows) {
        const today = old.judge(flow).kind
        if (today === 'denied') continue
        const later = next.judge(flow).kind
        const hasWorked = flow.decision !== 'DROP'
        if (today === 'allowed' && later === 'unknown') undecided++
        if (today === 'allowed' && hasWorked) noteRecorded(recorded, old.evaluator, flow)
        if (hasWorked && later === 'denied') addToGroup(newlyDenied, keyOfFlow(next.evaluator, flow), flow)
        else passing.push(flow)
      }
      counter.add(passing)
    },
    finish(findings) {
      const judged = judgeRecord(next.collection.finish(findings), decisions)
      for (const flows of newlyDenied.values()) if (!flows.slice(0, 1).every(judged.isSettled)) counter.add(flows)
      const { audit, coverage, denied } = counter.finish(findings)
      const cutOff =
        judged.cutOff.length === 0 ? [] : newlyCutOff(judgeRecord(old.collection.finish(findings), decisions), judged)
      return {
        audit: { ...audit, coverage },
        undecided,
        recorded,
        cutOff: describeCutOffNeeds(judged, cutOff, denied),
        silent: silentClients(old.evaluator, next.evaluator, recorded),
      }
    },
  }
}

function stateOf(context: Context, directory: Directory): State {
  const known = joinDirectories(directoryOfCluster(context.cluster), directory)
  const audit = startAudit(preparedPoliciesOf(context).policyIndex, known, (one) => createFlowJudge(one, context))
  return { ...audit, known, collection: collectEvidence(context, {}, known) }
}

function noteRecorded(
  recorded: Readonly<Record<keyof FlowCoverage, Set<string>>>,
  evaluator: FlowEvaluator,
  flow: ObservedFlow,
): void {
  for (const { source, target } of endpointPairsOfFlow(evaluator, flow)) {
    recorded.ingress.add(target.name)
    // Capture covers both directions of a pod, so a direction without flows had no traffic.
    const { name } = flow.direction === 'EGRESS' ? source : target
    recorded.ingress.add(name)
    recorded.egress.add(name)
  }
}

/** A need that only the change creates, such as that of a new backend, is cut off by it unless the client's call fails already. */
function newlyCutOff(before: JudgedRecord, after: JudgedRecord): readonly Need[] {
  const callOf = ({ source, port, protocol }: Need): string => `${source.key} ${port}/${protocol}`
  const failingCalls = new Set(before.cutOff.map(callOf))
  return after.cutOff.filter((need) => {
    const old = before.needs.all.get(need.key)
    return old === undefined
      ? !failingCalls.has(callOf(need))
      : isWorseVerdict(before.verdictOf(old), after.verdictOf(need))
  })
}

/** The flows of a server say nothing about a client that did not run. */
function silentClients(
  old: FlowEvaluator,
  next: FlowEvaluator,
  recorded: FlowCoverage,
): readonly Omit<Finding, 'code' | 'severity'>[] {
  const inventory = buildPodInventory(createFlowCollector(next.index), 'networkpolicy')
  const owners = [...inventory.byKey.values()]
  const recording = [...old.ends.own.values()].flat().map(({ end }) => ({ ...end, namespace: end.namespace ?? '' }))
  const peers = [...old.ends.peers.values()]
    .flat()
    .flatMap(({ end }) => (end.identity.kind === 'pod' ? end.identity : []))
  const active = new Set([...recording, ...peers].map((pod) => ownerOfPod(inventory, pod)))
  const servers = owners.filter(
    ({ key }) => recorded.ingress.has(key) || recorded.ingress.has(key.replace('/Pod/', '/')),
  )
  const change = { before: old.policyIndex, after: next.policyIndex, servers }
  return describeCutOff(inventory, change, (owner) => isSilent(owner) && !active.has(owner))
}

export function withDecisions(change: ProposedChange, decisions: Decisions): ProposedChange {
  return { ...change, deniedSettings: deniedSettingsOf(change.after, decisions) }
}
