/** Whether a pod's nameservers exist, and whether network policy lets it reach them. */

import { undefinedOnFailure } from '#base/failure'
import { joinWithLimit } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import { gapMayHidePolicy } from '#diagnosis/context/coverage/policy-gaps'
import { isNodeLocalDns } from '#diagnosis/context/environment/engine-settings'
import { nodeResolverOf } from '#diagnosis/context/platform/node-resolver'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { QueryError } from '#diagnosis/context/query-error'
import { missingDnsFindings } from '#diagnosis/platform/check-agents'
import type { ClusterResolution } from '#network/dns/resolve-in-cluster'
import type { Gap } from '#objects/model/gap'
import { type EvaluateReport, queryEvaluate } from '../policy/evaluate'

export type DnsAccess = {
  readonly blocked?: string
  /** The lookup is blocked because the cluster has no DNS server, and not by a policy. */
  readonly lacksServer?: boolean
  readonly fixes?: readonly string[]
  readonly gaps?: readonly Gap[]
  readonly assumption?: string
}

export function dnsAccess(
  context: Context,
  pod: string | undefined,
  { lookup, attempts }: ClusterResolution,
): DnsAccess {
  const [noDns] = missingDnsFindings(context.cluster)
  if (
    noDns !== undefined &&
    attempts.length > 0 &&
    lookup.conf.nameservers.every((to) => lookup.clusterDns.includes(to))
  )
    return { blocked: noDns.message, lacksServer: true, fixes: [noDns.hint ?? ''] }
  const hasPolicies =
    preparedPoliciesOf(context).base.policies.length > 0 || context.gaps.some((gap) => gapMayHidePolicy(context, gap))
  if (!hasPolicies || attempts.length === 0) return {}
  const assume = (reason: string): DnsAccess => ({ assumption: `network policy allows the queries (${reason})` })
  if (pod === undefined) return assume('add --pod to check')
  const { nameservers, options } = lookup.conf
  const protocol = lookup.libc === 'glibc' && options.includes('use-vc') ? 'tcp' : 'udp'
  const resolver = nodeResolverOf(context.cluster)
  const evaluate = (to: string): readonly EvaluateReport[] => {
    const isKnown =
      resolver?.addresses.includes(to) === true ||
      isNodeLocalDns(context, to) ||
      [...context.cluster.services.values()].some(({ clusterIPs }) => clusterIPs.includes(to))
    if (!isKnown && lookup.clusterDns.includes(to)) return []
    return undefinedOnFailure(() => [queryEvaluate(context, { source: pod, to, port: 53, protocol })], QueryError) ?? []
  }
  const isAllowed = ({ result }: EvaluateReport): boolean => result.allowed === true
  const reports = nameservers.flatMap(evaluate)
  if (reports.some(isAllowed)) return {}
  const usesClusterDns = nameservers.every((to) => lookup.clusterDns.includes(to))
  if (usesClusterDns && resolver?.isCertain === false && resolver.addresses.flatMap(evaluate).some(isAllowed))
    return {
      assumption: `the pod queries ${resolver.title} at ${joinWithLimit(resolver.addresses)}, which its policy allows. It does not allow the DNS Service`,
    }
  if (reports.length === 0 || reports.length < nameservers.length)
    return assume('the input lacks the DNS Service or its pods')
  const answers = reports.flatMap((report) => report.answers.map(({ answer }) => answer))
  const denial = answers
    .flatMap(({ egress, ingress }) => [egress, ingress])
    .find(({ decision }) => decision === 'denied')
  if (denial !== undefined && answers.every(({ allowed }) => allowed === false)) {
    const isCached = nameservers.some((address) => isNodeLocalDns(context, address))
    const title = nameservers.some((to) => resolver?.addresses.includes(to))
      ? resolver?.title
      : isCached && 'NodeLocal DNSCache'
    const cache = title ? `${title} at ` : ''
    return {
      blocked: `queries to ${cache}${joinWithLimit(nameservers)} time out: ${denial.because[0].sentence}`,
      fixes: denial.changes,
    }
  }
  if (denial !== undefined)
    return { assumption: `the query goes to a reachable DNS pod; policy blocks others: ${denial.because[0].sentence}` }
  const gaps = reports.flatMap(({ result }) => result.coverage.gaps).filter(({ reason }) => reason !== 'unreadable')
  return gaps.length > 0 ? { gaps } : assume('the policies could not be evaluated')
}
