/** Which public addresses an allowed `internet` promises in this cluster, and which its rules may leave out. */

import { type Family, familyOf, printIp } from '#base/ip'
import { memoize } from '#base/memoize'
import { type Prefix, parsePrefixOrIp } from '#base/prefix'
import { classifyAddress } from '#flows/address'
import type { DirectoryIndex } from '#flows/directory'
import { patternsWith } from '#policies/decisions/stated-patterns'
import type { Pattern } from '#policies/patterns/pattern'
import { isWithinPattern } from '#policies/patterns/pattern-scope'
import { type InternetScope, wholeInternet } from '#policies/reach/outside-members'
import { ownRangesOf } from '#policies/rules/own-ranges'
import type { ClusterAssessment } from './assess-cluster'

type ScopeSources = Pick<ClusterAssessment, 'context' | 'decisions' | 'inventory' | 'policyIndex'>

/**
 * The sizes of a /16 and a /47. If a cluster's own addresses are public, a smaller exception can be its network, or a node
 * that has been replaced.
 */
const largeRangeAddresses = { ipv4: 2n ** 16n, ipv6: 2n ** 81n } as const

/** Returns the internet in the IP families of the pods, without the cluster's own addresses and those that the user has denied. */
export function internetScopeOf(sources: ScopeSources, pattern: Pattern): InternetScope {
  const role = (['client', 'server'] as const).find((one) => pattern[one].kind === 'internet')
  if (role === undefined) return wholeInternet
  const {
    context,
    decisions,
    inventory: { index },
    policyIndex,
  } = sources
  const own = ownRangesOf(context).filter(isPublic)
  const addresses = [
    ...index.nodesByAddress.keys(),
    ...index.apiServers.keys(),
    ...decisions.denials.flatMap((denial) => [denial.source, denial.target, ...denial.addresses]),
  ].flatMap((text) => parsePrefixOrIp(text) ?? [])
  const families: readonly Family[] = policyIndex.semantics.view?.lacksIpv6 ? ['ipv4'] : familiesOfPods(index)
  const minAddressesOf = (family: Family): bigint =>
    own.some(({ ip }) => ip.family === family) ? largeRangeAddresses[family] : 1n
  return {
    minAddresses: new Map(families.map((family) => [family, minAddressesOf(family)])),
    except: [...own, ...addresses.filter(isPublic), ...forbiddenRanges(sources, pattern, role)],
  }
}

function isPublic({ ip }: Prefix): boolean {
  return classifyAddress(printIp(ip)) === 'internet'
}

/** Returns the IP families of the pod network, or IPv4 if no pod has an address. */
const familiesOfPods = memoize(({ pods }: DirectoryIndex): readonly Family[] => {
  const found = new Set(pods.flatMap(({ isHostNetwork, addresses }) => (isHostNetwork ? [] : addresses.map(familyOf))))
  const families = (['ipv4', 'ipv6'] as const).filter((family) => found.has(family))
  return families.length > 0 ? families : ['ipv4']
})

/** Returns the public ranges that a guarantee forbids for all pods and ports of the pattern. `role` is that of the internet. */
function forbiddenRanges(sources: ScopeSources, pattern: Pattern, role: 'client' | 'server'): readonly Prefix[] {
  return patternsWith(sources, 'deny').flatMap(({ pattern: guarantee }) => {
    const end = guarantee[role]
    if (end.kind !== 'range' || !isPublic(end.prefix)) return []
    return isWithinPattern(sources.inventory, { ...pattern, [role]: end }, guarantee) ? end.prefix : []
  })
}
