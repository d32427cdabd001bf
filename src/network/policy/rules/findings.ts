/** Finding codes of the policy compilers. */
import { type FindingTable, findingFactory } from '#base/finding'

export const policyFindings = {
  'policy.agent-refuses': {
    severity: 'error',
    meaning: 'The API server accepts the policy, but this Cilium version rejects it and enforces none of it.',
    fix: 'Correct the named field, or use a Cilium version that supports it.',
  },
  'policy.port-name-disputed': {
    severity: 'warning',
    meaning:
      'An egress rule uses a port name that pods map to different numbers. Cilium 1.19 and earlier skip such a port.',
    fix: 'Use the port number.',
  },
  'policy.tier-missing': {
    severity: 'warning',
    meaning: 'A Calico policy names a Tier that is not in the input. Verdicts that depend on its order are unknown.',
    fix: 'Add the Tier to the input.',
  },
  'policy.ignored-rules': {
    severity: 'warning',
    meaning: 'A Calico policy has rules for a direction that its `types` omit, so they have no effect.',
    fix: 'Add the direction to types, or remove its rules.',
  },
  'policy.not-read': {
    severity: 'warning',
    meaning: 'This version of the network plugin ignores this policy kind.',
    fix: 'Use a policy kind that this version supports, or upgrade the network plugin.',
  },
} as const satisfies FindingTable

export const policyFinding = findingFactory(policyFindings)
