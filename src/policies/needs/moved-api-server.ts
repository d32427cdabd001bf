/** A flow can name an endpoint of the API server in place of its Service. The objects list only the present endpoints. */

import { parseIp, printIp } from '#base/ip'
import type { DirectoryIndex } from '#flows/directory'
import type { Instant } from '#flows/instant'
import { dayMicros } from '#policies/record/traffic'
import { theApiServer } from '#policies/store/end-titles'
import {
  addNeed,
  apiServerEnd,
  type HasWrittenRule,
  keyOfNeed,
  type NeedDraft,
  type NeedEnds,
  outerSideOf,
  ownersOf,
  recordedAddressOf,
} from './need'
import { usesAt } from './other-peers'
import type { NeedSources } from './recorded-needs'

/**
 * Moves the flows with a former address of the API server to its needs, as a client and as a server.
 * The evidence is another flow that has the address as the API server, or a rule that was written for the API server.
 */
export function joinFormerEndpoints(
  needs: Map<string, NeedDraft>,
  sources: NeedSources,
  hasWrittenRule: HasWrittenRule,
): void {
  const { index } = sources.inventory
  const endsOfTerms = findFormerEndpoints(index, [...needs.values()])
  for (const need of [...needs.values()]) {
    const address = plainAddressOf(need)
    if (address === undefined) continue
    const side = outerSideOf(need)
    const present = side === 'source' ? [...index.apiServers.keys()] : endpointsAt(index, need)
    if (present.length === 0) continue
    const ends = { ...need, [side]: apiServerEnd }
    if (side === 'target' && hasWrittenRule({ ...ends, key: keyOfNeed(ends) }, address)) {
      moveTraffic(needs, need, ends).uses.push(...need.uses)
      continue
    }
    // An address that has a rule of its own was decided as such.
    if (need.lastSeen > (endsOfTerms.get(address) ?? 0) || hasWrittenRule(need)) continue
    const joined = moveTraffic(needs, need, ends)

    joined.endedUses = [...(joined.endedUses ?? []), ...need.uses]
    joined.uses.push(
      ...present.flatMap((one) => usesAt(sources, need, { kind: 'api-server', address: one, isService: false })),
    )
  }
}

/** Returns the other end of a workload's need, if the flows have only its address. */
export function plainAddressOf(need: NeedDraft): string | undefined {
  const { key } = need[outerSideOf(need)]
  return ownersOf(need).length === 1 && recordedAddressOf(need.uses[0]) === key ? key : undefined
}

function moveTraffic(needs: Map<string, NeedDraft>, { key, facts, lastSeen }: NeedDraft, ends: NeedEnds): NeedDraft {
  needs.delete(key)
  const joined = addNeed(needs, ends)
  joined.facts.push(...facts)
  joined.lastSeen = Math.max(joined.lastSeen, lastSeen)
  return joined
}

/**
 * Returns the former addresses of the API server, each with the time until which it counts as that.
 * Another machine can get the address afterwards. A client keeps its connection open, so the last flow that shows an address can
 * be long before the move.
 */
function findFormerEndpoints(
  { apiServers }: DirectoryIndex,
  needs: readonly NeedDraft[],
): ReadonlyMap<string, Instant> {
  const lastSeen = new Map<string, Instant>()
  const arrivals: Instant[] = []
  for (const { fact } of needs.flatMap(({ uses }) => uses)) {
    if (fact?.peer.identity.kind !== 'api-server' || !fact.isAllowed) continue
    const { address } = fact.peer.identity
    if (apiServers.has(address)) arrivals.push(fact.firstSeen)
    else lastSeen.set(address, Math.max(lastSeen.get(address) ?? 0, fact.lastSeen))
  }
  const [movedAt = 0] = arrivals.sort((a, b) => a - b)
  return new Map([...lastSeen].map(([address, time]) => [address, Math.max(time, movedAt) + dayMicros]))
}

/** The next call of a client that has called a former endpoint goes to any of the present ones. */
export function addPresentEndpoints(needs: Iterable<NeedDraft>, sources: NeedSources): void {
  const { index } = sources.inventory
  for (const need of needs) {
    if (need.source.owner === undefined || need.target.key !== theApiServer) continue
    const called = need.uses.flatMap(({ pair: { target } }) =>
      target.endpoint.kind === 'address' ? target.endpoint.ip : [],
    )
    const families = new Set(called.flatMap((ip) => (index.apiServers.has(printIp(ip)) ? [] : ip.family)))
    for (const address of endpointsAt(index, need)) {
      const ip = parseIp(address)
      if (ip !== undefined && families.has(ip.family) && !called.map(printIp).includes(address))
        need.uses.push(...usesAt(sources, need, { kind: 'api-server', address, isService: false }))
    }
  }
}

/** The present endpoints that serve the port of a need, or whose ports are unknown. */
function endpointsAt({ apiServers }: DirectoryIndex, { port, protocol }: NeedDraft): readonly string[] {
  return [...apiServers].flatMap(([address, ports]) =>
    ports.length === 0 || ports.some((one) => one.port === port && one.protocol === protocol) ? address : [],
  )
}
