/** The words for the HTTP requests that Cilium's proxy denied. */

import type { RequestDenied } from '#policies/items/codes/request-denied'
import { type CodeWords, fix, note, why } from './layout'
import { firstLines } from './phrases'

export function wordDeniedRequests({ requests }: RequestDenied): CodeWords {
  return {
    facts: [
      why("Cilium's proxy denied requests that no HTTP rule matched"),
      ...firstLines(requests, 5).map(note),
      fix('if the client needs them, add them to rules.http in the policy, which the review does not edit'),
    ],
    accepting: 'The denial is intended, or you have added the rule. No rule changes.',
  }
}
