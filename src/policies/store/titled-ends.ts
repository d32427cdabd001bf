/**
 * Reads the ends of a denial or a wait from its title. The copy in a cluster has nothing else, and neither has a line
 * whose workloads are unknown.
 */

import { undefinedOnError } from '#base/failure'
import { isGlob } from '#base/glob'
import { addressBitsOf, parsePrefixOrIp } from '#base/prefix'
import type { LineFacts, LineSide } from '#policies/access/access-line'
import { parsePattern, parsePatternEnd } from '#policies/patterns/parse-pattern'
import type { PatternEnd } from '#policies/patterns/pattern'
import { printEnd } from '#policies/patterns/pattern'
import type { DecidedConnection, Decision } from './decisions'
import { titleOfDecision } from './decisions'
import { internetTitle, publicClients, theApiServer, theNodes } from './end-titles'

const endsByTitle: ReadonlyMap<string, PatternEnd> = new Map([
  [theApiServer, { kind: 'api-server' }],
  [theNodes, { kind: 'nodes' }],
  [publicClients, { kind: 'internet' }],
  [internetTitle, { kind: 'internet' }],
])

/** Returns undefined for a description, such as `any client`. */
export function parseTitledEnd(title: string): PatternEnd | undefined {
  const prefix = parsePrefixOrIp(title)
  if (prefix !== undefined) return { kind: 'range', prefix }
  if (title.includes(' ')) return endsByTitle.get(title)
  if (isSetOfPods(title)) return undefinedOnError(() => parsePatternEnd(title, 'server', ''))
  const [namespace = '', name] = title.split('/')
  return name === undefined ? { kind: 'name', name: title } : { kind: 'workload', namespace, name }
}

/** Returns the namespace of a title that starts with one, also if a remark follows the workload's name. */
export function namespaceInTitle(title: string): string | undefined {
  return /^([a-z\d-]+)\//.exec(title)?.[1]
}

/** Returns the namespaces of a line's ends, the client's first. A line for a range of ports has only its text. */
export function namespacesInSubject(subject: Decision['subject']): readonly string[] {
  return titleOfDecision({ subject })
    .split(' → ')
    .flatMap((title) => namespaceInTitle(title) ?? [])
}

/** True if a denial has more than one port, address or workload. */
export function isSet({ source, target, endPort }: DecidedConnection): boolean {
  return endPort !== undefined || [source, target].some((title) => isSetOfPeers(title) || isSetOfPods(title))
}

/** True for the title of a CIDR, of a name with a wildcard, of the internet and of its clients. */
export function isSetOfPeers(title: string): boolean {
  const end = parseTitledEnd(title)
  if (end?.kind === 'name') return isGlob(end.name)
  return end?.kind === 'internet' || (end?.kind === 'range' && end.prefix.length < addressBitsOf(end.prefix.ip.family))
}

/** Returns the title that the review has for the end of a pattern. */
export function titleOfPatternEnd(end: PatternEnd, side: LineSide): string {
  if (end.kind === 'internet') return side === 'client' ? publicClients : internetTitle
  if (end.kind === 'workload') return `${end.namespace}/${end.name}`
  if (end.kind === 'nodes') return theNodes
  return end.kind === 'api-server' ? theApiServer : printEnd(end).replaceAll(/[[\]]/g, '')
}

/** True for a title such as `shop/*` or `shop/tier=cache`, which a person has typed. */
export function isSetOfPods(title: string): boolean {
  return /^(?:\*|[a-z\d*-]+\/(?:\*|\S+=\S*))$/.test(title)
}

/** Returns the titles that the review has for the connections of a line. A pattern has one for each single port. */
export function connectionsOfTitle(title: string): readonly string[] {
  const pattern = title.includes(' -> ') ? undefinedOnError(() => parsePattern(title, '')) : undefined
  if (pattern === undefined) return [title]
  const { ranges = 'any', protocol = 'TCP' } = pattern.ports ?? {}
  const [source, target] = [titleOfPatternEnd(pattern.client, 'client'), titleOfPatternEnd(pattern.server, 'server')]
  return (ranges === 'any' ? [] : ranges)
    .map(({ from, to }) => ({ source, target, port: from, ...(to > from && { endPort: to }), protocol, addresses: [] }))
    .flatMap((subject) => (isSet(subject) ? [] : titleOfDecision({ subject })))
}

/** Returns what the title of a line has for one end. */
export function titleOfSide({ title = '' }: Pick<LineFacts, 'title'>, side: LineSide): string {
  const [client = '', server = ''] = title.split(/ → | -> /)
  return side === 'client' ? client : server.replace(/:[^:]*$/, '')
}
