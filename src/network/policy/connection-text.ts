/**
 * Prints connection sets for the matrix, such as `TCP 80,443; UDP 53` or `All Connections`. Undecidable ports are prefixed
 * with `unknown`.
 */
import { type PortRange, printPortRange } from '#base/port-range'
import type { ConnectionSet, PortRanges } from '#network/policy/evaluate/decide-connection'

/** The protocols that have ports, in alphabetical order. */
export const matrixProtocols = ['SCTP', 'TCP', 'UDP'] as const
export type MatrixProtocol = (typeof matrixProtocols)[number]

export const allConnectionsLabel = 'All Connections'

/** Returns an empty string for no connections. `partly` lists ports open to only some members of a workload. */
export function printConnections({ allowed, unknown }: ConnectionSet, partly?: PortRanges): string {
  const parts = [printPorts(allowed), named('partly', partly), named('unknown', unknown)]
  return parts.filter((part) => part !== '').join('; ')
}

function named(word: string, ranges: PortRanges | undefined): string {
  const text = ranges === undefined ? '' : printPorts(ranges)
  return prefixEachProtocol(word, text)
}

/**
 * Prefixes every protocol, as in `unknown TCP 80; unknown UDP 53`, so that none looks certain. Parts that already start
 * with `partly` are unchanged.
 */
export function prefixEachProtocol(word: string, text: string): string {
  return text.replaceAll(/(^|; )(?=.)(?!partly )/g, `$1${word} `)
}

function printPorts(ranges: PortRanges): string {
  const byProtocol = matrixProtocols.map((protocol) => ({ protocol, ports: portRangesOfProtocol(ranges, protocol) }))
  if (byProtocol.every(({ ports }) => isEveryPort(ports))) return allConnectionsLabel
  return byProtocol
    .filter(({ ports }) => ports.length > 0)
    .map(({ protocol, ports }) => `${protocol} ${ports.map((range) => printPortRange(range, '-')).join(',')}`)
    .join('; ')
}

/** Treats 1 to 65535 as all ports, because nothing listens on port 0. */
export function portRangesOfProtocol(ranges: PortRanges, protocol: MatrixProtocol): readonly PortRange[] {
  const own = ranges.get(protocol) ?? []
  const [first] = own
  if (first === undefined || first.from > 0) return own
  return first.to === 0 ? own.slice(1) : [{ from: 1, to: first.to }, ...own.slice(1)]
}

function isEveryPort([first]: readonly PortRange[]): boolean {
  return first?.from === 1 && first.to === 65535
}

export function hasUnknownPorts(connections: string): boolean {
  return connections.includes('unknown ')
}

/** Returns the text as a person reads it, with `*` for every port of a protocol. JSON and CSV keep the numbers, which programs parse. */
export function showConnections(connections: string): string {
  return connections.replaceAll(/\b1-65535\b/g, '*')
}

/** Returns the text for a sentence, or for a column of ports. */
export function wordConnections(connections: string): string {
  return showConnections(connections).replace(allConnectionsLabel, 'every port')
}

/** Describes a set of connections in prose, and replaces the keyword `partly` with a phrase. */
export function describeConnections(connections: string): string {
  if (connections === `partly ${allConnectionsLabel}`) return 'denied, except between some pods'
  return showConnections(connections).replaceAll(/partly ([^;]+)/g, '$1 between some pods only')
}
