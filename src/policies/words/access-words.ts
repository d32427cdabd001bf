/** The sentences of the items about stored access, and about a workload that may take over that of another. */

import { accessFile } from '#policies/access/access-line'
import type { ClientReplaced } from '#policies/change/codes/client-replaced'
import type { RuleExceeds } from '#policies/items/codes/rule-exceeds'
import type { WorkloadReplaced } from '#policies/items/codes/workload-replaced'

import { type CodeWords, labeled, why } from './layout'

export function wordExceedingRule({ access }: RuleExceeds): CodeWords {
  return {
    facts: [
      why(`the rule admits more than ${accessFile} says was allowed`),
      ...(access.length > 2 ? labeled('Admits', access) : []),
    ],
    accepting: 'Keep the rule, and store its access as allowed.',
  }
}

export function wordReplacedWorkload({ former, allowed, denied, waiting, guarantees }: WorkloadReplaced): CodeWords {
  return {
    facts: [
      why(`it is new, and has the name or the connections of ${former}, which no longer exists`),
      ...labeled('Allowed', allowed),
      ...labeled('Waiting', waiting),
      ...labeled('Denied', denied),
      ...labeled('Never', guarantees),
    ],
  }
}

export function wordReplacedClient({ lost, replacements }: ClientReplaced): CodeWords {
  const repairs = replacements.map(
    ({ id, successor }) => `if ${successor} replaces it, review without --base, and pass --allow ${id}`,
  )
  return {
    facts: [
      why('the new workload would lack these connections of the old one'),
      ...labeled('Lost', lost),
      ...labeled('Fix', repairs.length > 0 ? repairs : ['add it to those rules, or start its trial']),
    ],
    accepting: 'Go on. If the new workload needs those connections, they fail.',
  }
}
