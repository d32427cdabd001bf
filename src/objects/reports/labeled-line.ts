/**
 * Parses a record of one packet or flow by the names of its fields, whether it is JSON, `KEY=VALUE` or `Key: value`.
 * That covers AWS's network policy agent and its records in CloudWatch, Calico's flow logs, and the netfilter logs of Calico and kube-router.
 */

import { canonicalIp, printEndpoint } from '#base/ip'
import { droppedPacketError, type FlowLine } from './flow-line'
import { unknownError } from './guess-error'

const field = (names: string, value: string): RegExp =>
  new RegExp(String.raw`(?:^|[\s,;{"])(?:${names})"?(?: ?[:=] ?| )"?(${value})(?=[\s,;"}]|$)`, 'i')

const [source, destination] = ['(?:src|source)', '(?:dst|dest|destination)']
const address = String.raw`[\da-f.:]{3,45}`
const port = String.raw`\d{1,5}`

const fields = {
  source: field(`sip|${source}(?:[ _]?ip)?`, address),
  destination: field(`dip|${destination}(?:[ _]?ip)?`, address),
  sourcePort: field(`spt|sport|${source}[ _]?port`, port),
  destinationPort: field(`dpt|dport|${destination}[ _]?port`, port),
  protocol: field('proto(?:col)?', 'tcp|udp|sctp'),
  verdict: field('(?:policy)?verdict|action', '[a-z/]{4,20}'),
}

/** Netfilter logs no verdict. Its prefix has one if the rule's author has put it there. */
const netfilterPrefix = /^(.*?)\bIN=\S* OUT=/
const denial = /\b(?:den(?:y|ied)|drop(?:ped)?|reject(?:ed)?)\b/i

export function parseLabeledLine(line: string): FlowLine | undefined {
  if (line.length > 8000 || !/proto/i.test(line)) return undefined
  const read = (name: keyof typeof fields): string | undefined => fields[name].exec(line)?.[1]
  const [sender, receiver] = [canonicalIp(read('source') ?? ''), canonicalIp(read('destination') ?? '')]
  const [protocol, verdict] = [read('protocol')?.toUpperCase(), read('verdict') ?? netfilterPrefix.exec(line)?.[1]]
  if (sender === undefined || receiver === undefined || protocol === undefined || verdict === undefined)
    return undefined
  const isReply = / ACK SYN /.test(line)
  const [client, host] = isReply ? [receiver, sender] : [sender, receiver]
  const serverPort = Number(read(isReply ? 'sourcePort' : 'destinationPort'))
  if (!(serverPort > 0 && serverPort <= 65535)) return undefined
  const isDropped = denial.test(verdict)
  const senderPort = / SYN /.test(line) ? undefined : Number(read('sourcePort'))
  return {
    ...(senderPort && senderPort <= 65535 && { senderPort }),
    client: { address: client },
    server: printEndpoint(host, serverPort),
    error: {
      ...(isDropped ? droppedPacketError('the network plugin') : unknownError),
      host,
      port: serverPort,
      ...(protocol === 'UDP' && { protocol }),
    },
    isDropped,
    isAudited: false,
  }
}
