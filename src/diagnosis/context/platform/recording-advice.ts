/** What the user of this platform can do to complete the record. On GKE and AKS, nobody can set Cilium's chart values. */
import { ciliumSettingsOf } from '#network/cilium/policy/options'
import { clusterNameservers } from '#network/dns/cluster-nameservers'
import type { Cluster } from '#objects/model/cluster'
import { agentsOf, ciliumSettings } from './agents'
import { absentKindsOf, platformOf } from './detect-platform'

export type NameAdvice = {
  readonly text: string
  /** A CiliumNetworkPolicy. Absent if the platform has no DNS rules. */
  readonly dnsPolicy?: object
}

/** The values of `agent.capture.hubble` in Portolan's chart. */
export type RelayValues = { readonly address: string; readonly tlsSecret?: string; readonly serverName?: string }

type Relay = { readonly enable: string; readonly values: RelayValues }

const relays = {
  own: {
    enable: "set hubble.relay.enabled=true in Cilium's chart",
    values: { address: 'hubble-relay.kube-system:80' },
  },
  gke: {
    enable: 'run gcloud container clusters update with --enable-dataplane-v2-flow-observability',
    values: {
      address: 'hubble-relay.gke-managed-dpv2-observability.svc:443',
      tlsSecret: 'gke-managed-dpv2-observability/hubble-relay-client-certs',
      serverName: 'relay.gke-managed-dpv2-observability.svc.cluster.local',
    },
  },
  aks: {
    enable: 'run az aks update with --enable-acns (a paid add-on)',
    values: {
      address: 'hubble-relay.kube-system:443',
      tlsSecret: 'kube-system/hubble-relay-client-certs',
      serverName: 'instance.hubble-relay.cilium.io',
    },
  },
} as const satisfies Record<string, Relay>

/** How to record from Hubble. Undefined if the objects show no Cilium. */
export function hubbleAdviceOf(cluster: Cluster): string | undefined {
  if (!hasCilium(cluster)) return undefined
  const provider = ciliumProviderOf(cluster)
  const service = [...cluster.services.values()].find(({ meta }) => meta.name === 'hubble-relay')
  const { enable, values } = relays[provider]
  const found = provider !== 'gke' && service && valuesOfRelay(service.meta.namespace, service.ports[0]?.port)
  const settings = Object.entries(found || values).map(([key, value]) => `agent.capture.hubble.${key}=${value}`)
  return `${service ? '' : `${enable}, then `}give Portolan's chart the values ${settings.join(', ')}`
}

/** How to turn Hubble Relay on. Undefined if the objects show no Cilium. */
export function relayEnablingOf(cluster: Cluster): string | undefined {
  return hasCilium(cluster) ? relays[ciliumProviderOf(cluster)].enable : undefined
}

function hasCilium(cluster: Cluster): boolean {
  return agentsOf(cluster, 'cilium').length > 0 || ciliumSettings(cluster) !== undefined
}

/** How to connect to the Service `hubble-relay` of this namespace, given its first port. */
export function relayValuesOf(namespace: string, port: number): RelayValues {
  const { values } = relays.gke
  return values.tlsSecret.startsWith(`${namespace}/`) ? values : valuesOfRelay(namespace, port)
}

/** Cilium's chart moves the Service to port 443 if Relay serves TLS. */
function valuesOfRelay(namespace: string | undefined, port = 80): Relay['values'] {
  const tls = { tlsSecret: `${namespace}/hubble-relay-client-certs`, serverName: 'instance.hubble-relay.cilium.io' }
  return { address: `hubble-relay.${namespace}:${port}`, ...(port === 443 && tls) }
}

/** How to make Hubble record DNS names. */
export function nameAdviceOf(cluster: Cluster, namespace?: string): NameAdvice {
  const provider = ciliumProviderOf(cluster)
  if (provider === 'gke')
    return { text: 'GKE has no such rule, so allow the addresses, or the internet on their ports' }
  const apply = 'apply this policy, which isolates nothing, and keep recording'
  const dnsPolicy = renderDnsPolicy(cluster, namespace)
  if (provider === 'aks') return { text: `with the security features of the add-on ACNS, ${apply}`, dnsPolicy }
  const { hasL7Proxy } = ciliumSettingsOf(cluster)
  return { text: hasL7Proxy ? apply : `set l7Proxy=true in Cilium's chart, then ${apply}`, dnsPolicy }
}

function ciliumProviderOf(cluster: Cluster): keyof typeof relays {
  const { distribution } = platformOf(cluster)
  if (absentKindsOf(cluster, distribution).includes('CiliumNetworkPolicy')) return 'gke'
  return distribution?.title === 'AKS' ? 'aks' : 'own'
}

function renderDnsPolicy(cluster: Cluster, namespace: string | undefined): object {
  const nameserver = clusterNameservers(cluster)
  const service = cluster.services.get(`${nameserver.service?.namespace}/${nameserver.service?.name}`)
  const matchLabels = {
    'k8s:io.kubernetes.pod.namespace': service?.meta.namespace ?? 'kube-system',
    ...(service?.selector ?? { 'k8s-app': 'kube-dns' }),
  }
  const ports = [{ port: String(nameserver.port), protocol: 'ANY' }]
  return {
    apiVersion: 'cilium.io/v2',
    kind: 'CiliumNetworkPolicy',
    metadata: { name: 'record-dns-names', ...(namespace && { namespace }) },
    spec: {
      endpointSelector: {},
      enableDefaultDeny: { ingress: false, egress: false },
      egress: [{ toEndpoints: [{ matchLabels }], toPorts: [{ ports, rules: { dns: [{ matchPattern: '*' }] } }] }],
    },
  }
}
