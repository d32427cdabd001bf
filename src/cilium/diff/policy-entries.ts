/** Converts the rows of a dumped policy map to entries that the datapath model can look up. */

import { printLabel } from '#cilium/identities/label'
import { identityNumbers } from '#cilium/identities/numbers'
import { authNames, labelsByNumber } from '#cilium/maps/dump/dump-policy-maps'
import type { NodeContext } from '#cilium/maps/node-context'
import type { ParsedEntry } from '#cilium/maps/parse/parsed-map'
import { type PolicyEntry, type PolicyKey, protocolNumbers } from '#cilium/policy/map/policy-entry'

/** Resolves an identity column, which holds a number or labels. */
export type IdentityResolver = (text: string) => number | undefined

export function identityResolver(context: NodeContext): IdentityResolver {
  const numbers = new Map(
    [...labelsByNumber(context)].map(([number, labels]) => [labels.map(printLabel).join(';'), number]),
  )
  return (text) => {
    if (/^\d+$/.test(text)) return Number(text)
    if (text === 'ANY' || text === 'reserved:unknown') return 0
    const labels = text.split(';').filter((label) => !label.startsWith('fqdn:'))
    if (labels.includes('reserved:host')) return identityNumbers.host
    return numbers.get(text.includes('cidr:') ? labels.join(';') : text)
  }
}

export function identityText({ key }: ParsedEntry): string {
  return key.slice(key.indexOf(' ') + 1, key.lastIndexOf(' '))
}

/** Undefined if the identity or the port cannot be resolved. */
export function parseEntry(row: ParsedEntry, resolve: IdentityResolver): PolicyEntry | undefined {
  const { key, fields } = row
  const identity = resolve(identityText(row))
  const ports = parsePorts(key.slice(key.lastIndexOf(' ') + 1))
  if (identity === undefined || ports === undefined) return undefined
  return {
    key: { direction: key.startsWith('Ingress') ? 'ingress' : 'egress', identity, ...ports },
    isDeny: fields.verdict === 'Deny',
    ...(fields.proxy === 'yes' && { redirect: anyProxy }),
    auth: { type: Math.max(0, authNames.indexOf(fields.auth?.replace(/^test-/, '') ?? '')), isExplicit: false },
    priority: 0,
    origins: [],
  }
}

/** Removes what a dump does not show: which proxy an entry uses, and whether its authentication is explicit. */
export function asDumped(entry: PolicyEntry): PolicyEntry {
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
