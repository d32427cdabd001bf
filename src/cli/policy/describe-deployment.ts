/** Compares the reviewed files with the cluster, and gives the commands that apply them. */

import { posix } from 'node:path'
import { recordOf } from '#base/json'
import { shellCommand } from '#base/shell-command'
import { joinWithLimit } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { Cluster } from '#objects/model/cluster'
import { parseInput, rootOf } from '#policies/assessment/workspace'
import { decisionsFile } from '#policies/decisions/decisions'
import { type LeftOutPolicy, policiesByName, unappliedPolicies } from '#policies/files/deployed-state'
import { plainPoliciesOf } from '#policies/files/list-plain-directory'
import { ownerMarkOf } from '#policies/files/policy-fate'
import { keyOfObject, namespaceOf } from '#policies/files/policy-manifest'
import { defaultDenyLabel } from '#policies/plans/write-rules'
import type { RolloutOrder } from '#policies/review/rollout'
import { trialIdOf, trialLabel } from '#policies/trial/trial-marks'
import { isUnplaced } from '#sources/policies/group-pieces'
import type { NamespaceFiles } from '#sources/policies/open-policies'
import type { Piece } from '#sources/policies/trace-policies'
import { isWithin } from '#sources/repository/boundary'
import type { ObjectFlags } from '../input/read-inputs-objects'

/** `unapplied` is null without the cluster's objects. `by` deploys the files from Git, and `apply` is for the rest. */
export type Deployment = {
  readonly unapplied: readonly string[] | null
  readonly leftOut: readonly LeftOutPolicy[]
  readonly by: readonly string[]
  readonly apply: readonly string[]
  /** Replaces the commands if a chart has values: all directories with policies, the default deny's last. */
  readonly pipeline?: readonly string[]
  /** Set if Helm has applied the policies, and the files are only its output. */
  readonly isRender?: true
  /** The directory with policies that nothing in the repository deploys. */
  readonly separate?: string
  /** Set if the commands can apply the default deny before a policy that allows traffic. */
  readonly closesEarly?: true
  /** Set if no policy works without the others. `opens` are the workloads that are protected today, and not during the trial. */
  readonly trial?: { readonly namespace: string; readonly opens: readonly string[] }
  /** Set if the policies for every pod must be applied before the others. */
  readonly isBaselineFirst?: true
}

/** The commands must change the cluster that was reviewed. */
export type ApplyFlags = Pick<ObjectFlags, 'kubeconfig' | 'context' | 'from'>

export function describeDeployment(
  context: Context,
  namespace: string,
  view: NamespaceFiles,
  flags: ApplyFlags,
  leftOut: Deployment['leftOut'],
  rollout?: RolloutOrder,
): Deployment {
  const kubectl = `kubectl${clusterOptions(flags)}`
  const helmOptions = clusterOptions(flags, '--kube-context')
  const parsed = parseInput(namespace, view)
  const all = [...parsed.manifests.values()]
  const own = all.filter((one) => (namespaceOf(one) ?? namespace) === namespace)
  const pathsOf = (some: typeof all): string =>
    [...new Set(some.map(({ origin }) => shellCommand` -f ${view.pathOf(origin.file)}`))].join('')
  const closing = own.filter(({ value: { spec } }) =>
    ['podSelector', 'endpointSelector'].some((key) => JSON.stringify(recordOf(spec)[key]) === '{}'),
  )
  // With -n, kubectl rejects the objects of other namespaces.
  const objects =
    view.directory === undefined
      ? view.pieces.flatMap((piece) => piece.objects)
      : plainPoliciesOf(view.files, rootOf(view), view.rendering)
  const isOther = (one: RawObject): boolean => !isUnplaced(one) && (namespaceOf(one) ?? namespace) !== namespace
  const isListed = view.directory !== undefined && parsed.homes.namespace.kustomization === undefined
  const isMixed = objects.some(
    (one) => isOther(one) && (!isListed || own.some(({ origin }) => origin.file === one.origin.file)),
  )
  const isOnTrial = rollout?.everyPod === 'on-trial'
  const isBaselineFirst = rollout?.everyPod === 'first'
  // kubectl goes on after a rejected file, and Kustomize sorts by API group before the name.
  const steps = (
    whole: string,
    first = own.length > closing.length ? `${whole} -l '${isBaselineFirst ? '' : '!'}${defaultDenyLabel}'` : '',
  ): readonly string[] =>
    [`${whole} --dry-run=server`, first, whole].flatMap((words) =>
      words === '' ? [] : `${kubectl} apply${isMixed ? '' : ` -n ${namespace}`}${words}`,
    )
  const [folder = '.', ...moreFolders] = new Set(own.map(({ origin }) => posix.dirname(origin.file)))
  const isWhole =
    !view.hasExcluded &&
    moreFolders.length === 0 &&
    [...view.files.keys()].every(
      (key) =>
        posix.dirname(key) !== folder || key.endsWith(decisionsFile) || own.some(({ origin }) => origin.file === key),
    ) &&
    closing.every(({ value }) => JSON.stringify(value.metadata).includes(defaultDenyLabel))
  const others = own.filter(({ origin }) => !closing.some((one) => one.origin.file === origin.file))
  // Only the pipeline knows all value files and flags, so no command changes the values of a release.
  const needsPipeline = view.pieces.some(({ values, policies }) => values?.given && policies.length > 0)
  const upgrade = ({ installed, values }: Piece, chart: string): readonly string[] => {
    const command = shellCommand`helm upgrade ${installed?.name ?? 'RELEASE'} ${chart} -n ${installed?.namespace ?? namespace}`
    // With --reuse-values, Helm would ignore the chart's new defaults.
    const flags = values?.given ? [] : [' --dry-run=server', '']
    return flags.map((flag) => `${command} --reset-then-reuse-values${helmOptions}${flag}`)
  }
  const applyAll = (isPlain: boolean, directory: string): readonly string[] =>
    steps(shellCommand` ${isPlain ? '-f' : '-k'} ${directory}`)
  const applySeparate = (directory: string): readonly string[] => {
    const allows = others.some(({ origin }) => isWithin(directory, origin.file))
    return steps(shellCommand` -f ${directory}`, allows ? undefined : '')
  }
  const closes = ({ policies }: Piece): number =>
    Number(policies.some(({ object }) => closing.some(({ origin }) => origin.file === object.origin.file)))
  const tops = view.pieces
    .filter(({ isOwn }) => !isOwn)
    .toSorted((a, b) => closes(a) - closes(b))
    .flatMap((piece) => (piece.slots[0] ? { ...piece.slots[0], piece } : []))
  const sources = tops.filter(({ piece }) => piece.policies.length > 0)
  const apply =
    isListed && !isWhole
      ? steps(pathsOf(own), pathsOf(isBaselineFirst ? closing : others))
      : view.directory === undefined
        ? tops.flatMap(({ kind, directory, piece }) =>
            kind === 'chart' ? upgrade(piece, directory) : applyAll(kind === 'plain', directory),
          )
        : applyAll(isListed, isListed && folder !== '.' ? view.pathOf(folder) : view.directory)
  // Nothing in the repository deploys Portolan's own directory.
  const separate = view.pieces.find(
    ({ isOwn, entry }) => isOwn && own.some(({ origin }) => isWithin(entry, origin.file)),
  )?.entry
  const known = view.pieces.flatMap(({ by, installed }) => (by ?? installed)?.owner ?? [])
  const isByKubectl =
    known.length === 0 &&
    (view.directory !== undefined || tops.length > 0) &&
    tops.every(({ kind }) => kind !== 'chart')
  const owners = isByKubectl ? appliedOwnersOf(context.cluster, own) : known
  const isRender = isByKubectl && owners.some((owner) => owner.startsWith('Release '))
  const by = [...new Set(owners)].filter((owner) => !owner.startsWith('Release '))
  // Helm upgrades by kind, and then by the path of the template (releaseutil.SortManifests).
  const orderOf = ({ kind, origin }: RawObject): string => `${kind === 'NetworkPolicy' ? '' : kind} ${origin.file}`
  const isEarly = (deny: RawObject): boolean =>
    own.some((one) => !closing.includes(one) && orderOf(one) >= orderOf(deny))
  // A directory or a pipe can supply the very files, which shows nothing about the cluster.
  const { networkPolicies, ciliumPolicies } = context.cluster
  const hasManifests = [...networkPolicies.values(), ...ciliumPolicies.values()].some(
    ({ meta }) => meta.namespace === namespace && !meta.uid && flags.from?.includes(meta.origin.file) === false,
  )
  return {
    ...(by.length === 0 && tops.some(({ kind }) => kind === 'chart') && closing.some(isEarly) && { closesEarly: true }),
    unapplied: context.hasObjects && !hasManifests ? unappliedPolicies(context.cluster, parsed, namespace) : null,
    leftOut,
    by,
    ...(needsPipeline && by.length === 0 && { pipeline: [...new Set(sources.map(({ directory }) => directory))] }),
    ...(isRender && { isRender }),
    ...(separate !== undefined && { separate }),
    apply: underTrial(
      [
        ...(by.length > 0 || needsPipeline || isRender || own.length === 0 ? [] : apply),
        ...(separate === undefined ? [] : applySeparate(separate)),
      ],
      isOnTrial ? [namespace] : [],
      flags,
    ),
    ...(isOnTrial && { trial: { namespace, opens: rollout.protectedWorkloads } }),
    ...(isBaselineFirst && { isBaselineFirst }),
  }
}

/** An owner outside the files would undo an apply by hand. Any chart sets the label of the instance, so that shows none. */
function appliedOwnersOf(cluster: Cluster, policies: readonly RawObject[]): readonly string[] {
  return policies.flatMap((policy) => {
    const { labels: all = {}, annotations = {} } = policiesByName(cluster).get(keyOfObject(policy))?.meta ?? {}
    const { 'app.kubernetes.io/instance': _, ...labels } = all
    return ownerMarkOf({ labels, annotations }) ?? []
  })
}

/** The commands come only for files that are safe to apply. */
export function printDeployment(
  { unapplied, leftOut, by, apply, pipeline, isRender, separate, closesEarly, trial, isBaselineFirst }: Deployment,
  isReady: boolean,
): Readonly<Record<'sentences' | 'commands', readonly string[]>> {
  const namesOf = (isWanted: (policy: LeftOutPolicy) => boolean): readonly string[] =>
    leftOut.filter(isWanted).map(({ policy }) => policy)
  const differences = [
    [isReady ? (unapplied ?? []) : [], 'Not applied as in the files:'] as const,
    [namesOf(({ isPruned }) => isPruned), 'Applied, but no longer in the files:'] as const,
    [
      namesOf((one) => one.isDropped && !one.isPruned),
      'No longer in the files, and nothing prunes it, so delete it from the cluster:',
    ] as const,
    [namesOf(({ isDropped }) => !isDropped), 'Applied by an unknown owner, and not counted:'] as const,
  ].flatMap(([names, text]) => (names.length === 0 ? [] : `${text} ${joinWithLimit(names, 3)}.`))
  const isDue = isReady && unapplied?.length !== 0
  const sentences = [
    ...(isDue && trial?.opens.length ? [describeOpened(trial.opens)] : []),
    ...differences,
    ...(isReady && !isDue && differences.length === 0 ? ['It has the policies of the files.'] : []),
    ...(isDue && by.length > 0
      ? [
          `Merge ${separate ? `any change outside ${separate}` : 'the files'} into Git, for ${joinWithLimit(by, 3)} to deploy ${separate ? 'it' : 'them'}.`,
        ]
      : []),
    ...(isDue && pipeline ? [`Deploy ${pipeline.join(', then ')} with your pipeline, which has all the values.`] : []),
    ...(isDue && isRender
      ? ['Helm has applied these policies, so copy the changes into its chart or its values.']
      : []),
    ...(isDue && trial && apply.length === 0
      ? [
          `No policy works without the baseline, so apply portolan policy trial -n ${trial.namespace} first, and end it afterwards.`,
        ]
      : []),
    ...(isDue && isBaselineFirst && apply.length === 0
      ? ['Deploy the baseline in a commit of its own, before the other changes.']
      : []),
    ...(isDue && separate
      ? [`Nothing deploys ${separate} yet: apply it last, or add it to the deployment of this cluster.`]
      : []),
    ...(isDue && closesEarly
      ? ['Helm may not apply the default deny last. If it is new, upgrade without it first.']
      : []),
  ]
  return { sentences: sentences.length === 0 ? [] : [sentences.join(' ')], commands: isDue ? apply : [] }
}

export function clusterOptions({ kubeconfig, context }: ApplyFlags, contextFlag = '--context'): string {
  const option = (name: string, values: string | readonly string[] = []): string =>
    [values]
      .flat()
      .map((one) => shellCommand` ${name} ${one}`)
      .join('')
  return option('--kubeconfig', kubeconfig) + option(contextFlag, context)
}

/** Keeps the namespaces open from after the dry run until all of their policies are applied. */
export function underTrial(
  commands: readonly string[],
  namespaces: readonly string[],
  flags: ApplyFlags,
): readonly string[] {
  if (namespaces.length === 0 || commands.length === 0) return commands
  const options = clusterOptions(flags)
  const start = `portolan policy trial${options}${namespaces.map((name) => ` -n ${name}`).join('')} --for 1d | kubectl${options} apply -f -`
  const scope = namespaces.length === 1 ? `-n ${namespaces[0]}` : '-A'
  const end = `kubectl${options} delete networkpolicy ${scope} -l '${trialLabel} in (${namespaces.map((namespace) => trialIdOf({ namespace }))})'`
  return [...commands.slice(0, 1), start, ...commands.slice(1), end]
}

export function describeOpened(workloads: readonly string[]): string {
  return `While the trial lasts, it opens ${joinWithLimit(workloads, 5)}, which policies protect today.`
}
