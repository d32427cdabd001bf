/** Lays out the pairs that gain or lose access in a change. */

import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import { showConnections } from '#network/policy/connection-text'
import type { ClosedNamespace } from '#policies/change/allowed-access'
import type { FoldedAccess } from '#policies/change/fold-access'
import type { Block } from './layout'
import { counted, dayOf, printCount } from './phrases'

/** One line for each server and its ports, and one for each line that new workloads share. The table of gained access has every pair. */
export function wordUnexplained(access: readonly FoldedAccess[]): readonly string[] {
  const gains = access.filter(({ isUnexplained, line }) => isUnexplained && line === undefined)
  const inherited = [...groupBy(access, ({ line }) => line)].flatMap(([line, { length }]) =>
    line === undefined ? [] : `${counted(length, 'pair')} with a new workload, through the existing line ${line}`,
  )
  const direct = [...groupBy(gains, ({ dst, after }) => `${wordEnd(dst)} ${after}`).values()].map((same) => {
    const [{ dst, after }] = same
    const clients = joinWithLimit(
      same.map(({ src }) => wordEnd(src)),
      3,
    )
    return `${clients} → ${wordEnd(dst)} (${showConnections(after ?? '')}), without a recorded or declared connection`
  })
  return [...direct, ...inherited]
}

/** Leaves out the pairs that a newly closed direction decides. The list of what stays allowed takes their place. */
export function besideClosed(
  access: readonly FoldedAccess[],
  closed: readonly ClosedNamespace[],
): readonly FoldedAccess[] {
  const directionsOf = new Map(closed.map(({ namespace, directions }) => [namespace, directions]))
  const isClosed = (end: FoldedAccess['src'], direction: 'ingress' | 'egress'): boolean =>
    typeof end === 'string' && directionsOf.get(end.split('/')[0] ?? '')?.includes(direction) === true
  return access.filter(({ src, dst }) => !isClosed(src, 'egress') && !isClosed(dst, 'ingress'))
}

const maxRows = 30

export function layOutAccess(
  access: readonly FoldedAccess[],
  isComplete: boolean,
  hasRecord: boolean,
  following: readonly FoldedAccess[],
): readonly Block[] {
  const table = (pairs: readonly FoldedAccess[], text: string, lastUse?: string): readonly Block[] => {
    const all = [...pairs].sort((a, b) => (b.lastUsed ?? '').localeCompare(a.lastUsed ?? ''))
    if (all.length === 0) return []
    const rows = (isComplete ? all : all.slice(0, maxRows)).map(
      ({ src, dst, before, after, lastUsed, awaitsDeletion }) => [
        wordEnd(src),
        wordEnd(dst),
        showConnections([before, after].filter(Boolean).join(' → ')) +
          (awaitsDeletion ? ' (once the policy is deleted)' : ''),
        ...(lastUse === undefined ? [] : [lastUsed === undefined ? 'not recorded' : dayOf(lastUsed)]),
      ],
    )
    const more = [{ text: `and ${printCount(all.length - rows.length)} more, which -o wide lists` }]
    return [
      { kind: 'heading', text },
      { kind: 'table', columns: ['CLIENT', 'SERVER', 'PORTS', ...(lastUse === undefined ? [] : [lastUse])], rows },
      ...(all.length > rows.length ? [{ kind: 'rows', rows: more } as const] : []),
    ]
  }
  const withChange = (change: FoldedAccess['change']): readonly FoldedAccess[] =>
    access.filter((row) => row.change === change)
  return [
    ...table(withChange('added'), 'Access gained'),
    ...table(withChange('removed'), 'Access lost', hasRecord ? 'LAST USED' : undefined),
    ...table(withChange('changed'), 'Ports changed', hasRecord ? 'LAST USE OF A LOST PORT' : undefined),
    ...table(following, 'Access under a new name'),
  ]
}

const outsideEnds = { every: 'any address', internet: 'the internet', private: 'private addresses' } as const

function wordEnd(end: FoldedAccess['src']): string {
  if (typeof end === 'string') return end
  if (end.kind !== 'ranges') return outsideEnds[end.kind]
  return end.ranges.length > 3 ? counted(end.ranges.length, 'address range') : end.ranges.join(', ')
}
