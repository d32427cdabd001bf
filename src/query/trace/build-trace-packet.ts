/** Builds the packet of a trace from its targets. */

import { explainBadIp, type Family, familyOf, type Ip, parseEndpoint, printEndpoint, printIp } from '#base/ip'
import { joinWithLimit } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import { lookUpOrReportGap } from '#diagnosis/context/coverage/object-gaps'
import { badRequest, type EndArgument, FlagError, refuseEnd } from '#diagnosis/context/query-error'
import { parseTarget } from '#diagnosis/context/targets/resolve-target'
import {
  isInternet,
  type ProtocolName,
  parseProtocol,
  splitPort,
  targetAndPort,
} from '#diagnosis/context/targets/target-syntax'
import { addressOf as partyAddress } from '#network/policy/evaluate/endpoint-facts'
import type { ConnectionState, Packet, PacketProtocol } from '#objects/model/packet'
import type { PathProtocol } from '#objects/model/path'
import { namedPorts } from '#objects/model/pod'
import { isHeadless, type Service, type ServicePort } from '#objects/model/service'

export type PacketRequest = {
  readonly to: string
  readonly port?: number | string | undefined
  /** If absent, the trace follows both outcomes of each rule that matches on the source. */
  readonly source?: string | undefined
  readonly protocol?: ProtocolName | undefined
  /** Selects the address of a named target. Defaults to IPv4. */
  readonly family?: Family | undefined
  readonly inInterface?: string | undefined
  readonly outInterface?: string | undefined
  readonly state?: ConnectionState | undefined
  readonly mark?: number | undefined
}

const targetArgument: EndArgument = { flag: '--to', isTarget: true }
const sourceArgument: EndArgument = { flag: '--source', isTarget: false }

type Resolved = PacketRequest & { readonly proto: Lowercase<PathProtocol> }

export function buildTracePacket(context: Context, request: PacketRequest): Packet {
  const proto = parseProtocol(request.protocol).toLowerCase() as Resolved['proto']
  const { text, port } =
    request.port === undefined ? { text: request.to, port: undefined } : targetAndPort(request.to, request.port)
  const target = port === undefined ? text : `${text.includes(':') ? `[${text}]` : text}:${port}`
  const to = addressOf(context, target, { flag: '--to', proto, family: request.family ?? 'ipv4' })
  const family = parseEndpoint(to)?.ip.family ?? 'ipv4'
  const source = request.source && addressOf(context, request.source, { flag: '--source', proto, family })
  return packetOf({ ...request, proto, to, source })
}

type Role = { readonly flag: '--to' | '--source'; readonly proto: string; readonly family: Family }

/** Replaces a name with its address. `NS/NAME` means the Service if a workload has the same name. */
function addressOf(context: Context, target: string, { flag, proto, family }: Role): string {
  const { cluster, namespace, hasObjects } = context
  const { text, port } = splitPort(target)
  const isName =
    /^[a-z0-9][\w./-]*$/i.test(text) &&
    !/^[\d./]+$/.test(text) &&
    (text.includes('/') || (hasObjects && !text.includes('.')))
  if (!isInternet(text)) {
    if (!isName) return target
    if (!hasObjects) throw badRequest(`${flag} ${target} is a name, which needs objects; add --from or --kubeconfig`)
  }
  const isTarget = flag === '--to'
  const name = isTarget && cluster.services.has(text) ? text.replace('/', '/svc/') : text
  const end = lookUpOrReportGap(context, [text], () =>
    parseTarget(name, { cluster, namespace, semantics: 'k8s', flag, isTarget }),
  )
  if (end.kind === 'service') {
    const { service } = end
    const address = service.clusterIPs.find((ip) => !isHeadless(service) && familyOf(ip) === family)
    if (address === undefined)
      throw refuseEnd(targetArgument, ` ${target}: the Service ${whyNoAddress(service, family)}; specify IP:PORT`)
    return proto.startsWith('icmp')
      ? address
      : printEndpoint(address, portOf(service, { to: target, port, protocol: proto }))
  }
  for (const { endpoint } of end.endpoints) {
    const ip = partyAddress(cluster, endpoint, family)
    if (ip?.family !== family) continue
    if (port === undefined) return printIp(ip)
    const named = endpoint.kind === 'pod' ? namedPorts(endpoint.pod) : []
    const number = /^\d+$/.test(port)
      ? Number(port)
      : named.find((one) => one.name === port && one.protocol.toLowerCase() === proto)?.port
    if (number === undefined)
      throw refuseEnd({ flag, isTarget }, ` ${target}: ${end.name} has no ${proto} port named "${port}"`)
    return printEndpoint(printIp(ip), number)
  }
  throw refuseEnd({ flag, isTarget }, ` ${target}: ${end.name} has no ${family} address`)
}

function packetOf(options: Resolved): Packet {
  const { to } = options
  const destination = parsePlace(targetArgument, to)
  const source = options.source === undefined ? undefined : parsePlace(sourceArgument, options.source)
  const isIcmp = options.proto === 'icmp' || options.proto === 'icmpv6'
  checkPorts(options, destination, source)
  if (source !== undefined && source.ip.family !== destination.ip.family) {
    throw badRequest(`--source ${options.source} and --to ${to} use different IP families`)
  }
  if (options.proto === 'icmpv6' && destination.ip.family === 'ipv4') {
    throw badRequest(`--proto icmpv6 and --to ${to} conflict: ICMPv6 requires IPv6; use --proto icmp`)
  }
  const protocol: PacketProtocol = isIcmp ? (destination.ip.family === 'ipv4' ? 'icmp' : 'icmpv6') : options.proto
  return {
    destination: destination.ip,
    protocol,
    ...(isIcmp || destination.port === undefined ? {} : { destinationPort: destination.port }),
    ...(source === undefined ? {} : { source: source.ip }),
    ...(source?.port === undefined ? {} : { sourcePort: source.port }),
    ...(options.inInterface === undefined ? {} : { inInterface: options.inInterface }),
    ...(options.outInterface === undefined ? {} : { outInterface: options.outInterface }),
    ...(options.mark === undefined ? {} : { mark: options.mark }),
    ...(options.state === undefined ? {} : { state: options.state }),
    ...(isIcmp ? { icmp: { type: protocol === 'icmp' ? 8 : 128, code: 0 } } : {}),
  }
}

type Place = { readonly ip: Ip; readonly port?: number }

function checkPorts({ proto, to, source: from }: Resolved, destination: Place, source: Place | undefined): void {
  const isIcmp = proto === 'icmp' || proto === 'icmpv6'
  if (!isIcmp && destination.port === undefined) {
    throw new FlagError(
      `--to ${to} has no port; use ${printEndpoint(printIp(destination.ip), 80)}, or --proto icmp for a ping`,
      `Target ${to} has no port; enter one under Port`,
    )
  }
  if (isIcmp && destination.port !== undefined) {
    throw badRequest(`--to ${to} has a port, but ICMP has no ports; use --to ${printIp(destination.ip)}`)
  }
  if (isIcmp && source?.port !== undefined) {
    throw badRequest(`--source ${from} has a port, but ICMP has no ports; use --source ${printIp(source.ip)}`)
  }
}

function parsePlace(argument: EndArgument, text: string): Place {
  const parsed = parseEndpoint(text)
  if (parsed !== undefined) return parsed
  const address = /^\[([^\]]*)\]/.exec(text)?.[1] ?? (text.split(':').length === 2 ? (text.split(':')[0] ?? '') : text)
  const port = /^(?:\[[^\]]*\]|[^:]*):(.*)$/.exec(text)?.[1]
  const isPortBad = port !== undefined && !(/^\d+$/.test(port) && Number(port) <= 65535) && !text.includes('::')
  const why = isPortBad ? `"${port}" is not a port from 0 to 65535` : explainBadIp(address)
  throw refuseEnd(argument, ` ${text}: ${why}; write IP:PORT, or [IP]:PORT for IPv6`)
}

function whyNoAddress(service: Service, family: Family): string {
  if (service.type === 'ExternalName') return 'is of type ExternalName: it is only a DNS alias'
  if (isHeadless(service)) return 'is headless: it has no cluster IP'
  return `has no ${family === 'ipv4' ? 'IPv4' : 'IPv6'} cluster IP`
}

type QueryInput = { readonly to: string; readonly port: string | undefined; readonly protocol: string }

function portOf(service: Service, { to, port, protocol }: QueryInput): number {
  const own = service.ports.filter((one) => one.protocol.toLowerCase() === protocol)
  const fitting = own.filter((one) => port === undefined || one.name === port || String(one.port) === port)
  const [first, second] = fitting
  if (first !== undefined && second === undefined) return first.port
  const all = joinWithLimit((fitting.length === 0 ? service.ports : fitting).map(printPort))
  throw refuseEnd(
    targetArgument,
    fitting.length === 0
      ? ` ${to}: the Service has no such port over ${protocol}; it has ${all}`
      : ` ${to} is ambiguous: the Service has ${all}; add :PORT`,
  )
}

function printPort({ name, port, protocol }: ServicePort): string {
  return `${name === '' ? '' : `${name} `}${port}/${protocol.toLowerCase()}`
}
