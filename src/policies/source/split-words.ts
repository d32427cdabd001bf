/** Takes the pods of a workload or of a connection out of the words of a line, whatever form those have. */

import { invariant } from '#base/invariant'
import { coversSelector } from '#network/policy/lint/covers'
import { matchesAllExpressions } from '#objects/model/selector'
import type { AccessEnd, SelectedPods } from '#policies/access/access'
import { selectAll } from '#policies/access/access'
import { printAccessEnd } from '#policies/access/access-text'
import { requirementsOf, subtractPods } from '#policies/access/subtract-pods'
import type { EndWord } from '#policies/store/lines/end-word'
import { wordOfEnd } from '#policies/store/lines/end-word'
import type { Match } from './match-pods'

/** The words of `doubtful` are also in `outside`, because they stay. */
export type SplitWords = Readonly<Record<'inside' | 'outside' | 'doubtful', readonly EndWord[]>>

/** `match` judges a word, or the part of a list such as `app=admin+shop` that one of `targets` has. */
export function splitWords(
  words: readonly EndWord[],
  targets: readonly AccessEnd[],
  match: (word: EndWord) => Match,
): SplitWords {
  const split = words.map((word) => splitWord(word, targets, match))
  return {
    inside: split.flatMap(({ inside }) => inside),
    outside: split.flatMap(({ outside }) => outside),
    doubtful: split.flatMap(({ doubtful }) => doubtful),
  }
}

function splitWord(word: EndWord, targets: readonly AccessEnd[], match: (word: EndWord) => Match): SplitWords {
  const { end } = word
  const parts = end?.kind === 'pods' ? targets.flatMap((target) => listedPartOf(end, target) ?? []) : []
  const part = parts.find((one) => match(wordOfPods(one)) !== 'no')
  const judged = part === undefined ? word : wordOfPods(part)
  const found = match(judged)
  if (found !== 'yes') return { inside: [], outside: [word], doubtful: found === 'maybe' ? [judged] : [] }
  const others = part !== undefined && end?.kind === 'pods' ? subtractPods(end, part).map(wordOfPods) : []
  const rest = splitWords(others, targets, match)
  return { ...rest, inside: [judged, ...rest.inside] }
}

/** Returns the end with only those values of its lists that the target has. It is undefined unless that is a true part. */
function listedPartOf(end: SelectedPods, target: AccessEnd): SelectedPods | undefined {
  if (target.kind !== 'pods') return undefined
  const matchExpressions = requirementsOf(end.pods).map((requirement) => {
    const { key, operator, values } = requirement
    const wanted = requirementsOf(target.pods).filter((other) => other.key === key)
    return operator === 'In'
      ? { ...requirement, values: values.filter((value) => matchesAllExpressions(wanted, { [key]: value })) }
      : requirement
  })
  const pods = { ...selectAll, matchExpressions }
  const isEmpty = matchExpressions.some(({ operator, values }) => operator === 'In' && values.length === 0)
  return isEmpty || coversSelector(pods, end.pods) ? undefined : { ...end, pods }
}

function wordOfPods(end: SelectedPods): EndWord {
  const word = wordOfEnd(end)
  invariant(word !== undefined, `a part of a word has a word too: ${printAccessEnd(end)}`)
  return word
}
