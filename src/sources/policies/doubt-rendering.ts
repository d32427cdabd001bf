/** The reasons why a repository can deploy something else than the review has rendered. */

import { relative } from 'node:path'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { isNetworkPolicy, keyOfObject, mayHavePolicy } from '#policies/files/policy-manifest'
import { isWithin } from '../repository/boundary'
import { type EntryPoint, hasApplied, holds, namesService, type Repository, type Scope } from './group-pieces'
import type { Piece } from './trace-policies'

const settings = 'under values in .portolan.yaml'
const passValues = `pass its value files or the output of helm get values -o yaml with --values, or list them ${settings}`
const workloadKind = /(?:^|[{,]\s*)["']?kind["']?: *["']?(?:Deployment|StatefulSet|DaemonSet|CronJob|Job|Rollout)\b/m

/** `taken` supply the policies. A piece of another namespace matters only if it names a Service of this one. */
export function doubtRendering(
  repository: Repository,
  possible: readonly EntryPoint[],
  taken: readonly EntryPoint[],
  scope: Scope,
): readonly string[] {
  const { root, textOf, marks, isExcluded } = repository
  const pieces = possible.flatMap((one) => one.pieces)
  const own = taken.flatMap((one) => one.pieces).filter((piece) => holds(repository, piece, scope))
  const concerned = pieces.filter(
    (piece) =>
      own.includes(piece) ||
      ((piece.values ? piece.installed : piece.failures.length > 0) &&
        (holds(repository, piece, scope) || namesService(repository, piece, scope))),
  )
  const doubtFailures = (piece: Piece): readonly string[] => {
    const { slots, failures, by, entry, values } = piece
    const isOwn = own.includes(piece)
    const hasWorkload = (file: string): boolean => workloadKind.test(textOf(file) ?? '')
    const hasPolicy = (file: string): boolean => isOwn && mayHavePolicy(textOf(file) ?? '')
    const sources = slots.flatMap((slot) =>
      isOwn && (slot.namespace ?? scope.namespace) !== scope.namespace ? [] : slot.files,
    )
    const isSource = isOwn && slots.length > 0 && (hasApplied(repository, piece, scope) || (!by && taken.length === 1))
    return failures.flatMap(({ reason, file, isRemote }) => {
      const files = file === undefined ? sources : [file]
      const doubt = `${file ?? by?.owner ?? entry} cannot be rendered: ${reason}`
      const path = file ?? slots[0]?.directory ?? root
      const setting = `list ${relative(root, path) || '.'} under exclude in .portolan.yaml`
      if (files.some(hasPolicy) || (file === undefined && (isSource || values))) {
        if (by?.blocker === undefined) return doubt
        return isExcluded(path) ? [] : `${doubt}; to take its policies from the cluster, ${setting}`
      }
      // A chart can have its workloads in a dependency or a helper.
      const isChart = !file && !isRemote && slots[0]?.kind === 'chart'
      return !isExcluded(path) && (isChart || files.some(hasWorkload))
        ? `${doubt}; to review without its workloads, ${setting}`
        : []
    })
  }
  const doubtValues = (piece: Piece): string | undefined => {
    const { values, installed, slots, policies, failures } = piece
    if (values === undefined || !marks.has(scope.namespace)) return undefined
    const isOwn = own.includes(piece)
    const others = pieces.filter(
      (one) =>
        one.installed &&
        (one.installed.namespace === installed?.namespace
          ? one.installed.name !== installed.name
          : !scope.isOnly || concerned.includes(one)),
    )
    const file = (isOwn ? values.policy : undefined) ?? values.files[0] ?? (failures[0] && slots[0]?.directory)
    const unknown = `the values of ${installed ? `release ${installed.name}` : 'the release'} are unknown, and can matter because of ${file}`
    if (file && !values.given) return `${unknown}; ${passValues}`
    if (file && others.some((one) => installed?.valueIds?.every((id) => one.installed?.valueIds?.includes(id))))
      return `${unknown}; list the files of each release ${settings}`
    const isTwin = (one: Piece): boolean => own.includes(one) && one.slots[0]?.directory === slots[0]?.directory
    const isRunning = (one: RawObject): boolean =>
      !isNetworkPolicy(one) && marks.get(scope.namespace)?.has(keyOfObject(one)) === true
    if (isOwn && installed?.isPlanned && policies.length > 0 && others.some(isTwin) && !piece.objects.some(isRunning))
      return `the cluster has no release ${installed.name}, so its policies may not apply; if it is for another cluster, pass the values of this one with --values`
    const [spare] = values.unreleased
    if (!installed || spare === undefined) return undefined
    // --values gives a file outside the chart to every chart.
    const flag = isWithin(slots[0]?.directory ?? root, spare) ? 'pass it with --values, or ' : ''
    return `no release has ${spare}; ${flag}list it for its chart ${settings}, or under exclude`
  }
  return [...new Set(concerned.flatMap((piece) => [...doubtFailures(piece), doubtValues(piece) || []].flat()))]
}
