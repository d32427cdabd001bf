/** `files-conflict`: the check of the files finds a conflict between the lines, the decisions and the policies. */

import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import type { LineConflict } from '#policies/check/verdict'
import { namespacesOfConflict } from '#policies/check/verdict'
import { itemId } from '#policies/store/item-id'
import type { ListedItem } from '../item'
import { namespacesOfItem } from '../item'

export type FilesConflict = { readonly kind: 'files-conflict'; readonly conflicts: readonly LineConflict[] }

/** The items that can report the same fault, with its evidence and its choices. */
const fullerCodes: Partial<Record<LineConflict['kind'], readonly string[]>> = {
  'end-denies': ['pattern-denied', 'pattern-unmatched', 'connection-denied'],
  'labels-differ': ['pattern-denied', 'connection-denied'],
  'dns-differs': ['connection-denied'],
  'addresses-differ': ['pattern-denied', 'connection-denied'],
  'rule-admits': ['connection-admitted'],
  'still-works': ['connection-admitted', 'guarantee-violated', 'applied-policy-open'],
  guarantee: ['guarantee-violated'],
  'ends-open': ['connection-admitted', 'guarantee-violated', 'default-deny-missing'],
  'lookup-fails': ['connection-denied'],
}

/**
 * Returns one item for each of these namespaces that has a conflict. No decision accepts it, because the files would then say what is not true.
 * A conflict waits while one of `listed` fails its namespace for the same kind of fault.
 */
export function conflictItems(
  conflicts: readonly LineConflict[],
  namespaces: readonly string[],
  listed: readonly ListedItem[],
): readonly ListedItem<FilesConflict>[] {
  const failing = listed.filter(({ kind }) => kind === 'denied' || kind === 'open')
  const isListed = (conflict: LineConflict): boolean =>
    failing.some(
      (item) =>
        fullerCodes[conflict.kind]?.includes(item.situation.kind) &&
        [homeOfConflict(conflict, namespaces), ...namespacesOfConflict(conflict)].some((name) =>
          namespacesOfItem(item).has(name),
        ),
    )
  const unlisted = conflicts.filter((conflict) => !isListed(conflict))
  return [...groupBy(unlisted, (conflict) => homeOfConflict(conflict, namespaces))].map(([namespace, own]) => ({
    id: itemId('open', namespace, 'conflicts of its files'),
    namespace,
    kind: 'open',
    section: 'open',
    title: titleOf(own, namespace),
    situation: { kind: 'files-conflict', conflicts: own },
    facts: [],
    choices: [],
    connections: [],
    parts: [],
  }))
}

function titleOf(conflicts: readonly LineConflict[], namespace: string): string {
  if (conflicts.every(({ kind }) => kind === 'unfinished')) return `the review of ${namespace} is unfinished`
  const lacked = conflicts.flatMap((conflict) => (conflict.kind === 'exemption-lacks' ? conflict.lacked : []))
  if (lacked.length > 0) return `"namespace *" would change the connections of ${joinWithLimit(lacked, 3)}`
  const isOwn = conflicts.every((conflict) => namespacesOfConflict(conflict).includes(namespace))
  return `the files of ${isOwn ? namespace : 'the directory'} contradict each other`
}

/** Returns the one of `namespaces` under which a conflict is listed. */
export function homeOfConflict(conflict: LineConflict, namespaces: readonly string[]): string {
  return namespacesOfConflict(conflict).find((name) => namespaces.includes(name)) ?? namespaces[0] ?? ''
}
