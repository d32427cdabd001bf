/** CoreDNS's `autopath` answers the first query of the search list, so Cilium stores the addresses under that longer name. */
import { type ObjectRef, printRef } from '#base/finding'
import { memoize } from '#base/memoize'
import type { Context } from '#diagnosis/context/context'
import type { PodDns } from '#network/dns/resolver/pod-resolv-conf'
import type { Lookups } from '#network/policy/evaluate/semantics'
import type { Cluster } from '#objects/model/cluster'
import { lookUp } from './look-up'

const bare = (name: string): string => name.replace(/\.$/, '').toLowerCase()

export const hasAutopath = memoize(({ configMaps }: Cluster) => ({
  value: [...configMaps.values()].some(({ data }) => data.Corefile?.includes('autopath')),
}))

/** The name of the query that gets the addresses of an external name. Undefined if that is the name itself. */
export function autopathNameOf(context: Context, dns: PodDns, name: string): string | undefined {
  if (!hasAutopath(context.cluster).value || name.endsWith('.')) return undefined
  const [first] = lookUp(context, dns, name).attempts
  const isAlias = first?.answers.some((record) => record.type === 'CNAME' && bare(record.target) === bare(name))
  return first !== undefined && isAlias && bare(first.name) !== bare(name) ? bare(first.name) : undefined
}

/** The same, as the pod's DNS proxy sees it. A query that the proxy refuses does not reach CoreDNS. */
export function storedNameOf(
  context: Context,
  dns: PodDns,
  name: string,
  lookups: Lookups | undefined,
): string | undefined {
  const longer = lookups && autopathNameOf(context, dns, name)
  return longer !== undefined && lookups?.isSeen(longer) ? longer : undefined
}

/** The same, if a rule has only the short name. */
export function unmatchedAutopathName(
  context: Context,
  dns: PodDns,
  name: string,
  lookups: Lookups | undefined,
): string | undefined {
  const longer = lookups?.isNamed(bare(name)) ? storedNameOf(context, dns, name, lookups) : undefined
  return longer === undefined || lookups?.isNamed(longer) ? undefined : longer
}

export function describeAutopath(name: string, longer: string, policy?: ObjectRef): string {
  return `CoreDNS has autopath, which answers the pod’s first query, ${longer}. Cilium stores the addresses under that name, so the rule for ${name}${policy ? ` in ${printRef(policy)}` : ''} never matches`
}

export function autopathFix(name: string, longer: string): string {
  return `call ${name}. with its trailing dot, set ndots: 1 in the pod’s dnsConfig, or add a rule for ${longer}`
}
