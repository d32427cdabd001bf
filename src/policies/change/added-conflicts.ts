/** A change claims only itself, so it fails for the conflicts of the check that its base lacks. */

import { undefinedOnError } from '#base/failure'
import { memoize } from '#base/memoize'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { objectFactsOf } from '#policies/assessment/object-facts'
import { findUnclosedNamespaces } from '#policies/assessment/unclosed-namespaces'
import { checkFiles } from '#policies/check/check-files'
import type { ObjectFacts } from '#policies/check/known-ends'
import { rejectBrokenFiles } from '#policies/check/reject-broken-files'
import type { LineConflict, RulesDiffer } from '#policies/check/verdict'
import { hasDifferences } from '#policies/check/verdict'
import { clusterDefaultOf } from '#policies/store/cluster-default'
import { unfinishedNamespacesOf } from '#policies/store/namespace-fields'
import { hasStoredLines, policiesInFiles } from '#policies/store/workspace'
import type { Change } from './assess-change'

export type ComparedConflicts = {
  /** The namespaces that were checked. */
  readonly namespaces: readonly string[]
  readonly added: readonly LineConflict[]
  /** The conflicts that the base has too. */
  readonly kept: readonly LineConflict[]
}

/** It throws a `QueryError` if a file of a changed namespace cannot mean what it says. */
export const compareConflicts = memoize((change: Change): ComparedConflicts => {
  const { base, head, before, after } = change
  const changed = [...new Set([...change.changedNamespaces, ...change.touched])]
  // A change can delete the lines of a namespace, and leave its policies.
  rejectBrokenFiles(
    head.workspace,
    [...head.workspace.keys()].filter(
      (name) => hasStoredLines(base.workspace, name) && !hasStoredLines(head.workspace, name),
    ),
  )
  const withLines = changed.filter((name) => hasStoredLines(head.workspace, name))
  // The line `namespace *` is checked with any namespace, and can be the only line.
  const hasDefault = [base, head].some(({ workspace }) => clusterDefaultOf(workspace) !== undefined)
  const namespaces =
    withLines.length === 0 && hasDefault ? changed.filter((name) => head.workspace.has(name)).slice(0, 1) : withLines
  if (namespaces.length === 0) return { namespaces, added: [], kept: [] }
  const marked = unfinishedNamespacesOf(base.workspace)
  const unfinished = unfinishedNamespacesOf(head.workspace)
    .filter((name) => !marked.includes(name))
    .map((namespace): LineConflict => ({ kind: 'unfinished', namespace }))
  // A conversion only shows the conflicts that the earlier format had, so its claim is about the lines and their rules.
  const converted = withLines.filter(
    (name) => !hasStoredLines(base.workspace, name) && policiesInFiles(base.workspace, name).length > 0,
  )
  const conflictsOf = (claimed: readonly string[]): readonly LineConflict[] =>
    claimed.length === 0
      ? []
      : checkFiles(head.workspace, { kind: 'directory', namespaces: claimed }, factsOf(after.lasting, before.lasting))
          .conflicts
  const others = namespaces.filter((name) => !converted.includes(name))
  const found = [...conflictsOf(others), ...conflictsOf(converted).filter(({ kind }) => kind === 'rules-differ')]
  // A change must be able to repair a base that the check refuses.
  const known =
    found.length === 0
      ? []
      : (undefinedOnError(
          () =>
            checkFiles(
              base.workspace,
              { kind: 'directory', namespaces: others },
              factsOf(before.lasting, before.lasting),
            ).conflicts,
        ) ?? [])
  const keys = new Set(known.map(keyOfConflict))
  const added = found.flatMap((conflict): readonly LineConflict[] => {
    if (conflict.kind === 'rules-differ') return addedDifferencesOf(conflict, known)
    return keys.has(keyOfConflict(conflict)) ? [] : [conflict]
  })
  return {
    namespaces,
    added: [...unfinished, ...added],
    kept: found.filter((conflict) => keys.has(keyOfConflict(conflict))),
  }
})

/** A policy that only the cluster has is no part of a change, also if the change deletes its file. */
function factsOf(assessment: ClusterAssessment, before: ClusterAssessment): ObjectFacts {
  return {
    ...objectFactsOf(assessment),
    withUnownedPolicies: () => undefined,
    // After the change, `namespace *` has closed them all.
    findUnclosedNamespaces: () => findUnclosedNamespaces(before, before.policyIndex),
  }
}

function addedDifferencesOf(conflict: RulesDiffer, known: readonly LineConflict[]): readonly RulesDiffer[] {
  const old = known.filter((one) => one.kind === 'rules-differ').find((one) => one.namespace === conflict.namespace)
  const addedTo = (list: Exclude<keyof RulesDiffer, 'kind' | 'namespace'>): readonly string[] =>
    conflict[list].filter((text) => !old?.[list].includes(text))
  const added = {
    ...conflict,
    opened: addedTo('opened'),
    closed: addedTo('closed'),
    defaultDenies: addedTo('defaultDenies'),
    undefinedLines: addedTo('undefinedLines'),
    unlisted: addedTo('unlisted'),
  }
  return hasDifferences(added) ? [added] : []
}

/**
 * It leaves out the rule, so that a change can narrow or rename one that breaks a decision.
 * Whether it widens such a rule is a matter of the items that compare the access of both sides.
 */
function keyOfConflict(conflict: LineConflict): string {
  if (conflict.kind === 'labels-differ') return conflict.lines.join()
  if (!('connection' in conflict)) return `${conflict.kind} ${conflict.namespace}`
  return conflict.kind === 'guarantee' ? conflict.guarantee : [conflict.kind, ...conflict.connection].join(' ')
}
