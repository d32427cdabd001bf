/** Finds the ends of a denial or a wait: by their stored selectors, and by the titles in its line. */

import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { type AccessEnd, isWholeNamespace, namespaceOfEnd } from '#policies/access/access'
import { type AccessLine, namespacesOfLine, type StoredAccess } from '#policies/access/access-line'
import { printAccessEnd } from '#policies/access/access-text'
import { isGone, type Lifetimes } from '#policies/needs/lifetime'
import type { End, Need, Side } from '#policies/needs/need'
import type { PodOwner } from '#policies/record/pod-owners'
import type { Decisions, StoredConnection, Wait } from '#policies/store/decisions'
import { namespaceInTitle, namespacesInSubject } from '#policies/store/titled-ends'
import { idOfNeed } from './ids'
import { endsOfOwner } from './owner-ends'
import { ownersWithTitle } from './owners-by-title'

export type Deciding = Pick<Lifetimes, 'inventory' | 'unlisted'> & { readonly decisions: Decisions }

const linesById = memoize(({ lines }: StoredAccess) => groupBy(lines, ({ id }) => id))

export function linesWithId({ access }: Decisions, id: string): readonly AccessLine[] {
  return linesById(access).get(id) ?? []
}

const linesByWait = memoize(({ lines }: StoredAccess) =>
  groupBy(
    lines.filter(({ verb }) => verb === 'wait'),
    ({ id, waitId = id }) => waitId,
  ),
)

export function linesOfWait({ access }: Decisions, id: string): readonly AccessLine[] {
  return linesByWait(access).get(id) ?? []
}

function linesOfConnection(decisions: Decisions, { id }: StoredConnection): readonly AccessLine[] {
  if (id === undefined) return []
  const denying = linesWithId(decisions, id).filter(({ verb }) => verb === 'deny')
  return denying.length > 0 ? denying : linesOfWait(decisions, id)
}

const endsAt = (side: Side, { clients, servers }: AccessLine): readonly AccessEnd[] =>
  side === 'source' ? clients : servers

export function storedEndsOf(decisions: Decisions, decided: StoredConnection, side: Side): readonly AccessEnd[] {
  return linesOfConnection(decisions, decided).flatMap((line) => endsAt(side, line))
}

/**
 * Returns the workloads that have the stored selector of one end under another name. No policy can tell them from the decided one.
 * It has none while that workload keeps both its name and its selector, or if another one shared its labels at the time.
 */
export function successorsAt(deciding: Deciding, decided: StoredConnection, side: Side): readonly PodOwner[] {
  const known = knownSuccessors(deciding.decisions)(deciding.inventory)
  return getOrAdd(known, `${decided.id} ${side} ${decided[side]}`, () => findSuccessors(deciding, decided, side))
}

const knownSuccessors = memoize((_decisions: Decisions) =>
  memoize((_inventory: Deciding['inventory']) => new Map<string, readonly PodOwner[]>()),
)

function findSuccessors(deciding: Deciding, decided: StoredConnection, side: Side): readonly PodOwner[] {
  const { inventory, decisions } = deciding
  const stored = linesOfConnection(decisions, decided)
    .filter(({ hasSharedLabels }) => !hasSharedLabels)
    .flatMap((line) => endsAt(side, line))
  const selectors = new Set(stored.map((end) => printAccessEnd(end)))
  const hasSelector = (owner: PodOwner): boolean =>
    endsOfOwner(inventory, owner).some((end) => selectors.has(printAccessEnd(end)))
  const named = ownersWithTitle(inventory, decided[side])
  if (stored.length === 0 || named.some((owner) => !isGone(deciding, owner) && hasSelector(owner))) return []
  return [...new Set(stored.flatMap((end) => namespaceOfEnd(end) ?? []))]
    .flatMap((namespace) => inventory.byLabel.get(namespace) ?? [])
    .filter((owner) => !named.includes(owner) && hasSelector(owner))
}

/** Returns the workloads at one end. One that keeps its name and gets other labels keeps its decisions. */
export function ownersAt(deciding: Deciding, decided: StoredConnection, side: Side): readonly PodOwner[] {
  return [...successorsAt(deciding, decided, side), ...ownersWithTitle(deciding.inventory, decided[side])]
}

/** True if a workload, an address or a name is at one end of a decided connection. */
export function hasEndAt(deciding: Deciding, decided: StoredConnection, side: Side, end: End): boolean {
  return isSuccessorAt(deciding, decided, side, end) || end.title === decided[side]
}

function isSuccessorAt(deciding: Deciding, decided: StoredConnection, side: Side, { owner }: End): boolean {
  return owner !== undefined && successorsAt(deciding, decided, side).some(({ key }) => key === owner.key)
}

/** True if one end of a need is a successor of the decided workload, and the user has not allowed that need since. */
export function hasTakenOver(deciding: Deciding, decided: StoredConnection, side: Side, need: Need): boolean {
  return (
    isSuccessorAt(deciding, decided, side, need[side]) &&
    !linesWithId(deciding.decisions, idOfNeed(need)).some(({ verb }) => verb === 'allow')
  )
}

/**
 * True if the client was denied this port of the server's whole namespace, as for a Service that the input lacked.
 * The need can be the call that the user meant, or another one, so only its own id may allow it.
 */
export function isInDeniedNamespace({ decisions }: Pick<Deciding, 'decisions'>, need: Need): boolean {
  const { source, target, port, protocol } = need
  const hasServer = (end: AccessEnd): boolean =>
    isWholeNamespace(end) && namespaceOfEnd(end) === target.owner?.namespace
  return (
    target.owner !== undefined &&
    decisions.denials.some(
      (denial) =>
        denial.port === port &&
        denial.protocol === protocol &&
        denial.source === source.title &&
        storedEndsOf(decisions, denial, 'target').some(hasServer),
    )
  )
}

/** Returns the namespace of one end, or undefined if that is outside the cluster. */
export function namespaceAt(decisions: Decisions, decided: StoredConnection, side: Side): string | undefined {
  const [stored] = storedEndsOf(decisions, decided, side).flatMap((end) => namespaceOfEnd(end) ?? [])
  return stored ?? namespaceInTitle(decided[side])
}

/** Returns the namespaces of a wait's ends, the client's first. */
export function namespacesOfWait(decisions: Decisions, { id, subject }: Wait): readonly string[] {
  return [...linesOfWait(decisions, id).flatMap(namespacesOfLine), ...namespacesInSubject(subject)]
}
