/** Builds netlink requests and finds attributes in responses. */

export const netlinkHeaderBytes = 16
export const netlinkErrorType = 2
export const netlinkFlags = { request: 1, acknowledge: 4, replace: 0x100, create: 0x400 } as const
const nested = 0x8000

export function netlinkMessage(type: number, flags: number, parts: readonly Buffer[]): Buffer {
  const message = Buffer.concat([Buffer.alloc(netlinkHeaderBytes), ...parts])
  message.writeUInt32LE(message.length, 0)
  message.writeUInt16LE(type, 4)
  message.writeUInt16LE(flags | netlinkFlags.request, 6)
  return message
}

/** Encodes a netlink attribute. If `value` is a list of attributes, the result is a nested attribute. */
export function netlinkAttribute(type: number, value: Buffer | readonly Buffer[]): Buffer {
  const bytes = Buffer.isBuffer(value) ? value : Buffer.concat(value)
  const attribute = Buffer.alloc((4 + bytes.length + 3) & ~3)
  attribute.writeUInt16LE(4 + bytes.length, 0)
  attribute.writeUInt16LE(Buffer.isBuffer(value) ? type : type | nested, 2)
  bytes.copy(attribute, 4)
  return attribute
}

/** The offset of the value of an attribute between `start` and `end`, or -1. */
export function findAttribute(bytes: Buffer, start: number, end: number, type: number): number {
  for (let at = start; at + 4 <= end;) {
    const length = read16(bytes, at)
    if (length < 4) break
    if ((read16(bytes, at + 2) & 0x3fff) === type) return at + 4
    at += (length + 3) & ~3
  }
  return -1
}

/** Like `findAttribute`, but searches inside the nested attribute whose value starts at `parent`. */
export function findNestedAttribute(bytes: Buffer, parent: number, type: number): number {
  return parent < 0 ? -1 : findAttribute(bytes, parent, parent - 4 + read16(bytes, parent - 4), type)
}

/** Skips the argument checks of `readUInt16LE`, which cost more than the search itself. */
function read16(bytes: Buffer, at: number): number {
  return (bytes[at] ?? 0) | ((bytes[at + 1] ?? 0) << 8)
}
