/** Parses a line of `hubble observe` in its default, compact format. Mirrors hubble/pkg/printer, Cilium 1.19. */

import { type ConnectionError, errorOfPhrase, statusError } from './connection-error'
import { clientOf, droppedPacketError, type FlowLine, splitEnd } from './flow-line'
import { unknownError } from './guess-error'

/** An end is a name or an address with a port, and then its identity, such as `(ID:2101)` or `(world)`. */
const end = String.raw`([\w./:,[\]-]{1,600})(?: \([\w:-]{1,40}\))?`
const event = new RegExp(
  String.raw`(?:^|\s)${end} (->|<-|<>) ${end} (.{1,120}?) (FORWARDED|ALLOWED|REDIRECTED|DROPPED|DENIED|AUDITED|AUDIT|TRACED|TRANSLATED)(?: \((.{0,2000})\))?\s*$`,
)

export function parseHubbleLine(line: string): FlowLine | undefined {
  if (line.length > 4000 || !/ (?:->|<-|<>) /.test(line)) return undefined
  const [, left, arrow, right, kind = '', verdict, summary = ''] = event.exec(line) ?? []
  if (left === undefined || right === undefined) return undefined
  // Hubble puts the client on the left, also for a reply. With `<>` it does not know, and the sender is on the left.
  const isReply = arrow === '<>' && /^TCP Flags: (?:SYN, ACK|ACK, SYN)/.test(summary)
  const [from, to] = isReply ? [right, left] : [left, right]
  const isDropped = verdict === 'DROPPED' || verdict === 'DENIED'
  const lookup = /^DNS Query (\S+)/.exec(summary)?.[1]?.toLowerCase()
  const { host, port } = splitEnd(to)
  const address =
    lookup === undefined ? { ...(!host.includes('/') && { host }), ...(port && { port }) } : { host: lookup }
  const isUdp = lookup === undefined && summary.startsWith('UDP')
  return {
    client: clientOf(splitEnd(from).host),
    server: lookup ?? to,
    error: { ...(isDropped ? errorOf(kind, lookup) : unknownError), ...address, ...(isUdp && { protocol: 'UDP' }) },
    isDropped,
    isAudited: verdict === 'AUDITED' || verdict === 'AUDIT',
  }
}

/** The error that the client gets. */
function errorOf(kind: string, lookup: string | undefined): ConnectionError {
  if (lookup !== undefined) return errorOfPhrase('dns-failure')
  if (kind.startsWith('http-request')) return statusError(403)
  return droppedPacketError()
}
