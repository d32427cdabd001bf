/** Finding codes for the health of the cluster's own network components. */

import type { FindingTable } from '#base/finding'
import type { ExplainFinding } from '#objects/model/explanation'
import { locationOf, type Meta } from '#objects/model/meta'

export const platformFindings = {
  'platform.policy-shared-chain': {
    severity: 'warning',
    meaning:
      'kube-router applies the rules of both directions of one policy to each, and so allows a denied connection.',
    fix: 'Split the policy into one for Ingress and one for Egress.',
  },
  'platform.new-pod-refused': {
    severity: 'warning',
    meaning: 'A closed server can refuse the new pod of a job until the network plugin has admitted that pod.',
    fix: 'Retry the call, or wait a few seconds before the first one.',
  },
  'platform.policy-not-enforced': {
    severity: 'warning',
    meaning: 'No agent in the cluster enforces policies of this kind, so they protect nothing.',
    fix: 'Turn on policy enforcement in the network plugin, or install a policy agent.',
  },
  'platform.policy-skipped': {
    severity: 'error',
    meaning: 'The network plugin skips a whole policy because of one field, so the policy allows and isolates nothing.',
    fix: 'Delete the named field.',
  },
  'platform.policy-over-limit': {
    severity: 'warning',
    meaning: 'A policy has a port range or a number of names that the network plugin may not enforce.',
    fix: 'List the ports, or split the names over several policies.',
  },
  'platform.agent-down': {
    severity: 'warning',
    meaning:
      'A pod of kube-proxy, a network plugin, cluster DNS or MetalLB is not ready. An error if it cannot reach the API server.',
    fix: 'Read the events and the log of the pod.',
  },
  'platform.agent-missing': {
    severity: 'warning',
    meaning: 'A node has no pod of kube-proxy or of the network plugin.',
    fix: 'Check the nodeSelector and tolerations of the DaemonSet.',
  },
  'platform.node-condition': {
    severity: 'warning',
    meaning: 'A Node is not ready, or has the condition NetworkUnavailable.',
    fix: 'Run kubectl describe node, and check the kubelet and the network plugin there.',
  },
  'platform.peer-address': {
    severity: 'warning',
    meaning:
      'Flannel or Calico uses a node address that other nodes may not reach. An error if nodes share one address.',
    fix: 'Configure the plugin to use the interface that connects the nodes.',
  },
  'platform.pod-sandbox-failed': {
    severity: 'warning',
    meaning: 'A pod has no address, and an Event says that its sandbox or network could not be set up.',
    fix: 'Fix the cause in the Event, such as an exhausted subnet.',
  },
  'platform.no-dns': {
    severity: 'warning',
    meaning: 'The cluster has no DNS Service.',
    fix: 'Install or enable the DNS add-on of the distribution.',
  },
  'platform.range-mismatch': {
    severity: 'warning',
    meaning: 'The plugin, kube-proxy and the Nodes disagree about the pod CIDR. An error if Flannel cannot work.',
    fix: 'Configure the same pod CIDR in the network plugin, kube-proxy and kube-controller-manager.',
  },
  'platform.range-overlap': {
    severity: 'warning',
    meaning: 'Pod CIDRs, Service CIDRs or node addresses overlap.',
    fix: 'Choose ranges that do not overlap.',
  },
  'platform.load-balancer-pending': {
    severity: 'warning',
    meaning: 'A LoadBalancer Service in a cluster has no address.',
    fix: 'Read the events of the Service, and check the load balancer controller and its address pool.',
  },
  'platform.address-not-announced': {
    severity: 'warning',
    meaning: 'A load balancer address comes from a MetalLB or Cilium pool that nothing announces.',
    fix: 'Add an L2 or BGP advertisement for the pool.',
  },
  'platform.load-balancer-backend': {
    severity: 'warning',
    meaning:
      'The settings of a Service do not fit the health probe, target type or announcing node of its load balancer.',
    fix: 'Set the annotation or the externalTrafficPolicy that the finding names.',
  },
  'platform.api-backend-unreachable': {
    severity: 'error',
    meaning:
      'The Service of a webhook or an APIService is missing, lacks the port, has no ready pod, is denied by policy or is on an unreachable overlay. A warning if failures are ignored.',
    fix: 'Correct the Service reference, make its pods ready, or allow the API server in the policy.',
  },
  'platform.no-controller': {
    severity: 'warning',
    meaning: 'The class of an Ingress or a Gateway does not exist, or no controller has accepted it.',
    fix: 'Correct the class name, or install its controller.',
  },
} as const satisfies FindingTable

type Details = Pick<ExplainFinding, 'message'> & { readonly hint: string } & Partial<ExplainFinding>

export function platformFinding(
  code: keyof typeof platformFindings,
  about: Meta | undefined,
  details: Details,
): ExplainFinding {
  const place = about && locationOf(about)
  return { code, severity: platformFindings[code].severity, evidence: [], ...place, ...details }
}
