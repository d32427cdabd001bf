/** Parses the text after the id of a decision: a connection, or the description of another item. */

import { parseIp } from '#base/ip'
import { parsePort } from '#base/port-range'
import { badRequest } from '#diagnosis/context/query-error'
import type { DecidedConnection, Decision } from './decisions'
import { titleOfDecision } from './decisions'
import { dnsProxyId } from './item-id'

/**
 * Returns the connection, or else the text, whose arrows must be plain. It throws for a denial that it cannot read,
 * because that would stop applying as soon as its connection has left the record.
 */
export function parseSubject(verb: Decision['verb'] | 'decline', text: string, place: string): Decision['subject'] {
  const connection = parseConnection(text)
  // Only a denial stands for a whole range. In any other line, a range is part of a description.
  const subject = connection === undefined || (connection.endPort !== undefined && verb !== 'deny') ? text : connection
  // The description of an accepted rule or gap can begin like a connection.
  if (verb === 'accept') return titleOfDecision({ subject }) === text ? subject : text
  if (verb === 'deny' && typeof subject === 'string' && !describesDeniedItem(text))
    throw badRequest(
      `${place}: expected one connection after the id, such as "shop/web -> shop/db:5432"; start a remark with #`,
    )
  return subject
}

const connectionText =
  /^([^→]+) → ([^→]*?[^→ ]):(\d+)(?:-(\d+))?(?:\/(TCP|UDP|SCTP|ICMP\w*))?(?: \(at ([^()]+)\))?($|[ #;,].*)/i

/**
 * Parses the connection in a line of the decisions.
 * A remark can follow the connection, unless it looks like more ports, a protocol, addresses or another connection.
 */
export function parseConnection(text: string): DecidedConnection | undefined {
  const [, source, target, digits = '', lastDigits = digits, protocol = 'TCP', at, remark = ''] =
    connectionText.exec(text) ?? []
  const [port, endPort] = [parsePort(digits), parsePort(lastDigits)]
  const addresses = at?.split(/[ ,]+/) ?? []
  if (source === undefined || target === undefined || port === undefined) return undefined
  if (endPort === undefined || endPort < port) return undefined
  if (/^[ ,;/-]+(?:\d+|UDP|SCTP)(?:$|[,/])|^ \(at |^[ ;].*→/i.test(remark)) return undefined
  return {
    source,
    target,
    port,
    ...(endPort > port && { endPort }),
    protocol: protocol.replace(/^(?:tcp|udp|sctp)$/i, (one) => one.toUpperCase()),
    addresses,
  }
}

/** True for the forms in which a release has stored a denial that only its id identifies. */
function describesDeniedItem(text: string): boolean {
  const server = /^[^→]+ → ([^→]+)$/.exec(text)?.[1]
  if (server === undefined) return text === '' || /^[A-Z]\w* [^\s/]+\/[^:→]+$/.test(text)
  const hasRange = /:\d+-\d+(?:\/\w+)?(?:$|[ ,;])/.test(server)
  const hasNoPort = !/:|[ ;]\d+$/.test(server) || parseIp(server.replace(/ \(\w+\)$/, '')) !== undefined
  return hasRange || hasNoPort
}

/** True for a declined baseline, group or DNS proxy, which releases up to 0.10.0 stored as a denial. */
export function isOlderDecline({ verb, id, subject }: Decision): boolean {
  if (verb !== 'deny') return false
  if (id === dnsProxyId) return true
  return typeof subject === 'string'
    ? /^Group \S+$/.test(subject)
    : [subject.source, subject.target].includes('every pod')
}
