/** Rules for external peers whose DNS names were recorded. */

import type { Finding } from '#base/finding'
import { groupBy } from '#base/group-by'
import { compareText, joinWithLimit } from '#base/text'
import type { EndpointClass } from '#network/policy/evaluate/endpoint'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { lookupsOfSubject } from '#network/policy/evaluate/select-rules'
import { generateFinding } from '#policies/findings/generate-findings'
import type { RuleDrafts } from './rule-draft'
import type { WorkloadRuleDrafts } from './workload-drafts'

export function hasFqdns(drafts: RuleDrafts): boolean {
  return [...drafts.values()].some(({ peer }) => peer.kind === 'fqdn')
}

/**
 * Whether the drafted names need a DNS rule, because their lookups do not pass the proxy yet. If the subject's policies
 * limit its lookups, the draft adds only these names.
 */
export function addLookups(
  policyIndex: PolicyIndex,
  subject: EndpointClass,
  drafts: WorkloadRuleDrafts,
  serviceNames: readonly string[],
): boolean {
  const names = [...drafts.egress.values()].flatMap(({ peer }) => (peer.kind === 'fqdn' ? peer.name : []))
  const missing = missingLookups(policyIndex, subject, [...names, ...serviceNames])
  if (missing !== undefined && !missing.includes('*')) drafts.lookups = missing
  return missing !== undefined
}

/** Returns what the DNS proxy must also pass for these names: `*`, or only the names if the subject's policies limit its lookups. */
export function missingLookups(
  policyIndex: PolicyIndex,
  subject: EndpointClass,
  names: readonly string[],
): readonly string[] | undefined {
  const lookups = lookupsOfSubject(policyIndex, subject)
  const missing = [...new Set(names)].filter((name) => !lookups?.isSeen(name))
  if (missing.length === 0) return undefined
  return lookups?.limitedBy ? missing.sort(compareText) : ['*']
}

/** A name that already had several addresses will get others, which a rule for the recorded ones denies. */
export function pinnedNameFindings({
  target: { kind, namespace, name },
  pinnedNames,
}: WorkloadRuleDrafts): readonly Finding[] {
  const hosts = [...groupBy(pinnedNames, ({ host }) => host)].flatMap(([host, uses]) => {
    const { size } = new Set(uses.map(({ address }) => address))
    return size > 1 ? `the ${size} recorded addresses of ${host}` : []
  })
  if (hosts.length === 0) return []
  const message = `its policy allows ${joinWithLimit(hosts.sort(compareText))}, so it denies the next address`
  const hint =
    'replace the rules with the provider’s CIDRs or 0.0.0.0/0 on that port; a ciliumnetworkpolicy allows the name'
  return [generateFinding('generate.name-by-address', { message, hint, object: { kind, namespace, name } })]
}
