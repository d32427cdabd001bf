/** Finding codes for the URLs, connections and recorded traffic that a change closes. */
import { type FindingTable, findingFactory } from '#base/finding'

export const changeFindings = {
  'change.connection-closed': {
    severity: 'warning',
    meaning:
      'After the change, network policy denies connections to a workload that it allows now. An error if pods lose cluster DNS. A note if a generated policy, or with --base the first policy of a workload, closes only connections that nothing declares.',
    fix: 'Add a rule for the clients that still need access.',
  },
  'change.rule-dropped': {
    severity: 'warning',
    meaning: 'A generated policy replaces an applied one, and lacks one of its rules.',
    fix: 'Copy the rule into the draft, unless nothing needs it.',
  },
  'change.url-lost': {
    severity: 'warning',
    meaning: 'After the change, no Ingress or HTTPRoute takes a URL that one takes now.',
    fix: 'Add a rule for the URL, or move its clients first.',
  },
  'change.url-moved': {
    severity: 'info',
    meaning:
      'Another entry point or kind of route takes a URL, with the same backend, path, protocol and access restrictions.',
    fix: 'Test the new address before you point DNS at it.',
  },
  'change.traffic-denied': {
    severity: 'error',
    meaning: 'After the change, network policy would deny recorded traffic.',
    fix: 'Add a rule for this traffic. portolan generate can write it.',
  },
} as const satisfies FindingTable

export const changeFinding = findingFactory(changeFindings)
