/** The guarantees for which the files have deny policies, and whether those still match them. */

import { memoize } from '#base/memoize'
import { type ClusterWidePolicy, denyPoliciesOf } from '#objects/model/deny-marks'
import { deniedAccessOf } from '#policies/access/access-of'
import { beyond } from '#policies/access/beyond'
import { exceptionsTo, patternsWith } from '#policies/decisions/stated-patterns'
import { accessOfDenyRule } from '#policies/deny/deny-rule'
import { type DenyDraft, draftDenyRules, type Unenforceable } from '#policies/deny/draft-deny-rules'
import { onlyDenies } from '#policies/deny/gate-deny-policies'
import { populationOf } from '#policies/reach/population'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import type { Workspace } from '#policies/store/workspace'
import { parseInput } from '#policies/store/workspace'
import type { ClusterAssessment } from './assess-cluster'

/** By the pattern of their guarantee. Each namespace can see another part of a repository. */
export const denyPoliciesInFiles = memoize(
  (workspace: Workspace): ReadonlyMap<string, readonly ClusterWidePolicy[]> => {
    const inFiles = [...workspace].filter(([, { isApplied }]) => !isApplied)
    return new Map(inFiles.flatMap(([namespace, input]) => [...denyPoliciesOf(parseInput(namespace, input).cluster)]))
  },
)

export function findGuarantee(
  assessment: Pick<ClusterAssessment, 'decisions'>,
  pattern: string,
): StatedPattern | undefined {
  return patternsWith(assessment, 'deny').find(({ text }) => text === pattern)
}

export function draftOfGuarantee(assessment: ClusterAssessment, guarantee: StatedPattern): DenyDraft | Unenforceable {
  const { inventory, policyIndex } = assessment
  const exceptions = exceptionsTo(assessment, guarantee).map(({ pattern }) => pattern)
  // A Namespace that only the files have yet is deployed with these policies.
  const namespaces = new Set([...populationOf(assessment).namespaces, ...(assessment.laterNamespaces?.keys() ?? [])])
  return draftDenyRules({ inventory, policyIndex, namespaces }, guarantee.pattern, exceptions)
}

/** Whether the policies deny what the draft does, and do nothing else. */
export function matchDraft(policies: readonly ClusterWidePolicy[], { rules }: DenyDraft): boolean {
  const written = deniedAccessOf(policies)
  const drafted = rules.flatMap(accessOfDenyRule)
  return policies.every(onlyDenies) && beyond(written, drafted).length + beyond(drafted, written).length === 0
}
