/** The gate of every write: it compares the rules before and after an edit with what the user chose. It uses no sample pods. */

import { printRef } from '#base/finding'
import { recordOf } from '#base/json'
import { refOf } from '#objects/model/meta'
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
  const opened = beyond(accessOf(changedAmong(after, before)), [...accessOf(before), ...allowed])
  const closed = beyond(accessOf(changedAmong(before, after)), [...accessOf(after), ...withdrawn])
  return [
    ...opened.map((access) => ({ ...access, isOpened: true })),
    ...closed.map((access) => ({ ...access, isOpened: false })),
  ]
}

/** Leaves out each policy whose fields are the very objects of its other version, which the parser returns for the same text. */
function changedAmong(
  policies: readonly EditablePolicy[],
  others: readonly EditablePolicy[],
): readonly EditablePolicy[] {
  const byName = new Map(others.map((other) => [printRef(refOf(other.meta)), recordOf(other)]))
  return policies.filter(({ meta, ...fields }) =>
    Object.entries(fields).some(([key, value]) => byName.get(printRef(refOf(meta)))?.[key] !== value),
  )
}
