/** A pattern names a set of connections: `CLIENT -> SERVER[:PORTS[/PROTOCOL]]`. It is plain data, and knows no cluster. */

import { isGlob } from '#base/glob'
import { printIp } from '#base/ip'
import { type PortRange, printPortRange } from '#base/port-range'
import { addressBitsOf, type Prefix, printPrefix } from '#base/prefix'
import type { Labels } from '#objects/model/meta'
import type { Protocol } from '#objects/model/service'
import { labelsText } from '#policies/record/required-labels'

export type Pattern = {
  readonly client: PatternEnd
  readonly server: PatternEnd
  /** Undefined if the text has none, which means every port. */
  readonly ports: PatternPorts | undefined
}

/** `ranges` are sorted and do not touch. Only `*` can be without a protocol, and then has all of them. */
export type PatternPorts = { readonly ranges: readonly PortRange[] | 'any'; readonly protocol: Protocol | undefined }

/** `namespace` is a glob, in which `*` stands for any characters. */
export type PodsEnd =
  /** Every present or future pod with these labels, whose values can be `anyValue`. Without any, it is every pod. */
  | { readonly kind: 'labels'; readonly namespace: string; readonly labels: Labels }
  /** `workloadKind` is in lowercase. */
  | { readonly kind: 'workload'; readonly namespace: string; readonly workloadKind?: string; readonly name: string }

export type OutsideEnd =
  /** It can start with `*.`, which stands for one or more labels. */
  | { readonly kind: 'name'; readonly name: string }
  | { readonly kind: 'range'; readonly prefix: Prefix }
  | { readonly kind: 'internet' | 'nodes' | 'api-server' }

export type PatternEnd = PodsEnd | OutsideEnd

export function isPods(end: PatternEnd): end is PodsEnd {
  return end.kind === 'labels' || end.kind === 'workload'
}

export function podEndsOf({ client, server }: Pattern): readonly PodsEnd[] {
  return [client, server].filter(isPods)
}

/** True if every pod of one namespace may call every other. */
export function opensNamespace({ client, server }: Pattern): boolean {
  return (
    client.kind === 'labels' && printEnd(client) === `${client.namespace}/*` && printEnd(client) === printEnd(server)
  )
}

/** Prints a pattern. Equal patterns have equal texts, and `parsePattern` reads that text back. */
export function printPattern({ client, server, ports }: Pattern): string {
  return `${printEnd(client)} -> ${printEnd(server)}${ports === undefined ? '' : `:${printPorts(ports)}`}`
}

export function printEnd(end: PatternEnd): string {
  switch (end.kind) {
    case 'labels': {
      const labels = labelsText(end.labels)
      return labels === '' && end.namespace === '*' ? '*' : `${end.namespace}/${labels || '*'}`
    }
    case 'workload':
      return [end.namespace, end.workloadKind, end.name].filter(Boolean).join('/')
    case 'name':
      return end.name
    case 'range': {
      const { ip, length } = end.prefix
      const text = length === addressBitsOf(ip.family) ? printIp(ip) : printPrefix(end.prefix)
      return ip.family === 'ipv6' ? `[${text}]` : text
    }
    default:
      return end.kind
  }
}

export function printPorts({ ranges, protocol }: PatternPorts): string {
  if (ranges === 'any') return protocol === undefined ? '*' : `*/${protocol}`
  return ranges.map((range) => printPortRange(range, '-')).join() + (protocol === 'TCP' ? '' : `/${protocol}`)
}

/** True if a pattern names one client, one server and single ports. */
export function isExactPattern({ client, server, ports }: Pattern): boolean {
  const isOne = (end: PatternEnd): boolean =>
    end.kind === 'range'
      ? [32, 128].includes(end.prefix.length)
      : end.kind === 'name'
        ? !isGlob(end.name)
        : end.kind !== 'labels' && end.kind !== 'internet'
  return (
    isOne(client) &&
    isOne(server) &&
    ports?.ranges !== 'any' &&
    ports?.ranges.every(({ from, to }) => from === to) === true
  )
}
