/** Compares the files with the policies that the cluster has now. */

import { printRef } from '#base/finding'
import { memoize } from '#base/memoize'
import type { PolicyEnforcement } from '#diagnosis/context/platform/kind-support'
import { enforcementOf } from '#diagnosis/context/platform/policy-enforcement'
import { unfilteredIpv4EgressOf, unfilteredPodsOf } from '#diagnosis/context/platform/unfiltered-traffic'
import { evaluateEndpointPair } from '#network/policy/audit/evaluate-flow'
import type { EndpointClass } from '#network/policy/evaluate/endpoint'
import { evaluateDirection } from '#network/policy/evaluate/evaluate-direction'
import { rulesAtPort } from '#network/policy/evaluate/port-match'
import { decisionAt } from '#network/policy/evaluate/port-segments'
import { portTableOf } from '#network/policy/evaluate/port-table'
import { policiesSelecting, selectRules } from '#network/policy/evaluate/select-rules'
import type { CompiledPolicy, Direction } from '#network/policy/rules/policy-rule'
import { isOnlyClusterDefault } from '#objects/model/cluster-default'
import { directions } from '#policies/access/access'
import { unappliedPolicies } from '#policies/files/deployed-state'
import type { Need } from '#policies/needs/need'
import { hopOf } from '#policies/standing/judge-need'
import type { Judging } from '#policies/standing/judging'
import { belongsToTrial } from '#policies/trial/list-trials'
import type { ClusterAssessment } from './assess-cluster'
import type { AppliedPolicies } from './enforced-policies'
import { effectiveToday, enforcementOfClaim } from './enforced-policies'
import { type Assessed, unlabeledPodOf, viewOfPolicy } from './namespace-view'

export function isDeniedToday({ today }: Pick<ClusterAssessment, 'today'>, need: Need): boolean {
  if (today.policyIndex.policies.length === 0) return false
  return today.usesOf(need).every(({ pair }) => evaluateEndpointPair(today.evaluator, pair)?.kind === 'denied')
}

type AppliedView = Pick<Assessed, 'unlabeledPod'> & { readonly today: Judging }

/**
 * The directions in which the applied policies, without their trials, isolate a new pod of the namespace and each running workload.
 * A selector with `NotIn` has a pod without labels, and can still leave workloads out.
 */
export function closedToday({ today, unlabeledPod }: AppliedView): readonly Direction[] {
  const { policyIndex, inventory } = today
  const running = (inventory.byLabel.get(unlabeledPod.namespace) ?? []).filter((owner) => owner.running.size > 0)
  return directions.filter((direction) => {
    const isolating = (pod: EndpointClass): readonly CompiledPolicy[] =>
      policiesSelecting(policyIndex, direction, pod).policies.filter(
        ({ isolates, source }) => isolates && !belongsToTrial(policyIndex.cluster, source.object),
      )
    const general = isolating(today.classify(unlabeledPod).of)
    const isIsolated = (pod: EndpointClass): boolean =>
      general.some(({ subject }) => policyIndex.semantics.matchSubject(subject, pod)) || isolating(pod).length > 0
    return general.length > 0 && running.every((owner) => isIsolated(today.endpointOf(owner).of))
  })
}

/** True if the applied policy of `namespace *` is the only default deny of a namespace. */
export function isClosedOnlyByDefault({ today, unlabeledPod }: AppliedView): boolean {
  const { policyIndex, classify } = today
  const policies = directions
    .flatMap((direction) => policiesSelecting(policyIndex, direction, classify(unlabeledPod).of).policies)
    .flatMap(({ isolates, source }) =>
      isolates && !belongsToTrial(policyIndex.cluster, source.object) ? source.object : [],
    )
  return isOnlyClusterDefault(policyIndex.cluster, policies)
}

/**
 * The directions of `closedToday` that no applied rule, such as that of a trial, opens to everyone on every port.
 * A policy that the cluster ignores closes nothing.
 */
export function enforcedToday(assessed: AppliedPolicies & AppliedView): readonly Direction[] {
  const [today, { unlabeledPod }] = [effectiveToday(assessed), assessed]
  const { policyIndex, classify } = today
  const ends = {
    subject: classify(unlabeledPod).of,
    peer: unlabeledPodOf(today, 'any namespace').of,
    locality: 'apart',
  } as const
  const isOpenAt = (direction: Direction, port: number): boolean => {
    const decision = decisionAt(portTableOf(policyIndex, direction, ends).protocols.TCP, port)
    if (decision !== 'unknown') return decision === 'allowed'
    // A denial of some addresses does not close what a rule opens to everyone.
    const rules = rulesAtPort(selectRules(policyIndex, direction, ends), { protocol: 'TCP', port })
    return rules.some(({ rule, isCertain }) => isCertain && rule.action === 'allow')
  }
  return closedToday({ today, unlabeledPod }).filter(
    (direction) => ![1, 65_535].every((port) => isOpenAt(direction, port)),
  )
}

/** Whether the cluster enforces the default deny of a namespace: the applied one, or else that of the files. */
export function enforcementOfNamespace(assessed: Assessed): PolicyEnforcement {
  const { unlabeledPod, policyIndex, today } = assessed
  const closed = closedToday(assessed)
  if (closed.length > 0) {
    const enforcement = enforcementOfClaim(
      assessed,
      (policies) => closedToday({ today: policies, unlabeledPod }).length === closed.length,
      assessed.namespace,
    )
    if (enforcement.answer !== 'yes') return enforcement
    const { cluster } = today.policyIndex
    const ofEgress = closed.includes('egress') ? unfilteredIpv4EgressOf(cluster) : undefined
    // The answer of a cluster-wide policy says nothing about the pods of one namespace.
    return unfilteredPodsOf(cluster).get(assessed.namespace) ?? ofEgress ?? enforcement
  }
  const written = directions.flatMap((direction) => policiesSelecting(policyIndex, direction, unlabeledPod.of).policies)
  return enforcementOf(today.policyIndex.cluster, {
    namespace: assessed.namespace,
    kind: written.find(({ isolates }) => isolates)?.source.object.kind ?? 'NetworkPolicy',
  })
}

const editedPoliciesOf = memoize(
  ({ today, parsed, namespace }: Pick<Assessed, 'namespace' | 'parsed' | 'today'>): readonly string[] =>
    unappliedPolicies(today.policyIndex.cluster, parsed, namespace),
)

/**
 * An applied policy that decides a need in another way than the files. It is `dropped` from the files, or they never had it and
 * its owner is `unknown`, or its file is `edited`, or the reviewed change has `changed` it.
 */
export type AppliedDifference = {
  readonly policy: string
  readonly allows: boolean
  readonly state: 'dropped' | 'unknown' | 'edited' | 'changed'
}

export function appliedDifferencesOf(assessed: Assessed, need: Need): readonly AppliedDifference[] {
  const { today, leftOut } = assessed
  const { policyIndex } = today
  if (policyIndex.policies.length === 0) return []
  const { obstacles } = assessed.verdictOf(need)
  const allowing = directions.flatMap((direction) =>
    today.usesOf(need).flatMap(({ pair }) => {
      const { rules } = evaluateDirection(policyIndex, direction, hopOf(policyIndex, need, pair, direction))
      return rules.map(({ policy }) => ({ policy, name: printRef(policy.source.object) }))
    }),
  )
  const edited = (isDeniedToday(assessed, need) ? [] : allowing).filter(
    ({ policy, name }) =>
      obstacles.some(({ direction }) => direction === policy.direction) &&
      editedPoliciesOf(viewOfPolicy(assessed, policy)).includes(name),
  )
  const denying = obstacles.flatMap(({ policies }) => {
    const names = policies.map(printRef)
    return names.every((name) => leftOut.some(({ policy }) => policy === name)) ? names : []
  })
  const pruned = leftOut
    .filter(({ policy }) => allowing.some(({ name }) => name === policy) || denying.includes(policy))
    .map(
      ({ policy, isDropped }): AppliedDifference => ({
        policy,
        allows: !denying.includes(policy),
        state: isDropped ? 'dropped' : 'unknown',
      }),
    )
  // Only the review of a change has files in the place of the applied policies.
  const state = assessed.input.isApplied ? 'changed' : 'edited'
  return [...pruned, ...edited.map(({ name }) => ({ policy: name, allows: true, state }) as const)]
}
