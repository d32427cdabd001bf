/** Recognizes queries to cluster DNS by their selectors. They are part of a denied set only if the set names that server, or its port. */

import { dnsApps, dnsNumbers } from '#policies/patterns/server-ports'
import type { Access, AccessEnd, AccessPort, AccessSet } from './access'
import { accessPort, namespaceOfEnd, podsIn } from './access'
import { containsEnd, containsPorts } from './beyond'

type Served = Pick<Access, 'server' | 'ports'>

/** The field `dns` of the `platform` line. The usual pods and ports of cluster DNS count with or without it. */
export type PlatformDns = Pick<AccessSet, 'servers' | 'ports'> | undefined

const usualPorts = ['UDP', 'TCP'].flatMap((protocol) => dnsNumbers.map((port) => accessPort(protocol, port)))

const dnsPodsIn = (namespace: string): readonly AccessEnd[] =>
  dnsApps.map((app) => podsIn(namespace, { matchLabels: { 'k8s-app': app }, matchExpressions: [] }))

const [inKubeSystem, inAnyNamespace] = [dnsPodsIn('kube-system'), dnsPodsIn('*')]

/** True if the access has only queries to cluster DNS, which the denied set leaves out. */
export function isDnsBesideSet(access: Served, denied: Served, dns: PlatformDns): boolean {
  return leavesOutDns(denied) && containsPorts(dnsPortsOf(dns), access.ports) && isDnsServer(access.server, dns)
}

/** The same, but the access can have further servers on the ports of DNS. */
export function hasDnsBesideSet(access: Served, denied: Served, dns: PlatformDns): boolean {
  return leavesOutDns(denied) && hasDnsQueries(access, dns)
}

/** True if the access has only the ports of DNS, and its servers include the pods of cluster DNS. */
export function hasDnsQueries({ server, ports }: Served, dns: PlatformDns): boolean {
  return (
    containsPorts(dnsPortsOf(dns), ports) &&
    (isDnsServer(server, dns) || [...inKubeSystem, ...statedPodsOf(dns)].some((pods) => containsEnd(server, pods)))
  )
}

/** True if the access has only the ports and the servers of cluster DNS. A server can also be an address, such as that of a cache on the node. */
export function hasOnlyDnsQueries({ server, ports }: Served, dns: PlatformDns): boolean {
  const servers = [...inKubeSystem, ...(dns?.servers ?? [])]
  return containsPorts(dnsPortsOf(dns), ports) && servers.some((one) => containsEnd(one, server))
}

export function dnsPortsOf(dns: PlatformDns): readonly AccessPort[] {
  return [...usualPorts, ...(dns?.ports ?? [])]
}

/** A rule can select kube-system by any label, but a pod with the usual label in another namespace is not cluster DNS. */
function isDnsServer(server: AccessEnd, dns: PlatformDns): boolean {
  const usual = namespaceOfEnd(server) === undefined ? inAnyNamespace : inKubeSystem
  return [...usual, ...statedPodsOf(dns)].some((pods) => containsEnd(pods, server))
}

function statedPodsOf(dns: PlatformDns): readonly AccessEnd[] {
  return (dns?.servers ?? []).filter(({ kind }) => kind === 'pods')
}

function leavesOutDns({ server, ports }: Served): boolean {
  const namesDns = ports.some(
    (port) => port.kind === 'numbers' && (dnsNumbers.includes(port.from) || dnsNumbers.includes(port.to)),
  )
  return !namesDns && containsEnd(server, podsIn('*'))
}
