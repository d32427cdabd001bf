/** Finds the probes of the kubelet among the connections that pods get from their own nodes. */

import { groupBy } from '#base/group-by'
import { microsPerSecond } from '#flows/instant'
import type { ObservedConnection } from '#policies/record/gather-flows'
import { ownerOfPod, type PodOwner, type PodOwners } from '#policies/record/pod-owners'
import { countUse } from './count-use'

/** A probe comes at least this often. */
const maxPeriodMicros = 120 * microsPerSecond
/** The time that the first new pod can need after the last old one has ended. */
const maxHandoverMicros = 600 * microsPerSecond
const minProbes = 10

export function findProbes(
  fromOwnNode: readonly ObservedConnection[],
  owners: PodOwners,
  probePortsOf: (owner: PodOwner) => readonly number[] | undefined,
): ReadonlySet<ObservedConnection> {
  // A refusal deletes the conntrack entry, so a pod's refused call to its own Service keeps the address of its node.
  const probes = new Set(fromOwnNode.filter(({ isAllowed }) => !isAllowed))
  const byOwner = groupBy(
    fromOwnNode.filter(({ isAllowed }) => isAllowed),
    ({ own }) => (own.namespace === null ? undefined : ownerOfPod(owners, { ...own, namespace: own.namespace })),
  )
  for (const [owner, facts] of byOwner) {
    const ports = (owner && probePortsOf(owner)) ?? []
    const byPort = groupBy(facts, ({ port }) => port)
    for (const [port, own] of byPort)
      if (ports.includes(port) || ports.some((next) => hasMoved(own, byPort.get(next) ?? [])))
        for (const fact of own) probes.add(fact)
  }
  return probes
}

/** The objects have only the present probes. An earlier one was as frequent as a probe is, and ended after a present one began. */
function hasMoved(earlier: ObservedConnection[], present: ObservedConnection[]): boolean {
  const old = countUse([{ facts: earlier }])
  const next = countUse([{ facts: present }])
  if (old === undefined || next === undefined || old.count < minProbes) return false
  const period = (old.lastSeen - old.firstSeen) / old.count
  const isReplaced =
    next.firstSeen > old.firstSeen + maxPeriodMicros && next.firstSeen < old.lastSeen + maxHandoverMicros
  return period <= maxPeriodMicros && isReplaced && next.lastSeen - old.lastSeen > 3 * period
}
