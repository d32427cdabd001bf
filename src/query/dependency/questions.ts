/** The questions that a request asks: one for a target, and one for each distinct error of a text. */

import { groupBy } from '#base/group-by'
import type { Context } from '#diagnosis/context/context'
import { badRequest } from '#diagnosis/context/query-error'
import { withSlashes } from '#diagnosis/context/targets/target-syntax'
import type { QuestionRequest } from '#diagnosis/dependencies/parse-destination'
import { hasSymptom, type Question, type SymptomQuestion } from '#diagnosis/verdict/question'
import { compactLineOf } from '#flows/hubble/compact-line'
import { minRepeats } from '#objects/reports/container-log'
import { isVague } from '#objects/reports/guess-error'
import type { Symptom } from '#objects/reports/symptom'
import { symptomsIn } from '#objects/reports/symptom-counter'
import { symptomQuestion } from '#query/symptom/symptom-question'
import { parseQuestion } from './parse-question'

export type Questions = readonly [Question, ...Question[]]

/** Undefined if the target is a name, an address or a URL. Those have no space, quote or word in capitals. */
export function symptomsOfTarget(target: string): readonly Symptom[] | undefined {
  const text = withSlashes(target.trim())
  if (/^https?:\/\/\S+$/i.test(text)) return undefined
  return /[\s"]|^(?:\w+::)?(?:[A-Z_]{6,}|[a-z]+_[a-z]+_\w+)$|^[45]\d\d$|^[\w.]+(?:Exception|Error)$/.test(text)
    ? symptomsIn(target, compactLineOf)
    : undefined
}

/** The errors that continue come first, and of those the most frequent. `symptoms` replace the target if the caller has read a log as a stream. */
export function questionsOf(
  context: Context,
  request: QuestionRequest,
  symptoms = symptomsOfTarget(request.to),
): Questions {
  if (symptoms === undefined && request.to.length > maxTargetLength)
    throw badRequest(`the target is longer than ${maxTargetLength} characters`)
  if (symptoms === undefined) return [parseQuestion(context, request)]
  const all = symptoms.map((symptom) => symptomQuestion(context, symptom, request.source))
  // An error that has stopped says nothing about a connection that now fails in another way.
  const failing = new Set(all.flatMap((one) => (repeats(one) && isPlaced(one) ? one.title : [])))
  const relevant = all.filter(({ symptom, title }) => !symptom.hasStopped || !failing.has(title))
  const [first, ...rest] = distinct(withoutNoise(relevant).toSorted(byRelevance)).sort(byRelevance)
  if (first !== undefined) return [first, ...rest]
  throw badRequest('the text has no connection error; portolan check lists the current faults')
}

const maxTargetLength = 32_768
const noError =
  'the text has no connection error and no name of this cluster; give the destination as HOST:PORT or as a URL'

/** A log can still show who reports a text, so only the last step rejects one. */
export function requireConnection(question: Question): void {
  if (hasSymptom(question) && !mayBeOfConnection(question)) throw badRequest(noError)
}

function mayBeOfConnection(question: SymptomQuestion): boolean {
  const { error, located, text, client, addressFlaw } = question.symptom
  const hasClient = located.client !== undefined || client !== 'pod'
  const hasKind = error.id !== 'other' || addressFlaw !== undefined || error.usualPort !== undefined
  return hasKind || isPlaced(question) || hasClient || aboutConnections.test(text)
}

const isPlaced = ({ asked, url }: Question): boolean => asked.length > 0 || url !== undefined

const repeats = ({ symptom }: SymptomQuestion): boolean => !symptom.hasStopped && symptom.count >= minRepeats

/** A vague error without a destination is often the effect of another. */
const rankOf = (one: SymptomQuestion) => (one.symptom.hasStopped ? 2 : +(isVague(one.symptom.error) && !isPlaced(one)))
const byRelevance = (a: SymptomQuestion, b: typeof a) => rankOf(a) - rankOf(b) || b.symptom.count - a.symptom.count

/** A vague or guessed error adds nothing to a known one of its connection. Without a destination, it must keep repeating. */
function withoutNoise(questions: readonly SymptomQuestion[]): readonly SymptomQuestion[] {
  const placesOf = ({ title, symptom }: SymptomQuestion): readonly string[] => [title, symptom.error.host ?? title]
  const isWeak = ({ symptom: { error } }: SymptomQuestion): boolean => isVague(error) || error.isGuess === true
  const known = new Set(questions.flatMap((one) => (isWeak(one) ? [] : placesOf(one))))
  const isUseful = (question: SymptomQuestion): boolean =>
    isPlaced(question)
      ? !isWeak(question) || !placesOf(question).some((place) => known.has(place))
      : !isVague(question.symptom.error) ||
        isRejectedByApiServer(question) ||
        (repeats(question) && mayBeOfConnection(question))
  return (
    [questions.filter(isUseful), questions.filter(mayBeOfConnection)].find(({ length }) => length > 0) ??
    questions.slice(0, 1)
  )
}

const isRejectedByApiServer = ({ symptom }: SymptomQuestion): boolean =>
  symptom.isToApiServer && symptom.error.id === 'rejected'

const aboutConnections =
  /connect|reach|avail|network|socket|link|upstream|gateway|server|host|fetch|request|endpoint|dns|http|down\b|fail|unable|cannot|could not/i

function distinct(questions: readonly SymptomQuestion[]): SymptomQuestion[] {
  const kindOf = ({ title, symptom: { error } }: SymptomQuestion): string =>
    `${title} ${error.id === 'connect-timeout' || error.id === 'timeout' ? 'timeout' : error.text}`
  return [...groupBy(questions, kindOf).values()].map((same) => {
    const [first] = same
    // Each line of a wrapped message leads to the line that has the error.
    const counts = new Map(
      same.toReversed().map(({ symptom }) => [symptom.surroundings ? symptom.line : symptom, symptom.count]),
    )
    return { ...first, symptom: { ...first.symptom, count: [...counts.values()].reduce((sum, count) => sum + count) } }
  })
}
