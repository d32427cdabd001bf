/** Adds to each report what only the command line knows: the paths of its files, and how to deploy them. */

import { recordOf } from '#base/json'
import { shellCommand } from '#base/shell-command'
import { joinWithLimit } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { viewOf } from '#policies/assessment/namespace-view'
import { parseInput, rootOf } from '#policies/assessment/workspace'
import { decisionsFile } from '#policies/decisions/decisions'
import { unappliedPolicies } from '#policies/files/deployed-state'
import { plainPoliciesOf } from '#policies/files/list-plain-directory'
import { namespaceOf } from '#policies/files/policy-manifest'
import { defaultDenyLabel } from '#policies/plans/write-rules'
import type { ReviewOptions } from '#policies/review/close-namespaces'
import type { ReviewReport, ReviewResult } from '#policies/review/report-namespace'
import type { ClusterReview } from '#policies/review/review-cluster'
import { isOnlyAddition } from '#policies/review/rollout'
import type { NamespaceFiles, PolicyStore } from '#sources/policies/open-policies'
import { isWithin } from '#sources/repository/boundary'
import {
  type ApplyFlags,
  clusterOptions,
  type Deployment,
  describeDeployment,
  describeOpened,
  printDeployment,
  underTrial,
} from './describe-deployment'

export type PrintedReport = Omit<ReviewReport, 'result'> & {
  /** `deployment` is absent without a directory. */
  readonly result: ReviewResult & { readonly deployment?: Deployment }
  /** How the cluster differs from the files, and the commands that are safe to run now. */
  readonly sentences: readonly string[]
  readonly commands: readonly string[]
  readonly failsAsUnapplied?: boolean
}

export type DeploySetting = {
  readonly context: Context
  /** Undefined if the review judges the applied policies. */
  readonly store: PolicyStore | undefined
  readonly flags: ApplyFlags & Pick<ReviewOptions, 'failOn'>
  readonly isCluster: boolean
}

export function printedReports(
  review: ClusterReview,
  { context, store, flags, isCluster }: DeploySetting,
): readonly PrintedReport[] {
  if (store === undefined) return review.reports.map((report) => ({ ...report, sentences: [], commands: [] }))
  const pathsOf = (namespace: string): readonly string[] => [...(review.paths.get(namespace) ?? [])]
  const editedView = (namespace: string): NamespaceFiles => {
    const view = store.filesOf(namespace)
    return { ...view, files: review.workspace.get(namespace)?.files ?? view.files }
  }
  const { assessment, assumed, items } = review.outcome
  const onlyAdds = (namespace: string): boolean =>
    !assumed.has(namespace) &&
    !items.some((item) => item.namespace === namespace && item.kind === 'open' && item.parts.length > 0) &&
    isOnlyAddition(viewOf(assessment, namespace))
  /** An edit that only adds access can be applied at once, unless the files have other changes that the cluster lacks. */
  const deployEdit = (namespace: string): ReturnType<typeof printDeployment> => {
    if (pathsOf(namespace).every((path) => path === decisionsFile)) return { sentences: [], commands: [] }
    const view = editedView(namespace)
    const parsed = parseInput(namespace, store.filesOf(namespace))
    // Portolan's own directory is applied alone, so the other files do not matter to an edit there.
    const separate = view.pieces.find(
      ({ isOwn, entry }) =>
        isOwn && pathsOf(namespace).every((path) => path === decisionsFile || isWithin(entry, path)),
    )
    const earlier = unappliedPolicies(context.cluster, parsed, namespace).filter(
      (name) => separate === undefined || isWithin(separate.entry, parsed.manifests.get(name)?.origin.file ?? ''),
    )
    if (earlier.length > 0 && !onlyAdds(namespace))
      return {
        sentences: [`The files of ${namespace} have other changes too. Apply them once its review is READY.`],
        commands: [],
      }
    const deployed = separate === undefined ? view : { ...view, pieces: [separate] }
    return printDeployment(describeDeployment(context, namespace, deployed, flags, []), true)
  }
  return review.reports.map((report) => {
    const { namespace } = report.result
    // A decision can also edit the other end of a connection.
    const others = isCluster ? [] : [...review.paths.keys()].filter((name) => name !== namespace)
    const written = new Set([namespace, ...others].flatMap((name) => pathsOf(name).map(store.filesOf(name).pathOf)))
    const deployment = describeDeployment(
      context,
      namespace,
      editedView(namespace),
      flags,
      report.leftOut,
      report.rollout,
    )
    const isReady = report.status === 'ok' && report.result.directions.length > 0
    const isAddition = review.outcome.isRepair === true || report.result.directions.length === 0
    const isPending = report.isStarted && (deployment.unapplied?.length ?? 0) > 0
    const isSafe = isReady || (isPending && onlyAdds(namespace))
    const steps = [
      ...others.map(deployEdit),
      !isSafe && isAddition ? deployEdit(namespace) : printDeployment(deployment, isSafe),
    ]
    if (isPending && !isSafe && !isAddition && report.result.enforced.length > 0)
      steps.push({
        sentences: [`The files of ${namespace} are not applied. Apply them once its review is READY.`],
        commands: [],
      })
    const printed = {
      ...report,
      result: { ...report.result, written: [...written].sort(), deployment },
      sentences: steps.flatMap(({ sentences }) => sentences),
      commands: steps.flatMap(({ commands }) => commands),
    }
    return flags.failOn?.includes('unapplied') ? failIfUnapplied(printed, deployment) : printed
  })
}

function failIfUnapplied(report: PrintedReport, { unapplied }: Deployment): PrintedReport {
  if (unapplied?.length === 0) return report
  if (unapplied !== null)
    return {
      ...report,
      status: 'failed',
      result: { ...report.result, status: 'not-ready' },
      affectsStatus: true,
      failsAsUnapplied: true,
    }
  const sentences = [...report.sentences, 'The input does not show the applied policies; add --context.']
  return report.status === 'ok'
    ? { ...report, sentences, status: 'unknown', result: { ...report.result, status: 'unknown' } }
    : report
}

/** A few commands for the whole directory, if it has nothing but policies that name their namespaces, and all of those are ready. */
export function deployTogether(
  review: ClusterReview,
  reports: readonly PrintedReport[],
  { store, flags }: DeploySetting,
): Pick<PrintedReport, 'sentences' | 'commands'> | undefined {
  const due = reports.filter(({ commands }) => commands.length > 0)
  const name = due[0]?.result.namespace ?? ''
  const view = due.length > 1 ? store?.filesOf(name) : undefined
  const files = review.workspace.get(name)?.files
  if (view?.directory === undefined || view.hasExcluded || files === undefined) return undefined
  const policies = plainPoliciesOf(files, rootOf(view), view.rendering)
  const ready = new Set(
    reports.flatMap(({ status, affectsStatus, result }) => (affectsStatus && status === 'ok' ? result.namespace : [])),
  )
  const isOurs = (policy: RawObject): boolean =>
    ready.has(namespaceOf(policy) ?? '') &&
    recordOf(recordOf(policy.value.metadata).labels)['app.kubernetes.io/managed-by'] === 'portolan'
  const manifests = [...files.keys()].filter((path) => !path.endsWith(decisionsFile))
  const isBaselineFirst = due.every(({ rollout }) => rollout?.everyPod === 'first')
  if (new Set(policies.map(({ origin }) => origin.file)).size < manifests.length || !policies.every(isOurs))
    return undefined
  if (due.some(({ rollout, leftOut }) => leftOut.length > 0 || (rollout?.everyPod === 'first') !== isBaselineFirst))
    return undefined
  const trials = due.flatMap(({ result }) => result.deployment?.trial ?? [])
  const opened = trials.flatMap(({ opens }) => opens)
  const apply = `kubectl${clusterOptions(flags)} ${shellCommand`apply -R -f ${view.directory}`}`
  const steps = [`${apply} --dry-run=server`, `${apply} -l '${isBaselineFirst ? '' : '!'}${defaultDenyLabel}'`, apply]
  return {
    sentences: [
      ...(opened.length === 0 ? [] : [describeOpened(opened)]),
      `Not applied as in the files: ${joinWithLimit(
        due.map(({ result }) => result.namespace),
        5,
      )}.`,
    ],
    commands: underTrial(
      steps,
      trials.map(({ namespace }) => namespace),
      flags,
    ),
  }
}
