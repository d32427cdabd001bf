/** Converts the rows of a dumped policy map to entries that the datapath model can look up. */

import { protocolNumbers } from '#base/ip-protocols'
import { authTypeNames } from '#network/cilium/maps/dump/dump-policy-maps'
import type { ParsedEntry } from '#network/cilium/maps/parse/parsed-map'
import type { PolicyEntry, PolicyKey } from '#network/cilium/policy/map/policy-entry'
import type { IdentityResolver } from './resolve-identity'

export function identityText({ key }: ParsedEntry): string {
  return key.slice(key.indexOf(' ') + 1, key.lastIndexOf(' '))
}

/**
 * Converts a dumped row to one policy entry for each matching computed identity. Empty if the identity or the port cannot
 * be resolved.
 */
export function parseEntries(row: ParsedEntry, resolve: IdentityResolver): readonly PolicyEntry[] {
  const { key, fields } = row
  const ports = parsePorts(key.slice(key.lastIndexOf(' ') + 1))
  if (ports === undefined) return []
  return resolve(identityText(row)).map((identity) => ({
    key: { direction: key.startsWith('Ingress') ? 'ingress' : 'egress', identity, ...ports },
    isDeny: fields.verdict === 'Deny',
    ...(fields.proxy === 'yes' && { redirect: anyProxy }),
    auth: { type: Math.max(0, authTypeNames.indexOf(fields.auth?.replace(/^test-/, '') ?? '')), isExplicit: false },
    priority: 0,
    origins: [],
  }))
}

/** Removes what a dump does not show: which proxy an entry uses, and whether its authentication is explicit. */
export function toDumpedEntry(entry: PolicyEntry): PolicyEntry {
  return { ...entry, auth: { ...entry.auth, isExplicit: false }, ...(entry.redirect && { redirect: anyProxy }) }
}

const anyProxy = { parser: '', priority: 1 }
const protocols = new Map(
  Object.entries({ ...protocolNumbers, ANY: 0 }).map(([name, number]) => [name.toUpperCase(), number]),
)

function parsePorts(text: string): Pick<PolicyKey, 'protocol' | 'port' | 'length'> | undefined {
  const [, from, to = from, name = '?'] = /^(?:(\d+)(?:-(\d+))?\/)?(\w+)$/.exec(text) ?? []
  const protocol = protocols.get(name.toUpperCase()) ?? Number(name)
  if (Number.isNaN(protocol)) return undefined
  if (from === undefined) return { protocol, port: 0, length: protocol === 0 ? 0 : 8 }
  const size = Number(to) - Number(from) + 1
  const length = 24 - Math.log2(size)
  const isBlock = Number.isInteger(length) && Number(from) % size === 0 && Number(to) <= 0xffff
  return isBlock ? { protocol, port: Number(from), length } : undefined
}
