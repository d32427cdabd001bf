/** The egress rules for a call to a Service whose backend the client's policies do not see. */
import { apiServerName } from '#flows/directory'
import type { PeerIdentity } from '#flows/identify-peer'
import { stableLabels } from '#flows/stable-labels'
import type { CalledService } from '#network/policy/evaluate/endpoint'
import { seenDestination } from '#network/policy/evaluate/hops'
import { keyOf } from '#objects/model/meta'
import { matchesSelector } from '#objects/model/selector'
import type { Protocol } from '#objects/model/service'
import { type PodInventory, withoutReleaseLabels } from '#policies/record/select-pods'
import { type PeerRule, rulesOfPeer } from './peer-rules'

/** Undefined if they see the backend. */
export function rulesOfSeenService(
  inventory: PodInventory,
  via: CalledService | undefined,
  protocol: Protocol,
): readonly PeerRule[] | undefined {
  const seen = seenDestination(inventory.view, via)
  if (seen === undefined || via === undefined) return undefined
  const { namespace, name, address, port } = via
  const ports = [{ protocol, port }]
  if (seen.kind === 'pod') {
    const { meta } = seen.pod
    const labels = withoutReleaseLabels(stableLabels(meta.labels))
    return [{ peer: { kind: 'pods', namespace: meta.namespace, labels, expressions: [] }, ports }]
  }
  const selector = seen.kind === 'address' && !via.isShadowed ? seen.service?.selector : undefined
  const byLabels = Object.keys(selector ?? {}).length > 0 ? rulesOfBackends(inventory, via, protocol) : []
  const matching = byLabels.filter(
    ({ peer }) =>
      peer.kind === 'pods' &&
      matchesSelector({ matchLabels: peer.labels, matchExpressions: peer.expressions }, selector ?? {}),
  )
  const comments = [`the address of Service ${namespace}/${name}, which this plugin sees in place of its backends`]
  return matching.length > 0 ? matching : [{ peer: { kind: 'address', address }, ports, comments }]
}

export function rulesOfCalledService(
  inventory: PodInventory,
  via: CalledService,
  protocol: Protocol,
): readonly PeerRule[] {
  return rulesOfSeenService(inventory, via, protocol) ?? rulesOfBackends(inventory, via, protocol)
}

function rulesOfBackends(inventory: PodInventory, via: CalledService, protocol: Protocol): readonly PeerRule[] {
  const [service] = inventory.index.servicesByName.get(keyOf(via)) ?? []
  const identity: PeerIdentity =
    keyOf(via) === apiServerName
      ? { kind: 'api-server', address: via.address, isService: true }
      : { kind: 'service', ...via, service, selector: service ? service.selector : (via.selector ?? null) }
  return rulesOfPeer(inventory, identity, { isEgress: true, protocol, port: via.port })
}
