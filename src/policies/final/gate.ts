/** The gate of every write: it compares the rules before and after an edit with what the user chose. It uses no sample pods. */

import { printRef } from '#base/finding'
import type { JsonRecord } from '#base/json'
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
  const opened = beyond(accessOf(withoutEqual(after, before)), [...accessOf(before), ...allowed])
  const closed = beyond(accessOf(withoutEqual(before, after)), [...accessOf(after), ...withdrawn])
  return [
    ...opened.map((access) => ({ ...access, isOpened: true })),
    ...closed.map((access) => ({ ...access, isOpened: false })),
  ]
}

/** A policy that both sides have with the same name and the same rules neither opens nor closes anything. */
function withoutEqual(
  policies: readonly EditablePolicy[],
  others: readonly EditablePolicy[],
): readonly EditablePolicy[] {
  const byName = new Map(others.map((policy) => [nameOf(policy), policy]))
  return policies.filter((policy) => {
    const other = byName.get(nameOf(policy))
    return other === undefined || !shareFields(policy, other)
  })
}

function nameOf({ meta }: EditablePolicy): string {
  return printRef(refOf(meta))
}

/** Two readings of one manifest have the very same objects in all fields but the metadata. */
function shareFields(first: JsonRecord, second: JsonRecord): boolean {
  return Object.keys({ ...first, ...second }).every((key) => key === 'meta' || first[key] === second[key])
}
