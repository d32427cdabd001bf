/** The nftables `ct` selectors. A first packet is new and travels in the original direction. */

import type { Selector } from '#network/netfilter/nftables/expression'
import { undecidableMatch } from '../condition'
import type { MatchContext } from '../hooks/match-context'
import { protocolNumber } from '../hooks/protocols'
import { openSubject } from './packet-conditions'
import { printPattern } from './scalar'
import { addressKind, numberKind, type SelectorValue } from './selector-value'

type Connection = Extract<Selector, { readonly kind: 'ct' }>

const stateBits = { INVALID: 1, ESTABLISHED: 2, RELATED: 4, NEW: 8, UNTRACKED: 64 } as const

export function readConntrackSelector(selector: Connection, view: MatchContext): SelectorValue {
  const { fields } = view
  const isTracked = view.table !== 'raw' && fields.state !== 'UNTRACKED' && fields.state !== 'INVALID'
  switch (selector.key) {
    case 'state':
      // Before conntrack runs, nft reports the state as invalid.
      return { kind: 'known', of: numberKind('ct_state'), value: view.table === 'raw' ? 1 : stateBits[fields.state] }
    case 'status':
      return selectStatus(view, isTracked)
    case 'mark':
      if (!isTracked) return { kind: 'absent' }
      return fields.connmark === undefined
        ? openSubject('ct mark', 'packet')
        : { kind: 'known', of: numberKind('mark'), value: fields.connmark }
    case 'direction':
      return fields.state === 'NEW'
        ? { kind: 'known', of: numberKind('ct_dir'), value: 0 }
        : openSubject('ct direction', 'packet')
    case 'l3proto':
      return { kind: 'known', of: numberKind('nf_proto'), value: fields.family === 'ipv4' ? 2 : 10 }
    case 'protocol':
      return { kind: 'known', of: numberKind('inet_proto'), value: protocolNumber(fields.protocol) ?? 0 }
    case 'saddr':
    case 'daddr':
    case 'proto-src':
    case 'proto-dst':
      return isTracked ? selectTuple(selector, view) : { kind: 'absent' }
    default:
      return isTracked ? openSubject(`ct ${selector.key}`, 'packet') : { kind: 'absent' }
  }
}

/** Status bits: expected 1, seen-reply 2, assured 4, confirmed 8, snat 16, dnat 32. */
function selectStatus({ fields }: MatchContext, isTracked: boolean): SelectorValue {
  if (!isTracked) return { kind: 'absent' }
  if (fields.state !== 'NEW') return openSubject('ct status', 'packet')
  const value = (fields.isSnat ? 16 : 0) | (fields.isDnat ? 32 : 0)
  return { kind: 'known', of: numberKind('ct_status'), value }
}

function selectTuple(selector: Connection, { fields }: MatchContext): SelectorValue {
  if (selector.direction === 'reply' || fields.state !== 'NEW')
    return openSubject(`ct ${selector.direction ?? ''} ${selector.key}`, 'packet')
  if (selector.key === 'daddr') return { kind: 'known', of: addressKind, value: fields.originalDestination }
  if (selector.key === 'saddr' && fields.originalSource !== undefined) {
    return { kind: 'known', of: addressKind, value: fields.originalSource }
  }
  if (selector.key === 'proto-dst' && fields.originalPort !== undefined) {
    return { kind: 'known', of: numberKind('inet_service'), value: fields.originalPort }
  }
  if (selector.key === 'proto-src' && fields.sourcePort !== undefined) {
    return { kind: 'known', of: numberKind('inet_service'), value: fields.sourcePort }
  }
  return {
    kind: 'open',
    of: selector.key.endsWith('addr') ? addressKind : numberKind('inet_service'),
    ask: (_, pattern) => undecidableMatch(`ct ${selector.key} ${printPattern(pattern)}`),
  }
}
