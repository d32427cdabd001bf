/** What a pattern means according to the manual, without the product's parser. */
import { isInside } from '../support/plain-network-policy'
import { hasName, isOutsideCluster } from './evaluator'
import { tunnelPortOf, waypoint } from './mesh'
import { type Connection, clusterDns, type End, idOf, type Platform, type World } from './world'

const privateRanges = ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', '100.64.0.0/10', '169.254.0.0/16']

export function isPublic({ kind, address }: End): boolean {
  return kind === 'outside' && !privateRanges.some((range) => isInside(address, range))
}

export const isLookup = ({ server, port }: Connection): boolean => port === 53 && server.id === idOf(clusterDns)

/** Returns a test of whether a connection is part of the pattern. */
export function matcherOf(pattern: string, platform: Platform): (connection: Connection) => boolean {
  const [client, target] = pattern.split(/ (?:->|→) /)
  const [server, ports = '*'] = target.split(':')
  const [hasClient, hasServer] = [client, server].map((text) => endMatcherOf(text, platform))
  const hasPort = portMatcherOf(ports)
  const namesDns = server === idOf(clusterDns) || /=[^*]/.test(server) || /^53\b/.test(ports)
  return (connection) =>
    hasPort(connection) &&
    hasClient(connection.client) &&
    hasServer(connection.server) &&
    (namesDns || !isLookup(connection))
}

/** Returns a test of what the rules of a pattern may admit. Under Cilium, the client `internet` is the entity `world`. */
export function ruleMatcherOf(pattern: string, platform: Platform): (connection: Connection) => boolean {
  if (platform !== 'cilium' || !pattern.startsWith('internet ')) return matcherOf(pattern, platform)
  const matches = matcherOf(pattern.replace('internet', '0.0.0.0/0'), platform)
  return (connection) => isOutsideCluster(connection.client) && matches(connection)
}

/** Also has the packets of the pattern in a mesh: on the tunnel port, and to and from the waypoint. */
export function packetMatcherOf(pattern: string, world: World): (connection: Connection) => boolean {
  const tunnelPort = tunnelPortOf(world)
  const [client, target] = pattern.split(/ (?:->|→) /)
  const [server] = target.split(':')
  const relay = idOf(waypoint)
  const tunnels = [`${client} -> ${server}`, `${client} -> ${relay}`, `${relay} -> ${server}`].map(
    (ends) => `${ends}:${tunnelPort}`,
  )
  const fromRelay = `${relay} -> ${target}`
  const matchers = [pattern, ...(tunnelPort ? [...tunnels, fromRelay] : [])].map((text) =>
    ruleMatcherOf(text, world.platform),
  )
  return (connection) => matchers.some((matches) => matches(connection))
}

function portMatcherOf(text: string): (connection: Connection) => boolean {
  if (text === '*') return () => true
  const [list, wanted = 'TCP'] = text.split('/')
  const ranges = list.split(',').map((range) => range.split('-').map(Number))
  return ({ port, protocol }) => protocol === wanted && ranges.some(([from, to = from]) => from <= port && port <= to)
}

export function endMatcherOf(text: string, platform: Platform): (end: End) => boolean {
  if (text === '*') return ({ kind }) => kind === 'pod'
  if (text === 'internet') return isPublic
  if (text === 'nodes' || text === 'api-server') return ({ id }) => id === text
  if (/^[\d./]+$/.test(text)) return ({ address }) => isInside(address, text.includes('/') ? text : `${text}/32`)
  if (!text.includes('/'))
    return (end) => hasName(text, end, platform) || text === `${end.workload?.name}.${end.namespace}`
  const [namespace, ...rest] = text.split('/')
  const hasPod = podMatcherOf(rest.join('/'))
  return (end) => end.kind === 'pod' && (namespace === '*' || namespace === end.namespace) && hasPod(end)
}

function podMatcherOf(text: string): (pod: End) => boolean {
  if (text === '*') return () => true
  const name = text.split('/').at(-1)
  if (!text.includes('=')) return ({ workload }) => workload?.name === name
  const required = text.split(',').map((label) => label.split('='))
  return ({ labels }) => required.every(([key, value]) => (value === '*' ? key in labels : labels[key] === value))
}

/** A typed guarantee against cluster DNS outranks the DNS rule of a default deny, so the first write must be refused. */
export function forbidsDefaultDeny(refusal = ''): boolean {
  return /against the guarantee '[^']+:53\b[^']*'\s+A default deny lets every pod reach cluster DNS/.test(refusal)
}
