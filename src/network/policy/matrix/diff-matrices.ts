/** Lists the connections that were added, removed or changed between two matrices. */
import { addToGroup } from '#base/group-by'
import type { Family } from '#base/ip'
import { compareText } from '#base/text'
import { addressRangeName } from './build-matrix'
import type { ConnectivityMatrix, ExternalEndpoint, MatrixEndpoint, MatrixRow } from './matrix'

/** `before` is absent for an added connection, `after` for a removed one. */
export type MatrixChange = {
  readonly change: 'added' | 'removed' | 'changed'
  readonly src: string
  readonly dst: string
  readonly before?: string
  readonly after?: string
}

/** Sorted by source and target. Address ranges sort numerically. */
export function diffMatrices(before: ConnectivityMatrix, after: ConnectivityMatrix): readonly MatrixChange[] {
  const [old, now] = [index(before.rows), index(after.rows)]
  const pairs = [...new Set([...old.pairs.keys(), ...now.pairs.keys()])].sort(compareText)
  const plain = pairs.flatMap((key) => {
    const [src = '', dst = ''] = key.split('\n')
    return changeOf({ src, dst }, old.pairs.get(key), now.pairs.get(key))
  })
  const classConnections = [...new Set([...old.classConnections.keys(), ...now.classConnections.keys()])].sort(
    compareText,
  )
  const ranges = classConnections.flatMap((key) =>
    diffRanges(key, old.classConnections.get(key) ?? [], now.classConnections.get(key) ?? []),
  )
  return [...ranges, ...plain].sort(compareChanges)
}

function compareChanges(a: MatrixChange, b: MatrixChange): number {
  const isOutside = (name: string): boolean => name.endsWith('[External]')
  const [fromA, fromB] = [isOutside(a.src), isOutside(b.src)]
  if (fromA !== fromB) return fromA ? -1 : 1
  if (fromA) return compareText(a.dst, b.dst)
  if (a.src !== b.src) return compareText(a.src, b.src)
  const [toA, toB] = [isOutside(a.dst), isOutside(b.dst)]
  if (toA !== toB) return toA ? -1 : 1
  return toA ? 0 : compareText(a.dst, b.dst)
}

type Index = {
  /** Keyed by `source\ntarget`. */
  readonly pairs: ReadonlyMap<string, string>
  /** Rows with external addresses, keyed by `family\ndirection\nworkload`. */
  readonly classConnections: ReadonlyMap<string, readonly RangeSegment[]>
}

type RangeSegment = { readonly from: bigint; readonly to: bigint; readonly conn: string }

function index(rows: readonly MatrixRow[]): Index {
  const pairs = new Map<string, string>()
  const classConnections = new Map<string, RangeSegment[]>()
  for (const { src, dst, conn } of rows) {
    const directionRules = directionRulesOf(src, dst)
    if (directionRules === undefined) pairs.set(`${src.name}\n${dst.name}`, conn)
    else {
      const { from, to } = directionRules.end
      addToGroup(classConnections, directionRules.key, { from, to, conn })
    }
  }
  return { pairs, classConnections }
}

function directionRulesOf(
  src: MatrixEndpoint,
  dst: MatrixEndpoint,
): { readonly key: string; readonly end: ExternalEndpoint } | undefined {
  if (src.kind === 'outside') return { key: `${src.family}\nfrom\n${dst.name}`, end: src }
  return dst.kind === 'outside' ? { key: `${dst.family}\nto\n${src.name}`, end: dst } : undefined
}

type Ends = { readonly src: string; readonly dst: string }

function changeOf({ src, dst }: Ends, before: string | undefined, after: string | undefined): readonly MatrixChange[] {
  if (before === after) return []
  if (before === undefined && after !== undefined) return [{ change: 'added', src, dst, after }]
  if (before !== undefined && after === undefined) return [{ change: 'removed', src, dst, before }]
  return before === undefined || after === undefined ? [] : [{ change: 'changed', src, dst, before, after }]
}

/** The two matrices can split the address space at different points, so ranges are compared by address. */
function diffRanges(key: string, old: readonly RangeSegment[], now: readonly RangeSegment[]): readonly MatrixChange[] {
  const [family, direction, workload = ''] = key.split('\n')
  const starts = [...new Set([...old, ...now].flatMap(({ from, to }) => [from, to + 1n]))]
  const cuts = starts.sort((a, b) => (a < b ? -1 : 1))
  const changes: MatrixChange[] = []
  let open:
    | { readonly from: bigint; readonly before: string | undefined; readonly after: string | undefined }
    | undefined
  const close = (to: bigint): void => {
    if (open === undefined) return
    const outside = addressRangeName(family as Family, open.from, to)
    const ends = direction === 'from' ? { src: outside, dst: workload } : { src: workload, dst: outside }
    changes.push(...changeOf(ends, open.before, open.after))
  }
  const [connBefore, connAfter] = [follow(old), follow(now)]
  for (const at of cuts) {
    const [before, after] = [connBefore(at), connAfter(at)]
    if (open !== undefined && open.before === before && open.after === after) continue
    close(at - 1n)
    open = { from: at, before, after }
  }
  return changes
}

/** Returns a lookup of the connections at an address. It must be called with ascending addresses. */
function follow(segments: readonly RangeSegment[]): (at: bigint) => string | undefined {
  let place = 0
  return (at) => {
    while ((segments[place]?.to ?? at) < at) place++
    const segment = segments[place]
    return segment !== undefined && segment.from <= at ? segment.conn : undefined
  }
}
