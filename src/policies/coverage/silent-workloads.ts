/** Evaluates policies for the workloads that have no flows, such as a job that did not run. */
import type { Finding } from '#base/finding'
import { groupBy } from '#base/group-by'
import { compareText, joinWithLimit, pluralize } from '#base/text'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { selectRules } from '#network/policy/evaluate/select-rules'
import { type PodOwner, printOwner } from '#policies/record/pod-owners'
import { endpointOfOwner } from '#policies/record/revisions'
import type { PodInventory } from '#policies/record/select-pods'

export type PolicyChange = {
  readonly before?: PolicyIndex
  readonly after: PolicyIndex
  /** The workloads that may be closed to a client, the most likely first. */
  readonly servers: readonly PodOwner[]
}

const [maxNamed, maxServers] = [20, 3]

/**
 * Names the silent workloads that lose all access to a server of their namespace. A workload elsewhere could be a client
 * too, but nothing suggests that it is.
 */
export function describeCutOff(
  inventory: PodInventory,
  { before, after, servers }: PolicyChange,
  isUnrecorded: (owner: PodOwner) => boolean = isSilent,
): readonly Omit<Finding, 'code' | 'severity'>[] {
  const byNamespace = groupBy(servers, ({ namespace }) => namespace)
  const silent = [...inventory.byKey.values()]
    .filter((one) => byNamespace.has(one.namespace) && one.running.size > 0 && !one.isHostNetwork && isUnrecorded(one))
    .sort((a, b) => Number(b.isScheduled) - Number(a.isScheduled) || compareText(a.key, b.key))
  const isClosed = (policyIndex: PolicyIndex, client: PodOwner, server: PodOwner): boolean => {
    const [peer, subject] = [
      endpointOfOwner(inventory, policyIndex, client).of,
      endpointOfOwner(inventory, policyIndex, server).of,
    ]
    const { policies, matched } = selectRules(policyIndex, 'ingress', { subject, peer, locality: 'apart' })
    return policies.some(({ isolates }) => isolates) && matched.length === 0
  }
  const found: Omit<Finding, 'code' | 'severity'>[] = []
  for (const [place, owner] of silent.entries()) {
    if (found.length === maxNamed) {
      const rest = silent.slice(place).map(printOwner)
      return [
        ...found,
        {
          message: `${pluralize(rest.length, 'other workload')} without flows may be cut off too: ${joinWithLimit(rest)}`,
        },
      ]
    }
    const { kind, namespace, name, isScheduled } = owner
    const closed = (byNamespace.get(namespace) ?? []).filter(
      (server) =>
        server !== owner &&
        !server.isHostNetwork &&
        isClosed(after, owner, server) &&
        !(before && isClosed(before, owner, server)),
    )
    if (closed.length === 0) continue
    const reason = isScheduled ? 'it did not run in the recorded period' : 'it has no recorded flows'
    found.push({
      message: `${reason}, and the policies would deny its connections to ${joinWithLimit(
        closed.map((one) => `${namespace}/${one.name}`),
        maxServers,
      )}`,
      hint: `record until it has ${isScheduled ? 'run' : 'been used'}, or add rules for it`,
      object: { kind, namespace, name },
    })
  }
  return found
}

/** A lack of flows is evidence only if the workload ran and was captured. */
export function isSilent({ isRecorded, isPeer, captured }: PodOwner): boolean {
  return !isRecorded && !isPeer && captured.length === 0
}
