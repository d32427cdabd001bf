/** Finding codes for the assumptions behind a kube-proxy path. */
import type { Finding, FindingTable } from '#base/finding'

export const kubeProxyPathFindings = {
  'path.assumed-masquerade': {
    severity: 'info',
    meaning:
      'The network plugin is assumed to masquerade pod traffic that leaves the cluster. Pass the node’s real rules with --ruleset.',
  },
  'path.backend-unmet': {
    severity: 'warning',
    meaning: 'The packet cannot reach the backend given with --backend. Choose one of the listed backends.',
  },
  'path.cilium-policies': {
    severity: 'warning',
    meaning: 'The input has Cilium policies, which --semantics k8s ignores.',
  },
  'path.node-without-object': {
    severity: 'warning',
    meaning: 'The packet crosses a node that has no Node object in the input, so its addresses are unknown.',
  },
  'path.state-bad-line': {
    severity: 'warning',
    meaning: 'A line in the --state file is not a conntrack entry and was skipped.',
  },
} as const satisfies FindingTable

export function kubeProxyPathFinding(code: keyof typeof kubeProxyPathFindings, message: string, hint: string): Finding {
  return { code, severity: kubeProxyPathFindings[code].severity, message, hint }
}
