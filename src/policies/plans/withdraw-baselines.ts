/** Undoes a baseline. The connections that depended on it become items again. */

import { hopsOfPair } from '#network/policy/audit/explain-pair'
import type { AuditEndpoint } from '#network/policy/audit/flow-endpoints'
import { rulesAtPort } from '#network/policy/evaluate/port-match'
import { selectRules } from '#network/policy/evaluate/select-rules'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { type Baseline, idOfBaseline, oppositeOf, pairOfBaseline } from '#policies/assessment/baselines'
import { type Assessed, isHeld, unlabeledPodOf } from '#policies/assessment/namespace-view'
import { decisionsFile } from '#policies/decisions/decisions'
import { removeDecisionLines } from '#policies/decisions/decisions-text'
import type { RulePart } from '#policies/items/item'
import { narrowestOf } from '#policies/items/rule-parts'
import type { Judging } from '#policies/standing/judging'
import { type Edited, editPolicies, joinPaths } from './edit-workspace'
import { leaveFirstWave } from './join-first-wave'
import { removeParts } from './remove-parts'
import { isWrittenByPortolan } from './write-rules'

export function withdrawBaselines(given: ClusterAssessment, baselines: readonly Baseline[]): Edited {
  const held = [...given.workspace.keys()].filter((namespace) => isHeld(given, namespace))
  const edited = editPolicies(given, held, (view, edits) => {
    const parts = baselines.flatMap((baseline) => [
      ...partsFor(view, baseline, view.unlabeledPod, baseline.direction),
      ...(baseline.peer.namespace === view.namespace
        ? partsFor(view, baseline, unlabeledPodOf(view, 'any namespace'), oppositeOf(baseline.direction))
        : []),
    ])
    removeParts(view, parts, edits)
    leaveFirstWave(view, { baselines }, edits)
  })
  const workspace = new Map(edited.workspace)
  const paths = new Map<string, ReadonlySet<string>>()
  for (const [namespace, input] of workspace) {
    const { text = '' } = input.decisions
    const rest = removeDecisionLines(text, baselines.map(idOfBaseline))
    if (rest === text) continue
    workspace.set(namespace, { ...input, decisions: { ...input.decisions, text: rest } })
    if (held.includes(namespace)) paths.set(namespace, new Set([decisionsFile]))
  }
  return { workspace, paths: joinPaths(edited.paths, paths) }
}

/**
 * Returns the parts of Portolan's rules that allow a baseline for this pod.
 * A rule without peers admits more than pods, so it is not the baseline's.
 */
function partsFor(
  view: Judging & Pick<Assessed, 'namespace' | 'parsed'>,
  baseline: Baseline,
  pod: AuditEndpoint,
  direction: Direction,
): readonly RulePart[] {
  const { policyIndex } = view
  const { ends, at } = hopsOfPair(policyIndex, pairOfBaseline(view, baseline, pod))[direction]
  return narrowestOf(
    rulesAtPort(selectRules(policyIndex, direction, ends), at).filter(
      ({ policy, rule }) =>
        rule.action === 'allow' && rule.peers !== 'any' && rule.ports !== 'any' && isWrittenByPortolan(view, policy),
    ),
  )
}
