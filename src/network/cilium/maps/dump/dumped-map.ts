/** A serialized map: the bytes of each entry, the text that Cilium prints for it, and its source. */
import type { MapLayout } from '../map-layouts'
import type { EntrySource } from '../map-source'

export type DumpedRow = {
  /** The key and value as `cilium-dbg` prints them. */
  readonly key: string
  readonly value: string
  readonly keyBytes: Uint8Array
  /** Bytes that no object determines, such as interface indexes, MAC addresses and counters, are zero. */
  readonly valueBytes: Uint8Array
  readonly source: EntrySource
}

export type DumpedMap = {
  readonly layout: MapLayout
  readonly rows: readonly DumpedRow[]
  /** The map's text table. Most have a key column and a value column. */
  readonly table: DumpedTable
  /** The output of `-o json`. By default, values are grouped by key. */
  readonly json?: () => unknown
  /** The inner Maglev table of each Service entry. */
  readonly inner?: ReadonlyMap<DumpedRow, Uint32Array>
}

export type DumpedTable =
  | { readonly kind: 'pairs'; readonly titles: readonly [string, string] }
  | {
      readonly kind: 'columns'
      readonly header: readonly string[]
      /** The printed lines of each row, in the same order as the rows. */
      readonly lines: readonly (readonly (readonly string[])[])[]
      readonly empty: string
    }

export function keyValueDumpFormat(key: string, value: string): DumpedTable {
  return { kind: 'pairs', titles: [key, value] }
}
