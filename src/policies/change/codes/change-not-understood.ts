/** `change-not-understood`: a change edits something that Portolan neither evaluates nor knows to be harmless, where policies apply. */

import { groupBy } from '#base/group-by'
import { viewOf } from '#policies/assessment/namespace-view'
import type { ListedItem } from '#policies/items/item'
import { type AccountEntry, isLeftOver } from '../account'
import type { Change } from '../assess-change'
import { closedDirections } from '../isolation'
import { isOnTrial } from '../new-workloads'
import { riskItem } from '../risk-item'
import { isRestricted } from './source-unread'

export type ChangeNotUnderstood = { readonly kind: 'change-not-understood' } & Pick<
  AccountEntry,
  'file' | 'cause' | 'details'
>

/** Returns one item for each object or file, in the first namespace whose policies restrict it. */
export function notUnderstoodItems(
  change: Change,
  account: readonly AccountEntry[],
): readonly ListedItem<ChangeNotUnderstood>[] {
  const { lasting } = change.after
  const matters = ({ cause }: AccountEntry, namespace: string): boolean => {
    if (!lasting.workspace.has(namespace)) return false
    if (cause === 'forbidden-kind') return true
    const view = viewOf(lasting, namespace)
    if (cause === 'may-create-pods') return closedDirections(view).length > 0 && !isOnTrial(view)
    return isRestricted(view) || isRestricted(viewOf(change.before.lasting, namespace))
  }
  const subjects = groupBy(account.filter(isLeftOver), ({ file, object, cause }) => `${cause} ${object ?? file}`)
  return [...subjects].flatMap(([meaning, entries]) => {
    const [{ file, object, cause, details }] = entries
    const restricted = entries.flatMap((entry) => entry.namespaces.filter((name) => matters(entry, name)))
    const [namespace, ...others] = [...new Set(restricted)].sort()
    if (namespace === undefined) return []
    const place = others.length === 0 ? ` in ${namespace}` : ''
    return riskItem<ChangeNotUnderstood>(viewOf(lasting, namespace), {
      kind: 'unseen',
      meaning: `not understood ${meaning}`,
      isCommon: true,
      extent: entries.map(({ digest }) => digest),
      title: titleOf(cause, object ?? file, place),
      situation: { kind: 'change-not-understood', file, cause, details },
    })
  })
}

function titleOf(cause: AccountEntry['cause'], subject: string, place: string): string {
  if (cause === 'forbidden-kind') return `Argo CD would refuse ${subject}`
  if (cause === 'same-chart-version') return `Flux would not deploy the change to ${subject}`
  return `Portolan cannot tell what the change to ${subject} does${place}`
}
