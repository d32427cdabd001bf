/** Finding codes of the Service plan. */
import type { Finding, FindingTable } from '#base/finding'
import { locationOf, type Meta } from '#objects/model/meta'

export const servicePlanFindings = {
  'services.other-proxy': {
    severity: 'info',
    meaning: 'The label service.kubernetes.io/service-proxy-name gives a Service to another proxy: no rules.',
    fix: 'Remove the label, or check that the named proxy is running.',
  },
  'services.headless-label': {
    severity: 'warning',
    meaning:
      'The label service.kubernetes.io/headless on a Service with a cluster IP hides it from kube-proxy: no rules.',
    fix: 'Remove the label, which is reserved for the EndpointSlice controller.',
  },
  'services.hidden-slice': {
    severity: 'warning',
    meaning:
      'A slice carries a label that hides it from kube-proxy while its Service does not: its endpoints are ignored.',
    fix: 'Remove the label from the slice.',
  },
  'services.headless-exposed': {
    severity: 'warning',
    meaning: 'A headless Service has external addresses or node ports; kube-proxy writes no rules for any of them.',
    fix: 'Recreate the Service with a ClusterIP, because the field cannot be changed.',
  },
  'services.no-cluster-ip': {
    severity: 'warning',
    meaning: 'A Service has no cluster IP yet, so kube-proxy ignores it.',
    fix: 'Find out why the API server allocates none.',
  },
  'services.address-without-family': {
    severity: 'warning',
    meaning: 'An external address is of a family in which the Service has no cluster IP: no rules for it.',
    fix: 'Add the family to spec.ipFamilies, or remove the address.',
  },
  'services.port-name-mismatch': {
    severity: 'warning',
    meaning: 'No slice of the Service has a port of that name and protocol, though it has others: no endpoints.',
    fix: 'Give the ports of the Service and the slice the same name and protocol.',
  },
  'services.port-replaced': {
    severity: 'warning',
    meaning: 'A later port of the Service has the same name and protocol; kube-proxy uses only that one.',
    fix: 'Give each port its own name.',
  },
  'services.slice-port-without-number': {
    severity: 'warning',
    meaning: 'A slice port has no name or no number; kube-proxy ignores it.',
    fix: 'Set the port name and number in the EndpointSlice.',
  },
  'services.endpoint-of-other-family': {
    severity: 'warning',
    meaning: 'An endpoint address is not of the family that its slice states; kube-proxy ignores it.',
    fix: 'Move the address to a slice of its own addressType.',
  },
  'services.hints-ignored': {
    severity: 'info',
    meaning: 'kube-proxy ignores topology hints because an endpoint lacks them or none is for this node.',
    fix: 'Run an endpoint in the zone of that node, or accept cross-zone traffic.',
  },
  'services.no-health-check-port': {
    severity: 'warning',
    meaning: 'A LoadBalancer Service with externalTrafficPolicy Local has no healthCheckNodePort.',
    fix: 'Omit the field when you create the Service, so that the API server allocates one.',
  },
  'services.no-node': {
    severity: 'info',
    meaning: 'No node was specified, so Services with a Local traffic policy have no local endpoints.',
    fix: 'Pass --node.',
  },
  'services.node-port-addresses-unmatched': {
    severity: 'warning',
    meaning: 'nodePortAddresses matches no known node IP, so NodePorts are unreachable.',
    fix: 'Compare nodePortAddresses of kube-proxy with the addresses of the node.',
  },
  'proxy-config.missing': {
    severity: 'warning',
    meaning: 'A ConfigMap contains no kube-proxy configuration (data key config.conf).',
    fix: 'Add the ConfigMap that has the configuration, or pass the settings as flags.',
  },
  'proxy-config.unreadable': {
    severity: 'error',
    meaning: 'The kube-proxy configuration is not YAML, or not a KubeProxyConfiguration; the defaults are used.',
    fix: 'Correct config.conf in the kube-proxy ConfigMap.',
  },
  'proxy-config.bad-value': {
    severity: 'warning',
    meaning: 'A field of the kube-proxy configuration has an invalid value; its default is used.',
    fix: 'Correct the field in the kube-proxy configuration.',
  },
  'proxy-config.unknown-mode': {
    severity: 'warning',
    meaning: 'The proxy mode is not recognized; iptables is assumed.',
    fix: 'Set mode to iptables, nftables or ipvs.',
  },
  'proxy-config.other-mode': {
    severity: 'warning',
    meaning: 'kube-proxy runs in a different mode, so its real rules differ from those shown.',
    fix: 'Use the command for that mode. For IPVS, which is deprecated, pass the output of ipvsadm -Ln, iptables-save and ipset save.',
  },
} as const satisfies FindingTable

export type FindingCode = keyof typeof servicePlanFindings

export function servicePlanFinding(
  meta: Meta,
  code: FindingCode,
  details: { readonly message: string; readonly path?: string; readonly hint?: string },
): Finding {
  return { code, severity: servicePlanFindings[code].severity, ...locationOf(meta), ...details }
}
