/** The gate of every write: it compares the rules before and after an edit with what the user chose. It uses no sample pods. */

import type { Access } from '#policies/access/access'
import { accessOf, type EditablePolicy, type RuleAccess } from '#policies/access/access-of'
import { beyond } from '#policies/access/beyond'

export type GatedEdit = {
  readonly before: readonly EditablePolicy[]
  readonly after: readonly EditablePolicy[]
  /** What the user allowed, with what the platform needs for it. */
  readonly allowed: readonly Access[]
  /** What the user took away. */
  readonly withdrawn: readonly Access[]
}

/** Access that an edit opens or closes, although nobody chose that. */
export type UnchosenAccess = RuleAccess & { readonly isOpened: boolean }

/** Returns nothing if the edit may be written. */
export function gate({ before, after, allowed, withdrawn }: GatedEdit): readonly UnchosenAccess[] {
  const [old, next] = [accessOf(before), accessOf(after)]
  const opened = beyond(next, [...old, ...allowed])
  const closed = beyond(old, [...next, ...withdrawn])
  return [
    ...opened.map((access) => ({ ...access, isOpened: true })),
    ...closed.map((access) => ({ ...access, isOpened: false })),
  ]
}
