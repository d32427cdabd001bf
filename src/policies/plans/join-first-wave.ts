/** Moves Portolan's policies for every pod into the sync wave of the policies that depend on them, and back. */

import { isScalar } from 'yaml'
import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import type { CompiledPolicy } from '#network/policy/rules/policy-rule'
import { type Baseline, idOfBaseline, takenBaselines } from '#policies/assessment/baselines'
import type { Assessed, NamespaceFiles } from '#policies/assessment/namespace-view'
import { patternsWith, type StatedPattern } from '#policies/decisions/stated-patterns'
import { findNode, parseNode } from '#policies/files/edit-yaml'
import { type Edits, editPolicy } from './edit-policy'
import { type PatternView, partsOfPattern } from './pattern-parts'
import { isWrittenByPortolan, syncWaveAnnotation } from './write-rules'

type WaveView = NamespaceFiles & Pick<Assessed, 'unlabeledPod' | 'policies' | 'policyIndex'>

/**
 * Moves the policies for every pod to Argo CD's first sync wave.
 * With a baseline, only these policies allow DNS and the shared peers.
 * Argo CD starts a later wave only once the first is healthy, which a workload that is isolated without them never becomes.
 * A wave that the user has chosen stays.
 */
export function joinFirstWave(view: WaveView, edits: Edits): void {
  replaceWave(view, { from: '1', to: '0' }, edits)
}

type Withdrawn = { readonly baselines?: readonly Baseline[]; readonly pattern?: StatedPattern }

/**
 * Undoes `joinFirstWave` when the last baseline or pattern with a rule for every pod is withdrawn.
 * `view` still has the withdrawn rules.
 */
export function leaveFirstWave(
  view: WaveView & PatternView & Pick<Assessed, 'inventory'>,
  { baselines = [], pattern }: Withdrawn,
  edits: Edits,
): void {
  const general = policiesForEveryPod(view)
  const hasGeneralRule = (stated: StatedPattern): boolean =>
    partsOfPattern(view, stated).some(({ policy }) => general.includes(policy))
  if (pattern !== undefined && !hasGeneralRule(pattern)) return
  const withdrawn = new Set(baselines.map(idOfBaseline))
  const isNeeded =
    takenBaselines(view).some((baseline) => !withdrawn.has(idOfBaseline(baseline))) ||
    patternsWith(view, 'allow').some((stated) => stated.id !== pattern?.id && hasGeneralRule(stated))
  if (!isNeeded) replaceWave(view, { from: '0', to: '1' }, edits)
}

function policiesForEveryPod(view: WaveView): readonly CompiledPolicy[] {
  const { policies, policyIndex, unlabeledPod } = view
  return policies.filter(
    (policy) =>
      isWrittenByPortolan(view, policy) && policyIndex.semantics.matchSubject(policy.subject, unlabeledPod.of),
  )
}

function replaceWave(view: WaveView, { from, to }: { readonly from: string; readonly to: string }, edits: Edits): void {
  for (const [{ source }] of groupBy(policiesForEveryPod(view), (policy) => printRef(policy.source.object)).values())
    editPolicy(view, edits, source.object, (text, root) => {
      const wave = findNode(parseNode(text), [...root, 'metadata', 'annotations', syncWaveAnnotation])
      if (!isScalar(wave) || wave.value !== from || !wave.range) return undefined
      const [start, end] = wave.range
      return text.slice(0, start) + text.slice(start, end).replace(from, to) + text.slice(end)
    })
}
