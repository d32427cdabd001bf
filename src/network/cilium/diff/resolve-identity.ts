/** Maps the identity column of a dump, which holds a number or labels, to the identities of the model. */
import { getOrAdd } from '#base/get-or-add'
import { containsPrefix, type Prefix, parsePrefixOrIp, printPrefix } from '#base/prefix'
import { printLabel } from '#network/cilium/identities/label'
import { reservedIdentityNumbers } from '#network/cilium/identities/numbers'
import type { PrefixIdentity } from '#network/cilium/identities/prefix-identities'
import { labelsByIdentity } from '#network/cilium/maps/dump/dump-policy-maps'
import type { NodeContext } from '#network/cilium/maps/node-context'

/**
 * Returns the computed identities for a dumped one. There can be several, because a node gives one identity to all
 * prefixes with the same labels.
 */
export type IdentityResolver = (text: string) => readonly number[]

const groupLabel = 'cidrgroup:io.cilium.policy.cidrgroupname/'
const apiServerLabel = 'reserved:kube-apiserver'

export function createIdentityResolver(context: NodeContext): IdentityResolver {
  const numbers = new Map(
    [...labelsByIdentity(context)].map(([number, labels]) => [labels.map(printLabel).join(';'), number]),
  )
  const prefixes = prefixResolver(context)
  const resolve: IdentityResolver = (text) => {
    if (/^\d+$/.test(text)) return [Number(text)]
    if (text === 'ANY' || text === 'reserved:unknown') return [0]
    const labels = text.split(';')
    if (labels.includes('reserved:host')) return [reservedIdentityNumbers.host]
    const exact = numbers.get(
      text.includes('cidr:') ? labels.filter((one) => !one.startsWith('fqdn:')).join(';') : text,
    )
    return [...new Set([...(exact === undefined ? [] : [exact]), ...prefixes(labels)])]
  }
  const cache = new Map<string, readonly number[]>()
  return (text) => getOrAdd(cache, text, () => resolve(text))
}

/**
 * An API server address or a member of a CiliumCIDRGroup has no `cidr:` label of its own. It inherits that of the nearest
 * prefix that a policy names, and a prefix inherits the labels of the groups around it (pkg/ipcache/metadata.go).
 */
function prefixResolver({ cluster, identities }: NodeContext): (labels: readonly string[]) => readonly number[] {
  const all = identities.prefixes.identities
  const groups = new Map(
    [...cluster.cidrGroups.values()].map(({ meta, cidrs }) => [
      meta.name,
      cidrs.flatMap(({ text }) => parsePrefixOrIp(text) ?? []),
    ]),
  )
  const members = new Set([...groups.values()].flat().map(printPrefix))
  const isApiServer = ({ labels }: PrefixIdentity): boolean => labels.labels.map(printLabel).includes(apiServerLabel)
  const cidrLabelOf = ({ labels }: PrefixIdentity): string | undefined =>
    labels.labels.map(printLabel).find((label) => label.startsWith('cidr:'))
  const mayInherit = (one: PrefixIdentity): boolean => isApiServer(one) || members.has(printPrefix(one.prefix))
  /** The `cidr:` labels that a prefix can have, where undefined means none. `all` has the longest prefixes first. */
  const cidrLabelsOf = (prefix: Prefix): readonly (string | undefined)[] => {
    const around = all.filter((other) => containsPrefix(other.prefix, prefix))
    const named = around.findIndex((other) => !mayInherit(other))
    return named < 0 ? [...around.map(cidrLabelOf), undefined] : around.slice(0, named + 1).map(cidrLabelOf)
  }
  return (labels) => {
    const names = labels.filter((label) => label.startsWith(groupLabel)).map((label) => label.slice(groupLabel.length))
    const wantsApiServer = labels.includes(apiServerLabel)
    if (!labels.some((label) => label.startsWith('reserved:world')) || (names.length === 0 && !wantsApiServer))
      return []
    const cidr = labels.find((label) => label.startsWith('cidr:'))
    return all
      .filter((one) => isApiServer(one) === wantsApiServer)
      .filter(({ prefix }) => names.every((name) => groups.get(name)?.some((member) => containsPrefix(member, prefix))))
      .filter(({ prefix }) => cidrLabelsOf(prefix).includes(cidr))
      .map(({ number }) => number)
  }
}
