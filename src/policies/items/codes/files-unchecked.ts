/** `files-unchecked`: the check of the files finds a possible conflict, which the input neither confirms nor refutes. */

import { groupBy } from '#base/group-by'
import type { LineDoubt } from '#policies/check/verdict'
import { itemId } from '#policies/store/item-id'
import type { ListedItem } from '../item'
import { homeOfConflict } from './files-conflict'

export type FilesUnchecked = { readonly kind: 'files-unchecked'; readonly doubts: readonly LineDoubt[] }

/** With the objects of a running cluster, a doubt is about pods that do not exist, so it does not block READY. */
export function uncheckedItems(
  doubts: readonly LineDoubt[],
  namespaces: readonly string[],
  hasRunningObjects: boolean,
): readonly ListedItem<FilesUnchecked>[] {
  const homeOf = (doubt: LineDoubt): string =>
    doubt.kind === 'possible' ? homeOfConflict(doubt.conflict, namespaces) : (namespaces[0] ?? '')
  return [...groupBy(doubts, homeOf)].map(([namespace, own]) => ({
    id: itemId('unseen', namespace, 'doubts about its files'),
    namespace,
    kind: hasRunningObjects ? 'fragile' : 'unseen',
    section: hasRunningObjects ? 'fragile' : 'unseen',
    title: `the files of ${namespace} may contradict each other`,
    situation: { kind: 'files-unchecked', doubts: own },
    facts: [],
    choices: [],
    connections: [],
    parts: [],
  }))
}
