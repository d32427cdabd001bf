/** Prints an event of Hubble's JSON as the line that `hubble observe` prints for it by default. */
import { printEndpoint } from '#base/ip'
import { isRecord, parseJsonOrUndefined } from '#base/json'
import { decodeHubbleEntry, type HubbleEndpoint, type HubbleEvent, isHubbleRow } from '../hubble-event'
import { printWithoutZone } from '../instant'

/** Undefined if the text is not such an event. */
export function compactLineOf(text: string): string | undefined {
  const row = text.includes('"verdict"') ? parseJsonOrUndefined(text) : undefined
  const entry = isRecord(row) && isHubbleRow(row) ? decodeHubbleEntry(row, { report: () => undefined }) : undefined
  if (entry?.kind !== 'event') return undefined
  const { time, source, destination, isReply, dnsNames, sourceNames, verdict } = entry.event
  const [client, server, names] = isReply ? [destination, source, sourceNames] : [source, destination, dnsNames]
  const stamp = time === undefined ? '' : `${printWithoutZone(time)}Z: `
  const [kind, summary] = summaryOf(entry.event)
  const arrow = isReply ? '<-' : '->'
  return `${stamp}${printEnd(client)} ${arrow} ${printEnd(server, names[0])} ${kind} ${verdict === 'ERROR' ? 'DROPPED' : verdict} (${summary})`
}

function printEnd({ namespace, pod, address, port }: HubbleEndpoint, name?: string): string {
  const host = namespace !== null && pod !== null ? `${namespace}/${pod}` : (name ?? address ?? 'unknown')
  return port === null ? host : printEndpoint(host, port)
}

function summaryOf({ query, request, protocol, dropReason }: HubbleEvent): readonly [kind: string, summary: string] {
  if (query !== undefined) return ['dns-request', `DNS Query ${query}`]
  if (request !== undefined) return ['http-request', 'HTTP']
  return [dropReason ?? 'packet', protocol]
}
