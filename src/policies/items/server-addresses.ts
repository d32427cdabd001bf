/** What the record shows of the addresses of outside servers. Without rules for names, the choice of a rule depends on that. */

import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { classifyAddress } from '#flows/address'
import { type Instant, printDay } from '#flows/instant'
import {
  addressesOf,
  type ClusterNeeds,
  hasWorked,
  type Need,
  portTitle,
  recordedAddressOf,
} from '#policies/needs/need'
import type { AddressesFact } from './facts'

/** Returns a fact for the name that these needs call, if they have only one and the record has an address of it. */
export function addressFacts(clusterNeeds: ClusterNeeds, needs: readonly Need[]): readonly AddressesFact[] {
  const [server, other] = new Set(needs.map(({ target }) => target.title))
  const firstSeen = server !== undefined && other === undefined ? addressesByName(clusterNeeds).get(server) : undefined
  if (server === undefined || firstSeen === undefined) return []
  const days = [...firstSeen.values()].map(printDay).sort()
  const lastDay = days.at(-1) ?? null
  return [{ kind: 'server-addresses', server, count: firstSeen.size, changedOn: lastDay === days[0] ? null : lastDay }]
}

/** The first time of each address of each name. */
const addressesByName = memoize(({ all }: ClusterNeeds): ReadonlyMap<string, ReadonlyMap<string, Instant>> => {
  const names = new Map<string, Map<string, Instant>>()
  for (const { target, uses } of all.values())
    for (const use of target.kind === 'name' ? uses : []) {
      const address = recordedAddressOf(use)
      if (address === undefined || use.fact === undefined) continue
      const known = getOrAdd(names, target.title, () => new Map<string, Instant>())
      known.set(address, Math.min(known.get(address) ?? use.fact.firstSeen, use.fact.firstSeen))
    }
  return names
})

export type KnownServer = { readonly key: string; readonly title: string; readonly addresses: readonly string[] }

/** Returns the private servers outside the pods that have answered on the port of a need, with its own. */
export function privateServersAt(clusterNeeds: ClusterNeeds, need: Need): readonly KnownServer[] {
  return privateServersByPort(clusterNeeds).get(portTitle(need)) ?? []
}

const privateServersByPort = memoize(({ all }: ClusterNeeds): ReadonlyMap<string, readonly KnownServer[]> => {
  const calls = [...all.values()].filter(
    (need) => need.target.owner === undefined && need.obsolete === undefined && hasWorked(need),
  )
  const serversOf = (needs: readonly Need[]): readonly KnownServer[] =>
    [...groupBy(needs, ({ target }) => target.key)].flatMap(([key, same]) => {
      const addresses = [...new Set(same.flatMap(addressesOf))].filter((one) => classifyAddress(one) === 'private')
      return addresses.length === 0 ? [] : { key, title: same[0].target.title, addresses }
    })
  return new Map([...groupBy(calls, portTitle)].map(([port, needs]) => [port, serversOf(needs)]))
})
