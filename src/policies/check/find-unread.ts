/** Finds the broken objects of the input, and the sources of policies that were not read, that could change the verdict on a claim. */

import { distinctValues } from '#base/distinct-values'
import { matchesGlob } from '#base/glob'
import type { Direction } from '#network/policy/rules/policy-rule'
import { directions, subjectSideOf } from '#policies/access/access'
import type { Pattern, PatternEnd, PodsEnd } from '#policies/patterns/pattern'
import { isPods, podEndsOf } from '#policies/patterns/pattern'
import { compiledNamespaceOf } from '#policies/reconcile/target-of-files'
import { deniesByDefault } from '#policies/store/lines/namespace-line'
import type { Workspace } from '#policies/store/workspace'
import { accessOfPattern } from './denials'
import { closesAlone } from './find-leaks'
import type { BrokenObject, CheckedFiles } from './known-ends'
import type { FilesClaim, UnreadObject } from './verdict'

/** `namespaces` are those of the claim. */
export function findUnread(
  { workspace, objects }: CheckedFiles,
  claim: FilesClaim,
  namespaces: readonly string[],
): readonly UnreadObject[] {
  const ofObjects = objects?.brokenObjects() ?? []
  // The objects show which document of a file is broken, and the files only that one is.
  const ofFiles = unreadPoliciesIn(workspace, namespaces).filter(
    ({ file }) => !ofObjects.some((one) => one.file === file),
  )
  const broken = [...ofObjects, ...ofFiles]
  const deciding =
    claim.kind === 'directory' || claim.kind === 'removed'
      ? broken.filter((one) => affectsNamespaces(one, namespaces))
      : affectingConnection(workspace, claim.kind, claim.pattern, broken)
  return distinctValues(deciding.map(({ message, hint }): UnreadObject => ({ kind: 'unread', message, hint })))
}

function unreadPoliciesIn(workspace: Workspace, namespaces: readonly string[]): readonly BrokenObject[] {
  return namespaces.flatMap((namespace) =>
    (workspace.get(namespace)?.rendering?.unreadPolicies ?? []).map(
      (source): BrokenObject => ({
        ...source,
        roles: ['policy'],
        namespace,
        name: undefined,
        isOwned: false,
        mayHaveAddressIn: () => false,
      }),
    ),
  )
}

function affectingConnection(
  workspace: Workspace,
  claimed: 'allowed' | 'blocked',
  pattern: Pattern,
  broken: readonly BrokenObject[],
): readonly BrokenObject[] {
  const policies = (claimed === 'allowed' ? policiesThatMayDeny : policiesThatMayAdmit)(workspace, pattern, broken)
  return broken.filter((one) => policies.includes(one) || affectsEnds(one, pattern))
}

function affectsNamespaces(broken: BrokenObject, namespaces: readonly string[]): boolean {
  return broken.roles.some((role) => role !== 'node') && namespaces.some((name) => mayBeIn(broken, name))
}

/** True if the object can decide which pods an end has, or by which address or port a call reaches them. */
function affectsEnds(broken: BrokenObject, pattern: Pattern): boolean {
  const { client, server } = pattern
  const ends = podEndsOf(pattern).filter(({ namespace }) => mayBeIn(broken, namespace))
  return broken.roles.some((role) => {
    switch (role) {
      case 'pods':
        return ends.some((end) => mayHavePodsOf(broken, end)) || mayHaveAddress(broken, server)
      case 'service':
        return isPods(server) ? ends.includes(server) : mayHaveAddress(broken, server)
      case 'namespace':
        return ends.length > 0
      case 'node':
        return [client, server].some(({ kind }) => kind === 'nodes' || kind === 'api-server')
      default:
        return false
    }
  })
}

/** A further NetworkPolicy only adds access where the namespace has a default deny. */
function policiesThatMayDeny(
  workspace: Workspace,
  pattern: Pattern,
  broken: readonly BrokenObject[],
): readonly BrokenObject[] {
  return directions.flatMap((direction) =>
    policiesAt(pattern, direction, broken).filter(({ isNetworkPolicy }) => {
      const end = pattern[subjectSideOf({ direction })]
      const line = isPods(end) ? compiledNamespaceOf(workspace, end.namespace)?.line : undefined
      return !isNetworkPolicy || line === undefined || !deniesByDefault(line, direction)
    }),
  )
}

/** None matters while an end without a broken policy closes the connection by itself. */
function policiesThatMayAdmit(
  workspace: Workspace,
  pattern: Pattern,
  broken: readonly BrokenObject[],
): readonly BrokenObject[] {
  const policies = directions.flatMap((direction) => policiesAt(pattern, direction, broken))
  if (policies.length === 0) return []
  const denied = accessOfPattern(workspace, pattern)
  const isClosed = directions
    .filter((direction) => policiesAt(pattern, direction, broken).length === 0)
    .some(
      (direction) =>
        denied.length > 0 &&
        denied.every((access) => closesAlone({ workspace, objects: undefined }, access, direction)),
    )
  return isClosed ? [] : policies
}

function policiesAt(pattern: Pattern, direction: Direction, broken: readonly BrokenObject[]): readonly BrokenObject[] {
  const end = pattern[subjectSideOf({ direction })]
  return isPods(end) ? broken.filter((one) => one.roles.includes('policy') && mayBeIn(one, end.namespace)) : []
}

function mayBeIn({ namespace }: BrokenObject, glob: string): boolean {
  return namespace === undefined || matchesGlob(glob, namespace)
}

/** A controller begins the names of its Jobs, ReplicaSets and pods with its own. */
function mayHavePodsOf({ name, isOwned }: BrokenObject, end: PodsEnd): boolean {
  if (name === undefined || end.kind === 'labels') return true
  return name === end.name || (isOwned && name.startsWith(`${end.name}-`))
}

function mayHaveAddress(broken: BrokenObject, end: PatternEnd): boolean {
  return end.kind === 'range' && broken.mayHaveAddressIn(end.prefix)
}
