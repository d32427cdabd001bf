/** A Service with `externalTrafficPolicy: Cluster` gives its clients a node's address, so a rule for the nodes admits them all. */

import { parseIp } from '#base/ip'
import type { Cluster } from '#objects/model/cluster'
import { servicesSelecting } from '#objects/model/cluster-index'
import { keyOf } from '#objects/model/meta'
import { resolvePort } from '#objects/model/pod'
import { isExposed, type Service } from '#objects/model/service'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { anyAddress, anyClientEnd, isCurrent, type Need, type PlainPair } from '#policies/needs/need'
import type { PatternEnd } from '#policies/patterns/pattern'

/** `need` is the connection that the client would have if the server saw its own address. */
type ForwardedCall = { readonly service: string; readonly need: Need }

/** Returns the calls that a client can hide behind the recorded calls of the nodes, which the applied policies admit. */
export function forwardedCallsOf(
  { clusterNeeds, today }: ClusterAssessment,
  client: PatternEnd,
): readonly ForwardedCall[] {
  if (client.kind !== 'internet' && client.kind !== 'range') return []
  const ip = client.kind === 'range' ? client.prefix.ip : parseIp(anyAddress)
  if (ip === undefined) return []
  const ofNodes = [...clusterNeeds.all.values()].filter(
    (need) => need.source.role === 'nodes' && isCurrent(need) && today.verdictOf(need).kind === 'allowed',
  )
  return ofNodes.flatMap((need) =>
    need.uses.flatMap(({ pair, lastSeen }) => {
      const service = forwardingServiceOf(today.policyIndex.cluster, pair)
      if (service === undefined) return []
      const source = { ...pair.source, endpoint: { kind: 'address', ip }, isOnHost: false } as const
      const uses = [{ pair: { ...pair, source }, lastSeen }]
      return { service: keyOf(service.meta), need: { ...need, source: anyClientEnd, uses } }
    }),
  )
}

function forwardingServiceOf(
  cluster: Cluster,
  { target: { endpoint }, protocol, port }: PlainPair,
): Service | undefined {
  if (endpoint.kind !== 'pod') return undefined
  const { meta } = endpoint.pod
  return servicesSelecting(cluster, { meta, template: { labels: meta.labels, spec: endpoint.pod } }).find(
    (service) =>
      isExposed(service) &&
      service.externalTrafficPolicy === 'Cluster' &&
      service.ports.some((one) => one.protocol === protocol && resolvePort(endpoint.pod, one.targetPort) === port),
  )
}
