/** The finding codes of `policy lint`, with their meanings. */
import type { Finding, FindingTable } from '#base/finding'
import type { PolicySource } from '#network/policy/rules/policy-rule'

export const lintFindings = {
  'policy.other-semantics': {
    severity: 'warning',
    meaning: 'The input has Cilium policies, which Kubernetes semantics ignore.',
    fix: 'Pass --semantics cilium to evaluate them.',
  },
  'policy.assumed-address': {
    severity: 'warning',
    meaning: 'A CIDR in a policy contains the placeholder address of a pod that has no real address in the input.',
    fix: 'Export the real pods, or select them by label instead of by CIDR.',
  },
  'policy.before-dnat': {
    severity: 'warning',
    meaning:
      'The plugin evaluates egress at the ClusterIP, so a connection between two pods can be denied through a Service.',
    fix: 'Use policy matrix --services, or policy eval with the Service.',
  },
  'policy.no-workloads': {
    severity: 'warning',
    meaning:
      'One of two compared inputs has no workloads, so every connection differs. If neither has any, nothing is compared.',
    fix: 'Add the same workloads to both inputs.',
  },
  'policy.no-pods': {
    severity: 'info',
    meaning: 'The input has policies and no workload, so their selectors are not checked.',
    fix: 'Add the workloads to the input, or check the cluster.',
  },
  'policy.autopath-hides-name': {
    severity: 'warning',
    meaning:
      'CoreDNS has autopath, so Cilium stores the addresses of a name under a longer name that toFQDNs does not match.',
    fix: 'Call the name with a trailing dot, set ndots: 1, or add a rule for the longer name.',
  },
  'policy.selects-nothing': {
    severity: 'warning',
    meaning: 'A policy selects no pod or node. A note if its pods use the host network or may be created later.',
    fix: 'Correct the selector or the labels of the pods.',
  },
  'policy.peer-matches-nothing': {
    severity: 'warning',
    meaning: 'A peer of a rule matches nothing in the input.',
    fix: 'Correct the selector, or add the intended peers to the input.',
  },
  'policy.undecided-peer': {
    severity: 'info',
    meaning: 'A peer cannot be resolved from the input, so results that depend on it are unknown.',
    fix: 'Add the object or the DNS cache that defines the peer.',
  },
  'policy.namespace-unlabelled': {
    severity: 'warning',
    meaning: 'A namespaceSelector requires a label that no namespace in the input has.',
    fix: 'Label the namespace, or select it by kubernetes.io/metadata.name.',
  },
  'policy.isolates-by-accident': {
    severity: 'warning',
    meaning: 'A policy with rules for one direction also denies the other direction through policyTypes.',
    fix: 'Remove the direction from policyTypes if it should stay open.',
  },
  'policy.rules-without-type': {
    severity: 'warning',
    meaning: 'A policy has rules for a direction that its policyTypes do not name; Kubernetes ignores them.',
    fix: 'Add the direction to policyTypes, or remove its rules.',
  },
  'policy.no-policy-types': {
    severity: 'info',
    meaning: 'A NetworkPolicy omits policyTypes, so the API server derives them from its rules.',
    fix: 'Write policyTypes explicitly.',
  },
  'policy.no-namespace': {
    severity: 'info',
    meaning: 'A policy omits its namespace. Portolan assumes default.',
    fix: 'Set metadata.namespace, or pass -n.',
  },
  'policy.no-protocol': {
    severity: 'info',
    meaning: 'A port omits its protocol, so it matches only TCP.',
    fix: 'Add a port entry with protocol UDP if you need it.',
  },
  'policy.no-such-port': {
    severity: 'warning',
    meaning: 'No selected container declares a port of the rule. An undeclared named port matches nothing.',
    fix: 'Use the container’s port, not the Service’s port.',
  },
  'policy.dns-blocked': {
    severity: 'warning',
    meaning: 'Pods with egress rules cannot reach cluster DNS over UDP or TCP.',
    fix: 'Allow egress to cluster DNS on port 53, over UDP and TCP.',
  },
  'policy.half-missing': {
    severity: 'warning',
    meaning: 'A rule allows a call between pods at one end, and the policies of the other end deny it.',
    fix: 'Allow the call at the other end too, or delete the rule.',
  },
  'policy.redundant-rule': {
    severity: 'info',
    meaning: 'Another rule with the same action matches all of this rule’s traffic.',
    fix: 'Delete the rule.',
  },
  'policy.shadowed-rule': {
    severity: 'warning',
    meaning: 'An earlier rule with a different action matches all of the traffic, so this rule has no effect.',
    fix: 'Move the rule before the one that shadows it, or delete it.',
  },
  'policy.overlapping-ranges': {
    severity: 'warning',
    meaning:
      'One CIDR in a rule contains another, or allows what the other excepts. A note if it allows only a part of the exception.',
    fix: 'Remove the inner CIDR, or add the exception to both.',
  },
  'policy.empty-rule': {
    severity: 'warning',
    meaning:
      'A Cilium rule is empty ({}). It allows nothing, unlike an empty NetworkPolicy rule. A note for an empty deny rule, which only turns on default deny.',
    fix: 'Add peers to an allow rule, or keep it for default deny.',
  },
  'policy.empty-peers': {
    severity: 'warning',
    meaning: 'A Cilium peer list is empty, so it matches no peer.',
    fix: 'List the peers. In an allow rule, you can omit the list to match every peer.',
  },
  'policy.all-blocked': {
    severity: 'info',
    meaning: 'Policies deny all traffic of some pods in one direction.',
    fix: 'Add a rule if the pods need traffic in this direction.',
  },
  'policy.all-allowed': {
    severity: 'info',
    meaning: 'Policies isolate pods in a direction, and then a rule allows everything.',
    fix: 'Narrow the rule if the pods should be isolated.',
  },
} as const satisfies FindingTable

export type LintCode = keyof typeof lintFindings

export type LintDetails = { readonly message: string; readonly path?: string; readonly hint?: string }

export function lintFinding(
  code: LintCode,
  { object, origin }: Pick<PolicySource, 'object' | 'origin'>,
  note: LintDetails,
): Finding {
  return { code, severity: lintFindings[code].severity, object, origin, ...note }
}
