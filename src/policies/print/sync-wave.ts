/** The sync wave in which Argo CD applies the default deny. */

import { isScalar } from 'yaml'
import { refOf } from '#objects/model/meta'
import type { Compilation } from '#policies/compile/compile'
import type { CompiledRule } from '#policies/compile/compiled-rule'
import { findNode, parseNode } from '#policies/files/edit-yaml'
import type { Edits } from '#policies/reconcile/edit-policy'
import { editPolicy } from '#policies/reconcile/edit-policy'
import type { FileView } from '#policies/reconcile/own-policies'
import { isDefaultDeny, isUnlocked } from '#policies/reconcile/own-policies'
import type { PolicyFolder } from '#policies/reconcile/target'
import { policiesOfFolder } from '#policies/reconcile/target'

export const syncWaveAnnotation = 'argocd.argoproj.io/sync-wave'

export const firstWave = '0'

/**
 * Returns the first wave if the workloads depend on a rule for every pod, and otherwise the second.
 * Argo CD starts a later wave only once the first is healthy, which a workload that is isolated without that rule never becomes.
 */
export function waveOf({ rules }: Pick<Compilation, 'rules'>): string {
  const isDependedOn = ({ home, lookup, permits }: CompiledRule): boolean =>
    home.kind === 'namespace' && lookup === undefined && permits.some(({ facts }) => facts.by !== 'platform')
  return [...rules.values()].some(isDependedOn) ? firstWave : '1'
}

/** A wave that the user has chosen stays. */
export function replaceWave(
  view: FileView & Pick<PolicyFolder, 'files'>,
  { from, to }: { readonly from: string; readonly to: string },
  edits: Edits,
): void {
  if (from === to) return
  const refs = policiesOfFolder(view)
    .filter(isDefaultDeny)
    .map(({ meta }) => refOf(meta))
  for (const ref of refs.filter((one) => isUnlocked(view, one)))
    editPolicy(view, edits, ref, (text, root) => {
      const wave = findNode(parseNode(text), [...root, 'metadata', 'annotations', syncWaveAnnotation])
      if (!isScalar(wave) || wave.value !== from || !wave.range) return undefined
      const [start, end] = wave.range
      return text.slice(0, start) + text.slice(start, end).replace(from, to) + text.slice(end)
    })
}
