/**
 * Finds out from the packets whether the network plugin delivers to pods past the capture hook, as Cilium does with BPF host
 * routing, and only then. What a pod sends always passes the hook.
 */
import { ipProtocols, packetKindBits, toPodBitShift } from '#agent/capture-program/capture-maps'
import { tupleProtocol } from '#agent/capture-program/tuple'
import { microsPerSecond } from '#flows/instant'
import type { Connection } from './connection'

export type BypassDetector = {
  readonly note: (connection: Connection) => void
  readonly isBypassed: () => boolean
}

/** The routing mode rarely changes, and a quiet node can go without a new connection for hours. */
const memoryMicros = 86_400 * microsPerSecond
/** The two directions of an interface are attached one after the other. */
const attachMicros = microsPerSecond

export function createBypassDetector(): BypassDetector {
  let provenAt = -Infinity
  let latest = 0
  return {
    note(connection) {
      latest = Math.max(latest, connection.lastAt)
      if (provesBypass(connection)) provenAt = latest
    },
    isBypassed: () => latest - provenAt < memoryMicros,
  }
}

/** The pod completed a TCP handshake, and the hook saw no packet of its peer. */
function provesBypass({ tuple, flags, link, startedAt }: Connection): boolean {
  if ((flags >> toPodBitShift) & packetKindBits.any || tupleProtocol(tuple) !== ipProtocols.tcp) return false
  const hasHandshake = (flags & (packetKindBits.open | packetKindBits.accept)) !== 0
  const isEstablished = (flags & packetKindBits.established) !== 0
  return hasHandshake && isEstablished && link !== undefined && startedAt - link.attachedAt > attachMicros
}
