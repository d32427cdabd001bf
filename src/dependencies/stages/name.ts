/** The name stage: the Service that a host name means, with the client's resolver settings and the cluster's Corefile. */
import { type Context, memoizePerContext } from '#context/context'
import { slicesOf } from '#context/environment/endpoint-slices'
import { buildDnsServer } from '#dns/build-dns-server'
import { chooseClusterDomain, defaultClusterDomain } from '#dns/cluster-domain'
import { queryCluster } from '#dns/cluster-responses'
import { buildPodResolvConf, type PodDns } from '#dns/resolver/pod-resolv-conf'
import { emptyResolvConf, printResolvConf } from '#dns/resolver/resolv-conf'
import { resolveName } from '#dns/resolver/resolve-name'
import { readResolverSettings } from '#dns/resolver/resolver-settings'
import type { Cluster } from '#model/cluster'
import { gapMayHideKinds } from '#model/gap'
import { keyOf } from '#model/meta'
import type { Dependency, DependencyFault, Progress } from '../dependency'
import { type PodSet, podSetsOf } from '../pod-sets'

type Named = Pick<Progress, 'name' | 'pod'>

export function resolveTargetName(context: Context, { dependency }: Progress): Progress {
  const { cluster, gaps } = context
  const { name, pod } = targetOf(context, dependency)
  if (name === undefined) return { dependency, outcome: { kind: 'external' } }
  const service = cluster.services.get(keyOf(name))
  const progress = { dependency, name, pod, service }
  if (service === undefined) {
    const gap = gaps.find((one) => gapMayHideKinds(one, ['Service'], name.namespace))
    return { ...progress, outcome: gap ? { kind: 'unknown', reason: gap.message } : { kind: 'no-service' } }
  }
  const owner = pod === undefined ? undefined : statefulSetOf(cluster, name.namespace, pod)
  const fault: DependencyFault | undefined =
    owner !== undefined && owner.serviceName !== name.name ? { kind: 'no-pod-name', owner } : resolverFault(dependency)
  if (fault !== undefined) return { ...progress, outcome: fault }
  return service.type === 'ExternalName' ? { ...progress, outcome: { kind: 'external' } } : progress
}

const dnsOf = memoizePerContext((context) => {
  const input = { cluster: context.cluster, slices: slicesOf(context).value, clusterDomain: defaultClusterDomain }
  const server = buildDnsServer(input).value
  return { server, domain: chooseClusterDomain(undefined, server.clusterZones).value, known: new Map<string, Named>() }
})

function targetOf(context: Context, { client, from, target }: Dependency): Named {
  if (typeof target !== 'string') return { name: target }
  const { domain, known } = dnsOf(context)
  // Search domains do not apply to the target of a CNAME.
  if (client.kind !== 'workload') return nameInZone(target, domain) ?? {}
  const dnsConfig = client.workload.pods[0]?.dnsConfig
  const key = `${from.namespace} ${target} ${dnsConfig?.searches}`
  // `resolverFault` reports a pod that does not query cluster DNS. This lookup finds the Service that it means.
  const dns = {
    namespace: from.namespace,
    dnsPolicy: 'ClusterFirst',
    hostNetwork: false,
    ...(dnsConfig && { dnsConfig }),
  }
  const named = known.get(key) ?? lookUp(context, dns, target)
  known.set(key, named)
  return named
}

function lookUp(context: Context, dns: PodDns, host: string): Named {
  const { server, domain } = dnsOf(context)
  const kubelet = { clusterDns: ['10.96.0.10'], clusterDomain: domain, nodeResolvConf: emptyResolvConf }
  const settings = readResolverSettings(printResolvConf(buildPodResolvConf(dns, kubelet).value.conf), 'glibc')
  const send = queryCluster(server, { typed: host, client: { namespace: dns.namespace } })
  const { attempts } = resolveName({ name: host, types: ['A'] }, settings, send)
  const reached = attempts.map(({ name }) => nameInZone(name, domain)).find((one) => exists(context.cluster, one))
  if (reached !== undefined) return reached
  // A rewrite rule or a hosts entry of the Corefile answers the name.
  if (attempts.some(({ answers }) => answers.length > 0)) return {}
  return nameInZone(host, domain) ?? shortName(context.cluster, host, dns.namespace)
}

function exists({ services }: Cluster, named: Named | undefined): boolean {
  return named?.name !== undefined && services.has(keyOf(named.name))
}

/** Parses `[POD.]SERVICE.NAMESPACE.svc[.DOMAIN]`. */
function nameInZone(host: string, domain: string): Named | undefined {
  const [, pod, name, namespace, zone = domain] =
    /^(?:([^.]+)\.)?([^.]+)\.([^.]+)\.svc(?:\.(.+?))?\.?$/.exec(host.toLowerCase()) ?? []
  return name === undefined || namespace === undefined || zone !== domain
    ? undefined
    : { name: { namespace, name }, pod }
}

/** The Service that a name without `svc` would mean if it existed. A name such as `mirror-1.example` means none. */
function shortName(cluster: Cluster, host: string, own: string): Named {
  const labels = host.split('.')
  const hasPod = labels.length > 1 && /-\d+$/.test(labels[0] ?? '') && !cluster.namespaces.has(labels[1] ?? '')
  const pod = hasPod ? labels.shift() : undefined
  const [name = '', namespace = own, ...rest] = labels
  if (rest.length > 0 || !cluster.namespaces.has(namespace)) return {}
  return pod === undefined || statefulSetOf(cluster, namespace, pod) ? { name: { namespace, name }, pod } : {}
}

function statefulSetOf(cluster: Cluster, namespace: string, pod: string): PodSet | undefined {
  return podSetsOf(cluster).get(`StatefulSet ${namespace}/${pod.replace(/-\d+$/, '')}`)
}

function resolverFault({ client, doubt }: Dependency): DependencyFault | undefined {
  const [pod] = client.kind === 'workload' && doubt === undefined ? client.workload.pods : []
  if (pod === undefined || pod.dnsConfig !== undefined) return undefined
  const { dnsPolicy, hostNetwork } = pod
  if (dnsPolicy !== 'Default' && !(hostNetwork && dnsPolicy === 'ClusterFirst')) return undefined
  return {
    kind: 'no-cluster-dns',
    setting: dnsPolicy === 'Default' ? 'dnsPolicy: Default' : 'hostNetwork',
    fix: `set dnsPolicy: ClusterFirst${hostNetwork ? 'WithHostNet' : ''}`,
  }
}
