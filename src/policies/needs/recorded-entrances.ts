/** The record attributes a call to a load balancer or an external IP to its Service, while the client's policies can see the address. */
import { parseIp } from '#base/ip'
import type { Context } from '#diagnosis/context/context'
import { seenEndsOf } from '#diagnosis/context/entrances/seen-ends'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import type { Instant } from '#flows/instant'
import { isTerminated } from '#network/policy/evaluate/endpoint-facts'
import { serviceAddresses } from '#objects/model/service'
import type { DeclaredTraffic } from '#policies/rules/declared-rules'
import type { Need } from './need'

/** Returns the traffic from each such client to the address itself. */
export function recordedEntranceTraffic(
  context: Context,
  needs: Iterable<Need>,
  since: Instant,
): readonly DeclaredTraffic[] {
  const { services, pods } = context.cluster
  const entrances = new Set(
    [...services.values()].flatMap((service) => serviceAddresses(service).slice(service.clusterIPs.length)),
  )
  // Where the policies see every address of a Service, the recorded need has it already.
  if (entrances.size === 0 || preparedPoliciesOf(context).base.semantics.view?.seesClusterIps) return []
  const anyPod = [...pods.values()].find((pod) => !pod.hostNetwork && !isTerminated(pod) && pod.podIPs.length > 0)
  const found = new Map<string, DeclaredTraffic>()
  for (const { source, uses } of needs)
    for (const { fact } of uses) {
      if (fact?.peer.identity.kind !== 'service' || !entrances.has(fact.peer.identity.address)) continue
      const { own, peer, protocol, port, isEgress, isAllowed, lastSeen } = fact
      const { namespace, name, workload, labels } = own
      const { address } = fact.peer.identity
      const [ip, pod] = [parseIp(address), pods.get(`${namespace}/${name}`) ?? anyPod]
      if (!isEgress || !isAllowed || lastSeen < since || own.isHostNetwork || !ip || !pod || !namespace || !labels)
        continue
      const seen = seenEndsOf(context, { source: { kind: 'pod', pod }, entrance: { ip, port }, protocol })
      if (!seen.some(({ destination }) => destination?.endpoint.kind === 'address')) continue
      found.set(`${source.key} ${peer.id} ${protocol} ${port}`, {
        source: { kind: 'pod', pod: { namespace, name, workload, labels } },
        target: { kind: 'peer', peer: { kind: 'address', address } },
        port: { protocol, port },
        comment: `recorded as a call to Service ${fact.peer.identity.namespace}/${fact.peer.identity.name}, whose address ${address} the client’s policies see`,
      })
    }
  return [...found.values()]
}
