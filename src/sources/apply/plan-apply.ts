/** Adds to a review what only a front end knows: the paths of its files, and how to deploy them. */

import { recordOf } from '#base/json'
import { memoize } from '#base/memoize'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { Cluster } from '#objects/model/cluster'
import { purposesOf } from '#objects/model/deny-marks'
import { viewOf } from '#policies/assessment/namespace-view'
import { unappliedPolicies } from '#policies/files/deployed-state'
import { plainPoliciesOf } from '#policies/files/list-plain-directory'
import { deletedFile, enforcesGuarantee, keyOfObject, namespaceOf } from '#policies/files/policy-manifest'
import { subjectOf } from '#policies/needs/need'
import { defaultDenyLabel } from '#policies/reconcile/own-policies'
import type { ApplyPlan, Deployment } from '#policies/review/apply-plan'
import type { NamespaceReport } from '#policies/review/report-namespace'
import type { ClusterReview } from '#policies/review/review-cluster'
import { isOnlyAddition, keepsAllAccess } from '#policies/review/rollout'
import { blockedOf } from '#policies/standing/blocked'
import { failsOnReconnect } from '#policies/standing/fails-on-reconnect'
import { isReviewFile } from '#policies/store/decisions'
import { parseInput, rootOf } from '#policies/store/workspace'
import type { OpenedNamespace, PolicyStore } from '../policies/open-policies'
import { isWithin } from '../repository/boundary'
import { filenameOption } from './apply-commands'
import { appliedOwnersOf, type DescribedDeployment, describeDeployment, selectsEveryPod } from './describe-deployment'
import { planDenyApply } from './plan-deny-apply'
import {
  type ApplyFlags,
  clusterOptions,
  type TrialCommands,
  trialOfDirectory,
  trialOfNamespaces,
  underShortTrial,
  underWeekOfTrial,
} from './trial-commands'

export type ApplySetting = {
  readonly review: ClusterReview
  readonly cluster: Cluster
  readonly store: Pick<PolicyStore, 'filesOf'>
  /** The directory as the user named it. */
  readonly directory: string
  readonly flags: ApplyFlags
  /** Gives the commands of every namespace, however many there are. */
  readonly isWide: boolean
}

export type PlannedApply = {
  readonly plan: ApplyPlan
  readonly deployments: ReadonlyMap<string, Deployment>
}

/** What is safe to do now for one namespace. Without a deployment, its files must wait. */
type ApplyStep = {
  readonly report: Pick<NamespaceReport, 'namespace' | 'rollout'>
  readonly described?: DescribedDeployment
}
type DueStep = Required<ApplyStep>

export function planApply(setting: ApplySetting): PlannedApply {
  const { review, cluster, flags } = setting
  const all = review.reports.map((report) => ({
    report,
    described: describeDeployment(cluster, report, editedFilesOf(setting, report.namespace), flags),
  }))
  const shown = all.filter(({ report }) => !review.isCluster || report.affectsStatus || report.written.length > 0)
  // A decision can also edit the other end of a connection.
  const otherEnds = [...new Set([...review.paths.keys(), ...awaitingRepair(review)])].filter(
    (name) => !shown.some(({ report }) => report.namespace === name),
  )
  const steps = [
    ...otherEnds.flatMap((name) => stepOfEdit(setting, name)),
    ...shown.flatMap((one) => stepOf(setting, one)),
  ]
  const due = steps.filter(
    (step): step is DueStep => step.described !== undefined && step.described.deployment.unapplied?.length !== 0,
  )
  const isReady = shown.every(({ report }) => report.rollout !== undefined)
  // While any namespace has open items, the others are not offered for closing beside them.
  const offered = isReady || setting.isWide ? due : due.filter(({ report }) => report.rollout?.isClosing !== true)
  const commands = commandsOfDirectory(setting, offered) ?? commandsOfEach(setting, offered)
  const waiting = steps.flatMap(({ report, described }) => (described === undefined ? report.namespace : []))
  const denyPolicies = planDenyApply(setting)
  return {
    deployments: new Map(all.map(({ report, described }) => [report.namespace, described.deployment])),
    plan: {
      due: offered.map(({ described }) => described.deployment),
      denyPolicies,
      leftOut: shown
        .flatMap(({ report }) => report.leftOut)
        .filter(({ policy, isPruned }) => !review.isCluster || isPruned || !purposesOf(cluster).has(policy)),
      isApplied:
        !review.isCluster &&
        !denyPolicies &&
        steps.length > 0 &&
        steps.every(({ described }) => described) &&
        due.length === 0,
      waiting,
      unreviewed: waiting.filter((name) => !isJudged(review, name)),
      opens: offered.flatMap(({ report }) => report.rollout?.protectedWorkloads ?? []),
      ...commands,
      others: [...commands.others, ...due.flatMap((step) => (offered.includes(step) ? [] : step.report.namespace))],
    },
  }
}

/** The namespaces whose applied policies block a connection that the files allow, as after a repair that is not applied yet. */
const awaitingRepair = memoize(({ outcome, reports }: ClusterReview): ReadonlySet<string> => {
  const { clusterNeeds, standingOf, today, workspace } = outcome.assessment
  const needs = new Set(reports.flatMap(({ namespace }) => clusterNeeds.byNamespace.get(namespace) ?? []))
  const blocking = [...needs].flatMap((need) => {
    const denials = failsOnReconnect(outcome.assessment, need)
      ? today.verdictOf(need).obstacles
      : blockedOf(today, need)?.denials
    if (denials === undefined || standingOf(need) !== 'allowed') return []
    return denials.flatMap(({ direction }) => subjectOf(need, direction).owner?.namespace ?? [])
  })
  return new Set(blocking.filter((name) => workspace.has(name) && !workspace.get(name)?.isApplied))
})

function isJudged({ outcome: { assessment, assumed } }: ClusterReview, namespace: string): boolean {
  return assessment.judged.has(namespace) || assumed.has(namespace)
}

function editedFilesOf({ store, review }: ApplySetting, namespace: string): OpenedNamespace {
  const view = store.filesOf(namespace)
  return { ...view, files: review.workspace.get(namespace)?.files ?? view.files }
}

function onlyAdds(review: ClusterReview, namespace: string): boolean {
  const { assessment, assumed, items } = review.outcome
  if (!isJudged(review, namespace)) return keepsAllAccess(viewOf(assessment, namespace))
  return (
    !assumed.has(namespace) &&
    !items.some((item) => item.namespace === namespace && item.kind === 'open' && item.parts.length > 0) &&
    isOnlyAddition(viewOf(assessment, namespace))
  )
}

function stepOf(setting: ApplySetting, step: DueStep & { readonly report: NamespaceReport }): readonly ApplyStep[] {
  const { review } = setting
  const { report } = step
  const isPending = report.isStarted && (report.unapplied?.length ?? 0) > 0
  const isReady = report.rollout !== undefined && report.directions.length > 0
  if (isReady || (isPending && onlyAdds(review, report.namespace))) return [step]
  if (review.outcome.isRepair === true || report.directions.length === 0) return stepOfEdit(setting, report.namespace)
  return isPending && report.enforced.length > 0 ? [{ report }] : []
}

/**
 * Returns what is safe to apply of the edits in a namespace, including an earlier repair.
 * An edit that only adds access can be applied at once, unless the files have other changes that the cluster lacks.
 */
function stepOfEdit(setting: ApplySetting, namespace: string): readonly ApplyStep[] {
  const { review, store, cluster, flags } = setting
  const paths = [...(review.paths.get(namespace) ?? [])].filter((path) => !isReviewFile(path))
  if (paths.length === 0 && !awaitingRepair(review).has(namespace)) return []
  const view = editedFilesOf(setting, namespace)
  const parsed = parseInput(namespace, store.filesOf(namespace))
  // Portolan's own directory is applied alone, so the other files do not matter to an edit there.
  const separate = view.pieces.find(
    ({ isOwn, entry }) => isOwn && paths.length > 0 && paths.every((path) => isWithin(entry, path)),
  )
  const earlier = unappliedPolicies(cluster, parsed, namespace).filter(
    (name) => separate === undefined || isWithin(separate.entry, parsed.manifests.get(name)?.origin.file ?? ''),
  )
  const unapplied = unappliedPolicies(cluster, parseInput(namespace, view), namespace)
  if (paths.length === 0 && unapplied.length === 0) return []
  if (unapplied.length > 0 && earlier.length > 0 && !onlyAdds(review, namespace)) return [{ report: { namespace } }]
  const report = { namespace, leftOut: [], unapplied }
  return [
    {
      report,
      described: describeDeployment(cluster, report, separate ? { ...view, pieces: [separate] } : view, flags),
    },
  ]
}

type PlanCommands = Pick<ApplyPlan, 'enforce' | 'watch' | 'endTrial' | 'others'>

/** With more namespaces than this, no command lists them. */
const maxNamespaces = 2

function closingOf(due: readonly DueStep[]): readonly string[] {
  return due.flatMap(({ report }) => (report.rollout?.isClosing ? report.namespace : []))
}

/**
 * Returns the trial commands for these namespaces.
 * The directory stands for its namespaces only if it closes no other than these.
 */
function trialOf({ directory, flags, review }: ApplySetting, namespaces: readonly string[]): TrialCommands {
  const isWhole =
    review.isCluster && review.reports.every((report) => !report.isStarted || report.rollout !== undefined)
  return namespaces.length > maxNamespaces && isWhole
    ? trialOfDirectory(directory, flags)
    : trialOfNamespaces(namespaces, flags)
}

function commandsOfEach(setting: ApplySetting, due: readonly DueStep[]): PlanCommands {
  const byHand = due.filter(({ described }) => described.steps.length > 0)
  const distinct = new Set(byHand.map(({ described }) => described.steps.join()))
  // An outage lasts until each of its repairs is applied, so a short list keeps them all.
  const repairs = byHand.filter(({ report }) => awaitingRepair(setting.review).has(report.namespace))
  const shortList = repairs.length > 0 ? repairs : byHand.slice(0, 1)
  const isFromGit = due.some(({ described: { deployment } }) => deployment.by.length > 0 || deployment.deployer)
  // One merge closes every namespace, so the steps for Git leave none out.
  const closesFromGit = isFromGit && closingOf(due).length > 0
  const listed = setting.isWide || closesFromGit || distinct.size <= maxNamespaces ? byHand : shortList
  const others = byHand.filter((step) => !listed.includes(step))
  const offered = due.filter((step) => !others.includes(step))
  const closing = closingOf(offered)
  // Namespaces can share a kustomization. A rule for every pod must then precede the removal of the rules that it replaces.
  const rankOf = ({ report }: DueStep): number => Number(closing.length > 0 || report.rollout?.everyPod !== 'first')
  const steps = [
    ...new Set(listed.toSorted((a, b) => rankOf(a) - rankOf(b)).flatMap(({ described }) => described.steps)),
  ]
  const trial = others.length === 0 ? trialOf(setting, closing) : trialOfNamespaces(closing, setting.flags)
  const needsTrial = listed.some(({ report }) => report.rollout?.everyPod === 'on-trial')
  const closesAll = listed.every(({ report }) => closing.includes(report.namespace))
  const onTrial = closesAll ? [...new Set(listed.flatMap(({ described }) => described.unorderedSteps))] : steps
  return {
    enforce: needsTrial ? underShortTrial(onTrial, trial) : steps,
    watch: closing.length === 0 ? [] : underWeekOfTrial(onTrial, trial),
    ...(closesFromGit && { endTrial: trial.end }),
    others: others.map(({ report }) => report.namespace),
  }
}

/** A few commands for the whole directory, if it has nothing but policies that name their namespaces, and all of those are ready. */
function commandsOfDirectory(setting: ApplySetting, due: readonly DueStep[]): PlanCommands | undefined {
  const byHand = due.filter(({ described }) => described.steps.length > 0)
  const whole = byHand.length > 1 ? wholeDirectoryOf(setting, byHand[0]?.report.namespace ?? '') : undefined
  const isBaselineFirst = byHand.every(({ report }) => report.rollout?.everyPod === 'first')
  const hasOwnOrder = ({ report, described }: DueStep): boolean =>
    described.deployment.leftOut.length > 0 || (report.rollout?.everyPod === 'first') !== isBaselineFirst
  if (whole === undefined || byHand.some(hasOwnOrder)) return undefined
  const { directory, handwritten } = whole
  const closing = closingOf(byHand)
  const closesAll = closing.length === byHand.length
  // No label puts a handwritten policy in order, and it can isolate a pod before the pod's other rules are applied.
  const unordered = handwritten.filter((policy) =>
    byHand.some(({ described }) => described.deployment.unapplied?.includes(keyOfObject(policy)) ?? true),
  )
  if (!closesAll && unordered.some(selectsEveryPod)) return undefined
  const apply = `kubectl${clusterOptions(setting.flags)} apply -R${filenameOption(directory)}`
  const dryRun = `${apply} --dry-run=server`
  const steps = [dryRun, `${apply} -l '${isBaselineFirst ? '' : '!'}${defaultDenyLabel}'`, apply]
  const trial = trialOf(setting, closing)
  // Under their trials, the order of the policies does not matter.
  const watched = closesAll ? [dryRun, apply] : steps
  const needsTrial =
    unordered.some((policy) => closing.includes(namespaceOf(policy) ?? '')) ||
    byHand.some(({ report }) => report.rollout?.everyPod === 'on-trial')
  return {
    enforce: needsTrial ? underShortTrial(watched, trial) : steps,
    watch: closing.length === 0 ? [] : underWeekOfTrial(watched, trial),
    others: [],
  }
}

/** `handwritten` are the policies that Portolan did not write. */
type WholeDirectory = { readonly directory: string; readonly handwritten: readonly RawObject[] }

function wholeDirectoryOf({ review, store, cluster }: ApplySetting, namespace: string): WholeDirectory | undefined {
  const view = store.filesOf(namespace)
  const files = review.workspace.get(namespace)?.files
  if (!review.isCluster || view.directory === undefined || view.hasExcluded || files === undefined) return undefined
  const policies = plainPoliciesOf(files, rootOf(view), view.rendering)
  const ready = new Set(
    review.reports.flatMap((report) => (report.affectsStatus && report.rollout ? report.namespace : [])),
  )
  const handwritten = policies.filter(
    ({ value }) => recordOf(recordOf(value.metadata).labels)['app.kubernetes.io/managed-by'] !== 'portolan',
  )
  const canBeApplied =
    policies.every((policy) => ready.has(namespaceOf(policy) ?? '') || enforcesGuarantee(policy)) &&
    appliedOwnersOf(cluster, handwritten).length === 0
  const manifests = [...files].filter(([path, text]) => !isReviewFile(path) && text !== deletedFile)
  const hasOnlyPolicies = new Set(policies.map(({ origin }) => origin.file)).size >= manifests.length
  return hasOnlyPolicies && canBeApplied ? { directory: view.directory, handwritten } : undefined
}
