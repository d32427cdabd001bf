/** Chooses the source port after SNAT. A seeded hash replaces the kernel's random choice. */

import { findTracked, type NodeState } from './node-state'
import { packetProtocol, replyOf, sourceText, type TransitPacket } from './packet'
import type { PathContext } from './path-context'

export type SourcePortInput = {
  readonly world: PathContext
  readonly node: string
  readonly packet: TransitPacket
  readonly state: NodeState
}

const tries = 128

/**
 * The port is kept unless it is in use or the rule randomizes it. A new port stays in the same range: below 512, below
 * 1024, or above (nf_nat_l4proto_unique_tuple in nf_nat_core.c).
 */
export function chooseSourcePort(
  input: SourcePortInput,
  after: TransitPacket,
  isRandom: boolean,
): { readonly port: number; readonly note: string } {
  if (!isRandom && isFree(input, after)) return { port: after.sourcePort, note: 'the port is unchanged' }
  const [least, count] = after.sourcePort < 512 ? [1, 511] : after.sourcePort < 1024 ? [600, 424] : [1024, 64_512]
  const start = hashOf(`${input.world.setting.seed} ${input.node} ${packetProtocol(after)} ${sourceText(input.packet)}`)
  for (let attempt = 0; attempt < tries; attempt++) {
    const port = least + ((start + attempt) % count)
    if (isFree(input, { ...after, sourcePort: port })) {
      const why = isRandom ? 'a random port, here' : 'another connection uses its port, so it gets'
      return { port, note: `${why} ${port}` }
    }
  }
  return { port: after.sourcePort, note: 'no port is free' }
}

function isFree({ state, node }: SourcePortInput, after: TransitPacket): boolean {
  return findTracked(state, node, replyOf(after)) === undefined
}

/** FNV-1a over UTF-16 units. */
function hashOf(text: string): number {
  let hash = 0x811c9dc5
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193) >>> 0
  return hash
}
