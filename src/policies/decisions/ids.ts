/** The ids by which users decide items and connections. */

import { getOrAdd } from '#base/get-or-add'
import { memoize } from '#base/memoize'
import { printPortRange } from '#base/port-range'
import { ambientProbeAddresses } from '#flows/identify-peer'
import { istiodPort } from '#network/istio/membership'
import {
  type ClusterNeeds,
  type End,
  homeOf,
  keyOfNeed,
  type Need,
  type NeedEnds,
  namedEnd,
  namespacesOf,
  ownersOf,
  type Side,
  sides,
  type Widening,
  workloadEnd,
} from '#policies/needs/need'
import type { DecidedConnection } from '#policies/store/decisions'
import { theNodes } from '#policies/store/end-titles'
import { type ItemKind, itemId } from '#policies/store/item-id'
import { namespacesInSubject, parseTitledEnd } from '#policies/store/titled-ends'

/** The one id of a connection, from whichever end it is viewed. `change` tells apart the reasons for which it is unknown. */
export function idOfNeed(need: Need, kind: ItemKind = 'denied', change = ''): string {
  return itemId(kind, homeOf(need), need.key + change)
}

/**
 * Every id under which a decision about a connection can be stored. Each member of a series has one, until the record shows the series.
 * Releases before 0.8.0 stored one in the namespace of each end. A conversion keeps such an id, because it can lack the flows that map it.
 * `others` are further namespaces, for a need whose own are unknown.
 */
export function idsOfNeed(
  need: Need,
  kind: ItemKind = 'denied',
  change = '',
  others: Iterable<string> = [],
): readonly string[] {
  if (homeOf(need) === '') return idsIn(['', ...others], need, kind, change)
  const compute = (): readonly string[] => idsIn(namespacesOf(need), need, kind, change)
  return ownersOf(need).some(({ hasRuns }) => hasRuns) ? getOrAdd(idsOfRuns(need), kind + change, compute) : compute()
}

/** Caches the ids of a need, because an owner can have thousands of runs, each with an id. */
const idsOfRuns = memoize((_need: Need) => new Map<string, readonly string[]>())

function idsIn(namespaces: readonly string[], need: Need, kind: ItemKind, change: string): readonly string[] {
  const keys = [
    need.key,
    ...mergedKeysOf(need),
    ...formerProxyNeeds(need).map(keyOfNeed),
    ...membersOf(need.source).map((source) => keyOfNeed({ ...need, source })),
    ...membersOf(need.target).map((target) => keyOfNeed({ ...need, target })),
    ...(need.source.key === need.target.key ? membersOf(need.source) : []).map((end) =>
      keyOfNeed({ ...need, source: end, target: end }),
    ),
  ]
  return namespaces.flatMap((namespace) => keys.map((key) => itemId(kind, namespace, key + change)))
}

/** Returns the need of a mesh proxy as releases up to 0.9.0 stored it. They named its peer differently. */
export function formerProxyNeeds(need: Need): readonly NeedEnds[] {
  const { source, target, port, bundle } = need
  if (ambientProbeAddresses.includes(source.key)) {
    const nodes = { ...namedEnd(theNodes, 'moving'), title: `the node-local address ${source.key}` }
    return [{ ...need, source: nodes }]
  }
  if (port !== istiodPort || !bundle?.isStandard || target.owner === undefined) return []
  return [{ ...need, target: namedEnd(`app=istiod in ${target.owner.namespace}`, 'guess') }]
}

function mergedKeysOf(need: Need): readonly string[] {
  const [source, target] = [mergedEnd(need.source), mergedEnd(need.target)]
  return source || target ? [keyOfNeed({ ...need, source: source ?? need.source, target: target ?? need.target })] : []
}

/** The ends that the members of a series would be alone. */
export function membersOf(end: End): readonly End[] {
  const { namespace, kind, members = [], formerNames = [], childName, name: parent = '' } = end.owner ?? {}
  // The children of a pod once had its name as their title.
  return [...new Set([...members, ...formerNames, ...(childName === undefined ? [] : [parent])])].map((name) => ({
    ...end,
    key: `${namespace}/${kind}/${name}`,
    title: `${namespace}/${name}`,
  }))
}

/** Returns the end of which releases up to 0.9.0 took a workload to be a part. */
export function mergedEnd({ owner }: End): End | undefined {
  if (owner?.mergedName === undefined) return undefined
  const { namespace, kind, mergedName: name } = owner
  return workloadEnd({ ...owner, key: `${namespace}/${kind}/${name}`, name })
}

/** The needs of one line have the same result. It is the stored id only of a line whose words cannot name its connections. */
export function idOfAccess(need: Need, widening: Widening | undefined): string {
  const { source, target, protocol, bundle } = need
  if (widening === undefined || bundle?.widening === undefined) return idOfNeed(need)
  const { ports, peer, portSource } = bundle.widening
  if (ports === undefined || peer !== undefined || portSource === undefined) return idOfRange(need, bundle.key)
  // The key of a port range has the groups of its ends, on which a line must not depend.
  return idOfRange(need, `${source.key} ${target.key} ${protocol}${portSource === 'kernel' ? '' : ` ${ports.from}`}`)
}

/** The id that follows from the words of a set. `keys` are those of the workloads at its ends. */
export function idOfSet(set: DecidedConnection, keys: Readonly<Record<Side, string | undefined>>): string {
  const { port, endPort = port, protocol } = set
  const [source, target] = sides.map(
    (side) => keys[side] ?? (parseTitledEnd(set[side])?.kind === 'name' ? namedEnd(set[side], 'name').key : set[side]),
  )
  const ports = printPortRange({ from: port, to: endPort }, '-')
  return itemId('denied', namespacesInSubject(set)[0] ?? '', `${source} ${target} ${ports}/${protocol}`)
}

/** The ids that releases up to 0.14.0 stored in the line of a need's range. The second is that of a range that had grown. */
export function earlierIdsOfRange(need: Need): readonly string[] {
  const { widening } = need.bundle ?? {}
  if (widening === undefined) return []
  const id = idOfAccess(need, widening)
  return [id, itemId('denied', '', `${id} grown to ${widening.text}`)]
}

/** The ids under which still older releases named the range of a need in the comment of a rule. */
export function commentedIdsOfRange(need: Need): readonly string[] {
  const { bundle } = need
  if (bundle?.widening === undefined) return []
  return [idOfRange(need, bundle.key), itemId('denied', homeOf(need.standIn ?? need), bundle.key)]
}

function idOfRange(need: Need, key: string): string {
  return itemId('denied', homeOf(need), `${key} of ${ownersOf(need).map((owner) => owner.key)}`)
}

/** The id under which a declared name without flows is stored as needing no rule. */
export function idOfUnrecordedName(need: Need): string {
  return idOfNeed(need, 'unseen', ' not recorded')
}

/** The id of the choice that allows the internet in place of an item's recorded addresses. */
export function idOfInternetOffer(id: string): string {
  return itemId('denied', '', `internet ${id}`)
}

const needsById = memoize(
  ({ all }: ClusterNeeds) =>
    new Map([...all.values()].flatMap((need) => idsOfNeed(need).map((id) => [id, need] as const))),
)

export function needOfId({ clusterNeeds }: { readonly clusterNeeds: ClusterNeeds }, id: string): Need | undefined {
  return needsById(clusterNeeds).get(id)
}
