/** Finding codes of the DNS model. */
import type { Finding, FindingTable, ObjectRef, Origin } from '#base/finding'

export const findingCodes = {
  'dns.no-corefile': {
    severity: 'info',
    meaning: 'The input has no ConfigMap kube-system/coredns; the kubernetes plugin’s defaults are used.',
  },
  'dns.corefile-broken': {
    severity: 'error',
    meaning: 'The Corefile has an error that prevents CoreDNS from starting.',
  },
  'dns.import-missing': {
    severity: 'info',
    meaning: 'The Corefile imports text that is not in the input; it is assumed to be empty.',
  },
  'dns.environment-unknown': {
    severity: 'warning',
    meaning: 'The Corefile uses an environment variable whose value is not in the input.',
  },
  'dns.bad-option': {
    severity: 'warning',
    meaning: 'A plugin has an option or a value that CoreDNS does not know; it is skipped.',
  },
  'dns.unknown-plugin': {
    severity: 'warning',
    meaning: 'A plugin that Portolan does not know may answer first, so answers are unknown.',
  },
  'dns.no-kubernetes-plugin': {
    severity: 'warning',
    meaning: 'No server block of the Corefile has the kubernetes plugin, so cluster names are not served.',
  },
  'dns.file-unknown': {
    severity: 'info',
    meaning: 'A plugin reads a file that is not in the input; it is assumed to be empty.',
  },
  'dns.autopath-without-pods': {
    severity: 'warning',
    meaning: 'autopath @kubernetes does nothing, because the kubernetes plugin does not set pods verified.',
  },
  'dns.cluster-domain-differs': {
    severity: 'warning',
    meaning: 'The cluster domain of the search list is not a zone that CoreDNS serves, so short names do not resolve.',
  },
  'dns.cluster-domain-assumed': {
    severity: 'info',
    meaning: 'No cluster domain was given; the Corefile zone is used.',
  },
  'dns.cluster-dns-assumed': {
    severity: 'info',
    meaning: 'The cluster DNS address is unknown, so the usual default is assumed.',
  },
  'dns.no-such-service': {
    severity: 'warning',
    meaning: 'A name looks like a Service name but matches no Service, so it is forwarded upstream.',
  },
  'dns.search-limits': {
    severity: 'warning',
    meaning:
      'The kubelet limits the search list to 32 domains, 2048 characters in total and 253 characters per domain.',
  },
  'dns.nameserver-limits': {
    severity: 'warning',
    meaning: 'The kubelet keeps the first three nameservers and omits the rest.',
  },
  'dns.missing-cluster-dns': {
    severity: 'warning',
    meaning: 'The kubelet has no cluster DNS address, so dnsPolicy ClusterFirst falls back to Default.',
  },
  'dns.no-nameserver': {
    severity: 'warning',
    meaning:
      'A pod with dnsPolicy None has no nameserver, which the API server would reject; it would resolve nothing.',
  },
  'dns.bad-policy': {
    severity: 'warning',
    meaning: 'A dnsPolicy that Kubernetes does not know; the kubelet treats it as ClusterFirst.',
  },
  'dns.node-resolv-conf': {
    severity: 'warning',
    meaning: 'The node’s resolv.conf has a line that the kubelet rejects.',
  },
  'dns.search-line-ignored': {
    severity: 'warning',
    meaning: 'musl ignores a search line of 255 or more characters, so no search list applies.',
  },
  'dns.not-cluster-dns': {
    severity: 'warning',
    meaning: 'The pod does not use cluster DNS, so it cannot resolve cluster names.',
  },
  'dns.mixed-nameservers': {
    severity: 'warning',
    meaning: 'The pod uses cluster DNS and other nameservers. The response depends on their order or timing.',
  },
  'dns.search-domain-unknown': {
    severity: 'warning',
    meaning:
      'A name is tried under an external search domain. Portolan assumes NXDOMAIN, but a wildcard record would match.',
  },
} as const satisfies FindingTable

export type DnsFindingCode = keyof typeof findingCodes

type Reported = {
  readonly message: string
  readonly origin?: Origin
  readonly object?: ObjectRef
  readonly path?: string
  readonly hint?: string
}

export function dnsFinding(code: DnsFindingCode, told: Reported): Finding {
  return { code, severity: findingCodes[code].severity, ...told }
}

export function corefileFinding(code: DnsFindingCode, told: Reported): Finding {
  return dnsFinding(code, { object: { kind: 'ConfigMap', namespace: 'kube-system', name: 'coredns' }, ...told })
}
