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
import type { ApplyFlags } from './apply-command'
import { namespacesOfDirectory, withExports } from './apply-directories'
import { type DeploymentSetting, type DescribedDeployment, describeDeployment } from './describe-deployment'
import { type CommandSetting, nextCommands } from './next-commands'
import { planDenyApply } from './plan-deny-apply'

export type ApplySetting = {
  readonly review: ClusterReview
  readonly cluster: Cluster
  readonly store: Pick<PolicyStore, 'filesOf'> & Partial<Pick<PolicyStore, 'repository'>>
  /** The directory as the user named it. */
  readonly directory: string
  readonly flags: ApplyFlags
  /** Also gives the commands that close a namespace beside those of a repair. */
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

export function planApply(given: ApplySetting): PlannedApply {
  const setting = { ...given, flags: withExports(given.flags, given.store.repository) }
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
    (step): step is DueStep =>
      step.described !== undefined &&
      (step.described.deployment.unapplied?.length !== 0 || deletedBy(step.described).length > 0),
  )
  const isReady = shown.every(({ report }) => report.rollout !== undefined)
  // The commands of a repair close no namespace beside it, unless the whole review is ready.
  const changes = due.filter(({ report }) => report.rollout?.isClosing !== true)
  const isRepair =
    review.outcome.isRepair === true || changes.some(({ report }) => awaitingRepair(review).has(report.namespace))
  const offered = isReady || setting.isWide || !isRepair ? due : changes
  const commandSetting: CommandSetting = {
    flags: setting.flags,
    isWhole: (directory, namespaces) => isWholeDirectory(setting, directory, namespaces),
  }
  const routes = offered.map(({ described }) => described.route)
  const { endTrial, ...commands } = nextCommands(routes, commandSetting)
  const isFromGit = offered.some(({ described: { deployment } }) => deployment.by.length > 0 || deployment.deployer)
  const onTrial = all.flatMap(({ report, described: { route } }) =>
    report.trials.some(({ isOfRollout, subject }) => isOfRollout && subject === report.namespace)
      ? { ...route, isClosing: true }
      : [],
  )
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
      ...commands,
      ...(isFromGit && commands.watch.length > 0 && { endTrial }),
      deleted: offered.flatMap(({ described }) => deletedBy(described)),
      endRunningTrials: nextCommands(onTrial, commandSetting).endTrial,
      others: due.flatMap((step) => (offered.includes(step) ? [] : step.report.namespace)),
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
  // The item of a guarantee is listed under one namespace, and its rules can be in another.
  const hasOpenRule = items.some(
    (item) =>
      item.kind === 'open' &&
      item.parts.some(({ policy }) => [item.namespace, policy.source.object.namespace].includes(namespace)),
  )
  return !assumed.has(namespace) && !hasOpenRule && isOnlyAddition(viewOf(assessment, namespace))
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

function deploymentSettingOf({ cluster, store: { repository, filesOf }, flags }: ApplySetting): DeploymentSetting {
  return { cluster, repository, filesOf, flags }
}

/** Whether applying the whole directory changes only these namespaces. */
function isWholeDirectory(setting: ApplySetting, directory: string, namespaces: readonly string[]): boolean {
  const { review, store } = setting
  const [first] = namespaces
  if (first === undefined || relative(directory, setting.directory) !== '' || !review.isCluster) return false
  // With -n, another team's fault cannot stop a small change.
  const unchanged = (namespaces.length > 2 ? review.reports : []).flatMap(({ namespace, unapplied, leftOut }) =>
    unapplied?.length === 0 && leftOut.length === 0 ? namespace : [],
  )
  // The repository was rendered before the review wrote to it.
  const edited = [...review.paths].flatMap(([name, paths]) => ([...paths].every(isReviewFile) ? [] : name))
  const present = [...namespacesOfDirectory(editedFilesOf(setting, first), store.repository), ...edited]
  return present.every((name) => name !== undefined && (namespaces.includes(name) || unchanged.includes(name)))
}

/** The applied policies that the files have lost, and that `policy apply` therefore deletes. */
function deletedBy({ deployment, route }: DescribedDeployment): readonly string[] {
  const isApplied = route.applied.length > 0 && route.deployed.length === 0
  return deployment.leftOut.flatMap(({ policy, isDropped, isPruned }) =>
    isApplied && isDropped && !isPruned && policy.includes(` ${route.namespace}/`) ? policy : [],
  )
}
