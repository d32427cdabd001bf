/** Stores an `ask` line for each connection that `--remove` has taken away, so that no choice in bulk restores it. */

import { undefinedOnError } from '#base/failure'
import { printDay } from '#flows/instant'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { isHeld } from '#policies/assessment/namespace-view'
import { allowedLinesOfNeed } from '#policies/assessment/written-rules'
import { idOfNeed, idsOfAccess } from '#policies/decisions/ids'
import { overlapsNeed } from '#policies/decisions/stated-patterns'
import { presentTimeOf } from '#policies/decisions/waits'
import { isPrediction, namespacesOf, needTitle } from '#policies/needs/need'
import { looksLikePattern, parsePattern } from '#policies/patterns/parse-pattern'
import type { Pattern } from '#policies/patterns/pattern'
import { isExactPattern, printPattern } from '#policies/patterns/pattern'
import type { DecisionLine } from '#policies/reconcile/edit-workspace'
import { editDecisions } from '#policies/reconcile/edit-workspace'
import { printRemoval } from '#policies/store/decisions-text'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import type { Workspace } from '#policies/store/workspace'
import type { Choices } from './choose-items'
import { reasonsOf } from './choose-items'
import { statementsOfPattern } from './decide-patterns'

/** `given` has the files before the command, and `after` those with its decisions. */
export function rememberRemovals(
  given: ClusterAssessment,
  after: ClusterAssessment,
  workspace: Workspace,
  choices: Choices,
): Workspace {
  const { remove = [] } = choices
  const reasons = reasonsOf(choices)
  const removed = remove.map((word) => ({ word, pattern: patternOfWord(given, word) }))
  const today = printDay(presentTimeOf(after))
  const needs = remove.length === 0 ? [] : [...after.clusterNeeds.all.values()]
  const lines = needs.flatMap((need): readonly (DecisionLine & { readonly word: string })[] => {
    const old = given.clusterNeeds.all.get(need.key)
    if (
      old === undefined ||
      isPrediction(need) ||
      after.standingOf(need) !== 'denied' ||
      given.verdictOf(old).kind !== 'allowed'
    )
      return []
    const ids = [...idsOfAccess(old), ...allowedLinesOfNeed(given, old).flatMap(({ id, waitId }) => [id, waitId])]
    const cause = removed.find(({ word, pattern }) =>
      pattern === undefined ? ids.includes(word) : overlapsNeed(given, pattern, old),
    )
    if (cause === undefined) return []
    const line = printRemoval({ id: idOfNeed(need), title: needTitle(need) }, today, reasons.get(cause.word))
    return namespacesOf(need).flatMap((namespace) =>
      isHeld(after, namespace) ? { namespace, line, word: cause.word } : [],
    )
  })
  // A stated connection may have no traffic, and the reason for its removal still needs a line.
  const ofReasons = remove.flatMap((word) => {
    const [stated, reason] = [storedPatternOf(given, word), reasons.get(word)]
    if (stated?.verb !== 'allow' || reason === undefined || lines.some((one) => one.word === word)) return []
    const line = printRemoval({ id: stated.id, title: stated.text.replace(' -> ', ' → ') }, today, reason)
    return statementsOfPattern(after, stated).map((place) => ({ ...place, line }))
  })
  return editDecisions(workspace, [...lines, ...ofReasons])
}

/** Whoever removes a wide stated pattern has not decided each of its connections, and can take them in bulk. */
function patternOfWord(assessment: ClusterAssessment, word: string): Pattern | undefined {
  const stored = storedPatternOf(assessment, word)
  if (stored?.verb !== 'allow') return typedPatternOf(word)
  return isExactPattern(stored.pattern) ? stored.pattern : undefined
}

function storedPatternOf({ decisions }: ClusterAssessment, word: string): StatedPattern | undefined {
  const typed = typedPatternOf(word)
  return decisions.patterns.find(({ id, text }) => id === word || (typed !== undefined && text === printPattern(typed)))
}

function typedPatternOf(word: string): Pattern | undefined {
  return looksLikePattern(word) ? undefinedOnError(() => parsePattern(word, '')) : undefined
}
