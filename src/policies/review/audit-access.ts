/** Who may reach whom under the files, and why, for an audit. The rows come from the policies, and the record only annotates them. */

import { printRef } from '#base/finding'
import { matchesGlob } from '#base/glob'
import { groupBy } from '#base/group-by'
import { printIp } from '#base/ip'
import { memoize } from '#base/memoize'
import { containsIp } from '#base/prefix'
import { compareText, joinWithLimit } from '#base/text'
import { classifyAddress } from '#flows/address'
import { printDay } from '#flows/instant'
import type { AuditEndpoint } from '#network/policy/audit/flow-endpoints'
import type { PortRanges } from '#network/policy/evaluate/connection-set'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { rulesAtPort } from '#network/policy/evaluate/port-match'
import { selectRules } from '#network/policy/evaluate/select-rules'
import type { Direction, PolicyProtocol } from '#network/policy/rules/policy-rule'
import { type AccessEnd, accessPort, blocksOf } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import { groupsOfLine, withGroupEnds } from '#policies/access/access-line'
import { printAccessEnd } from '#policies/access/access-text'
import { containsPorts } from '#policies/access/beyond'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { selectsPod } from '#policies/assessment/assessed-access'
import { allowedLinesOfNeed } from '#policies/assessment/written-rules'
import type { ClosedDirections } from '#policies/items/list-items'
import { countSuccesses } from '#policies/needs/count-use'
import type { Need, Side } from '#policies/needs/need'
import { isRecorded } from '#policies/needs/need'
import { parsePattern } from '#policies/patterns/parse-pattern'
import { everyPort, intersectPorts, printPortNumbers, singlePort, subtractPorts } from '#policies/patterns/port-sets'
import type { PathStep } from '#policies/reach/find-paths'
import { findPaths, findPathsBesidePods } from '#policies/reach/find-paths'
import { allPrivateNetworks } from '#policies/reach/name-ranges'
import { namesOfPeer, unknownName } from '#policies/reach/outside-members'
import type { Member } from '#policies/reach/population'
import { populationOf } from '#policies/reach/population'
import type { PodOwner } from '#policies/record/pod-owners'
import type { Decisions } from '#policies/store/decisions'

/** `server` ends with the ports. `lastUsed` is absent if the record has no success. */
export type AuditedAccess = {
  readonly client: string
  readonly server: string
  readonly count: number
  /** The recorded names and addresses, if the rule admits more than those. */
  readonly recordedPeers: readonly string[]
  readonly declarations: readonly string[]
  /** The reasons of its decisions, or else the policies that admit it. */
  readonly reasons: readonly string[]
  /** The day of its first decision, if that is stored. */
  readonly decidedOn?: string | undefined
  readonly lastUsed?: string | undefined
}

const everyPair = parsePattern('* -> *', 'the report')

/** No report has room for this many rows. */
const maxRows = 5000

/** Lists the access in the directions that are closed. Cluster DNS is left out. */
export function auditAccess(assessment: ClusterAssessment, closed: ClosedDirections): readonly AuditedAccess[] {
  const population = populationOf(assessment)
  const needs = groupBy(
    assessment.clusterNeeds.all.values(),
    ({ source, target }) => `${source.owner?.key} ${target.owner?.key}`,
  )
  const isClosed = (owner: PodOwner | undefined, direction: Direction): boolean =>
    closed.get(owner?.namespace ?? '')?.includes(direction) === true
  const rows: AuditedAccess[] = []
  for (const paths of [findPathsBesidePods(population, everyPair, 1), findPaths(population, everyPair, 1)])
    for (const [step] of paths) {
      if (step === undefined || rows.length >= maxRows) break
      const { source, target } = step.ends
      if (!isClosed(source.owner, 'egress') && !isClosed(target.owner, 'ingress')) continue
      rows.push(...rowsOfStep(assessment, step, needs.get(`${source.owner?.key} ${target.owner?.key}`) ?? []))
    }
  return rows.sort((a, b) => compareText(a.client, b.client) || compareText(a.server, b.server))
}

function rowsOfStep(assessment: ClusterAssessment, step: PathStep, between: readonly Need[]): readonly AuditedAccess[] {
  const { source, target } = step.ends
  const side = source.owner === undefined ? 'source' : target.owner === undefined ? 'target' : undefined
  const ofEnds = between.filter(
    ({ uses }) => side === undefined || uses.some(({ pair }) => standsFor(step, side, pair[side])),
  )
  const parts = [...splitPorts(step.ports.allowed, ''), ...splitPorts(step.ports.unknown, ' (may be allowed)')]
  return parts.flatMap(({ title, ports, first }) => {
    const policies = admittingPolicies(assessment.policyIndex, step, first)
    // A node reaches its own pods without a rule, which the report says once.
    if (policies.length === 0 && side !== undefined) return []
    const needs = ofEnds.filter(({ protocol, port }) => intersectPorts(ports, singlePort(protocol, port)).size > 0)
    const use = countSuccesses(needs)
    const { reasons, decidedOn } = decisionsBehind(assessment, step, first, needs)
    const peers = side === undefined ? [] : needs.filter(isRecorded).map((need) => need[side].title)
    return {
      client: source.member.isInternet ? 'the internet' : step.from,
      server: (target.member.isInternet ? 'the internet' : step.to) + title,
      count: use?.count ?? 0,
      recordedPeers: [...new Set(peers)].filter((peer) => peer !== step.from && peer !== step.to),
      declarations: [...new Set(needs.flatMap((need) => [...need.reasons]))],
      reasons:
        reasons.length > 0
          ? reasons
          : [`no reason is stored${policies.length > 0 ? `; admitted by ${joinWithLimit(policies, 2)}` : ''}`],
      decidedOn,
      lastUsed: use && printDay(use.lastSeen),
    }
  })
}

type OnePort = { readonly protocol: PolicyProtocol; readonly port: number }
type PortsOfRow = { readonly title: string; readonly ports: PortRanges; readonly first: OnePort }

/** Each range of ports has its own reason and use. */
function splitPorts(ports: PortRanges, suffix: string): readonly PortsOfRow[] {
  if (subtractPorts(everyPort, ports).size === 0)
    return [{ title: `, every port${suffix}`, ports, first: { protocol: 'TCP', port: 1 } }]
  return [...ports].flatMap(([protocol, ranges]) =>
    ranges.map((range) => ({
      title: `:${printPortNumbers(range)}${protocol === 'TCP' ? '' : `/${protocol}`}${suffix}`,
      ports: new Map([[protocol, [range]]]),
      first: { protocol, port: range.from },
    })),
  )
}

/** Whether the end of a step that is not a pod includes that end of a connection. */
function standsFor(
  step: PathStep,
  side: Side,
  { endpoint, isOnHost }: Pick<AuditEndpoint, 'endpoint' | 'isOnHost'>,
): boolean {
  const { member } = step.ends[side]
  const own = member.endpoint
  if (own.kind === 'node') return isOnHost
  if (endpoint.kind === 'entity')
    return own.kind === 'entity' ? own.name === endpoint.name : member.isInternet === true && endpoint.name === 'world'
  if (own.kind !== 'address' || endpoint.kind !== 'address') return false
  if (member.isInternet) return classifyAddress(printIp(endpoint.ip)) === 'internet'
  if ((side === 'source' ? step.from : step.to) === allPrivateNetworks)
    return classifyAddress(printIp(endpoint.ip)) === 'private'
  if (member.range !== undefined) return containsIp(member.range, endpoint.ip)
  return own.dnsName === unknownName
    ? printIp(own.ip) === printIp(endpoint.ip)
    : matchesGlob(member.title, endpoint.dnsName ?? '')
}

function admittingPolicies(
  policyIndex: PolicyIndex,
  { ends: { source, target } }: PathStep,
  at: OnePort,
): readonly string[] {
  const [client, server] = [source.member.of, target.member.of]
  const rules = [
    selectRules(policyIndex, 'egress', { subject: client, peer: server, locality: 'apart' }),
    selectRules(policyIndex, 'ingress', { subject: server, peer: client, locality: 'apart' }),
  ].flatMap((selected) => rulesAtPort(selected, at))
  // Any name could resolve to an entity, such as a managed API server. The rule for a name has a row of its own.
  const isOnlyByChance = ({ peers, isCertain }: (typeof rules)[number]): boolean =>
    !isCertain && server.kind === 'entity' && peers.length > 0 && peers.every((peer) => namesOfPeer(peer).length > 0)
  const admitting = rules.filter((one) => one.rule.action === 'allow' && !isOnlyByChance(one))
  return [...new Set(admitting.map(({ policy }) => printRef(policy.source.object)))]
}

/** Reads the stored access of its connections, and each line whose selectors have both of its ends. */
function decisionsBehind(
  assessment: ClusterAssessment,
  { ends: { source, target } }: PathStep,
  { protocol, port }: OnePort,
  needs: readonly Need[],
): Pick<AuditedAccess, 'reasons' | 'decidedOn'> {
  const matching = linesWithGroupEnds(assessment.decisions).filter(
    ({ verb, clients, servers, ports }) =>
      verb !== 'deny' &&
      containsPorts(ports, [accessPort(protocol, port)]) &&
      clients.some((end) => hasMember(end, source.member)) &&
      servers.some((end) => hasMember(end, target.member)),
  )
  // The server's file keeps the line of an answered wait until its next write.
  const isCurrent = ({ verb, id, waitId = id }: AccessLine): boolean =>
    verb !== 'wait' || assessment.decisions.waits.some((wait) => wait.id === waitId)
  const lines = [...matching, ...needs.flatMap((need) => allowedLinesOfNeed(assessment, need))].filter(isCurrent)
  const reasons = lines.flatMap(({ verb, by, reason, answeredBy, ...line }) => [
    ...(verb === 'wait' ? ['waits for its team', reason ?? []].flat() : [reason ?? waysOfDeciding[by] ?? []].flat()),
    ...(by === 'answer' && answeredBy !== undefined ? [`answered by team ${answeredBy}`] : []),
    ...groupsOfLine(line).map((group) => `for the group ${printAccessEnd(group)}`),
  ])
  const dates = lines.flatMap(({ by, date }) => (by === 'adopted' ? [] : (date ?? [])))
  return { reasons: [...new Set(reasons)], decidedOn: dates.sort()[0] }
}

const linesWithGroupEnds = memoize(({ access }: Decisions) => access.lines.map(withGroupEnds))

const waysOfDeciding: Readonly<Record<AccessLine['by'], string | undefined>> = {
  id: 'allowed without a reason',
  bulk: 'taken in bulk',
  pattern: 'allowed by a pattern',
  baseline: 'allowed for every pod',
  answer: 'allowed after a wait',
  platform: 'needed by the platform',
  accepted: 'an accepted rule',
  adopted: undefined,
}

function hasMember(end: AccessEnd, { of, endpoint, title, isInternet }: Member): boolean {
  if (end.kind === 'everyone') return true
  if (end.kind === 'name') return end.name === title
  if (end.kind === 'entity')
    return endpoint.kind === 'entity' ? endpoint.name === end.name : end.name === 'world' && isInternet === true
  if (endpoint.kind !== 'address') return selectsPod(end, of)
  return blocksOf(end).some(
    ({ cidr, except }) => containsIp(cidr, endpoint.ip) && !except.some((range) => containsIp(range, endpoint.ip)),
  )
}
