/** The location of an nftables statement, and the conditions under which it is reached. */

import type { Rule } from '#network/netfilter/nftables/statement'
import type { MatchContext } from '../hooks/match-context'
import type { RuleContext } from '../hooks/rule-site'
import type { TraceBranch } from '../trace-branch'
import type { SetsByName } from './match-statement'

/** `table` is the table's family and name, such as `ip kube-proxy`. */
export type NftRuleContext = RuleContext<Rule> & {
  readonly sets: SetsByName
  /** The chain runs before conntrack. */
  readonly isBeforeTracking: boolean
}

export function nftMatchContext(place: NftRuleContext): (path: TraceBranch) => MatchContext {
  return (path) => ({
    path,
    fields: path.fields,
    hook: place.hook,
    table: place.isBeforeTracking ? 'raw' : place.table,
    facts: place.facts,
  })
}
