/** The words for what the policies do to the connections that the user has denied. */

import { joinWithLimit } from '#base/text'
import type { CheckedDenial, DenialResult } from '#policies/review/checked-denials'
import { type Block, field } from './layout'
import { counted, firstLines, minuteOf } from './phrases'
import { withReason } from './summary-words'

export const denialResults: Readonly<Record<DenialResult, string>> = {
  fails: 'Fails',
  passes: 'Gets through',
  unknown: 'May get through',
  untested: 'Not tested',
}

const unproven: Readonly<Record<Exclude<DenialResult, 'fails'>, string>> = {
  passes: 'gets through, although it is denied',
  unknown: 'is denied, but a rule may still allow it',
  untested: 'is denied, and the input has no such connection to test',
}

type Denied = Pick<CheckedDenial, 'title' | 'reason' | 'result'>

/** One line for each denial that is not shown to fail. */
export function wordUnprovenDenials(denials: readonly Denied[]): readonly string[] {
  const lines = denials.flatMap(({ title, reason, result }) =>
    result === 'fails' ? [] : withReason(`${title} ${unproven[result]}`, reason),
  )
  return [...new Set(lines)]
}

export function layOutDenials(denials: readonly CheckedDenial[], maxLines: number): readonly Block[] {
  const trying = denials
    .flatMap(({ stillTrying, ...denial }) => (stillTrying ? { ...denial, ...stillTrying } : []))
    .sort((a, b) => b.attempts - a.attempts)
    .map(({ title, reason, attempts, lastAttempt }) =>
      withReason(
        `${title} is still trying: ${counted(attempts, 'failed attempt')}, the last at ${minuteOf(lastAttempt)}`,
        reason,
      ),
    )
  const having = (wanted: DenialResult): readonly CheckedDenial[] => denials.filter(({ result }) => result === wanted)
  const untested = [...new Set(having('untested').map(({ title }) => title))]
  return [
    ...field('Still open', firstLines(wordUnprovenDenials(having('passes')), maxLines)),
    ...field('Denied', [
      ...firstLines([...trying, ...wordUnprovenDenials(having('unknown'))], maxLines),
      ...(untested.length === 0
        ? []
        : [`not checked, because the input has no such connection: ${joinWithLimit(untested, maxLines)}`]),
    ]),
  ]
}
