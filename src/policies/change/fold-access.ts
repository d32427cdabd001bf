/** Gives the rows of a change their short names, and joins those that differ only in their range of outside addresses. */

import { groupBy } from '#base/group-by'
import { ipFromBigint, printIp } from '#base/ip'
import { classifyAddress } from '#flows/address'
import { type AddressSpan, type ChangedAccess, spanOfEnd } from './changed-access'

/** `every` is nearly all addresses, and `internet` most public ones. */
export type OutsideAddresses =
  { readonly kind: 'every' | 'internet' | 'private' } | { readonly kind: 'ranges'; readonly ranges: readonly string[] }

export type FoldedAccess = Omit<ChangedAccess, 'src' | 'dst'> &
  Readonly<Record<'src' | 'dst', string | OutsideAddresses>>

export function foldAccess(given: readonly ChangedAccess[]): readonly FoldedAccess[] {
  const rows = given.map((row) => ({ ...row, src: row.client ?? row.src, dst: row.server ?? row.dst }))
  const keyOf = (row: ChangedAccess): string => {
    const [src, dst] = [row.src, row.dst].map((name) => (spanOfEnd(name) === undefined ? name : ''))
    return JSON.stringify([row.change, src, dst, row.before, row.after, row.awaitsDeletion])
  }
  return [...groupBy(rows, keyOf).values()].map((same) => {
    const endOf = (side: 'src' | 'dst'): string | OutsideAddresses => {
      const spans = same.flatMap((row) => spanOfEnd(row[side]) ?? [])
      return spans.length === 0 ? same[0][side] : joinSpans(spans)
    }
    const lastUsed = same
      .flatMap((row) => row.lastUsed ?? [])
      .sort()
      .at(-1)
    return {
      ...same[0],
      src: endOf('src'),
      dst: endOf('dst'),
      ...(lastUsed !== undefined && { lastUsed }),
      ...(same.some((row) => row.isUnexplained) && { isUnexplained: true }),
    }
  })
}

const allAddresses = 2n ** 32n
/** The private ranges have more addresses than this, and a few pinned ones far fewer. */
const maxPinned = 2n ** 16n

function joinSpans(spans: readonly AddressSpan[]): OutsideAddresses {
  const size = spans.reduce((sum, { first, last }) => sum + last - first + 1n, 0n)
  if (allAddresses - size < maxPinned) return { kind: 'every' }
  if (size * 2n >= allAddresses) return { kind: 'internet' }
  const print = (address: bigint): string => printIp(ipFromBigint('ipv4', address))
  const isPrivate = ({ first, last }: AddressSpan): boolean =>
    [first, last].every((address) => classifyAddress(print(address)) !== 'internet')
  if (spans.length > 2 && size > maxPinned && spans.every(isPrivate)) return { kind: 'private' }
  return {
    kind: 'ranges',
    ranges: spans.map(({ first, last }) => (first === last ? print(first) : `${print(first)}-${print(last)}`)),
  }
}
