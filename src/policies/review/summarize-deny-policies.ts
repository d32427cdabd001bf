/** What a review says about the deny policies that enforce guarantees. */

import { printRef } from '#base/finding'
import { isGlob } from '#base/glob'
import { type ClusterWidePolicy, denyPoliciesOf } from '#objects/model/deny-marks'
import { refOf } from '#objects/model/meta'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import {
  denyPoliciesInFiles,
  draftOfGuarantee,
  findGuarantee,
  matchDraft,
} from '#policies/assessment/enforced-guarantees'
import { exceptionsTo } from '#policies/decisions/stated-patterns'
import type { DenyDraft } from '#policies/deny/draft-deny-rules'
import { findDeniedHostWorkloads, printHostWorkload } from '#policies/deny/host-pods'
import { hasAddress, metadataAddresses } from '#policies/deny/spare-platform'
import { haveSameMeaning, policiesByName } from '#policies/files/deployed-state'
import { podEndsOf } from '#policies/patterns/pattern'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import { parseInput } from '#policies/store/workspace'
import type { Outcome } from './close-namespaces'

export type DenyPolicySummary = {
  /** The guarantee that they enforce. */
  readonly pattern: string
  readonly policies: readonly string[]
  /**
   * - `current`: they deny the guarantee without its exceptions, or the input does not show otherwise.
   * - `outdated`: the exceptions, the namespaces or the policies have changed.
   * - `orphaned`: the decisions no longer have the guarantee.
   */
  readonly match: 'current' | 'outdated' | 'orphaned'
  /** Null if the input does not show the applied policies. */
  readonly isApplied: boolean | null
  /** Set if this command has written them. */
  readonly isWritten: boolean
  readonly limits: readonly DenyLimit[]
  /** The pods on the host network that they select as peers. EKS then denies the nodes of those pods. */
  readonly deniedHostPods?: readonly string[]
}

export type DenyLimit =
  /** Whoever can change the labels of a pod in these namespaces can take it out of the denial. */
  | { readonly kind: 'relabeling'; readonly namespaces: readonly string[] }
  /** The policies list the namespaces that match these globs today. */
  | { readonly kind: 'glob'; readonly globs: readonly string[] }
  /** `others` are the further addresses of the cloud's metadata server, which this guarantee does not deny. */
  | { readonly kind: 'metadata'; readonly others: readonly string[] }

export function summarizeDenyPolicies({ assessment, edited }: Outcome): readonly DenyPolicySummary[] {
  const { workspace, today, context } = assessment
  const applied = today.policyIndex.cluster
  const inputs = [...workspace.values()]
  const hostPodsOf = (policies: readonly ClusterWidePolicy[]): Pick<DenyPolicySummary, 'deniedHostPods'> => {
    const deniedHostPods = findDeniedHostWorkloads(context.cluster, policies).map(printHostWorkload)
    return deniedHostPods.length === 0 ? {} : { deniedHostPods }
  }
  if (inputs.every(({ isApplied }) => isApplied))
    return [...denyPoliciesOf(applied)].map(([pattern, policies]) => ({
      pattern,
      policies: policies.map(nameOf),
      match: 'current',
      isApplied: true,
      isWritten: false,
      limits: [],
      ...hostPodsOf(policies),
    }))

  const showsCluster = context.hasObjects && !inputs.some(({ rendering }) => rendering?.isOwnCluster)
  const isWritten = (policy: ClusterWidePolicy): boolean =>
    [...edited.paths].some(([namespace, paths]) => {
      const input = workspace.get(namespace)
      return input && paths.has(parseInput(namespace, input).manifests.get(nameOf(policy))?.origin.file ?? '')
    })
  return [...denyPoliciesInFiles(workspace)].map(([pattern, policies]) => ({
    pattern,
    policies: policies.map(nameOf),
    ...compareWithGuarantee(assessment, pattern, policies),
    isApplied: showsCluster
      ? policies.every((policy) => haveSameMeaning(policy, policiesByName(applied).get(nameOf(policy))))
      : null,
    isWritten: policies.some(isWritten),
    ...hostPodsOf(policies),
  }))
}

function nameOf({ meta }: ClusterWidePolicy): string {
  return printRef(refOf(meta))
}

function compareWithGuarantee(
  assessment: ClusterAssessment,
  pattern: string,
  policies: readonly ClusterWidePolicy[],
): Pick<DenyPolicySummary, 'match' | 'limits'> {
  const guarantee = findGuarantee(assessment, pattern)
  if (guarantee === undefined) return { match: 'orphaned', limits: [] }
  const draft = draftOfGuarantee(assessment, guarantee)
  if (draft.kind === 'unenforceable') return { match: 'current', limits: [] }
  return {
    match: matchDraft(policies, draft) ? 'current' : 'outdated',
    limits: limitsOf(assessment, guarantee, draft),
  }
}

function limitsOf(assessment: ClusterAssessment, guarantee: StatedPattern, { whole }: DenyDraft): readonly DenyLimit[] {
  const ends = [guarantee, ...exceptionsTo(assessment, guarantee)].flatMap(({ pattern }) => podEndsOf(pattern))
  const labeled = ends.filter((end) => end.kind === 'workload' || Object.keys(end.labels).length > 0)
  const namespaces = [...new Set(labeled.map(({ namespace }) => namespace))].sort()
  const globs = [...new Set(ends.map(({ namespace }) => namespace))].filter((name) => name !== '*' && isGlob(name))
  const others = metadataAddresses.filter((address) => !whole.some(({ peer }) => hasAddress(peer, address)))
  return [
    ...(namespaces.length > 0 ? [{ kind: 'relabeling', namespaces } as const] : []),
    ...(globs.length > 0 ? [{ kind: 'glob', globs } as const] : []),
    ...(others.length < metadataAddresses.length ? [{ kind: 'metadata', others } as const] : []),
  ]
}
