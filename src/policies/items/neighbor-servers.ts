/** The rule for one outside server can admit another that the same client calls on that port. */

import { groupBy } from '#base/group-by'
import { parseIp } from '#base/ip'
import { memoize } from '#base/memoize'
import { canAllowNames } from '#diagnosis/context/platform/plugin-view'
import { classifyAddress } from '#flows/address'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { type ClusterNeeds, isGuessed, isPrediction, knownAddressesOf, type Need } from '#policies/needs/need'
import type { Risk } from './choices'
import { isInWidening } from './side-effects'

type NeighborSources = Pick<ClusterAssessment, 'context' | 'clusterNeeds' | 'standingOf'>

/** A crawler has thousands of servers, and each would be compared with all. */
const maxCompared = 200

/** Returns the risks that a denial of these needs is undone by the rule for a server that is still undecided. */
export function risksOfDenial(setting: NeighborSources, needs: readonly Need[]): readonly Risk[] {
  if (canAllowNames(setting.context)) {
    const others = needs
      .slice(0, maxCompared)
      .flatMap((need) => namesAtSameAddress(setting, need))
      .filter((one) => !needs.includes(one))
    return others.length === 0
      ? []
      : [{ kind: 'undone-by-name-rule', servers: [...new Set(others.map(({ target }) => target.title))] }]
  }
  const sharing = new Set<string>()
  const wide = new Set<string>()
  for (const need of needs.slice(0, maxCompared))
    for (const other of neighborsOf(setting, need).filter((one) => !needs.includes(one))) {
      if (sharesAddress(need, other)) sharing.add(other.target.title)
      else if (canWidenTo(other, need)) wide.add(other.target.title)
    }
  if (sharing.size > 0) return [{ kind: 'undone-by-shared-address', servers: [...sharing] }]
  return wide.size === 0 ? [] : [{ kind: 'undone-by-wide-rule', servers: [...wide] }]
}

/** Returns the allowed names that have an address of this need. A rule for a name admits its addresses, whichever name the client means. */
export function allowedNamesAt(setting: NeighborSources, need: Need): readonly Need[] {
  if (!canAllowNames(setting.context)) return []
  return namesAtSameAddress(setting, need).filter((other) => setting.standingOf(other) === 'allowed')
}

/** Returns the calls of the same client to other names at an address of this need, unless the user has blocked those too. */
function namesAtSameAddress({ clusterNeeds, standingOf }: NeighborSources, need: Need): readonly Need[] {
  const calls = isOutsideCall(need) ? (callsByPort(clusterNeeds).get(keyOfPort(need)) ?? []) : []
  return calls
    .slice(0, maxCompared)
    .filter((other) => other !== need && other.target.kind === 'name' && sharesAddress(need, other))
    .filter((other) => standingOf(other) === 'allowed' || standingOf(other) === 'denied')
}

/** Returns the undecided calls of the same client to other outside servers, on the same port. */
function neighborsOf({ clusterNeeds, standingOf }: NeighborSources, need: Need): readonly Need[] {
  if (!isOutsideCall(need)) return []
  const calls = callsByPort(clusterNeeds).get(keyOfPort(need)) ?? []
  return calls.slice(0, maxCompared).filter((other) => other !== need && standingOf(other) === 'denied')
}

function isOutsideCall(need: Need): boolean {
  return need.source.owner !== undefined && need.target.owner === undefined && !isPrediction(need)
}

const keyOfPort = ({ source, port, protocol }: Need): string => `${source.key} ${port}/${protocol}`

const callsByPort = memoize(({ all }: ClusterNeeds) => groupBy([...all.values()].filter(isOutsideCall), keyOfPort))

const addressesOf = memoize(knownAddressesOf)

function sharesAddress(first: Need, second: Need): boolean {
  return (
    keyOfPort(first) === keyOfPort(second) &&
    addressesOf(first).some((address) => addressesOf(second).includes(address))
  )
}

/** True if a choice for `wanted` writes a range that has the server of `denied`. Such a range leaves out a denied address. */
function canWidenTo(wanted: Need, denied: Need): boolean {
  if (isGuessed(wanted)) return true
  if (parseIp(denied.target.key) !== undefined) return false
  const widening = wanted.bundle?.widening
  return widening === undefined ? isPublic(wanted) && isPublic(denied) : isInWidening(widening, denied, 'target')
}

function isPublic(need: Need): boolean {
  return isGuessed(need) || addressesOf(need).some((address) => classifyAddress(address) === 'internet')
}
