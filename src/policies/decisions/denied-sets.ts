/** A denial of a whole set, such as a range of ports or a block of addresses: its access, its pattern and its connections. */

import { matchesGlob } from '#base/glob'
import { printIp } from '#base/ip'
import { memoize } from '#base/memoize'
import type { PortRange } from '#base/port-range'
import { hasPort } from '#base/port-range'
import type { Prefix } from '#base/prefix'
import { containsPrefix, parsePrefixOrIp } from '#base/prefix'
import { classifyAddress } from '#flows/address'
import { dnsPort } from '#flows/identify-peer'
import { hasPortNumbers } from '#network/policy/audit/evaluate-flow'
import type { AccessEnd, AccessSet } from '#policies/access/access'
import { publicClientEnds } from '#policies/access/access'
import type { LineFacts } from '#policies/access/access-line'
import { isSameEnd } from '#policies/access/beyond'
import { isGone } from '#policies/needs/lifetime'
import type { End, Need, Side, Widening } from '#policies/needs/need'
import { addressesOf, sides } from '#policies/needs/need'
import type { Pattern } from '#policies/patterns/pattern'
import { namesOwner } from '#policies/patterns/pattern-scope'
import type { PodOwner } from '#policies/record/pod-owners'
import type { DecidedConnection, Decisions, Denial, StoredConnection } from '#policies/store/decisions'
import { endOfLabeledPods } from '#policies/store/labeled-ends'
import { parseConnection } from '#policies/store/parse-subject'
import { setDenialsOf } from '#policies/store/spared-lines'
import { isSet, isSetOfPeers, isSetOfPods, parseTitledEnd } from '#policies/store/titled-ends'
import { mergedEnd } from './ids'
import { endsOfOwner } from './owner-ends'
import { endOfOwner, portsOfNeed } from './pattern-of-need'
import type { Deciding } from './stored-ends'
import { hasEndAt, ownersAt, storedEndsOf } from './stored-ends'

export function portRangeOfDenial({ port, endPort = port }: DecidedConnection): PortRange {
  return { from: port, to: endPort }
}

const setDenialsById = memoize((decisions: Decisions) => new Map(setDenialsOf(decisions).map((one) => [one.id, one])))

export function setDenialWithId(decisions: Decisions, id: string): Denial | undefined {
  return setDenialsById(decisions).get(id)
}

/** Returns the selectors and addresses of a set, or undefined if the input does not show what one of its ends is. */
export function accessOfSet(deciding: Deciding, set: StoredConnection): AccessSet | undefined {
  const [clients = [], servers = []] = sides.map((side): readonly AccessEnd[] => {
    const end = parseTitledEnd(set[side])
    if (end?.kind === 'range') return [{ kind: 'range', cidr: end.prefix, except: [] }]
    if (end?.kind === 'labels') return [endOfLabeledPods(end)]
    if (end?.kind === 'internet') return side === 'source' ? publicClientEnds : [{ kind: 'internet' }]
    const owner = end?.kind === 'workload' ? ownerAt(deciding, set, side) : undefined
    return owner === undefined ? [] : endsOfOwner(deciding.inventory, owner)
  })
  const ports = [{ kind: 'numbers', protocol: set.protocol, ...portRangeOfDenial(set) } as const]
  return clients.length === 0 || servers.length === 0 ? undefined : { clients, servers, ports }
}

/** Returns a set as a pattern, or undefined if the input lacks one of its workloads, or no pattern can name an end. */
export function patternOfSet(deciding: Deciding, set: StoredConnection): Pattern | undefined {
  const [client, server] = sides.map((side) => {
    const end = parseTitledEnd(set[side])
    if (end?.kind !== 'workload') return end
    const owner = ownerAt(deciding, set, side)
    return owner && endOfOwner(deciding.inventory, owner)
  })
  const ports = portsOfNeed(set, { ports: portRangeOfDenial(set) })
  return client && server && ports && { client, server, ports }
}

/** Returns the workload at one end. Of two with one name, only the stored selector tells which is meant. */
export function ownerAt(deciding: Deciding, set: StoredConnection, side: Side): PodOwner | undefined {
  const all = ownersAt(deciding, set, side)
  const present = all.filter((owner) => !isGone(deciding, owner))
  const owners = present.length > 0 ? present : all
  if (owners.length < 2) return owners[0]
  const stored = storedEndsOf(deciding.decisions, set, side)
  return owners.find((owner) =>
    endsOfOwner(deciding.inventory, owner).some((own) => stored.some((end) => isSameEnd(end, own))),
  )
}

/** True if a set has the ends and the port of a need. */
export function isInSet(deciding: Deciding, set: StoredConnection, need: Need): boolean {
  return (
    set.protocol === need.protocol &&
    hasPort(portRangeOfDenial(set), need.port) &&
    sides.every((side) => hasEndInSet(deciding, set, side, need))
  )
}

export function hasEndInSet(deciding: Deciding, set: StoredConnection, side: Side, need: Need): boolean {
  const { owner, title, kind } = need[side]
  if (owner !== undefined) {
    const pods = isSetOfPods(set[side]) ? parseTitledEnd(set[side]) : undefined
    // Cluster DNS is part of a set only if the set names it.
    if (pods?.kind === 'labels') return namesOwner(pods, owner) && !(need.port === dnsPort && pods.namespace === '*')
    if (!hasEndAt(deciding, set, side, need[side])) return mergedEnd(need[side])?.title === set[side]
    // A deleted workload of that name is the same client or server under another kind.
    return isGone(deciding, owner) || (ownerAt(deciding, set, side) ?? owner).key === owner.key
  }
  if (title === set[side]) return true
  const end = parseTitledEnd(set[side])
  if (end?.kind === 'name') return kind === 'name' && matchesGlob(end.name, title)
  if (end?.kind === 'internet' && kind === 'public') return true
  const prefixes = (kind === 'name' ? addressesOf(need) : [title]).flatMap((text) => parsePrefixOrIp(text) ?? [])
  const isInside = (prefix: Prefix): boolean =>
    end?.kind === 'range'
      ? containsPrefix(end.prefix, prefix)
      : end?.kind === 'internet' && classifyAddress(printIp(prefix.ip)) === 'internet'
  return prefixes.length > 0 && prefixes.every(isInside)
}

/** Returns the set that the choices of a wide item print for one of its needs, or undefined if they print that one connection. */
export function setOfNeed(need: Need, widening: Widening | undefined): DecidedConnection | undefined {
  const { bundle, protocol } = need
  if (widening === undefined || bundle?.widening === undefined || !hasPortNumbers(protocol)) return undefined
  const titleOf = (end: End, ofBundle: string | null): string =>
    end.owner === undefined && ofBundle !== null && isSetOfPeers(ofBundle) ? ofBundle : end.title
  const { from, to } = bundle.widening.ports ?? { from: need.port, to: need.port }
  const set = {
    source: titleOf(need.source, bundle.name.client),
    target: titleOf(need.target, bundle.name.server),
    port: from,
    ...(to > from && { endPort: to }),
    protocol,
    addresses: [],
  }
  return isSet(set) ? set : undefined
}

/** Returns the set that a line was allowed for, or undefined if that is one connection. */
export function setOfLine({ title, by }: LineFacts): DecidedConnection | undefined {
  const set = title === undefined || by === 'pattern' ? undefined : parseConnection(title)
  return set && isSet(set) ? set : undefined
}
