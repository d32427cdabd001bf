/** Evaluates nftables selectors: addresses, ports, interfaces, marks, connection state and fib. */
import type { Expression, Selector } from '#network/netfilter/nftables/expression'
import { knownMatch, type MatchResult, negateMatch, undecidableMatch } from '../condition'
import type { MatchContext } from '../hooks/match-context'
import { protocolNumber } from '../hooks/protocols'
import { destinationIsLocal } from '../matches/address'
import { isBroadcast, isMulticast } from '../node-facts'
import {
  testDestination,
  testInInterface,
  testOutInterface,
  testSourceInPrefix,
  testSourceIsLocal,
  testSourcePort,
} from '../source-conditions'
import { openSubject, packetCondition } from './packet-conditions'
import { readConntrackSelector } from './read-conntrack-selector'
import { isIp, matchesPattern, type Pattern, printPattern } from './scalar'
import { addressKind, interfaceNameKind, numberKind, type SelectorValue } from './selector-value'

/** Returns undefined if the expression is not a selector. */
export function readPacketSelector(expression: Expression, view: MatchContext): SelectorValue | undefined {
  switch (expression.kind) {
    case 'payload':
      return selectPayload(expression.protocol, expression.field, view)
    case 'raw-payload':
      return selectRaw(expression, view)
    case 'meta':
      return selectMeta(expression.key, view)
    case 'ct':
      return readConntrackSelector(expression, view)
    case 'fib':
      return selectFib(expression, view)
    case 'numgen':
      return { kind: 'chance', of: numberKind('integer'), modulus: expression.modulus, offset: expression.offset }
    case 'jhash':
    case 'symhash':
      return { kind: 'chance', of: numberKind('integer'), modulus: expression.modulus, offset: expression.offset }
    case 'exthdr':
    case 'tcp-option':
    case 'raw-tcp-option':
    case 'ip-option':
    case 'sctp-chunk':
    case 'dccp-option':
    case 'rt':
    case 'socket':
    case 'osf':
    case 'ipsec':
      return openSubject(
        textOfSelector(expression),
        expression.kind === 'socket' || expression.kind === 'ipsec' ? 'packet' : 'fact',
      )
    default:
      return undefined
  }
}

export function textOfSelector(selector: Selector): string {
  switch (selector.kind) {
    case 'payload':
      return `${selector.protocol} ${selector.field}`
    case 'meta':
    case 'rt':
    case 'socket':
    case 'ct':
      return `${selector.kind} ${selector.key}`
    default:
      return selector.kind
  }
}

const portProtocols = new Set(['tcp', 'udp', 'sctp', 'dccp', 'udplite'])

function selectPayload(protocol: string, field: string, view: MatchContext): SelectorValue {
  const { fields } = view
  if (protocol === 'ip' || protocol === 'ip6') {
    if ((protocol === 'ip') !== (fields.family === 'ipv4')) return { kind: 'absent' }
    return selectNetwork(field, view)
  }
  if (protocol === 'icmp' || protocol === 'icmpv6') return selectIcmp(protocol, field, view)
  if (protocol === 'th' || portProtocols.has(protocol)) {
    const isOther = protocol === 'th' ? !portProtocols.has(fields.protocol) : fields.protocol !== protocol
    if (isOther && fields.protocol !== 'all') return { kind: 'absent' }
    return selectTransport(protocol, field, view)
  }
  if (protocol === 'ether' || protocol === 'vlan' || protocol === 'arp')
    return openSubject(`${protocol} ${field}`, 'packet')
  return { kind: 'absent' }
}

function selectNetwork(field: string, view: MatchContext): SelectorValue {
  const { fields } = view
  if (field === 'daddr') return selectDestination(view)
  if (field === 'saddr') return selectSource(view)
  if (field === 'protocol' || field === 'nexthdr') return selectProtocol(view)
  if (field === 'version') return { kind: 'known', of: numberKind('integer'), value: fields.family === 'ipv4' ? 4 : 6 }
  return openSubject(`${fields.family === 'ipv4' ? 'ip' : 'ip6'} ${field}`, 'packet')
}

function selectDestination({ fields }: MatchContext): SelectorValue {
  if (fields.redirectedTo === undefined) return { kind: 'known', of: addressKind, value: fields.destination }
  return {
    kind: 'open',
    of: addressKind,
    ask: (view, pattern) => testDestination(view, printPattern(pattern), (ip) => matchesPattern(ip, pattern)),
  }
}

function selectSource({ fields }: MatchContext): SelectorValue {
  if (fields.source !== undefined) return { kind: 'known', of: addressKind, value: fields.source }
  return { kind: 'open', of: addressKind, ask: matchSource }
}

function matchSource(view: MatchContext, pattern: Pattern): MatchResult {
  if (pattern.kind === 'any') return knownMatch(true)
  if (pattern.kind === 'prefix')
    return testSourceInPrefix(view, { ip: pattern.prefix.ip, mask: undefined, prefix: pattern.prefix })
  if (pattern.kind === 'one' && isIp(pattern.value)) {
    const length = pattern.value.family === 'ipv4' ? 32 : 128
    return testSourceInPrefix(view, { ip: pattern.value, mask: undefined, prefix: { ip: pattern.value, length } })
  }
  return packetCondition(view, {
    what: `the source is in ${printPattern(pattern)}`,
    not: `the source is not in ${printPattern(pattern)}`,
    subject: 'packet',
  })
}

function selectProtocol({ fields }: MatchContext): SelectorValue {
  const value = fields.protocol === 'all' ? undefined : protocolNumber(fields.protocol)
  if (value !== undefined) return { kind: 'known', of: numberKind('inet_proto'), value }
  return { kind: 'open', of: numberKind('inet_proto'), ask: () => undecidableMatch('the protocol') }
}

function selectTransport(protocol: string, field: string, view: MatchContext): SelectorValue {
  const { fields } = view
  if (field === 'dport' && fields.destinationPort !== undefined) {
    return { kind: 'known', of: numberKind('inet_service'), value: fields.destinationPort }
  }
  if (field === 'sport') {
    if (fields.sourcePort !== undefined)
      return { kind: 'known', of: numberKind('inet_service'), value: fields.sourcePort }
    return { kind: 'open', of: numberKind('inet_service'), ask: matchSourcePort }
  }
  // The first TCP packet has only SYN set.
  if (protocol === 'tcp' && field === 'flags' && fields.state === 'NEW')
    return { kind: 'known', of: numberKind('tcp_flag'), value: 2 }
  return openSubject(`${protocol} ${field}`, 'packet')
}

function matchSourcePort(view: MatchContext, pattern: Pattern): MatchResult {
  if (pattern.kind === 'one' && typeof pattern.value === 'number')
    return testSourcePort(view, { from: pattern.value, to: pattern.value })
  if (pattern.kind === 'range' && typeof pattern.from === 'number' && typeof pattern.to === 'number') {
    return testSourcePort(view, { from: pattern.from, to: pattern.to })
  }
  return pattern.kind === 'any' ? knownMatch(true) : undecidableMatch(`the source port ${printPattern(pattern)}`)
}

function selectIcmp(protocol: 'icmp' | 'icmpv6', field: string, { fields }: MatchContext): SelectorValue {
  if (fields.protocol !== protocol)
    return fields.protocol === 'all' ? openSubject(`${protocol} ${field}`, 'fact') : { kind: 'absent' }
  const type = numberKind(`${protocol}_${field}`)
  if (fields.icmp !== undefined && field === 'type') return { kind: 'known', of: type, value: fields.icmp.type }
  if (fields.icmp !== undefined && field === 'code') return { kind: 'known', of: type, value: fields.icmp.code }
  return openSubject(`${protocol} ${field}`, 'packet')
}

/** knftables and xtables-translate write raw payloads: `@th,16,16` is the destination port and `@nh,96,32` the IPv4 source. */
function selectRaw(
  raw: { readonly base: string; readonly offset: number; readonly length: number },
  view: MatchContext,
): SelectorValue {
  const { base, offset, length } = raw
  if (base === 'th' && length === 16 && offset === 0) return selectTransport('th', 'sport', view)
  if (base === 'th' && length === 16 && offset === 16) return selectTransport('th', 'dport', view)
  return openSubject(`@${base},${offset},${length}`, 'packet')
}

function selectMeta(key: string, view: MatchContext): SelectorValue {
  const { fields } = view
  switch (key) {
    case 'l4proto':
      return selectProtocol(view)
    case 'nfproto':
      return { kind: 'known', of: numberKind('nf_proto'), value: fields.family === 'ipv4' ? 2 : 10 }
    case 'protocol':
      return { kind: 'known', of: numberKind('ether_type'), value: fields.family === 'ipv4' ? 0x800 : 0x86dd }
    case 'mark':
      if (fields.mark === undefined) return openSubject('meta mark', 'fact')
      return { kind: 'known', of: numberKind('mark'), value: fields.mark }
    case 'iifname':
    case 'iif':
      return selectInterface(view, 'in')
    case 'oifname':
    case 'oif':
      return selectInterface(view, 'out')
    case 'pkttype':
      return { kind: 'known', of: numberKind('pkt_type'), value: packetType(view) }
    case 'random':
      return { kind: 'chance', of: numberKind('integer'), modulus: 2 ** 32, offset: 0 }
    case 'skuid':
    case 'skgid':
    case 'cgroup':
      return fields.way === 'wire' ? { kind: 'absent' } : openSubject(`the sending process has ${key}`, 'packet')
    case 'time':
    case 'day':
    case 'hour':
      return openSubject(`meta ${key}`, 'fact')
    default:
      return openSubject(`meta ${key}`, 'packet')
  }
}

function packetType({ fields }: MatchContext): number {
  if (isBroadcast(fields.destination)) return 1
  return isMulticast(fields.destination) ? 2 : 0
}

/** In a hook without the interface, a match on its index fails and its name is empty. */
function selectInterface(view: MatchContext, side: 'in' | 'out'): SelectorValue {
  const value = side === 'in' ? view.fields.inInterface : view.fields.outInterface
  const hasNone =
    side === 'in'
      ? view.fields.way === 'process' && (view.hook === 'OUTPUT' || view.hook === 'POSTROUTING')
      : view.hook === 'INGRESS' || view.hook === 'PREROUTING' || view.hook === 'INPUT'
  if (hasNone) return { kind: 'known', of: interfaceNameKind, value: '' }
  if (value !== undefined) return { kind: 'known', of: interfaceNameKind, value }
  const is = side === 'in' ? testInInterface : testOutInterface
  return {
    kind: 'open',
    of: interfaceNameKind,
    ask: (request, pattern) =>
      pattern.kind === 'one'
        ? is(request, String(pattern.value).replace(/\*$/, '+'))
        : undecidableMatch(`${side} interface`),
  }
}

function selectFib(
  fib: { readonly result: string; readonly flags: readonly string[] },
  view: MatchContext,
): SelectorValue {
  const side = fib.flags.includes('saddr') ? 'source' : 'destination'
  if (fib.result === 'type' && !fib.flags.includes('iif') && !fib.flags.includes('oif')) {
    return {
      kind: 'open',
      of: numberKind('fib_addrtype'),
      ask: (request, pattern) => matchAddressType(request, side, pattern),
    }
  }
  // `fib saddr . iif oif` is a reverse path check, which the main result assumes to pass.
  if (side === 'source' && fib.flags.includes('iif')) {
    return {
      kind: 'open',
      of: numberKind('integer'),
      ask: (request, pattern) => {
        const isMissing = pattern.kind === 'one' && (pattern.value === 0 || pattern.value === 'missing')
        const back = packetCondition(request, {
          what: 'the reverse path uses the input interface',
          not: 'the reverse path does not use the input interface',
          subject: 'packet',
          usual: true,
        })
        return isMissing ? negateMatch(back) : back
      },
    }
  }
  const result = view.fields.family === 'ipv4' ? 'fib' : 'fib6'
  return openSubject(`${result} ${fib.flags.join(' . ')} ${fib.result}`, 'fact')
}

/** Address types: unicast 1, local 2, broadcast 3, multicast 5. */
function matchAddressType(view: MatchContext, side: 'source' | 'destination', pattern: Pattern): MatchResult {
  if (pattern.kind !== 'one') return undecidableMatch(`fib type ${printPattern(pattern)}`)
  const ip = side === 'source' ? view.fields.source : view.fields.destination
  const isGroup = ip !== undefined && isMulticast(ip)
  const isAll = ip !== undefined && isBroadcast(ip)
  if (pattern.value === 5) return knownMatch(isGroup)
  if (pattern.value === 3) return knownMatch(isAll)
  if (isGroup || isAll) return knownMatch(false)
  const local = side === 'source' ? testSourceIsLocal(view) : destinationIsLocal(view)
  if (pattern.value === 2) return local
  return pattern.value === 1 ? negateMatch(local) : knownMatch(false)
}
