/** `connection-waiting`: the user has asked the owner about a connection, which keeps its rule meanwhile. */

import { groupBy } from '#base/group-by'
import { parseIp } from '#base/ip'
import { printDay } from '#flows/instant'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { type Assessed, ownDirections, viewOf } from '#policies/assessment/namespace-view'
import { isDeniedByUser } from '#policies/decisions/decided-needs'
import { titleOfDecision, type Wait } from '#policies/decisions/decisions'
import { overlapsNeed, patternsWith } from '#policies/decisions/stated-patterns'
import { presentTimeOf, waitDays, waitOf } from '#policies/decisions/waits'
import { homeOf, isPrediction, type Need } from '#policies/needs/need'
import { dayMicros } from '#policies/record/traffic'
import { partsOfAllowed } from '../allowed-parts'
import { acceptance, blocking, choice, type Risk } from '../choices'
import type { Fact } from '../facts'
import { alone } from '../group-needs'
import type { Item, ListedItem, RulePart } from '../item'
import { risksOfDenial } from '../neighbor-servers'
import { willOutgrowRule } from '../outgrown-rules'
import { allowingRules, keyOfPart, partsOf, rulesToClose } from '../rule-parts'
import { teamOf, teamsOf } from '../teams'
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
  const recorded = groupBy(clusterNeeds.all.values(), (need) => waitOf(decisions, need)?.id)
  return [...groupBy(decisions.waits, ({ id }) => id)].flatMap(([id, lines]) => {
    const namespace = lines.flatMap(namespacesOfWait).find((name) => judged.has(name))
    if (namespace === undefined) return []
    const view = viewOf(assessment, namespace)
    // Its rule stays after its flows have left the record.
    const needs =
      recorded.get(id) ??
      lines.flatMap(({ subject }) => (typeof subject === 'string' ? [] : needsOfDenial(view, { ...subject, id })))
    const working = needs.filter((need) => verdictOf(need).kind !== 'denied' && !isDeniedByUser(assessment, need))
    return needs.length > 0 && working.length === 0 ? [] : waitingItem(view, lines, withWholeRanges(view, working))
  })
}

/** True for a wait that is not over. The summary lists it, and the items do not. */
export function isWaitingInTime({ situation, kind }: Item): boolean {
  return situation.kind === 'connection-waiting' && kind !== 'open'
}

function namespacesOfWait(wait: Wait): readonly string[] {
  return [...titleOfDecision(wait).matchAll(/(?:^|→ )([a-z\d-]+)\//g)].flatMap(([, namespace]) => namespace ?? [])
}

/** Adds the later addresses or ports that the range of a waiting connection has admitted. */
function withWholeRanges({ needs }: Assessed, waiting: readonly Need[]): readonly Need[] {
  const rangeOf = ({ group, source }: Need): string | undefined =>
    group?.widening && `${group.key} ${source.owner?.key}`
  const ranges = new Set(waiting.flatMap((need) => rangeOf(need) ?? []))
  return [...new Set([...waiting, ...needs.filter((need) => ranges.has(rangeOf(need) ?? ''))])]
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
  const widening = connections[0]?.group?.widening
  const { parts, isEnough } = partsToBlock(view, { connections, widening })
  const denial = isEnough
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
  const ofTeam = partsOfTeam(view, connections, parts)
  const item: ListedItem<ConnectionWaiting> = {
    id: first.id,
    kind: daysLeft < 0 ? 'open' : 'fragile',
    section: 'open',
    namespace: view.namespace,
    title: titleOfDecision(first) + (lines.length > 1 ? ` and ${lines.length - 1} more` : ''),
    situation: {
      kind: 'connection-waiting',
      owner: teamsOf(view, connections, view.namespace).join(', '),
      since: printDay(since),
      dueOn: printDay(due),
      daysLeft,
      places: lines.map(({ place }) => place),
    },
    facts: original?.facts.filter(({ kind }) => factsForOwner.has(kind)) ?? [],
    choices: connections.length === 0 ? [acceptance] : [denial, { ...acceptance, risks }],
    connections,
    parts: ofTeam ?? parts,
    widening,
    isDecidedByNeed: true,
    isStoredAtOneEnd: ofTeam !== undefined,
    accepts: [],
  }
  if (!isPinned) return item
  const hasInternetRule = connections.every((one) => wideRulesMatching(view, one).some(({ isInternet }) => isInternet))
  return { ...item, alternative: { ...internetChoiceOf(item), ...(!hasInternetRule && { adds: 'lasting' }) } }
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

/** Returns the rules that only these connections use. They are not enough if a pattern or the rule for another server admits one. */
function partsToBlock(
  view: Assessed,
  item: Pick<Item, 'connections' | 'widening'>,
): { readonly parts: readonly RulePart[]; readonly isEnough: boolean } {
  const isStated = patternsWith(view, 'allow').some(({ pattern }) =>
    item.connections.some((need) => overlapsNeed(view, pattern, need)),
  )
  if (isStated) return { parts: [], isEnough: false }
  const all = partsOfAllowed(view, item)
  // A range can leave out an address.
  const outside = item.connections.filter(
    ({ target }) => target.owner === undefined && (item.widening !== undefined || parseIp(target.key) === undefined),
  )
  const neighbors = view.needs.filter(
    (need) =>
      outside.some(({ source, port }) => source.key === need.source.key && port === need.port) &&
      !item.connections.includes(need) &&
      !isPrediction(need) &&
      !isDeniedByUser(view, need),
  )
  const shared = new Set(
    neighbors
      .flatMap((need) => [
        ...partsOf(rulesToClose(view, need, ['egress'])),
        ...partsOfAllowed(view, { connections: [need], widening: item.widening }),
      ])
      .map(keyOfPart),
  )
  const parts = all.filter((part) => !shared.has(keyOfPart(part)))
  return { parts, isEnough: parts.length > 0 && parts.length === all.length }
}

/** With `--owner`, returns the parts at the client's end, if those block the call and the others are another team's. */
function partsOfTeam(
  view: Assessed,
  connections: readonly Need[],
  parts: readonly RulePart[],
): readonly RulePart[] | undefined {
  if (view.owner === undefined) return undefined
  const own = parts.filter(({ policy }) => {
    const { namespace = '' } = policy.source.object
    return connections.some((need) => homeOf(need) === namespace) || teamOf(view, namespace) === view.owner
  })
  return own.length > 0 && own.length < parts.length ? own : undefined
}
