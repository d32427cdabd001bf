/** A policy with an order or a denial needs the policy engine. Without pods for it, these functions name the policies that can matter. */

import { matchesGlob } from '#base/glob'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { Access, AccessEnd } from '#policies/access/access'
import { blocksOf, directions, namespaceOfEnd, peerSideOf, subjectSideOf } from '#policies/access/access'
import { accessSides } from '#policies/access/access-line'
import { containsEnd } from '#policies/access/beyond'
import { sharesPorts } from '#policies/access/overlap'
import { keyOfObject } from '#policies/files/policy-manifest'
import type { CompiledNamespace } from '#policies/reconcile/target-of-files'
import { compiledNamespacesOf } from '#policies/reconcile/target-of-files'
import { dependsOnDefault } from '#policies/store/cluster-default'
import { deniesByDefault } from '#policies/store/lines/namespace-line'
import type { Workspace } from '#policies/store/workspace'
import { clusterDefaultsInFiles } from './check-cluster-default'
import { closesAlone, portsOfTunnels } from './find-leaks'
import type { CheckedFiles } from './known-ends'
import type { DirectedAccess, OtherPolicy } from './other-policies'
import { otherPoliciesIn } from './other-policies'
import { relateKnownEnds } from './relate-known-ends'
import type { LineDoubt, TypedConnection } from './verdict'

/** A policy that can act against a line, and the direction in which it can. */
export type Rival = { readonly key: string; readonly direction: Direction }

/** Returns the policies of the files that can cut some access. */
export function rivalsOfAllowed(files: CheckedFiles, access: Access): readonly Rival[] {
  const { workspace } = files
  const hasNoRule = (rule: DirectedAccess): boolean =>
    namespacesAt(workspace, [access[subjectSideOf(rule)]]).some(({ line }) => !deniesByDefault(line, rule.direction))
  const rivals = otherPoliciesAt(workspace, access).flatMap(({ key, effects }) =>
    [...effects().denies, ...effects().closes.filter(hasNoRule)]
      .filter((rule) => mayMatch(files, rule, access) && !isAddressException(rule, access))
      .map(({ direction }) => ({ key, direction })),
  )
  return [...rivals, ...directions.flatMap((direction) => rivalsAtUnlistedEnd(workspace, access, direction))]
}

/** The files need not have a namespace that only `namespace *` closes. Its team can have policies elsewhere. */
function rivalsAtUnlistedEnd(workspace: Workspace, access: Access, direction: Direction): readonly Rival[] {
  const namespace = namespaceOfEnd(access[subjectSideOf({ direction })])
  if (namespace === undefined || !dependsOnDefault(workspace, namespace)) return []
  return clusterDefaultsInFiles(workspace).map((policy) => ({ key: keyOfObject(policy), direction }))
}

/** A deny rule for some addresses of a line's range is an exception to that line, as a `deny` line is. */
function isAddressException(rule: DirectedAccess, access: Access): boolean {
  const [denied, allowed] = [rule[peerSideOf(rule)], access[peerSideOf(rule)]]
  return [denied, allowed].every((end) => blocksOf(end).length > 0) && !containsEnd(denied, allowed)
}

/** Returns the policies of the files that can admit some access. None matters while an end at which none admits it closes it. */
export function rivalsOfForbidden(files: CheckedFiles, access: Access): readonly Rival[] {
  const rivals = otherPoliciesAt(files.workspace, access).flatMap(({ key, effects }) =>
    effects().admits.flatMap((rule) => (mayMatch(files, rule, access) ? { key, direction: rule.direction } : [])),
  )
  const closes = (direction: Direction): boolean =>
    !rivals.some((rival) => rival.direction === direction) && closesAlone(files, access, direction)
  return rivals.length === 0 || directions.some(closes) ? [] : rivals
}

/** In a mesh, the packets of a call can have the port of a tunnel. */
function mayMatch(files: CheckedFiles, rule: DirectedAccess, access: Access): boolean {
  const { workspace } = files
  const isOfEnds =
    access[subjectSideOf(rule)].kind === 'pods' &&
    accessSides.every((side) => relateKnownEnds(files, rule[side], access[side]) !== 'apart')
  if (!isOfEnds) return false
  return (
    sharesPorts(rule.ports, access.ports) ||
    [...rule.ports, ...access.ports].some(({ kind }) => kind === 'named') ||
    (sharesPorts(rule.ports, portsOfTunnels) &&
      access.server.kind === 'pods' &&
      namespacesAt(workspace, [access.client, access.server]).some(({ target }) => target.platform.hasMesh))
  )
}

function otherPoliciesAt(workspace: Workspace, { client, server }: Access): readonly OtherPolicy[] {
  return otherPoliciesIn(workspace, globsOf([client, server]))
}

function namespacesAt(workspace: Workspace, ends: readonly AccessEnd[]): readonly CompiledNamespace[] {
  const globs = globsOf(ends)
  return compiledNamespacesOf(workspace, (name) => globs.some((glob) => matchesGlob(glob, name)))
}

function globsOf(ends: readonly AccessEnd[]): readonly string[] {
  return ends.flatMap((end) => (end.kind === 'pods' ? (namespaceOfEnd(end) ?? '*') : []))
}

export function unevaluated(connection: TypedConnection, rivals: readonly Rival[]): readonly LineDoubt[] {
  const policies = [...new Set(rivals.map(({ key }) => key))]
  return policies.length === 0 ? [] : [{ kind: 'unevaluated', connection, policies }]
}
