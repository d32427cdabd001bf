/** The first line of an answer: what happens to the connection, and the title of the cause. */

import { joinWithLimit, pluralize } from '#base/text'
import { ownerThen, printTime } from '#diagnosis/evidence/moment'
import { printRequest } from '#network/routes/http-request'
import { keyOf } from '#objects/model/meta'
import { printAddress } from '#objects/reports/connection-error'
import { isVague, kindOfError } from '#objects/reports/guess-error'
import { describeHolder } from './facts/moment-facts'
import { hasSymptom, type Question, type SymptomQuestion } from './question'
import { clientNameOf, targetNameOf } from './stages'
import { inSentence, titleOf } from './titles'
import type { Placed, Verdict } from './verdict'

type Outcome = {
  readonly first: Placed | undefined
  readonly callers: readonly Verdict[]
  readonly isObserved: boolean
  readonly isStarting: boolean
  /** Today's objects cannot explain the symptom, because of its time. */
  readonly isPast: boolean
  readonly hasLogs: boolean
  readonly hasFewLogs: boolean
  /** A pod on the path that logs an error that Portolan does not understand. */
  readonly logger: string | undefined
  readonly httpStatus: number | undefined
  readonly isStatusSeen: boolean
  /** The percentage of a URL's requests that fail, if some backends work. */
  readonly share: number | undefined
  /** The number of faults that can produce a symptom without a known cause. */
  readonly candidates: number
  /** A fault that cannot produce the symptom fails the connection too. */
  readonly hasOtherFault: boolean
}

const targetsOf = (asked: Question['asked']): string =>
  joinWithLimit(
    asked.map(({ name, ports }) => `Service ${name && keyOf(name)}${ports?.[0] ? ` port ${ports[0].port}` : ''}`),
  )

/** `success` is the text after the title if no fault was found. `clients` are those that the text names as failing. */
type Headline = { readonly text: string; readonly success?: string; readonly clients?: readonly string[] }

export function headlineOf(question: Question, outcome: Outcome): Headline {
  const { first } = outcome
  if (first === undefined) {
    const success = outcome.isStarting
      ? 'no fault found, but the pods are still starting'
      : describeSuccess(question, outcome.httpStatus) + basisOf(outcome)
    return { text: `${question.title}: ${success}`, success }
  }
  if (hasSymptom(question) && first.role === 'hop' && !first.cause.observed)
    return { text: describeSymptom(question, outcome) }
  return describeFault(question, first, outcome)
}

function describeSymptom({ title, symptom, asked }: SymptomQuestion, outcome: Outcome): string {
  const { error, basis, located, isToApiServer } = symptom
  const isDated = symptom.time !== undefined && outcome.isPast
  const when = isDated ? ` at ${printTime(symptom.time)}${symptom.lacksZone ? ' (if the line is in UTC)' : ''}` : ''
  const kind = `${error.isGuess && !isVague(error) ? 'probably ' : ''}${kindOfError(error)}${when}`
  const faults =
    outcome.candidates === 0 ? '' : `, but ${pluralize(outcome.candidates, 'current fault')} can produce it`
  const claim = `no cause is proven${faults || (outcome.hasOtherFault ? ', but its path has another fault' : '')}`
  const [call] = asked
  if (symptom.isOwnerGone) {
    const { holder } = ownerThen(symptom, error.host) ?? {}
    const owner = holder ? `was ${describeHolder(holder)}` : 'had no known owner'
    return `${title}: ${kind}, when ${error.host} ${owner}; ${claim}`
  }
  if (call !== undefined && basis.destination === 'guessed') {
    const start = located.client ? keyOf(located.client.meta) : printAddress(error) || 'A connection fails'
    return `${start}: ${kind}; ${claim}. The text does not identify its destination, and ${targetNameOf(call)} is a guess`
  }
  const isPlaced = basis.destination !== undefined || error.host !== undefined || isToApiServer
  return `${title || 'A connection fails'}: ${kind}; ${claim}${isPlaced ? '' : '. The text names no destination'}`
}

function describeFault(question: Question, first: Placed, outcome: Outcome): Headline {
  const { title, url, asked } = question
  const { cause, way } = first
  const what = inSentence(titleOf(cause.finding.code === 'explain.dns-without-endpoints' ? cause.finding : cause.root))
  if (cause.status === 'unknown') return { text: `${title}: the result is unknown` }
  if (way !== undefined) return { text: behindTarget(question, first, what) }
  if (cause.isDiverted && asked.length > 0) return { text: `${title}: goes to ${targetsOf(asked)} instead, ${what}` }
  if (cause.status === 'warning') return { text: `${title}: ${what}` }
  if (url !== undefined) return { text: `${title}: ${describeFailedRequests(question, outcome)}, ${what}` }
  const calls = failingCalls(question, first, outcome.callers)
  if (calls[0] === undefined) return { text: `${title || 'A connection fails'}: ${what}` }
  const names = [...new Set(calls.map(clientNameOf))]
  const text = `${joinWithLimit(names, 3)} ${verbOf(cause)} ${targetNameOf(calls[0])}: ${what}`
  return { text, clients: names.slice(0, 3) }
}

function basisOf({ isObserved, hasLogs, hasFewLogs, logger }: Outcome): string {
  const basis = isObserved
    ? ''
    : `. Only the configuration ${hasLogs && !hasFewLogs ? 'and the logs were checked' : 'was checked'}`
  const limit = hasFewLogs ? `${basis}. Few or no logs could be read` : basis
  return logger === undefined ? limit : `, but pod ${logger} logs an error${limit}`
}

function describeSuccess({ url, asked }: Question, httpStatus: number | undefined): string {
  if (url === undefined) return 'no fault found'
  const targets = targetsOf(asked)
  if (httpStatus === undefined) return `reaches ${targets}`
  const { redirect, location } = url.match
  if (redirect === undefined) return `the proxy answers HTTP ${httpStatus}`
  const to = targets === '' ? location && ` to ${printRequest(location)}` : ` to HTTPS, which reaches ${targets}`
  return `redirected with HTTP ${httpStatus}${to ?? ', whose target is not followed'}`
}

function behindTarget({ title, workload }: Question, { cause, verdict, way = [] }: Placed, what: string): string {
  const call = verdict?.ends.resolution
  const target = call ? targetNameOf(call) : (cause.finding.connection?.target.replace('/svc/', '/') ?? 'a dependency')
  const isFailed = cause.status === 'failed'
  const isIntermittent = cause.finding.connection?.isIntermittent
  if (workload !== undefined && way.length <= (call ? 1 : 0))
    return `${title} ${!isFailed ? 'may not reach' : isIntermittent ? verbOf(cause) : 'cannot reach'} ${target}: ${what}`
  const caller = call ? clientNameOf(call) : (cause.finding.connection?.client ?? 'a server behind it')
  return `${title} ${isFailed && !isIntermittent ? 'fails' : 'may fail'}, because ${caller} ${verbOf(cause)} ${target}: ${what}`
}

function verbOf({ stage, finding }: Placed['cause']): string {
  if (finding.code === 'flow.degraded') return 'has trouble calling'
  if (finding.connection?.isIntermittent) return 'sometimes fails to call'
  return stage === 'response' ? 'fails to call' : 'cannot reach'
}

function describeFailedRequests({ symptom }: Question, { share, httpStatus, isStatusSeen }: Outcome): string {
  if (share !== undefined)
    return `${share}% of requests ${httpStatus === undefined ? 'fail' : `get HTTP ${httpStatus}`}`
  return httpStatus === undefined ? 'fails' : `${symptom || isStatusSeen ? '' : 'probably '}HTTP ${httpStatus}`
}

/** Empty if the cause concerns every client. */
function failingCalls({ asked }: Question, { cause, verdict }: Placed, callers: readonly Verdict[]): Question['asked'] {
  const hasSource = asked[0]?.dependency.client.kind !== 'any'
  if (!hasSource && !cause.isOfOneClient) return []
  const affected = callers.filter(({ causes }) =>
    causes.some(({ group, status }) => group === cause.group && status === 'failed'),
  )
  return (hasSource ? [verdict ?? []].flat() : affected).map(({ ends }) => ends.resolution)
}
