/** Batch reads and updates of BPF maps. */
import { type Bpf, requireSuccess } from './bpf-sys'
import { type BpfMap, mapValueSize } from './maps'

export type MapEntryBatch = { readonly count: number; readonly keys: Buffer; readonly values: Buffer }

const enoent = 2
const enospc = 28
const elementFlags = 40

/** Calls `take` with each batch, reusing the buffers. With `isTaken`, entries are deleted as they are read. */
export function readBatches(
  bpf: Bpf,
  map: BpfMap,
  { count, isTaken = false }: { readonly count: number; readonly isTaken?: boolean },
  take: (rows: MapEntryBatch) => void,
): void {
  let size = Math.min(count, map.shape.maxEntries)
  let keys = Buffer.alloc(size * map.shape.keySize)
  let values = Buffer.alloc(size * mapValueSize(map.shape))
  // The kernel's position in the map: a bucket number for hash maps, and a key for tries and arrays.
  const token = Buffer.alloc(Math.max(8, map.shape.keySize))
  for (let isFirst = true; ;) {
    const result = bpf.call(isTaken ? 'lookupAndDeleteBatch' : 'lookupBatch', 'read rows', (attributes) => {
      if (!isFirst) attributes.pointer(0, token)
      attributes.pointer(8, token)
      attributes.pointer(16, keys)
      attributes.pointer(24, values)
      attributes.u32(32, size)
      attributes.u32(36, map.fd)
    })
    const got = bpf.answer.readUInt32LE(32)
    if (result === -enospc) {
      // One bucket has more entries than the buffer holds, so retry with a larger buffer.
      size *= 2
      keys = Buffer.alloc(size * map.shape.keySize)
      values = Buffer.alloc(size * mapValueSize(map.shape))
      continue
    }
    if (result !== -enoent) requireSuccess(result, `reading the entries of ${map.shape.name}`)
    if (got > 0) take({ count: got, keys, values })
    // A short batch does not mean the end of the map. Only ENOENT does.
    if (result === -enoent) return
    isFirst = false
  }
}

export function updateBatch(bpf: Bpf, map: BpfMap, rows: MapEntryBatch, step?: string): void {
  let done = 0
  while (done < rows.count) {
    const keys = rows.keys.subarray(done * map.shape.keySize)
    const values = rows.values.subarray(done * mapValueSize(map.shape))
    const result = bpf.call('updateBatch', step ?? `update ${map.shape.name}`, (attributes) => {
      attributes.pointer(16, keys)
      attributes.pointer(24, values)
      attributes.u32(32, rows.count - done)
      attributes.u32(36, map.fd)
      attributes.u64(elementFlags, 0n)
    })
    requireSuccess(result, `writing ${rows.count} rows of ${map.shape.name}`)
    done += bpf.answer.readUInt32LE(32)
  }
}
