/** What a change must answer for if the review has no record. */

import { type Finding, printRef } from '#base/finding'
import { recordOf } from '#base/json'
import { memoize } from '#base/memoize'
import { joinWithLimit } from '#base/text'
import type { CompiledPolicy } from '#network/policy/rules/policy-rule'
import { type PeerOnPort, splitRules } from '#network/policy/rules/split-rules'
import { type Assessed, viewOf } from '#policies/assessment/namespace-view'
import { policiesByName } from '#policies/files/deployed-state'
import { keyOfObject } from '#policies/files/policy-manifest'
import { hasRecordedRule } from '#policies/files/rule-marks'
import { reviewFinding } from '#policies/findings/review-findings'
import type { AnySituation, Item, ListedItem } from '#policies/items/item'
import { keyOfPart } from '#policies/items/rule-parts'
import { selectorText } from '#policies/items/rule-titles'
import { wideRulesOf } from '#policies/items/wide-rules'
import { isOwnPublicUrl } from '#policies/needs/stated-call'
import { isDeclaredCall, withoutRemoval } from '#policies/review/judge-unrecorded'
import { hasStoredLines } from '#policies/store/workspace'
import { allowedPartsOf, keyOfAllowed, selectsByLabels } from './allowed-parts'
import { type Change, statesToJudge } from './assess-change'
import { isJudgedByLines } from './changed-default'
import { changedRules } from './changed-rules'
import { changedWorkloads } from './changed-workloads'
import { type AccessLostUnrecorded, hasAcceptedClosing } from './codes/access-lost-unrecorded'
import { type DnsLost, lostDnsItems } from './codes/dns-lost'
import { closedPortItems, closedPortTest, type ServicePortClosed } from './codes/service-port-closed'
import { movedPortItems, type TargetPortMoved } from './codes/target-port-moved'
import { limitedWorkloadItems, type WorkloadLimited } from './codes/workload-limited'
import { maySelectIn } from './example-pods'
import { closedDirections } from './isolation'
import { isOfEndedWorkload, isWithdrawnByLines, staysAdmitted, wasAdmitted } from './kept-access'
import { riskItem } from './risk-item'
import { type ChangeSide, effectOf } from './side'

type UnrecordedSituation = AccessLostUnrecorded | DnsLost | ServicePortClosed | TargetPortMoved | WorkloadLimited

/** Returns the items that count without a record, and adds those that the policies alone show. */
export function itemsWithoutRecord<Situation extends AnySituation>(
  change: Change,
  items: readonly ListedItem<Situation>[],
): readonly ListedItem<Situation | UnrecordedSituation>[] {
  const counted = items.filter((item) => countsWithoutRecord(change, item)).map(withoutRemoval)
  const ofNamespace = (namespace: string): readonly Item<UnrecordedSituation>[] => {
    const own = counted.filter((item) => item.namespace === namespace)
    const hasCut = own.some(({ kind }) => kind === 'denied')
    const moved = hasCut ? [] : movedPortItems(change, namespace)
    const dns = lostDnsItems(change, namespace)
    // The repair of a failure changes the rules, so what they lose is judged after that.
    const hasFailure = counted.some(({ kind }) => kind === 'denied') || moved.length + dns.length > 0
    const unjudged = [...dns, ...unjudgedPolicyItems(change, namespace, !hasFailure)]
    // The item of a new default deny covers every loss, and a cut or a moved port says more about a closed one.
    const isCovered =
      own.some(({ situation }) => situation.kind === 'access-lost-unrecorded') ||
      (addsDefaultDeny(change, namespace) && hasAcceptedClosing(change, namespace))
    if (isCovered) return [...unjudged, ...moved]
    const closed = hasCut || moved.length > 0 ? [] : closedPortItems(change, namespace)
    return [...unjudged, ...moved, ...closed, ...limitedWorkloadItems(change, namespace)]
  }
  return [
    ...counted,
    ...change.touched.flatMap((namespace) => ofNamespace(namespace).map((item) => ({ ...item, namespace }))),
  ]
}

/**
 * Whether an item affects the status without a record. One that only adds access or a workload does not.
 * If the base was written from a record, the job may have lost its broker, so every cut counts.
 */
function countsWithoutRecord(change: Change, item: ListedItem): boolean {
  const { base, after } = change
  const { situation, namespace, connections } = item
  switch (situation.kind) {
    case 'workload-unseen':
    case 'record-incomplete':
    case 'rule-wide':
      return false
    case 'rule-open':
      // The lines of such a namespace say who may call, and its plain review fails for this rule too.
      return hasStoredLines(base.workspace, namespace) || liftsDefaultDeny(viewOf(after.lasting, namespace), item)
    case 'connection-denied':
      return isWrittenFromRecord(base) || connections.some((need) => isDeclaredCall(after.enforced, need))
    case 'connection-unknown':
      return connections.length === 0 || !connections.every(isOwnPublicUrl)
    case 'access-lost-unrecorded':
      // A deleted rule has an item of its own, which also covers the pods that the input lacks.
      return addsDefaultDeny(change, namespace) || losesWithoutDeletion(change, namespace)
    default:
      return true
  }
}

/** True if a workload gets other labels, or if a policy limits pods whose rules came from a record. */
function losesWithoutDeletion(change: Change, namespace: string): boolean {
  const { relabeled, removed } = changedWorkloads(change)
  const [before, after] = [viewOf(change.before.lasting, namespace), viewOf(change.after.lasting, namespace)]
  return (
    relabeled.some((workload) => workload.namespace === namespace && !removed.includes(workload)) ||
    (isWrittenFromRecord(change.base) && restrictingPolicies(before, after).length > 0)
  )
}

function addsDefaultDeny(change: Change, namespace: string): boolean {
  return statesToJudge(change).some((state) => {
    const closed = closedDirections(viewOf(change.before[state], namespace))
    return closedDirections(viewOf(change.after[state], namespace)).some((one) => !closed.includes(one))
  })
}

/** Whether an open rule applies to every pod of its namespace, on every port. */
function liftsDefaultDeny(view: Assessed, item: Item): boolean {
  const own = new Set(item.parts.map(keyOfPart))
  return wideRulesOf(view).some(
    ({ policy, rule, parts }) =>
      parts.some((part) => own.has(keyOfPart(part))) &&
      rule.ports === 'any' &&
      view.policyIndex.semantics.matchSubject(policy.subject, view.unlabeledPod.of),
  )
}

/** Returns a warning for each wide rule and open namespace that would fail the change if it had a record. */
export function openedAccessNotes(change: Change, items: readonly ListedItem[]): readonly Finding[] {
  return items
    .filter((item) => item.kind === 'open' && !countsWithoutRecord(change, item))
    .map(({ title, parts }) =>
      reviewFinding('review.opens-widely', {
        message: `${parts.length === 0 ? 'the change allows broad access' : 'a new rule is permissive'}: ${title}`,
      }),
    )
}

/** Returns an item for the edits of policies whose effect the workloads of the input may not show. With `countsLoss`, that is every deleted rule. */
function unjudgedPolicyItems(
  change: Change,
  namespace: string,
  countsLoss: boolean,
): readonly Item<AccessLostUnrecorded>[] {
  const changed = [...change.policies].filter(
    ([name, { meta }]) =>
      (meta.namespace === namespace || (meta.namespace === '' && reachOf(change, name).includes(namespace))) &&
      !onlyRenames(change, meta.namespace) &&
      !isJudgedByLines(change, name),
  )
  if (changed.length === 0) return []
  const isChanged = (policy: string): boolean => changed.some(([name]) => name === policy)
  const [before, after] = [viewOf(change.before.lasting, namespace), viewOf(change.after.lasting, namespace)]
  const lacksWorkloads = [before, after].every(({ inventory }) => !inventory.byLabel.has(namespace))
  const hasUnreadPods = lacksWorkloads || change.head.unread.some((source) => source.namespace === namespace)
  const resources = keptOperatorResources(change, namespace)
  const needsProof = (policy: string): boolean =>
    isChanged(policy) && (hasUnreadPods || (resources.length > 0 && closingPoliciesOf(change).has(policy)))
  const kept = new Set(allowedPartsOf(after.policies).map((part) => keyOfAllowed(after, part)))
  const lost = allowedPartsOf(before.policies).filter(
    (part) => !kept.has(keyOfAllowed(before, part)) && !staysAdmitted(change, part) && !isOfEndedWorkload(change, part),
  )
  const ofUnread = [
    ...lost.filter((part) => lacksWorkloads || mayConcernUnreadPods(before, part)).map(({ policy }) => policy),
    ...restrictingPolicies(before, after).filter((policy) => mayConcernUnreadPods(after, { policy })),
    ...(lacksWorkloads ? liftingPolicies(change, before, after).filter(({ source }) => source.object.namespace) : []),
  ].filter(({ source }) => needsProof(printRef(source.object)))
  const isOfClosedPort = closedPortTest(change, namespace)
  const undecided = lost
    .filter((part) => !isOfClosedPort(part))
    .filter((part) => countsLoss && selectsKnownPod(before, part.policy) && !isWithdrawnByLines(change, part))
    .map(({ policy }) => policy)
  const names = [...new Set([...ofUnread, ...undecided].map(({ source }) => printRef(source.object)))]
  if (names.length === 0) return []
  const absence = hasUnreadPods
    ? `a source of ${namespace} was not read; add --download, --charts, --context or --from`
    : `${joinWithLimit(resources, 3)} may have pods that are not in the input; add --context or --from`
  const gap = lacksWorkloads
    ? `the input has no workload in ${namespace}; add --context or --from`
    : ofUnread.length > 0
      ? absence
      : 'no traffic was read, so nothing shows that the deleted access is unused; add --broker or --flows'
  return riskItem<AccessLostUnrecorded>(after, {
    kind: 'unseen',
    meaning: 'edited without a record',
    extent: changed.map(([, policy]) => effectOf(policy)),
    title: `the input cannot show what the change to ${joinWithLimit(names, 3)} does to traffic`,
    situation: { kind: 'access-lost-unrecorded', hasFlows: false, silent: [], unknown: [], gaps: [gap] },
  })
}

/** A policy for no workload of the input takes nothing away, unless some pods were not read. */
function selectsKnownPod({ inventory, endpointOf, policyIndex }: Assessed, { subject }: CompiledPolicy): boolean {
  return [...inventory.byKey.values()].some((owner) =>
    policyIndex.semantics.matchSubject(subject, endpointOf(owner).of),
  )
}

/** The namespaces in which a cluster-wide policy can select a pod, before or after the change. */
function reachOf({ before, after, touched }: Change, name: string): readonly string[] {
  return touched.filter((namespace) =>
    [before.lasting, after.lasting].some((side) =>
      viewOf(side, namespace).policies.some(
        (policy) => printRef(policy.source.object) === name && maySelectIn(side, namespace, policy),
      ),
    ),
  )
}

/** A resource that the change adds or deletes has no pods that could lose access. */
function keptOperatorResources({ base, head }: Change, namespace: string): readonly string[] {
  const namesOf = ({ operatorResources }: ChangeSide): readonly string[] =>
    operatorResources.filter(({ value }) => recordOf(value.metadata).namespace === namespace).map(keyOfObject)
  const former = new Set(namesOf(base))
  return [...new Set(namesOf(head))].filter((name) => former.has(name))
}

/** A rule that is only widened closes nothing. */
const closingPoliciesOf = memoize(
  (change: Change): ReadonlySet<string> =>
    new Set(changedRules(change).flatMap(({ effect, policy }) => (effect === 'closes' ? policy : []))),
)

function onlyRenames({ base, head }: Change, namespace: string): boolean {
  const effectsOf = ({ policies }: ChangeSide): string =>
    [...policiesByName(policies).values()]
      .filter(({ meta }) => meta.namespace === namespace)
      .map((policy) => `${policy.meta.kind} ${effectOf(policy)}`)
      .sort()
      .join()
  return effectsOf(base) === effectsOf(head)
}

/** True unless the subject and the peer of a rule each select a workload of the input by its labels. */
function mayConcernUnreadPods(
  view: Assessed,
  { policy, peer }: Pick<PeerOnPort, 'policy'> & Partial<PeerOnPort>,
): boolean {
  const { semantics } = view.policyIndex
  const known = [...view.inventory.byKey.values()].map((owner) => view.endpointOf(owner).of)
  const namesKnownPods = (matches: (pod: (typeof known)[number]) => boolean): boolean =>
    known.some(matches) && !matches(view.unlabeledPod.of)
  return (
    !namesKnownPods((pod) => semantics.matchSubject(policy.subject, pod)) ||
    (selectsByLabels(peer) && !namesKnownPods((pod) => semantics.matchPeer(peer, pod) === 'yes'))
  )
}

/** The policies that can undo an isolation: those whose subject loses it, and those that open every port of every pod. */
function liftingPolicies(change: Change, before: Assessed, after: Assessed): readonly CompiledPolicy[] {
  const opensEveryPod = ({ subject, rules }: CompiledPolicy): boolean =>
    rules.some(({ ports }) => ports === 'any') &&
    after.policyIndex.semantics.matchSubject(subject, after.unlabeledPod.of)
  return [
    ...restrictingPolicies(after, before),
    ...after.policies.filter(
      (policy) => opensEveryPod(policy) && !splitRules(policy).every((part) => wasAdmitted(change, part)),
    ),
  ]
}

/** The policies that can take access away: by a deny rule, or by isolating pods in a direction that was open. */
function restrictingPolicies(before: Assessed, after: Assessed): readonly CompiledPolicy[] {
  const closed = closedDirections(before)
  const subjectOf = ({ context }: Assessed, policy: CompiledPolicy): string =>
    `${policy.direction} ${selectorText(context.cluster, policy)}`
  const isolated = new Set(before.policies.map((policy) => subjectOf(before, policy)))
  return after.policies.filter(
    (policy) =>
      policy.rules.some(({ action }) => action !== 'allow') ||
      (policy.isolates && !closed.includes(policy.direction) && !isolated.has(subjectOf(after, policy))),
  )
}

/**
 * True if a review with a record has written some of the policies.
 * The comment of a rule has the dates of its connections. A render has no comments, so there Portolan's label counts.
 */
const isWrittenFromRecord = memoize(({ workspace, policies }: ChangeSide): boolean => {
  const texts = [...new Set([...workspace.values()].map(({ files }) => files))].flatMap((files) => [...files.values()])
  return (
    hasRecordedRule(texts) ??
    [...policiesByName(policies).values()].some(
      ({ meta }) => meta.labels['app.kubernetes.io/managed-by'] === 'portolan',
    )
  )
})
