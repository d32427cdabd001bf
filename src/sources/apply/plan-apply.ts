/** Adds to a review what only a front end knows: the paths of its files, and how to deploy them. */

import { memoize } from '#base/memoize'
import type { Cluster } from '#objects/model/cluster'
import { purposesOf } from '#objects/model/deny-marks'
import { viewOf } from '#policies/assessment/namespace-view'
import { unappliedPolicies } from '#policies/files/deployed-state'
import { subjectOf } from '#policies/needs/need'
import type { ApplyPlan, Deployment } from '#policies/review/apply-plan'
import type { NamespaceReport } from '#policies/review/report-namespace'
import type { ClusterReview } from '#policies/review/review-cluster'
import { isOnlyAddition, keepsAllAccess } from '#policies/review/rollout'
import { blockedOf } from '#policies/standing/blocked'
import { failsOnReconnect } from '#policies/standing/fails-on-reconnect'
import { isReviewFile } from '#policies/store/decisions'
import { parseInput } from '#policies/store/workspace'
import { relative } from '#system/paths'
import type { OpenedNamespace, PolicyStore } from '../policies/open-policies'
import { isWithin } from '../repository/boundary'
import { applyCommands, hasCommands, maxListedNamespaces } from './apply-commands'
import { type DeploymentSetting, type DescribedDeployment, describeDeployment } from './describe-deployment'
import { planDenyApply } from './plan-deny-apply'
import { printedNamespacesOf, readOptionsOf } from './print-sources'
import { type ApplyFlags, trialOfDirectory, trialOfNamespaces } from './trial-commands'

export type ApplySetting = {
  readonly review: ClusterReview
  readonly cluster: Cluster
  readonly store: Pick<PolicyStore, 'filesOf'> & Partial<Pick<PolicyStore, 'repository'>>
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
  const { review, cluster } = setting
  const all = review.reports.map((report) => ({
    report,
    described: describeDeployment(deploymentSettingOf(setting), report, editedFilesOf(setting, report.namespace)),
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
  // The commands of a repair close no namespace beside it, unless the whole review is ready.
  const changes = due.filter(({ report }) => report.rollout?.isClosing !== true)
  const isRepair =
    review.outcome.isRepair === true || changes.some(({ report }) => awaitingRepair(review).has(report.namespace))
  const offered = isReady || setting.isWide || !isRepair ? due : changes
  const settled = all.filter(({ report }) => report.rollout !== undefined && report.unapplied?.length === 0)
  const commands = commandsOf(setting, offered, settled)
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
  const { review, store, cluster } = setting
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
      described: describeDeployment(
        deploymentSettingOf(setting),
        report,
        separate ? { ...view, pieces: [separate] } : view,
      ),
    },
  ]
}

type PlanCommands = Pick<ApplyPlan, 'enforce' | 'watch' | 'endTrial' | 'others'>

/** The commands of one namespace always name it. */
const deploymentSettingOf = memoize(
  ({ cluster, store: { repository, filesOf }, flags }: ApplySetting): DeploymentSetting => ({
    cluster,
    repository,
    filesOf,
    flags,
    readOptions: readOptionsOf(repository, flags),
    isWhole: () => false,
    trialOf: (namespaces) => trialOfNamespaces(namespaces, flags),
  }),
)

/** `settled` are the namespaces that are ready, and whose policies the cluster has. */
function commandsOf(setting: ApplySetting, due: readonly DueStep[], settled: readonly DueStep[]): PlanCommands {
  const { review, directory, flags } = setting
  const isFromGit = due.some(({ described: { deployment } }) => deployment.by.length > 0 || deployment.deployer)
  // One merge closes every namespace, so the steps for Git leave none out.
  const closesFromGit = isFromGit && due.some(({ described }) => described.manual.isClosing)
  const others = setting.isWide || closesFromGit ? [] : omittedUpgrades(review, due)
  const manuals = due.flatMap((step) => (others.includes(step) ? [] : step.described.manual))
  const closing = manuals.flatMap(({ namespace, isClosing }) => (isClosing ? namespace : []))
  // The directory stands for its namespaces only if it closes no other than these.
  const closesNoOther =
    review.isCluster &&
    others.length === 0 &&
    review.reports.every((report) => !report.isStarted || report.rollout !== undefined)
  const { enforce, watch, endTrial } = applyCommands(manuals.filter(hasCommands), closing, {
    ...deploymentSettingOf(setting),
    isWhole: (printed, namespaces) => isWholeDirectory(setting, printed, namespaces, settled),
    trialOf: (namespaces) =>
      namespaces.length > maxListedNamespaces && closesNoOther
        ? trialOfDirectory(directory, flags)
        : trialOfNamespaces(namespaces, flags),
  })
  return { enforce, watch, ...(closesFromGit && { endTrial }), others: others.map(({ report }) => report.namespace) }
}

/** Each Helm release needs commands of its own, so a long list of them is cut short. */
function omittedUpgrades(review: ClusterReview, due: readonly DueStep[]): readonly DueStep[] {
  const upgrading = due.filter(({ described }) => described.manual.upgrades.length > 0)
  if (new Set(upgrading.map(({ described }) => described.manual.upgrades.join())).size <= maxListedNamespaces) return []
  // An outage lasts until each of its repairs is applied, so a short list keeps them all.
  const repairs = upgrading.filter(({ report }) => awaitingRepair(review).has(report.namespace))
  return repairs.length > 0 ? upgrading.filter((step) => !repairs.includes(step)) : upgrading.slice(1)
}

/** A long list of namespaces can also leave out those for which the same command would change nothing. */
function isWholeDirectory(
  setting: ApplySetting,
  printed: string,
  namespaces: readonly string[],
  settled: readonly DueStep[],
): boolean {
  const [first] = namespaces
  if (first === undefined || relative(printed, setting.directory) !== '' || !setting.review.isCluster) return false
  const unchanged = (namespaces.length > maxListedNamespaces ? settled : []).flatMap(({ described }) =>
    described.manual.sources.flatMap(({ directory, namespace }) => (directory === printed ? namespace : [])),
  )
  // The repository was rendered before the review wrote to it.
  const edited = [...setting.review.paths].flatMap(([name, paths]) => ([...paths].every(isReviewFile) ? [] : name))
  const present = [...printedNamespacesOf(editedFilesOf(setting, first), setting.store.repository), ...edited]
  return present.every((name) => name !== undefined && (namespaces.includes(name) || unchanged.includes(name)))
}
