/** Warns if a handwritten default deny may cut DNS, and the input lacks the DNS server with which the review would test that. */

import type { Finding } from '#base/finding'
import { dnsPort } from '#flows/identify-peer'
import { accessPort } from '#policies/access/access'
import { accessOf } from '#policies/access/access-of'
import { sharesPorts } from '#policies/access/overlap'
import type { Assessed } from '#policies/assessment/namespace-view'
import { hasDefaultDeny } from '#policies/assessment/namespace-view'
import { reviewFinding } from '#policies/findings/review-findings'
import { isClusterDns } from '#policies/needs/dns-needs'
import { policiesInFiles } from '#policies/store/workspace'

export function uncheckedDnsNote(view: Assessed): readonly Finding[] {
  const { namespace, needs, workspace, input, judged } = view
  const callers = needs.filter(({ source }) => source.owner?.namespace === namespace)
  if (input.isApplied || !judged.has(namespace) || callers.length === 0 || callers.some(isClusterDns)) return []
  if (!hasDefaultDeny(view, 'egress')) return []
  const rules = accessOf(policiesInFiles(workspace, namespace)).filter(({ direction }) => direction === 'egress')
  if (rules.length === 0 || rules.some(({ ports }) => sharesPorts(ports, [accessPort('UDP', dnsPort)]))) return []
  return [
    reviewFinding('review.dns-unchecked', {
      message: `no egress rule of ${namespace} has port 53, so its pods may be unable to resolve names; neither the flows nor the objects show cluster DNS`,
      hint: "add the cluster's objects with --context or --from, so that the review can write that rule",
    }),
  ]
}
