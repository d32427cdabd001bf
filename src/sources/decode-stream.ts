/** Turns a stream of bytes into text, by the same rule as `decodeBytes`. */

import { createDecoder, type DecodeOptions } from '#base/decode-bytes'
import { peek } from './peek-stream'

export async function* decodeStream(
  bytes: AsyncIterable<Uint8Array>,
  options: DecodeOptions = {},
): AsyncGenerator<string> {
  const { head, whole } = await peek(bytes, 3)
  const decoder = createDecoder(head, options)
  for await (const chunk of whole) yield decoder.decode(chunk, { stream: true })
  yield decoder.decode()
}
