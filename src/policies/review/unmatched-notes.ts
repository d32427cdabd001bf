/** The selectors that match nothing, and the rules without their other half. With a record, their rules are listed as unused instead. */

import type { Finding } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import { memoize } from '#base/memoize'
import { lintHalves } from '#diagnosis/policy/lint-halves'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { lintPolicies } from '#network/policy/lint/lint-policies'
import { hasOnlyManifestPods } from '#objects/model/pod'
import type { Assessed } from '#policies/assessment/namespace-view'

const codes = ['policy.selects-nothing', 'policy.peer-matches-nothing', 'policy.namespace-unlabelled']

/** Returns the notes about the policies of a namespace, and of those that have no workloads and so no report. */
export function unmatchedNotes({ policyIndex, namespace, inventory, context }: Assessed): readonly Finding[] {
  const halves = getOrAdd(knownHalves, policyIndex, () => lintHalves(context, policyIndex))
  return [...unmatchedIn(policyIndex), ...halves].filter(
    ({ object }) => !object?.namespace || object.namespace === namespace || !inventory.byLabel.has(object.namespace),
  )
}

const knownHalves = new WeakMap<PolicyIndex, readonly Finding[]>()

export function isUnmatchedNote({ code }: Finding): boolean {
  return codes.includes(code)
}

const unmatchedIn = memoize((policyIndex: PolicyIndex): readonly Finding[] =>
  lintPolicies(policyIndex, { isPartial: hasOnlyManifestPods(policyIndex.cluster) })
    .filter(isUnmatchedNote)
    .map((finding) => ({ ...finding, severity: 'info' })),
)
