/** The trials that a cluster has when an apply begins. */

import { groupBy } from '#base/group-by'
import {
  isOfBridge,
  printEndCommand,
  subjectAnnotation,
  trialLabel,
  untilAnnotation,
} from '#policies/trial/trial-marks'
import { isOnTrial } from './build-bridge'
import { ownerMark } from './ownership'
import type { PolicyObject } from './policy-object'

export type OpenTrial = {
  readonly subjects: readonly string[]
  /** The earliest date of its policies. */
  readonly until: string | null
  readonly isOverdue: boolean
} & (
  | { readonly kind: 'own' }
  | { readonly kind: 'other-directory'; readonly owner: string }
  /** From `policy trial`. */
  | { readonly kind: 'separate'; readonly endCommand: string }
)

/** `bridge` has the policies of this directory's trial, and any that a failed run has left. */
export function listOpenTrials(
  applied: readonly PolicyObject[],
  bridge: readonly PolicyObject[],
  nowMs: number,
): readonly OpenTrial[] {
  const describe = (policies: readonly PolicyObject[]): Pick<OpenTrial, 'subjects' | 'until' | 'isOverdue'> => {
    const [until = null] = policies.flatMap(({ annotations }) => annotations[untilAnnotation] ?? []).sort()
    const subjects = policies.map(({ annotations, name }) => annotations[subjectAnnotation] ?? name)
    return { subjects: [...new Set(subjects)].sort(), until, isOverdue: until !== null && Date.parse(until) < nowMs }
  }
  const own = new Set(bridge)
  const dated = bridge.filter(isOnTrial)
  const others = applied.filter((policy) => trialLabel in policy.labels && !own.has(policy))
  const bridges = others.filter(isOfBridge)
  const separate = others.filter((policy) => !isOfBridge(policy))
  const bridgedIds = new Set([...bridge, ...bridges].map(({ labels }) => labels[trialLabel]))
  return [
    ...(dated.length === 0 ? [] : [{ kind: 'own', ...describe(dated) } as const]),
    ...[...groupBy(bridges, ({ annotations }) => annotations[ownerMark] ?? '')].map(
      ([owner, policies]): OpenTrial => ({ kind: 'other-directory', owner, ...describe(policies) }),
    ),
    ...[...groupBy(separate, ({ labels }) => labels[trialLabel] ?? '')].map(([id, policies]): OpenTrial => {
      const places = policies.map(({ manifest: { kind }, namespace }) => ({ kind, namespace }))
      return { kind: 'separate', endCommand: printEndCommand(id, places, bridgedIds.has(id)), ...describe(policies) }
    }),
  ]
}
