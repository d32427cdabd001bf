/**
 * CIDR identities. Each node allocates one per prefix that a policy names, and an address gets that of its longest prefix.
 * Mirrors pkg/ipcache and pkg/labels/cidr, Cilium 1.18.
 */
import { compareIp, type Ip } from '#base/ip'
import { containsIp, type Prefix, printPrefix } from '#base/prefix'
import type { Identity } from './identities'
import { type Label, type LabelSet, labelSet, reservedLabel } from './label'
import { firstLocalIdentity } from './numbers'

export type PrefixIdentity = Identity & {
  readonly prefix: Prefix
  /** The DNS names for which the address was learned. */
  readonly names: readonly string[]
}

export type PrefixTable = {
  readonly isDualStack: boolean
  /** Sorted with the longest prefix first. */
  readonly identities: readonly PrefixIdentity[]
}

/** A prefix with its additional names and labels. */
export type CidrIdentityInput = {
  readonly prefix: Prefix
  readonly names?: readonly string[]
  /** `cidrgroup:` labels, and `reserved:kube-apiserver` for an API server outside the cluster. */
  readonly labels?: readonly Label[]
}

export function allocateCidrIdentities(facts: readonly CidrIdentityInput[], isDualStack: boolean): PrefixTable {
  const merged = new Map<string, { prefix: Prefix; names: Set<string>; labels: Label[] }>()
  for (const { prefix, names = [], labels = [] } of facts) {
    const key = printPrefix(prefix)
    const entry = merged.get(key) ?? { prefix, names: new Set<string>(), labels: [] }
    merged.set(key, entry)
    for (const name of names) entry.names.add(name)
    entry.labels.push(...labels)
  }
  const inOrder = [...merged.values()]
    .filter(({ prefix }) => prefix.length > 0)
    .sort((a, b) => compareIp(a.prefix.ip, b.prefix.ip) || a.prefix.length - b.prefix.length)
  const identities = inOrder.map(({ prefix, names, labels }, index) => ({
    number: firstLocalIdentity + index,
    labels: prefixLabels(prefix, isDualStack, labels),
    prefix,
    names: [...names].sort(),
  }))
  return { isDualStack, identities: identities.sort((a, b) => b.prefix.length - a.prefix.length) }
}

/** Labels cannot contain colons, so IPv6 addresses use dashes. */
export function prefixLabels(prefix: Prefix, isDualStack: boolean, added: readonly Label[] = []): LabelSet {
  const key = printPrefix(prefix).replaceAll(':', '-').replace(/^-/, '0-').replace('-/', '-0/')
  const cidr = { source: 'cidr', key, value: '' }
  return labelSet([cidr, reservedLabel(worldLabelOf(prefix.ip, isDualStack)), ...added])
}

export function worldLabelOf(ip: Ip, isDualStack: boolean): 'world' | 'world-ipv4' | 'world-ipv6' {
  if (!isDualStack) return 'world'
  return ip.family === 'ipv4' ? 'world-ipv4' : 'world-ipv6'
}

/** Returns undefined for an address with the plain world identity. */
export function identityOfAddress(table: PrefixTable, ip: Ip): PrefixIdentity | undefined {
  return table.identities.find(({ prefix }) => containsIp(prefix, ip))
}
