/** The parts of the target syntax that need no cluster: ports, protocols and `internet`. */
import { parseIp } from '#base/ip'
import { defaultHostsEntries, lookUpHosts } from '#network/dns/resolver/pod-hosts'
import type { PathProtocol } from '#objects/model/path'
import { badRequest } from '../query-error'

export type ProtocolName = PathProtocol | Lowercase<PathProtocol>

const protocols = ['TCP', 'UDP', 'SCTP', 'ICMP', 'ICMPv6'] as const

export function parseProtocol(text = 'TCP'): PathProtocol {
  const protocol = protocols.find((one) => one.toLowerCase() === String(text).toLowerCase())
  if (protocol !== undefined) return protocol
  throw badRequest(`"${text}" is not a protocol; use tcp, udp, sctp, icmp or icmpv6`)
}

/** Parses a target and its port. The port can be part of the target or a separate argument. */
export function targetAndPort(
  target: string,
  separate: number | string | undefined,
): { readonly text: string; readonly port: string | undefined } {
  const { text, port = separate?.toString() } = splitPort(target)
  if (separate !== undefined && port !== String(separate))
    throw badRequest(`${target} has port ${port} but --port is ${separate}; remove one of them`)
  const isValid = port === undefined || (/^\d+$/.test(port) ? Number(port) <= 65535 : /^[a-z0-9][-a-z0-9]*$/.test(port))
  if (!isValid) throw badRequest(`"${port}" is not a port number from 0 to 65535 or a port name`)
  return { text, port }
}

/** Returns the address for a name such as `localhost`. Every pod's /etc/hosts has those, so no client looks up a Service for them. */
export function withHostsAddress(text: string): string {
  return lookUpHosts(defaultHostsEntries, text, ['A', 'AAAA'])?.address ?? text
}

/** Rewrites `Deployment shop/web` and `shop/web[Deployment]`, as findings and matrices print them, to `shop/Deployment/web`. */
export function withSlashes(text: string): string {
  return text
    .replace(/^([A-Za-z]+) ([^/ ]+)\/([^/ ]+)$/, '$2/$1/$3')
    .replace(/^([^/ ]+)\/([^/ ]+)\[(\w+)\]$/, '$1/$3/$2')
    .replace(/^Node (?=\S+$)/, 'node/')
}

/** The host of a URL, or of a name with a dot, which may have a port and a path. */
export function hostOfTarget(text: string): { readonly host: string; readonly port: string | undefined } | undefined {
  const [, scheme, host, port] =
    /^([a-z][a-z\d+]*:\/\/)?(?:[^/@]*@)?([a-z\d][\w.-]*)(?::(\d+))?(?:[/?].*)?$/i.exec(text) ?? []
  return host !== undefined && (scheme !== undefined || /\.[a-z][\w-]*\.?$/i.test(host)) ? { host, port } : undefined
}

/** An IPv6 address needs brackets before a port. */
export function splitPort(text: string): { readonly text: string; readonly port?: string } {
  if (parseIp(text) !== undefined) return { text }
  const [, inner = '', behind] = /^\[([^\]]*)\](?::(.*))?$/.exec(text) ?? []
  if (inner !== '') return behind === undefined ? { text: inner } : { text: inner, port: behind }
  const at = text.lastIndexOf(':')
  return at < 0 || text.indexOf(':') !== at ? { text } : { text: text.slice(0, at), port: text.slice(at + 1) }
}

/** Default internet addresses: a public resolver as the server, and documentation addresses (RFC 5737, 3849) as the client. */
export const internetAddresses = {
  server: ['8.8.8.8', '2001:4860:4860::8888'],
  client: ['198.51.100.7', '2001:db8::7'],
} as const

export function isInternet(text: string): boolean {
  return /^(?:internet|outside|world)$/i.test(text)
}
