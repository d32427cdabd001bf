/** A line such as `allow shop/web -> 198.51.100.20:443 | for=pay.example.net` has the addresses that a record showed for a name. */

import { type Ip, printIp } from '#base/ip'
import { memoize } from '#base/memoize'
import { hasPort } from '#base/port-range'
import { containsIp, type Prefix, printPrefix } from '#base/prefix'
import { connectionsBetween } from '#network/policy/matrix/class-connections'
import { findExternalRanges } from '#network/policy/matrix/external-ranges'
import type { AccessLine } from '#policies/access/access-line'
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
  const range = findTypedRange(deciding, need)
  const address = range === undefined ? findAllowedAddress(deciding, need) : undefined
  const cause = range ? `a line allows ${printPrefix(range)}` : address && `a rule allows ${printIp(address)}`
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

/** Returns an address that the policies let the client reach on that port, unless a line has it for another server. */
function findAllowedAddress({ policyIndex, usesOf, decisions }: Deciding & Judging, need: Need): Ip | undefined {
  const [client] = usesOf(need).map(({ pair }) => pair.source)
  if (client === undefined) return undefined
  const isAllowed = (ip: Ip): boolean =>
    [...connectionsBetween(policyIndex, client.endpoint, { kind: 'address', ip }).allowed].some(
      ([protocol, ranges]) => protocol === need.protocol && ranges.some((range) => hasPort(range, need.port)),
    )
  return (['ipv4', 'ipv6'] as const)
    .flatMap((family) => externalRangesOf(policyIndex).seenBy(client.of, family))
    .map(({ example }) => example)
    .find((ip) => isAllowed(ip) && !rangesOfKnownServers(decisions).some((range) => containsIp(range, ip)))
}

const externalRangesOf = memoize(findExternalRanges)

function hasKnownServer(line: AccessLine): boolean {
  const kind = line.title && parseTitledEnd(titleOfSide(line, 'server'))?.kind
  return kind === 'name' || kind === 'api-server' || kind === 'nodes'
}

const rangesOfKnownServers = memoize(({ access }: Decisions): readonly Prefix[] =>
  access.lines
    .filter((line) => line.verb !== 'deny' && hasKnownServer(line))
    .flatMap(({ servers }) => servers.flatMap((end) => (end.kind === 'range' ? end.cidr : []))),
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
