/** What an approver must know about a change: the traffic that stops, the wide rules, and the decisions. */

import { printRef } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import { printIp } from '#base/ip'
import { memoize } from '#base/memoize'
import { joinWithLimit } from '#base/text'
import { classifyAddress } from '#flows/address'
import { ciliumPeerOf } from '#network/cilium/policy/compile/rule'
import { describePeer } from '#network/policy/evaluate/describe-policy'
import { textOfPeer } from '#network/policy/evaluate/peer-text'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { matchPeer } from '#network/policy/evaluate/select-rules'
import type { CompiledPolicy, PeerMatch, PolicyRule, PortMatch } from '#network/policy/rules/policy-rule'
import { idOfBaseline, takenBaselines } from '#policies/assessment/baselines'
import { type Assessed, type NamespacePolicies, ownDirections, viewOf } from '#policies/assessment/namespace-view'
import { servingRulesOf } from '#policies/assessment/stated-cuts'
import { isDeniedByUser } from '#policies/decisions/decided-needs'
import { waitOf } from '#policies/decisions/waits'
import { isUnexplained } from '#policies/items/irregularity'
import { allowingRules, isRarelyRecorded, pathOfRule, prefixOf } from '#policies/items/rule-parts'
import { portMatchTitle, ruleTitle, selectorText, selectsEveryPod, subjectTitle } from '#policies/items/rule-titles'
import { type WideRule, wideRulesOf } from '#policies/items/wide-rules'
import type { Need } from '#policies/needs/need'
import { type AcceptedRisk, describeAcceptances } from '#policies/review/accepted-risks'
import { placeOf, type RulePlace } from '#policies/review/describe-item'
import { type Exposure, measureExposure } from '#policies/review/exposure'
import { listWaiting, rowOfWaiting, type WaitingRow } from '#policies/review/list-waiting'
import {
  describeRecorded,
  findStoppingTraffic,
  type RecordedConnection,
  type StoppingTraffic,
} from '#policies/review/stopping-traffic'
import { describeWideAccess, titleOfBaseline, type WideAccess } from '#policies/review/wide-access'
import type { Change } from './assess-change'
import { type ChangedPatterns, describeChangedPatterns } from './changed-patterns'
import { isRetired, isWorse } from './cut-items'
import { gainsSubject } from './gained-subjects'
import { closedDirections } from './isolation'

export type ChangeSummary = {
  /** The namespaces that get a default deny. */
  readonly closed: readonly string[]
  readonly patterns: ChangedPatterns
  readonly stopping: StoppingTraffic
  /** These three have only what the change adds. */
  readonly wide: readonly WideAccess[]
  readonly baselines: readonly string[]
  readonly accepted: readonly AcceptedRisk[]
  /** The connections that the change allows until their owners answer, and the waits that it ends. */
  readonly waiting: readonly WaitingRow[]
  readonly answered: readonly (WaitingRow & { readonly answer: WaitAnswer })[]
  /** The suspicious connections that a new rule allows. */
  readonly suspicious: readonly RecordedConnection[]
  /** The new rules that are not wide, and that no recorded or declared connection matches. `isPartlyUsed` marks a range or a wildcard with some. */
  readonly unmatched: readonly { readonly title: string; readonly place: RulePlace; readonly isPartlyUsed?: true }[]
  /** The change adds a peer or a port to the allow rules. */
  readonly hasNewRules: boolean
  /** Some new rule is neither wide, nor a baseline, nor for a suspicious connection. */
  readonly hasOrdinaryRules: boolean
}

type WaitAnswer = 'allowed' | 'blocked' | 'unwanted' | 'unknown'

/** Of the namespaces that the change touches. `applied` is the base. */
export type ChangeExposure = { readonly applied: Exposure; readonly files: Exposure }

/** Returns what the files now do to a connection that waited. An `unwanted` one is denied by the user, and still has a rule. */
function answerOfWait({ before, after: { lasting } }: Change, { id }: WaitingRow): WaitAnswer {
  const needs = [...lasting.clusterNeeds.all.values()].filter(
    (need) => waitOf(before.lasting.decisions, need)?.id === id,
  )
  const [verdict, other] = new Set(needs.map((need) => lasting.verdictOf(need).kind))
  if (other !== undefined) return 'unknown'
  if (verdict === 'allowed') return needs.some((need) => isDeniedByUser(lasting, need)) ? 'unwanted' : 'allowed'
  return verdict === 'denied' ? 'blocked' : 'unknown'
}

export function measureChange({ before, after, touched }: Change): ChangeExposure | undefined {
  if (touched.length === 0) return undefined
  const scope = new Set(touched)
  return { applied: measureExposure(before.lasting, scope), files: measureExposure(after.lasting, scope) }
}

export function summarizeChange(change: Change): ChangeSummary {
  const { before, after, touched, addedDecisions } = change
  const views = touched.map((namespace) => viewOf(after.lasting, namespace))
  const isNew = (grant: AllowedPeerPort, view: Pick<Assessed, 'context' | 'namespace'>): boolean =>
    !grantsByPolicy(before.lasting.policyIndex)(viewOf(before.lasting, view.namespace), grant.policy).has(
      textOf(view, grant),
    )
  const examined = views.map((view) =>
    examineRules(view, viewOf(before.lasting, view.namespace), (grant) => isNew(grant, view)),
  )
  const added = new Set(addedDecisions.map(({ id }) => id))
  const isClosed = (view: Pick<Assessed, 'namespace' | 'unlabeledPod' | 'policyIndex'>): boolean =>
    closedDirections(view).length > closedDirections(viewOf(before.lasting, view.namespace)).length
  const [waitedBefore = [], waiting = []] = [before, after].map(({ lasting }) =>
    listWaiting({ ...lasting, judged: new Set(lasting.workspace.keys()) }).map(rowOfWaiting),
  )
  return {
    waiting: waiting.filter(({ id, since }) => !waitedBefore.some((one) => one.id === id && one.since === since)),
    answered: waitedBefore
      .filter(({ id }) => !after.lasting.decisions.waits.some((one) => one.id === id))
      .map((row) => ({ ...row, answer: answerOfWait(change, row) })),
    closed: views.filter(isClosed).map(({ namespace }) => namespace),
    patterns: describeChangedPatterns(change),
    stopping: findStoppingTraffic(
      after.lasting,
      (need) => touched.length > 0 && !isRetired(change, need) && isWorse(change, need, 'lasting'),
    ),
    wide: examined.flatMap(({ wide }) => wide),
    baselines: takenBaselines(after.lasting)
      .filter((baseline) => added.has(idOfBaseline(baseline)))
      .map(titleOfBaseline),
    accepted: describeAcceptances(after.lasting, addedDecisions),
    suspicious: [...new Set(examined.flatMap(({ suspicious }) => suspicious))].map((need) => describeRecorded(need)),
    unmatched: examined.flatMap(({ unmatched }) => unmatched),
    hasNewRules: examined.some(({ hasNewRules }) => hasNewRules),
    hasOrdinaryRules: examined.some(({ hasOrdinaryRules }) => hasOrdinaryRules),
  }
}

/** One peer of an allow rule on one of its ports. `undefined` is every peer, or every port. */
type AllowedPeerPort = {
  readonly policy: CompiledPolicy
  readonly rule: PolicyRule
  readonly peer: PeerMatch | undefined
  readonly port: PortMatch | undefined
}

function grantsOf(
  policy: CompiledPolicy,
  rule: PolicyRule,
  peers: readonly PeerMatch[] | 'any' = rule.peers,
  ports: PolicyRule['ports'] = rule.ports,
): readonly AllowedPeerPort[] {
  if (rule.action !== 'allow') return []
  const somePeers =
    rule.peers === 'any' || peers === 'any' ? [undefined] : peers.filter(({ kind }) => kind !== 'nobody')
  const somePorts = rule.ports === 'any' || ports === 'any' ? [undefined] : ports
  return somePeers.flatMap((peer) => somePorts.map((port) => ({ policy, rule, peer, port })))
}

/** Returns a key that is equal for two versions of a policy if they allow the same, wherever the rule is. */
function textOf({ context }: Pick<Assessed, 'context'>, { policy, peer, port }: AllowedPeerPort): string {
  const subject = selectorText(context.cluster, policy)
  return `${policy.direction} ${subject} ${peer && textOfPeer(peer)} ${port && portMatchTitle(port)}`
}

/** Returns a lookup of what these policies grant in the place of a policy, whatever their names are. */
const grantsByPolicy = memoize((index: PolicyIndex) => {
  const scopeOf = ({ source: { object }, tier, orderedTier, priority }: CompiledPolicy): string =>
    `${object.kind} ${object.namespace} ${orderedTier?.name ?? tier} ${priority}`
  const byScope = groupBy(index.policies, scopeOf)
  const known = new Map<string, ReadonlySet<string>>()
  return (view: Pick<Assessed, 'context'>, changed: CompiledPolicy): ReadonlySet<string> => {
    const scope = scopeOf(changed)
    const found = known.get(scope)
    if (found !== undefined) return found
    const grants = (byScope.get(scope) ?? []).flatMap((policy) =>
      policy.rules.flatMap((rule) => grantsOf(policy, rule)),
    )
    const texts = new Set(grants.map((grant) => textOf(view, grant)))
    known.set(scope, texts)
    return texts
  }
})

type ExaminedRules = Pick<ChangeSummary, 'wide' | 'unmatched' | 'hasNewRules' | 'hasOrdinaryRules'> & {
  readonly suspicious: readonly Need[]
}

function examineRules(
  view: Assessed,
  before: NamespacePolicies,
  isNew: (grant: AllowedPeerPort) => boolean,
): ExaminedRules {
  const isOwn = ({ source: { object } }: CompiledPolicy): boolean =>
    object.namespace === view.namespace || view.subjects.has(printRef(object))
  const added = view.policies
    .filter(isOwn)
    .flatMap((policy) => policy.rules.flatMap((rule) => grantsOf(policy, rule)))
    .filter(isNew)
  const grantsOfWide = ({ policy, rule, peers }: WideRule): readonly AllowedPeerPort[] => grantsOf(policy, rule, peers)
  const wide = describeWideAccess(
    view,
    (rule) => grantsOfWide(rule).some(isNew) || gainsSubject(before, view, rule.policy),
  )
  if (added.length === 0) return { wide, unmatched: [], suspicious: [], hasNewRules: false, hasOrdinaryRules: false }
  const explained = new Set(
    wideRulesOf(view)
      .flatMap(grantsOfWide)
      .map((grant) => textOf(view, grant)),
  )
  const listed = new Set(explained)
  for (const { policy, rule, peers, ports } of servingRulesOf(view))
    for (const grant of grantsOf(policy, rule, peers, ports)) explained.add(textOf(view, grant))
  const suspicious: Need[] = []
  const usedPorts = new Map<string, Set<number>>()
  for (const need of view.needs) {
    if (need.obsolete !== undefined) continue
    const grants = allowingRules(view, need, ownDirections(view, need), view.laterUsesOf(need))
      .flatMap(({ matched }) => matched)
      .flatMap(({ policy, rule, peers, ports }) => grantsOf(policy, rule, peers, ports))
    for (const grant of grants) {
      const ports = getOrAdd(usedPorts, textOf(view, grant), () => new Set<number>()).add(need.port)
      if (isFullyExplained(grant, need, ports)) explained.add(textOf(view, grant))
    }
    const isAdmitted = grants.some(isNew) && view.verdictOf(need).kind === 'allowed'
    if (
      isAdmitted &&
      need.group?.widening === undefined &&
      !isVisitor(need) &&
      isUnexplained(view, need) &&
      !waitOf(view.decisions, need)
    ) {
      suspicious.push(need)
      for (const grant of grants) listed.add(textOf(view, grant))
    }
  }
  const unmatched = added.filter(
    (grant) => !explained.has(textOf(view, grant)) && !isForClusterDns(grant) && !isOfBaseline(view, grant),
  )
  return {
    wide,
    unmatched: [...groupBy(unmatched, ({ rule }) => rule).values()].map((same) => ({
      ...describeGrants(view, same),
      ...(same.some((grant) => usedPorts.has(textOf(view, grant))) && { isPartlyUsed: true }),
    })),
    suspicious,
    hasNewRules: true,
    hasOrdinaryRules: added.some((grant) => !listed.has(textOf(view, grant)) && !isOfBaseline(view, grant)),
  }
}

/**
 * True unless a range of ports or a wildcard admits more than was used.
 * A connection that keeps changing in the record explains such a rule.
 */
function isFullyExplained({ peer, port }: AllowedPeerPort, { group }: Need, usedPorts: ReadonlySet<number>): boolean {
  const hasUnusedPorts = port?.kind === 'range' && port.range.to - port.range.from >= usedPorts.size
  if (hasUnusedPorts && group?.widening?.ports === undefined) return false
  return peer === undefined || !hasWildcard(peer) || group?.widening?.peer !== undefined
}

function hasWildcard(peer: PeerMatch): boolean {
  if (peer.kind === 'names') return peer.names.some((name) => name.includes('*'))
  const cilium = peer.kind === 'own' ? ciliumPeerOf(peer) : undefined
  return cilium?.kind === 'name' && cilium.fqdn.matchPattern?.includes('*') === true
}

/**
 * True if this part of a rule belongs to a baseline that the user took.
 * A summary lists a baseline once, and not its rule in each namespace.
 */
function isOfBaseline(view: Assessed, { policy, peer, port }: AllowedPeerPort): boolean {
  if (peer === undefined || port?.kind !== 'range' || !selectsEveryPod(view, policy)) return false
  return takenBaselines(view.assessment).some(
    (baseline) =>
      baseline.direction === policy.direction &&
      [port.range.from, port.range.to].every((number) => number === baseline.port) &&
      matchPeer(view.policyIndex, peer, view.endpointOf(baseline.peer).of) === 'yes',
  )
}

/** True if the client is on the internet. Such a client is always new, and the rule for all of them is listed as wide. */
function isVisitor({ source }: Need): boolean {
  return source.kind === 'public'
}

/** True for DNS or pings to anything but a public address. Flows do not show every query and ping. */
function isForClusterDns({ port, peer }: AllowedPeerPort): boolean {
  const prefix = prefixOf(peer)
  return (
    port !== undefined &&
    isRarelyRecorded(port) &&
    (prefix === undefined || classifyAddress(printIp(prefix.ip)) !== 'internet')
  )
}

function describeGrants(
  view: Assessed,
  grants: readonly [AllowedPeerPort, ...AllowedPeerPort[]],
): ChangeSummary['unmatched'][number] {
  const [{ policy, rule, peer }] = grants
  const peers = new Set(grants.map((grant) => (grant.peer === undefined ? 'everyone' : describePeer(grant.peer))))
  const ports = rule.ports === 'any' ? 'any' : [...new Set(grants.flatMap(({ port }) => port ?? []))]
  return {
    title: ruleTitle(policy, subjectTitle(view, policy), joinWithLimit([...peers], 3), ports),
    place: placeOf(view, { policy, path: peer?.path ?? pathOfRule(rule) }),
  }
}
