/** One namespace's part of a review, as plain values, and its status. */

import type { Finding } from '#base/finding'
import { addToGroup } from '#base/group-by'
import { memoize } from '#base/memoize'
import { compareText } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import type { PolicyEnforcement } from '#diagnosis/context/platform/kind-support'
import type { Period } from '#flows/directory'
import type { Direction } from '#network/policy/rules/policy-rule'
import { gapMayHideKinds } from '#objects/model/gap'
import { enforcedToday, enforcementOfNamespace } from '#policies/assessment/denied-today'
import { type Assessed, hasOwnPolicies, viewOf } from '#policies/assessment/namespace-view'
import { type CoveredTime, coveredPart, coveredTimeOf } from '#policies/coverage/covered-time'
import { type LeftOutPolicy, unappliedPolicies } from '#policies/files/deployed-state'
import { type AppliedOpening, awaitsFiles, openingsInCluster } from '#policies/items/codes/applied-policy-open'
import { isWaitingInTime } from '#policies/items/codes/connection-waiting'
import { isViolatedBesideFiles } from '#policies/items/codes/guarantee-violated'
import { trialsOf } from '#policies/items/codes/trial-forgotten'
import { type Item, type ListedItem, namespacesOfItem } from '#policies/items/item'
import type { Situation } from '#policies/items/list-items'
import { awaitedWorkload, needsWith, trialOf, unseenIdOf } from '#policies/items/listing'
import { wasReviewedBefore } from '#policies/items/second-record'
import { isGone } from '#policies/needs/lifetime'
import type { Need } from '#policies/needs/need'
import type { PodOwner } from '#policies/record/pod-owners'
import type { Standing } from '#policies/standing/standing'
import { isClosedByDefault } from '#policies/store/cluster-default'
import { isReviewFile } from '#policies/store/decisions'
import type { ItemKind } from '#policies/store/item-id'
import type { NamespaceInput, Workspace } from '#policies/store/workspace'
import { parseInput } from '#policies/store/workspace'
import { isBlocking } from '#wire/review-sections'
import type { Outcome, ReviewOptions } from './close-namespaces'
import { describeItem, type ReviewItem } from './describe-item'
import { describeTrial, type TrialReport } from './describe-trial'
import { unappliedCopyOf } from './keep-copies-current'
import { blindFindings, objectNotes, reviewNotes, silenceNote } from './review-notes'
import { type RolloutOrder, rolloutOrderOf } from './rollout'
import { findStillOpen, type StillOpen } from './still-open'
import { uncheckedDnsNote } from './unchecked-dns-note'
import { unmatchedNotes } from './unmatched-notes'
import { misnamedNotes } from './unread-notes'

export type ReviewStatus = 'ready' | 'not-ready' | 'unknown'

export type NamespaceReport = {
  readonly status: ReviewStatus
  readonly namespace: string
  /** Whether the files or the cluster have a default deny, or the user has made a decision. */
  readonly isStarted: boolean
  /** Set if the files have the line `namespace *`, and do not exempt it. */
  readonly isClosedByDefault?: true
  /** A namespace that is not started affects the status only if its present policies break something, or were not rendered. */
  readonly affectsStatus: boolean
  /** The sources whose policies the review lacks, because they fail to render. */
  readonly unrendered: readonly string[]
  /** All sources that were not read, including remote charts. */
  readonly unread: readonly string[]
  readonly directions: readonly Direction[]
  /** The directions in which the cluster enforces a default deny now. A namespace on trial has none. */
  readonly enforced: readonly Direction[]
  /** Whether the network plugin enforces that default deny. If this is unknown, `enforced` assumes that it does. */
  readonly enforcement: PolicyEnforcement
  /** The policies of the files that the cluster lacks. It is null if the input does not show the applied ones. */
  readonly unapplied: readonly string[] | null
  /** The applied rules for everyone or for the internet that their files no longer have. */
  readonly openedBy: readonly AppliedOpening[]
  /** Set if `--fail-on unapplied` has changed the status, or would have. */
  readonly failsAsUnapplied: boolean
  /** With `--fail-on unapplied`, what the cluster has beyond the files. */
  readonly stillOpen: readonly StillOpen[]
  /** With `--fail-on unapplied`: the cluster-wide policies of the files that the cluster lacks. */
  readonly lacksClusterWide: readonly string[]
  /** Set if `--fail-on unused` makes its unused rules a cause of the status. */
  readonly failsAsUnused: boolean
  /** Set if new traffic is a cause of the status. */
  readonly failsAsNew: boolean
  readonly leftOut: readonly LeftOutPolicy[]
  /** Set if the files are ready. */
  readonly rollout?: RolloutOrder
  readonly trials: readonly TrialReport[]
  /** Null without flows. */
  readonly period: Period | null
  /** For a Hubble export, how much of the period it covers on each node. */
  readonly covered?: readonly CoveredTime[]
  /** The first four count what the policies do. So each `decided` or `obsolete` need is also among the `denied` or `unknown` ones. */
  readonly needs: NeedCounts
  readonly items: readonly ReviewItem<Situation>[]
  /** The ids of the items that block this namespace too, and are listed under another. */
  readonly sharedItems: readonly string[]
  readonly findings: readonly Finding[]
  /** The files that the decisions change or create. */
  readonly written: readonly string[]
}

export type NeedCounts = Readonly<Record<Standing, number>>

export type ReportSetting = ReviewOptions & {
  /** From reading the flows. */
  readonly findings: readonly Finding[]
  /** The objects of the cluster. */
  readonly applied: Context
  /** The files after the decisions, without what is only assumed. */
  readonly files: Workspace
  readonly isStarted: boolean
}

export function reportNamespace(outcome: Outcome, namespace: string, setting: ReportSetting): NamespaceReport {
  const report = reportOf(outcome, namespace, setting)
  return outcome.upgrade?.withPlacesOnDisk(report) ?? report
}

function reportOf(outcome: Outcome, namespace: string, setting: ReportSetting): NamespaceReport {
  const view = viewOf(outcome.assessment, namespace)
  const { period: whole, since, coverage, judged, input } = view
  const items = (itemsByNamespace(outcome).get(namespace) ?? []).filter(
    (item) => judged.has(namespace) || item.namespace === namespace,
  )
  const period =
    whole && whole.until >= since ? { ...whole, from: Math.max(whole.from, setting.since ?? 0) } : undefined
  const covered = coveredTimeOf(coverage, period)
  const blind = [...blindFindings(view, setting.findings), ...uncheckedDnsNote(view), ...misnamedNotes(view)]
  const lacksFlows = period === undefined && !isSilenceAccepted(view)
  const { isUnrecorded = false, unjudged } = outcome
  const statusFor = (some: typeof items): ReviewStatus =>
    isUnrecorded
      ? statusWithoutRecord(
          view,
          some.filter(({ id }) => !unjudged?.has(id)),
        )
      : statusOf(
          view,
          // New traffic works under the files, so it does not hold them back.
          some.filter((item) => !isViolatedBesideFiles(item) && item.newTraffic === undefined),
          setting,
          blind.length > 0 || lacksFlows,
        )
  const files = setting.files.get(namespace) ?? input
  const { unrendered, unread = [] } = view.parsed.sources
  // If none of its policies was read, only the cluster can show a fault.
  const isUnread = unrendered.length > 0 && !hasOwnPolicies(namespace, files)
  const ofFiles = isUnread && !items.some(({ section }) => section === 'blocked') ? 'unknown' : statusFor(items)
  const isApplicable =
    ofFiles === 'ready' ||
    (!isUnread && items.some(awaitsFiles) && statusFor(items.filter((item) => !awaitsFiles(item))) === 'ready')
  const lacking = unappliedOf(namespace, files, setting)
  const clusterWide =
    lacking === null || files.isApplied
      ? []
      : unappliedPolicies(setting.applied.cluster, parseInput(namespace, files), '')
  // A namespace that stays open does not wait for the policies of the whole cluster.
  const unapplied = lacking && (setting.isStarted ? lacking : lacking.filter((name) => !clusterWide.includes(name)))
  const enforced = enforcedToday(view)
  const enforcement = enforcementOfNamespace(view)
  const isIgnored = setting.isStarted && enforcement.answer === 'no'
  const needsApplied = setting.failOn?.includes('unapplied') === true
  const stillOpen = needsApplied && setting.isStarted ? findStillOpen(view) : []
  const failsAsUnapplied = needsApplied && (isIgnored || unapplied?.length !== 0 || stillOpen.length > 0)
  const isViolated = items.some(isViolatedBesideFiles)
  const failsAsNew = items.some(({ newTraffic }) => newTraffic)
  return {
    status:
      isViolated || failsAsNew || (failsAsUnapplied && isIgnored)
        ? 'not-ready'
        : failsAsUnapplied
          ? statusIfUnapplied(ofFiles, unapplied)
          : ofFiles,
    namespace,
    isStarted: setting.isStarted,
    ...(isClosedByDefault(outcome.assessment.workspace, namespace) && { isClosedByDefault: true }),
    affectsStatus:
      setting.isStarted ||
      unrendered.length > 0 ||
      (isUnrecorded && !input.isApplied) ||
      (!judged.has(namespace) &&
        (ofFiles === 'not-ready' || isViolated || items.some(({ section }) => section === 'guarantee'))) ||
      (failsAsUnapplied && unapplied !== null),
    unrendered,
    unread: unread.map(({ name }) => name),
    directions: outcome.closed.get(namespace) ?? [],
    enforced,
    openedBy: setting.isStarted ? openingsInCluster(view, enforced) : [],
    enforcement,
    // An outdated copy of the decisions is to be applied too, but it changes no access and so no status.
    unapplied: unapplied && [
      ...new Set([...unapplied, ...unappliedCopyOf(setting.applied.cluster, parseInput(namespace, files), namespace)]),
    ],
    failsAsUnapplied,
    stillOpen,
    lacksClusterWide: needsApplied ? clusterWide : [],
    failsAsUnused: setting.failOn?.includes('unused') === true && items.some(({ kind }) => kind === 'unused'),
    failsAsNew,
    leftOut: view.leftOut.flatMap(({ namespace: own, ...policy }) =>
      own === namespace || !judged.has(own) ? policy : [],
    ),
    ...(isApplicable && judged.has(namespace) && !input.isApplied && { rollout: rolloutOrderOf(view) }),
    trials: trialsOf(view).map((trial) => describeTrial(view, trial)),
    period: period ?? null,
    ...(covered && { covered }),
    needs: countNeeds(view.needs.map(view.standingOf)),
    items: items.flatMap((item) =>
      item.namespace === namespace && !isWaitingInTime(item) ? describeItem(view, item) : [],
    ),
    sharedItems: items.flatMap((item) => (item.namespace !== namespace && isBlocking(item) ? item.id : [])),
    findings: [
      ...blind,
      ...objectNotes(setting.applied),
      ...(isUnrecorded ? unmatchedNotes(view) : []),
      ...(lacksFlows && (!isUnrecorded || unjudged) && judged.has(namespace) && !items.some(isBlocking)
        ? [silenceNote(view)]
        : []),
      ...reviewNotes(outcome, view, period && coveredPart(period, covered), setting),
    ],
    written: [...(outcome.edited.paths.get(namespace) ?? [])]
      .sort((first, second) => compareText(sortKeyOf(first), sortKeyOf(second)))
      .map((path) => (isReviewFile(path) ? path : view.root + path)),
  }
}

/** Whether the cluster is being recorded, and the user has decided each workload of the namespace as one that the record lacks. */
function isSilenceAccepted(view: Assessed): boolean {
  const { inventory, namespace, decisions, until, since } = view
  // For one namespace, a broker sends no flows of the others.
  const isRecorded = (until > 0 && until >= since) || inventory.index.history?.agents !== undefined
  const isDecided = (owner: PodOwner): boolean =>
    decisions.byId.has(unseenIdOf(owner)) || wasReviewedBefore(view, owner)
  const present = (inventory.byLabel.get(namespace) ?? []).filter((owner) => !isGone(view, owner))
  return isRecorded && present.length > 0 && present.every(isDecided)
}

function unappliedOf(
  namespace: string,
  input: NamespaceInput,
  { applied, objectFiles }: ReportSetting,
): readonly string[] | null {
  const { cluster, hasObjects } = applied
  if (input.isApplied) return []
  // A directory or a pipe can supply the very files, which shows nothing about the cluster.
  const hasManifests = [...cluster.networkPolicies.values(), ...cluster.ciliumPolicies.values()].some(
    ({ meta }) => meta.namespace === namespace && !meta.uid && objectFiles?.includes(meta.origin.file) === false,
  )
  return hasObjects && !hasManifests ? unappliedPolicies(cluster, parseInput(namespace, input), namespace) : null
}

function statusIfUnapplied(ofFiles: ReviewStatus, unapplied: readonly string[] | null): ReviewStatus {
  if (unapplied !== null) return 'not-ready'
  return ofFiles === 'ready' ? 'unknown' : ofFiles
}

const itemsByNamespace = memoize(({ items }: Outcome) => {
  const found = new Map<string, ListedItem<Situation>[]>()
  for (const item of items) for (const namespace of namespacesOfItem(item)) addToGroup(found, namespace, item)
  return found
})

function statusWithoutRecord({ context, namespace }: Assessed, items: readonly Item[]): ReviewStatus {
  if (items.some(({ situation }) => situation.kind === 'guarantee-violated')) return 'not-ready'
  // An unread policy can allow what seems cut, and close what seems open.
  if (context.gaps.some((gap) => gap.reason === 'unsupported' && gapMayHideKinds(gap, ['NetworkPolicy'], namespace)))
    return 'unknown'
  return items.some(({ kind }) => kind === 'denied' || kind === 'open') ? 'not-ready' : 'unknown'
}

/**
 * Returns the status of a namespace.
 * The standings decide about the needs. The items add only what concerns the rules and the record.
 */
function statusOf(
  assessed: Assessed,
  items: readonly Item[],
  { failOn }: ReviewOptions,
  isBlind: boolean,
): ReviewStatus {
  const has = (kind: ItemKind): boolean => items.some((item) => item.kind === kind)
  const isOnFirstTrial = (need: Need): boolean => {
    const awaited = assessed.standingOf(need) === 'denied' ? awaitedWorkload(assessed, need) : undefined
    return (
      awaited !== undefined &&
      trialOf(assessed, awaited) !== undefined &&
      assessed.onTrial.verdictOf(need).kind !== 'denied'
    )
  }
  const unsettled = assessed.judged.has(assessed.namespace)
    ? assessed.needs.filter(
        (need) => ['denied', 'unknown'].includes(assessed.standingOf(need)) && !isOnFirstTrial(need),
      )
    : needsWith(assessed, 'denied')
  // A workload that has not run yet loses nothing that works today.
  const isCutOff = (need: Need): boolean =>
    assessed.standingOf(need) === 'denied' && awaitedWorkload(assessed, need) === undefined
  const hasOtherCut = items.some(({ kind, situation }) =>
    situation.kind === 'pattern-unmatched'
      ? kind === 'denied'
      : kind !== 'fragile' && ['pattern-denied', 'claim-refuted', 'group-offered'].includes(situation.kind),
  )
  if (items.some(({ situation }) => situation.kind === 'request-denied')) return 'not-ready'
  if (unsettled.some(isCutOff) || hasOtherCut || has('open') || (failOn?.includes('unused') && has('unused')))
    return 'not-ready'
  return unsettled.length > 0 || has('unseen') || isBlind ? 'unknown' : 'ready'
}

function countNeeds(standings: readonly Standing[]): NeedCounts {
  const counts = { allowed: 0, denied: 0, exempt: 0, unknown: 0, decided: 0, obsolete: 0 }
  for (const standing of standings) counts[standing]++
  return counts
}

/** The two text files are listed by their names, wherever they are. */
function sortKeyOf(path: string): string {
  return isReviewFile(path) ? path.slice(path.lastIndexOf('/') + 1) : path
}
