/** `target-port-moved`: a Service leads to another port of its pods, and a rule stays behind. Only a record could show that nothing used that rule. */

import { printRef } from '#base/finding'
import { hasPort } from '#base/port-range'
import type { KnownWorkload } from '#flows/directory'
import type { PeerOnPort } from '#network/policy/rules/split-rules'
import { keyOf } from '#objects/model/meta'
import { type Assessed, viewOf } from '#policies/assessment/namespace-view'
import { workloadsOf } from '#policies/files/deployed-objects'
import type { Item } from '#policies/items/item'
import { printOwner } from '#policies/record/pod-owners'
import { allowedPartsOf, keyOfAllowed } from '../allowed-parts'
import type { Change } from '../assess-change'
import { riskItem } from '../risk-item'
import { type ServicePort, samePortOf, successorOf, targetPortsAt } from '../service-pods'

/** `policies` have a rule for the port `from`, and none for the same peers on the port `to`. */
export type TargetPortMoved = {
  readonly kind: 'target-port-moved'
  readonly from: number
  readonly to: number
  readonly policies: readonly string[]
}

export function movedPortItems(change: Change, namespace: string): readonly Item<TargetPortMoved>[] {
  const { base, withObjects } = change
  if (!withObjects.has(namespace)) return []
  const services = base.deployed?.services.filter((service) => service.namespace === namespace) ?? []
  const workloads = workloadsOf(base.deployed).filter((workload) => workload.namespace === namespace)
  return services
    .flatMap((service) => service.ports.map((port) => ({ service, port })))
    .flatMap((served) => workloads.flatMap((workload) => itemsOfBackend(change, served, workload)))
}

function itemsOfBackend(
  change: Change,
  served: ServicePort,
  workload: KnownWorkload,
): readonly Item<TargetPortMoved>[] {
  const [from] = targetPortsAt(workload, served)
  if (from === undefined) return []
  const service = successorOf(change, served)
  const port = samePortOf(service, served.port)
  const next = workloadsOf(change.head.deployed).find((one) => printOwner(one) === printOwner(workload))
  const [to] = service && port && next ? targetPortsAt(next, { service, port }) : []
  if (to === undefined || to === from) return []
  const { namespace } = workload
  const [before, after] = [viewOf(change.before.lasting, namespace), viewOf(change.after.lasting, namespace)]
  const keyOfEnds = (view: Assessed, part: PeerOnPort): string => keyOfAllowed(view, { ...part, port: undefined })
  const hasNumber = ({ port: match }: PeerOnPort, number: number): boolean =>
    match?.kind === 'range' && match.protocol === served.port.protocol && hasPort(match.range, number)
  const rules = rulesToward(after, workload)
  const following = new Set(
    rules.filter((part) => part.port?.kind !== 'range' || hasNumber(part, to)).map((part) => keyOfEnds(after, part)),
  )
  const staying = new Set(rules.filter((part) => hasNumber(part, from)).map((part) => keyOfEnds(after, part)))
  const behind = rulesToward(before, workload).filter(
    (part) => staying.has(keyOfEnds(before, part)) && !following.has(keyOfEnds(before, part)),
  )
  if (behind.length === 0) return []
  const policies = [...new Set(behind.map(({ policy }) => printRef(policy.source.object)))]
  const name = `port ${served.port.port} of Service ${keyOf(served.service)}`
  return riskItem<TargetPortMoved>(after, {
    kind: 'unseen',
    meaning: `moved ${name} ${printOwner(workload)}`,
    extent: [String(to), ...policies],
    title: `${name} now leads to port ${to}, and its rules are for ${from}`,
    situation: { kind: 'target-port-moved', from, to, policies },
  })
}

/** The ingress rules of a workload, and the egress rules that select it as their peer. */
function rulesToward({ inventory, policyIndex, endpointOf }: Assessed, workload: KnownWorkload): readonly PeerOnPort[] {
  const owner = inventory.byKey.get(`${workload.namespace}/${workload.kind}/${workload.name}`)
  if (owner === undefined) return []
  const { semantics, policies } = policyIndex
  const pod = endpointOf(owner).of
  return allowedPartsOf(policies).filter(({ policy, peer }) =>
    policy.direction === 'ingress'
      ? semantics.matchSubject(policy.subject, pod)
      : (peer?.kind === 'pods' || (peer?.kind === 'own' && peer.entity === undefined)) &&
        semantics.matchPeer(peer, pod) === 'yes',
  )
}
