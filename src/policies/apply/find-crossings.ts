/** Finds the connections that one version denies only at the client, and the other only at the server. It compares selectors, so it covers every pod that can exist. */

import { groupBy } from '#base/group-by'
import { memoize, once } from '#base/memoize'
import { allConnectionsLabel } from '#network/policy/connection-text'
import { labelsOfNamespace } from '#network/policy/matrix/exposure'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { Cluster } from '#objects/model/cluster'
import type { Labels } from '#objects/model/meta'
import { matchesSelector } from '#objects/model/selector'
import type { Access, AccessEnd, SelectedPods } from '#policies/access/access'
import { allPorts, everyone, namespaceOfEnd, podsIn, rangeEnds, subjectSideOf } from '#policies/access/access'
import { accessOf } from '#policies/access/access-of'
import { printAccessPorts } from '#policies/access/access-text'
import { beyond, containsEnd } from '#policies/access/beyond'
import { sharesAddresses } from '#policies/access/overlap'
import { oppositeOf } from '#policies/assessment/baselines'
import type { CrossedPair } from './compare-access'
import { findUncovered, intersectPodAccess, type PodAccess } from './find-uncovered'
import { editablePolicyOf, isolatedIn, isolatedNamespaces } from './policy-effect'
import type { PolicyObject } from './policy-object'

export type PolicyVersions = {
  readonly cluster: Cluster
  readonly before: readonly PolicyObject[]
  readonly after: readonly PolicyObject[]
  /** False if no CIDR matches a pod, as under Cilium. */
  readonly seesPodAddresses: boolean
}

/**
 * Yields one example for each pair of namespaces. `closing` is the direction in which the new version denies it.
 * Deny rules need no search, because a new one is written first, and an old one is deleted last.
 */
export function* findCrossings(versions: PolicyVersions, closing: Direction): Generator<CrossedPair, undefined> {
  const { cluster, before, after } = versions
  const opening = oppositeOf(closing)
  // A crossed connection has none of these rules. So a line with its rule at both ends needs no search.
  const covered = once(() =>
    [...rulesOf(after, closing), ...rulesOf(before, opening)].map((rule) => ({ ...rule, direction: undefined })),
  )
  const losses = surplusOf(cluster, [before, after], closing, covered)
  const gains = losses.size === 0 ? losses : surplusOf(cluster, [after, before], opening, covered)
  const mayHavePods = testForPods(versions)
  for (const [closingNamespace, lost] of losses)
    for (const [openingNamespace, gained] of gains) {
      const [client, server] =
        closing === 'egress' ? [closingNamespace, openingNamespace] : [openingNamespace, closingNamespace]
      const labels = { client: labelsOfNamespace(cluster, client), server: labelsOfNamespace(cluster, server) }
      const found = findShared(lost, gained, {
        possible: (access) => betweenPods(access, labels, mayHavePods),
        certain: (access) => betweenPods(access, labels, (end) => containsEnd(end, podsIn('*'))),
      })
      if (found === undefined) continue
      yield {
        client: describePod(client, found.client),
        server: describePod(server, found.server),
        ports: found.ports.some(({ kind }) => kind === 'all') ? allConnectionsLabel : printAccessPorts(found.ports),
        closingNamespace,
        openingNamespace,
      }
    }
}

/** What the pods of one namespace allow in one version, and deny in the other: the `parts`, without the `allowed`. */
type Surplus = {
  /** The access of a part without a rule is allowed because no policy isolates its pods. */
  readonly parts: readonly { readonly access: Access; readonly except: readonly Access[] }[]
  /** All access of the pods that the denying version isolates. */
  readonly isolated: readonly Access[]
  readonly allowed: () => readonly Access[]
}

function surplusOf(
  cluster: Cluster,
  [allowing, denying]: readonly [readonly PolicyObject[], readonly PolicyObject[]],
  direction: Direction,
  covered: () => readonly Access[],
): ReadonlyMap<string, Surplus> {
  const side = subjectSideOf({ direction })
  const [own, other] = [onlyIn(allowing, denying), onlyIn(denying, allowing)]
  const changed = rulesOf(own, direction)
  const rules = groupBy(changed.length === 0 ? [] : beyond(changed, covered()), (rule) => namespaceOfEnd(rule[side]))
  const named = [...rules.keys()].flatMap((name) => name ?? [...cluster.namespaces.keys()])
  const surplus = new Map<string, Surplus>()
  for (const namespace of new Set([...named, ...isolatedNamespaces(cluster, other)])) {
    const accessIsolatedBy = (policies: readonly PolicyObject[]): readonly Access[] => {
      const ends = isolatedIn(cluster, policies, namespace, direction).map((pods) => podsIn(namespace, pods))
      const whole = ends.find((end) => containsEnd(end, podsIn(namespace)))
      return (whole ? [whole] : ends).map((end) => ({
        client: everyone,
        server: everyone,
        ports: [allPorts],
        [side]: end,
      }))
    }
    const [isolated, except] = [accessIsolatedBy(denying), accessIsolatedBy(allowing)]
    const parts = [
      ...[namespace, undefined].flatMap((name) => rules.get(name) ?? []).map((access) => ({ access, except: [] })),
      ...beyond(accessIsolatedBy(other), except).map((access) => ({ access, except })),
    ]
    const allowed = once(() =>
      rulesOf(
        denying.filter((policy) => [namespace, ''].includes(policy.namespace)),
        direction,
      ),
    )
    if (parts.length > 0 && isolated.length > 0) surplus.set(namespace, { parts, isolated, allowed })
  }
  return surplus
}

function onlyIn(policies: readonly PolicyObject[], others: readonly PolicyObject[]): readonly PolicyObject[] {
  const shared = new Set(others)
  return policies.filter((policy) => !shared.has(policy))
}

function rulesOf(policies: readonly PolicyObject[], direction: Direction): readonly Access[] {
  return accessOf(policies.flatMap((policy) => editablePolicyOf(policy) ?? [])).filter(
    (rule) => rule.direction === direction,
  )
}

/** Each limits some access to the pods of two namespaces. They differ for an end that only may have pods, such as a CIDR. */
type PodViews = Readonly<Record<'possible' | 'certain', (access: Access) => readonly PodAccess[]>>

function findShared(
  first: Surplus,
  second: Surplus,
  { possible, certain }: PodViews,
): ReturnType<typeof findUncovered> {
  const [firstParts = [], secondParts = []] = [first, second].map(({ parts, isolated }) =>
    parts.flatMap(({ access, except }) =>
      possible(access).flatMap((own) =>
        isolated.flatMap(possible).flatMap((one) => intersectPodAccess(own, one).map((part) => ({ part, except }))),
      ),
    ),
  )
  const allowed = once(() => [...first.allowed(), ...second.allowed()].flatMap(certain))
  for (const one of firstParts)
    for (const other of secondParts)
      for (const shared of intersectPodAccess(one.part, other.part)) {
        const found = findUncovered(shared, [...[...one.except, ...other.except].flatMap(certain), ...allowed()])
        if (found !== undefined) return found
      }
  return undefined
}

function betweenPods(
  access: Access,
  namespaces: Readonly<Record<'client' | 'server', Labels>>,
  hasAllPods: (end: AccessEnd) => boolean,
): readonly PodAccess[] {
  const [client, server] = (['client', 'server'] as const).map((side): SelectedPods | undefined => {
    const end = access[side]
    if (end.kind !== 'pods') return hasAllPods(end) ? podsIn('*') : undefined
    return matchesSelector(end.namespaces, namespaces[side]) ? podsIn('*', end.pods) : undefined
  })
  return client && server ? [{ client, server, ports: access.ports }] : []
}

/** A new pod can get any address of the pod network. */
function testForPods({ cluster, seesPodAddresses }: PolicyVersions): (end: AccessEnd) => boolean {
  const podNetwork = once(() =>
    rangeEnds([
      ...[...cluster.nodes.values()].flatMap(({ podCIDRs }) => podCIDRs),
      ...[...cluster.pods.values()].flatMap(({ hostNetwork, podIPs }) => (hostNetwork ? [] : podIPs)),
    ]),
  )
  return memoize(
    (end: AccessEnd) =>
      end.kind === 'other' ||
      containsEnd(end, podsIn('*')) ||
      (end.kind === 'range' && seesPodAddresses && podNetwork().some((range) => sharesAddresses(end, range))),
  )
}

function describePod(namespace: string, labels: Labels): string {
  const pairs = Object.entries(labels).map(([key, value]) => `${key}=${value}`)
  return `a new pod of ${namespace}${pairs.length === 0 ? '' : ` with ${pairs.join(',')}`}`
}
