/** `connection-waiting`: the user has asked the owner about a connection, which keeps its rule meanwhile. */

import { groupBy } from '#base/group-by'
import { printPortRange } from '#base/port-range'
import { printPrefix } from '#base/prefix'
import { printDay } from '#flows/instant'
import type { AccessLine } from '#policies/access/access-line'
import { deniesSet, hasSingleConnection } from '#policies/access/access-line'
import { isOneAddress } from '#policies/access/index-access'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { type Assessed, ownDirections, viewOf } from '#policies/assessment/namespace-view'
import { hasServingRule } from '#policies/assessment/written-rules'
import { isAllowedById, isDeniedByUser } from '#policies/decisions/decided-needs'
import { setOfLine } from '#policies/decisions/denied-sets'
import { idOfNeed } from '#policies/decisions/ids'
import { idsOfPresentRange } from '#policies/decisions/range-lines'
import { guaranteeAgainst } from '#policies/decisions/stated-patterns'
import { linesOfWait, linesWithId, namespacesOfWait } from '#policies/decisions/stored-ends'
import {
  portRangeOf,
  presentTimeOf,
  rejectFutureWaits,
  waitDays,
  waitIdOfRange,
  waitOf,
} from '#policies/decisions/waits'
import {
  callsOfTwins,
  partsOfTeam,
  partsToBlock,
  staysOpenByHand,
  storedPartsToBlock,
} from '#policies/items/waiting-parts'
import { theInternet } from '#policies/needs/address-ranges'
import { isGone } from '#policies/needs/lifetime'
import { isGuessed, isRecorded, type Need, needTitle, outerSideOf, ownersOf, type Widening } from '#policies/needs/need'
import { isIncludedWait } from '#policies/reconcile/inherit-rows'
import { dayMicros } from '#policies/record/traffic'
import type { Decisions, Wait } from '#policies/store/decisions'
import { titleOfDecision } from '#policies/store/decisions'
import { acceptance, blocking, choice, type Risk } from '../choices'
import type { Fact } from '../facts'
import { alone } from '../group-needs'
import type { Item, ListedItem } from '../item'
import { risksOfDenial } from '../neighbor-servers'
import { willOutgrowRule } from '../outgrown-rules'
import { allowingRules } from '../rule-parts'
import { teamsOfWait } from '../teams'
import { type WideRule, wideRulesOf } from '../wide-rules'
import { needsOfDenial } from './connection-admitted'
import { deniedItem, internetChoiceOf, isPinnedToPublicAddresses } from './connection-denied'

/** `since` and `dueOn` are UTC dates. `places` are its lines in the decisions files. */
export type ConnectionWaiting = {
  readonly kind: 'connection-waiting'
  readonly owner: string
  readonly since: string
  readonly dueOn: string
  readonly daysLeft: number
  readonly places: readonly string[]
}

/** Returns one item for each id that waits. It blocks READY once the wait is over. */
export function waitingItems(assessment: ClusterAssessment): readonly ListedItem<ConnectionWaiting>[] {
  const { decisions, clusterNeeds, judged, verdictOf } = assessment
  if (decisions.waits.length === 0) return []
  rejectFutureWaits(decisions, assessment.clock)
  const recorded = groupBy(
    clusterNeeds.all.values(),
    (need) => waitOf(assessment, need)?.id ?? waitIdOfRange(assessment, need),
  )
  return [...groupBy(decisions.waits, ({ id }) => id)].flatMap(([id, lines]) => {
    const stored = linesOfWait(decisions, id)
    const namespace = lines.flatMap((line) => namespacesOfWait(decisions, line)).find((name) => judged.has(name))
    if (namespace === undefined || isInDeniedSets(decisions, stored)) return []
    const view = viewOf(assessment, namespace)
    const hasEnded = (): boolean =>
      decisions.byId.get(id)?.verb === 'deny' || (stored.length > 0 && !hasServingRule(assessment.workspace, stored))
    // Without a record, only the stored access shows what else needs the same rules.
    if (assessment.isUnrecorded) return hasEnded() ? [] : waitingItem(view, lines, [])
    // Its rule stays after its flows have left the record.
    const known = recorded.get(id) ?? []
    const silent = lines.filter((line) => !known.some((need) => waitOf(assessment, need) === line))
    const needs = [
      ...known,
      ...silent.flatMap(({ subject }) => (typeof subject === 'string' ? [] : needsOfDenial(view, { ...subject, id }))),
    ]
    // A connection inside the waiting range can have been allowed for good, or asked about alone.
    const hasOwnLine = (need: Need): boolean =>
      (isAllowedById(assessment, need) || waitOf(assessment, need)?.id === idOfNeed(need)) &&
      id !== idOfNeed(need) &&
      stored.length > 0 &&
      stored.every((line) => line.id !== idOfNeed(need))
    const working = needs.filter(
      (need) => verdictOf(need).kind !== 'denied' && !isDeniedByUser(assessment, need) && !hasOwnLine(need),
    )
    // A declared name without its flows has no address, so its verdict says nothing about the rule for its network.
    const isTelling = (need: Need): boolean =>
      stored.length === 0 || isRecorded(need) || need.target.kind !== 'name' || isDeniedByUser(assessment, need)
    const isOver = working.length === 0 && (needs.some((need) => isTelling(need) && !hasOwnLine(need)) || hasEnded())
    return isOver
      ? []
      : waitingItem(
          view,
          lines,
          withWholeRanges(view, working, stored).filter((need) => !hasOwnLine(need)),
        )
  })
}

/** A merge can keep a wait beside the denial of its whole set. A connection that still works then has another line. */
function isInDeniedSets({ access }: Decisions, stored: readonly AccessLine[]): boolean {
  if (!stored.some((line) => setOfLine(line) !== undefined)) return false
  const denied = new Set(access.lines.flatMap((line) => (deniesSet(line) ? line.title : [])))
  return stored.every(({ title }) => denied.has(title))
}

/** True for a wait that is not over. The summary lists it, and the items do not. */
export function isWaitingInTime({ situation, kind }: Item): boolean {
  return situation.kind === 'connection-waiting' && kind !== 'open'
}

/** Adds the later addresses or ports that the range of a waiting connection has admitted, unless that range is allowed for good. */
function withWholeRanges(
  { needs, decisions }: Assessed,
  waiting: readonly Need[],
  stored: readonly AccessLine[],
): readonly Need[] {
  if (isExact(stored)) return waiting
  const rangeOf = ({ bundle, source }: Need): string | undefined =>
    bundle?.widening && `${bundle.key} ${source.owner?.key}`
  const isRangeAllowed = (need: Need): boolean =>
    idsOfPresentRange(decisions, need).some((id) => linesWithId(decisions, id).some(({ verb }) => verb === 'allow'))
  const ranges = new Set(waiting.flatMap((need) => (!isRangeAllowed(need) && rangeOf(need)) || []))
  const admitted = needs.filter((need) => ranges.has(rangeOf(need) ?? '') && !isRangeAllowed(need))
  return [...new Set([...waiting, ...admitted])]
}

/** True if the lines of a wait have single ports, pods and addresses. The record can suggest a range that nobody has asked about. */
function isExact(stored: readonly AccessLine[]): boolean {
  return stored.length > 0 && stored.every(hasSingleConnection)
}

/** The owner sees what made the connection a question. */
const factsForOwner: ReadonlySet<Fact['kind']> = new Set([
  'unusual',
  'traffic',
  'not-recorded',
  'declared',
  'undeclared',
])

function waitingItem(
  view: Assessed,
  lines: readonly [Wait, ...Wait[]],
  connections: readonly Need[],
): ListedItem<ConnectionWaiting> {
  const [first] = lines
  const since = Math.min(...lines.map((line) => line.since))
  const due = since + waitDays * dayMicros
  const daysLeft = Math.ceil((due - presentTimeOf(view)) / dayMicros)
  const widening = wideningOfWait(connections[0], linesOfWait(view.decisions, first.id))
  const { parts, isEnough } =
    connections.length === 0 ? storedPartsToBlock(view, first.id) : partsToBlock(view, { connections, widening })
  // A cluster can block an included line for itself. Only that line can allow the connection for good.
  const isIncluded = lines.every((line) => isIncludedWait(view.workspace, line))
  const denial =
    isEnough || (isIncluded && !staysOpenByHand(view, connections, []))
      ? { ...blocking(lines.length, false), risks: risksOfDenial(view, connections) }
      : choice('deny', { kind: 'mark-unwanted' })
  const [need, ...others] = connections
  const original = need && deniedItem(view, { ...alone(need), ...(widening && { widening }), needs: [need, ...others] })
  const isPinned =
    isEnough && widening === undefined && connections.every((need) => isPinnedToPublicAddresses(view.context, need))
  const ofWideRules = need ? risksOfWideRules(view, need) : []
  const risks: readonly Risk[] = [
    { kind: 'may-be-intruder' },
    ...(ofWideRules.length > 0 ? ofWideRules : risksOfAddresses(view, connections, isPinned)),
  ]
  const stored = linesOfWait(view.decisions, first.id)
  const asked = stored.flatMap(({ owner }) => owner ?? [])
  const present = connections.filter((one) => !ownersOf(one).some((owner) => isGone(view, owner)))
  const owners =
    present.length === 0 && asked.length > 0
      ? [...new Set(asked)]
      : teamsOfWait(view, stored, connections, view.namespace)
  const twins = callsOfTwins(view, connections).map(needTitle)
  const ofTeam = partsOfTeam(view, connections, parts)
  const [guarantee] = connections.flatMap((one) => guaranteeAgainst(view, one)?.text ?? [])
  const item: ListedItem<ConnectionWaiting> = {
    id: first.id,
    kind: daysLeft < 0 ? 'open' : 'fragile',
    section: 'open',
    namespace: view.namespace,
    title: titleOfDecision(first) + (lines.length > 1 ? ` and ${lines.length - 1} more` : ''),
    situation: {
      kind: 'connection-waiting',
      owner: owners.join(', '),
      since: printDay(since),
      dueOn: printDay(due),
      daysLeft,
      places: [...new Set(lines.map(({ place }) => place))],
    },
    owners,
    facts: [
      ...(original?.facts.filter(({ kind }) => factsForOwner.has(kind)) ?? []),
      ...(twins.length === 0 ? [] : [{ kind: 'needs-own-label', connections: twins } as const]),
      ...(guarantee === undefined ? [] : [{ kind: 'against-guarantee', guarantee, exception: null } as const]),
    ],
    choices: isIncluded || guarantee !== undefined ? [denial] : [denial, { ...acceptance, risks }],
    ...(guarantee !== undefined && { withheld: ['allow'] }),
    connections,
    parts: ofTeam ?? parts,
    widening,
    isDecidedByNeed: true,
    isStoredAtOneEnd: ofTeam !== undefined,
    accepts: [],
  }
  if (!isPinned || guarantee !== undefined) return item
  const hasInternetRule = connections.every((one) => wideRulesMatching(view, one).some(({ isInternet }) => isInternet))
  return { ...item, alternative: { ...internetChoiceOf(item), ...(!hasInternetRule && { adds: 'lasting' }) } }
}

/** Returns what the rule of a wait admits beyond its connections. */
function wideningOfWait(need: Need | undefined, stored: readonly AccessLine[]): Widening | undefined {
  if (isExact(stored)) return undefined
  const ports = portRangeOf(stored)
  const ofPorts = ports && { text: `the ports ${printPortRange(ports, '-')}`, ports }
  const ofAddresses = need && wideningOfPeers(need, stored)
  // The user can have chosen the internet in place of the range that the record suggests.
  if (ofAddresses === theInternet && ofPorts === undefined) return ofAddresses
  return need?.bundle?.widening ?? ofPorts ?? ofAddresses
}

/** A wait for a name or for the API server can have the internet or a network as its peer. */
function wideningOfPeers(need: Need, stored: readonly AccessLine[]): Widening | undefined {
  const { kind, role } = need[outerSideOf(need)]
  if ((kind !== 'name' && role !== 'api-server') || isGuessed(need)) return undefined
  const ends = stored.flatMap(({ clients, servers }) => [...clients, ...servers])
  if (ends.some((end) => end.kind === 'internet')) return theInternet
  const blocks = ends.flatMap((end) =>
    end.kind === 'range' && !isOneAddress(end) ? { ...end, kind: 'ipBlock' as const, path: '' } : [],
  )
  const text = [...new Set(blocks.map(({ cidr }) => printPrefix(cidr)))].join(' and ')
  return blocks.length === 0 ? undefined : { text, peer: { kind: 'ranges', blocks } }
}

function risksOfAddresses(view: Assessed, connections: readonly Need[], isPinned: boolean): readonly Risk[] {
  if (connections.some((need) => willOutgrowRule(view, need))) return [{ kind: 'address-will-change' }]
  return isPinned ? [{ kind: 'address-can-change' }] : []
}

function wideRulesMatching(view: Assessed, need: Need): readonly WideRule[] {
  const rules = allowingRules(view, need, ownDirections(view, need)).flatMap(({ matched }) =>
    matched.map(({ rule }) => rule),
  )
  return wideRulesOf(view).filter(({ rule }) => rules.includes(rule))
}

function risksOfWideRules(view: Assessed, need: Need): readonly Risk[] {
  const titles = wideRulesMatching(view, need).flatMap(({ peerTitle }) => peerTitle || [])
  return [...new Set(titles)].map((peers) => ({ kind: 'admits-peers', peers, includesPods: false }))
}
