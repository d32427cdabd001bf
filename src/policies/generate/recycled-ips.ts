/** Decides whether an unknown peer keeps the rule for its IP, when a later pod has that IP. */
import type { Finding } from '#base/finding'
import { groupBy } from '#base/group-by'
import { compareText, joinWithLimit } from '#base/text'
import type { KnownPod } from '#flows/directory'
import { connectedPort } from '#flows/intern-endpoints'
import type { Workload } from '#flows/ip-owner'
import type { ObservedFlow } from '#flows/observed-flow'
import { workloadKeyOf } from '#flows/pod-workload'
import { backendsOf } from '#flows/service-backends'
import { generateFinding } from '#policies/findings/generate-findings'
import {
  addFlowsToCollector,
  collectedConnections,
  type FlowCollector,
  type ObservedConnection,
  type RecycledFlow,
} from '#policies/record/gather-flows'
import { lastingWorkload } from '#policies/record/pod-owners'
import type { PodInventory } from '#policies/record/select-pods'
import { rulesOfPeer } from '#policies/rules/peer-rules'

/** `all` omits the rule for every recycled IP. A function says whether the current policies deny a flow. */
export type RecycledIpFilter = 'all' | ((flow: ObservedFlow) => boolean)

/**
 * Adds the held flows to the collector, except those whose rule would admit a pod that is denied today. Returns a finding
 * for each workload that loses a rule.
 */
export function settleRecycledIps(
  collector: FlowCollector,
  inventory: () => PodInventory,
  filter: RecycledIpFilter,
): { readonly findings: readonly Finding[]; readonly isOmitted: (fact: ObservedConnection) => boolean } {
  const held = collector.recycledFlows?.splice(0) ?? []
  if (held.length === 0) return { findings: [], isOmitted: () => false }
  const recorded = filter === 'all' ? new Set<string>() : recordedDenials(collector, inventory())
  const running = groupBy(
    collector.ends.index.pods
      .filter(({ isDead }) => !isDead)
      .flatMap((pod) => pod.addresses.map((ip) => ({ ip, pod }))),
    ({ ip }) => ip,
  )
  const isOmitted = ({ flow, own, address }: RecycledFlow): boolean =>
    filter === 'all' ||
    (running.get(address) ?? []).some(({ pod }) => {
      const key = connectionKey(own, pod, flow.direction === 'EGRESS', `${connectedPort(flow)}/${flow.protocol}`)
      return recorded.has(key) || filter(withPeer(flow, pod))
    })
  const omitted = new Set(held.filter(isOmitted))
  const kept = held.filter((one) => !omitted.has(one)).map(({ flow }) => flow)
  const direct = { ...collector, recycledFlows: undefined }
  addFlowsToCollector(direct, kept)
  const reason =
    filter === 'all'
      ? 'the recorded peer is unknown and the IP was reassigned'
      : 'the recorded peer is unknown, and the pod that has the IP now is denied today'
  const findings = [...groupBy(omitted, ({ own }) => keyOf(own)).values()].map((members) => {
    const [{ own }] = members
    const notes = [...new Set(members.map(({ note }) => note))].sort(compareText)
    return generateFinding('generate.recycled-ip', {
      message: `its policy has no rule for ${joinWithLimit(notes)}, because ${reason}`,
      hint: 'if that peer still needs access, add a rule with its labels',
      object: {
        ...lastingWorkload(own.workload ?? { kind: 'Pod', name: own.name }),
        namespace: own.namespace ?? '',
      },
    })
  })
  const keys = new Set(
    [...omitted].map(({ flow, own, address }) =>
      [keyOf(own), address, flow.direction === 'EGRESS', connectedPort(flow), flow.protocol].join(' '),
    ),
  )
  const hasKey = ({ own, peer: { identity }, isEgress, port, protocol }: ObservedConnection): boolean =>
    'address' in identity && keys.has([keyOf(own), identity.address, isEgress, port, protocol].join(' '))
  return { findings, isOmitted: hasKey }
}

type PodOfAddress = { readonly namespace: string | null; readonly name: string; readonly workload: Workload | null }

const keyOf = ({ namespace, workload, name }: PodOfAddress): string => workloadKeyOf(namespace ?? '', workload, name)

function connectionKey(own: PodOfAddress, peer: PodOfAddress, isEgress: boolean, port: string): string {
  return isEgress ? `${keyOf(own)} ${keyOf(peer)} ${port}` : `${keyOf(peer)} ${keyOf(own)} ${port}`
}

/** The connections between workloads that never succeeded. Most plugins drop silently, so any failure can be a denial. */
function recordedDenials(collector: FlowCollector, inventory: PodInventory): ReadonlySet<string> {
  const keysOf = (fact: ObservedConnection): readonly string[] => {
    const { identity } = fact.peer
    const peers =
      identity.kind === 'service' && identity.selector !== null
        ? backendsOf(inventory.index, identity.namespace, identity.selector)
        : identity.kind === 'pod'
          ? [identity]
          : []
    const ports = rulesOfPeer(inventory, identity, fact).flatMap((rule) => rule.ports)
    // A Service can name its target port, and usually has the same number itself.
    const numbers = new Set([fact.port, ...ports.map(({ port }) => port)])
    return peers.flatMap((peer) =>
      [...numbers].map((port) => connectionKey(fact.own, peer, fact.isEgress, `${port}/${fact.protocol}`)),
    )
  }
  const facts = [...collectedConnections(collector)]
  const failed = new Set(facts.filter(({ isAllowed }) => !isAllowed).flatMap(keysOf))
  if (failed.size > 0) for (const key of facts.filter(({ isAllowed }) => isAllowed).flatMap(keysOf)) failed.delete(key)
  return failed
}

function withPeer(flow: ObservedFlow, { namespace, name, uid, workload, labels }: KnownPod): ObservedFlow {
  return { ...flow, peer: { kind: 'pod', namespace, name, uid, workload, labels } }
}
