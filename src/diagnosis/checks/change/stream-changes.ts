/** Compares two matrices one source at a time, so memory does not grow with the number of pairs. */
import { getOrAdd } from '#base/get-or-add'
import { compareText } from '#base/text'
import type { MatrixStream } from '#network/policy/matrix/build-matrix'
import { diffMatrices, type MatrixChange } from '#network/policy/matrix/diff-matrices'
import type { MatrixRow } from '#network/policy/matrix/matrix'

/**
 * Compares two policy matrices without holding them in memory. Each stream must have one batch of external sources, and
 * then one batch per workload.
 */
export function* streamChanges(old: MatrixStream, next: MatrixStream): Generator<readonly MatrixChange[]> {
  const [before, after] = [readerOf(old), readerOf(next)]
  yield diffRows(before(), after())
  const sources = new Set([...old.workloads, ...next.workloads].map(({ name }) => name))
  for (const src of [...sources].sort(compareText)) {
    const [was, is] = [before(src), after(src)]
    const changes = [...diffRows(was.filter(isExternal), is.filter(isExternal))]
    const [left, right] = [was.filter((row) => !isExternal(row)), is.filter((row) => !isExternal(row))]
    // Both lists are sorted by destination.
    for (let i = 0, j = 0; i < left.length || j < right.length;) {
      const [a, b] = [left[i], right[j]]
      if (a !== undefined && b !== undefined && a.dst.name === b.dst.name) {
        if (a.conn !== b.conn) changes.push({ change: 'changed', src, dst: a.dst.name, before: a.conn, after: b.conn })
        i++
        j++
      } else if (a !== undefined && (b === undefined || compareText(a.dst.name, b.dst.name) < 0)) {
        changes.push({ change: 'removed', src, dst: a.dst.name, before: a.conn })
        i++
      } else if (b !== undefined) {
        changes.push({ change: 'added', src, dst: b.dst.name, after: b.conn })
        j++
      }
    }
    yield changes
  }
}

function readerOf({ batches, workloads }: MatrixStream): (source?: string) => readonly MatrixRow[] {
  const iterator = batches[Symbol.iterator]()
  const names = new Set(workloads.map(({ name }) => name))
  return (source) => (source === undefined || names.has(source) ? (iterator.next().value ?? []) : [])
}

function isExternal({ dst }: MatrixRow): boolean {
  return dst.kind === 'outside'
}

function diffRows(before: readonly MatrixRow[], after: readonly MatrixRow[]): readonly MatrixChange[] {
  return diffMatrices({ rows: before, workloads: [] }, { rows: after, workloads: [] })
}

export type NamespaceChanges = { readonly namespace: string } & Readonly<Record<MatrixChange['change'], number>>

export type ChangeCounter = {
  readonly add: (change: MatrixChange) => void
  /** The namespaces with the most changes are first. */
  readonly result: () => readonly NamespaceChanges[]
}

/** A change belongs to the namespace of its destination, or of its source if the destination is external. */
export function countByNamespace(initial: readonly NamespaceChanges[] = []): ChangeCounter {
  type Counts = { namespace: string; added: number; removed: number; changed: number }
  const byNamespace = new Map<string, Counts>()
  const byWorkload = new Map<string, Counts>()
  const countsOf = (namespace: string): Counts =>
    getOrAdd(byNamespace, namespace, () => ({ namespace, added: 0, removed: 0, changed: 0 }))
  for (const one of initial)
    for (const key of ['added', 'removed', 'changed'] as const) countsOf(one.namespace)[key] += one[key]
  return {
    add: ({ change, src, dst }) => {
      let counts = byWorkload.get(dst)
      if (counts === undefined) {
        const name = dst.includes('/') ? dst : src
        counts = countsOf(name.slice(0, name.indexOf('/')))
        byWorkload.set(name, counts)
      }
      counts[change]++
    },
    result: () =>
      [...byNamespace.values()].sort(
        (a, b) => totalChangeCount([b]) - totalChangeCount([a]) || compareText(a.namespace, b.namespace),
      ),
  }
}

export function totalChangeCount(counts: readonly NamespaceChanges[]): number {
  return counts.reduce((sum, { added, removed, changed }) => sum + added + removed + changed, 0)
}
