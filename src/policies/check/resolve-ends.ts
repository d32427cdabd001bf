/** People copy the name, the address or the port of a Service from a log. Policies see its pods, and their port. */

import { printIp } from '#base/ip'
import { addressBitsOf } from '#base/prefix'
import type { Pattern, PatternEnd, PatternPorts } from '#policies/patterns/pattern'
import { isPods } from '#policies/patterns/pattern'
import { joinRanges } from '#policies/patterns/port-sets'
import type { ServedPort } from '#policies/store/lines/served-ports'
import { workloadsAt } from '#policies/store/lines/workload-line'
import { workloadsOfStore } from '#policies/store/relate-ends'
import { storeOf } from '#policies/store/workspace'
import type { CheckedFiles, ResolvedPattern } from './known-ends'

/** Returns undefined if the server and the ports are what policies see, as far as the input shows. */
export function resolveServer(files: CheckedFiles, pattern: Pattern): ResolvedPattern | undefined {
  const ofService = files.objects?.resolveService(pattern)
  if (ofService !== undefined) return ofService
  const served = servedPortsAt(files, pattern.server)
  const isOfPods = ({ protocol, called: port }: ServedPort): boolean =>
    served.some((own) => own.protocol === protocol && own.port === port)
  const translated = served.filter((one) => !isOfPods(one))
  const ports = translatePorts(pattern.ports, translated)
  return ports === pattern.ports ? undefined : { pattern: { ...pattern, ports } }
}

/** Returns the ports of a workload: from the objects if they have it, and otherwise from its `workload` line. */
export function servedPortsAt({ workspace, objects }: CheckedFiles, server: PatternEnd): readonly ServedPort[] {
  if (!isPods(server) || (server.kind === 'labels' && Object.keys(server.labels).length === 0)) return []
  const ofObjects = objects?.servedPortsOf(server)
  if (ofObjects !== undefined || server.kind === 'labels') return ofObjects ?? []
  return workloadsAt(workloadsOfStore(storeOf(workspace)), server).flatMap(({ ports = [] }) => ports)
}

/** Returns the Service that a name such as `api.shop`, `db-0.db.shop` or `api.shop.svc.corp` would be in a cluster. */
export function serviceOfName(host: string): { readonly namespace: string; readonly name: string } | undefined {
  const [, name, namespace] = /^(?:[^.*]+-\d+\.)?([^.*]+)\.([^.]+)(?:\.svc\..+)?$/.exec(host) ?? []
  return name === undefined || namespace === undefined ? undefined : { namespace, name }
}

export function isServiceWord(end: PatternEnd): boolean {
  return end.kind === 'workload' && ['service', 'svc'].includes(end.workloadKind ?? '')
}

export function addressOf(end: PatternEnd): string | undefined {
  return end.kind === 'range' && end.prefix.length === addressBitsOf(end.prefix.ip.family)
    ? printIp(end.prefix.ip)
    : undefined
}

export function singlePortsOf(ports: PatternPorts | undefined): readonly number[] {
  const ranges = ports === undefined || ports.ranges === 'any' ? [] : ports.ranges
  return ranges.flatMap(({ from, to }) => (from === to ? from : []))
}

/** Returns the same value if no single port is translated. */
export function translatePorts(
  ports: PatternPorts | undefined,
  mapping: readonly ServedPort[],
): PatternPorts | undefined {
  if (ports === undefined || ports.ranges === 'any') return ports
  const typed = ports.ranges
  const ranges = typed.flatMap((range) => {
    const own = mapping.filter(
      ({ protocol, called }) => protocol === ports.protocol && called === range.from && called === range.to,
    )
    return own.every(({ called, port }) => called === port) ? range : own.map(({ port }) => ({ from: port, to: port }))
  })
  return ranges.every((range) => typed.includes(range)) ? ports : { ...ports, ranges: joinRanges(ranges) }
}
