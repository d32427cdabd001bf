/**
 * Recognizes a move of the API server in a record that does not identify its former address, such as an export without backends.
 * That is a guess. It makes no connection usual, and only proposes to allow the calls before and after the move.
 */

import { groupBy } from '#base/group-by'
import { parseIp } from '#base/ip'
import { memoize } from '#base/memoize'
import { containsIp } from '#base/prefix'
import { classifyAddress } from '#flows/address'
import { dayMicros } from '#policies/record/traffic'
import { networkOf } from './address-ranges'
import { periodOf } from './keeps-changing'
import { plainAddressOf } from './moved-api-server'
import { apiServerEnd, type ClusterNeeds, hasWorked, keyOfNeed, type Need, outerSideOf } from './need'

/** One workload can change its server by itself. */
const minWorkloads = 2

export function isOfSuspectedMove(needs: ClusterNeeds, { key }: Need): boolean {
  return keysOfMove(needs).has(key)
}

type Switch = { readonly before: Need; readonly after: Need }

const keysOfMove = memoize(({ all }: ClusterNeeds): ReadonlySet<string> => {
  const switches = [...all.values()].flatMap((before): readonly Switch[] => {
    const after = plainAddressOf(before) && all.get(keyOfNeed({ ...before, [outerSideOf(before)]: apiServerEnd }))
    return after && isSwitch({ before, after }) ? [{ before, after }] : []
  })
  const workloadOf = ({ before: { source, target } }: Switch): unknown => source.owner ?? target.owner
  return new Set(
    [...groupBy(switches, ({ before }) => plainAddressOf(before)).values()]
      .filter((same) => new Set(same.map(workloadOf)).size >= minWorkloads)
      .flatMap((same) => same.flatMap(({ before, after }) => [before.key, after.key])),
  )
})

/** True if the calls with a private address had ended when those with the API server began, in the same network. */
function isSwitch({ before, after }: Switch): boolean {
  const address = plainAddressOf(before) ?? ''
  const ip = classifyAddress(address) === 'private' ? parseIp(address) : undefined
  if (ip === undefined || !hasWorked(before) || !hasWorked(after)) return false
  const isInNetwork = after.uses.some(({ fact }) => {
    const present = fact?.peer.identity.kind === 'api-server' ? parseIp(fact.peer.identity.address) : undefined
    return present !== undefined && containsIp(networkOf(ip), present)
  })
  const [earlier, later] = [periodOf(before.facts), periodOf(after.facts)]
  return isInNetwork && earlier.from < later.from && earlier.until < later.from + dayMicros
}
