/** A CronJob that has not run yet can be a deleted one under a new name. Only the user knows, so its item offers those calls. */

import { distinctValues } from '#base/distinct-values'
import { groupBy } from '#base/group-by'
import type { Assessed } from '#policies/assessment/namespace-view'
import { isDeniedByUser } from '#policies/decisions/decided-needs'
import { endOfOwner, endsOfGroups } from '#policies/decisions/pattern-of-need'
import { isGone } from '#policies/needs/lifetime'
import { hasWorked, type Need, portTitle } from '#policies/needs/need'
import { printGroup } from '#policies/record/pod-groups'
import type { PodOwner } from '#policies/record/pod-owners'
import { judgeNeed } from '#policies/standing/judge-need'
import { choice } from './choices'
import { isUnexplained } from './irregularity'
import type { Item } from './item'
import { patternOffer, patternsOfNeed, risksOfPattern } from './pattern-offer'

const maxPredecessors = 2

/**
 * Offers an unseen CronJob the calls of deleted ones.
 * The most recent predecessor comes first. Taking its offer also allows `item`.
 */
export function predecessorOffers(view: Assessed, owner: PodOwner, item: Item): readonly Item[] {
  if (owner.kind !== 'CronJob') return []
  const calls = view.needs.filter((need) => isCallOfDeletedJob(view, need) && failsFor(view, owner, need))
  const byJob = groupBy(
    calls.toSorted((a, b) => b.lastSeen - a.lastSeen),
    ({ source }) => source.title,
  )
  return [...byJob].slice(0, maxPredecessors).flatMap(([predecessor, needs]) => {
    const source = endOfOwner(view.inventory, owner)
    const written = needs
      .map((need) => ({
        need,
        patterns: patternsOfNeed(view, need, need.bundle?.widening, {
          ...endsOfGroups(view.namedGroupsOf(need)),
          source,
        }),
      }))
      .filter(({ patterns }) => patterns.length > 0)
    if (written.length === 0) return []
    const servers = [...new Set(written.map(({ need }) => describeServer(view, need)))].sort()
    const patterns = distinctValues(written.flatMap((call) => call.patterns))
    const risks = distinctValues([...patterns.flatMap(risksOfPattern), ...(item.choices[0]?.risks ?? [])])
    return patternOffer(
      { ...item, members: [item] },
      patterns,
      choice('allow', { kind: 'allow-former-calls', predecessor, servers }, risks),
    )
  })
}

/** True for a call of a deleted CronJob that its successor may need. A suspicious call counts only if the files allow it. */
function isCallOfDeletedJob(view: Assessed, need: Need): boolean {
  const [client, server] = [need.source.owner, need.target.owner]
  if (client?.kind !== 'CronJob' || client.namespace !== view.namespace || !isGone(view, client)) return false
  if (need.bundle?.isStandard || (server !== undefined && isGone(view, server))) return false
  return (
    hasWorked(need) &&
    (view.verdictOf(need).kind === 'allowed' || !isUnexplained(view, need)) &&
    !isDeniedByUser(view, need)
  )
}

function describeServer(view: Assessed, need: Need): string {
  const { bundle, target } = need
  const { target: pods } = view.namedGroupsOf(need)
  if (bundle?.widening === undefined) return (pods ? printGroup(pods) : target.title) + portTitle(need)
  return `${bundle.name.server ?? target.title}${bundle.name.ports} (${bundle.widening.text})`
}

function failsFor(view: Assessed, owner: PodOwner, need: Need): boolean {
  const uses = view.usesOf(need).map((use) => ({ ...use, pair: { ...use.pair, source: view.endpointOf(owner) } }))
  return judgeNeed(view, need, uses).kind === 'denied'
}
