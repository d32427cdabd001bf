/** The query of `policy review --base`: what a change opens and closes, and what it breaks. */

import type { Finding } from '#base/finding'
import { groupBy } from '#base/group-by'
import type { Context } from '#diagnosis/context/context'
import type { Directory } from '#flows/directory'
import { printInstant } from '#flows/instant'
import { collectEvidence } from '#policies/assessment/collect-evidence'
import { viewOf } from '#policies/assessment/namespace-view'
import { addedConflictItems, type LineUncompiled } from '#policies/change/codes/line-uncompiled'
import { changedRejectedItems } from '#policies/items/codes/policy-rejected'
import { foreignRecordItems } from '#policies/items/codes/record-foreign'
import type { ListedItem } from '#policies/items/item'
import type { Situation } from '#policies/items/list-items'
import type { ChoiceLines } from '#policies/items/rows/shown-lines'
import { ownersOf } from '#policies/needs/need'
import type { Edited } from '#policies/reconcile/edit-workspace'
import type { FlowQuery } from '#policies/record/flow-query'
import { type DenialResult, resultOfDecision } from '#policies/review/checked-denials'
import type { ReviewOptions } from '#policies/review/close-namespaces'
import type { Choices } from '#policies/review/decide/choose-items'
import { describeItem, type ReviewItem } from '#policies/review/describe-item'
import { withCounterexamples } from '#policies/review/final-items'
import type { ReviewStatus } from '#policies/review/report-namespace'
import type { ClusterReview } from '#policies/review/review-cluster'
import { objectNotes } from '#policies/review/review-notes'
import type { Decision } from '#policies/store/decisions'
import { itemKinds } from '#policies/store/item-id'
import { decisionsOfWorkspace } from '#policies/store/join-decisions'
import { shownTitleOf } from '#policies/store/shown-title'
import { printSubject } from '#policies/trial/trial-marks'
import { acceptItems } from './accept-items'
import type { AccountEntry } from './account'
import { assessChange, type Change } from './assess-change'
import { changeNotes } from './change-notes'
import { type ChangedAccess, changedAccess } from './changed-access'
import { clusterDefaultItems } from './changed-default'
import { changedRowsOf } from './changed-lines'
import { changedPatternItems, cutGroupItems, newOpenNamespaceItems, noChangedPatterns } from './changed-patterns'
import { type ChangedRule, changedRules } from './changed-rules'
import { type AccessLostUnrecorded, missingRecordItems } from './codes/access-lost-unrecorded'
import { blockedCallItems, type CallBlocked } from './codes/call-blocked'
import { type ChangeNotUnderstood, notUnderstoodItems } from './codes/change-not-understood'
import { type ClientReplaced, replacedClientItems } from './codes/client-replaced'
import type { DefaultDenyRemoved } from './codes/default-deny-removed'
import { type DenialLost, lostDenialItems } from './codes/denial-lost'
import { type DenialUntested, untestedDenialItems, untestedDenialNotes } from './codes/denial-untested'
import { type DenyPolicyRemoved, removedDenyPolicyItems } from './codes/deny-policy-removed'
import type { DnsLost } from './codes/dns-lost'
import {
  changedEntranceItems,
  type EntranceChanged,
  type EntranceEdit,
  entranceEditsOf,
} from './codes/entrance-changed'
import { changedMeshItems, type MeshChanged, meshEditsOf } from './codes/mesh-changed'
import { lostNamespaceItems, type NamespaceRemoved } from './codes/namespace-removed'
import { type NamespaceTrialStarted, newTrialItems, newTrials } from './codes/namespace-trial-started'
import type { ServicePortClosed } from './codes/service-port-closed'
import { absentPortItems, lostServiceItems, type ServicePortLost } from './codes/service-port-lost'
import { type SourceUnread, unreadSourceItems } from './codes/source-unread'
import type { TargetPortMoved } from './codes/target-port-moved'
import type { WorkloadLimited } from './codes/workload-limited'
import type { RenamedWorkload, WorkloadRemoved } from './codes/workload-removed'
import { removedWorkloadItems, renamedWorkloadsOf } from './codes/workload-removed'
import { compareSides, type Difference } from './compare-sides'
import { cutItems, dependsOnUnreadBase, uncomparedCutNote } from './cut-items'
import { lineNotes } from './line-notes'
import { lostEntranceItems } from './lost-entrances'
import { newWorkloadItems } from './new-workloads'
import { openedItems } from './opened-items'
import { newlyRefutedItems } from './refuted-change'
import type { RenderScope } from './render-scope'
import { replacedDenialNotes } from './replaced-denials'
import { type ChangeExposure, type ChangeSummary, measureChange, summarizeChange } from './summarize-change'
import { itemsWithoutRecord, openedAccessNotes } from './unrecorded-change'
import { untestedGuaranteeNotes } from './untested-guarantees'
import { definedWorkloadTest, type RelabeledWorkload, relabeledWorkloadsOf } from './workload-lines'

/** Every code of an item: those of any review, and those that only a change has. */
export type ChangeSituation =
  | Situation
  | AccessLostUnrecorded
  | CallBlocked
  | ChangeNotUnderstood
  | ClientReplaced
  | DefaultDenyRemoved
  | DenialLost
  | DenialUntested
  | DenyPolicyRemoved
  | DnsLost
  | EntranceChanged
  | LineUncompiled
  | MeshChanged
  | NamespaceRemoved
  | NamespaceTrialStarted
  | ServicePortLost
  | SourceUnread
  | TargetPortMoved
  | ServicePortClosed
  | WorkloadLimited
  | WorkloadRemoved

/** The review of a change as one serializable value. */
export type ChangeReview = {
  readonly status: ReviewStatus
  /** The URL or the Service of the broker whose record was read. */
  readonly broker?: string
  /** Set if no traffic was checked. */
  readonly isUnrecorded?: true
  readonly trials: readonly { readonly id: string; readonly subject: string | null; readonly until: string | null }[]
  /** Each one blocks. */
  readonly items: readonly ChangeItem[]
  readonly access: readonly ChangedAccess[]
  /** The `allow`, `wait` and `deny` lines that it adds and deletes, if any. */
  readonly lines?: ChoiceLines
  /** The workloads whose new labels the access files lack, if any. */
  readonly relabeled?: readonly RelabeledWorkload[]
  /** Only without a record: the same in terms of selectors, which covers the pods that are not in the input. */
  readonly rules?: readonly ChangedRule[]
  /** The names of the policies that it adds, edits or deletes. */
  readonly policies: readonly string[]
  /** The objects whose mesh configuration it changes, if any. Their effect is not judged. */
  readonly meshObjects?: readonly string[]
  /** The load balancers and routes whose outside access it edits, if any. */
  readonly entrances?: readonly EntranceEdit[]
  /** The workloads that it renames or moves, and whose rules stay for their old pods. */
  readonly renamed?: readonly RenamedWorkload[]
  /** Set if the input has a cluster, and the repository has kustomizations or charts. */
  readonly renderScope?: RenderScope
  /** The folders with policies that it keeps, and that their deployer no longer has, if any. */
  readonly withdrawnFolders?: readonly string[]
  /** What became of each file and object that differs. */
  readonly account: readonly AccountEntry[]
  readonly decisions: readonly ChangedDecision[]
  readonly findings: readonly Finding[]
  /** Absent if it touches no namespace. */
  readonly exposure?: ChangeExposure
  readonly summary: ChangeSummary
}

/** `isAcceptable` is set if `--allow` settles it without a rule. */
export type ChangeItem = ReviewItem<ChangeSituation> & {
  readonly namespace: string
  readonly isAcceptable: boolean
  /** Set if neither a manifest nor a `workload` line has one of its workloads, so that only a review can write its line. */
  readonly needsCluster?: true
}

export type ChangedDecision = Pick<Decision, 'verb' | 'id'> & {
  readonly change: 'added' | 'removed'
  readonly title: string
  readonly reason: string | null
  /** Null unless it is about a connection. */
  readonly client: string | null
  /** It declines a baseline, and so blocks no connection. */
  readonly isOffer: boolean
  /** For an added decision that blocks a connection: what the policies do to it after the change. */
  readonly result?: DenialResult
}

export const noChange: ChangeReview = {
  status: 'ready',
  trials: [],
  items: [],
  access: [],
  policies: [],
  account: [],
  decisions: [],
  findings: [],
  summary: {
    closed: [],
    stopping: { decided: [], undecided: [], ended: [] },
    wide: [],
    baselines: [],
    patterns: noChangedPatterns,
    accepted: [],
    suspicious: [],
    waiting: [],
    answered: [],
    unmatched: [],
    hasNewRules: false,
    hasOrdinaryRules: false,
  },
}

type ChangeRequest = ReviewOptions &
  Choices & {
    readonly namespace?: string | undefined
    /** Neither the base nor the cluster shows all policies from before the change, so a deletion can go unnoticed. */
    readonly isBaseUnknown?: boolean
    readonly account?: readonly AccountEntry[]
  }

/**
 * Returns a query that reviews a change once it has all flows.
 * `known` joins the objects and what the source of the flows knows.
 */
export function queryChange(
  context: Context,
  difference: Difference,
  request: ChangeRequest,
  known: Directory,
): FlowQuery<{ readonly result: ChangeReview; readonly edited?: Edited }> {
  const { base, head, withObjects } = difference
  const forHead = collectEvidence(
    context,
    { ...request, deployed: head.deployed, formerlyDeployed: base.deployed },
    known,
  )
  // Other workloads and settings declare other needs.
  const forBase =
    withObjects.size === 0 ? undefined : collectEvidence(context, { ...request, deployed: base.deployed }, known)
  return {
    add(flows) {
      forHead.add(flows)
      forBase?.add(flows)
    },
    finish(findings) {
      const ofHead = forHead.finish(findings)
      const ofBase = forBase?.finish(findings) ?? ofHead
      const { result, items } = judge(assessChange(difference, ofBase, ofHead), findings, request, context)
      if (request.allow === undefined) return { result }
      const edited = acceptItems(difference, items, request)
      const decided = compareSides(base, {
        ...head,
        workspace: edited.workspace,
        decisions: decisionsOfWorkspace(edited.workspace),
      })
      return { result: judge(assessChange(decided, ofBase, ofHead), findings, request, context).result, edited }
    },
  }
}

/** Reviews a change that edits only policies and decisions, with the record of an earlier review. */
export function reviewDifference(
  difference: Difference,
  { evidence, findings, applied }: ClusterReview['input'],
  namespace: string | undefined,
): ChangeReview {
  return judge(assessChange(difference, evidence, evidence), findings, { namespace }, applied).result
}

function judge(
  change: Change,
  findings: readonly Finding[],
  { isBaseUnknown = false, isUnrecorded = false, namespace: only, account = [] }: ChangeRequest,
  applied: Context,
): { readonly result: ChangeReview; readonly items: readonly ListedItem[] } {
  const access = changedAccess(change)
  const ofNamespaces = [...change.after.lasting.workspace.keys()].flatMap((namespace) =>
    [
      ...lostNamespaceItems(change, namespace),
      ...lostServiceItems(change, namespace),
      ...lostEntranceItems(change, namespace),
      ...changedEntranceItems(change, namespace),
      ...absentPortItems(change, namespace),
      ...openedItems(change, namespace),
      ...newWorkloadItems(change, namespace),
      ...replacedClientItems(change, namespace, isUnrecorded),
      ...missingRecordItems(change, namespace, access, findings),
      ...unreadSourceItems(change, namespace),
    ].map((item) => ({ ...item, namespace })),
  )
  const distinct = [...groupBy(ofNamespaces, ({ id }) => id).values()].map(([item]) => item)
  const cuts = cutItems(change)
  const uncompared = isBaseUnknown ? cuts.filter((item) => dependsOnUnreadBase(change, item)) : []
  const all = [
    ...withCounterexamples(change.after.lasting, changedPatternItems(change, only), {
      namespace: only,
      base: change.before.lasting,
    }),
    ...cuts.filter((item) => !uncompared.includes(item)),
    ...blockedCallItems(change),
    ...cutGroupItems(change),
    ...newlyRefutedItems(change),
    ...newOpenNamespaceItems(change),
    ...clusterDefaultItems(change),
    ...removedWorkloadItems(change, isUnrecorded),
    ...newTrialItems(change),
    ...lostDenialItems(change),
    ...removedDenyPolicyItems(change),
    ...untestedDenialItems(change),
    ...changedMeshItems(change),
    ...changedRejectedItems(change.after.lasting.context, change.policies, change.touched[0] ?? 'default'),
    ...notUnderstoodItems(change, account),
    ...foreignRecordItems(change.after.lasting, change.touched),
    ...distinct,
  ]
  const listed = isUnrecorded ? itemsWithoutRecord<ChangeSituation>(change, all) : all
  const items = [...listed, ...addedConflictItems(change, listed)].toSorted(
    (a, b) => itemKinds.indexOf(a.kind) - itemKinds.indexOf(b.kind) || doubtOf(a) - doubtOf(b),
  )
  const meshObjects = meshEditsOf(change).map(({ object }) => object)
  const entrances = entranceEditsOf(change)
  const renamed = renamedWorkloadsOf(change)
  const lines = changedRowsOf(change.base, change.head)
  const relabeled = relabeledWorkloadsOf(change)
  const isInFiles = definedWorkloadTest(change.head)
  const exposure = measureChange(change)
  const { origin } = change.after.lasting
  const result: ChangeReview = {
    status: items.some(({ kind }) => kind !== 'unseen')
      ? 'not-ready'
      : items.length > 0 || isBaseUnknown
        ? 'unknown'
        : 'ready',
    ...(isUnrecorded && { isUnrecorded, rules: changedRules(change) }),
    ...(origin?.kind === 'broker' && { broker: origin.name }),
    trials: newTrials(change).map(({ id, subject, untilMs }) => ({
      id,
      subject: subject === undefined ? null : printSubject(subject),
      until: untilMs === undefined ? null : printInstant(untilMs * 1000),
    })),
    items: items.map((item) => ({
      ...describeItem<ChangeSituation>(viewOf(change.after.lasting, item.namespace), item),
      namespace: item.namespace,
      isAcceptable: item.accepts !== undefined,
      ...(!item.connections.flatMap(ownersOf).every(isInFiles) && { needsCluster: true }),
    })),
    access,
    ...(lines && { lines }),
    ...(relabeled.length > 0 && { relabeled }),
    policies: [...change.policies.keys()],
    account,
    ...(meshObjects.length > 0 && { meshObjects }),
    ...(entrances.length > 0 && { entrances }),
    ...(renamed.length > 0 && { renamed }),
    decisions: [
      ...describeDecisions('added', change.addedDecisions, change),
      ...describeDecisions('removed', change.removedDecisions, change),
    ],
    findings: [
      ...(isUnrecorded ? openedAccessNotes(change, all) : []),
      ...objectNotes(applied),
      ...changeNotes(change),
      ...untestedDenialNotes(change),
      ...untestedGuaranteeNotes(
        change,
        items.map(({ id }) => id),
      ),
      ...replacedDenialNotes(change),
      ...lineNotes(change),
      ...uncompared.map(uncomparedCutNote),
    ],
    ...(exposure && { exposure }),
    summary: summarizeChange(change),
  }
  return { result, items }
}

/** Within one kind, what is certain to fail comes first, and what Portolan cannot tell comes last. */
function doubtOf({ situation: { kind } }: ListedItem<ChangeSituation>): number {
  if (kind === 'dns-lost') return -1
  return Number(kind === 'connection-unknown')
}

/** The denials of one line without ports share their title. */
function describeDecisions(
  change: ChangedDecision['change'],
  decisions: readonly Decision[],
  { after, lingering = after }: Change,
): readonly ChangedDecision[] {
  const subjects = decisions.map(({ subject }) => subject)
  return decisions.map((decision) => {
    const { verb, id, subject, reason = null } = decision
    const client = typeof subject === 'string' ? null : subject.source
    const isOffer = verb === 'deny' && decision.isDecline === true
    const described = { change, verb, id, title: shownTitleOf(subject, subjects), reason, client, isOffer }
    const blocks = change === 'added' && (verb === 'deny' || verb === 'retire') && !isOffer
    return blocks ? { ...described, result: resultOfDecision(lingering.lasting, decision) } : described
  })
}
