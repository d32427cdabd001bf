/** What the objects give for the address, the port and the host in an error text. */

import { coversHost } from '#base/covers-host'
import { printRef } from '#base/finding'
import { canonicalIp } from '#base/ip'
import { joinWithLimit, pluralize } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import { clusterDomainOf } from '#diagnosis/dependencies/look-up'
import { podSetOfPod } from '#diagnosis/dependencies/pod-sets'
import { dnsPods, isLoopback } from '#diagnosis/evidence/locate-error'
import { isProbedOn } from '#diagnosis/evidence/word-refusal'
import { isTerminated } from '#network/policy/evaluate/endpoint-facts'
import type { Cluster } from '#objects/model/cluster'
import { selectedPods, servicesByNamespace } from '#objects/model/cluster-index'
import { componentOf } from '#objects/model/control-plane'
import { keyOf, refOf } from '#objects/model/meta'
import { nodeIps } from '#objects/model/node'
import { declaredPorts, describePod, hasSidecar, isFromManifest, type Pod } from '#objects/model/pod'
import { portOf } from '#objects/reports/connection-error'
import type { SymptomQuestion } from '../question'
import { type Fact, objectFact } from './fact'

export function addressFacts(context: Context, question: SymptomQuestion): readonly Fact[] {
  const texts =
    question.symptom.error.problem === 'lookup'
      ? ofName(context, question)
      : [ofHost, ofPort, ofRoute, ofBackends].flatMap((kind) => kind(context.cluster, question))
  return texts.flatMap((text) => (text ? objectFact(text) : []))
}

type Texts = readonly (string | false | undefined)[]

const nodesOf = (pods: readonly Pod[]): string =>
  joinWithLimit([...new Set(pods.flatMap((pod) => (isFromManifest(pod) ? [] : (pod.nodeName ?? []))))], 3)

function ofName(context: Context, { symptom: { error, located, subject, client }, url }: SymptomQuestion): Texts {
  const { domain, isKnown } = clusterDomainOf(context)
  const { service } = located
  const { host = service?.meta.name ?? '' } = error
  const published = url?.front?.service?.loadBalancerIngress.flatMap(({ ip, hostname }) => ip ?? hostname ?? []) ?? []
  if (url !== undefined)
    return [
      `cluster DNS does not serve the hosts of routes${published[0] ? `; the load balancer has ${joinWithLimit(published)}` : ''}`,
    ]
  const [pod] = located.client?.pods ?? []
  const dns = dnsPods(context.cluster).filter(({ isReady }) => isReady)
  const assumed =
    !isKnown && host.endsWith(domain) ? `, if the cluster domain is ${domain}, which the input does not show` : ''
  const scope = host.includes('.') ? 'in pods' : `in the pods of namespace ${service?.meta.namespace}`
  return [
    service &&
      host !== '' &&
      `Service ${keyOf(service.meta)} exists, and ${host} should resolve to it only ${scope}${assumed}`,
    subject?.kind === 'node' &&
      `${host} is the name of a node, which cluster DNS does not serve; the node has ${joinWithLimit(subject.node.addresses.map(({ type, address }) => `${type} ${address}`))}`,
    host !== '' && !subject && !located.resolution?.name && `${host} is not the name of a Service, a pod or a node`,
    pod &&
      `${describePod(pod)} has dnsPolicy ${pod.dnsPolicy}${pod.hostNetwork ? ' and hostNetwork' : ''}${pod.dnsConfig ? ' and a dnsConfig' : ''}${nodesOf([pod]) && `, and runs on ${pod.nodeName}`}`,
    client === 'pod' &&
      dns.length > 0 &&
      `cluster DNS has ${pluralize(dns.length, 'ready pod')}${nodesOf(dns) && ` on ${nodesOf(dns)}`}`,
  ]
}

function ofHost(cluster: Cluster, { symptom, url }: SymptomQuestion): Texts {
  const { subject, error, located, client } = symptom
  const { host = '' } = error
  const isAddress = canonicalIp(host) !== undefined
  const hasReply = error.problem === 'refused' || error.stage === 'tls' || error.stage === 'response'
  const isInternal =
    subject?.kind === 'service'
      ? subject.service.clusterIPs.includes(host)
      : subject?.kind === 'pod' && isAddress && !subject.pod.hostIPs.includes(host)
  const mayBeOutside = client === 'outside' || (client === 'pod' && !located.client && !symptom.isOfReverseProxy)
  const nodes = [...cluster.nodes.values()].flatMap((node) =>
    node.meta.assumed.length > 0 ? [] : `${nodeIps(node)[0]} (${node.meta.name})`,
  )
  const hasIpv6 = (): boolean => [...cluster.pods.values()].some(({ podIPs }) => podIPs.some((ip) => ip.includes(':')))
  return [
    isInternal &&
      mayBeOutside &&
      !hasReply &&
      `${host} is an address inside the cluster, which only pods and nodes reach`,
    host !== '' &&
      !subject &&
      !url &&
      !located.service &&
      !isLoopback(host) &&
      `no Service, pod or node has the ${isAddress ? 'address' : 'name'} ${host}`,
    isAddress &&
      !subject &&
      (error.port ?? 0) in componentOf &&
      nodes.length > 0 &&
      `the nodes have ${joinWithLimit(nodes, 4)}`,
    host.includes(':') && !isLoopback(host) && !hasIpv6() && 'no pod has an IPv6 address',
  ]
}

/** What holds the port on a node, and the Services that have it if the address leads to none. */
function ofPort(
  cluster: Cluster,
  { symptom: { subject, error, located, isToApiServer }, url }: SymptomQuestion,
): Texts {
  const port = portOf(error)
  if (port === undefined || isToApiServer || url !== undefined || located.service !== undefined) return []
  const node = subject?.kind === 'node' ? subject.node.meta.name : located.client?.pods[0]?.nodeName
  const holds = (pod: Pod): boolean =>
    !isTerminated(pod) &&
    (node ?? pod.nodeName) === pod.nodeName &&
    declaredPorts(pod).some(({ containerPort, hostPort }) => (pod.hostNetwork ? containerPort : hostPort) === port)
  const isOnNode = subject?.kind === 'node' || error.problem === 'port-in-use'
  const holders = isOnNode
    ? [...cluster.pods.values()].filter(holds).map((pod) => `${describePod(pod)} on ${pod.nodeName}`)
    : []
  const services = [...cluster.services.values()].flatMap(({ meta, ports, clusterIPs: [address] }) => {
    const own = ports.find((one) => one.port === port)
    const where = subject?.kind === 'node' ? own?.nodePort && `node port ${own.nodePort}` : canonicalIp(address ?? '')
    return own && (where || subject?.kind !== 'node') ? `${keyOf(meta)}${where ? ` (${where})` : ''}` : []
  })
  const mayBeOfService =
    error.problem !== 'port-in-use' && (canonicalIp(error.host ?? '::1') || isLoopback(error.host ?? ''))
  return [
    holders.length > 0 && `port ${port} of the node is declared by ${joinWithLimit(holders, 3)}`,
    holders.length === 0 &&
      subject?.kind === 'node' &&
      !(port in componentOf) &&
      `no node port and no pod declares port ${port} on ${node}`,
    // Too many servers have the ports of the web.
    mayBeOfService && services.length > 0 && services.length <= 3 && (isOnNode || ![80, 443].includes(port))
      ? `port ${port} is a port of Service ${joinWithLimit(services)}`
      : undefined,
  ]
}

function ofRoute(_cluster: Cluster, { url, symptom: { error, isOfUpstream } }: SymptomQuestion): Texts {
  const { winner, entry } = url?.match ?? {}
  if (url === undefined || winner === undefined) return []
  const { meta, tlsSecrets, ingress } = winner.route
  const name = printRef(refOf(meta))
  const secret = tlsSecrets?.find(({ hosts }) => hosts.some((host) => coversHost(host, url.request.host)))?.name
  if (error.stage === 'tls' && !isOfUpstream)
    return [ingress && `${name} has ${secret ? `Secret ${secret}` : 'no TLS Secret'} for ${url.request.host}`]
  const keys = Object.keys(meta.annotations).filter((key) => /ingress|nginx|haproxy|traefik|konghq|contour/.test(key))
  const annotations = keys.length === 0 ? 'no annotation for a proxy' : `the annotations ${joinWithLimit(keys, 4)}`
  const isOfLimit = error.problem === 'limit' || error.status === 413
  return [
    ingress &&
      (keys.length > 0 || isOfLimit) &&
      error.stage !== 'connect' &&
      `${name} has ${annotations}, and ${entry?.controller.title} serves it`,
  ]
}

function ofBackends(cluster: Cluster, { asked: [call], symptom: { located, error } }: SymptomQuestion): Texts {
  const { service, results = [], backends = [] } = call ?? {}
  const pod = located.backend ?? backends.find(({ isReady }) => isReady)
  if (pod === undefined) return []
  const port = results.find(({ pods }) => pods.includes(pod))?.port
  const workloads = [...new Set(backends.flatMap((backend) => podSetOfPod(cluster, backend) ?? []))]
  const names = workloads.flatMap(({ meta }) => (meta.kind === 'Pod' ? [] : printRef(refOf(meta))))
  const isOfMembers =
    service && !located.backend && !call?.pod && backends.length > 1 && workloads[0]?.meta.kind === 'StatefulSet'
  const narrower = (isOfMembers ? (servicesByNamespace(cluster).get(pod.meta.namespace) ?? []) : []).filter((other) => {
    const own = selectedPods(cluster, other)
    return own.length > 0 && own.length < backends.length && own.every((member) => backends.includes(member))
  })
  const declared = [...new Set(declaredPorts(pod).map(({ containerPort }) => String(containerPort)))]
  const [client] = located.client?.pods ?? []
  const isOfConnection = error.stage !== 'response' && error.stage !== 'tls'
  const meshed = [client, pod].flatMap((end) => (end && hasSidecar(end) ? describePod(end) : []))
  return [
    service && names.length > 1 && `Service ${keyOf(service.meta)} selects the pods of ${joinWithLimit(names, 3)}`,
    isOfMembers &&
      names.length === 1 &&
      `Service ${keyOf(service.meta)} leads to any of the ${backends.length} pods of ${names[0]}${narrower[0] ? `; Service ${narrower[0].meta.name} selects only some of them` : ''}`,
    isOfConnection &&
      (isProbedOn(pod, port)
        ? `${describePod(pod)} passes its readiness probe on port ${port}`
        : `${describePod(pod)} declares ${declared.length > 0 ? `port ${joinWithLimit(declared, 4)}` : 'no port'}${port ? `, and no readiness probe shows that it listens on ${port}` : ''}`),
    isOfConnection &&
      client !== undefined &&
      nodesOf(located.client?.pods ?? []) !== '' &&
      nodesOf(backends) !== '' &&
      (backends.includes(client)
        ? 'the client is itself a pod of this Service'
        : `the client runs on ${nodesOf(located.client?.pods ?? [])}, and the server on ${nodesOf(backends)}`),
    meshed.length > 0 && `a mesh’s sidecar runs in ${joinWithLimit([...new Set(meshed)])}`,
  ]
}
