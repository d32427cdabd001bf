/** Reads a platform from the rules for the internet, for a command that has no cluster. No other rule depends on it. */

import { printPrefix } from '#base/prefix'
import { blocksOf } from '#policies/access/access'
import { within } from '#policies/access/beyond'
import { isOneAddress } from '#policies/access/index-access'
import type { Assessed } from '#policies/assessment/namespace-view'
import { targetOfView } from '#policies/assessment/target-of-view'
import { writtenRulesOf } from '#policies/reconcile/own-policies'
import type { NamespaceLines } from '#policies/store/permits'
import type { CompilePlatform } from '#policies/store/platform'

export function platformOfRules(view: Assessed, lines: NamespaceLines): CompilePlatform {
  const target = targetOfView(view)
  const own = writtenRulesOf(view).filter(({ home }) => home.kind !== 'host')
  const toInternet = lines.permits.filter(({ server }) => server.kind === 'internet')
  const blocks = within(own, toInternet).flatMap(({ server }) =>
    server.kind === 'range' && !isOneAddress(server) ? server : [],
  )
  if (blocks.length === 0) return {}
  const families = [...new Set(blocks.map(({ cidr }) => cidr.ip.family))]
  const whole = blocks.filter(({ cidr }) => cidr.length === 0)
  const denied = lines.notes.filter(({ verb }) => verb === 'deny').flatMap(({ servers }) => servers.flatMap(blocksOf))
  const known = new Set(
    [...blocksOf({ kind: 'internet' }).flatMap(({ except }) => except), ...denied.map(({ cidr }) => cidr)].map(
      printPrefix,
    ),
  )
  if (target.platform.hasCiliumPolicies) return { families }
  // Only the plugin of EKS gets blocks without exceptions.
  if (whole.length === 0) return { sharesExcepts: true, seesClusterIps: true, lacksIpv6: !families.includes('ipv6') }
  const ownRanges = whole.flatMap(({ except }) => except).filter((range) => !known.has(printPrefix(range)))
  return { ownRanges, lacksIpv6: !families.includes('ipv6') }
}
