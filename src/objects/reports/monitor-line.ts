/** Parses a drop, a policy verdict or a trace of `cilium monitor` in its default format. Mirrors pkg/monitor, Cilium 1.19. */

import { canonicalIp } from '#base/ip'
import { clientOf, droppedPacketError, type FlowLine, splitEnd } from './flow-line'
import { unknownError } from './guess-error'

/** The fields between the flow's hash and the packet differ between releases. */
const head = /(?:^|\s)(xx drop \(.{1,160}?\)|Policy verdict log:|(?:->|<-) [\w -]{1,40}?) flow 0x[\da-f]+/
const packet = /[:,] ([\da-f.:[\]]{2,53}) -> ([\da-f.:[\]]{2,53}) (\w+)(.{0,80})/

export function parseMonitorLine(line: string): FlowLine | undefined {
  if (line.length > 4000 || !line.includes(' flow 0x')) return undefined
  const [, kind] = head.exec(line) ?? []
  const [, sender, receiver, protocol, flags = ''] = packet.exec(line) ?? []
  if (kind === undefined || sender === undefined || receiver === undefined) return undefined
  const isReply = line.includes(' state reply ') || (protocol === 'tcp' && /^ (?:SYN, ACK|ACK, SYN)/.test(flags))
  const [from, to] = isReply ? [receiver, sender] : [sender, receiver]
  const { host, port } = splitEnd(to)
  if (canonicalIp(host) === undefined) return undefined
  const isDropped = kind.startsWith('xx drop') || line.includes(', action deny,')
  return {
    client: clientOf(splitEnd(from).host),
    server: to,
    error: {
      ...(isDropped ? droppedPacketError() : unknownError),
      host,
      ...(port && { port }),
      ...(protocol === 'udp' && { protocol: 'UDP' }),
    },
    isDropped,
    isAudited: line.includes(', action audit,'),
  }
}
