/** Finding codes for a node's computed maps. */
import { type FindingTable, findingFactory } from '#base/finding'

export const mapsFindings = {
  'maps.no-config': {
    severity: 'info',
    meaning: 'The input has no ConfigMap cilium-config, so default settings are assumed.',
    fix: 'Add the ConfigMap kube-system/cilium-config to the input.',
  },
  'maps.bad-config': {
    severity: 'error',
    meaning: 'cilium-config has an invalid value that prevents the agent from starting. Portolan assumes the default.',
    fix: 'Correct the value in cilium-config.',
  },
  'maps.old-config': {
    severity: 'warning',
    meaning: 'cilium-config has a removed option, which the agent ignores.',
    fix: 'Replace the option with its successor, which the message names.',
  },
  'maps.pod-without-identity': {
    severity: 'warning',
    meaning: 'A pod has an IP but no Cilium identity, so it is missing from the maps.',
    fix: 'Restart the pod so that Cilium manages it.',
  },
  'maps.node-unknown': {
    severity: 'warning',
    meaning: 'A pod’s node is not in the input, so its tunnel endpoint is unknown.',
    fix: 'Add the Node and CiliumNode objects to the input.',
  },
  'maps.policy-map-full': {
    severity: 'error',
    meaning: 'An endpoint’s policies need more entries than its policy map can hold.',
    fix: 'Select fewer identities or ports, or raise bpf-policy-map-max.',
  },
  'maps.policy-open': {
    severity: 'info',
    meaning: 'The peers of a policy rule are not in the input, so the policy maps omit their entries.',
    fix: 'Nothing is needed for DNS names. For CIDR groups, add them to the input.',
  },
  'maps.no-backends': {
    severity: 'warning',
    meaning: 'A Service port has no backends.',
    fix: 'Run portolan explain for the Service.',
  },
  'maps.feature-off': {
    severity: 'warning',
    meaning: 'A policy has no effect because its feature is disabled in cilium-config.',
    fix: 'Enable the feature in cilium-config, or delete the policy.',
  },
  'maps.egress-invalid': {
    severity: 'error',
    meaning: 'The agent rejects an egress gateway policy, or the release lacks one of its fields.',
    fix: 'Correct the named field of the policy.',
  },
  'maps.egress-no-gateway': {
    severity: 'error',
    meaning: 'An egress gateway policy selects no node, so the selected traffic is dropped.',
    fix: 'Label a node so that the policy’s nodeSelector matches it.',
  },
  'maps.egress-address': {
    severity: 'warning',
    meaning: 'The gateway node does not have the egress IP, or the input does not list its addresses.',
    fix: 'Assign the egress IP to an interface of the gateway node, or pass its addresses with --device.',
  },
  'maps.egress-twice': {
    severity: 'warning',
    meaning: 'Two egress gateway policies select the same pod and CIDR. One of them has no effect.',
    fix: 'Narrow the selectors or CIDRs so that the policies do not overlap.',
  },
  'maps.pod-ranges-overlap': {
    severity: 'error',
    meaning: 'The pod CIDRs of two nodes overlap.',
    fix: 'Give each node its own pod CIDR.',
  },
  'maps.dump-unknown': {
    severity: 'info',
    meaning: 'A file in the dump is not the output of a supported command.',
    fix: 'Use the output of bpftool map dump or of a cilium-dbg list command.',
  },
  'maps.dump-not-compared': {
    severity: 'info',
    meaning: 'A dumped map is skipped because objects do not determine its contents.',
    fix: 'No action is needed.',
  },
  'maps.dump-bad-row': {
    severity: 'warning',
    meaning: 'Some entries of a dump cannot be parsed. The rest are compared.',
    fix: 'Dump the map again with cilium-dbg and -o json.',
  },
  'maps.dump-unreadable': {
    severity: 'error',
    meaning: 'A listing has entries, but none can be parsed. Its map is not compared.',
    fix: 'Dump the map again with cilium-dbg and -o json.',
  },
  'maps.dump-cut': {
    severity: 'warning',
    meaning: 'A dump is truncated. Its entries are compared, and missing entries are not reported.',
    fix: 'Dump the map again, directly into a file.',
  },
  'maps.redirect-without-service': {
    severity: 'warning',
    meaning: 'A local redirect policy names a Service that is not in the input.',
    fix: 'Correct the Service name, or add the Service to the input.',
  },
} as const satisfies FindingTable

export const mapsFinding = findingFactory(mapsFindings)
