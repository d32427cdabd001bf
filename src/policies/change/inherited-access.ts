/** Finds the line of the base through which a workload that the change adds gets its access. */

import { memoize } from '#base/memoize'
import type { AccessEnd } from '#policies/access/access'
import { withGroupEnds } from '#policies/access/access-line'
import { selectsPod } from '#policies/assessment/assessed-access'
import { type PodOwner, printOwner } from '#policies/record/pod-owners'
import type { Change } from './assess-change'
import { changedWorkloads } from './changed-workloads'

/** Returns a function for the title of that line. It has none if both workloads are old, or if a new line has the pair. */
export function sharedLineFinder(change: Change): (client: PodOwner, server: PodOwner) => string | undefined {
  const { base, head, after } = change
  const added = new Set(changedWorkloads(change).added.map(printOwner))
  const selects = (ends: readonly AccessEnd[], owner: PodOwner): boolean =>
    ends.some((end) => selectsPod(end, after.lasting.endpointOf(owner).of))
  const linesOf = memoize((owner: PodOwner) =>
    head.decisions.access.lines
      .filter(({ verb }) => verb !== 'deny')
      .map(withGroupEnds)
      .filter(({ clients, servers }) => selects([...clients, ...servers], owner)),
  )
  const known = new Set(added.size === 0 ? [] : base.decisions.access.lines.map(({ id }) => id))
  return (client, server) => {
    const newcomer = [client, server].find((owner) => added.has(printOwner(owner)))
    const lines = (newcomer === undefined ? [] : linesOf(newcomer)).filter(
      ({ clients, servers }) => selects(clients, client) && selects(servers, server),
    )
    return lines.every(({ id }) => known.has(id)) ? lines[0]?.title : undefined
  }
}
