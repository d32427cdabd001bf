/** The hop that remains if a name does not resolve although the objects have no fault. */

import { keyOf } from '#objects/model/meta'
import type { SymptomQuestion } from '../question'
import type { Hop, Way } from './hop-ends'

const dnsWayHint =
  'check the logs of the DNS pods, and the way to them on UDP and TCP port 53: policies, kube-proxy and the network between the nodes'

export function lookupHop({ symptom: { error, located, client }, url }: SymptomQuestion, { from, to }: Way): Hop {
  const { service } = located
  const { host = url?.request.host ?? service?.meta.name } = error
  const isServerFailing = error.id === 'dns-failure'
  const hop = (message: string, hint: string): Hop => ['name', message, hint]
  if (url !== undefined)
    return hop(
      `the DNS record of ${host}, which is outside the cluster`,
      `point the record to ${to.replace(/, port \d+$/, '')}`,
    )
  if (host === undefined)
    return isServerFailing
      ? hop(`from ${from} to its DNS server, which fails or does not respond`, dnsWayHint)
      : hop(
          `from ${from} to DNS, for a name that the text does not give`,
          'compare the host name in the client’s settings with the Services, and look it up from that pod',
        )
  const exists = service && `Service ${keyOf(service.meta)} exists`
  if (exists && isServerFailing)
    return hop(`from ${from} to cluster DNS, which fails or does not respond. ${exists}`, dnsWayHint)
  if (exists && !host.includes('.') && located.client === undefined)
    return hop(
      `from ${from} to cluster DNS. ${exists}, and its short name resolves only in the pods of that namespace`,
      `in another namespace, use ${host}.${service.meta.namespace}. On a node or outside the cluster, use an address or a port-forward. In ${service.meta.namespace} itself, check the way to cluster DNS, and restart a client that started before the Service`,
    )
  if (exists)
    return hop(
      `from ${from} to cluster DNS. ${exists}`,
      `${located.client ? 'check' : 'the name resolves only in pods, so a client elsewhere needs an external address, also if a server advertises this name. In a pod, check'} /etc/resolv.conf, and UDP and TCP port 53 to the DNS pods`,
    )
  if (!isServerFailing && /^[\da-f-]+\.[^.]+\.pod\./.test(host))
    return hop(
      `from ${from} to cluster DNS, for the record of a pod`,
      'check the pods option in the Corefile: without it there are no such records, and with verified only for a current pod of that namespace',
    )
  const servers = client === 'pod' ? 'cluster DNS and its upstream servers' : 'its own DNS server'
  return error.id === 'no-such-host'
    ? hop(
        `the DNS record of ${host}, which is not a name of this cluster. DNS responds, and does not have it`,
        `correct the name; for a private name, check that ${servers} can see its zone. If it exists, try it with a trailing dot, because a search domain can end the lookup`,
      )
    : hop(
        `from ${from} to ${servers}. ${host} is not a name of this cluster`,
        'look up this name with a trailing dot, and a Service’s name. If only the first fails, check the upstream server; if both, the way to the DNS server; if neither, the search domains',
      )
}
