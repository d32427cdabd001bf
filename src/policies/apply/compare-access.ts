/** Lists the connections that an apply opens and closes among the known workloads, and those that it would open on the way. */

import { getOrAdd } from '#base/get-or-add'
import { invariant } from '#base/invariant'
import { printConnections } from '#network/policy/connection-text'
import { intersectPortTables, type PortRanges } from '#network/policy/evaluate/connection-set'
import type { PortTable } from '#network/policy/evaluate/port-segments'
import type { PolicyIndex } from '#network/policy/evaluate/prepare-policies'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { Cluster } from '#objects/model/cluster'
import type { Pod } from '#objects/model/pod'
import { directions } from '#policies/access/access'
import { subtractPorts, unitePorts } from '#policies/patterns/port-sets'
import type { DecidedConnection } from '#policies/store/decisions'
import {
  addressesSeenBy,
  endOfPods,
  forgetPairs,
  hasOneOf,
  type KnownEnd,
  knownWorkloads,
  policiesOfEnd,
  tablesOf,
} from './known-ends'

export type PairChange = { readonly client: string; readonly server: string; readonly ports: string }

/** `listed` has the first pairs. Those of a denial lead, because a person denies a call that has happened. */
export type PairChanges = { readonly count: number; readonly listed: readonly PairChange[] }

/** One version denies it only at the client, and the other only at the server. */
export type CrossedPair = PairChange & { readonly closingNamespace: string; readonly openingNamespace: string }

export type AccessComparison = {
  readonly opens: PairChanges
  readonly closes: PairChanges
  readonly crossed: readonly CrossedPair[]
  /** The namespaces whose pods start to deny a connection that works now. */
  readonly closingNamespaces: readonly string[]
}

const maxListedPairs = 1000

/** `changed` has the keys of the policies that differ between the versions. The `awaited` pods have no traffic to lose. */
export function compareAccess(
  cluster: Cluster,
  versions: readonly [before: PolicyIndex, after: PolicyIndex],
  changed: ReadonlySet<string>,
  awaited: readonly Pod[],
  denials: readonly DecidedConnection[],
): AccessComparison {
  const awaitedEnds = awaited.map((pod) => endOfPods(`${pod.meta.namespace}/${pod.meta.name}`, [pod], versions))
  const workloads = [...knownWorkloads(cluster, versions), ...awaitedEnds]
  const affectedIn = (direction: Direction): ReadonlySet<KnownEnd> =>
    new Set(workloads.filter((end) => hasOneOf(policiesOfEnd(versions, end, direction), changed)))
  const affected = { ingress: affectedIn('ingress'), egress: affectedIn('egress') }
  const { add, result } = collectPairs(versions, new Set(awaitedEnds), matchDenials(denials, workloads))
  for (const client of workloads) {
    const isAffected = affected.egress.has(client)
    for (const server of isAffected ? workloads : affected.ingress) add(client, server)
    if (isAffected || affected.ingress.size > 100) forgetPairs(versions)
  }
  for (const direction of directions)
    for (const end of affected[direction])
      for (const addresses of addressesSeenBy(versions, end, direction))
        if (direction === 'egress') add(end, addresses)
        else add(addresses, end)
  return result()
}

type PairTest = (client: KnownEnd, server: KnownEnd) => boolean

/** An end of a denial that is not a workload stands for every outside address. That affects only the order of a list. */
function matchDenials(denials: readonly DecidedConnection[], workloads: readonly KnownEnd[]): PairTest {
  const names = new Set(workloads.map(({ name }) => name))
  const keyOf = (...ends: readonly string[]): string => ends.map((end) => (names.has(end) ? end : 'outside')).join(' ')
  const denied = new Set(denials.map(({ source, target }) => keyOf(source, target)))
  return (client, server) => denied.size > 0 && denied.has(keyOf(client.name, server.name))
}

type Collector = { readonly add: (client: KnownEnd, server: KnownEnd) => void; readonly result: () => AccessComparison }

function collectPairs(versions: readonly PolicyIndex[], awaited: ReadonlySet<KnownEnd>, isDenied: PairTest): Collector {
  const lists = { opens: { count: 0, listed: [] as PairChange[] }, closes: { count: 0, listed: [] as PairChange[] } }
  const denied: PairChange[] = []
  const crossed: CrossedPair[] = []
  const closing = new Set<string>()
  const outcomes = new Map<string, PortChanges>()
  const outcomeOf = (tables: readonly PortTable[]): PortChanges =>
    getOrAdd(outcomes, tables.map(({ id }) => id).join(), () => compareTables(tables))

  function add(client: KnownEnd, server: KnownEnd): void {
    const found = client.members.flatMap((from) =>
      server.members.map((to) =>
        outcomeOf([...tablesOf(versions, 'ingress', to, from), ...tablesOf(versions, 'egress', from, to)]),
      ),
    )
    const pairWith = (ports: PortRanges): PairChange => ({
      client: client.name,
      server: server.name,
      ports: printConnections({ allowed: ports, unknown: new Map() }),
    })
    const isAwaited = awaited.has(client) || awaited.has(server)
    for (const name of isAwaited ? (['opens'] as const) : (['opens', 'closes'] as const)) {
      const ports = found.map((outcome) => outcome[name]).reduce(unitePorts)
      if (ports.size === 0 || client === server) continue
      lists[name].count++
      const listed = name === 'closes' && isDenied(client, server) ? denied : lists[name].listed
      if (listed.length < maxListedPairs) listed.push(pairWith(ports))
    }
    if (isAwaited) return
    const namespaces = { ingress: server.namespace, egress: client.namespace }
    for (const { closesAt, crossesAt } of found)
      for (const direction of directions) {
        if (closesAt[direction]) closing.add(namespaces[direction])
        if (crossesAt[direction].size === 0 || crossed.length === maxListedPairs) continue
        const openingNamespace = namespaces[direction === 'ingress' ? 'egress' : 'ingress']
        crossed.push({ ...pairWith(crossesAt[direction]), closingNamespace: namespaces[direction], openingNamespace })
      }
  }

  function result(): AccessComparison {
    const closes = { ...lists.closes, listed: [...denied, ...lists.closes.listed].slice(0, maxListedPairs) }
    return { opens: lists.opens, closes, crossed, closingNamespaces: [...closing].sort() }
  }
  return { add, result }
}

type PortChanges = Readonly<Record<'opens' | 'closes', PortRanges>> & {
  readonly closesAt: Readonly<Record<Direction, boolean>>
  /** By the direction that the new version denies. */
  readonly crossesAt: Readonly<Record<Direction, PortRanges>>
}

function compareTables([oldIngress, newIngress, oldEgress, newEgress]: readonly PortTable[]): PortChanges {
  invariant(oldIngress && newIngress && oldEgress && newEgress, 'each direction has two versions')
  const [before, after] = [openPorts(oldIngress, oldEgress), openPorts(newIngress, newEgress)]
  const [withNewIngress, withNewEgress] = [openPorts(newIngress, oldEgress), openPorts(oldIngress, newEgress)]
  const allowedBefore = intersectPortTables(oldIngress, oldEgress).allowed
  const allowedAfter = intersectPortTables(newIngress, newEgress).allowed
  const either = unitePorts(before, after)
  return {
    // A rule for a name leaves the verdict on every address unknown, and is listed by its name.
    opens: subtractPorts(allowedAfter, allowedBefore),
    closes: subtractPorts(allowedBefore, after),
    closesAt: {
      ingress: subtractPorts(before, withNewIngress).size > 0,
      egress: subtractPorts(before, withNewEgress).size > 0,
    },
    crossesAt: { ingress: subtractPorts(withNewEgress, either), egress: subtractPorts(withNewIngress, either) },
  }
}

/** A port whose verdict is unknown may be open. */
export function openPorts(ingress: PortTable, egress: PortTable): PortRanges {
  const { allowed, unknown } = intersectPortTables(ingress, egress)
  return unitePorts(allowed, unknown)
}
