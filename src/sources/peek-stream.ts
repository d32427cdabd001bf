/** Looks at the start of a stream without consuming it. */

import { pipeline } from 'node:stream'
import { createGunzip } from 'node:zlib'

type Peeked = {
  readonly head: Buffer
  readonly whole: AsyncIterable<Uint8Array>
  readonly close: () => Promise<unknown>
}

/** By default the head has at least one tar header, which is enough to recognize every format. */
export async function peek(bytes: AsyncIterable<Uint8Array>, headBytes = 512): Promise<Peeked> {
  const source = bytes[Symbol.asyncIterator]()
  let head = Buffer.alloc(0)
  while (head.length < headBytes) {
    const next = await source.next()
    if (next.done === true) break
    head = Buffer.concat([head, next.value])
  }
  return { head, whole: rejoin(head, source), close: async () => source.return?.() }
}

export function isGzip(bytes: Buffer): boolean {
  return bytes[0] === 0x1f && bytes[1] === 0x8b
}

export async function* unpack(bytes: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const { head, whole } = await peek(bytes)
  if (!isGzip(head)) {
    yield* whole
    return
  }
  const gunzip = createGunzip({ chunkSize: 1024 * 1024 })
  // Errors from either stream surface in the loop over the decompressed bytes.
  pipeline(whole, gunzip, () => {})
  yield* gunzip
}

async function* rejoin(first: Uint8Array, rest: AsyncIterator<Uint8Array>): AsyncGenerator<Uint8Array> {
  yield first
  for (let next = await rest.next(); next.done !== true; next = await rest.next()) yield next.value
}
