/** What a line of a network plugin's flow log shows about a connection. */

import { canonicalIp } from '#base/ip'
import { type ConnectionError, errorOfPhrase } from './connection-error'

export type FlowLine = {
  /** A pod, or an address. Absent if the line has only a name that Hubble resolved. */
  readonly client: { readonly namespace: string; readonly name: string } | { readonly address: string } | undefined
  /** The server as `NAMESPACE/NAME`, a host name or an address, with its port. */
  readonly server: string
  /** The source port, if the line does not show whether its packet is a request or a reply. */
  readonly senderPort?: number
  readonly error: ConnectionError
  readonly isDropped: boolean
  /** A policy denies the connection, and audit mode lets it through. */
  readonly isAudited: boolean
}

export function droppedPacketError(by = 'Cilium'): ConnectionError {
  return { ...errorOfPhrase('connect-timeout'), text: `packet dropped by ${by}` }
}

/** Hubble joins the names of one address with commas. */
export function splitEnd(text: string): { readonly host: string; readonly port: number | undefined } {
  const [, written = text, port] = (canonicalIp(text) === undefined && /^\[?(.+?)\]?:(\d{1,5})$/.exec(text)) || []
  const [host = ''] = written.split(',')
  return { host: canonicalIp(host) ?? host, port: Number(port) <= 65535 ? Number(port) : undefined }
}

export function clientOf(host: string): FlowLine['client'] {
  const [namespace = '', name] = host.split('/')
  if (name !== undefined) return { namespace, name }
  return canonicalIp(host) === undefined ? undefined : { address: host }
}
