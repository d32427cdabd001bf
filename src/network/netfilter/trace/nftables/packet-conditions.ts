/** Creates a condition for an unspecified property of the packet or the node. */

import type { MatchResult } from '../condition'
import type { MatchContext } from '../hooks/match-context'
import { testOnBranch } from '../source-conditions'
import { printPattern } from './scalar'
import { type SelectorValue, stringKind } from './selector-value'

export type PacketCondition = {
  /** The condition as text, such as `ip ttl 64`. */
  readonly what: string
  /** The text for the negated condition, if `what` is a sentence and not an expression. */
  readonly not?: string
  /** Identifies the condition for code that resolves it. Defaults to `what`. */
  readonly key?: string
  readonly subject: 'packet' | 'fact'
  readonly usual?: boolean
}

export function packetCondition(
  view: MatchContext,
  { what, not, key = what, subject, usual = false }: PacketCondition,
): MatchResult {
  return testOnBranch(view.path, {
    key: `nft:${key}`,
    subject: { kind: subject },
    yes: not === undefined ? `${what} holds` : what,
    no: not ?? `${what} is false`,
    usual,
  })
}

export function openSubject(what: string, subject: 'packet' | 'fact'): SelectorValue {
  return {
    kind: 'open',
    of: stringKind,
    ask: (view, pattern) => packetCondition(view, { what: `${what} ${printPattern(pattern)}`, subject }),
  }
}
