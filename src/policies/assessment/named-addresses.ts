/** A line such as `allow shop/web -> 198.51.100.20:443 | for=pay.example.net` has the addresses that a record showed for a name. */

import { type Ip, printIp } from '#base/ip'
import { memoize } from '#base/memoize'
import { hasPort } from '#base/port-range'
import { containsIp, type Prefix, printPrefix } from '#base/prefix'
import { connectionsBetween } from '#network/policy/matrix/class-connections'
import { findExternalRanges } from '#network/policy/matrix/external-ranges'
import type { Deciding } from '#policies/decisions/stored-ends'
import { isRecorded, type Need, needTitle } from '#policies/needs/need'
import { includesEndpoint } from '#policies/patterns/pattern-scope'
import { portsOfPattern } from '#policies/patterns/port-sets'
import { allowed, type NeedVerdict } from '#policies/standing/judge-need'
import type { Judging } from '#policies/standing/judging'
import type { Decisions } from '#policies/store/decisions'
import { parseTitledEnd, titleOfSide } from '#policies/store/titled-ends'

/** Without a flow, a declared name has only a placeholder for its address, which no such rule admits. */
export function withNamedAddresses(deciding: Deciding & Judging, need: Need, verdict: NeedVerdict): NeedVerdict {
  const isOnlyMissingRule =
    verdict.kind === 'denied' && verdict.obstacles.every(({ isByRule, lookups }) => !isByRule && lookups === undefined)
  if (need.target.kind !== 'name' || !isOnlyMissingRule || isRecorded(need)) return verdict
  if (titlesWithAddresses(deciding.decisions).has(needTitle(need))) return allowed
  const reached = allowedAddressesOf(deciding, need).map((ip) => ({ ip, servers: serversAt(deciding.decisions, ip) }))
  // An accepted line has the addresses of the name, and a handwritten rule admits them.
  if (reached.some(({ servers }) => servers.includes(need.target.title))) return allowed
  const [range, free] = [findTypedRange(deciding, need), reached.find(({ servers }) => servers.length === 0)]
  const cause = range ? `a line allows ${printPrefix(range)}` : free && `a rule allows ${printIp(free.ip)}`
  if (cause === undefined) return verdict
  const why = `${cause}, and the input does not show whether ${need.target.title} has its addresses there`
  return { ...verdict, kind: 'unknown', why }
}

function findTypedRange({ decisions, inventory }: Deciding, { uses, protocol, port }: Need): Prefix | undefined {
  const client = uses[0]?.pair.source.endpoint
  return decisions.patterns.flatMap(({ verb, pattern }) => {
    if (verb !== 'allow' || pattern.server.kind !== 'range' || client === undefined) return []
    const isAtPort = [...portsOfPattern(pattern)].some(
      ([own, ranges]) => own === protocol && ranges.some((range) => hasPort(range, port)),
    )
    return isAtPort && includesEndpoint(inventory, pattern.client, client) ? pattern.server.prefix : []
  })[0]
}

/** Returns an address of each range that the policies let the client reach on that port. */
function allowedAddressesOf({ policyIndex, usesOf }: Judging, need: Need): readonly Ip[] {
  const [client] = usesOf(need).map(({ pair }) => pair.source)
  if (client === undefined) return []
  const isAllowed = (ip: Ip): boolean =>
    [...connectionsBetween(policyIndex, client.endpoint, { kind: 'address', ip }).allowed].some(
      ([protocol, ranges]) => protocol === need.protocol && ranges.some((range) => hasPort(range, need.port)),
    )
  return (['ipv4', 'ipv6'] as const)
    .flatMap((family) => externalRangesOf(policyIndex).seenBy(client.of, family))
    .map(({ example }) => example)
    .filter(isAllowed)
}

const externalRangesOf = memoize(findExternalRanges)

/** Returns the names, or the titles of the API server and the nodes, for which a line has this address. */
function serversAt(decisions: Decisions, ip: Ip): readonly string[] {
  return rangesOfServers(decisions).flatMap(({ server, cidr }) => (containsIp(cidr, ip) ? server : []))
}

const rangesOfServers = memoize(({ access }: Decisions) =>
  access.lines.flatMap((line) => {
    const server = titleOfSide(line, 'server')
    const kind = line.verb === 'deny' || server === '' ? undefined : parseTitledEnd(server)?.kind
    if (kind !== 'name' && kind !== 'api-server' && kind !== 'nodes') return []
    return line.servers.flatMap((end) => (end.kind === 'range' ? { server, cidr: end.cidr } : []))
  }),
)

const titlesWithAddresses = memoize(
  ({ access }: Decisions): ReadonlySet<string | undefined> =>
    new Set(
      access.lines
        .filter(
          ({ verb, hasNoRule, servers }) =>
            verb !== 'deny' && !hasNoRule && servers.every(({ kind }) => kind === 'range'),
        )
        .map(({ title }) => title),
    ),
)
