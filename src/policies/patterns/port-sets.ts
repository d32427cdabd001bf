/** Sets of TCP, UDP and SCTP ports. */

import { type PortRange, printPortRange } from '#base/port-range'
import type { PortRanges } from '#network/policy/evaluate/connection-set'
import type { Protocol } from '#objects/model/service'
import type { Pattern } from './pattern'

export const portProtocols = ['TCP', 'UDP', 'SCTP'] as const satisfies readonly Protocol[]

const everyNumber: PortRange = { from: 1, to: 65535 }

export const everyPort: PortRanges = new Map(portProtocols.map((protocol) => [protocol, [everyNumber]]))

export const everyTcpPort: PortRanges = tcpPorts([everyNumber])

export function isEveryNumber({ from, to }: PortRange): boolean {
  return from <= everyNumber.from && to === everyNumber.to
}

/** Prints a range as a pattern has it: `443`, `8000-8099` or `*`. */
export function printPortNumbers(range: PortRange): string {
  return isEveryNumber(range) ? '*' : printPortRange(range, '-')
}

export function tcpPorts(ranges: readonly PortRange[]): PortRanges {
  return new Map(ranges.length === 0 ? [] : [['TCP', joinRanges(ranges)]])
}

export function portsOfPattern({ ports }: Pick<Pattern, 'ports'>): PortRanges {
  if (ports?.protocol === undefined) return everyPort
  return new Map([[ports.protocol, ports.ranges === 'any' ? [everyNumber] : ports.ranges]])
}

/** Sorts the ranges, and joins those that overlap or touch. */
export function joinRanges(ranges: readonly PortRange[]): readonly PortRange[] {
  const joined: PortRange[] = []
  for (const range of ranges.toSorted((a, b) => a.from - b.from)) {
    const last = joined.at(-1)
    if (last === undefined || range.from > last.to + 1) joined.push(range)
    else joined[joined.length - 1] = { from: last.from, to: Math.max(last.to, range.to) }
  }
  return joined
}

export function intersectPorts(first: PortRanges, second: PortRanges): PortRanges {
  if (first.size === 0 || second === everyPort) return first
  return combine(first, second, (own, others) =>
    own.flatMap((range) =>
      others.map(({ from, to }) => ({ from: Math.max(from, range.from), to: Math.min(to, range.to) })),
    ),
  )
}

export function subtractPorts(whole: PortRanges, holes: PortRanges): PortRanges {
  return combine(whole, holes, subtractRanges)
}

export function subtractRanges(whole: readonly PortRange[], holes: readonly PortRange[]): readonly PortRange[] {
  const cut = (rest: readonly PortRange[], hole: PortRange): readonly PortRange[] =>
    rest
      .flatMap(({ from, to }) => [
        { from, to: Math.min(to, hole.from - 1) },
        { from: Math.max(from, hole.to + 1), to },
      ])
      .filter(({ from, to }) => from <= to)
  return holes.reduce(cut, whole)
}

export function unitePorts(first: PortRanges, second: PortRanges): PortRanges {
  if (first.size === 0 || second.size === 0) return first.size === 0 ? second : first
  return combine(everyPort, first, (_, own, protocol) => [...own, ...(second.get(protocol) ?? [])])
}

export function singlePort(protocol: string, port: number): PortRanges {
  return new Map(portProtocols.flatMap((one) => (one === protocol ? [[one, [{ from: port, to: port }]]] : [])))
}

type Operation = (own: readonly PortRange[], others: readonly PortRange[], protocol: Protocol) => readonly PortRange[]

function combine(first: PortRanges, second: PortRanges, operate: Operation): PortRanges {
  return new Map(
    portProtocols.flatMap((protocol) => {
      const ranges = operate(first.get(protocol) ?? [], second.get(protocol) ?? [], protocol)
      const joined = joinRanges(ranges.filter(({ from, to }) => from <= to))
      return joined.length === 0 ? [] : [[protocol, joined]]
    }),
  )
}
