/** The sentences of the items about stored access, and about a workload that may take over that of another. */

import { accessFile } from '#policies/access/access-line'
import type { ClientReplaced } from '#policies/change/codes/client-replaced'
import type { RuleExceeds } from '#policies/items/codes/rule-exceeds'
import type { WorkloadReplaced } from '#policies/items/codes/workload-replaced'

import type { FactLine } from './layout'

type AccessWords = { readonly facts: readonly FactLine[]; readonly accepting?: string }

export function wordExceedingRule({ access }: RuleExceeds): AccessWords {
  return {
    facts: [
      { label: 'Why', text: `the rule admits more than ${accessFile} says was allowed` },
      ...(access.length > 2 ? labeled('Admits', access) : []),
    ],
    accepting: 'Keep the rule, and store its access as allowed.',
  }
}

export function wordReplacedWorkload({ former, allowed, denied, waiting, guarantees }: WorkloadReplaced): AccessWords {
  return {
    facts: [
      {
        label: 'Why',
        text: `it is new, and has the name or the connections of ${former}, which no longer exists`,
      },
      ...labeled('Allowed', allowed),
      ...labeled('Waiting', waiting),
      ...labeled('Denied', denied),
      ...labeled('Never', guarantees),
    ],
  }
}

export function wordReplacedClient({ lost, replacements }: ClientReplaced): AccessWords {
  const repairs = replacements.map(
    ({ id, successor }) => `if ${successor} replaces it, review without --base, and pass --allow ${id}`,
  )
  return {
    facts: [
      { label: 'Why', text: 'the new workload would lack these connections of the old one' },
      ...labeled('Lost', lost),
      ...labeled('Fix', repairs.length > 0 ? repairs : ['add it to those rules, or start its trial']),
    ],
    accepting: 'Go on. If the new workload needs those connections, they fail.',
  }
}

function labeled(label: string, texts: readonly string[]): readonly FactLine[] {
  return texts.map((text) => ({ label, text }))
}
