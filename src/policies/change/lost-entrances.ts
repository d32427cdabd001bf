/** A change cuts outside clients without any policy if a Service stops accepting them. They have no setting that would show it. */

import { containsIp, containsPrefix, type Prefix } from '#base/prefix'
import type { KnownServicePort } from '#flows/directory'
import { keyOf } from '#objects/model/meta'
import { viewOf } from '#policies/assessment/namespace-view'
import type { ServiceExposure } from '#policies/files/deployed-objects'
import { sourceRangesOf, workloadsOf } from '#policies/files/deployed-objects'
import type { Item } from '#policies/items/item'
import { everyPublicClient } from '#policies/needs/address-ranges'
import { hasPublicAddress, hasWorked, type Need, needTitle } from '#policies/needs/need'
import { publicClients } from '#policies/store/end-titles'
import type { Change } from './assess-change'
import { needsBehind, type ServicePortLost } from './codes/service-port-lost'
import { hasUnreadChange } from './compare-sides'
import { isRetired } from './cut-items'
import { riskItem } from './risk-item'
import { type ServicePort, targetPortsAt } from './service-pods'
import type { ChangeSide } from './side'

/** A port that clients outside the cluster can call. */
type Entrance = ServicePort & { readonly exposure: ServiceExposure }

export function lostEntranceItems(change: Change, namespace: string): readonly Item<ServicePortLost>[] {
  // What was not read can have the Service, and has an item of its own.
  if (!change.withObjects.has(namespace) || hasUnreadChange(change, namespace)) return []
  const remaining = entrancesOf(change.head, namespace)
  return entrancesOf(change.base, namespace).flatMap((old) => {
    const next = remaining.find((one) => hasSameAddress(old, one))
    if (next !== undefined && !isNarrowed(old, next)) return []
    const cut = outsideCallsOf(change, old).filter((need) => next === undefined || !isAccepted(next, need))
    if (cut.length === 0) return []

    // The record names no Service for an outside client. A private address can also call the pod directly.
    const hasOtherWay = remaining.some((one) => one !== next && leadsToSamePort(change, old, one))
    const isCertain = ({ source }: Need): boolean => !hasOtherWay && hasPublicAddress(source)
    const failing = titlesOf(cut.filter(isCertain))
    const unproven = titlesOf(cut.filter((need) => !isCertain(need)))
    const name = `port ${old.port.port} of Service ${keyOf(old.service)}`
    return riskItem<ServicePortLost>(viewOf(change.after.enforced, namespace), {
      kind: failing.length > 0 ? 'denied' : 'unseen',
      meaning: `lost entrance ${keyOf(old.service)} ${old.port.port}/${old.port.protocol}`,
      extent: [...failing, ...unproven, describeEdit(old, remaining)],
      title: next === undefined ? `${name} loses its outside address` : `${name} accepts fewer outside clients`,
      situation: { kind: 'service-port-lost', isRemoved: true, failing, unproven },
    })
  })
}

/** An acceptance covers one edit of the Service, and no later one. */
function describeEdit(old: Entrance, remaining: readonly Entrance[]): string {
  const successors = remaining.filter(({ service }) => service.name === old.service.name)
  return JSON.stringify(
    [old, ...successors].map(({ exposure, port }) => [
      exposure.type,
      exposure.externalIPs,
      exposure.loadBalancerSourceRanges,
      port.port,
      port.nodePort,
    ]),
  )
}

function entrancesOf({ deployed }: ChangeSide, namespace: string): readonly Entrance[] {
  return (deployed?.services ?? []).flatMap((service) => {
    const { exposure, ports } = service
    return exposure && service.namespace === namespace ? ports.map((port) => ({ service, port, exposure })) : []
  })
}

function hasSameAddress(old: Entrance, next: Entrance): boolean {
  if (old.service.name !== next.service.name || old.port.protocol !== next.port.protocol) return false
  const { type, externalIPs } = old.exposure
  const hasSamePort = old.port.port === next.port.port
  if (externalIPs.some((address) => !hasSamePort || !next.exposure.externalIPs.includes(address))) return false
  if (type === 'LoadBalancer') return hasSamePort && next.exposure.type === type
  return type !== 'NodePort' || (next.exposure.type !== 'ClusterIP' && keepsNodePort(old.port, next.port))
}

/** The API server keeps the node port of a port that does not state one. */
function keepsNodePort(old: KnownServicePort, next: KnownServicePort): boolean {
  return old.nodePort && next.nodePort ? old.nodePort === next.nodePort : old.port === next.port
}

/** Source ranges apply only to the address of a load balancer. */
function isNarrowed(old: Entrance, next: Entrance): boolean {
  const [before, after] = [sourceRangesOf(old.exposure), sourceRangesOf(next.exposure)]
  if (old.exposure.type !== 'LoadBalancer' || after.length === 0) return false
  if (before.length === 0) return after.every(({ length }) => length > 0)
  const stays = (range: Prefix): boolean => after.some((one) => containsPrefix(one, range))
  return !before.every(stays)
}

/** The recorded calls that can have come through the entrance, to a server that stays. */
function outsideCallsOf(change: Change, entrance: Entrance): readonly Need[] {
  const view = viewOf(change.before.enforced, entrance.service.namespace)
  return needsBehind(change, view, entrance).filter((need) => {
    const { source } = need
    if (source.owner !== undefined || source.role === 'api-server') return false
    if (!hasWorked(need) || isRetired(change, need)) return false
    if (source.role === 'nodes') return entrance.exposure.externalTrafficPolicy === 'Cluster'
    return !hasPublicAddress(source) || isAccepted(entrance, need)
  })
}

/** True if the entrance accepts every client, or each recorded address of this one. */
function isAccepted({ exposure }: Entrance, { uses }: Need): boolean {
  const ranges = sourceRangesOf(exposure)
  const clients = uses.flatMap(({ fact, pair }) => (fact === undefined ? [] : pair.source.endpoint))
  return (
    ranges.length === 0 ||
    clients.every((client) => client.kind === 'address' && ranges.some((range) => containsIp(range, client.ip)))
  )
}

function leadsToSamePort({ head }: Change, old: Entrance, other: Entrance): boolean {
  if (old.port.protocol !== other.port.protocol) return false
  return workloadsOf(head.deployed).some((workload) =>
    targetPortsAt(workload, old).some((port) => targetPortsAt(workload, other).includes(port)),
  )
}

/** Public clients get one title, so that the next visitor does not end an acceptance. */
function titlesOf(needs: readonly Need[]): readonly string[] {
  const titles = needs.map((need) =>
    need.bundle?.widening === everyPublicClient
      ? needTitle({ ...need, source: { ...need.source, title: publicClients } })
      : needTitle(need),
  )
  return [...new Set(titles)]
}
