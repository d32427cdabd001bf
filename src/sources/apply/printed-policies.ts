/** The policies that `policy print` gives kubectl for a directory. A part of them could cut connections, so it is all or none. */

import { badArgument } from '#base/failure'
import { printOrigin } from '#base/finding'
import { memoize } from '#base/memoize'
import { joinWithLimit } from '#base/text'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { plainPoliciesOf } from '#policies/files/list-plain-directory'
import { contentOf, inNamespace, isClusterWide, keyOfObject, namespaceOf } from '#policies/files/policy-manifest'
import { parseInput, rootOf } from '#policies/store/workspace'
import { posix } from '#system/paths'
import { deployedPiecesOf } from '../policies/deployed-pieces'
import { type GroupedRepository, holds, isUnplaced, place } from '../policies/group-pieces'
import type { EntryDirectory } from '../policies/open-entry-directory'
import type { OpenedNamespace } from '../policies/open-policies'
import type { Piece } from '../policies/trace-policies'
import { isTemplate } from '../repository/apply-gitops'
import { isWithin } from '../repository/boundary'

export type PrintedPolicies = {
  /** Each has its namespace, and the path of its file as its origin. */
  readonly policies: readonly RawObject[]
  /** The sources that can have further policies, which Helm or a remote deployer applies. */
  readonly leftOut: readonly string[]
}

/** Without `wanted` namespaces, it returns the policies of all. Cluster-wide policies are always included. */
export function printedPoliciesOf(entry: EntryDirectory, wanted: readonly string[]): PrintedPolicies {
  const { repository, filesOf } = entry.store
  const namespaces = wanted.length > 0 ? wanted : entry.namespaces
  // A directory without any namespace can still have cluster-wide policies.
  const views = (namespaces.length > 0 ? namespaces : ['default']).map(filesOf)
  const found = views.flatMap((view) =>
    view.directory === undefined ? renderedPoliciesOf(repository, view) : listedPoliciesOf(view),
  )
  if (wanted.length === 0) rejectUnplaced(repository, views, found)
  const printed = printedPiecesOf(repository)
  const leftOut = deployedPiecesOf(repository).filter(
    (piece) =>
      views.some(({ scope }) => wanted.length === 0 || holds(repository, piece, scope)) &&
      (printed.includes(piece) ? piece.failures.some(({ isRemote }) => isRemote) : piece.policies.length > 0),
  )
  return { policies: withoutCopies(found), leftOut: [...new Set(leftOut.map(nameOf))] }
}

/** Only Helm knows the release and the values of a chart that no object deploys, so it is printed only if it is the directory. */
export const printedPiecesOf = memoize((repository: GroupedRepository): readonly Piece[] =>
  deployedPiecesOf(repository).filter(
    ({ by, slots: [top] }) =>
      by !== undefined || top?.kind !== 'chart' || isWithin(top.directory, repository.directory),
  ),
)

const nameOf = ({ by, slots: [top], entry }: Piece): string => by?.owner ?? top?.directory ?? entry

function listedPoliciesOf(view: OpenedNamespace): readonly RawObject[] {
  const { namespace } = view.scope
  const { manifests, templated } = parseInput(namespace, view)
  if (templated.length > 0) throw incomplete(`${joinWithLimit(templated, 3)} has placeholders; render it first`)
  const policies = [...manifests.values()].filter((policy) => (namespaceOf(policy) ?? namespace) === namespace)
  if (view.scope.isOnly) rejectContested(view, policies)
  return policies.map((policy) => atPath(view, policy))
}

function atPath({ pathOf }: OpenedNamespace, policy: RawObject): RawObject {
  return { ...policy, origin: { ...policy.origin, file: pathOf(policy.origin.file) } }
}

/** With -n, a policy without a namespace goes to that one. Without -n, it goes where the other policies of its directory go. */
function rejectContested(view: OpenedNamespace, policies: readonly RawObject[]): void {
  const written = plainPoliciesOf(view.files, rootOf(view), view.rendering)
  const taken = new Set(policies.map(({ origin }) => printOrigin(origin)))
  for (const policy of written.filter((one) => isUnplaced(one) && taken.has(printOrigin(one.origin)))) {
    const folder = posix.dirname(policy.origin.file)
    const beside = written.filter(({ origin }) => posix.dirname(origin.file) === folder)
    const [other, second] = new Set(beside.flatMap((one) => namespaceOf(one) ?? []))
    if (other !== undefined && second === undefined && other !== view.scope.namespace)
      throw badArgument(
        `${rootOf(view)}${printOrigin(policy.origin)}: the policy has no namespace, and could be meant for ${other} or ${view.scope.namespace}; add metadata.namespace`,
      )
  }
}

function renderedPoliciesOf(repository: GroupedRepository, { scope }: OpenedNamespace): readonly RawObject[] {
  return printedPiecesOf(repository).flatMap((piece) => {
    // Flux or Argo CD fetches the remote sources of what it deploys.
    const failure = piece.failures.find(({ isRemote, mayHavePolicies }) =>
      isRemote ? piece.by === undefined : mayHavePolicies !== false,
    )
    if (failure !== undefined && holds(repository, piece, scope))
      throw incomplete(`${nameOf(piece)} cannot be rendered: ${failure.reason}`)
    return piece.policies.flatMap(({ object }) => {
      const policy = place(repository, piece, object, scope)
      const namespace = policy && (namespaceOf(policy) ?? scope.namespace)
      if (policy === undefined || (namespace !== scope.namespace && !namespace?.includes('${'))) return []
      if (isTemplate(policy)) throw incomplete(`${printOrigin(policy.origin)} has a variable without a value`)
      return isClusterWide(policy) ? inNamespace(policy, '') : policy
    })
  })
}

function rejectUnplaced(
  repository: GroupedRepository,
  views: readonly OpenedNamespace[],
  found: readonly RawObject[],
): void {
  const placed = new Set(found.map(({ origin }) => printOrigin(origin)))
  const plain = views.find(({ directory }) => directory !== undefined)
  const written =
    plain === undefined
      ? printedPiecesOf(repository).flatMap(({ policies }) => policies.map(({ object }) => object))
      : plainPoliciesOf(plain.files, rootOf(plain), plain.rendering).map((policy) => atPath(plain, policy))
  const lost = written.find((policy) => isUnplaced(policy) && !placed.has(printOrigin(policy.origin)))
  if (lost !== undefined)
    throw badArgument(`${printOrigin(lost.origin)}: the policy has no namespace; add metadata.namespace, or use -n`)
}

function withoutCopies(policies: readonly RawObject[]): readonly RawObject[] {
  const byKey = new Map<string, RawObject>()
  for (const policy of policies) {
    const key = keyOfObject(policy)
    const first = byKey.get(key)
    if (first === undefined) byKey.set(key, policy)
    else if (contentOf(first) !== contentOf(policy))
      throw badArgument(
        `${first.origin.file} and ${policy.origin.file} define ${key} differently; name the directory of the one that this cluster runs`,
      )
  }
  return [...byKey.values()]
}

function incomplete(reason: string): Error {
  return badArgument(`nothing was printed, because some policies would be missing: ${reason}`)
}
