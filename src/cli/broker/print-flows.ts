/** Prints flows as a table of source, destination, port and verdict. */
import { printEndpoint } from '#base/ip'
import { type TableLayout, type TerminalStyle, tableLayout } from '#base/terminal'
import { printSignals } from '#flows/health-text'
import type { FlowRecord } from '#wire/flow-record'
import { ownerName, rejectionReasonTexts } from '#wire/owner-record'

export type FlowTableOptions = TerminalStyle & {
  readonly isWide: boolean
  /** Rows arrive one at a time, so columns use fixed widths that fit typical names. */
  readonly isLive: boolean
}

const columns = ['LAST SEEN', 'FROM', 'TO', 'PORT', 'VERDICT', 'SEEN'] as const
/** Both pods of a connection record it, and only the direction distinguishes their rows. */
const terminalColumns = [...columns, 'OBSERVED AT'] as const
const wideColumns = [
  ...columns,
  'FROM ADDRESS',
  'TO ADDRESS',
  'OBSERVED AT',
  'WORKLOADS',
  'PACKETS',
  'BYTES',
  'NOTES',
] as const

/** Returns a printer that includes the header only in its first call. */
export function createFlowTablePrinter({
  isWide,
  isLive,
  ...style
}: FlowTableOptions): (flows: readonly FlowRecord[]) => string {
  // Piped output keeps its columns, because scripts depend on their number.
  const narrowColumns = style.isTerminal === true ? terminalColumns : columns
  const header: readonly string[] = isWide ? wideColumns : narrowColumns
  const secondary = [...(isWide ? wideColumns.slice(columns.length).reverse() : []), 'LAST SEEN', 'SEEN']
  let layout: TableLayout | undefined
  return (flows) => {
    if (flows.length === 0) return ''
    const rows = flows.map((flow) => rowOf(flow, isWide).slice(0, header.length))
    const isFirst = layout === undefined
    layout ??= tableLayout(header, isLive ? [usualRow] : rows, { ...style, secondary })
    return (isFirst ? layout.header : '') + rows.map(layout.printRow).join('')
  }
}

const usualRow = [27, 36, 36, 9, 10, 5, 24, 24, 11, 40, 7, 9].map((width) => ' '.repeat(width))

function rowOf(flow: FlowRecord, isWide: boolean): readonly string[] {
  const isEgress = flow.direction === 'EGRESS'
  const [own, peer] = [nameOfPod(flow), nameOfPeer(flow)]
  const [source, target] = isEgress ? [flow.pod, flow.peer] : [flow.peer, flow.pod]
  const row = [
    flow.lastSeen,
    isEgress ? own : peer,
    isEgress ? peer : own,
    target.port === null && flow.protocol.startsWith('ICMP') ? flow.protocol : `${target.port ?? '?'}/${flow.protocol}`,
    flow.failure?.toUpperCase() ?? flow.decision,
    String(flow.hits),
  ]
  if (!isWide) return [...row, flow.direction]
  const [ownAddress, peerAddress] = [flow.pod.address ?? '', flow.peer.address ?? '']
  return [
    ...row,
    isEgress ? ownAddress : peerAddress,
    addressOf(isEgress ? peerAddress : ownAddress, target.port),
    flow.direction,
    [source.workload, target.workload].map((one) => (one === null ? '-' : `${one.kind}/${one.name}`)).join(' · '),
    String(flow.packets ?? '-'),
    String(flow.bytes ?? '-'),
    notesOf(flow),
  ]
}

/** Returns a function that reports whether both pods of a connection have now appeared as rows. */
export function createDuplicateFlowDetector(): (flows: readonly FlowRecord[]) => boolean {
  const directions = new Map<string, string>()
  let hasBoth = false
  return (flows) => {
    for (const flow of flows) {
      if (hasBoth || flow.peer.kind !== 'pod') continue
      const key = rowOf(flow, false).slice(1, 4).join(' ')
      hasBoth = (directions.get(key) ?? flow.direction) !== flow.direction
      directions.set(key, flow.direction)
    }
    return hasBoth
  }
}

function nameOfPod({ pod }: FlowRecord): string {
  return `${pod.namespace ?? '?'}/${pod.name}`
}

/** Services and nodes are labeled with their kind. Pods, the usual case, are not. */
function nameOfPeer({ peer }: FlowRecord): string {
  if (peer.inferred) return `${ownerName(peer.inferred)} (inferred)`
  if (peer.kind === null) return peer.dnsName ? `${peer.dnsName} (${peer.address})` : (peer.address ?? '?')
  const name = peer.namespace ? `${peer.namespace}/${peer.name}` : `${peer.name}`
  return peer.kind === 'pod' ? name : `${name} (${peer.kind})`
}

function addressOf(address: string, port: number | null): string {
  return address === '' || port === null || port === 0 ? address : printEndpoint(address, port)
}

function notesOf(flow: FlowRecord): string {
  const { direction, backend, service, rule, peer } = flow
  const notes = [
    rule,
    service?.name && peer.kind !== 'service' && `via Service ${service.namespace}/${service.name}`,
    direction === 'EGRESS' && backend && `backend ${printEndpoint(backend.name ?? backend.address, backend.port)}`,
    flow.lookup && `cannot resolve ${flow.lookup}`,
    ...printSignals(flow.signals ?? {}),
    !peer.dnsName && whyUnnamed(flow),
  ]
  return notes.filter(Boolean).join('; ')
}

function whyUnnamed({ peer }: FlowRecord): string {
  const { outcome } = peer
  if (peer.inferred) return 'the owner was reported late'
  if (outcome === null || outcome.kind === 'resolved') return ''
  if (outcome.kind === 'never-held') return 'no known owner'
  const { nearest, reason } = outcome
  return nearest && reason ? `closest owner ${ownerName(nearest)} ${rejectionReasonTexts[reason]}` : 'no known owner'
}
