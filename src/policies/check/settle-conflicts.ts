/** Lets the objects decide what the selectors have found. They show the labels that no selector has, and every kind of policy. */

import type { PatternEnd } from '#policies/patterns/pattern'
import { workloadsOfStore } from '#policies/store/relate-ends'
import { storeOf } from '#policies/store/workspace'
import type { CheckedFiles, ExceptedPattern } from './known-ends'
import type { ConnectionConflict, LineDoubt } from './verdict'

/** `isCertain` is false for a conflict that the selectors only make possible. */
export type FoundConflict = { readonly conflict: ConnectionConflict; readonly isCertain: boolean }

export type Settled = { readonly conflicts: readonly ConnectionConflict[]; readonly doubts: readonly LineDoubt[] }

/** `question` has the connections that must fail. It is undefined if no pattern has them. */
export function settleConflicts(
  files: CheckedFiles,
  found: readonly FoundConflict[],
  question: ExceptedPattern | undefined,
): Settled {
  const { objects } = files
  const canDecide = found.length > 0 && objects && question && objects.knowsEnds(question.pattern)
  const result = canDecide ? objects.reach(withAbsentExceptions(files, question)).kind : 'unknown'
  if (result === 'none') return { conflicts: [], doubts: [] }
  const certain = found.filter(({ isCertain }) => isCertain)
  if (certain.length > 0) return { conflicts: certain.map(({ conflict }) => conflict), doubts: [] }
  return result === 'allowed'
    ? { conflicts: found.map(({ conflict }) => asCertain(conflict)), doubts: [] }
    : { conflicts: [], doubts: found.map(({ conflict }) => ({ kind: 'possible', conflict })) }
}

/** The objects can lack the workload of an exception, such as a pod that has ended. Its `workload` line has its labels. */
function withAbsentExceptions({ workspace, objects }: CheckedFiles, question: ExceptedPattern): ExceptedPattern {
  const table = workloadsOfStore(storeOf(workspace))
  const endsOf = (end: PatternEnd): readonly PatternEnd[] => {
    if (end.kind !== 'workload' || objects?.servedPortsOf(end) !== undefined) return [end]
    const { namespace, name, workloadKind } = end
    return (table.get(`${namespace}/${name}`) ?? [])
      .filter(({ kind }) => workloadKind === undefined || kind.toLowerCase() === workloadKind)
      .flatMap(({ selectors }) => selectors)
      .filter(({ pods }) => pods.matchExpressions.length === 0)
      .map(({ pods }) => ({ kind: 'labels', namespace, labels: pods.matchLabels }))
  }
  const exceptions = question.exceptions.flatMap((one) =>
    endsOf(one.client).flatMap((client) => endsOf(one.server).map((server) => ({ ...one, client, server }))),
  )
  return { ...question, exceptions }
}

function asCertain(conflict: ConnectionConflict): ConnectionConflict {
  return 'isCertain' in conflict ? { ...conflict, isCertain: true } : conflict
}
