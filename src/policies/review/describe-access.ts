/** Who may reach whom under the files, and why, for an audit. */

import { groupBy } from '#base/group-by'
import { printDay } from '#flows/instant'
import type { Assessed } from '#policies/assessment/namespace-view'
import { allowedLinesOfNeed } from '#policies/assessment/written-rules'
import { countUse } from '#policies/needs/count-use'
import { type Need, nameOfNeed } from '#policies/needs/need'
import { noteOfDecision } from '#policies/plans/rule-comments'
import { checkedVerdictOf } from './checked-verdict'

/** A need that the files allow. `lastUsed` is absent if it was not recorded, and `note` comes from the comment of its rule. */
export type AllowedNeed = {
  readonly client: string
  readonly server: string
  readonly count: number
  readonly declarations: readonly string[]
  readonly note?: string
  readonly lastUsed?: string
}

/**
 * Lists the connections that the files allow, with their evidence.
 * A namespace that is not started has only a preview, which the final check does not test.
 */
export function describeAccess({ needs, assessment }: Assessed, isStarted: boolean): readonly AllowedNeed[] {
  const verdictOf = isStarted ? (need: Need) => checkedVerdictOf(assessment, need) : assessment.verdictOf
  const allowed = needs.filter((need) => verdictOf(need).kind === 'allowed' && !need.group?.isStandard)
  const keyOf = (need: Need): string =>
    need.group?.widening ? `${need.group.key} ${need.source.owner?.key}` : need.key
  return [...groupBy(allowed, keyOf).values()].map((same) => {
    const [need] = same
    const { client, server, ports } = need.group?.widening ? need.group.name : nameOfNeed(need)
    const use = countUse(same)
    const note = allowedLinesOfNeed(assessment, need).map(noteOfDecision).find(Boolean)
    return {
      client: client ?? need.source.title,
      server: (server ?? need.target.title) + ports,
      count: use?.count ?? 0,
      declarations: [...need.reasons],
      ...(note !== undefined && { note }),
      ...(use && { lastUsed: printDay(use.lastSeen) }),
    }
  })
}
