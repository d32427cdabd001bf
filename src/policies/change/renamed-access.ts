/** Finds the pairs of a change that only get another name. Nobody gains or loses access through them. */

import type { RenamedWorkload } from './codes/workload-removed'
import type { FoldedAccess } from './fold-access'

/** `following` has each pair once, under its new name. */
export function splitRenamedAccess(
  access: readonly FoldedAccess[],
  renamed: readonly RenamedWorkload[],
): Readonly<Record<'changed' | 'following', readonly FoldedAccess[]>> {
  const successors = new Map(renamed.map(({ former, successor }) => [former, successor]))
  const keyOf = ({ src, dst, change, before, after }: FoldedAccess): string => {
    const ends = [src, dst].map((end) => (typeof end === 'string' ? (successors.get(end) ?? end) : end))
    return JSON.stringify([...ends, change === 'added' ? after : before])
  }
  const keysOf = (change: FoldedAccess['change']): ReadonlySet<string> =>
    new Set(access.filter((row) => row.change === change).map(keyOf))
  const [gained, lost] = [keysOf('added'), keysOf('removed')]
  const follows = (row: FoldedAccess): boolean =>
    row.change !== 'changed' && gained.has(keyOf(row)) && lost.has(keyOf(row))
  return {
    changed: access.filter((row) => !follows(row)),
    following: access.filter((row) => row.change === 'added' && follows(row)),
  }
}
