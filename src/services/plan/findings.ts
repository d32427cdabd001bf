/** Finding codes of the Service plan. */
import type { Finding, FindingTable } from '#base/finding'
import { type Meta, refOf } from '#model/meta'

export const findingCodes = {
  'services.other-proxy': {
    severity: 'info',
    meaning: 'The label service.kubernetes.io/service-proxy-name gives a Service to another proxy: no rules.',
  },
  'services.headless-label': {
    severity: 'warning',
    meaning:
      'The label service.kubernetes.io/headless on a Service with a cluster IP hides it from kube-proxy: no rules.',
  },
  'services.hidden-slice': {
    severity: 'warning',
    meaning:
      'A slice carries a label that hides it from kube-proxy while its Service does not: its endpoints are ignored.',
  },
  'services.headless-exposed': {
    severity: 'warning',
    meaning: 'A headless Service has external addresses or node ports; kube-proxy writes no rules for any of them.',
  },
  'services.no-cluster-ip': {
    severity: 'warning',
    meaning: 'A Service has no cluster IP yet, so kube-proxy ignores it.',
  },
  'services.address-without-family': {
    severity: 'warning',
    meaning: 'An external address is of a family in which the Service has no cluster IP: no rules for it.',
  },
  'services.port-name-mismatch': {
    severity: 'warning',
    meaning: 'No slice of the Service has a port of that name and protocol, though it has others: no endpoints.',
  },
  'services.port-replaced': {
    severity: 'warning',
    meaning: 'A later port of the Service has the same name and protocol; kube-proxy uses only that one.',
  },
  'services.slice-port-without-number': {
    severity: 'warning',
    meaning: 'A slice port has no name or no number; kube-proxy ignores it.',
  },
  'services.endpoint-of-other-family': {
    severity: 'warning',
    meaning: 'An endpoint address is not of the family that its slice states; kube-proxy ignores it.',
  },
  'services.hints-ignored': {
    severity: 'info',
    meaning: 'kube-proxy ignores topology hints because an endpoint lacks them or none is for this node.',
  },
  'services.no-health-check-port': {
    severity: 'warning',
    meaning: 'A LoadBalancer Service with externalTrafficPolicy Local has no healthCheckNodePort.',
  },
  'services.no-node': {
    severity: 'info',
    meaning: 'No node was specified, so Services with a Local traffic policy have no local endpoints.',
  },
  'services.node-port-addresses-unmatched': {
    severity: 'warning',
    meaning: 'nodePortAddresses matches no known node IP, so NodePorts are unreachable.',
  },
  'proxy-config.missing': {
    severity: 'warning',
    meaning: 'A ConfigMap contains no kube-proxy configuration (data key config.conf).',
  },
  'proxy-config.unreadable': {
    severity: 'error',
    meaning: 'The kube-proxy configuration is not YAML, or not a KubeProxyConfiguration; the defaults are used.',
  },
  'proxy-config.bad-value': {
    severity: 'warning',
    meaning: 'A field of the kube-proxy configuration has an invalid value; its default is used.',
  },
  'proxy-config.unknown-mode': {
    severity: 'warning',
    meaning: 'The proxy mode is not recognized; iptables is assumed.',
  },
  'proxy-config.other-mode': {
    severity: 'warning',
    meaning: 'kube-proxy runs in a different mode, so its real rules differ from those shown.',
  },
} as const satisfies FindingTable

export type FindingCode = keyof typeof findingCodes

export function findingAt(
  meta: Meta,
  code: FindingCode,
  told: { readonly message: string; readonly path?: string; readonly hint?: string },
): Finding {
  return { code, severity: findingCodes[code].severity, object: refOf(meta), origin: meta.origin, ...told }
}
