/** The kinds that are read from a live cluster, with their API groups and resource names. */

import { deployerKinds } from '#objects/manifests/deployer-kinds'
import { unsupportedPolicyKinds } from '#objects/manifests/gaps/foreign-policy'
import { kindTable } from '#objects/manifests/kind-table'
import { calicoKinds } from '#objects/manifests/kinds/calico/kinds'
import { platformKinds } from '#objects/manifests/platform-kinds'
import { referenceKindNames, referenceKinds } from '#objects/manifests/reference-kinds'
import { calicoGroups } from '#objects/model/calico'
import { platformConfigMaps } from '#objects/model/platforms'
import { trafficGroup } from '#objects/model/traffic-policy/traffic-policy'

export type ClusterKind = {
  readonly kind: string
  /** The current group comes first. The core group is the empty string. */
  readonly groups: readonly string[]
  /** The resource name in URLs and RBAC rules. */
  readonly resource: string
  readonly isNamespaced: boolean
  /** True if each API group has its own objects of this kind, and false if the groups are aliases for the same objects. */
  readonly hasOwnObjects: boolean
  /** Set for another project's kind, which is printed with its API group. */
  readonly isForeign?: boolean
  /** The kind is read only from clusters that serve one of these API groups. */
  readonly requiredGroups?: readonly string[]
  /** A role without this kind is not an error, and makes no verdict unknown. */
  readonly isOptional?: boolean
  readonly fieldSelector?: string
  /** Restricts the read to objects with these names. */
  readonly names?: readonly ObjectName[]
}

/** `namespace` is absent when the object can be in any namespace. */
export type ObjectName = { readonly name: string; readonly namespace?: string }

/** Only these ConfigMaps are read whole, because others may contain sensitive data. */
const configMaps: readonly ObjectName[] = [
  { name: 'kube-proxy', namespace: 'kube-system' },
  { name: 'coredns', namespace: 'kube-system' },
  { name: 'coredns-custom', namespace: 'kube-system' },
  { name: 'cilium-config' },
  { name: 'ip-masq-agent' },
]

export const clusterKinds: ReadonlyMap<string, ClusterKind> = new Map(
  [...kindTable].map(([kind, { groups, isNamespaced }]): [string, ClusterKind] => [
    kind,
    {
      kind,
      groups,
      resource: resourceOf(kind),
      isNamespaced,
      hasOwnObjects: groups.includes(trafficGroup),
      ...(kind === 'ConfigMap' && { names: configMaps }),
    },
  ]),
)

const calico = { hasOwnObjects: false, requiredGroups: calicoGroups }

/** Kinds by `Kind.group`: those that Calico needs, and the policies of projects that Portolan does not evaluate. */
export const unsupportedClusterKinds: ReadonlyMap<string, ClusterKind> = new Map(
  [
    ...[...calicoKinds].map(([kind, { isNamespaced, isPolicy }]) => ({
      ...calico,
      kind,
      groups: calicoGroups,
      isNamespaced,
      isForeign: isPolicy,
    })),
    { ...calico, kind: 'IPPool', groups: calicoGroups, isNamespaced: false, isOptional: true },
    { ...calico, kind: 'ServiceAccount', groups: [''], isNamespaced: true },
    ...unsupportedPolicyKinds.map(({ kind, groups, isNamespaced }) => ({
      kind,
      groups,
      isNamespaced,
      hasOwnObjects: false,
      isForeign: true,
    })),
  ].map((one) => [`${one.kind}.${one.groups[0]}`, { ...one, resource: resourceOf(one.kind) }]),
)

const optional = { hasOwnObjects: false, isOptional: true }

/** By the name that commands use. Each ConfigMap is separate, because a role can allow some and not others. */
export const optionalClusterKinds: ReadonlyMap<string, ClusterKind> = new Map([
  ...[...platformKinds].map(([kind, { groups, isNamespaced, fieldSelector }]): [string, ClusterKind] => [
    kind,
    {
      ...optional,
      kind,
      groups: groups.slice(0, 1),
      resource: resourceOf(kind),
      isNamespaced,
      ...(fieldSelector && { fieldSelector }),
    },
  ]),
  ...[...referenceKindNames].map(([kind, name]): [string, ClusterKind] => [
    name,
    {
      ...optional,
      kind,
      groups: referenceKinds.get(kind)?.groups ?? [],
      resource: resourceOf(kind),
      isNamespaced: true,
      hasOwnObjects: true,
    },
  ]),
  ...[...deployerKinds].map(([kind, { group }]): [string, ClusterKind] => [
    `${kind}.${group}`,
    { ...optional, kind, groups: [group], resource: resourceOf(kind), isNamespaced: true },
  ]),
  ...[...platformConfigMaps, { name: 'istio' }]
    .filter(({ name }) => !configMaps.some((one) => one.name === name))
    .map((one): [string, ClusterKind] => [
      `ConfigMap/${one.name}`,
      { ...optional, kind: 'ConfigMap', groups: [''], resource: 'configmaps', isNamespaced: true, names: [one] },
    ]),
])

/** Looks up kinds by name. `Kind/name` limits the read to that object, and unsupported kinds are ignored. */
export function kindsNamed(wanted: readonly string[]): readonly ClusterKind[] {
  const names = [...new Set(wanted.map((one) => one.split('/')[0] ?? ''))]
  const required = names.flatMap((name): readonly ClusterKind[] => {
    const kind = clusterKinds.get(name) ?? unsupportedClusterKinds.get(name)
    if (kind?.names === undefined) return kind === undefined ? [] : [kind]
    return [{ ...kind, names: kind.names.filter((one) => wanted.includes(`${name}/${one.name}`)) }]
  })
  return [...required, ...[...new Set(wanted)].flatMap((name) => optionalClusterKinds.get(name) ?? [])]
}

const localKinds: ReadonlySet<string> = new Set([
  ...['Pod', 'Service', 'EndpointSlice', 'Endpoints', 'Event', 'ServiceAccount', 'NetworkPolicy', 'CiliumEndpoint'],
  ...['Deployment', 'ReplicaSet', 'StatefulSet', 'Job', 'CronJob'],
])

/** Whether the objects are many and affect only their namespace. A route can claim any host, and a DaemonSet can be the network plugin. */
export function isLocalKind({ kind, isForeign }: ClusterKind): boolean {
  return isForeign !== true && localKinds.has(kind)
}

/** Whether one of the tables above has the kind in this API group. */
export function isListedKind(kind: string, group: string): boolean {
  return [...clusterKinds.values(), ...unsupportedClusterKinds.values()].some(
    (one) => one.kind === kind && one.groups.includes(group),
  )
}

/** Derives the resource name like apimachinery's UnsafeGuessKindToResource (pkg/api/meta/restmapper.go). */
function resourceOf(kind: string): string {
  const word = kind.toLowerCase()
  if (word === 'endpoints' || word.endsWith('params')) return word
  if (word.endsWith('s')) return `${word}es`
  return /[^a]y$/.test(word) ? `${word.slice(0, -1)}ies` : `${word}s`
}

/** Prints a resource as RBAC and kubectl do, such as `pods` or `networkpolicies.networking.k8s.io`. */
export function printResource({ resource, groups }: ClusterKind): string {
  const [group = ''] = groups
  return group === '' ? resource : `${resource}.${group}`
}

/** Returns a plural such as `Pods`, `NetworkPolicies` or `Endpoints`. */
export function pluralOf({ kind }: ClusterKind): string {
  if (kind === 'Endpoints') return kind
  if (kind.endsWith('s')) return `${kind}es`
  return kind.endsWith('y') ? `${kind.slice(0, -1)}ies` : `${kind}s`
}
