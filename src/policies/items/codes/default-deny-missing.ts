/** `default-deny-missing`: no policy isolates every pod of a namespace that the user wants to close. */

import type { Direction } from '#network/policy/rules/policy-rule'
import { itemId } from '#policies/store/item-id'
import { choice } from '../choices'
import type { Item } from '../item'

/** With `isAssumed`, the other items show what the default deny would cut off. */
export type DefaultDenyMissing = {
  readonly kind: 'default-deny-missing'
  readonly directions: readonly Direction[]
  readonly isAssumed: boolean
}

/** Every decision but a repair writes the default deny, so this item takes one only if it `isAssumed`. */
export function missingDefaultDeny(
  namespace: string,
  directions: readonly Direction[],
  isAssumed = true,
): Item<DefaultDenyMissing> {
  return {
    id: itemId('open', namespace, 'default deny'),
    kind: 'open',
    section: isAssumed ? 'usual' : 'open',
    title: `${namespace} has no default deny for ${directions.join(' and ')}`,
    situation: { kind: 'default-deny-missing', directions, isAssumed },
    facts: [],
    choices: isAssumed ? [choice('allow', { kind: 'write-default-deny' })] : [],
    takenBy: isAssumed ? 'usual' : undefined,
    connections: [],
    parts: [],
    adds: 'current',
  }
}
