/** The kubectl and Helm commands that apply the files of one namespace, in an order that denies no allowed connection. */

import { groupBy } from '#base/group-by'
import { shellCommand } from '#base/shell-command'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { plainPoliciesOf } from '#policies/files/list-plain-directory'
import { deletedFile, enforcesGuarantee, keyOfObject, namespaceOf } from '#policies/files/policy-manifest'
import { defaultDenyLabel } from '#policies/reconcile/own-policies'
import { isReviewFile } from '#policies/store/decisions'
import { parseInput, rootOf } from '#policies/store/workspace'
import { posix } from '#system/paths'
import { isUnplaced } from '../policies/group-pieces'
import type { OpenedNamespace } from '../policies/open-policies'
import type { Piece } from '../policies/trace-policies'
import { isWithin } from '../repository/boundary'
import { type ApplyFlags, clusterOptions } from './trial-commands'

/** The policies of a namespace. Those in `closing` select every pod. */
export type OwnPolicies = Readonly<Record<'own' | 'closing', readonly RawObject[]>>

/** A directory of a repository that is deployed by itself. */
export type Top = Piece['slots'][number] & { readonly piece: Piece }

type Applying = {
  readonly namespace: string
  readonly view: OpenedNamespace
  readonly policies: OwnPolicies
  readonly flags: ApplyFlags
  readonly isBaselineFirst: boolean
  /** Set if a trial keeps the namespace open meanwhile, so that the order does not matter. */
  readonly isUnordered?: boolean
  /** The policies that the cluster lacks. It is null if the input does not show that. */
  readonly unapplied: readonly string[] | null
}

export function applyCommands(applying: Applying, tops: readonly Top[]): readonly string[] {
  const { view, policies, isBaselineFirst } = applying
  if (view.directory === undefined)
    return tops.flatMap(({ kind, directory, piece }) =>
      kind === 'chart'
        ? upgradeCommands(applying, piece, directory)
        : kubectlCommands(applying, kind === 'plain' ? filenameOption(directory) : shellCommand` -k ${directory}`),
    )
  if (!isPlainList(applying)) return kubectlCommands(applying, shellCommand` -k ${view.directory}`)
  const directory = wholeDirectoryOf(applying)
  if (directory !== undefined)
    return kubectlCommands(applying, filenameOption(directory === '.' ? view.directory : view.pathOf(directory)))
  const pathsOf = (some: readonly RawObject[]): string =>
    shortestPathsOf(view, filesOf(lackedOf(applying, some)), filesOf(some))
      .map((path) => filenameOption(view.pathOf(path)))
      .join('')
  return kubectlCommands(
    applying,
    pathsOf(policies.own),
    pathsOf(isBaselineFirst ? policies.closing : allowingOf(policies)),
  )
}

function filesOf(policies: readonly RawObject[]): readonly string[] {
  return [...new Set(policies.map(({ origin }) => origin.file))]
}

/** A list of more files is too long to read. */
const maxListedFiles = 2

/**
 * Returns the `wanted` files, with a pattern such as `shop.*.yaml` in place of those that share a prefix. kubectl expands it.
 * A pattern matches only `permitted` files.
 */
function shortestPathsOf(
  view: OpenedNamespace,
  wanted: readonly string[],
  permitted: readonly string[],
): readonly string[] {
  if (wanted.length <= maxListedFiles || view.hasExcluded) return wanted
  const prefixOf = (path: string): string => /^(?:.*\/)?[^./]+\.(?=.*\.yaml$)/.exec(path)?.[0] ?? ''
  const present = groupBy(presentFilesOf(view), prefixOf)
  return [...groupBy(wanted, prefixOf)].flatMap(([prefix, same]) => {
    const isExact = present.get(prefix)?.every((path) => permitted.includes(path))
    const isLiteral = prefix !== '' && !/[*?[\\]/.test(view.pathOf(prefix))
    return same.length > 1 && isExact && isLiteral ? `${prefix}*.yaml` : same
  })
}

function presentFilesOf({ files }: OpenedNamespace): readonly string[] {
  return [...files].flatMap(([path, text]) => (text === deletedFile ? [] : path))
}

/** Returns the commands that apply Portolan's own directory in a repository. */
export function applySeparateCommands(applying: Applying, directory: string): readonly string[] {
  const allows = allowingOf(applying.policies).some(({ origin }) => isWithin(directory, origin.file))
  return kubectlCommands(applying, filenameOption(directory), allows ? undefined : '')
}

/** Returns kubectl's option for one path, after a space. kubectl reads the value as a line of CSV. */
export function filenameOption(path: string): string {
  const field = /[",\n]/.test(path) ? `"${path.replaceAll('"', '""')}"` : path
  // PowerShell splits a word that starts with a quote and needs both kinds of quotes.
  return field !== path && /['‘-‛]/.test(path) ? shellCommand` --filename=${field}` : shellCommand` -f ${field}`
}

/** Returns those of some policies that have to be applied. If the cluster has every policy, the commands apply all of them again. */
function lackedOf({ unapplied, policies }: Applying, some: readonly RawObject[]): readonly RawObject[] {
  const isLacked = (policy: RawObject): boolean => unapplied?.includes(keyOfObject(policy)) === true
  return policies.own.some(isLacked) ? some.filter(isLacked) : some
}

/** The policies whose files have no policy for every pod. */
function allowingOf({ own, closing }: OwnPolicies): readonly RawObject[] {
  return own.filter(({ origin }) => !closing.some((one) => one.origin.file === origin.file))
}

/** Whether the files are a directory without a kustomization. */
function isPlainList({ namespace, view }: Applying): boolean {
  return view.directory !== undefined && parseInput(namespace, view).homes.namespace.kustomization === undefined
}

/** The one directory that has all policies of the namespace and nothing else but deny policies, unless no label can put them in order. */
function wholeDirectoryOf(applying: Applying): string | undefined {
  const { namespace, view, isUnordered = false } = applying
  const { own, closing } = applying.policies
  const ofGuarantees = [...parseInput(namespace, view).manifests.values()].filter(enforcesGuarantee)
  const [directory = '.', ...others] = new Set(own.map(({ origin }) => posix.dirname(origin.file)))
  const isForeign = (path: string): boolean =>
    (directory === '.' || path.startsWith(directory)) &&
    posix.dirname(path) === directory &&
    !isReviewFile(path) &&
    ![...own, ...ofGuarantees].some(({ origin }) => origin.file === path)
  const isLabeled = lackedOf(applying, closing).every(({ value }) =>
    JSON.stringify(value.metadata).includes(defaultDenyLabel),
  )
  return !view.hasExcluded && others.length === 0 && !presentFilesOf(view).some(isForeign) && (isLabeled || isUnordered)
    ? directory
    : undefined
}

/**
 * A dry run, the part that must come `first`, and then the `whole`. kubectl goes on after a rejected file, and Kustomize sorts by
 * API group before the name.
 */
function kubectlCommands(applying: Applying, whole: string, first?: string): readonly string[] {
  const { namespace, flags, policies, isBaselineFirst } = applying
  const hasOthers = policies.own.length > policies.closing.length
  const early = first ?? (hasOthers ? `${whole} -l '${isBaselineFirst ? '' : '!'}${defaultDenyLabel}'` : '')
  // With -n, kubectl rejects the objects of other namespaces.
  const scope = hasOtherNamespaces(applying) ? '' : ` -n ${namespace}`
  return [`${whole} --dry-run=server`, applying.isUnordered || early === whole ? '' : early, whole].flatMap((words) =>
    words === '' ? [] : `kubectl${clusterOptions(flags)} apply${scope}${words}`,
  )
}

function hasOtherNamespaces(applying: Applying): boolean {
  const { namespace, view, policies } = applying
  const objects =
    view.directory === undefined
      ? view.pieces.flatMap((piece) => piece.objects)
      : plainPoliciesOf(view.files, rootOf(view), view.rendering)
  const isListed = isPlainList(applying)
  const ownFiles = new Set(policies.own.map(({ origin }) => origin.file))
  return objects.some(
    (one) =>
      (!isListed || ownFiles.has(one.origin.file)) && !isUnplaced(one) && (namespaceOf(one) ?? namespace) !== namespace,
  )
}

function upgradeCommands(
  { namespace, flags }: Applying,
  { installed, values }: Piece,
  chart: string,
): readonly string[] {
  const command = shellCommand`helm upgrade ${installed?.name ?? 'RELEASE'} ${chart} -n ${installed?.namespace ?? namespace}`
  const options = clusterOptions(flags, '--kube-context')
  // With --reuse-values, Helm would ignore the chart's new defaults.
  return (values?.given ? [] : [' --dry-run=server', '']).map(
    (flag) => `${command} --reset-then-reuse-values${options}${flag}`,
  )
}
