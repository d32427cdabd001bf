/** Reports a line without its rules once: as a conflict of the files, and not also as a connection to decide. */

import { allowedLinesOfNeed } from '#policies/assessment/written-rules'
import type { FilesConflict } from '#policies/items/codes/files-conflict'
import type { AnySituation, ListedItem } from '#policies/items/item'
import { namespacesOfItem } from '#policies/items/item'
import { type Need, namespacesOf } from '#policies/needs/need'
import type { Decisions } from '#policies/store/decisions'

/**
 * Joins the items with the conflicts. A conflict takes over the namespaces of the items that it replaces, so none becomes READY.
 * A connection that is blocked today keeps its item, because an Event has its id.
 */
export function foldUncompiled<Situation extends AnySituation>(
  decisions: Decisions,
  items: readonly ListedItem<Situation>[],
  conflicts: readonly ListedItem<FilesConflict>[],
): readonly ListedItem<Situation | FilesConflict>[] {
  const folded = new Set<ListedItem>()
  const widened = conflicts.map((conflict) => {
    // `policy compile` refuses a rule that a person has changed, while the choice of an item can replace that.
    const uncompiled = conflict.situation.conflicts.flatMap((one) =>
      one.kind === 'rules-differ' && one.opened.length > 0 && one.unlisted.length === 0 ? one.namespace : [],
    )
    const lacksRule = (need: Need): boolean =>
      namespacesOf(need).some((name) => uncompiled.includes(name)) && allowedLinesOfNeed({ decisions }, need).length > 0
    const symptoms = items.filter(
      ({ situation, section, connections }) =>
        situation.kind === 'connection-denied' && section !== 'blocked' && connections.every(lacksRule),
    )
    for (const item of symptoms) folded.add(item)
    return { ...conflict, namespaces: [...new Set(symptoms.flatMap((item) => [...namespacesOfItem(item)]))] }
  })
  return [...items.filter((item) => !folded.has(item)), ...widened]
}
