/** Which gaps could change who owns an address, which pods a workload has, or where a Service routes. */

import { printRef } from '#base/finding'
import { type Ip, printIp } from '#base/ip'
import { containsIp } from '#base/prefix'
import { privateRanges } from '#base/special-ranges'
import { inputSlicesOfService, selectedPods } from '#objects/model/cluster-index'
import { type Gap, gapCoversNamespace, gapMayHideKinds } from '#objects/model/gap'
import { kindOfAlias } from '#objects/model/kind-aliases'
import { keyOf, labelsMatchSelector } from '#objects/model/meta'
import { nodeIps } from '#objects/model/node'
import type { Pod } from '#objects/model/pod'
import { findPodCreator } from '#objects/model/pod-creator'
import { type Service, serviceAddresses } from '#objects/model/service'
import type { Context } from '../context'
import { isNodeLocalDns } from '../environment/engine-settings'
import { FlagError, messageWithoutFlags, QueryError } from '../query-error'
import { splitPort } from '../targets/target-syntax'

export const podKinds = ['Pod', 'Deployment', 'ReplicaSet', 'StatefulSet', 'DaemonSet', 'Job', 'CronJob']

/** Whether unread input could contain pods. A live cluster lists all pods, so there an unreadable workload hides none. */
export function gapMayHidePods(gap: Gap, namespace?: string): boolean {
  return gapMayHideKinds(gap, gap.reason === 'unreadable' ? ['Pod'] : podKinds, namespace)
}

/** Whether the unread object is this pod or its workload. */
export function isGapOfPod(gap: Gap, { meta }: Pod): boolean {
  if (gap.reason !== 'invalid' || !gapMayHidePods(gap, meta.namespace)) return false
  return gap.kind === 'Pod' ? gap.name === meta.name : meta.assumed[0] === '*' && meta.name.startsWith(`${gap.name}-`)
}

export function backendGaps(context: Context, service: Service): readonly Gap[] {
  return [...unreadBackends(context, service), ...operatorGaps(context, service)]
}

/** Returns gaps for a Service that selects no pod in the manifests, because a custom resource may create its pods. */
export function operatorGaps({ cluster, options }: Context, service: Service): readonly Gap[] {
  const { meta, selector } = service
  if (selector === undefined || options.ignoreUnsupported === true) return []
  const creator = findPodCreator(cluster.podCreators, {
    namespace: meta.namespace,
    matches: (labels) => labelsMatchSelector(selector, labels),
    text: [meta.name, ...Object.values(selector)].join(' '),
  })
  if (
    creator === undefined ||
    selectedPods(cluster, service).length + inputSlicesOfService(cluster, service).length > 0
  )
    return []
  const message = `${printRef(creator)} may create the pods of Service ${keyOf(meta)}`
  return [{ reason: 'unsupported', ...creator, message, hint: 'add the pods to the input, or query the live cluster' }]
}

function unreadBackends({ gaps, cluster }: Context, service: Service): readonly Gap[] {
  if (gaps.length === 0) return []
  const { meta, selector, type } = service
  const { namespace, name } = meta
  const hasSlices = inputSlicesOfService(cluster, service).length > 0
  // The EndpointSlice controller skips a pod whose Node is missing.
  const lacksNode = ({ nodeName }: Pod): boolean => nodeName !== undefined && !cluster.nodes.has(nodeName)
  return gaps.filter((gap) => {
    if (gap.kind === 'Node') return selectedPods(cluster, service).some(lacksNode)
    if (gap.kind === 'Service') return gap.name === name && gapCoversNamespace(gap, namespace)
    if (type === 'ExternalName') return false
    if (selector !== undefined && gapMayHidePods(gap, namespace)) return true
    if (gap.kind === 'Endpoints')
      return selector === undefined && !hasSlices && (gap.name ?? name) === name && gapCoversNamespace(gap, namespace)
    return (
      gapMayHideKinds(gap, ['EndpointSlice'], namespace) &&
      (selector === undefined || gap.name?.startsWith(name) === true)
    )
  })
}

/** The unread input that could change which backends a node uses. */
export function routingGaps({ gaps }: Context, service: Service): readonly Gap[] {
  const usesNodes =
    service.trafficDistribution !== undefined ||
    [service.externalTrafficPolicy, service.internalTrafficPolicy].includes('Local') ||
    Object.keys(service.meta.annotations).some((key) => key.startsWith('service.kubernetes.io/topology-'))
  return gaps.filter((gap) => (usesNodes && gapMayHideKinds(gap, ['Node'])) || isBrokenConfig(gap, 'kube-proxy'))
}

/** Whether the gap makes a ConfigMap's settings unknown. If RBAC hides that of kube-proxy or CoreDNS, the defaults are assumed. */
export function isBrokenConfig(gap: Gap, name: string): boolean {
  return (
    (gap.reason !== 'unreadable' || name === 'cilium-config') &&
    gapMayHideKinds(gap, ['ConfigMap']) &&
    (gap.name ?? name).startsWith(name)
  )
}

/**
 * The unread objects that could own this address. An unread object is assumed to have a private address unless its text
 * shows another.
 */
export function ownerGaps(gaps: readonly Gap[], ip: Ip): readonly Gap[] {
  return gaps.filter(
    (gap) =>
      gapMayHideKinds(gap, ['Pod', 'Node', 'Service']) &&
      (gap.addresses?.includes(printIp(ip)) ?? privateRanges.some((range) => containsIp(range, ip))),
  )
}

/** Gaps that could change where a node sends a packet for this address and port. */
export function destinationGaps(context: Context, ip: Ip, port: number | undefined): readonly Gap[] {
  const { cluster, gaps } = context
  const address = printIp(ip)
  if (port === 53 && isNodeLocalDns(context, address) && context.options.ignoreUnsupported !== true) {
    return [
      {
        reason: 'unsupported',
        message: `NodeLocal DNSCache answers ${address} on the node, and its rules are not modeled`,
        hint: 'use portolan policy eval, or trace the rules of the node with --ruleset',
      },
    ]
  }
  if (gaps.length + cluster.podCreators.size === 0) return []
  const isNode = [...cluster.nodes.values()].some((node) => nodeIps(node).includes(address))
  const services = [...cluster.services.values()].filter(
    (one) => serviceAddresses(one).includes(address) || (isNode && one.ports.some(({ nodePort }) => nodePort === port)),
  )
  if (services.length > 0)
    return services.flatMap((one) => [...backendGaps(context, one), ...routingGaps(context, one)])
  if (isNode)
    return port !== undefined && port >= 30000 && port <= 32767
      ? gaps.filter((gap) => gapMayHideKinds(gap, ['Service']))
      : []
  return [...cluster.pods.values()].some(({ podIPs }) => podIPs.includes(address)) ? [] : ownerGaps(gaps, ip)
}

/** Runs `find`. If the object is missing but could be in unread input, the error says that instead of "not found". */
export function lookUpOrReportGap<T>({ gaps, namespace }: Context, targets: readonly string[], find: () => T): T {
  try {
    return find()
  } catch (error) {
    if (!(error instanceof QueryError) || error.code !== 'usage.not-found') throw error
    const gap = gaps.find((one) => targets.some((target) => canHideTarget(one, target, namespace)))
    if (gap === undefined) throw error
    const reason = `the result is unknown because ${gap.message}`
    throw new FlagError(`${reason}: ${error.message}`, `${reason}: ${messageWithoutFlags(error)}`, 'cluster.unread')
  }
}

function canHideTarget(gap: Gap, target: string, defaultNamespace: string): boolean {
  const parts = splitPort(target).text.split('/')
  const [first = ''] = parts
  if (gap.name !== undefined && parts.at(-1)?.startsWith(gap.name) !== true) return false
  if (first === 'node') return gapMayHideKinds(gap, ['Node'])
  return gapMayHideKinds(
    gap,
    [...podKinds, 'Service'],
    parts.length === 1 || kindOfAlias(first) !== undefined ? defaultNamespace : first,
  )
}
