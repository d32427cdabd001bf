/** Finding codes of the DNS model. */
import { type Finding, type FindingDetails, type FindingTable, findingFactory } from '#base/finding'

export const dnsFindings = {
  'dns.no-corefile': {
    severity: 'info',
    meaning: 'The input has no ConfigMap kube-system/coredns; the kubernetes plugin’s defaults are used.',
    fix: 'Add the ConfigMap kube-system/coredns to the input.',
  },
  'dns.corefile-broken': {
    severity: 'error',
    meaning: 'The Corefile has an error that prevents CoreDNS from starting.',
    fix: 'Correct the named line of the Corefile.',
  },
  'dns.import-missing': {
    severity: 'info',
    meaning: 'The Corefile imports text that is not in the input; it is assumed to be empty.',
    fix: 'Add the imported ConfigMap, such as coredns-custom, to the input.',
  },
  'dns.environment-unknown': {
    severity: 'warning',
    meaning: 'The Corefile uses an environment variable whose value is not in the input.',
    fix: 'Replace the variable with its value in a copy of the Corefile.',
  },
  'dns.bad-option': {
    severity: 'warning',
    meaning: 'A plugin has an option or a value that CoreDNS does not know; it is skipped.',
    fix: 'Correct or remove the option in the Corefile.',
  },
  'dns.unknown-plugin': {
    severity: 'warning',
    meaning: 'A plugin that Portolan does not know may answer first, so answers are unknown.',
    fix: 'Confirm the result with a real lookup from the pod.',
  },
  'dns.no-kubernetes-plugin': {
    severity: 'warning',
    meaning: 'No server block of the Corefile has the kubernetes plugin, so cluster names are not served.',
    fix: 'Add the kubernetes plugin to the server block for the cluster domain.',
  },
  'dns.file-unknown': {
    severity: 'info',
    meaning: 'A plugin reads a file that is not in the input; it is assumed to be empty.',
    fix: 'Add the file as a key of the CoreDNS ConfigMap in the input.',
  },
  'dns.autopath-without-pods': {
    severity: 'warning',
    meaning: 'autopath @kubernetes does nothing, because the kubernetes plugin does not set pods verified.',
    fix: 'Set pods verified in the kubernetes plugin, or remove autopath.',
  },
  'dns.cluster-domain-differs': {
    severity: 'warning',
    meaning: 'The cluster domain of the search list is not a zone that CoreDNS serves, so short names do not resolve.',
    fix: 'Use the same domain in the kubelet’s clusterDomain and in the kubernetes plugin.',
  },
  'dns.cluster-domain-assumed': {
    severity: 'info',
    meaning: 'No cluster domain was given; the Corefile zone is used.',
    fix: 'Pass --cluster-domain if the kubelet uses another domain.',
  },
  'dns.cluster-dns-assumed': {
    severity: 'info',
    meaning: 'The cluster DNS address is unknown, so the usual default is assumed.',
    fix: 'Add the Service kube-system/kube-dns to the input, or pass --cluster-dns.',
  },
  'dns.no-such-service': {
    severity: 'warning',
    meaning: 'A name looks like a Service name but matches no Service, so it is forwarded upstream.',
    fix: 'Correct the name or namespace, or create the Service.',
  },
  'dns.search-limits': {
    severity: 'warning',
    meaning:
      'The kubelet limits the search list to 32 domains, 2048 characters in total and 253 characters per domain.',
    fix: 'Remove search domains from dnsConfig or from the node’s resolv.conf.',
  },
  'dns.nameserver-limits': {
    severity: 'warning',
    meaning: 'The kubelet keeps the first three nameservers and omits the rest.',
    fix: 'List at most three nameservers.',
  },
  'dns.missing-cluster-dns': {
    severity: 'warning',
    meaning: 'The kubelet has no cluster DNS address, so dnsPolicy ClusterFirst falls back to Default.',
    fix: 'Set clusterDNS in the kubelet configuration.',
  },
  'dns.no-nameserver': {
    severity: 'warning',
    meaning:
      'A pod with dnsPolicy None has no nameserver, which the API server would reject; it would resolve nothing.',
    fix: 'Add a nameserver to dnsConfig, or use another dnsPolicy.',
  },
  'dns.bad-policy': {
    severity: 'warning',
    meaning: 'A dnsPolicy that Kubernetes does not know; the kubelet treats it as ClusterFirst.',
    fix: 'Use ClusterFirst, ClusterFirstWithHostNet, Default or None.',
  },
  'dns.node-resolv-conf': {
    severity: 'warning',
    meaning: 'The node’s resolv.conf has a line that the kubelet rejects.',
    fix: 'Correct the line in the node’s resolv.conf.',
  },
  'dns.search-line-ignored': {
    severity: 'warning',
    meaning: 'musl ignores a search line of 255 or more characters, so no search list applies.',
    fix: 'Shorten the search list, or use fully qualified names.',
  },
  'dns.not-cluster-dns': {
    severity: 'warning',
    meaning: 'The pod does not use cluster DNS, so it cannot resolve cluster names.',
    fix: 'Set dnsPolicy to ClusterFirst, or to ClusterFirstWithHostNet for a host-network pod.',
  },
  'dns.mixed-nameservers': {
    severity: 'warning',
    meaning: 'The pod uses cluster DNS and other nameservers. The response depends on their order or timing.',
    fix: 'Use only cluster DNS in the pod, and forward other zones in the Corefile.',
  },
  'dns.search-domain-unknown': {
    severity: 'warning',
    meaning:
      'A name is tried under an external search domain. Portolan assumes NXDOMAIN, but a wildcard record would match.',
    fix: 'End the name with a dot, so that the search list does not apply.',
  },
} as const satisfies FindingTable

export type DnsFindingCode = keyof typeof dnsFindings

export const dnsFinding = findingFactory(dnsFindings)

export function corefileFinding(code: DnsFindingCode, details: FindingDetails): Finding {
  return dnsFinding(code, { object: { kind: 'ConfigMap', namespace: 'kube-system', name: 'coredns' }, ...details })
}
