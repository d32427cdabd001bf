/** Finds the entry points that are alternatives, of which a cluster has only one. */

import { memoize } from '#base/memoize'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { keyOfObject } from '#policies/files/policy-manifest'
import { markOfPiece } from './applied-marks'
import { type EntryPoint, type GroupedRepository, isUnplaced, type NamespaceScope } from './group-pieces'
import { type AppliedDeployer, areDeployedAsWritten, deployersOfPiece } from './settled/applied-deployers'

export type AreRivals = (first: EntryPoint, second: EntryPoint) => boolean

/**
 * Returns a test for rivals: entry points that define the same object, and so are alternatives.
 * They can also share an object of another namespace by mistake.
 * The cluster shows that, because it then has objects that only the one defines, and objects that only the other defines.
 * For an object of this namespace, each must have a deployer of its own whose mark is there.
 */
export function rivalryIn(repository: GroupedRepository, { namespace }: NamespaceScope): AreRivals {
  const isDecisive = (key: string): boolean =>
    key.includes(` ${namespace}/`) || /^(?:Kustomization|Application) /.test(key)
  const isAppliedBeside = (entry: EntryPoint, other: EntryPoint): boolean =>
    appliedKeysOf(repository)(entry).some((key) => !keysOf(other).has(key))
  const applied = new Set(repository.marks.get(namespace)?.values())
  const hasOwnMark = (entry: EntryPoint, other: EntryPoint): boolean =>
    [...marksOf(entry)].some((mark) => applied.has(mark) && !marksOf(other).has(mark))
  return (first, second) => {
    const common = commonKeys(first, second)
    if (common.length === 0 || areDeployedTogether(repository, first, second)) return false
    if (hasOwnMark(first, second) && hasOwnMark(second, first)) return false
    return common.some(isDecisive) || !isAppliedBeside(first, second) || !isAppliedBeside(second, first)
  }
}

/** True if the cluster has deployers of both entry points, and none that both could stand for. A common object is then only a duplicate. */
export function areDeployedTogether(repository: GroupedRepository, first: EntryPoint, second: EntryPoint): boolean {
  const [own, other] = [appliedDeployersOf(repository)(first), appliedDeployersOf(repository)(second)]
  return (
    first.cluster === second.cluster && own.length > 0 && other.length > 0 && !own.some((one) => other.includes(one))
  )
}

/** Only a deployer with its name and its path counts. One that the cluster has with another path shows another cluster. */
const appliedDeployersOf = memoize((repository: GroupedRepository) =>
  memoize(({ pieces }: EntryPoint): readonly AppliedDeployer[] => {
    const declared = areDeployedAsWritten(repository, pieces) ? pieces.filter(({ by }) => by?.path !== undefined) : []
    return declared.flatMap((piece) => deployersOfPiece(repository, piece)).filter(({ isRemote }) => !isRemote)
  }),
)

/** The workloads and policies of an entry point that the cluster has. */
export const appliedKeysOf = memoize(({ marks }: GroupedRepository) => {
  const applied = new Set([...marks.values()].flatMap((ofNamespace) => [...ofNamespace.keys()]))
  return memoize((entry: EntryPoint): readonly string[] => [...keysOf(entry)].filter((key) => applied.has(key)))
})

const marksOf = memoize(({ pieces }: EntryPoint) => new Set(pieces.flatMap((piece) => markOfPiece(piece) ?? [])))

const exclusiveKind =
  /NetworkPolicy$|^(?:Deployment|StatefulSet|DaemonSet|Rollout|CronJob|Job|Kustomization|HelmRelease|Application)$/

/** The workloads, policies and deployers of an entry point. A cluster has only one version of each. */
export function exclusiveObjectsOf({ pieces }: EntryPoint): readonly RawObject[] {
  return pieces.flatMap(({ objects }) => objects.filter(({ kind }) => exclusiveKind.test(kind)))
}

export const keysOf = memoize((entry: EntryPoint): ReadonlySet<string> => {
  const placed = exclusiveObjectsOf(entry).filter((one) => !isUnplaced(one))
  const settled = entry.settledKeys.filter((key) => exclusiveKind.test(key.split(' ', 1).join()))
  return new Set([...placed.map(keyOfObject), ...settled])
})

const overlapsOf = memoize((entry: EntryPoint) =>
  memoize((other: EntryPoint) => [...keysOf(entry)].filter((key) => keysOf(other).has(key))),
)

/** The other entry points that define one of its objects. Only those can be its rivals. */
export const overlappingIn = memoize(({ entryPoints }: GroupedRepository) =>
  memoize((entry: EntryPoint) => entryPoints.filter((other) => commonKeys(entry, other).length > 0)),
)

export function commonKeys(entry: EntryPoint, other: EntryPoint): readonly string[] {
  return entry === other ? [] : overlapsOf(entry)(other)
}

/** Returns why a kustomization that no deployer names fails to render. Without its objects, nothing shows its rivals. */
export function whyUnrendered({ isDeclared, pieces }: EntryPoint): string | undefined {
  if (isDeclared || pieces.some(({ objects }) => objects.length > 0)) return undefined
  return pieces
    .flatMap(({ slots: [top], failures }) => (top?.kind === 'kustomization' ? failures : []))
    .find(({ isRemote }) => !isRemote)?.reason
}
