/** A line such as `allow shop/web -> 198.51.100.20:443 | for=pay.example.net` has the addresses that a record showed for a name. */

import { memoize } from '#base/memoize'
import { isOneAddress } from '#policies/access/index-access'
import { isRecorded, type Need, needTitle } from '#policies/needs/need'
import { allowed, type NeedVerdict } from '#policies/standing/judge-need'
import type { Decisions } from '#policies/store/decisions'

/** Without a flow, a declared name has only a placeholder for its address, which no such rule admits. */
export function withNamedAddresses(decisions: Decisions, need: Need, verdict: NeedVerdict): NeedVerdict {
  const isOnlyMissingRule =
    verdict.kind === 'denied' && verdict.obstacles.every(({ isByRule, lookups }) => !isByRule && lookups === undefined)
  if (need.target.kind !== 'name' || !isOnlyMissingRule || isRecorded(need)) return verdict
  return titlesWithAddresses(decisions).has(needTitle(need)) ? allowed : verdict
}

const titlesWithAddresses = memoize(
  ({ access }: Decisions): ReadonlySet<string | undefined> =>
    new Set(
      access.lines
        .filter(({ verb, hasNoRule, servers }) => verb !== 'deny' && !hasNoRule && servers.every(isOneAddress))
        .map(({ title }) => title),
    ),
)
