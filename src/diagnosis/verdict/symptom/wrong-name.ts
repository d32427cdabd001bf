/** A name or an address that cannot work as the client uses it, although no object is wrong. */

import { canonicalIp } from '#base/ip'
import type { Context } from '#diagnosis/context/context'
import { subjectsNamed } from '#diagnosis/context/names/name-index'
import { clusterDomainOf } from '#diagnosis/dependencies/look-up'
import { clusterNameservers } from '#network/dns/cluster-nameservers'
import { keyOf } from '#objects/model/meta'
import type { StageName } from '#objects/model/stage'
import type { AddressFlaw } from '#objects/reports/symptom'
import type { PlacedSymptom } from '../question'
import { describeClient } from './hop-ends'

export type Statement = {
  readonly stage: StageName
  readonly title: string
  readonly message: string
  readonly hint: string
}

export const exposeHint = 'expose the Service with a route, a load balancer or a node port, and use that address'

const flaws: Readonly<Record<AddressFlaw, readonly [clause: string, hint: string]>> = {
  variable: [
    'looks up the name of a variable instead of its value',
    'define the variable, and expand it where it is used. Kubernetes expands only $(NAME), in env, command and args, and only for a variable that is defined earlier',
  ],
  malformed: [
    'has an address in the wrong form, such as a whole URL where a host name belongs',
    'remove the scheme and the path from that setting, and give the port only where the program expects it',
  ],
  'no-host': [
    'has no host name in its address setting, so it calls its own pod or nothing',
    'set the server’s Service name in the variable or the file that the program reads',
  ],
}

export function flawedAddress(symptom: PlacedSymptom): Statement | undefined {
  const { addressFlaw, subject, error, text } = symptom
  const common = { stage: 'name', title: 'The client’s address setting is wrong' } as const
  const service = subject?.kind === 'service' ? subject.service : undefined
  const isUnparsed = addressFlaw === 'malformed' || error.id === 'other'
  if (isUnparsed && service?.clusterIPs.some((address) => text.includes(`tcp://${address}:`))) {
    const variable = `${service.meta.name.toUpperCase().replaceAll('-', '_')}_PORT`
    return {
      ...common,
      message: `Kubernetes sets ${variable} to a tcp:// URL for Service ${keyOf(service.meta)}, and the program probably expects something else in it`,
      hint: `set enableServiceLinks: false in the pod, or set ${variable} yourself`,
    }
  }
  const [clause, hint = ''] = addressFlaw === undefined ? [] : flaws[addressFlaw]
  return clause === undefined ? undefined : { ...common, message: `${describeClient(symptom)} ${clause}`, hint }
}

/** The name is right, but the client asks a DNS server that does not have it. */
export function wrongResolver(context: Context, symptom: PlacedSymptom): Statement | undefined {
  const {
    error: { resolver },
    client,
    subject,
    located,
  } = symptom
  if (subject?.kind === 'node')
    return {
      stage: 'name',
      title: 'DNS does not have the node’s name',
      message: `${describeClient(symptom)} calls Node ${subject.node.meta.name} by its name, which ${resolver ? `the DNS server ${resolver}` : 'its DNS server'} does not resolve`,
      hint: 'use the node’s address (--kubelet-preferred-address-types=InternalIP), or add the nodes to DNS',
    }
  const { service, resolution } = located
  const mistaken = service === undefined ? mistakenName(context, symptom) : undefined
  if (mistaken !== undefined) return mistaken
  if (resolution?.name === undefined) return misshapenName(context, symptom)
  if (service === undefined || service.externalName !== undefined || resolution.stage === 'name') return undefined
  const onlyInside = `only cluster DNS has the name of Service ${keyOf(service.meta)}`
  if (client !== 'pod')
    return {
      stage: 'name',
      title: 'The name exists only for pods',
      message: `${describeClient(symptom)} does not run in a pod, and ${onlyInside}`,
      hint: client === 'api-server' ? 'refer to the Service with clientConfig.service instead of a URL' : exposeHint,
    }
  if (resolver === undefined || isClusterResolver(context, resolver)) return undefined
  return {
    stage: 'name',
    title: 'The client does not use cluster DNS',
    message: `${describeClient(symptom)} asked ${resolver}, which is not cluster DNS, and ${onlyInside}`,
    hint: 'in a pod, set dnsPolicy: ClusterFirst (ClusterFirstWithHostNet with hostNetwork); elsewhere, use an external address',
  }
}

/** The word is known, but not as a host name. */
function mistakenName({ cluster }: Context, { error: { host = '' } }: PlacedSymptom): Statement | undefined {
  const common = { stage: 'name', title: 'Not a host name' } as const
  if (/^(?:https?|tcp|undefined|null|none)$/.test(host))
    return {
      ...common,
      message: `the client looks up the word "${host}", so its setting for the host holds a URL or is not set`,
      hint: 'set only the host name there. Kubernetes itself sets variables such as NAME_PORT to tcp://IP:PORT',
    }
  const subjects = subjectsNamed(cluster, host)
  if (subjects.length === 0 || subjects.some(({ kind }) => kind !== 'pod')) return undefined
  return {
    ...common,
    message: `${host} is the name of a pod, and DNS has no record for that alone`,
    hint: 'use a Service, or POD.SERVICE with a headless one. If the server registers or advertises its host name, make it give its IP address',
  }
}

/** A name under the cluster's domain is never forwarded, so it must have the form of a Service's. */
function misshapenName(context: Context, { error: { host = '' } }: PlacedSymptom): Statement | undefined {
  const { domain } = clusterDomainOf(context)
  if (!host.endsWith(`.${domain}`)) return undefined
  if (host.endsWith(`.pod.${domain}`)) return misshapenPodName(host, domain)
  const meant = host
    .split('.')
    .flatMap((label) => subjectsNamed(context.cluster, label))
    .find((one) => one.kind === 'service')?.service.meta
  return {
    stage: 'name',
    title: 'The name has the wrong form',
    message: `${host} is in the cluster’s domain, but is not of the form SERVICE.NAMESPACE.svc.${domain}`,
    hint: meant ? `use ${meant.name}.${meant.namespace}.svc.${domain}` : 'correct the name in the client’s settings',
  }
}

function misshapenPodName(host: string, domain: string): Statement | undefined {
  const [label = '', ...namespace] = host.slice(0, -`.pod.${domain}`.length).split('.')
  const isAddress = ['.', ':'].some((separator) => canonicalIp(label.replaceAll('-', separator)) !== undefined)
  if (isAddress && namespace.length === 1) return undefined
  return {
    stage: 'name',
    title: 'The name has the wrong form',
    message: `a name in pod.${domain} has the pod’s IP address with dashes and its namespace, and ${host} does not`,
    hint: `to call a pod by its name, use a headless Service and POD.SERVICE.NAMESPACE.svc.${domain}`,
  }
}

/** A cache on the node has a link-local address. Without the DNS Service, any address near the Service range can be it. */
function isClusterResolver({ cluster }: Context, resolver: string): boolean {
  const { service } = clusterNameservers(cluster)
  if (resolver.startsWith('169.254.') || service?.addresses.includes(resolver)) return true
  const network = (address: string): string | undefined => address.split(/[.:]/)[0]
  const clusterIps = [...cluster.services.values()].flatMap(({ clusterIPs }) => clusterIPs.filter(canonicalIp))
  return service === undefined && clusterIps.some((address) => network(address) === network(resolver))
}
