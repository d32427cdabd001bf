/** Finding codes for coverage gaps and the detected environment. */
import { type FindingTable, findingFactory } from '#base/finding'

export const contextFindings = {
  'coverage.gap': {
    severity: 'warning',
    meaning: 'Input that Portolan could not read or does not model could change the result.',
    fix: 'Add or repair the named input, or pass --ignore-unsupported for the result without it.',
  },
  'environment.option-unused': {
    severity: 'warning',
    meaning: 'An option has no effect with the detected or selected datapath.',
    fix: 'Remove the option, or select the datapath that it applies to.',
  },
  'environment.slices-differ': {
    severity: 'warning',
    meaning:
      'The EndpointSlices of a cluster differ from those computed from its pods. Portolan uses those of the cluster.',
    fix: 'Run portolan endpoints --slices diff, and check kube-controller-manager if the difference persists.',
  },
  'environment.generated-policy-denies': {
    severity: 'error',
    meaning: 'The policy engine of the cluster would deny recorded connections under the generated policies.',
    fix: 'Generate the policy kind of the cluster’s engine, or add rules for the listed connections.',
  },
} as const satisfies FindingTable

export const contextFinding = findingFactory(contextFindings)
