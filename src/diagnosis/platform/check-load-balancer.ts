/** Checks that a LoadBalancer Service has an address, and that something announces it. */

import { printRef } from '#base/finding'
import { compareIp, type Ip, parseIp } from '#base/ip'
import { memoize } from '#base/memoize'
import { containsIp, parsePrefix } from '#base/prefix'
import { shellCommand } from '#base/shell-command'
import { joinWithLimit } from '#base/text'
import { agentsOf, ciliumSettings, flagValueOf, isOlderThan, realNodesOf } from '#diagnosis/context/platform/agents'
import {
  type Announcement,
  announcementsOfService,
  announcersWithoutPod,
  matchesAny,
} from '#diagnosis/context/platform/announcements'
import { platformOf } from '#diagnosis/context/platform/detect-platform'
import { eventEvidence } from '#diagnosis/context/platform/events'
import { platformFinding } from '#diagnosis/context/platform/findings'
import type { Cluster } from '#objects/model/cluster'
import { completenessOf } from '#objects/model/completeness'
import type { ExplainFinding } from '#objects/model/explanation'
import { keyOf, refOf } from '#objects/model/meta'
import { type PlatformObjectOf, platformObjectsOf } from '#objects/model/platform-object'
import type { NetworkComponent } from '#objects/model/platforms'
import type { Pod } from '#objects/model/pod'
import { matchesSelector } from '#objects/model/selector'
import type { Service } from '#objects/model/service'

type Pool = PlatformObjectOf<'pool'>

const excludeLabel = 'node.kubernetes.io/exclude-from-external-load-balancers'

const indexOf = memoize((cluster: Cluster) => ({
  excludesAllSpeakers: excludesAllSpeakers(cluster),
  withHostPorts: [...cluster.pods.values()].filter(({ containers }) =>
    containers.some(({ ports }) => ports.some(({ hostPort }) => hostPort)),
  ),
  pools: platformObjectsOf(cluster, 'pool'),
}))

const announcingKinds = {
  MetalLB: ['L2Advertisement', 'BGPAdvertisement'],
  Cilium: ['CiliumL2AnnouncementPolicy', 'CiliumBGPAdvertisement', 'CiliumBGPPeeringPolicy'],
} as const

export function checkLoadBalancer(cluster: Cluster, service: Service): readonly ExplainFinding[] {
  const { meta, type, loadBalancerIngress, externalIPs } = service
  if (type !== 'LoadBalancer' || meta.uid === undefined || meta.deletionTimestamp !== undefined) return []
  if (loadBalancerIngress.length === 0) return externalIPs.length > 0 ? [] : [pending(cluster, service)]
  const faults = loadBalancerIngress.flatMap(({ ip: text = '' }) => {
    const ip = parseIp(text)
    if (ip === undefined || hasOtherAnnouncer(cluster, service)) return []
    // During a migration, two providers can have a pool for one address.
    const byPool = indexOf(cluster)
      .pools.filter(({ ranges }) => ranges.some((range) => isInRange(range, ip)))
      .map((pool) => checkAnnouncement(cluster, service, pool, text))
    if (byPool.length === 0) return checkLeaseHolders(cluster, service)
    return byPool.some((findings) => findings.length === 0) ? [] : (byPool[0] ?? [])
  })
  return [...faults, ...checkProbe(cluster, service)]
}

/** Whether a program such as kube-vip runs, which announces a Service's address regardless of the controller that assigned it. */
function hasOtherAnnouncer(cluster: Cluster, { meta }: Service): boolean {
  // An archive has no arguments, so it cannot show the flag.
  const mayHave = (agent: NetworkComponent, flag: string): boolean =>
    agentsOf(cluster, agent).some(({ args }) => args.length === 0 || (flagValueOf(args, flag) ?? 'false') !== 'false')
  return (
    Boolean(meta.annotations['kube-vip.io/vipHost']) ||
    mayHave('kube-vip', 'services') ||
    mayHave('kube-router', 'advertise-loadbalancer-ip')
  )
}

function checkAnnouncement(cluster: Cluster, service: Service, pool: Pool, address: string): readonly ExplainFinding[] {
  const [layer2, bgp] = announcingKinds[pool.provider]
  const name = printRef(refOf(pool.meta))
  // Calico can replace the speakers through its BGPConfiguration, which Portolan does not read.
  const mayUseCalico = agentsOf(cluster, 'calico').length > 0 && agentsOf(cluster, 'metallb-speaker').length === 0
  const silent = (cause: string, hint: string): readonly ExplainFinding[] => [
    platformFinding('platform.address-not-announced', service.meta, {
      ...(mayUseCalico && { severity: 'info' }),
      path: 'status.loadBalancer',
      message: `no node announces ${address}, so external clients cannot connect unless the network routes it to a node`,
      evidence: [
        cause,
        ...(mayUseCalico ? ['not checked: serviceLoadBalancerIPs in the BGPConfiguration of Calico'] : []),
      ],
      hint,
      causeId: name,
    }),
  ]
  if (pool.provider === 'MetalLB' && indexOf(cluster).excludesAllSpeakers)
    return silent(
      `every node with a speaker has the label ${excludeLabel}`,
      'remove the label, or start the speakers with --ignore-exclude-lb (MetalLB 0.14.4 or later)',
    )
  if (announcingKinds[pool.provider].some((kind) => completenessOf(cluster, kind) === 'unread')) return []
  const own = announcementsOf(cluster, pool, service)
  if (own.length === 0)
    return silent(
      `no ${layer2} or ${bgp} in the input covers this address of ${name}`,
      `create an announcement for the pool: ${layer2} or ${bgp}`,
    )
  const reasons = own.map((one) => whyInactive(cluster, one))
  const [inactive] = reasons
  if (inactive !== undefined && !reasons.includes(undefined)) return silent(inactive.cause, inactive.hint)
  if (own.some(({ meta }) => meta.kind !== 'CiliumL2AnnouncementPolicy')) return []
  const settings = ciliumSettings(cluster)
  if (settings !== undefined && settings['enable-l2-announcements'] !== 'true')
    return silent(
      'ConfigMap cilium-config does not set enable-l2-announcements',
      'set l2announcements.enabled in the Cilium chart',
    )
  return checkLeaseHolders(cluster, service, own)
}

/** MetalLB reads only its own namespace (internal/k8s/k8s.go, 0.16), and only its speakers announce. */
function whyInactive(
  cluster: Cluster,
  { meta, provider, nodes }: Announcement,
): { readonly cause: string; readonly hint: string } | undefined {
  const name = printRef(refOf(meta))
  const speakers = provider === 'MetalLB' ? agentsOf(cluster, 'metallb-speaker').flatMap(({ pod }) => pod ?? []) : []
  const home = speakers[0]?.meta.namespace
  if (home !== undefined && !speakers.some((pod) => pod.meta.namespace === meta.namespace))
    return {
      cause: `MetalLB reads only namespace ${home}, and so ignores ${name}`,
      hint: `move it to namespace ${home}`,
    }
  const candidates = realNodesOf(cluster).filter(
    (node) => speakers.length === 0 || speakers.some(({ nodeName }) => nodeName === node.meta.name),
  )
  if (completenessOf(cluster, 'Node') !== 'complete' || candidates.length === 0) return undefined
  if (candidates.some((node) => matchesAny(nodes, node.meta.labels))) return undefined
  return {
    cause: `${name} selects no node${speakers.length === 0 ? '' : ' that runs a speaker'}`,
    hint: 'correct its node selector, or label the nodes that should announce the address',
  }
}

/**
 * Whether every speaker's node has the label that excludes it from load balancers. MetalLB honors it since 0.14.0 (pull request
 * 2073).
 */
function excludesAllSpeakers(cluster: Cluster): boolean {
  const speakers = agentsOf(cluster, 'metallb-speaker')
  return (
    speakers.length > 0 &&
    speakers.every(
      (speaker) =>
        excludeLabel in (cluster.nodes.get(speaker.pod?.nodeName ?? '')?.meta.labels ?? {}) &&
        speaker.args.length > 0 &&
        (flagValueOf(speaker.args, 'ignore-exclude-lb') ?? 'false') === 'false' &&
        !isOlderThan(speaker, 0, 14, 0),
    )
  )
}

function checkLeaseHolders(
  cluster: Cluster,
  service: Service,
  policies?: readonly Announcement[],
): readonly ExplainFinding[] {
  const empty = announcersWithoutPod(cluster, service, policies)
  if (empty.length === 0) return []
  return [
    platformFinding('platform.load-balancer-backend', service.meta, {
      path: 'spec.externalTrafficPolicy',
      message:
        'externalTrafficPolicy is Local, but Cilium can announce the address from a node without a pod, which drops external clients',
      evidence: [`no ready pod on ${joinWithLimit(empty, 4)}`],
      hint: 'set externalTrafficPolicy: Cluster, or run a pod on every node that the CiliumL2AnnouncementPolicy selects',
    }),
  ]
}

/** Checks the cloud load balancer's health probe. Only ingress-nginx is known to answer the default probe with 404. */
function checkProbe(cluster: Cluster, service: Service): readonly ExplainFinding[] {
  const { meta, ports, selector, externalTrafficPolicy } = service
  const probe = platformOf(cluster).distribution?.probe
  if (probe === undefined || externalTrafficPolicy === 'Local' || agentsOf(cluster, probe.sharedBy).length > 0)
    return []
  const showsMode = ['Pod', 'DaemonSet'].some((kind) => completenessOf(cluster, kind, 'kube-system') === 'complete')
  if (selector?.['app.kubernetes.io/name'] !== 'ingress-nginx') return []
  const isConfigured = Object.keys(meta.annotations).some((key) =>
    /probe.(request-path|protocol|port)|no_probe/.test(key),
  )
  if (isConfigured || !ports.some(({ appProtocol = '' }) => /^https?$/i.test(appProtocol))) return []
  return [
    platformFinding('platform.load-balancer-backend', meta, {
      ...(!showsMode && { severity: 'info' }),
      path: 'spec.ports',
      message:
        'by default the load balancer probes / over HTTP because of appProtocol, and sends no traffic if ingress-nginx answers 404',
      evidence: [
        'ingress-nginx answers 404 unless an Ingress without a host serves /',
        ...(showsMode
          ? []
          : ['the shared health probe mode avoids this, and only the pods of kube-system show the mode']),
      ],
      hint: `annotate the Service with ${probe.pathAnnotation}: /healthz`,
    }),
  ]
}

function pending(cluster: Cluster, service: Service): ExplainFinding {
  const { meta, loadBalancerClass } = service
  const [taken, events] = [takenHostPorts(cluster, service), eventEvidence(cluster, meta)]
  const controller =
    loadBalancerClass === undefined ? 'load balancer controller' : `controller for ${loadBalancerClass}`
  const hint =
    events.length === 0 ? `check that a ${controller} runs, and read the events` : 'fix the cause in the Event'
  return platformFinding('platform.load-balancer-pending', meta, {
    path: 'status.loadBalancer',
    message: 'the load balancer has no address, so external clients can use only the node ports',
    evidence: [...taken, ...events],
    hint:
      taken.length === 0 ? hint : 'use another port, or remove its holder (for the bundled Traefik: --disable=traefik)',
    command: shellCommand`kubectl -n ${meta.namespace} describe service ${meta.name}`,
  })
}

/** ServiceLB, the load balancer of k3s, opens each Service port as a host port of its own pods. */
function takenHostPorts(cluster: Cluster, service: Service): readonly string[] {
  const serviceOf = ({ meta: { labels, namespace } }: Pod): string | undefined => {
    const name = labels['svccontroller.k3s.cattle.io/svcname']
    return name && `${labels['svccontroller.k3s.cattle.io/svcnamespace'] ?? namespace}/${name}`
  }
  const pods = indexOf(cluster).withHostPorts
  const own = pods.filter((pod) => serviceOf(pod) === keyOf(service.meta))
  if (own.length === 0 || own.some(({ nodeName }) => nodeName !== undefined)) return []
  return service.ports.flatMap(({ port, protocol }) => {
    const holder = pods.find(
      ({ nodeName, containers }) =>
        nodeName !== undefined &&
        containers.some(({ ports }) => ports.some((one) => one.hostPort === port && one.protocol === protocol)),
    )
    if (holder === undefined) return []
    const other = serviceOf(holder)
    return `its ServiceLB pods are not scheduled: ${other ? `Service ${other}` : `pod ${keyOf(holder.meta)}`} holds host port ${port}/${protocol}`
  })
}

function isInRange(range: string, ip: Ip): boolean {
  const prefix = parsePrefix(range)?.prefix
  if (prefix !== undefined) return containsIp(prefix, ip)
  const [first, last] = range.split('-').map((text) => parseIp(text.trim()))
  return first?.family === ip.family && last !== undefined && compareIp(first, ip) <= 0 && compareIp(ip, last) <= 0
}

function announcementsOf(cluster: Cluster, pool: Pool, service: Service): readonly Announcement[] {
  return announcementsOfService(cluster, service).filter(
    ({ provider, pools, poolSelectors }) =>
      // Cilium also announces the addresses that MetalLB assigns.
      (provider === pool.provider || provider === 'Cilium') &&
      (pools.length + poolSelectors.length === 0 ||
        pools.includes(pool.meta.name) ||
        poolSelectors.some((selector) => matchesSelector(selector, pool.meta.labels))),
  )
}
