/** Says what deploys the reviewed files of a namespace, and with which commands. */

import { shellCommand } from '#base/shell-command'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { Cluster } from '#objects/model/cluster'
import { defaultDeniesAmong, hasDefaultDenyLabel } from '#policies/apply/default-denies'
import { findShiftedRules } from '#policies/apply/shifted-rules'
import { policiesByName } from '#policies/files/deployed-state'
import { ownerMarkOf } from '#policies/files/policy-fate'
import { enforcesGuarantee, keyOfObject, namespaceOf } from '#policies/files/policy-manifest'
import type { Deployment } from '#policies/review/apply-plan'
import type { NamespaceReport } from '#policies/review/report-namespace'
import { parseInput } from '#policies/store/workspace'
import { resolve } from '#system/paths'
import type { GroupedRepository } from '../policies/group-pieces'
import type { OpenedNamespace } from '../policies/open-policies'
import type { Piece } from '../policies/trace-policies'
import { isWithin } from '../repository/boundary'
import { gitOpsTargetsOf } from '../repository/targets'
import { applyCommands, type CommandSetting, type ManualApply } from './apply-commands'
import { printSourcesOf } from './print-sources'
import { type ApplyFlags, clusterOptions } from './trial-commands'

type Reviewed = Pick<NamespaceReport, 'namespace' | 'unapplied' | 'leftOut' | 'rollout'>

/** The policies of a namespace. Those in `closing` select every pod. */
type OwnPolicies = Readonly<Record<'own' | 'closing', readonly RawObject[]>>

/** A directory of a repository that is deployed by itself. */
type Top = Piece['slots'][number] & { readonly piece: Piece }

export type DescribedDeployment = {
  readonly deployment: Deployment
  /** It has no source and no upgrade if Git or a pipeline deploys everything. */
  readonly manual: ManualApply
}

export type DeploymentSetting = CommandSetting & {
  readonly cluster: Cluster
  /** The files before the review's edits. */
  readonly filesOf: (namespace: string) => OpenedNamespace
  /** Undefined for files that were uploaded to a broker. */
  readonly repository: GroupedRepository | undefined
}

export function describeDeployment(
  setting: DeploymentSetting,
  { namespace, unapplied, leftOut, rollout }: Reviewed,
  view: OpenedNamespace,
): DescribedDeployment {
  const { cluster, repository, flags } = setting
  const policies = policiesOf(namespace, view)
  const { own, closing } = policies
  const tops = topsOf(view, closing)
  const { by, isRender } = ownersOf(cluster, view, tops, own)
  // Only the pipeline knows all value files and flags, so no command changes the values of a release.
  const needsPipeline = view.pieces.some((piece) => piece.values?.given && piece.policies.length > 0)
  const sources = tops.filter(({ piece }) => piece.policies.length > 0).map(({ directory }) => directory)
  // Nothing in the repository deploys Portolan's own directory.
  const undeployed = view.pieces.filter(
    ({ isOwn, entry }) => isOwn && own.some(({ origin }) => isWithin(entry, origin.file)),
  )
  const separate = undeployed.at(-1)?.entry
  const isHomeSeparate = separate === view.pieces.findLast(({ isOwn }) => isOwn)?.entry
  const deployer = isHomeSeparate ? view.deployer : undefined
  const isLacked = (policy: RawObject): boolean => unapplied?.includes(keyOfObject(policy)) ?? true
  // kubectl can select only the baseline that has Portolan's label, so a trial must cover a handwritten one.
  const hasUnlabeledBaseline = closing.some((policy) => isLacked(policy) && !hasDefaultDenyLabel(policy))
  const isByHand = by.length === 0 && !needsPipeline && !isRender && own.length > 0
  const needsTrial = rollout?.everyPod === 'first' && hasUnlabeledBaseline && isByHand
  const everyPod = needsTrial ? 'on-trial' : (rollout?.everyPod ?? 'last')
  const byHand = isByHand ? tops : []
  const pieces = [...byHand.flatMap(({ kind, piece }) => (kind === 'chart' ? [] : piece)), ...undeployed]
  const manual: ManualApply = {
    namespace,
    everyPod,
    isClosing: rollout?.isClosing === true,
    sources:
      view.directory !== undefined && !isByHand
        ? []
        : printSourcesOf(view, repository, pieces, { ...policies, isLacked }),
    upgrades: byHand.flatMap((top) => (top.kind === 'chart' ? upgradeCommand(top, namespace, flags) : [])),
  }
  const [before, after] = [parseInput(namespace, setting.filesOf(namespace)), parseInput(namespace, view)]
  const shiftedRules = findShiftedRules(cluster, { before: before.cluster, after: after.cluster }, namespace)
  const closesEarly = by.length === 0 && tops.some(({ kind }) => kind === 'chart') && helmClosesEarly(policies)
  // A repair keeps its commands, because it cannot wait for a new deployer.
  const isLeftToGit =
    deployer !== undefined && undeployed.length === 1 && (!isByHand || tops.length === 0) && rollout?.isClosing === true
  return {
    manual: isLeftToGit ? { ...manual, sources: [], upgrades: [] } : manual,
    deployment: {
      ...(closesEarly && { closesEarly }),
      ...(shiftedRules && { shiftedRules }),
      unapplied,
      leftOut,
      by,
      ...(needsPipeline && by.length === 0 && { pipeline: [...new Set(sources)] }),
      ...(isRender && { isRender }),
      ...(separate !== undefined && { separate }),
      ...(deployer && { deployer }),
      apply: applyCommands([manual], manual.isClosing ? [namespace] : [], setting).enforce,
      ...(everyPod === 'on-trial' && { trial: { namespace, opens: rollout?.protectedWorkloads ?? [] } }),
      ...(everyPod === 'first' && { isBaselineFirst: true }),
    },
  }
}

function policiesOf(namespace: string, view: OpenedNamespace): OwnPolicies {
  const { manifests } = parseInput(namespace, view)
  const own = [...manifests.values()].filter(
    (one) => (namespaceOf(one) ?? namespace) === namespace && !enforcesGuarantee(one),
  )
  return { own, closing: defaultDeniesAmong(own) }
}

function upgradeCommand({ piece, directory }: Top, namespace: string, flags: ApplyFlags): readonly string[] {
  const { installed, values } = piece
  const command = shellCommand`helm upgrade ${installed?.name ?? 'RELEASE'} ${directory} -n ${installed?.namespace ?? namespace}`
  // With --reuse-values, Helm would ignore the chart's new defaults.
  return values?.given ? [] : [`${command} --reset-then-reuse-values${clusterOptions(flags, '--kube-context')}`]
}

/** The directories that are deployed, that of the default deny last. */
function topsOf({ pieces }: OpenedNamespace, closing: readonly RawObject[]): readonly Top[] {
  const closes = ({ policies }: Piece): number =>
    Number(policies.some(({ object }) => closing.some(({ origin }) => origin.file === object.origin.file)))
  return pieces
    .filter(({ isOwn }) => !isOwn)
    .toSorted((a, b) => closes(a) - closes(b))
    .flatMap((piece) => (piece.slots[0] ? { ...piece.slots[0], piece } : []))
}

/**
 * Returns who deploys the namespace's policies.
 * `by` deploys the files from Git. With `isRender`, they are only the output of a Helm release.
 */
function ownersOf(
  cluster: Cluster,
  view: OpenedNamespace,
  tops: readonly Top[],
  own: readonly RawObject[],
): { readonly by: readonly string[]; readonly isRender: boolean } {
  const known = view.pieces.flatMap((piece) => (piece.by ?? piece.installed)?.owner ?? selfDeployersOf(piece))
  const isByKubectl =
    known.length === 0 &&
    (view.directory !== undefined || tops.length > 0) &&
    tops.every(({ kind }) => kind !== 'chart')
  const marks = [...new Set(isByKubectl ? appliedOwnersOf(cluster, own) : known)]
  return { by: marks.filter((mark) => !isHelmMark(mark)), isRender: isByKubectl && marks.some(isHelmMark) }
}

/** The root of a Flux cluster has the Kustomization that deploys its own directory. */
function selfDeployersOf({ objects, slots: [top] }: Piece): readonly string[] {
  const targets = top?.kind === 'kustomization' ? objects.flatMap((object) => gitOpsTargetsOf(object)) : []
  return targets.flatMap(({ owner, path }) => (resolve(top?.directory ?? '').endsWith(`/${path}`) ? owner : []))
}

/** True for the mark of a Helm release. A mark is the kind and the name of a deployer. */
function isHelmMark(mark: string): boolean {
  return mark.split(' ')[0] === 'Release'
}

/**
 * True if Helm can apply a default deny before an allow policy.
 * Helm upgrades by kind, and then by the path of the template (releaseutil.SortManifests).
 */
function helmClosesEarly({ own, closing }: OwnPolicies): boolean {
  const orderOf = ({ kind, origin }: RawObject): string => `${kind === 'NetworkPolicy' ? '' : kind} ${origin.file}`
  return closing.some((deny) => own.some((one) => !closing.includes(one) && orderOf(one) >= orderOf(deny)))
}

/**
 * Returns the marks of the deployers that have applied these policies.
 * An owner outside the files would undo an apply by hand. Any chart sets the label of the instance, so that shows none.
 */
function appliedOwnersOf(cluster: Cluster, policies: readonly RawObject[]): readonly string[] {
  return policies.flatMap((policy) => {
    const { labels: all = {}, annotations = {} } = policiesByName(cluster).get(keyOfObject(policy))?.meta ?? {}
    const { 'app.kubernetes.io/instance': _, ...labels } = all
    return ownerMarkOf({ labels, annotations }) ?? []
  })
}
