/** Each directory consents for its own end, so a connection between two of them needs a line in both. */

import { distinctValues } from '#base/distinct-values'
import { memoize } from '#base/memoize'
import { selectsAll } from '#network/policy/evaluate/describe-policy'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { Access, AccessEnd } from '#policies/access/access'
import { namespaceOfEnd, peerSideOf, podsIn } from '#policies/access/access'
import type { LineFacts } from '#policies/access/access-line'
import { accessSides } from '#policies/access/access-line'
import type { RuleAccess } from '#policies/access/access-of'
import { accessOf } from '#policies/access/access-of'
import { containsEnd } from '#policies/access/beyond'
import { sharesPorts } from '#policies/access/overlap'
import { knownDecisions } from '#policies/reconcile/settle-lines'
import { compiledNamespaceOf } from '#policies/reconcile/target-of-files'
import type { NamespaceLines, Permit } from '#policies/store/permits'
import { namespaceOfPermit } from '#policies/store/permits'
import { relateEnds, wordsOfAccess, workloadOfEnd, workloadsOfStore } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { policiesInFiles, storeOf } from '#policies/store/workspace'
import { isolates } from './find-leaks'
import type { ConnectionConflict } from './verdict'

/** A line or a rule at one end, and the namespace whose policies deny that connection at the other. */
export type DenyingEnd = { readonly access: Access; readonly namespace: string; readonly direction: Direction }

/** Returns the closed ends at which no rule can admit some access. `facts` are those of its line, if it has one. */
export function findDenyingEnds(
  workspace: Workspace,
  access: Access & { readonly direction: Direction },
  facts?: LineFacts,
): readonly DenyingEnd[] {
  const [peer, side] = [access[peerSideOf(access)], peerSideOf(access)]
  if (peer.kind !== 'pods') return []
  const direction = access.direction === 'egress' ? 'ingress' : 'egress'
  const named = namespaceOfEnd(peer)
  const namespaces =
    named === undefined
      ? facts?.by === 'pattern' && selectsAll(peer.namespaces)
        ? [...workspace.keys()]
        : []
      : [named]
  return namespaces.flatMap((namespace) => {
    const own = { ...access, [side]: podsIn(namespace, peer.pods), direction } as const
    if (!workspace.has(namespace) || !isolates(workspace, namespace, direction, own[side])) return []
    return hasLineOf(workspace, namespace, direction, facts) ||
      mayAdmit(workspace, namespace, own, facts?.by === 'pattern')
      ? []
      : { access: own, namespace, direction }
  })
}

/** The two ends of one decision can have different selectors and ports, as for a Service or a mesh. */
function hasLineOf(
  workspace: Workspace,
  namespace: string,
  direction: Direction,
  facts: LineFacts | undefined,
): boolean {
  const lines = facts && compiledNamespaceOf(workspace, namespace)?.lines
  return lines !== undefined && idsOfLines(lines).has(`${facts?.id} ${direction}`)
}

const idsOfLines = memoize(({ permits, notes }: NamespaceLines): ReadonlySet<string> => {
  const denied = new Set(notes.flatMap(({ verb, id }) => (verb === 'deny' ? id : [])))
  return new Set(permits.flatMap(({ facts: { id }, direction }) => (denied.has(id) ? [] : `${id} ${direction}`)))
})

/** With `isStated`, every pod of the access must work, so a rule for only some of them is not enough. */
function mayAdmit(workspace: Workspace, namespace: string, access: Access, isStated: boolean): boolean {
  const table = workloadsOfStore(storeOf(workspace))
  const hasName = ({ ports }: Access): boolean => ports.some(({ kind }) => kind === 'named')
  const isNarrower = (end: AccessEnd, pods: AccessEnd): boolean =>
    workloadOfEnd(table, pods) === undefined && containsEnd(pods, end) && !containsEnd(end, pods)
  // An address block can have the addresses of pods.
  const mayHave = (end: AccessEnd, pods: AccessEnd, rule: RuleAccess): boolean =>
    (rule.isHandwritten && end.kind === 'range' && end.except.length === 0) ||
    (relateEnds(table, end, pods) !== 'apart' && !(isStated && isNarrower(end, pods)))
  return accessOf(policiesInFiles(workspace, namespace)).some(
    (rule) =>
      rule.direction === access.direction &&
      (sharesPorts(rule.ports, access.ports) || hasName(rule) || hasName(access)) &&
      accessSides.every((side) => mayHave(rule[side], access[side], rule)),
  )
}

/** Returns a conflict for each of these permits that fails at its other end. */
export function conflictsOfEnds(workspace: Workspace, permits: readonly Permit[]): readonly ConnectionConflict[] {
  const table = workloadsOfStore(storeOf(workspace))
  const { byId } = knownDecisions(workspace)
  const isDeniedHere = (permit: Permit): boolean =>
    byId.get(permit.facts.id)?.verb === 'deny' &&
    compiledNamespaceOf(workspace, namespaceOfPermit(permit) ?? '')?.lines.notes.some(
      ({ verb, id }) => verb === 'deny' && id === permit.facts.id,
    ) === true
  const calls = permits.filter(
    (permit) =>
      permit.facts.by !== 'platform' &&
      permit.facts.lookups === undefined &&
      permit.facts.scope !== 'group' &&
      !permit.facts.isUnaccepted &&
      !isDeniedHere(permit),
  )
  const conflicts = calls
    .flatMap((permit) =>
      findDenyingEnds(workspace, permit, permit.facts).map((end) => ({ ...end, line: permit.facts.place })),
    )
    .map(
      ({ access, namespace, direction, line }): ConnectionConflict => ({
        line,
        kind: 'end-denies',
        connection: wordsOfAccess(table, access),
        namespace,
        direction,
      }),
    )
  return distinctValues(conflicts)
}
