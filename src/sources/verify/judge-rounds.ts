/** Decides from the attempts of one client what they prove about a direction. */

import type { ObjectRef } from '#base/finding'
import { escapeControlCharacters } from '#base/text'

export type TestDirection = 'ingress' | 'egress'

/**
 * The control, the two denied attempts, and the control again. Each is `replied` if the server's bytes arrived,
 * `accepted` for a connection without them, `timeout`, or the code of a system error.
 */
export type Round = Readonly<Record<'before' | 'after' | TestDirection, string>>

/** A string says why the round could not run. */
export type RoundResult = Round | string

export type TestOutcome =
  | { readonly result: 'blocked'; readonly by: 'drop' | 'rejection' }
  | { readonly result: 'got-through' }
  /** `admittedBy` has the other policies that allow the attempt. */
  | { readonly result: 'not-tested'; readonly reason: string; readonly admittedBy?: readonly ObjectRef[] }

/** A reset, an ICMP error, or a refusal by the client's own kernel. */
const rejections = ['ECONNREFUSED', 'EHOSTUNREACH', 'ENETUNREACH', 'EACCES', 'EPERM']

/** A denial counts only if the last two rounds show it, because a plugin can be halfway through the rules of a new pod. */
export function judgeRounds(rounds: readonly RoundResult[], direction: TestDirection): TestOutcome {
  const outcomes = rounds.map((round) => judgeRound(round, direction))
  const [last = notTested('no attempt was made'), previous] = outcomes.toReversed()
  if (last.result !== 'blocked') return last
  if (previous?.result !== 'blocked') return notTested('the result kept changing')
  // Packets that pass after a denial are not explained by a slow start.
  const first = outcomes.findIndex(({ result }) => result === 'blocked')
  return outcomes.slice(first).find(({ result }) => result === 'got-through') ?? last
}

function judgeRound(round: RoundResult, direction: TestDirection): TestOutcome {
  if (typeof round === 'string') return notTested(round)
  const attempt = round[direction]
  if (attempt === 'replied') return { result: 'got-through' }
  const failedControl = [round.before, round.after].find((one) => one !== 'replied')
  if (failedControl !== undefined)
    return notTested(`the allowed control connection failed (${describe(failedControl)})`)
  return judgeFailure(attempt)
}

/** Judges a round after the test has deleted its policy of one direction. The other end still allows the control and that attempt. */
export function judgeWithoutPolicy(round: RoundResult, direction: TestDirection): TestOutcome {
  if (typeof round === 'string') return notTested(round)
  if (round[direction] === 'replied') return { result: 'got-through' }
  if ([round.before, round.after].includes('replied'))
    return notTested("the test's deleted policy still had its effect")
  return judgeFailure(round.after)
}

function judgeFailure(attempt: string): TestOutcome {
  if (attempt === 'timeout') return { result: 'blocked', by: 'drop' }
  if (rejections.includes(attempt)) return { result: 'blocked', by: 'rejection' }
  return notTested(`the denied attempt failed for another reason (${describe(attempt)})`)
}

function describe(attempt: string): string {
  return attempt === 'accepted' ? 'something other than the test pod accepted it' : escapeControlCharacters(attempt)
}

export function notTested(reason: string): TestOutcome {
  return { result: 'not-tested', reason }
}
