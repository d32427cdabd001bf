/** Separates the patterns among the user's decisions from the ids, and refuses one that cannot be meant. */

import { badRequest, refuseFlag } from '#diagnosis/context/query-error'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { denyPoliciesInFiles } from '#policies/assessment/enforced-guarantees'
import { patternsWith } from '#policies/decisions/stated-patterns'
import { type ChoiceVerb, choiceVerbs } from '#policies/items/choices'
import { looksLikePattern, parsePattern } from '#policies/patterns/parse-pattern'
import { type Pattern, podEndsOf, printPattern } from '#policies/patterns/pattern'
import { isWithinPattern } from '#policies/patterns/pattern-scope'
import { rejectUnknownNames } from '#policies/reach/check-names'
import { findExample } from '#policies/reach/find-example'
import { type PopulationSources, populationOf } from '#policies/reach/population'
import { whyUnwritable } from '#policies/review/why-unwritable'
import type { Judging } from '#policies/standing/judging'
import { type StatedPattern, statePattern } from '#policies/store/pattern-decisions'
import { podsOfWord } from './choose-groups'
import type { Choices } from './choose-items'

/** `ids` are the other decisions. A pattern that is not stored has no places. */
export type ChosenPatterns = Readonly<Record<ChoiceVerb | 'except' | 'enforce', readonly StatedPattern[]>> & {
  /** The guarantees whose deny policies are to be deleted. */
  readonly unenforce: readonly string[]
  readonly ids: Choices
}

/**
 * Separates the patterns among the choices from the ids, and parses them.
 * The id of a stored pattern stands for that pattern.
 */
export function choosePatterns(
  assessment: Judging & Pick<ClusterAssessment, 'context' | 'decisions' | 'later' | 'workspace'>,
  choices: Choices,
): ChosenPatterns {
  const stored = new Map(assessment.decisions.patterns.map((one) => [one.id, one]))
  const isPattern = (verb: ChoiceVerb, word: string): boolean => isPatternText(verb, word) || stored.has(word)
  const textOf = (word: string, flag: string): string =>
    stored.get(word)?.text ?? printPattern(parsePattern(word, flag))
  const enforced = (choices.enforce ?? []).map((word) => textOf(word, '--enforce'))
  const removesDenyPolicies = (verb: ChoiceVerb, word: string): boolean =>
    verb === 'remove' &&
    isPattern(verb, word) &&
    denyPoliciesInFiles(assessment.workspace).has(textOf(word, '--remove'))
  const unenforce = (choices.remove ?? [])
    .filter((word) => removesDenyPolicies('remove', word))
    .map((word) => textOf(word, '--remove'))
  const undone = unenforce.find((text) => enforced.includes(text))
  if (undone !== undefined)
    throw badRequest(`--enforce '${undone}' conflicts with --remove of the same pattern; remove one of them`)
  const [allow = [], deny = [], remove = []] = choiceVerbs.map((verb) =>
    (choices[verb] ?? [])
      .filter((word) => isPattern(verb, word) && !removesDenyPolicies(verb, word))
      .map((word) => {
        const guaranteeOption = choices.enforce?.includes(word) ? '--enforce' : '--never'
        const option = verb === 'deny' ? guaranteeOption : `--${verb}`
        const chosen = resolve(assessment, verb, stored.get(word)?.pattern ?? parsePattern(word, option), option)
        const reason = choices.reasons?.get(word)
        return { ...chosen, reason: verb === 'remove' ? reason : (chosen.reason ?? reason) }
      }),
  )
  for (const [verb, others] of [
    ['never', deny],
    ['remove', remove],
  ] as const) {
    const both = others.find(({ text }) => allow.some((one) => one.text === text))
    if (both !== undefined)
      throw badRequest(`--allow '${both.text}' conflicts with --${verb} of the same pattern; remove one of them`)
  }
  const ids = Object.fromEntries(
    choiceVerbs.map((verb) => [verb, choices[verb]?.filter((word) => !isPattern(verb, word))]),
  )
  const except = Object.entries(choices.except ?? {}).flatMap(([word, texts]) => {
    if (!isPattern('deny', word) || !choices.deny?.includes(word))
      throw badRequest(`--except needs a guarantee, and ${word} is not the pattern of a --never`)
    const guarantee = stored.get(word)?.pattern ?? parsePattern(word, '--never')
    return texts
      .map((text) => resolveException(assessment, guarantee, parsePattern(text, '--except')))
      .map((one) => stored.get(one.id) ?? { ...one, reason: choices.reasons?.get(word) })
  })
  const enforce = deny.filter(({ text }) => enforced.includes(text))
  return { allow, deny, remove, except, enforce, unenforce, ids }
}

function isPatternText(verb: ChoiceVerb, word: string): boolean {
  return looksLikePattern(word) && podsOfWord(verb, word) === undefined
}

function resolveException(assessment: PopulationSources, guarantee: Pattern, pattern: Pattern): StatedPattern {
  rejectUnknownNames(populationOf(assessment), pattern, '--except')
  if (isWithinPattern(assessment.inventory, guarantee, pattern))
    throw badRequest(
      `--except '${printPattern(pattern)}' leaves nothing of the guarantee '${printPattern(guarantee)}'; write a narrower pattern`,
    )
  return statePattern({ verb: 'except', pattern, guarantee })
}

/** The namespaces that the patterns among these decisions name. */
export function namespacesInChoices(choices: Choices): readonly string[] {
  return choiceVerbs
    .flatMap((verb) =>
      (choices[verb] ?? []).filter((word) => isPatternText(verb, word)).map((word) => parsePattern(word, `--${verb}`)),
    )
    .flatMap(podEndsOf)
    .map(({ namespace }) => namespace)
}

function resolve(
  assessment: Judging & Pick<ClusterAssessment, 'context' | 'decisions' | 'later'>,
  verb: ChoiceVerb,
  pattern: Pattern,
  option: string,
): StatedPattern {
  const text = printPattern(pattern)
  const flag = `${option} '${text}'`
  const find = (own: StatedPattern['verb']): StatedPattern | undefined =>
    patternsWith(assessment, own).find((one) => one.text === text)
  const [allowed, guarantee] = [find('allow'), find('deny')]
  // To remove the rules that violate a guarantee does not lift it.
  if (
    verb === 'remove' &&
    allowed === undefined &&
    guarantee !== undefined &&
    findExample(populationOf(assessment), { pattern, exceptions: [] }).kind === 'none'
  )
    throw refuseFlag(
      flag,
      `no decision accepts or lifts a guarantee; add an exception with --except, or delete ${guarantee.places.join(' and ')}`,
    )
  const removed = verb === 'remove' ? (allowed ?? find('except')) : undefined
  if (removed !== undefined) return removed
  rejectUnknownNames(populationOf(assessment), pattern, option)
  if (verb === 'remove') return statePattern({ verb: 'allow', pattern })
  const problem = verb === 'allow' ? whyUnwritable(assessment, pattern) : undefined
  if (problem !== undefined) throw refuseFlag(flag, problem)
  return find(verb) ?? statePattern({ verb, pattern })
}
