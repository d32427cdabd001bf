/** Resolves the SOURCE and TARGET of `portolan path` to a packet's addresses and ports. */

import { explainBadIp, type Family, type Ip, isSameIp, parseEndpoint, parseIp, printIp } from '#base/ip'
import { compareText, joinWithLimit } from '#base/text'
import { hasOnlyIpv6, isTerminated } from '#network/policy/evaluate/endpoint-facts'
import type { Cluster } from '#objects/model/cluster'
import { keyOf } from '#objects/model/meta'
import { nodeIps } from '#objects/model/node'
import type { IcmpInnerPacket, PathEndpoint, PathProtocol, PathQuery } from '#objects/model/path'
import { namedPorts, type Pod } from '#objects/model/pod'
import { isHeadless, type Service } from '#objects/model/service'
import { ipv4EgressInterfaceOf } from '../platform/unfiltered-traffic'
import { badRequest, FlagError, QueryError, refuseEnd, refuseWithAdvice } from '../query-error'
import { parseTarget } from './resolve-target'
import { internetAddresses, isInternet, splitPort, withHostsAddress } from './target-syntax'

export type PathArguments = {
  readonly source: string
  readonly target: string
  readonly protocol: PathProtocol
  readonly port?: string
  readonly sourcePort: number
  readonly namespace: string
  readonly entryNode?: string
  readonly backend?: string
  readonly isReplyWanted: boolean
  readonly about?: IcmpInnerPacket
}

/** `notes` records the choices made for ambiguous arguments. */
export type PathEndpoints = { readonly question: PathQuery; readonly notes: readonly string[] }

/** An endpoint with all its addresses, before an IP family is chosen. */
type Named = {
  readonly name: string
  readonly ips: readonly Ip[]
  readonly pod?: Pod
  readonly node?: string
  readonly service?: Service
  readonly isByName: boolean
}

export function readEndpoints(cluster: Cluster, words: PathArguments): PathEndpoints {
  const notes: string[] = []
  const { text: host, port } = splitPort(words.target)
  const text = withHostsAddress(host)
  const source = endOf(cluster, words.source, { words, isTarget: false, notes })
  const home = source.pod?.meta.namespace
  const named = endOf(cluster, text, { words, isTarget: true, notes, ...(home !== undefined && { home }) })
  // A client outside the cluster has no route to a ClusterIP, so the name of a Service means its load balancer.
  const isExternal = source.pod === undefined && source.node === undefined && parseIp(text) === undefined
  const balancers = isExternal ? ipsOf(named.service?.loadBalancerIngress.flatMap(({ ip }) => ip ?? []) ?? []) : []
  const target = { ...named, ips: [...balancers, ...named.ips] }
  refuseEgressInterface(cluster, source, target)
  const family = familyBetween(source, target, words)
  const { port: numberOfPort, code } = portOf(target, words, port)
  const question: PathQuery = {
    source: atFamily(source, family),
    destination: atFamily(target, family),
    protocol: words.protocol,
    sourcePort: words.sourcePort,
    port: numberOfPort,
    ...(code !== undefined && { icmpCode: code }),
    isReplyWanted: words.isReplyWanted,
    ...(words.entryNode !== undefined && { entryNode: words.entryNode }),
    ...(words.backend !== undefined && { backend: words.backend }),
    ...(words.about !== undefined && { about: words.about }),
  }
  notes.push(...checkAbout(question), ...noteUnanswered(question))
  if (question.entryNode !== undefined && (source.pod !== undefined || source.node !== undefined)) {
    throw badRequest(`--node sets the entry node for external traffic, but ${source.name} is in the cluster; omit it`)
  }
  return { question, notes }
}

function noteUnanswered({ protocol, port, isReplyWanted }: PathQuery): readonly string[] {
  const isEcho =
    protocol === 'ICMP' ? [0, 8, 13, 14].includes(port) : protocol !== 'ICMPv6' || port === 128 || port === 129
  return isReplyWanted && !isEcho ? [`there is no reply to ${protocol} type ${port}; omit --reply`] : []
}

/** The quoted packet must have the ICMP error's IP family, and its source must be the error's destination. */
function checkAbout({ about, protocol, port, destination: { ip } }: PathQuery): readonly string[] {
  if (about === undefined) return []
  const isError = protocol === 'ICMP' ? [3, 11, 12].includes(port) : protocol === 'ICMPv6' && port < 128
  if (!isError) {
    const of = ip.family === 'ipv4' ? '--proto icmp --port 3' : '--proto icmpv6 --port 2'
    throw badRequest(`--about requires an ICMP error; add ${of} for "packet too big"`)
  }
  if (about.source.family !== ip.family || about.destination.family !== ip.family) {
    throw badRequest('--about must use the same IP family as the ICMP error')
  }
  if (isSameIp(about.source, ip)) return []
  const [sender, receiver] = [printIp(about.source), printIp(ip)]
  return [`an ICMP error goes to the sender of the original packet, which is ${sender}, not ${receiver}`]
}

type EndSetting = {
  readonly words: PathArguments
  readonly isTarget: boolean
  readonly notes: string[]
  /** The namespace of the source, which is the default for the target. */
  readonly home?: string
}

function endOf(cluster: Cluster, text: string, { words, isTarget, notes, home }: EndSetting): Named {
  const argument = { flag: isTarget ? 'TARGET' : 'SOURCE', isTarget }
  if (isInternet(text)) return internet(isTarget)
  const endpoint = isTarget ? undefined : parseEndpoint(text)
  if (endpoint?.port !== undefined)
    throw new FlagError(
      `SOURCE ${text} has a port; name it with --sport ${endpoint.port}`,
      `Source ${text} has a port; remove it`,
    )
  const ip = parseIp(text)
  if (ip !== undefined) return ipOwnerOf(cluster, ip)
  if (/^[\d.]+$/.test(text) || text.includes(':')) throw refuseEnd(argument, `: ${explainEnd(text, isTarget)}`)
  const setting = { cluster, semantics: 'k8s', namespace: words.namespace, ...argument } as const
  const end = parseTarget(text, { ...setting, ...(home !== undefined && { home }) })
  if (end.kind === 'service') return serviceEnd(end.service)
  const [first, ...others] = end.endpoints
  if (others.length > 0) notes.push(`${end.name} has ${others.length + 1} pods; using ${first.name}`)
  const { endpoint: member } = first
  if (member.kind === 'pod') return podEnd(cluster, member.pod)
  if (member.kind === 'node') {
    const name = member.node.meta.name
    return { name: `node ${name}`, ips: ipsOf(nodeIps(member.node)), node: name, isByName: true }
  }
  throw refuseEnd(argument, ` ${text} is not a pod, workload, Service, node or address`)
}

/** Explains why an argument with a colon, or with only digits, is not a valid endpoint. */
function explainEnd(text: string, isTarget: boolean): string {
  if (text.includes('://')) return `"${text}" is a URL; use NAME:PORT or ADDRESS:PORT`
  const [, name, port] = /^([^:]*[a-z][^:]*):([^:]+)$/i.exec(text) ?? []
  if (name !== undefined) return `"${text}" has a port; write ${name}, and --sport ${port}`
  if (/[g-z/]/i.test(text)) {
    return `"${text}" is neither a name nor an address${isTarget ? '; write NAME:PORT, ADDRESS:PORT or [ADDRESS]:PORT' : ''}`
  }
  return explainBadIp(text)
}

function internet(isTarget: boolean): Named {
  return {
    name: 'the internet',
    ips: ipsOf(isTarget ? internetAddresses.server : internetAddresses.client),
    isByName: false,
  }
}

function ipsOf(texts: readonly string[]): readonly Ip[] {
  return texts.flatMap((text) => parseIp(text) ?? [])
}

function podEnd(cluster: Cluster, pod: Pod): Named {
  const name = keyOf(pod.meta)
  const node = pod.nodeName === undefined ? undefined : cluster.nodes.get(pod.nodeName)
  const own = pod.podIPs.length > 0 || !pod.hostNetwork || node === undefined ? pod.podIPs : nodeIps(node)
  if (own.length === 0) throw badRequest(`pod ${name} has no IP address`)
  return { name, ips: ipsOf(own), pod, isByName: true, ...(pod.nodeName !== undefined && { node: pod.nodeName }) }
}

function ipOwnerOf(cluster: Cluster, ip: Ip): Named {
  const text = printIp(ip)
  const node = [...cluster.nodes.values()].find((one) => nodeIps(one).includes(text))
  if (node !== undefined) return { name: text, ips: [ip], node: node.meta.name, isByName: false }
  const pod = [...cluster.pods.values()].find((one) => one.podIPs.includes(text) && !isTerminated(one))
  const router = [...cluster.ciliumNodes.values()].find(({ addresses }) =>
    addresses.some(({ address }) => address === text),
  )
  if (router !== undefined) return { name: text, ips: [ip], node: router.meta.name, isByName: false }
  if (pod === undefined) return { name: text, ips: [ip], isByName: false }
  return { name: text, ips: [ip], pod, isByName: false, ...(pod.nodeName !== undefined && { node: pod.nodeName }) }
}

function serviceEnd(service: Service): Named {
  const name = `Service ${keyOf(service.meta)}`
  if (service.type === 'ExternalName') throw badRequest(`${name} is of type ExternalName and has no IP address`)
  if (isHeadless(service)) throw badRequest(`${name} is headless: it has no address; name one of its pods`)
  const ips = ipsOf(service.clusterIPs)
  if (ips.length === 0) throw badRequest(`${name} has no cluster IP in the input`)
  return { name, ips, service, isByName: false }
}

/** Such a packet can be sent, but no model has the interface that it leaves through. */
function refuseEgressInterface(cluster: Cluster, { name, pod }: Named, target: Named): void {
  if (pod === undefined || !hasOnlyIpv6(pod) || target.ips.some(({ family }) => family === 'ipv6')) return
  if ((target.pod ?? target.service) !== undefined || ipv4EgressInterfaceOf(cluster) !== 'on') return
  const message = `the path is unknown: ${name} sends IPv4 through a second interface of the AWS VPC CNI, which is not modeled; use portolan explain`
  throw new QueryError('cluster.unread', message)
}

/** Picks the source's first IP family that the target also has. */
function familyBetween(source: Named, target: Named, words: PathArguments): Family {
  const { protocol } = words
  const request = protocol === 'ICMP' ? 'ipv4' : protocol === 'ICMPv6' ? 'ipv6' : undefined
  const theirs = target.ips.map(({ family }) => family)
  const family = source.ips
    .map((one) => one.family)
    .find((one) => theirs.includes(one) && (request === undefined || one === request))
  if (family !== undefined) return family
  const what = request === undefined ? 'of one family' : request === 'ipv4' ? 'of IPv4' : 'of IPv6'
  const other = protocol === 'ICMP' ? 'ipv6' : 'ipv4'
  const isOther = request !== undefined && [source, target].every(({ ips }) => ips.some((one) => one.family === other))
  const hint = isOther ? `; add --proto ${other === 'ipv6' ? 'icmpv6' : 'icmp'}` : hintBrackets(words.target)
  throw badRequest(`${source.name} and ${target.name} have no addresses ${what}, so they cannot connect${hint}`)
}

/** Suggests brackets, because `fd00::1:80` is itself a valid address. */
function hintBrackets(target: string): string {
  const [, address = '', port] = /^(.+):(\d+)$/.exec(target) ?? []
  const isMeant = parseIp(target)?.family === 'ipv6' && parseIp(address)?.family === 'ipv6'
  return isMeant ? `; put an IPv6 address in brackets: [${address}]:${port}` : ''
}

function atFamily({ ips, pod, node, isByName }: Named, family: Family): PathEndpoint {
  const ip = ips.find((one) => one.family === family) ?? ips[0]
  if (ip === undefined) throw badRequest('the source or the target has no address')
  return {
    ip,
    isByName,
    ...(pod !== undefined && { pod }),
    ...(node !== undefined && { node }),
  }
}

/** For ICMP, `port` is the type, and `code` is optional. */
type QueryInput = { readonly port: number; readonly code?: number }

function portOf(target: Named, words: PathArguments, behind: string | undefined): QueryInput {
  const { protocol, port: flag } = words
  if (behind !== undefined && flag !== undefined && behind !== flag) {
    throw new FlagError(
      `TARGET names port ${behind} and --port ${flag}; remove one of them`,
      `Target has port ${behind}, and Port is ${flag}; remove one of them`,
    )
  }
  const text = behind ?? flag
  if (protocol === 'ICMP' || protocol === 'ICMPv6') return icmpType(text, protocol)
  if (text === undefined) return { port: onlyPort(target, words) }
  if (/^\d+$/.test(text)) {
    if (Number(text) >= 1 && Number(text) <= 65535) return { port: Number(text) }
    throw badRequest(`"${text}" is not a port from 1 to 65535`)
  }
  if (text === '')
    throw refuseEnd(
      { flag: 'TARGET', isTarget: true },
      ` ${words.target} ends in a colon; add the port, or remove the colon`,
    )
  const [, number, proto] = /^([^/]+)\/(tcp|udp|sctp)$/i.exec(text) ?? []
  if (proto !== undefined)
    throw refuseWithAdvice(`port ${text} includes a protocol`, {
      withFlags: `write ${number}, and --proto ${proto.toLowerCase()}`,
      withoutFlags: `write ${number}, and choose ${proto.toUpperCase()} under Protocol`,
    })
  const named = namedPortsOf(target).find((one) => one.name === text && one.protocol === protocol)
  if (named !== undefined) return { port: named.port }
  const known = namedPortsOf(target).filter(({ name }) => name !== '')
  throw badRequest(
    `${target.name} has no port "${text}" over ${protocol}: ${known.length === 0 ? 'its ports have no names' : `it has ${joinWithLimit(known.map(({ name, port, protocol: own }) => `${name} ${port}/${own}`).sort(compareText))}`}`,
  )
}

function icmpType(text: string | undefined, protocol: PathProtocol): QueryInput {
  if (text === undefined) return { port: protocol === 'ICMP' ? 8 : 128 }
  const [type, code] = text.split('/')
  const isCode = (part: string | undefined): part is string => /^\d+$/.test(part ?? '') && Number(part) <= 255
  if (isCode(type) && /^\d+(?:\/\d+)?$/.test(text) && (code === undefined || isCode(code))) {
    return { port: Number(type), ...(code !== undefined && { code: Number(code) }) }
  }
  throw badRequest(`port ${text}: for ICMP, specify the type, 0 to 255, and may have a code, as in 3/4`)
}

type KnownPort = { readonly name: string; readonly protocol: string; readonly port: number }

function namedPortsOf({ service, pod }: Named): readonly KnownPort[] {
  if (service !== undefined) return service.ports
  return pod === undefined ? [] : namedPorts(pod)
}

/** The port can be omitted when the Service has only one. */
function onlyPort({ name, service }: Named, { protocol, target }: PathArguments): number {
  const [first, second] = (service?.ports ?? []).filter((one) => one.protocol === protocol)
  if (first !== undefined && second === undefined) return first.port
  const ports = (service?.ports ?? []).map(({ port, protocol: own }) => `${port}/${own}`)
  if (ports.length > 0) {
    const advice = { withFlags: 'choose one with TARGET:PORT', withoutFlags: 'enter one under Port' }
    throw refuseWithAdvice(`${name} has ${joinWithLimit(ports)}`, advice)
  }
  throw refuseWithAdvice('a port is required', {
    withFlags: `write TARGET:PORT, or --proto icmp for a ping${hintBrackets(target)}`,
    withoutFlags: `enter one under Port${hintBrackets(target)}`,
  })
}
