/** A client's lookup in the model that `dns` uses: its resolv.conf, the Corefile and the records of the cluster. */
import { getOrAdd } from '#base/get-or-add'
import { memoize } from '#base/memoize'
import { joinWithLimit } from '#base/text'
import { type Context, memoizePerObjects } from '#diagnosis/context/context'
import { backendGaps } from '#diagnosis/context/coverage/object-gaps'
import { slicesOf } from '#diagnosis/context/environment/endpoint-slices'
import { buildDnsServer } from '#network/dns/build-dns-server'
import { chooseClusterDomain, defaultClusterDomain } from '#network/dns/cluster-domain'
import { runsKubeDns, whyKubeDnsLacksPods } from '#network/dns/kube-dns'
import { type ClusterResolution, resolveInCluster } from '#network/dns/resolve-in-cluster'
import { buildPodResolvConf, type PodDns } from '#network/dns/resolver/pod-resolv-conf'
import { emptyResolvConf, printResolvConf } from '#network/dns/resolver/resolv-conf'
import { type Libc, type ResolverSettings, readResolverSettings } from '#network/dns/resolver/resolver-settings'
import { type Cluster, emptyCluster } from '#objects/model/cluster'
import { selectedPods } from '#objects/model/cluster-index'
import { keyOf } from '#objects/model/meta'
import { dnsLocations } from '#objects/model/platforms'
import type { Pod } from '#objects/model/pod'
import { isHeadless, type Service } from '#objects/model/service'
import type { DependencyFault, Progress } from './dependency'

/** `isKnown` means that the input has the Corefile. */
export function clusterDomainOf({ cluster }: Pick<Context, 'cluster'>): ReturnType<typeof domainOf> {
  return domainOf(cluster)
}

const domainOf = memoize((cluster: Cluster) => {
  const input = {
    cluster: { ...emptyCluster, configMaps: cluster.configMaps },
    slices: [],
    clusterDomain: defaultClusterDomain,
  }
  const domain = chooseClusterDomain(undefined, buildDnsServer(input).value.clusterZones).value
  return { domain, isKnown: dnsLocations.some(({ configMap }) => cluster.configMaps.has(configMap)) }
})

const resolverOf = memoizePerObjects((context) => ({
  server: buildDnsServer({
    cluster: context.cluster,
    slices: slicesOf(context).value,
    clusterDomain: defaultClusterDomain,
  }).value,
  results: new Map<string, ClusterResolution>(),
}))

/** A private nameserver in `dnsConfig` can be the cluster's, or forward to it. */
export const privateAddress = /^(?:10|127|172|192\.168|169\.254|100|198\.1[89])\.|^f[cde]|^::1$/

/** The name in the pod's query. Cilium files the answer under it, and not under the target of an alias. */
export function queriedName(context: Context, { dependency, name, service, pod, aliases = [] }: Progress): string {
  const meta = aliases[0]?.meta ?? name ?? service?.meta
  const written = String(dependency.target).replace(/\.$/, '')
  if (meta === undefined || written.includes(`.${meta.namespace}.svc.`)) return written
  return `${pod === undefined ? '' : `${pod}.`}${meta.name}.${meta.namespace}.svc.${clusterDomainOf(context).domain}`
}

export function lookUp(context: Context, dns: PodDns, name: string): ClusterResolution {
  const { server, results } = resolverOf(context)
  const { namespace, dnsPolicy, hostNetwork, dnsConfig } = dns
  const key = JSON.stringify([name, namespace, dnsPolicy, hostNetwork, dnsConfig])
  return getOrAdd(results, key, () => {
    const { domain: clusterDomain } = clusterDomainOf(context)
    const { conf, source } = resolvConfOf(dns, clusterDomain)
    const clusterDns = conf.nameservers.filter((address) => privateAddress.test(address))
    return resolveInCluster(server, {
      name,
      libc: 'glibc',
      conf,
      source,
      client: { namespace },
      hosts: [],
      clusterDns,
      clusterDomain,
    })
  })
}

/** Any address will do for the cluster's DNS server, because no query is sent. */
function resolvConfOf(dns: PodDns, clusterDomain: string): ReturnType<typeof buildPodResolvConf>['value'] {
  return buildPodResolvConf(dns, { clusterDns: ['10.96.0.10'], clusterDomain, nodeResolvConf: emptyResolvConf }).value
}

/** The settings of a pod's resolver, without the search domains of its node. */
export function resolverSettingsOf(dns: PodDns, libc: Libc, clusterDomain = defaultClusterDomain): ResolverSettings {
  return readResolverSettings(printResolvConf(resolvConfOf(dns, clusterDomain).conf), libc)
}

/** Why the client's own lookup does not give the Service or the external name that it means. */
export function lookupFault(context: Context, { dependency, service, pod }: Progress): DependencyFault | undefined {
  const { client, from, target, doubt } = dependency
  if (typeof target !== 'string' || (client.kind !== 'workload' && client.kind !== 'any')) return undefined
  const spec =
    client.kind === 'workload' ? client.workload.template.spec : { dnsPolicy: 'ClusterFirst', hostNetwork: false }
  const dns: PodDns = { ...spec, namespace: from.namespace }
  // An address in a configuration file counts only against the explicit choice of other nameservers.
  if (doubt !== undefined && (doubt !== 'in-text' || dns.dnsPolicy !== 'None')) return undefined
  const foreign = foreignResolverOf(dns)
  if (foreign !== undefined) return service && foreign
  // With the default Corefile and search list, every Service and every external name resolves.
  if (!clusterDomainOf(context).isKnown && dns.dnsPolicy !== 'None' && pod === undefined) return undefined
  if (service !== undefined && !hasKnownRecords(context, service, pod)) return undefined
  const resolution = lookUp(context, dns, target)
  const { outcome, asks, attempts } = resolution
  const isFailed =
    outcome === 'failed' || (service !== undefined && (outcome === 'not-found' || outcome === 'forwarded'))
  if (!isFailed || !asks.startsWith('cluster')) return undefined
  const isServed = attempts.some(({ name }) => name.includes(`.${service?.meta.namespace}.svc.`))
  return (
    (service && pod && isServed && missingPodRecord(context, service, pod)) ||
    failedLookup(resolution, isServed || !service)
  )
}

function foreignResolverOf(dns: PodDns): DependencyFault | undefined {
  const { dnsPolicy, hostNetwork, dnsConfig: { nameservers = [] } = {} } = dns
  const { source } = resolvConfOf({ namespace: '', dnsPolicy, hostNetwork }, defaultClusterDomain)
  if (source === 'cluster' || nameservers.some((one) => privateAddress.test(one))) return undefined
  return {
    kind: 'no-cluster-dns',
    setting: dnsPolicy === 'ClusterFirst' ? 'hostNetwork' : `dnsPolicy: ${dnsPolicy}`,
    resolver: source === 'none' ? joinWithLimit(nameservers) : "the node's resolver",
    fix: `set dnsPolicy: ClusterFirst${hostNetwork ? 'WithHostNet' : ''}`,
  }
}

/** The rules for an alias, and the stage of the pods, say why the others have no record. */
function hasKnownRecords(context: Context, service: Service, pod: string | undefined): boolean {
  if (service.type === 'ExternalName') return false
  if (!isHeadless(service) && pod === undefined) return true
  const isPublished = ({ isReady }: Pod): boolean => isReady || service.publishNotReadyAddresses
  return selectedPods(context.cluster, service).some(isPublished) && backendGaps(context, service).length === 0
}

function missingPodRecord({ cluster }: Context, service: Service, name: string): DependencyFault | undefined {
  const pod = selectedPods(cluster, service).find(({ hostname, meta }) => (hostname ?? meta.name) === name)
  if (pod === undefined) return { kind: 'no-replica' }
  if (!isHeadless(service) && runsKubeDns(cluster))
    return { kind: 'not-headless', reason: whyKubeDnsLacksPods(service) }
  if (pod.isReady || service.publishNotReadyAddresses) return undefined
  return {
    kind: 'unresolved',
    reason: `pod ${keyOf(pod.meta)} is not ready, and DNS has records only for ready pods`,
    fix: 'make the pod ready; if its peers must find it before that, set publishNotReadyAddresses: true',
  }
}

/** `isAsked` means that the client sends the query for the full name. */
function failedLookup({ attempts, lookup }: ClusterResolution, isAsked: boolean): DependencyFault {
  if (!isAsked)
    return {
      kind: 'unresolved',
      reason: `the pod’s search list (${joinWithLimit(lookup.conf.searches) || 'empty'}) does not complete it to the name of the Service`,
      fix: 'use the full name, or add the cluster’s search domains to dnsConfig',
    }
  const { because } =
    attempts.find(({ isServiceName, rcode }) => isServiceName || rcode !== 'NXDOMAIN') ?? attempts[0] ?? {}
  return {
    kind: 'unresolved',
    reason: `cluster DNS has no answer: ${because}`,
    fix: 'correct the name or the Corefile; portolan dns shows each query',
  }
}
