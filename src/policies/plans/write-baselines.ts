/** Writes the rules for every pod, and removes those of Portolan's rules for single workloads that they cover. */

import { groupBy } from '#base/group-by'
import { badRequest } from '#diagnosis/context/query-error'
import type { AccessLine } from '#policies/access/access-line'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import {
  allowsBaseline,
  type Baseline,
  connectionOfBaseline,
  idOfBaseline,
  isOfBaseline,
  oppositeOf,
} from '#policies/assessment/baselines'
import type { EditScope, NamespaceFiles, NamespacePolicies } from '#policies/assessment/namespace-view'
import { type Assessed, hasDefaultDeny, isHeld, unlabeledPodOf, viewOf } from '#policies/assessment/namespace-view'
import { titleOfDecision } from '#policies/decisions/decisions'
import { printDecision } from '#policies/decisions/decisions-text'
import { lacksDnsProxy } from '#policies/items/codes/dns-proxy-offered'
import { openItems } from '#policies/items/codes/rule-open'
import type { Acceptance, Item, RulePart } from '#policies/items/item'
import { accessOfBaseline } from '#policies/items/pattern-access'
import { narrowestParts } from '#policies/items/rule-parts'
import { statedCallOf } from '#policies/needs/group-calls'
import { needTitle } from '#policies/needs/need'
import { anyNamespace } from '#policies/record/required-labels'
import { rulePeerOfOwner } from '#policies/rules/peer-rules'
import { addRule, type RuleDraftAddition, type RuleDrafts, type RulePeer } from '#policies/rules/rule-draft'
import type { WorkloadRuleDrafts } from '#policies/rules/workload-drafts'
import { directions } from '#policies/standing/judge-need'
import type { Judging } from '#policies/standing/judging'
import { rejectTemplates } from './apply-decisions'
import type { Choices } from './choose-items'
import type { Edits } from './edit-policy'
import { type Edited, editDecisions, editPolicies, joinPaths, withChosen } from './edit-workspace'
import { joinFirstWave } from './join-first-wave'
import { removeParts } from './remove-parts'
import { type Addition, addDns, isWrittenByPortolan, writeAllowRules, writeForEveryPod } from './write-rules'

export type BaselineOffer = NonNullable<Item['offer']>

/**
 * Writes the rules of the chosen baselines and of the DNS proxy, and stores the acceptances.
 * It edits only `namespaces`, and the peer's own if the files have that.
 * It isolates nothing, because it adds a rule only where one is missing.
 */
export function writeOffers(
  before: ClusterAssessment,
  offers: readonly BaselineOffer[],
  namespaces: readonly string[],
  { assess, reasons }: Pick<Choices, 'reasons'> & { readonly assess: Assessor },
): Edited {
  const baselines = offers.filter((offer) => offer !== 'dns-proxy')
  const peers = baselines.map(({ peer }) => peer.namespace).filter((name) => isHeld(before, name))
  const edited = editPolicies(before, new Set([...namespaces, ...peers]), (view, edits) => {
    const own = namespaces.includes(view.namespace)
      ? baselines.filter((one) => hasDefaultDeny(view, one.direction))
      : []
    const served = baselines.filter(
      (one) =>
        one.peer.namespace === view.namespace &&
        !allowsBaseline(view, one, unlabeledPodOf(view, 'any namespace'), oppositeOf(one.direction)),
    )
    removeParts(view, coveredParts(view, own, served), edits)
    for (const [direction, same] of groupBy(
      own.filter((one) => !allowsBaseline(view, one, view.unlabeledPod, one.direction)),
      (one) => one.direction,
    )) {
      const rules = same.flatMap((one) => ruleOf(one, rulePeerOfOwner(view.inventory, one.peer)?.peer))
      writeForEveryPod(view, { direction, needsCilium: false }, (drafts) => addRules(drafts[direction], rules), edits)
    }
    if (offers.includes('dns-proxy') && namespaces.includes(view.namespace) && lacksDnsProxy(view))
      writeDnsProxy(view, edits)
    if (baselines.length > 0 && namespaces.includes(view.namespace)) joinFirstWave(view, edits)
    writeAllowRules(view, served.map(additionAtPeer), edits)
    rejectTemplates(view, edits)
  })
  const after = assess(edited.workspace, before.judged)
  const lost = [...before.clusterNeeds.all.values()].find(
    (need) => before.verdictOf(need).kind === 'allowed' && ['denied', 'unknown'].includes(after.standingOf(need)),
  )
  if (lost !== undefined)
    throw badRequest(`no file was changed, because the baseline would not replace the rule of ${needTitle(lost)}`)
  const reasonOf = (baseline: Baseline | undefined): string | undefined =>
    baseline && reasons?.get(idOfBaseline(baseline))
  const acceptances = [
    ...baselines.flatMap((one) =>
      namespaces.map((namespace) => ({
        namespace,
        id: idOfBaseline(one),
        subject: connectionOfBaseline(one),
        reason: reasonOf(one),
      })),
    ),
    ...peers.flatMap((name) => {
      const reason = reasonOf(baselines.find(({ peer }) => peer.namespace === name))
      return newOpenRules(viewOf(before, name), viewOf(after, name)).map((one) => ({ ...one, reason }))
    }),
  ]
  const lines = acceptances.map(({ namespace, ...rest }) => ({
    namespace,
    line: printDecision({ ...rest, verb: 'accept' }),
  }))
  const chosen = baselines.map(
    (one): AccessLine => ({
      ...accessOfBaseline(before.inventory, one),
      verb: 'allow',
      id: idOfBaseline(one),
      title: titleOfDecision({ subject: connectionOfBaseline(one) }),
      by: 'baseline',
      reason: reasonOf(one),
    }),
  )
  const stored = editDecisions(
    withChosen(edited.workspace, (name) => (edited.paths.has(name) ? chosen : [])),
    lines,
  )
  return { workspace: stored.workspace, paths: joinPaths(edited.paths, stored.paths) }
}

function addRules(drafts: RuleDrafts, rules: readonly RuleDraftAddition[]): void {
  for (const rule of rules) addRule(drafts, rule)
}

function ruleOf(baseline: Baseline, peer: RulePeer | undefined): readonly RuleDraftAddition[] {
  const { protocol, port } = baseline
  const comments = [
    `baseline: ${titleOfDecision({ subject: connectionOfBaseline(baseline) })} [review ${idOfBaseline(baseline)}]`,
  ]
  return peer === undefined ? [] : [{ peer, ports: [{ protocol, port }], comments, time: 0, isOwn: true }]
}

function additionAtPeer(baseline: Baseline): Addition {
  const rules = ruleOf(baseline, { kind: 'pods', namespace: anyNamespace, labels: {}, expressions: [] })
  return { owner: baseline.peer, direction: oppositeOf(baseline.direction), needsCilium: false, rules: () => rules }
}

function writeDnsProxy(
  view: Judging & NamespaceFiles & Pick<Assessed, 'clusterNeeds' | 'context' | 'leftOut' | 'unlabeledPod'>,
  edits: Edits,
): void {
  const draft = (drafts: WorkloadRuleDrafts): void => {
    drafts.lookups = ['*']
    addDns(view, drafts, 'ciliumnetworkpolicy')
  }
  writeForEveryPod(view, { direction: 'egress', needsCilium: true }, draft, edits)
}

/**
 * Returns the parts of Portolan's rules for single workloads that the baselines replace.
 * `served` are the baselines whose peer is in the namespace, and gets its rule now.
 */
function coveredParts(
  view: Judging & EditScope & Pick<Assessed, 'needs' | 'unlabeledPod' | 'parsed'>,
  own: readonly Baseline[],
  served: readonly Baseline[],
): readonly RulePart[] {
  const { policyIndex, unlabeledPod } = view
  return directions.flatMap((direction) => {
    const covering = [
      ...own.filter((one) => one.direction === direction),
      ...served.filter((one) => one.direction !== direction),
    ]
    // The rule for a range or a group can admit more than the baseline.
    const needs = view.needs.filter(
      (need) =>
        need.group?.widening === undefined &&
        statedCallOf(need) === undefined &&
        covering.some((baseline) => isOfBaseline(baseline, need)),
    )
    return narrowestParts(view, needs).filter(
      ({ policy, bystanders = [] }) =>
        policy.direction === direction &&
        bystanders.length === 0 &&
        isWrittenByPortolan(view, policy) &&
        !policyIndex.semantics.matchSubject(policy.subject, unlabeledPod.of),
    )
  })
}

/**
 * Returns the acceptances of the open rules that the edit adds.
 * Whoever takes a baseline has accepted the peer's rule for every pod.
 */
function newOpenRules(
  before: NamespacePolicies & Pick<Assessed, 'context' | 'decisions'>,
  after: NamespacePolicies & Pick<Assessed, 'context' | 'decisions'>,
): readonly Acceptance[] {
  const known = new Set(openItems(before, directions).map(({ id }) => id))
  return openItems(after, directions).flatMap(({ id, accepts = [] }) => (known.has(id) ? [] : accepts))
}
