/** The rows of a workload's ingress or egress: what is allowed, what waits, what is blocked, and what has no rule yet. */

import { undefinedOnError } from '#base/failure'
import { groupBy } from '#base/group-by'
import { compareText, joinWithLimit } from '#base/text'
import { printDay } from '#flows/instant'
import { printConnections, wordConnections } from '#network/policy/connection-text'
import type { PortRanges } from '#network/policy/evaluate/connection-set'
import { namespaceOfEnd } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import { printAccessPorts } from '#policies/access/access-text'
import { viewOf } from '#policies/assessment/namespace-view'
import { isDeniedByUser } from '#policies/decisions/decided-needs'
import { idOfNeed, idsOfNeed } from '#policies/decisions/ids'
import { endOfOwner, patternOfNeed } from '#policies/decisions/pattern-of-need'
import { isUnexplained } from '#policies/items/irregularity'
import { countSuccesses, countUse } from '#policies/needs/count-use'
import { isDeclared, isRecorded, type Need } from '#policies/needs/need'
import { parsePattern } from '#policies/patterns/parse-pattern'
import { type Pattern, type PatternEnd, printEnd, printPorts } from '#policies/patterns/pattern'
import { everyPort, intersectPorts, singlePort, subtractPorts, unitePorts } from '#policies/patterns/port-sets'
import { findPaths, type PathStep } from '#policies/reach/find-paths'
import { isSingleAddress } from '#policies/reach/population'
import type { PodOwner } from '#policies/record/pod-owners'
import {
  calledNamesIn,
  needsOfOwner,
  needsOfStep,
  patternEndOf,
  patternPortsOf,
  shortNameOf,
  titleAt,
} from '#policies/review/allowed-steps'
import { whyUnwritable } from '#policies/review/why-unwritable'
import { counted } from '#policies/words/phrases'
import { listAbsentPeers } from './absent-peers'
import { type Connection, patternOfConnection } from './access-change'
import type { AccessRow, RowSetting } from './access-row'
import { describeRules, type RowRule } from './describe-rules'
import { endsAt, hasAnyPort, hasMember, ownersWithEnd, portRangesOf, titleOfEnd, wordLine } from './match-lines'

const otherSide = { source: 'target', target: 'source' } as const

/** `steps` are the direct connections that the policies allow. */
export function listRows(setting: RowSetting, steps: readonly PathStep[]): readonly AccessRow[] {
  const { assessment, population, owner, side, under } = setting
  const pods = population.podsOf(owner)
  const lines = assessment.decisions.access.lines.filter((line) =>
    pods.some((pod) => hasMember(line, otherSide[side], pod)),
  )
  const ownName = endOfOwner(assessment.inventory, owner)
  const amongReplicas = [...findPaths(population, { client: ownName, server: ownName, ports: undefined }, 1)].flat()
  const allowed = [
    ...steps.flatMap((step) => rowsOfStep(setting, step, lines)),
    // In an open namespace, every workload can call itself. That is worth a row only if a rule says so.
    ...amongReplicas.flatMap((step) => rowsOfStep(setting, step, lines)).filter(({ rules }) => rules.length > 0),
    ...listAbsentPeers(setting),
  ]
  const denials = under === 'files' ? lines.filter(({ verb }) => verb === 'deny') : []
  const others = [...undecidedRows(setting), ...blockedRows(setting, denials)]
  return [...allowed, ...others.toSorted((a, b) => compareText(b.state, a.state) || compareText(a.peer, b.peer))]
}

/** A peer gets a row for each set of ports that the same lines have decided. */
function rowsOfStep(setting: RowSetting, step: PathStep, ofWorkload: readonly AccessLine[]): readonly AccessRow[] {
  const { allowed, unknown } = step.ports
  const lines = ofWorkload.filter((line) => hasMember(line, setting.side, step.ends[setting.side].member))
  const linesOn = (ports: PortRanges): readonly AccessLine[] =>
    lines.filter((line) => hasAnyPort(line, ports, step.ends.target.member))
  const parts = isEveryPort(allowed)
    ? [allowed]
    : [...allowed].flatMap(([protocol, ranges]) => {
        const keyOf = (range: (typeof ranges)[number]): string =>
          linesOn(new Map([[protocol, [range]]]))
            .map((line) => lines.indexOf(line))
            .join()
        return [...groupBy(ranges, keyOf).values()].map((same): PortRanges => new Map([[protocol, same]]))
      })
  const rows = parts.map((ports) => allowedRow(setting, step, ports, linesOn(ports)))
  if (unknown.size === 0) return rows
  const row = allowedRow(setting, step, unknown, linesOn(unknown))
  const why = ['The input does not show whether a rule matches this connection.', ...row.why]
  return [...rows, { ...row, state: 'uncertain', why, actions: [] }]
}

function allowedRow(setting: RowSetting, step: PathStep, ports: PortRanges, lines: readonly AccessLine[]): AccessRow {
  const { assessment, side, under } = setting
  const { inventory, clusterNeeds, decisions } = assessment
  const needs = needsOfStep(clusterNeeds, step, ports)
  const [egress, ingress] = (['egress', 'ingress'] as const).map((one) => describeRules(setting, step, one, ports))
  const rules = [...(egress?.rules ?? []), ...(ingress?.rules ?? [])]
  const allowing = lines.filter(({ verb }) => verb !== 'deny')
  const isWaiting = allowing.length > 0 && allowing.every(({ verb }) => verb === 'wait')
  const [client, server] = [step.ends.source, step.ends.target].map(({ member }) => patternEndOf(inventory, member))
  const connection = client && server ? connectionOf({ client, server, ports: patternPortsOf(ports) }) : null
  // The connections to some names or addresses do not make up a rule for the internet or for a range.
  const isOnePeer = namesOnePeer(side === 'source' ? client : server)
  const ids = isOnePeer ? (needs ?? []).filter(isKnown).map((need) => idOfNeed(need)) : []
  const isStillOpen = isOnePeer && needs?.some((need) => isDeniedByUser(assessment, need)) === true
  // Without cluster DNS, a pod can call nothing by name.
  const isChangeable = connection !== null && under === 'files' && !allowing.some(({ by }) => by === 'platform')
  const offers = {
    allow: isWaiting,
    block: !isStillOpen,
    remove: rules.some(({ isEditable }) => isEditable),
  }
  const names = calledNamesIn(step, needs ?? [])
  const why = [
    ...(isStillOpen ? ['It is denied, and these policies still allow it.'] : []),
    ...allowing.flatMap((line) => wordLine(decisions, line)),
    ...wordOwners(rules),
    ...(allowing.length === 0 ? wordRulesWithoutLine(rules) : []),
    ...(egress?.isOpen ? [`No policy limits the egress of ${titleAt(inventory, step, 'source')}.`] : []),
    ...(ingress?.isOpen ? [`No policy limits the ingress of ${titleAt(inventory, step, 'target')}.`] : []),
    ...(names.length > 0 ? [`Used for ${joinWithLimit(names, 3)}.`] : []),
    ...wordDeclarations(needs ?? []),
  ]
  return {
    state: isWaiting ? 'waiting' : 'allowed',
    peer: titleAt(inventory, step, side),
    workload: step.ends[side].owner?.key ?? null,
    ports: wordPorts(ports),
    why: [...new Set(why)],
    ...wordUse(needs),
    rules,
    connection,
    ids,
    actions: isChangeable ? (['allow', 'remove', 'block'] as const).filter((one) => offers[one]) : [],
  }
}

function namesOnePeer(end: PatternEnd | undefined): boolean {
  if (end?.kind === 'range') return isSingleAddress(end.prefix)
  return end?.kind === 'workload' || end?.kind === 'name' || end?.kind === 'api-server'
}

/** A review adds connections that only stand for the next pod, address or port. */
function isKnown(need: Need): boolean {
  return isRecorded(need) || isDeclared(need)
}

function undecidedRows({ assessment, owner, side, under }: RowSetting): readonly AccessRow[] {
  const { clusterNeeds, inventory, standingOf, today } = assessment
  const isUndecided = (need: Need): boolean =>
    under === 'files' ? standingOf(need) === 'denied' : today.verdictOf(need).kind === 'denied' && !need.obsolete
  const needs = needsOfOwner(clusterNeeds, owner, otherSide[side]).filter((need) => isKnown(need) && isUndecided(need))
  const view = assessment.workspace.has(owner.namespace) ? viewOf(assessment, owner.namespace) : undefined
  const isSuspect = (need: Need): boolean => view !== undefined && isUnexplained(view, need)
  // The button of a regular call must not also allow the ports that an intruder has tried on the same server.
  const groups = groupBy(needs, (need) => `${need[side].key} ${need.protocol} ${isSuspect(need)}`)
  return [...groups.values()].map((same) => {
    const [first] = same
    const peer = first[side]
    const ports = same.map(({ protocol, port }) => singlePort(protocol, port)).reduce(unitePorts)
    const text = patternOfNeed(inventory, first)
    const pattern = text === undefined ? undefined : parsePattern(text, 'a connection')
    return {
      state: 'undecided',
      peer: peer.owner ? shortNameOf(inventory, peer.owner) : peer.title,
      workload: peer.owner?.key ?? null,
      ports: wordPorts(ports) || first.protocol,
      why: [
        under === 'files' ? 'The files deny it, and nobody has decided it.' : 'The applied policies deny it.',
        ...(isSuspect(first) ? ["Nothing explains this traffic, so it can be an intruder's."] : []),
        ...wordDeclarations(same),
      ],
      ...wordUse(same),
      rules: [],
      connection: pattern ? connectionOf({ ...pattern, ports: patternPortsOf(ports) }) : null,
      ids: same.map((need) => idOfNeed(need)),
      actions: pattern && under === 'files' ? ['allow', 'block'] : [],
    }
  })
}

/** The ports of one peer that were blocked together, as after a scan, share a row. */
function blockedRows(setting: RowSetting, denials: readonly AccessLine[]): readonly AccessRow[] {
  const { assessment, owner, side } = setting
  const { clusterNeeds, inventory, decisions } = assessment
  const denied = needsOfOwner(clusterNeeds, owner, otherSide[side]).filter((need) => isDeniedByUser(assessment, need))
  const found = denials
    .map((line) => describeDenial(setting, line, denied))
    // The row of the allowed connection says that the policies contradict such a line.
    .filter(({ needs }) => needs.length === 0 || needs.some((need) => assessment.verdictOf(need).kind !== 'allowed'))
  const keyOf = ({ peer, ports, line }: DeniedLine): string =>
    [peer, ...ports.keys(), ...wordLine(decisions, line)].join()
  return [...groupBy(found, keyOf).values()].map((same) => {
    const [{ peer, workload, line }] = same
    const ports = same.map((one) => one.ports).reduce(unitePorts)
    const needs = [...new Set(same.flatMap((one) => one.needs))]
    const own = shortNameOf(inventory, owner)
    const [client, server] = side === 'source' ? [peer, own] : [own, peer]
    const patternPorts = patternPortsOf(ports)
    const connection = { client, server, ports: patternPorts ? printPorts(patternPorts) : '' }
    // The title of a line with several peers is no pattern.
    const pattern = undefinedOnError(() => parsePattern(patternOfConnection(connection), 'a line'))
    // If no rule can name the peer, the review offers its addresses once the denial is gone.
    const canAllow =
      pattern !== undefined && (pattern.ports === undefined || whyUnwritable(assessment, pattern) === undefined)
    const others = [...new Set(endsAt(line, side).map(titleOfEnd))].filter((title) => !peer.includes(title))
    const addresses = workload === undefined && others.length > 0 ? [`It also blocks ${joinWithLimit(others, 3)}.`] : []
    return {
      state: 'blocked',
      peer,
      workload: workload?.key ?? null,
      ports: wordPorts(ports) || printAccessPorts(line.ports),
      why: [...wordLine(decisions, line), ...addresses, ...wordDeclarations(needs)],
      // A line for a range or for many pods can have flows under other names.
      ...wordUse(needs.length > 0 || workload !== undefined ? needs : undefined),
      rules: [],
      connection: pattern ? connection : null,
      ids: [],
      actions: pattern ? [...(canAllow ? (['allow'] as const) : []), 'unblock'] : [],
    }
  })
}

type DeniedLine = {
  readonly line: AccessLine
  readonly peer: string
  /** Set if the peer is one workload. */
  readonly workload: PodOwner | undefined
  readonly ports: PortRanges
  readonly needs: readonly Need[]
}

function describeDenial(
  { assessment: { inventory }, side }: RowSetting,
  line: AccessLine,
  denied: readonly Need[],
): DeniedLine {
  const ends = endsAt(line, side)
  const owners = [...new Set(ends.flatMap((end) => ownersWithEnd(inventory, end, namespaceOfEnd(end) ?? '')))]
  const ports = portRangesOf(line.ports)
  const isOfLine = (need: Need): boolean =>
    idsOfNeed(need).includes(line.id) ||
    (intersectPorts(ports, singlePort(need.protocol, need.port)).size > 0 &&
      (owners.some((one) => one === need[side].owner) || ends.some((end) => titleOfEnd(end) === need[side].title)))
  const workload = owners.length === 1 ? owners[0] : undefined
  const names = ends.filter(({ kind }) => kind === 'name')
  const peer = workload
    ? shortNameOf(inventory, workload)
    : (names.length > 0 ? names : ends).map(titleOfEnd).join(' or ')
  return { line, peer, workload, ports, needs: denied.filter(isOfLine) }
}

export function connectionOf({ client, server, ports }: Pattern): Connection {
  return { client: printEnd(client), server: printEnd(server), ports: ports ? printPorts(ports) : '' }
}

function isEveryPort(ports: PortRanges): boolean {
  return subtractPorts(everyPort, ports).size === 0
}

export function wordPorts(allowed: PortRanges): string {
  return wordConnections(printConnections({ allowed, unknown: new Map() }))
}

const maxDeclarations = 3

export function wordDeclarations(needs: readonly Need[]): readonly string[] {
  const reasons = [...new Set(needs.flatMap((need) => [...need.reasons]))]
  const sentences = reasons.map((reason) => `${reason.replace(/^[a-z](?=[a-z]* )/, (first) => first.toUpperCase())}.`)
  const more = sentences.length - maxDeclarations
  return [
    ...sentences.slice(0, maxDeclarations),
    ...(more > 0 ? [`Declared by ${counted(more, 'more setting')}.`] : []),
  ]
}

/** A rule of Portolan's can also admit a peer that its line does not name, such as another address of the API server. */
function wordRulesWithoutLine(rules: readonly RowRule[]): readonly string[] {
  const names = [...new Set(rules.flatMap(({ owner, name }) => (owner === null ? name : [])))]
  return names.length === 0 ? [] : [`Admitted by ${joinWithLimit(names, 3)}, which Portolan has written.`]
}

/** One sentence for each owner other than Portolan. */
function wordOwners(rules: readonly RowRule[]): readonly string[] {
  return [...groupBy(rules, ({ owner }) => owner)].flatMap(([owner, own]) =>
    owner === null ? [] : `Admitted by ${joinWithLimit([...new Set(own.map(({ name }) => name))], 3)}, ${owner}.`,
  )
}

function wordUse(needs: readonly Need[] | undefined): Pick<AccessRow, 'lastUse' | 'traffic'> {
  if (needs === undefined) return { lastUse: 'Unknown', traffic: 'The flows name this peer differently.' }
  const [used, failed] = [countSuccesses(needs), countUse(needs)?.failed ?? 0]
  const counts = [
    ...(used ? [counted(used.count, 'connection')] : []),
    ...(failed > 0 ? [counted(failed, 'failed attempt')] : []),
  ]
  return {
    lastUse: used ? printDay(used.lastSeen) : failed > 0 ? 'Never worked' : 'None in the recorded traffic',
    traffic: counts.join(', '),
  }
}
