/** Cluster DNS is part of a denied set only if the set names it, or its port. This is that rule for selectors. */

import { dnsApps, dnsNumbers } from '#policies/patterns/server-ports'
import type { Access, AccessEnd } from './access'
import { accessPort, podsIn } from './access'
import { containsEnd, containsPorts } from './beyond'

type Served = Pick<Access, 'server' | 'ports'>

const dnsPorts = ['UDP', 'TCP'].flatMap((protocol) => dnsNumbers.map((port) => accessPort(protocol, port)))

const dnsPodsIn = (namespace: string): readonly AccessEnd[] =>
  dnsApps.map((app) => podsIn(namespace, { matchLabels: { 'k8s-app': app }, matchExpressions: [] }))

const [inKubeSystem, inAnyNamespace] = [dnsPodsIn('kube-system'), dnsPodsIn('*')]

/** True if the access has only queries to cluster DNS, which the denied set leaves out. */
export function isDnsBesideSet(access: Served, denied: Served): boolean {
  return hasOnlySparedPorts(access, denied) && inAnyNamespace.some((pods) => containsEnd(pods, access.server))
}

/** The same, but the access can have further servers on the ports of DNS. */
export function hasDnsBesideSet(access: Served, denied: Served): boolean {
  return (
    isDnsBesideSet(access, denied) ||
    (hasOnlySparedPorts(access, denied) && inKubeSystem.some((pods) => containsEnd(access.server, pods)))
  )
}

function hasOnlySparedPorts({ ports }: Served, denied: Served): boolean {
  const namesDns = denied.ports.some(
    (port) => port.kind === 'numbers' && (dnsNumbers.includes(port.from) || dnsNumbers.includes(port.to)),
  )
  return !namesDns && containsPorts(dnsPorts, ports) && containsEnd(denied.server, podsIn('*'))
}
