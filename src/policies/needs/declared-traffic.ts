/** Converts the declared connections to the generator's input, and evaluates drafted policies against them. */

import { parseIp } from '#base/ip'
import { memoize } from '#base/memoize'
import type { Context } from '#diagnosis/context/context'
import {
  type Caller,
  type DeclaredConnection,
  isLinkInText,
  onePerWorkload,
  printDeclaration,
} from '#diagnosis/dependencies/declared-connections'
import { queriedName } from '#diagnosis/dependencies/look-up'
import { isCallToReplica, namesOwnRoute } from '#diagnosis/dependencies/own-service'
import { calledServiceOfDeclared, seenConnectionsOf } from '#diagnosis/dependencies/seen-connections'
import { isLookedUp } from '#diagnosis/dependencies/stages/dns-query'
import { apiServerName } from '#flows/directory'
import { workloadOwningPod } from '#flows/pod-workload'
import { stableLabels } from '#flows/stable-labels'
import type { CalledService } from '#network/policy/evaluate/endpoint'
import { selectedPods } from '#objects/model/cluster-index'
import { keyOf } from '#objects/model/meta'
import type { NetworkPolicyPeer } from '#objects/model/network-policy'
import { isServedByNodeProxy, nodeProxyAdvice } from '#objects/model/node-proxy'
import { type Pod, resolvePort } from '#objects/model/pod'
import { isHeadless } from '#objects/model/service'
import type { SelectedPod } from '#policies/record/pod-owners'
import type { DeclaredEnd, DeclaredTraffic } from '#policies/rules/declared-rules'
import { currentRules } from './current-rules'
import { withEntranceTraffic } from './entrance-traffic'

type Warning = NonNullable<DeclaredTraffic['warning']>

const anywhere = (...entities: string[]): DeclaredEnd => ({ kind: 'peer', peer: { kind: 'anywhere', entities } })
const nodes = anywhere('host', 'remote-node')

/**
 * Lists the connections that the objects declare.
 * Without flows, a Service port that nothing declares probably has clients whose code has its address.
 */
export function declaredTraffic(
  context: Context,
  { usesFqdns, hasFlows }: Readonly<Record<'usesFqdns' | 'hasFlows', boolean>>,
): readonly DeclaredTraffic[] {
  const connections = seenConnectionsOf(context)
  return [
    ...connections.flatMap((one) => withEntranceTraffic(context, one, trafficOfDeclared(context, one, usesFqdns))),
    ...apiTraffic(connections),
    ...(hasFlows ? [] : undeclaredServices(context, connections)),
  ]
}

function endOfPod(pod: Pod, service?: string, via?: CalledService): DeclaredEnd {
  return pod.hostNetwork ? nodes : { kind: 'pod', pod: selectedPodOf(pod), service, ...(via && { via }) }
}

/** Returns one object for all declarations of a pod, so that they share what is derived from it. */
const selectedPodOf = memoize(({ meta }: Pod): SelectedPod => {
  const owners = meta.ownerReferences.map((owner) => ({ ...owner, isController: owner.controller === true }))
  const workload = workloadOwningPod({ owners, labels: meta.labels })
  return { namespace: meta.namespace, name: meta.name, workload, labels: stableLabels(meta.labels) }
})

function sourcesOf(caller: Caller): readonly DeclaredEnd[] {
  switch (caller.kind) {
    case 'workload': {
      const { pods, meta, template } = caller.workload
      if (pods[0] !== undefined) return [endOfPod(pods[0])]
      const { namespace, kind, name } = meta
      const pod = { namespace, name, workload: { kind, name }, labels: stableLabels(template.labels) }
      return [template.spec.hostNetwork ? nodes : { kind: 'pod', pod }]
    }
    case 'route':
      return caller.proxies.length > 0 ? caller.proxies.map((pod) => endOfPod(pod)) : [anywhere('all')]
    // A node that forwards the connection replaces the client's address with its own.
    case 'external':
      return [anywhere('world', 'host', 'remote-node')]
    case 'api-server':
      return [anywhere('all')]
    default: {
      if (caller.pods.length > 0) return caller.pods.map((pod) => endOfPod(pod))
      const labels = { 'app.kubernetes.io/name': 'prometheus' }
      const { meta, selector = labels } = caller.service ?? {}
      return [
        { kind: 'peer', peer: { kind: 'pods', namespace: meta?.namespace ?? '*', labels: selector, expressions: [] } },
      ]
    }
  }
}

export function trafficOfDeclared(
  context: Context,
  connection: DeclaredConnection,
  usesFqdns: boolean,
): readonly DeclaredTraffic[] {
  const { caller, callee, protocol, port, servicePort, resolution } = connection
  const { dependency, outcome, service } = resolution
  const origin = printDeclaration(connection)
  const server = callee.kind === 'pod' ? callee.pod : undefined
  const isByName = caller.kind === 'workload' && callee.kind !== 'external' && resolution.name && isLookedUp(dependency)
  const lookup = isByName ? queriedName(context, resolution) : undefined
  const namesOwn = isCallToReplica(context.cluster, resolution)
    ? 'replicas'
    : namesOwnRoute(context.cluster, resolution)
      ? 'route'
      : undefined
  const add = (target: DeclaredEnd, warning?: Warning, note = '', hasRule = true): readonly DeclaredTraffic[] =>
    sourcesOf(caller).map((source) => ({
      source,
      target,
      port: port === undefined || !hasRule ? undefined : { protocol, port },
      comment: `declared by ${origin}${note}`,
      isPortGuessed: caller.kind === 'workload' && dependency.port === undefined && dependency.doubt !== 'discovery',
      purpose: caller.kind === 'scraper' ? 'scrape' : dependency.doubt === 'discovery' ? 'discovery' : undefined,
      isFromApiServer: caller.kind === 'api-server',
      isFromCiliumProxy: caller.kind === 'route' && caller.isCilium,
      isFromAbsentProxy:
        caller.kind === 'route' && caller.proxies.length === 0 && !caller.isOutside && !caller.isCilium,
      ...(caller.kind === 'external' &&
        caller.service.externalTrafficPolicy === 'Local' && { sourceRanges: caller.service.loadBalancerSourceRanges }),
      namesOwn,
      lookup,
      host: typeof dependency.target === 'string' ? dependency.target : undefined,
      ...(warning && { warning }),
      ...(port !== undefined && keptRule(context, { source, target, port: { protocol, port } }, origin, server)),
    }))
  const wide = (about: string, at: Warning['at']): Warning => ({ code: 'generate.declared-wide-rule', about, at })
  const name = callee.kind === 'external' ? callee.host : resolution.name ? keyOf(resolution.name) : ''
  const omit = (reason: string): readonly DeclaredTraffic[] =>
    add(nodes, { code: 'generate.declared-without-rule', about: `${name} (${reason})`, at: 'source' }, '', false).map(
      (one) => ({
        ...one,
        omitted: {
          why: `no rule follows from its setting (${reason})`,
          host: name.replace(/\.$/, ''),
          isLink: isLinkInText(connection),
        },
      }),
    )
  // The replicas of a StatefulSet find each other through its headless Service.
  if (dependency.doubt === 'discovery' && (callee.kind !== 'pod' || !service || !isHeadless(service))) return []
  if (isLinkInText(connection)) return omit('only a URL in a file')
  if (port === undefined) return dependency.doubt === 'discovery' ? [] : omit('no port is declared')
  if (callee.kind === 'external') {
    if (parseIp(callee.host) !== undefined)
      return add({ kind: 'peer', peer: { kind: 'address', address: callee.host } })
    if (usesFqdns)
      return add({ kind: 'peer', peer: { kind: 'fqdn', name: callee.host.replace(/\.$/, ''), address: '' } })
    const world = { kind: 'peer', peer: { kind: 'world', isPublicOnly: false, except: [] } } as const
    return add(
      world,
      wide(`${name} (any IP on port ${port}, because a rule cannot match its name)`, 'source'),
      `: ${name}`,
    )
  }
  if (callee.kind === 'service') {
    if (service !== undefined && isServedByNodeProxy(context.cluster, service))
      return caller.kind === 'workload' ? omit(`Cilium’s proxy serves it: ${nodeProxyAdvice}`) : []
    if (service !== undefined && servicePort !== undefined)
      return add({ kind: 'service', service: name, port: servicePort.port })
    const { namespace } = callee.name
    if (service !== undefined) return omit('its Service lacks the port')
    if (name === apiServerName) return add(anywhere('kube-apiserver'))
    if (namespace === dependency.from.namespace)
      return omit('its Service is not in the input').map((one) =>
        typeof port === 'number' ? { ...one, absentService: { namespace, protocol, port } } : one,
      )
    const about = `Service ${name} (any pod of its namespace on port ${port}, because it is not in the input)`
    return add({ kind: 'namespace', namespace }, wide(about, 'source'), `: ${about}`)
  }
  if (outcome.kind === 'no-port') return omit('its Service lacks the port')
  // A pod that lacks the named target port is not a backend for it.
  if (typeof port === 'string' && resolution.backends?.some((pod) => resolvePort(pod, port) !== undefined)) return []
  const target = endOfPod(callee.pod, service && keyOf(service.meta), calledServiceOfDeclared(context, connection))
  if (isDeniedOnPurpose(context, connection)) {
    const about = `${origin} on ${port}/${protocol} (current policies allow that port only to other peers)`
    return add(target, { code: 'generate.declared-without-rule', about, at: 'both' }, '', false)
  }
  if (outcome.kind === 'denied' && outcome.mesh === undefined)
    return add(target, { code: 'generate.declared-but-denied', about: `${origin} on ${port}/${protocol}`, at: 'both' })
  if (caller.kind === 'route' && caller.proxies.length === 0) {
    const { kind, name: route } = caller.route.meta
    const reason = caller.isOutside ? 'a load balancer connects directly' : 'its proxy is not in the input'
    return add(
      target,
      wide(`${kind} ${route} (any client on port ${port}, because ${reason})`, 'target'),
      caller.isCilium ? ', which Cilium’s proxy serves' : `: any client, because ${reason}`,
    )
  }
  return add(target, undefined, caller.kind === 'external' || caller.kind === 'api-server' ? ': any client' : '')
}

/**
 * True if the server's policy deliberately leaves out this client.
 * A default deny says nothing about a client. A rule that lists the clients of a port and leaves one out does.
 */
function isDeniedOnPurpose(
  { cluster }: Context,
  { callee, resolution: { outcome }, protocol, port }: DeclaredConnection,
): boolean {
  if (outcome.kind !== 'denied' || outcome.mesh || callee.kind !== 'pod' || port === undefined) return false
  const at = { protocol, port, server: callee.pod }
  const rules = currentRules(cluster, callee.pod.meta, 'ingress', at)
  return outcome.direction === 'ingress' && rules !== undefined
}

/**
 * Returns the peers of the current policy, to replace a wide end of a declaration.
 * A rule for any address, any client or a whole namespace is a guess, and the current policy knows better.
 */
function keptRule(
  { cluster }: Context,
  {
    source,
    target,
    port,
  }: Pick<DeclaredTraffic, 'source' | 'target'> & { readonly port: NonNullable<DeclaredTraffic['port']> },
  reason: string,
  server: Pod | undefined,
): Pick<DeclaredTraffic, 'kept'> {
  const isWide = (end: DeclaredEnd): boolean =>
    end.kind === 'namespace' || (end.kind === 'peer' && end !== nodes && ['world', 'anywhere'].includes(end.peer.kind))
  const at = isWide(target) ? 'source' : 'target'
  const [own, other] = at === 'source' ? [source, target] : [target, source]
  if (own.kind !== 'pod' || !isWide(other)) return {}
  const { namespace, name, labels } = own.pod
  const subject = cluster.pods.get(`${namespace}/${name}`)?.meta ?? { namespace, labels: labels ?? {} }
  const isWanted = (peer: NetworkPolicyPeer): boolean =>
    at === 'target' || (peer.kind === 'ipBlock') === (other.kind === 'peer')
  const rules = currentRules(cluster, subject, at === 'source' ? 'egress' : 'ingress', { ...port, server }, isWanted)
  if (rules === undefined) return {}
  const peers = rules.peers.map((peer) => ({ kind: 'kept', peer }) as const)
  return { kept: { at, peers, comment: `kept from NetworkPolicy ${rules.policies.join(', ')}, for ${reason}` } }
}

/**
 * Returns the calls of proxies and scrapers to the API server.
 * A proxy learns its routes, and Prometheus its targets, from the API server.
 */
function apiTraffic(connections: readonly DeclaredConnection[]): readonly DeclaredTraffic[] {
  const pods = connections.flatMap(({ caller }) =>
    caller.kind === 'route' ? caller.proxies : caller.kind === 'scraper' ? caller.pods : [],
  )
  return [...new Set(pods)].flatMap((pod) =>
    [443, 6443].map((port) => ({
      source: endOfPod(pod),
      target: anywhere('kube-apiserver'),
      port: { protocol: 'TCP', port },
      comment: 'the Kubernetes API, from which it reads its configuration',
    })),
  )
}

function undeclaredServices(context: Context, connections: readonly DeclaredConnection[]): readonly DeclaredTraffic[] {
  const { cluster } = context
  const keyOfPort = ({ meta }: Pod, port: unknown, protocol: string): string => `${keyOf(meta)} ${port}/${protocol}`
  const used = new Set(
    connections.flatMap(({ caller, callee, port, protocol, resolution }) =>
      callee.kind !== 'pod' ||
      resolution.dependency.isOfSeveral ||
      (caller.kind === 'workload' && caller.workload.pods.includes(callee.pod))
        ? []
        : keyOfPort(callee.pod, port, protocol),
    ),
  )
  return [...cluster.services.values()].flatMap((service) => {
    const pods = onePerWorkload(cluster, selectedPods(cluster, service)).filter(({ hostNetwork }) => !hostNetwork)
    return pods.flatMap((pod) =>
      service.ports.flatMap(({ protocol, targetPort }): readonly DeclaredTraffic[] => {
        const port = resolvePort(pod, targetPort)
        if (port === undefined || used.has(keyOfPort(pod, port, protocol))) return []
        const own = { target: endOfPod(pod, keyOf(service.meta)), port: { protocol, port } }
        if (service.meta.name === 'kube-dns') return [{ ...own, source: anywhere('cluster'), comment: 'cluster DNS' }]
        const warning = { code: 'generate.no-declared-client', about: `${port}/${protocol}`, at: 'target' } as const
        const source = { kind: 'namespace', namespace: service.meta.namespace } as const
        const comment = 'assumed: a Service has this port, and nothing declares its clients'
        return [
          {
            ...own,
            source,
            comment,
            warning,
            ...keptRule(context, { ...own, source }, `Service ${keyOf(service.meta)}`, pod),
          },
        ]
      }),
    )
  })
}
