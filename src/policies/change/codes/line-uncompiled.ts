/** `line-uncompiled`: a change edits a line of the access file, and the policies have not followed. */

import type { Change } from '#policies/change/assess-change'
import type { LineDisagreement } from '#policies/change/changed-lines'
import type { ListedItem } from '#policies/items/item'
import { itemId } from '#policies/store/item-id'

export type LineUncompiled = Omit<LineDisagreement, 'namespace'> & { readonly kind: 'line-uncompiled' }

/** No decision accepts such an item, because the file would then say what is not true. */
export function uncompiledItems({ uncompiled }: Change): readonly ListedItem<LineUncompiled>[] {
  return uncompiled.map(({ namespace, ...disagreement }) => ({
    id: itemId('open', namespace, 'lines without their rules'),
    namespace,
    kind: 'open',
    title: `the policies of ${namespace} do not follow its lines`,
    section: 'open',
    situation: { kind: 'line-uncompiled', ...disagreement },
    facts: [],
    connections: [],
    parts: [],
    choices: [],
  }))
}
