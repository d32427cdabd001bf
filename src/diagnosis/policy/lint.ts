/** The `lint` query: mistakes in policies, most severe first. */

import { type Finding, severityRank } from '#base/finding'
import type { Context } from '#diagnosis/context/context'
import { gapFinding } from '#diagnosis/context/coverage/coverage'
import { gapMayHidePods } from '#diagnosis/context/coverage/object-gaps'
import { gapMayHidePolicy } from '#diagnosis/context/coverage/policy-gaps'
import { isAboutHostNetworkPeer } from '#diagnosis/context/platform/host-network-peers'
import { policyFindings, preparedPoliciesOf } from '#diagnosis/context/policies'
import type { Report } from '#diagnosis/context/report'
import { requireNamespace } from '#diagnosis/context/targets/require-node'
import { lintTrafficPolicies } from '#enforce/bpf/traffic-policy/lint-traffic-policies'
import { lintFindings } from '#network/policy/findings'
import { isAmong, lintPolicies } from '#network/policy/lint/lint-policies'
import type { Cluster } from '#objects/model/cluster'
import { trafficPolicyGapKind } from '#objects/model/traffic-policy/pod-attachment'
import { sharedChainFindings } from './check-chain-sharing'
import { lintAutopath } from './lint-autopath'
import { lintHalves } from './lint-halves'

type LintOptions = Partial<Record<'keepsUnmatched' | 'findsHalves' | 'findsIdleRules', boolean>> & {
  /** Several namespaces, in place of `namespace`. */
  readonly namespaces?: ReadonlySet<string> | undefined
}

/**
 * With `namespace`, the result covers the policies of that namespace and the cluster-wide ones.
 * With `keepsUnmatched`, the caller decides what a selector without pods proves.
 */
export function queryLint(
  context: Context,
  namespace?: string,
  options: LintOptions = {},
): Report<readonly Finding[]> & { readonly policyCount: number } {
  const { keepsUnmatched = false, findsHalves = true, findsIdleRules = true } = options
  const { cluster } = context
  requireNamespace(cluster, namespace)
  const namespaces = namespace === undefined ? options.namespaces : new Set([namespace])
  const isInScope = (own: string | undefined): boolean => isAmong(namespaces, own)
  const findings = policyFindings(context)
  const shared = sharedChainFindings(context)
  // Such a policy does not isolate the pods that it selects.
  const isRefuted = ({ code, object }: Finding): boolean =>
    code === 'policy.isolates-by-accident' &&
    shared.some((one) => one.object?.namespace === object?.namespace && one.object?.name === object?.name)
  const found = [
    ...shared,
    ...findings.filter(isAboutPolicies),
    ...lintPolicies(preparedPoliciesOf(context).base, { findsIdleRules, namespaces }),
    ...(findsHalves ? lintHalves(context, preparedPoliciesOf(context).base) : []),
    ...lintAutopath(context),
    ...lintTrafficPolicies(cluster),
  ].filter((one) => isInScope(one.object?.namespace) && !isAboutHostNetworkPeer(cluster, one) && !isRefuted(one))
  const problems = keepsUnmatched ? found : withoutAbsentPods(cluster, found)
  // An invalid policy is already among the problems, and TrafficPolicy has its own lint.
  const gaps = context.gaps.filter(
    (gap) =>
      gapMayHidePods(gap) ||
      (gapMayHidePolicy(context, gap) &&
        gap.kind !== trafficPolicyGapKind &&
        !problems.some(({ origin }) => origin !== undefined && origin === gap.origin)),
  )
  return {
    result: [...problems, ...gaps.map(gapFinding)].sort((a, b) => severityRank[a.severity] - severityRank[b.severity]),
    status: problems.some(({ severity }) => severity !== 'info') ? 'failed' : gaps.length > 0 ? 'unknown' : 'ok',
    findings: findings.filter((finding) => !isAboutPolicies(finding)),
    policyCount: [
      cluster.networkPolicies,
      cluster.namePolicies,
      preparedPoliciesOf(context).base.semantics.ownPolicies(cluster),
      cluster.trafficPolicies,
    ].flatMap((policies) => [...policies.values()].filter(({ meta }) => isInScope(meta.namespace))).length,
  }
}

const selectorCodes = ['policy.selects-nothing', 'policy.peer-matches-nothing', 'policy.namespace-unlabelled']

/** If the input has no workload, one note replaces the findings about selectors. */
export function withoutAbsentPods(
  { pods, workloads, nodes }: Cluster,
  findings: readonly Finding[],
): readonly Finding[] {
  if (pods.size + workloads.size > 0) return findings
  const isAboutPods = ({ code, path = '' }: Finding): boolean =>
    selectorCodes.includes(code) && !(nodes.size > 0 && path.includes('nodeSelector'))
  if (!findings.some(isAboutPods)) return findings
  const code = 'policy.no-pods'
  const message = 'the input has no workloads, so the selectors of its policies are not checked'
  const note = { code, severity: lintFindings[code].severity, message, hint: 'add the workloads to the input' }
  return [...findings.filter((finding) => !isAboutPods(finding)), note]
}

const policyKinds =
  /Policy(?:\.|$)|NetworkSet$|^Tier$|^HostEndpoint$|^CiliumCIDRGroup$|^TrafficPolicyBinding$|^Edge|^VPCAttachment$/

function isAboutPolicies({ code, object }: Finding): boolean {
  return code.startsWith('policy.') || (object !== undefined && policyKinds.test(object.kind))
}
