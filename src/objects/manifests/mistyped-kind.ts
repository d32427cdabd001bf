/** Recognizes a `kind` that an API group of network policies does not have. The API server rejects such an object. */

import { closestNames } from '#base/closest-name'
import { calicoGroups } from '#objects/model/calico'
import { kindTable } from './kind-table'

/** The first of `kinds` is the usual policy. Unless `isComplete`, the group also has other kinds, which change with its releases. */
type PolicyGroup = { readonly kinds: readonly [string, ...string[]]; readonly isComplete?: true }

const calico: PolicyGroup = {
  kinds: ['NetworkPolicy', 'GlobalNetworkPolicy', 'NetworkSet', 'GlobalNetworkSet', 'Tier'],
}

const policyGroups: ReadonlyMap<string, PolicyGroup> = new Map<string, PolicyGroup>([
  [
    'networking.k8s.io',
    {
      kinds: ['NetworkPolicy', 'Ingress', 'IngressClass', 'IPAddress', 'ServiceCIDR', 'ClusterCIDR'],
      isComplete: true,
    },
  ],
  [
    'policy.networking.k8s.io',
    { kinds: ['ClusterNetworkPolicy', 'AdminNetworkPolicy', 'BaselineAdminNetworkPolicy'], isComplete: true },
  ],
  ['cilium.io', { kinds: ['CiliumNetworkPolicy', 'CiliumClusterwideNetworkPolicy', 'CiliumCIDRGroup'] }],
  ['networking.gke.io', { kinds: ['FQDNNetworkPolicy'] }],
  ['networking.k8s.aws', { kinds: ['ApplicationNetworkPolicy', 'ClusterNetworkPolicy'] }],
  ...calicoGroups.map((group) => [group, calico] as const),
])

/**
 * Returns the kind that was probably meant, or undefined if the group can have this one.
 * A list, a placeholder and a supported kind with a wrong `apiVersion` are not mistyped.
 */
export function intendedKindOf(kind: string, apiVersion: string): string | undefined {
  const group = policyGroups.get(apiVersion.split('/')[0] ?? '')
  if (group === undefined || group.kinds.includes(kind) || kindTable.has(kind) || /List$|[{$]/.test(kind))
    return undefined
  const byLowercase = new Map(group.kinds.map((one) => [one.toLowerCase(), one]))
  const typed = kind.normalize('NFKC').toLowerCase()
  const [closest = ''] = closestNames(typed, byLowercase.keys())
  const isImpossible = group.isComplete || !/^[A-Z][A-Za-z\d]*$/.test(kind)
  return byLowercase.get(typed) ?? byLowercase.get(closest) ?? (isImpossible ? group.kinds[0] : undefined)
}

/** Returns the intended kinds of a file's mistyped objects, without parsing it. An `apiVersion` belongs to the nearest `kind`. */
export function intendedKindsIn(text: string): readonly string[] {
  if (![...policyGroups.keys()].some((group) => text.includes(group))) return []
  return text.split(/^---/m).flatMap((document) => {
    const fields = [
      ...document.replaceAll(/^[ \t]*#.*/gm, '').matchAll(/\b(apiVersion|kind)["']?:[ \t]*["']?([^"',}#\r\n]+)/g),
    ]
    return fields.flatMap((own, at) => {
      const [, key, apiVersion = ''] = own
      if (key !== 'apiVersion') return []
      const [nearest] = fields
        .slice(Math.max(at - 1, 0), at + 2)
        .filter((field) => field[1] === 'kind')
        .sort((a, b) => gapBetween(a, own) - gapBetween(b, own))
      const kind = nearest?.[2]?.trim()
      return kind ? (intendedKindOf(kind, apiVersion) ?? []) : []
    })
  })
}

/** Returns the number of characters between two matches. */
function gapBetween(a: RegExpExecArray, b: RegExpExecArray): number {
  return a.index > b.index ? gapBetween(b, a) : b.index - a.index - a[0].length
}
