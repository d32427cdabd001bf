/** The output of the compiler: one peer of a rule on one port, with the policy that it belongs in. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { Access, AccessPort } from '#policies/access/access'
import { printAccess } from '#policies/access/access-text'
import type { Permit } from '#policies/store/permits'
import type { CompilePlatform } from '#policies/store/platform'

/** The policy of a workload, of the pods with some labels, or of every pod. `host` is a handwritten policy. */
export type RuleHome =
  | { readonly kind: 'workload'; readonly workload: string }
  | { readonly kind: 'labels' | 'namespace' }
  | { readonly kind: 'host'; readonly policy: string }

export type PlacedAccess = Access & {
  readonly direction: Direction
  readonly home: RuleHome
  /** A name that Cilium's DNS proxy passes. */
  readonly lookup?: string | undefined
}

export type CompiledRule = PlacedAccess & {
  /** The permits that it comes from. The copy of the DNS rule in a workload's policy has none. */
  readonly permits: readonly Permit[]
}

/** Equal for a compiled rule and for that rule in the files. */
export const keyOfPlaced = memoize((rule: PlacedAccess): string => {
  const { home, direction, lookup = '' } = rule
  return `${home.kind === 'host' ? home.policy : home.kind} ${direction} ${printAccess(rule)} ${lookup}`
})

/**
 * False if the plugin reaches a Service through `inner`, and not through the range of `outer` around it.
 * AWS looks up only the `port` of a rule among the Service's target ports (getMatchingServiceClusterIPs in
 * amazon-network-policy-controller-k8s), so a range helps only if it begins at that port.
 */
export function reachesSameServices(outer: PlacedAccess, inner: PlacedAccess, platform: CompilePlatform): boolean {
  if (!platform.seesClusterIps || inner.direction !== 'egress' || outer.server.kind !== 'pods') return true
  const beginsAlike = (port: AccessPort, own: AccessPort): boolean =>
    port.kind !== 'numbers' ||
    own.kind !== 'numbers' ||
    port.from === own.from ||
    (port.from === 1 && port.to === 65_535)
  return outer.ports.every((port) => inner.ports.every((own) => beginsAlike(port, own)))
}

/** Returns each rule once, with the permits of all its repetitions. */
export function joinRules(rules: readonly CompiledRule[]): readonly CompiledRule[] {
  return [...groupBy(rules, keyOfPlaced).values()].map(([first, ...others]) =>
    others.length === 0 ? first : { ...first, permits: [first, ...others].flatMap(({ permits }) => permits) },
  )
}
