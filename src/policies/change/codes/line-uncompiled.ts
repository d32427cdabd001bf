/** `line-uncompiled`: after a change, the check finds a line without its rules, or a rule of Portolan's without its line. */

import { groupBy } from '#base/group-by'
import type { LineConflict, RulesDiffer } from '#policies/check/verdict'
import type { FilesConflict } from '#policies/items/codes/files-conflict'
import { conflictItems } from '#policies/items/codes/files-conflict'
import type { ListedItem } from '#policies/items/item'
import { itemId } from '#policies/store/item-id'
import { compareConflicts } from '../added-conflicts'
import type { Change } from '../assess-change'

export type LineUncompiled = Omit<RulesDiffer, 'kind' | 'namespace'> & {
  readonly kind: 'line-uncompiled'
  /** The connections of lines that the policies of their other end deny. */
  readonly oneEnded: readonly string[]
}

/** Returns the items for the conflicts that a change adds. No decision accepts one, because the files would then say what is not true. */
export function addedConflictItems(
  change: Change,
  listed: readonly ListedItem[],
): readonly ListedItem<LineUncompiled | FilesConflict>[] {
  const { added, namespaces } = compareConflicts(change)
  const items = conflictItems(added, namespaces, listed)
  return items.flatMap((item) => {
    const byCode = groupBy(item.situation.conflicts, isAboutRules)
    const [ofRules, conflicts] = [byCode.get(true), byCode.get(false)]
    return [
      ...(ofRules === undefined ? [] : [uncompiledItem(item, ofRules)]),
      ...(conflicts === undefined ? [] : [{ ...item, situation: { ...item.situation, conflicts } }]),
    ]
  })
}

function isAboutRules({ kind }: LineConflict): boolean {
  return kind === 'rules-differ' || kind === 'end-denies'
}

function uncompiledItem(item: ListedItem, conflicts: readonly LineConflict[]): ListedItem<LineUncompiled> {
  const differences = conflicts.filter((conflict) => conflict.kind === 'rules-differ')
  const oneEnded = conflicts.flatMap((one) => (one.kind === 'end-denies' ? one.connection.join(' → ') : []))
  return {
    ...item,
    id: itemId('open', item.namespace, 'lines without their rules'),
    title: `the policies of ${item.namespace} do not follow its lines`,
    situation: {
      kind: 'line-uncompiled',
      opened: differences.flatMap(({ opened }) => opened),
      closed: differences.flatMap(({ closed }) => closed),
      defaultDenies: differences.flatMap(({ defaultDenies }) => defaultDenies),
      undefinedLines: differences.flatMap(({ undefinedLines }) => undefinedLines),
      unlisted: differences.flatMap(({ unlisted }) => unlisted),
      oneEnded: [...new Set(oneEnded)],
    },
  }
}
