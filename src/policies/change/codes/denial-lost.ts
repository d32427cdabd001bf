/** `denial-lost`: a change stops denials from counting, although their file still has them. */

import { undefinedOnError } from '#base/failure'
import { groupBy } from '#base/group-by'
import { pluralize } from '#base/text'
import type { ListedItem } from '#policies/items/item'
import { parseDecisionsOf } from '#policies/store/decision-store'
import { decisionsPathOf, isDecisionsFile } from '#policies/store/decisions'
import { hasDecisionLine } from '#policies/store/decisions-text'
import { itemId } from '#policies/store/item-id'
import { shownTitlesOf } from '#policies/store/shown-title'
import type { Change } from '../assess-change'

export type DenialLost = { readonly kind: 'denial-lost'; readonly denials: readonly string[] }

/** No decision accepts such an item, because the owners of the file must be asked. */
export function lostDenialItems({ base, head, removedDecisions }: Change): readonly ListedItem<DenialLost>[] {
  const lost = removedDecisions.filter(
    (decision) =>
      decision.verb === 'deny' &&
      head.decisions.byId.get(decision.id)?.verb !== 'deny' &&
      isStillWritten(base.fileOf(decision), head.textOf?.(base.fileOf(decision)), decision.id),
  )
  const [anyNamespace = ''] = head.workspace.keys()
  return [...groupBy(lost, base.fileOf)].map(([file, denials]) => ({
    id: itemId('open', '', `lost denials ${file}`),
    namespace:
      [...base.workspace].find(([, input]) => input.decisionsPath.endsWith(decisionsPathOf(file)))?.[0] ?? anyNamespace,
    kind: 'open',
    title: `${pluralize(denials.length, 'denial')} in ${file}`,
    section: 'open',
    situation: { kind: 'denial-lost', denials: shownTitlesOf(denials.map(({ subject }) => subject)) },
    facts: [],
    connections: [],
    parts: [],
    choices: [],
  }))
}

function isStillWritten(path: string, text: string | undefined, id: string): boolean {
  if (isDecisionsFile(path)) return hasDecisionLine(text ?? '', id)
  const stored = undefinedOnError(() => parseDecisionsOf({ path, text: undefined, access: text }))
  return stored?.decisions.some((decision) => decision.id === id) === true
}
