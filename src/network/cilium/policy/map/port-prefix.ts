/** Splits a port range into the fewest aligned prefixes. Mirrors PortRangeToMaskedPorts in pkg/policy, Cilium 1.18. */
import type { PortRange } from '#base/port-range'

/** A first port and a prefix length. Length 0 covers every port. */
export type PortPrefix = { readonly port: number; readonly bits: number }

export const everyPortPrefix: PortPrefix = { port: 0, bits: 0 }

/** 0 to 0 and 0 to 65535 mean every port. If `to` is not above `from`, the range is the single port `from`. */
export function portPrefixes({ from, to }: PortRange): readonly PortPrefix[] {
  if (from === 0 && (to === 0 || to === 65535)) return [everyPortPrefix]
  if (to <= from) return [{ port: from, bits: 16 }]
  const prefixes: PortPrefix[] = []
  for (let port = from; port <= to;) {
    let size = port === 0 ? 65536 : port & -port
    while (port + size - 1 > to) size /= 2
    prefixes.push({ port, bits: 16 - Math.log2(size) })
    port += size
  }
  return prefixes
}

export function portRangeOfPrefix({ port, bits }: PortPrefix): PortRange {
  return { from: port, to: port + 2 ** (16 - bits) - 1 }
}
