/** Adds up flows without losing any: each one becomes a connection, or is set aside with the reason. */

import { getOrAdd } from '#base/get-or-add'
import { parseIp } from '#base/ip'
import { parsePrefixOrIp } from '#base/prefix'
import type { Context } from '#diagnosis/context/context'
import { unverifiedNamespace } from '#flows/capture-gaps'
import type { Directory, DirectoryIndex } from '#flows/directory'
import { isLinkLocal } from '#flows/identify-peer'
import { connectedPort, type EndpointPool, localEndpointOf, peerEndpointOf } from '#flows/intern-endpoints'
import { leftoverOf, withFormerClient } from '#flows/leftover'
import { type ObservedFlow, timesOfPods } from '#flows/observed-flow'
import { type ProxyDenial, proxyDenialOf } from '#flows/proxy-denial'
import { createFlowCollector, type FlowCollector, type FlowSkipReason, gatherFlow, noteFirstFlow } from './gather-flows'
import { type DeniedTraffic, keepDeniedTraffic } from './keep-denied-traffic'
import { type FailedAttempts, keepFailedAttempts } from './keep-failed-attempts'
import { addTraffic, type Traffic, trafficOf } from './traffic'

/** `flow` is the first of the flows between these ends. */
export type SetAside = Traffic & { readonly flow: ObservedFlow; readonly why: FlowSkipReason | 'lookup' | 'leftover' }

export type TrafficRecord = {
  readonly collector: FlowCollector
  /** The connections from a pod's own node. It shares the endpoints of `collector`. */
  readonly ownNode: FlowCollector
  /** What Cilium's proxy denied, by name or request. The collectors share the endpoints of `collector`. */
  readonly proxied: Map<string, { readonly denial: ProxyDenial; readonly collector: FlowCollector }>
  readonly denied: DeniedTraffic
  /** It is empty if the cluster has no policy. */
  readonly failedAttempts: FailedAttempts
  readonly setAside: Map<string, SetAside>
}

/** With `applied`, it also keeps the single flows that those policies deny, or with `keepsAllowed` all of them. */
export function createTrafficRecord(directory: Directory, applied?: Context, keepsAllowed = false): TrafficRecord {
  const collector = createFlowCollector(directory)
  const denied: DeniedTraffic = new Map()
  const failedAttempts: FailedAttempts = new Map()
  const keepDenied = applied && keepDeniedTraffic(applied, collector.ends, denied, keepsAllowed)
  const keepFailed = keepFailedAttempts(failedAttempts)
  const onFlow: FlowCollector['onFlow'] =
    keepDenied &&
    ((observed, flow, ends) => {
      keepDenied(observed, flow, ends)
      keepFailed(observed, flow, ends)
    })
  return {
    collector: { ...collector, onFlow },
    ownNode: { ...collector, connections: [] },
    proxied: new Map(),
    denied,
    failedAttempts,
    setAside: new Map(),
  }
}

export function addToRecord({ collector, ownNode, proxied, setAside }: TrafficRecord, recorded: ObservedFlow): void {
  const { ends } = collector
  const flow = withFormerClient(ends.index, recorded)
  const isVerified = flow.pod.namespace !== unverifiedNamespace
  if (flow.sum !== undefined && isVerified)
    for (const ofPod of timesOfPods(flow)) noteFirstFlow(collector, localEndpointOf(ends, ofPod), ofPod)
  const denial = proxyDenialOf(flow.detail)
  if (denial !== undefined && isVerified) {
    const create = () => ({ denial, collector: { ...ownNode, connections: [] } })
    if (gatherFlow(getOrAdd(proxied, JSON.stringify(denial), create).collector, flow) === undefined) return
  }
  const into = isVerified && isFromOwnNode(ends, flow) ? ownNode : collector
  const isLeftover = leftoverOf(ends.index, flow) !== undefined
  const why = flow.detail?.lookup !== undefined ? 'lookup' : isLeftover ? 'leftover' : gatherFlow(into, flow)
  if (why === undefined) return
  const { pod, peerAddress, protocol, direction, decision } = flow
  const key = [pod.namespace, pod.workload?.name ?? pod.name, peerAddress, protocol, connectedPort(flow)].join(' ')
  const known = setAside.get(`${key} ${direction} ${decision} ${why}`)
  if (known === undefined) setAside.set(`${key} ${direction} ${decision} ${why}`, { ...trafficOf(flow), flow, why })
  else addTraffic(known, flow)
}

/** Such a flow comes from the node's address, or from the gateway of its pods. The kubelet uses no Service. */
export function isFromOwnNode(ends: EndpointPool, flow: ObservedFlow): boolean {
  if (flow.direction !== 'INGRESS' || flow.detail?.service !== undefined) return false
  const { identity } = peerEndpointOf(ends, flow)
  if (identity.kind !== 'host' && identity.kind !== 'address') return false
  const node = flow.detail?.node ?? localEndpointOf(ends, flow).pod?.nodeName
  if (identity.kind === 'host')
    return flow.peer?.entity === 'host' || (identity.node !== null && identity.node === node)
  const ip = isLinkLocal(identity.address) ? undefined : parseIp(identity.address)
  const ranges = ip === undefined ? [] : (ends.index.nodes.find(({ name }) => name === node)?.podNetworks ?? [])
  return ranges.some((range) =>
    parsePrefixOrIp(range)?.ip.words.every(
      (word, place, { length }) =>
        word === ip?.words[place] || (place === length - 1 && range.includes('/') && word + 1 === ip?.words[place]),
    ),
  )
}

/** Returns the flows that become connections of a record, with the clients that it finds for them. */
export function connectionFlowsOf(index: DirectoryIndex, flows: readonly ObservedFlow[]): readonly ObservedFlow[] {
  return flows.map((flow) => withFormerClient(index, flow)).filter((flow) => leftoverOf(index, flow) === undefined)
}
